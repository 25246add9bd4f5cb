// Calls functions of the C library through the experimental `node:ffi`. Every caller also works
// without it.

import type { FunctionDefinitions } from "node:ffi";

/** Returns the functions; undefined if `node:ffi` or one of the functions is unavailable. */
export function loadCLibrary<const Symbols extends FunctionDefinitions>(symbols: Symbols) {
  // Suppress Node's warning about the experimental API: there is a fallback without it.
  const { emitWarning } = process;
  process.emitWarning = () => {};
  try {
    const ffi = process.getBuiltinModule("node:ffi");
    return { ...ffi.dlopen(null, symbols).functions, toArrayBuffer: ffi.toArrayBuffer };
  } catch {
    return undefined;
  } finally {
    process.emitWarning = emitWarning;
  }
}

const TRIM_SYMBOLS = { malloc_trim: { return: "int32", arguments: ["uint64"] } } as const;
let trimmer: ReturnType<typeof loadCLibrary<typeof TRIM_SYMBOLS>> | null = null;

/**
 * Returns the C allocator's free pages to the system, if it is that of 64-bit glibc. It otherwise
 * keeps what an exited thread has freed in that thread's arena (malloc_trim(3), NOTES).
 */
export function trimCHeap(): void {
  if (process.platform !== "linux" || !["x64", "arm64"].includes(process.arch)) return;
  if (trimmer === null) trimmer = loadCLibrary(TRIM_SYMBOLS);
  trimmer?.malloc_trim(0n);
}
