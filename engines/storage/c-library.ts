// Calls functions of the C library through the experimental `node:ffi`. Every caller also works
// without it.

import type { FunctionDefinitions } from "node:ffi";

/** Returns `node:ffi`; undefined if this Node does not have it. */
export function loadFfi() {
  // Node warns that the API is experimental, about which users can do nothing.
  const { emitWarning } = process;
  process.emitWarning = () => {};
  try {
    return process.getBuiltinModule("node:ffi");
  } catch {
    return undefined;
  } finally {
    process.emitWarning = emitWarning;
  }
}

/** Returns the functions; undefined if `node:ffi` or one of the functions is unavailable. */
export function loadCLibrary<const Symbols extends FunctionDefinitions>(symbols: Symbols) {
  const ffi = loadFfi();
  try {
    if (ffi === undefined) return undefined;
    const { toArrayBuffer, getRawPointer } = ffi;
    return { ...ffi.dlopen(null, symbols).functions, toArrayBuffer, getRawPointer };
  } catch {
    return undefined;
  }
}

/** The calling conventions are those of 64-bit Linux. */
const SYMBOLS = {
  madvise: { return: "int32", arguments: ["pointer", "uint64", "int32"] },
  malloc_trim: { return: "int32", arguments: ["uint64"] },
  mincore: { return: "int32", arguments: ["pointer", "uint64", "pointer"] },
  getpagesize: { return: "int32", arguments: [] },
  prctl: { return: "int32", arguments: ["int32", "uint64", "uint64", "uint64", "uint64"] },
  sync_file_range: { return: "int32", arguments: ["int32", "int64", "int64", "uint32"] },
} as const;
const SYNC_FILE_RANGE_WRITE = 2;
const MADV_DONTNEED = 4;
const PR_SET_THP_DISABLE = 41;
const PR_GET_THP_DISABLE = 42;
/** A multiple of every page size. */
const PAGE_BYTES = 64n * 1024n;
const DISCARDED_BYTES_MIN = 1024 * 1024;

let glibc: ReturnType<typeof loadCLibrary<typeof SYMBOLS>> | null = null;

export function isLinux64(): boolean {
  return process.platform === "linux" && ["x64", "arm64"].includes(process.arch);
}

function getGlibc() {
  if (glibc === null) glibc = isLinux64() ? loadCLibrary(SYMBOLS) : undefined;
  return glibc;
}

/**
 * Starts writing a range of the file to the device, and does not wait for it. The call neither
 * makes anything durable nor reports write errors, which the next sync does (sync_file_range(2)).
 */
export function startWriteback(fd: number, position: number, length: number): void {
  getGlibc()?.sync_file_range(fd, BigInt(position), BigInt(length), SYNC_FILE_RANGE_WRITE);
}

/**
 * Returns the C allocator's free pages to the system. Otherwise glibc keeps
 * what an exited thread has freed in that thread's arena (malloc_trim(3), NOTES).
 */
export function trimCHeap(): void {
  getGlibc()?.malloc_trim(0n);
}

/**
 * Returns the pages of a buffer to the system, after which they read as zeros (madvise(2)). A
 * shared buffer cannot be detached, and is freed only when every thread has collected its garbage.
 */
export function discardPages(bytes: Uint8Array): void {
  const library = bytes.length < DISCARDED_BYTES_MIN ? undefined : getGlibc();
  if (library === undefined) return;
  const address = library.getRawPointer(bytes);
  const start = ((address + PAGE_BYTES - 1n) / PAGE_BYTES) * PAGE_BYTES;
  const end = ((address + BigInt(bytes.length)) / PAGE_BYTES) * PAGE_BYTES;
  library.madvise(start, end - start, MADV_DONTNEED);
}

/** Returns how much of a buffer is in memory (mincore(2)); undefined if that is not known. */
export function measureResidentBytes(bytes: Uint8Array): number | undefined {
  const library = getGlibc();
  if (library === undefined) return undefined;
  const pageBytes = library.getpagesize();
  const address = library.getRawPointer(bytes);
  const start = address - (address % BigInt(pageBytes));
  const pages = new Uint8Array(Math.ceil((Number(address - start) + bytes.length) / pageBytes));
  if (library.mincore(start, BigInt(pages.length * pageBytes), pages) !== 0) return undefined;
  let count = 0;
  for (const page of pages) count += page & 1;
  return count * pageBytes;
}

/** Calls the function while the page faults of this process take no huge pages (prctl(2)). */
export function callWithoutHugePages<T>(call: () => T): T {
  const library = getGlibc();
  if (library?.prctl(PR_GET_THP_DISABLE, 0n, 0n, 0n, 0n) !== 0) return call();
  library.prctl(PR_SET_THP_DISABLE, 1n, 0n, 0n, 0n);
  try {
    return call();
  } finally {
    library.prctl(PR_SET_THP_DISABLE, 0n, 0n, 0n, 0n);
  }
}
