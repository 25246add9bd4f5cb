// The memory-mapped tail of a growing file. A write(2) of a small record takes a few microseconds,
// which dominates the latency of a put; copying it into a mapping takes a seventh of that. Either
// way the kernel has the bytes, so they survive if the process is killed.
//
// Mapping a file requires C library functions, which Node calls through the experimental
// `node:ffi`. If mapping is unavailable (`--no-experimental-ffi`, another platform, or a file
// system that cannot guarantee reserved space), files are written with write(2).
//
// Reserving space does not prevent every failure. A thin volume may have less space than it
// reports. The mapping then accepts puts until its window ends, and the error appears at the next
// window or sync. Files on tmpfs are memory, so the kernel kills a process that exceeds its limit
// with them.
//
// Invariants:
//  I1. Disk space is reserved for the entire mapped window. Only a failing device, or another
//      program that changes the file, can invalidate it. This matters because a write to a mapping
//      can only fail with SIGBUS.
//  I2. Bytes are written in ascending order, so that a killed process leaves a prefix.
//  I3. The file contains zeros from the last written byte to the end of the window. They are
//      removed by `trim`, or by the next open after a crash.

import assert from "node:assert";
import fs from "node:fs";
import { sum } from "../sum.ts";
import { isLinux64, loadCLibrary } from "./c-library.ts";

/** The calling conventions of these functions are those of 64-bit Linux. */
const SYMBOLS = {
  fallocate: { return: "int32", arguments: ["int32", "int32", "int64", "int64"] },
  mmap: { return: "pointer", arguments: ["uint64", "uint64", "int32", "int32", "int32", "int64"] },
  munmap: { return: "int32", arguments: ["pointer", "uint64"] },
} as const;
const PROT_READ_WRITE = 3;
const MAP_SHARED = 1;
const MAP_FAILED = 0xffff_ffff_ffff_ffffn;

/** A multiple of every page size. */
const PAGE_BYTES = 64 * 1024;
const WINDOW_BYTES_MIN = 4 * PAGE_BYTES;
/** Moving the window takes half a millisecond, and little more for a larger one. */
const WINDOW_BYTES_MAX = 64 * PAGE_BYTES;
/** For longer writes, write(2) is faster than copying into the mapping. */
const WRITE_BYTES_MAX = 4096;

/**
 * The statfs(2) magic numbers of ext4 and tmpfs, on which reserved space stays reserved.
 *
 * According to its manual, fallocate(2) guarantees later writes on any file system. But with
 * reflinks, a copy of the file shares the reserved blocks, so the next write must allocate new
 * ones, and on a full disk a mapping then raises SIGBUS. `cp` makes such copies by default, on XFS
 * and Btrfs for example. ext4 and tmpfs have no reflinks: neither fs/ext4/file.c nor mm/shmem.c of
 * Linux 6.18 has a `remap_file_range`.
 *
 * ext4 also reserves space for the metadata that it updates when preallocated blocks are written
 * (`reserved_clusters` in the kernel's admin-guide/ext4.rst). ext2, ext3 and a 9p mount of an ext4
 * host report the same magic number, but do not support fallocate(2). overlayfs has its own number.
 */
const MAPPABLE_FILE_SYSTEMS = new Set([0xef53, 0x0102_1994]);

const NO_WORDS = new Int32Array(0);

let native: ReturnType<typeof loadCLibrary<typeof SYMBOLS>> | null = null;

/**
 * Returns the reason why logs at this path cannot be mapped, or undefined if no reason is known.
 */
export function findMappingObstacle(path: string): "platform" | "ffi" | "file system" | undefined {
  if (!isLinux64()) return "platform";
  if (native === null) native = loadCLibrary(SYMBOLS);
  if (native === undefined) return "ffi";
  return MAPPABLE_FILE_SYSTEMS.has(fs.statfsSync(path).type) ? undefined : "file system";
}

// The kernel counts the bytes that a process writes (`wchar` in /proc/PID/io). External tools and
// our own measurements rely on this counter, but it misses writes through a mapping. So we write
// the same number of bytes to /dev/null, which makes the counter correct for observers in any
// process. The device accepts any length without reading the data (`write_null` in Linux's
// drivers/char/mem.c).

const UNCOUNTED_BYTES_MAX = 1024 * 1024;

/** This thread's tails that currently have a mapping. */
const mappedTails = new Set<MappedTail>();

/** The descriptor of /dev/null: undefined before its first use, null if it is unavailable. */
let devNullFd: number | null | undefined;

function openDevNull(): number | null {
  try {
    // On a system without device nodes, /dev/null may be a regular file, which would grow.
    if (!fs.statSync("/dev/null").isCharacterDevice()) return null;
    return fs.openSync("/dev/null", fs.constants.O_WRONLY);
  } catch {
    return null;
  }
}

/**
 * Adds all of this thread's mapped writes to the kernel's `wchar` counter. Without this call, the
 * counter lags by up to `UNCOUNTED_BYTES_MAX` per log.
 */
