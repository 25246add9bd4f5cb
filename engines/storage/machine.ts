// Access to the real machine: clock, event loop and files. All other code gets these as parameters,
// so that it also runs in virtual time and on a simulated disk.

import fs from "node:fs";
import os from "node:os";
import { performance } from "node:perf_hooks";
import { EngineError, ignoreIoErrors } from "../errors.ts";
import { startWriteback } from "./c-library.ts";
import type { File, FileSystem, OpenMode } from "./filesystem.ts";
import { lockFolder } from "./folder-lock.ts";
import { MappedTail } from "./mapped-tail.ts";
import { findNodeVersionProblem } from "./node-version.ts";
import { canReadCached, ProbeSchedule, readCached, setReadAhead } from "./page-cache.ts";
import { findPlatformProblem } from "./platform.ts";
import { cachedFilesMax } from "./process-limits.ts";
import { ReadAheadControl } from "./read-ahead.ts";

// No other file reads the system's clocks directly.
//
// A reading is the number of nanoseconds since the process started, as a double. `performance.now`,
// bound once, is the cheapest of Node's monotonic clocks (measured on Node 26: 40 ns, against 45
// for `process.hrtime()` and 55 for `process.hrtime.bigint()`), and a double counts nanoseconds
// exactly for 104 days.

const nowMs = performance.now.bind(performance);
const RAW_ORIGIN_NS = process.hrtime.bigint();

/** A monotonic clock in nanoseconds, with an arbitrary origin. */
export interface Clock {
  now(): number;
}

export const systemClock: Clock = {
  now(): number {
    return nowMs() * 1e6;
  },
};

/** A second monotonic clock on a different API, used to cross-check `systemClock`. */
export const rawClock: Clock = {
  now(): number {
    return Number(process.hrtime.bigint() - RAW_ORIGIN_NS);
  },
};

/** The wall clock in milliseconds since 1970, for labels and file names; never for latencies. */
export function wallClockMs(): number {
  return Date.now();
}

// Long synchronous work must yield to the event loop periodically. Otherwise timers and sockets are
// starved, and native buffers are not freed.

/** Resolves after the event loop has processed pending I/O events. */
export function yieldToEventLoop(): Promise<void> {
  return new Promise((resolve) => {
    setImmediate(resolve);
  });
}

/** Like `yieldToEventLoop`, without the cost of a promise. */
export function runInNextTurn(callback: () => void): void {
  setImmediate(callback);
}

/** Starts a timer that does not keep the process alive. Returns a function that cancels it. */
export function startBackgroundTimer(delayMs: number, onElapsed: () => void): () => void {
  const timer = setTimeout(onElapsed, delayMs).unref();
  return () => clearTimeout(timer);
}

/** The scheduler's weight at this nice value is a ninth of the default (`sched_prio_to_weight`). */
const BACKGROUND_NICE = 10;

/**
 * Lets other threads have a core first, as RocksDB's `LowerThreadPoolCPUPriority` does. Only Linux
 * keeps the nice value per thread (getpriority(2), NOTES), so this does nothing elsewhere.
 */
export function lowerThreadPriority(): void {
  if (process.platform !== "linux") return;
  try {
    os.setPriority(
      Math.min(os.constants.priority.PRIORITY_LOW, os.getPriority() + BACKGROUND_NICE),
    );
  } catch {
    // A sandbox may forbid the call, and the thread works without it.
  }
}

/** Shorter periods say little about the load, because a thread works in bursts. */
const LOAD_PERIOD_MS_MIN = 50;

/** Measures the fraction of the time in which this thread was not waiting for events. */
export class EventLoopLoad {
  #before = performance.eventLoopUtilization();
  #load = 0;

  /** Returns the load since the previous measurement, or that measurement if it is recent. */
  measure(): number {
    const now = performance.eventLoopUtilization();
    const { idle, active, utilization } = performance.eventLoopUtilization(now, this.#before);
    if (idle + active < LOAD_PERIOD_MS_MIN) return this.#load;
    this.#before = now;
    this.#load = utilization;
    return utilization;
  }
}

const probes = new ProbeSchedule();
const readAhead = new ReadAheadControl({
  // `constrainedMemory` returns the limit of the control group, or 0 if it knows none.
  readMemoryBytes: () => Math.min(os.totalmem(), process.constrainedMemory() || Infinity),
  readFileBytes: (fd) => fs.fstatSync(fd).size,
  setReadAhead,
});

class NodeFile implements File {
  readonly path: string;
  wasWriteMapped = false;
  readonly #fd: number;
  #open = true;
  #canReadCached: boolean | undefined;
  /** Handles appends to preallocated space while `expectAppends` is in effect. */
  #tail: MappedTail | ZeroedTail | undefined;

  constructor(filePath: string, fd: number) {
    this.path = filePath;
    this.#fd = fd;
  }

