// Reads from the page cache without waiting for the device, on 64-bit Linux.

import os from "node:os";
import { isLinux64, loadCLibrary } from "./c-library.ts";

const SYMBOLS = {
  // The result is an `ssize_t`, whose low word suffices: Linux reads less than 2 GiB at once.
  preadv2: { return: "int32", arguments: ["int32", "uint64", "int32", "int64", "int32"] },
  posix_fadvise: { return: "int32", arguments: ["int32", "int64", "int64", "int32"] },
} as const;
const RWF_NOWAIT = 8;
const POSIX_FADV_NORMAL = 0;
const POSIX_FADV_RANDOM = 1;
const POSIX_FADV_WILLNEED = 3;
/** A position beyond the end of any table. */
const BEYOND_END = 2 ** 40;
const [KERNEL_MAJOR = 0, KERNEL_MINOR = 0] = os.release().split(/\D/).map(Number);
/**
 * Whether a read with `RWF_NOWAIT` begins to fetch the pages that it misses. It does since Linux
 * 6.12, with the commit "mm: allow read-ahead with IOCB_NOWAIT set".
 */
const MISS_BEGINS_FETCH = KERNEL_MAJOR > 6 || (KERNEL_MAJOR === 6 && KERNEL_MINOR >= 12);

let glibc: ReturnType<typeof loadCLibrary<typeof SYMBOLS>> | null = null;
/** A `struct iovec`: an address and a length. */
const vector = new BigUint64Array(2);
let vectorAddress = 0n;

function readNoWait(
  fd: number,
  buffer: Uint8Array,
  offset: number,
  length: number,
  position: number,
): number {
  vector[0] = glibc!.getRawPointer(buffer) + BigInt(offset);
  vector[1] = BigInt(length);
  return glibc!.preadv2(fd, vectorAddress, 1, BigInt(position), RWF_NOWAIT);
}

/**
 * Returns whether `readCached` works on this file. Old kernels and some file systems refuse
 * `RWF_NOWAIT` (preadv2(2)). `node:ffi` does not report `errno`, so this reads beyond the end of
 * the file, where no other reason for a failure exists.
 */
export function canReadCached(fd: number): boolean {
  if (glibc === null) {
    glibc = isLinux64() ? loadCLibrary(SYMBOLS) : undefined;
    vectorAddress = glibc?.getRawPointer(vector) ?? 0n;
  }
  return glibc !== undefined && readNoWait(fd, Buffer.allocUnsafe(1), 0, 1, BEYOND_END) === 0;
}

/**
 * Reads the range and returns true if all of it is in the page cache. Otherwise it makes the kernel
 * begin to fetch the range. A short or failed read also returns false, since only a read that may
 * wait can tell a missing page from the end of the file or from an error.
 */
export function readCached(
  fd: number,
  buffer: Uint8Array,
  offset: number,
  length: number,
  position: number,
): boolean {
  if (offset < 0 || offset + length > buffer.length) {
    throw new RangeError(`cannot read ${length} bytes at ${offset} of ${buffer.length}`);
  }
  if (readNoWait(fd, buffer, offset, length, position) === length) return true;
  if (!MISS_BEGINS_FETCH) {
    glibc!.posix_fadvise(fd, BigInt(position), BigInt(length), POSIX_FADV_WILLNEED);
  }
  return false;
}

/** Affects only this descriptor (posix_fadvise(2)), for which `canReadCached` must be true. */
export function setReadAhead(fd: number, isEnabled: boolean): void {
  glibc!.posix_fadvise(fd, 0n, 0n, isEnabled ? POSIX_FADV_NORMAL : POSIX_FADV_RANDOM);
}

/** Probes pay off if about 2 % of reads miss, and then so many hits in a row are rare. */
const PROBES_AFTER_MISS = 256;
/** The interval is prime, so that probes reach every step of a repeated series of reads. */
const PROBE_INTERVAL = 127;

/**
 * Chooses the reads that probe the page cache with `readCached`, which takes half as long again as
 * a plain read. While reads hit, only a sample does. Timing the plain reads would find misses
 * sooner, but it slows a get by 4 %.
 */
export class ProbeSchedule {
  #readsSinceMiss = 0;

  /** Counts a read, and returns whether it should be a probe. */
  advance(): boolean {
    if (++this.#readsSinceMiss <= PROBES_AFTER_MISS) return true;
    if (this.#readsSinceMiss < PROBES_AFTER_MISS + PROBE_INTERVAL) return false;
    this.#readsSinceMiss = PROBES_AFTER_MISS;
    return true;
  }

  noteMiss(): void {
    this.#readsSinceMiss = 0;
  }
}