export function countMappedWrites(): void {
  for (const tail of mappedTails) tail.countWrites();
}

/** Returns the space that this thread's logs have reserved beyond their data, until they close. */
export function countReservedBytes(): number {
  return sum([...mappedTails], (tail) => tail.reservedBytes);
}

export class MappedTail {
  readonly #fd: number;
  /** The end offset of the written data. */
  #end: number;
  /** `end` minus this offset is the number of bytes not yet added to the kernel's counter. */
  #countedTo: number;
  #start = 0;
  #sizeBytes = 0;
  #address = 0n;
  #words = NO_WORDS;
  /** A cached 32-bit view of the source buffer of the last write. */
  #source: Int32Array = NO_WORDS;
  /** The file length including the space reserved for the window; 0 if no space is reserved. */
  #allocatedEnd = 0;
  #isDisabled = false;

  /** `end` is the length of the file. */
  constructor(fd: number, path: string, end: number) {
    this.#fd = fd;
    this.#end = end;
    this.#countedTo = end;
    this.#isDisabled = findMappingObstacle(path) !== undefined;
  }

  get end(): number {
    return this.#end;
  }

  get reservedBytes(): number {
    return Math.max(0, this.#allocatedEnd - this.#end);
  }

  /** Returns false if the caller must use write(2) instead, and then call `noteWritten`. */
  write(buffer: Uint8Array, offset: number, length: number, position: number): boolean {
    const from = buffer.byteOffset + offset;
    if (this.#isDisabled || length > WRITE_BYTES_MAX) return false;
    if (((from | length | position) & 3) !== 0) return false;
    const isInWindow =
      position >= this.#start && position + length <= this.#start + this.#sizeBytes;
    if (!isInWindow && !this.#moveTo(position)) return false;
    if (this.#source.buffer !== buffer.buffer) {
      this.#source = new Int32Array(buffer.buffer, 0, buffer.buffer.byteLength >>> 2);
    }
    const words = this.#words;
    const source = this.#source;
    const shift = (from - (position - this.#start)) >> 2;
    const last = (position - this.#start + length) >> 2;
    for (let i = last - (length >> 2); i < last; i++) words[i] = source[i + shift]!;
    if (position + length > this.#end) this.#end = position + length;
    if (this.#end - this.#countedTo >= UNCOUNTED_BYTES_MAX) this.countWrites();
    return true;
  }

  noteWritten(end: number): void {
    if (end <= this.#end) return;
    this.#countedTo += end - this.#end;
    this.#end = end;
  }

  /** Adds the bytes written through the mapping since the last call to the kernel's counter. */
  countWrites(): void {
    const bytes = this.#end - this.#countedTo;
    if (bytes === 0) return;
    this.#countedTo = this.#end;
    if (devNullFd === undefined) devNullFd = openDevNull();
    if (devNullFd !== null) fs.writeSync(devNullFd, this.#words, 0, bytes);
  }

  /** Truncates the zeros after the last written byte. */
  trim(): void {
    if (this.#allocatedEnd > this.#end) this.truncate(this.#end);
    else this.#unmap();
  }

  truncate(end: number): void {
    this.#unmap();
    fs.ftruncateSync(this.#fd, end);
    this.#end = end;
    this.#countedTo = end;
    this.#allocatedEnd = 0;
  }

  #unmap(): void {
    if (this.#sizeBytes === 0) return;
    this.countWrites();
    mappedTails.delete(this);
    // Detach the buffer, so that no later access can reach unmapped memory.
    this.#words.buffer.transfer(0);
    assert(this.#words.length === 0);
    native!.munmap(this.#address, BigInt(this.#sizeBytes));
    this.#words = NO_WORDS;
    this.#start = 0;
    this.#sizeBytes = 0;
  }

  /** Maps a window that starts at the page containing `position`. Returns false on failure. */
  #moveTo(position: number): boolean {
    const sizeBytes = Math.min(WINDOW_BYTES_MAX, Math.max(WINDOW_BYTES_MIN, 4 * this.#sizeBytes));
    this.#unmap();
    const start = position - (position % PAGE_BYTES);
    const from = BigInt(start);
    const size = BigInt(sizeBytes);
    const { fallocate, mmap, toArrayBuffer } = native!;
    this.#isDisabled = true;
    // Set this first, because even a failed fallocate may have extended the file.
    this.#allocatedEnd = start + sizeBytes;
    if (fallocate(this.#fd, 0, from, size) !== 0) {
      this.trim();
      return false;
    }
    const address = mmap(0n, size, PROT_READ_WRITE, MAP_SHARED, this.#fd, from);
    if (address === MAP_FAILED) return false;
    this.#isDisabled = false;
    this.#words = new Int32Array(toArrayBuffer(address, sizeBytes, false));
    this.#address = address;
    this.#start = start;
    this.#sizeBytes = sizeBytes;
    mappedTails.add(this);
    return true;
  }
}