  readSync(buffer: Uint8Array, offset: number, length: number, position: number): number {
    readAhead.noteRead(this.#fd, length);
    const first = fs.readSync(this.#fd, buffer, offset, length, position);
    if (first === length || first === 0) return first;
    let done = first;
    while (done < length) {
      const more = fs.readSync(this.#fd, buffer, offset + done, length - done, position + done);
      if (more === 0) break;
      done += more;
    }
    return done;
  }

  tryReadSync(buffer: Uint8Array, offset: number, length: number, position: number): boolean {
    this.#canReadCached ??= canReadCached(this.#fd);
    if (!this.#canReadCached || !probes.advance()) {
      return this.readSync(buffer, offset, length, position) === length;
    }
    if (readCached(this.#fd, buffer, offset, length, position)) return true;
    probes.noteMiss();
    readAhead.noteMiss(this.#fd, length);
    return false;
  }

  async read(
    buffer: Uint8Array,
    offset: number,
    length: number,
    position: number,
  ): Promise<number> {
    let done = 0;
    while (done < length) {
      const more = await readOnce(this.#fd, buffer, offset + done, length - done, position + done);
      if (more === 0) break;
      done += more;
    }
    return done;
  }

  writeSync(buffer: Uint8Array, offset: number, length: number, position: number): void {
    const isWritten = this.#tail?.write(buffer, offset, length, position) === true;
    this.wasWriteMapped = isWritten && this.#tail instanceof MappedTail;
    if (isWritten) return;
    let done = fs.writeSync(this.#fd, buffer, offset, length, position);
    while (done < length) {
      done += fs.writeSync(this.#fd, buffer, offset + done, length - done, position + done);
    }
    this.#tail?.noteWritten(position + length);
  }

  expectAppends(areExpected: boolean, areSynced = false): void {
    this.#tail?.trim();
    const end = this.sizeSync();
    if (!areExpected) this.#tail = undefined;
    else if (areSynced) this.#tail = new ZeroedTail(this.#fd, end);
    else this.#tail = new MappedTail(this.#fd, this.path, end);
  }

  startWriteback(position: number, length: number): void {
    startWriteback(this.#fd, position, length);
  }

  syncSync(): void {
    this.#trimBeforeSync();
    fs.fdatasyncSync(this.#fd);
  }

  async sync(): Promise<void> {
    this.#trimBeforeSync();
    return new Promise((resolve, reject) => {
      fs.fdatasync(this.#fd, (error) => (error ? reject(error) : resolve()));
    });
  }

  /** Removes preallocated space before a sync, unless every append is synced (`ZeroedTail`). */
  #trimBeforeSync(): void {
    if (this.#tail instanceof MappedTail) this.#tail.trim();
  }

  truncateSync(sizeBytes: number): void {
    if (this.#tail === undefined) fs.ftruncateSync(this.#fd, sizeBytes);
    else this.#tail.truncate(sizeBytes);
  }

  sizeSync(): number {
    return this.#tail?.end ?? fs.fstatSync(this.#fd).size;
  }

  identitySync(): string {
    const { dev, ino } = fs.fstatSync(this.#fd, { bigint: true });
    return `${dev}:${ino}`;
  }

  closeSync(): void {
    if (this.#beginClose()) fs.closeSync(this.#fd);
  }

  async close(): Promise<void> {
    if (!this.#beginClose()) return;
    await new Promise<void>((resolve, reject) => {
      fs.close(this.#fd, (error) => (error ? reject(error) : resolve()));
    });
  }

  /** Marks the file as closed and trims its preallocated space. Returns whether it was open. */
  #beginClose(): boolean {
    if (!this.#open) return false;
    this.#open = false;
    readAhead.noteClose(this.#fd);
    // If trimming fails, the zero padding remains as after a crash, and recovery removes it.
    ignoreIoErrors(() => this.#tail?.trim());
    this.#tail = undefined;
    return true;
  }
}

// The tail of a growing file in which every write is synced. The file is extended with zeros in
// advance, and records overwrite them. The file length then stays the same, so a sync only writes
// data. Otherwise fdatasync(2) must make the new length durable, which forces a journal commit and
// roughly doubles the latency.
//
// Reserving space with fallocate(2) is not enough: the first write to such space is journaled too.
//
// Invariant: the file contains only zeros after `end`. They are removed by `trim`, or by the next
// open after a crash.

const ZEROS = new Uint8Array(64 * 1024);
/** Longer writes extend the file at most syncs anyway, so zeros would only add to their bytes. */
const PADDED_WRITE_BYTES_MAX = ZEROS.length / 2;

class ZeroedTail {
  readonly #fd: number;
  /** The end offset of the written data. */
  end: number;
  /** The length of the file, including the preallocated zeros. */
  #allocatedEnd: number;
  #isDisabled = false;

  /** @param end the length of the file */
  constructor(fd: number, end: number) {
    this.#fd = fd;
    this.end = end;
    this.#allocatedEnd = end;
  }

  /** Preallocates space for a write. Always returns false: the caller performs the write. */
  write(_buffer: Uint8Array, _offset: number, length: number, position: number): false {
    if (this.#isDisabled || length > PADDED_WRITE_BYTES_MAX) return false;
    if (position + length > this.#allocatedEnd) this.#preallocate();
    return false;
  }

  /** Records that the caller has written the file up to `end`. */
  noteWritten(end: number): void {
    this.end = Math.max(this.end, end);
    this.#allocatedEnd = Math.max(this.#allocatedEnd, end);
  }

  trim(): void {
    if (this.#allocatedEnd > this.end) this.truncate(this.end);
  }

  truncate(end: number): void {
    fs.ftruncateSync(this.#fd, end);
    this.end = end;
    this.#allocatedEnd = end;
  }

  #preallocate(): void {
    try {
      // A short write is harmless: it preallocates less space.
      this.#allocatedEnd += fs.writeSync(this.#fd, ZEROS, 0, ZEROS.length, this.#allocatedEnd);
    } catch {
      // On a nearly full disk, the record itself may still fit.
      this.#isDisabled = true;
      this.truncate(this.end);
    }
  }
}

function readOnce(
  fd: number,
  buffer: Uint8Array,
  offset: number,
  length: number,
  position: number,
): Promise<number> {
  return new Promise((resolve, reject) => {
    fs.read(fd, buffer, offset, length, position, (error, count) =>
      error ? reject(error) : resolve(count),
    );
  });
}

const OPEN_FLAGS: Readonly<Record<OpenMode, string | number>> = {
  read: "r",
  write: fs.constants.O_RDWR | fs.constants.O_CREAT,
  create: "wx+",
};

export const nodeFileSystem: FileSystem = {
  openSync: (filePath, mode) => new NodeFile(filePath, fs.openSync(filePath, OPEN_FLAGS[mode])),
  listSync: (dir) => (fs.existsSync(dir) ? fs.readdirSync(dir).sort() : []),
  listTreeSync: listTree,
  measureFreeBytesSync: (dir) => {
    const { bavail, bsize } = fs.statfsSync(dir);
    return bavail * bsize;
  },
  existsSync: (filePath) => fs.existsSync(filePath),
  realPathSync: (filePath) => fs.realpathSync.native(filePath),
  makeDirSync: (dir) => {
    fs.mkdirSync(dir, { recursive: true });
  },
  renameSync: (from, to) => fs.renameSync(from, to),
  removeSync: (filePath) => fs.rmSync(filePath, { force: true }),
  removeTreeSync: (target) => fs.rmSync(target, { force: true, recursive: true }),
  syncDirSync: (dir) => {
    checkPlatform();
    const fd = fs.openSync(dir, "r");
    try {
      fs.fsyncSync(fd);
    } finally {
      fs.closeSync(fd);
    }
  },
  readFileSync: (filePath) => fs.readFileSync(filePath),
  bootId: () => {
    bootId ??= readBootId();
    return bootId;
  },
  identifySync: (target) => {
    const stats = fs.statSync(target, { bigint: true, throwIfNoEntry: false });
    if (stats === undefined) return undefined;
    // A new file may get the inode number of a removed one, but not its time of birth.
    const id = `${stats.ino}:${stats.birthtimeNs}`;
    return { id, changed: `${stats.ctimeNs}`, sizeBytes: Number(stats.size) };
  },
  cachedFilesMax,
  lockSync: (dir) => {
    checkPlatform();
    return lockFolder(dir);
  },
};

/**
 * Throws ENGINE_UNAVAILABLE on Windows. Opening a store syncs or locks a folder before it changes
 * anything, so the check is made in those two calls. It is not made on import, because cluster
 * clients need no files.
 */
function checkPlatform(): void {
  const problem = findPlatformProblem(process.platform);
  if (problem !== undefined) throw new EngineError("ENGINE_UNAVAILABLE", problem);
}

let bootId: number | undefined;

/** Derives the boot id from the random UUID that Linux generates at each boot. */
function readBootId(): number {
  try {
    const uuid = fs.readFileSync("/proc/sys/kernel/random/boot_id", "latin1");
    return Number.parseInt(uuid.slice(0, 8), 16) || 0;
  } catch {
    return 0;
  }
}

// An older Node would fail later with a confusing error.
const nodeProblem = findNodeVersionProblem(process.versions.node);
if (nodeProblem !== undefined) {
  throw new EngineError("ENGINE_UNAVAILABLE", `ringbench ${nodeProblem}`);
}

function listTree(dir: string): string[] {
  try {
    return fs.readdirSync(dir, { withFileTypes: true }).flatMap((entry) => {
      if (!entry.isDirectory()) return entry.name;
      return listTree(`${dir}/${entry.name}`).map((name) => `${entry.name}/${name}`);
    });
  } catch (error) {
    // A compaction may remove a folder at any time.
    if ((error as { code?: string }).code === "ENOENT") return [];
    throw error;
  }
}
