// The code shared by all adapters for native stores: the store directory and its lock, size limits,
// counters, error conversion, scan bounds and chunks, and the rejection of unsupported calls.
//
// A store directory holds ringbench's marker and lock files, and the native store's files in
// `data/`.
//
// Invariants:
//  I1. Once `close` has been called, no further call reaches the native store.
//  I2. The directory is locked before the store is opened, and unlocked after it is closed.

import path from "node:path";
import { checkBatch, checkBounds, checkBytes } from "../check-bytes.ts";
import type {
  Batch,
  Capabilities,
  Durability,
  Engine,
  EngineHandle,
  EngineModule,
  EngineOptions,
  EngineStats,
  ScanChunk,
  ScanOptions,
  VerifyReport,
} from "../engine.ts";
import {
  EngineError,
  type EngineErrorCode,
  getErrorMessage,
  ioError,
  NativeWriteError,
} from "../errors.ts";
import { checkDurability, completeOptions } from "../options.ts";
import type { ScanBounds } from "../scan.ts";
import type { File, FileSystem, FolderLock } from "../storage/filesystem.ts";
import { claimFolder, type FolderIdentity, makeFolder } from "../storage/folder.ts";
import { OwnedEngine } from "../threads/owner.ts";

/** The maximum value size for all adapters; Node's buffers and these stores handle it well. */
export const NATIVE_VALUE_BYTES_MAX = 64 * 1024 * 1024;

/** The maximum bytes and records per scan chunk. A single record may exceed the byte limit. */
export const CHUNK_BYTES = 64 * 1024;
export const CHUNK_RECORDS = 1000;

const FCNTL_LOCKED_NAMES = new Set(["LOCK", "lock.mdb", "store.sqlite", "store.sqlite-shm"]);

/**
 * The stores that roll a transaction back on a full disk, and accept the next one. The others stop:
 * fjall is poisoned (its poison.rs), redb answers `PreviousIo`, RocksDB keeps a background error,
 * and our adapters stop LevelDB and Pebble. Nothing is known about the driver of a user.
 */
const RESUMING_STORES = new Set(["lmdb", "sqlite", "lmdb-native", "sqlite-native", "bbolt"]);

export interface NativeFolder {
  readonly lock: FolderLock;
  /** The folder of the native store's files. */
  readonly dataDir: string;
  /** Whether the folder had no store before. */
  readonly isNew: boolean;
}

/** Checks the durability level, claims the folder and creates its data folder. */
export function claimNativeFolder(
  module: Pick<EngineModule, "name" | "supports">,
  options: EngineOptions,
): NativeFolder {
  checkDurability(module, options.durability);
  const { fileSystem, dir } = options;
  const lock = claimFolder(fileSystem, dir, createIdentity(module.name), options.errorIfMissing);
  const dataDir = path.join(dir, "data");
  const isNew = !fileSystem.existsSync(dataDir);
  try {
    makeFolder(fileSystem, dataDir);
  } catch (error) {
    lock.release();
    throw convertNativeError(error, `cannot open ${dir}`, dir);
  }
  return { lock, dataDir, isNew };
}

/** Returns the folder of a store that another thread of this process has opened and locked. */
export function getAttachedFolder({ options }: EngineHandle): NativeFolder {
  return { lock: { release() {} }, dataDir: path.join(options.dir, "data"), isNew: false };
}

/** Returns the options for an attached read-only thread, chosen so that `close` syncs nothing. */
export function createReaderOptions({ options }: EngineHandle): EngineOptions {
  return completeOptions({ ...options, durability: "sync", scratch: true });
}

function createIdentity(engine: string): FolderIdentity {
  return { engine, format: 1 };
}

/** Releases the folder after a native store failed to open, and returns the error to throw. */
export function handleOpenFailure(
  error: unknown,
  options: EngineOptions,
  folder: NativeFolder,
): Error {
  folder.lock.release();
  return convertNativeError(error, `cannot open ${options.dir}`, folder.dataDir);
}

/**
 * Whether an engine must protect flushed data from its first write on. This is the case when it
 * opens an existing store at `os` durability; at the other levels, writes never endanger durable
 * data.
 */
export function mustGuardFromStart(options: EngineOptions, folder: NativeFolder): boolean {
  return options.durability === "os" && options.scratch !== true && !folder.isNew;
}

export abstract class NativeEngine {
  readonly name: string;
  readonly supports: Capabilities;
  readonly durability: Durability;
  protected readonly fileSystem: FileSystem;
  protected readonly dataDir: string;
  protected userBytesWritten = 0;
  protected userBytesRead = 0;
  protected closed = false;
  readonly #lock: FolderLock;
  readonly #minKeyBytes: number;
  readonly #maxKeyBytes: number;
  readonly #options: EngineOptions;
  #owned: OwnedEngine | undefined;
  #closing: Promise<void> | undefined;

  constructor(
    module: Pick<EngineModule, "name" | "supports">,
    options: EngineOptions,
    folder: NativeFolder,
  ) {
    this.name = module.name;
    this.supports = module.supports;
    this.durability = options.durability;
    this.fileSystem = options.fileSystem;
    this.dataDir = folder.dataDir;
    this.#lock = folder.lock;
    this.#options = options;
    this.#minKeyBytes = module.supports.minKeyBytes;
    this.#maxKeyBytes = module.supports.maxKeyBytes;
  }

  get isClosed(): boolean {
    return this.closed;
  }

  close(): Promise<void> {
    this.#closing ??= this.#close();
    return this.#closing;
  }

  share(): EngineHandle {
    this.assertOpen();
    // Every subclass implements `Engine`, so the cast is safe.
    this.#owned ??= new OwnedEngine(this as unknown as Engine, this.#options, {
      native: this.getNativeHandle(),
      onThreads: (threads) => this.onThreadCountChange(threads),
    });
    return this.#owned.handle;
  }

  /** Called with the number of threads that use the store, when it changes. */
  protected onThreadCountChange(_threads: number): void {}

  /**
   * Returns any handle that other threads need, besides the folder, to attach to the native store.
   */
  protected getNativeHandle(): unknown {
    return undefined;
  }

  async #close(): Promise<void> {
    this.closed = true;
    await this.#owned?.close();
    try {
      try {
        await this.syncStore();
      } finally {
        await this.closeStore();
      }
    } catch (error) {
      throw convertNativeError(error, `engine ${this.name}: close`, this.dataDir);
    } finally {
      this.#lock.release();
    }
  }

  async flush(): Promise<void> {
    this.assertOpen();
    try {
      await this.syncStore();
    } catch (error) {
      throw this.toWriteError(error, "flush");
    }
  }

  /** Commits all pending writes, and syncs everything that no commit has synced. */
  protected abstract syncStore(): Promise<void>;

  /** Closes the native store; `closed` is already set. */
  protected abstract closeStore(): Promise<void>;

  /**
   * Syncs every log file of the store. The native store can sync only its newest log, or all logs
   * only as part of a write. If a log has been removed in the meantime, its data is in a synced
   * table.
   */
  protected async syncLogs(): Promise<void> {
    const { fileSystem, dataDir } = this;
    for (const name of fileSystem.listSync(dataDir)) {
      if (!name.endsWith(".log")) continue;
      let log: File;
      try {
        log = fileSystem.openSync(path.join(dataDir, name), "read");
      } catch (error) {
        if ((error as { code?: string }).code === "ENOENT") continue;
        throw error;
      }
      try {
        await log.sync();
      } finally {
        log.closeSync();
      }
    }
    fileSystem.syncDirSync(dataDir);
  }

  /** Runs `write` on the data folder of a new store, then syncs its folders. */
  protected async writeCheckpoint(
    dir: string,
    write: (dataDir: string) => Promise<void> | void,
  ): Promise<void> {
    const { fileSystem } = this;
    if (fileSystem.listSync(dir).length > 0) {
      throw new EngineError("ENGINE_WRONG_FOLDER", `${dir} is not empty`, { file: dir });
    }
    const lock = claimFolder(fileSystem, dir, createIdentity(this.name), false);
    try {
      const dataDir = path.join(dir, "data");
      fileSystem.makeDirSync(dataDir);
      await write(dataDir);
      fileSystem.syncDirSync(dataDir);
      fileSystem.syncDirSync(dir);
    } catch (error) {
      throw convertNativeError(error, `engine ${this.name}: checkpoint`, dir);
    } finally {
      lock.release();
    }
  }

  async compact(): Promise<void> {
    throw this.createUnsupportedError("compact");
  }

  async verify(): Promise<VerifyReport> {
    throw this.createUnsupportedError("verify");
  }

  async checkpoint(_dir: string): Promise<void> {
    throw this.createUnsupportedError("checkpoint");
  }

  /** Validates a key at the start of a call. Throws ENGINE_CLOSED, ENGINE_TYPE or ENGINE_LIMIT. */
  protected checkKey(key: Uint8Array): void {
    if (this.closed) throw this.createClosedError();
    checkBytes("key", key);
    if (key.length > this.#maxKeyBytes || key.length < this.#minKeyBytes) {
      throw new EngineError(
        "ENGINE_LIMIT",
        `invalid key length of ${key.length} bytes; engine ${this.name} supports keys of ` +
          `${this.#minKeyBytes} to ${this.#maxKeyBytes} bytes`,
      );
    }
  }

  protected checkAndCountWrite(key: Uint8Array, value: Uint8Array): void {
    this.checkKey(key);
    checkBytes("value", value);
    if (value.length > this.supports.maxValueBytes) {
      throw new EngineError(
        "ENGINE_LIMIT",
        `value of ${value.length} bytes is too large; engine ${this.name} supports at most ` +
          `${this.supports.maxValueBytes} bytes`,
      );
    }
    this.userBytesWritten += key.length + value.length;
  }

  protected checkScan(options: ScanOptions): void {
    this.assertOpen();
    checkBounds(options);
  }

  /** Validates the entire batch up front, so that a rejected batch changes nothing. */
  protected checkAndCountBatch(batch: Batch): void {
    this.assertOpen();
    checkBatch(batch);
    batch.forEach(this.#checkOperation);
    this.userBytesWritten += batch.byteLength;
  }

  readonly #checkOperation = (key: Uint8Array, value: Uint8Array | undefined): void => {
    const before = this.userBytesWritten;
    if (value === undefined) this.checkKey(key);
    else this.checkAndCountWrite(key, value);
    this.userBytesWritten = before;
  };

  /** Throws ENGINE_CLOSED if the engine is closed. Also used by cursors. */
  assertOpen(): void {
    if (this.closed) throw this.createClosedError();
  }

  /** Counts the bytes of keys and values that a cursor returned. */
  countRead(bytes: number): void {
    this.userBytesRead += bytes;
  }

  protected createClosedError(): EngineError {
    return new EngineError("ENGINE_CLOSED", `engine ${this.name} is closed`);
  }

  protected createUnsupportedError(what: string): EngineError {
    if (this.closed) return this.createClosedError();
    return new EngineError("ENGINE_UNSUPPORTED", `engine ${this.name} does not support ${what}`);
  }

  /** Converts a cursor's error; the result is ENGINE_CLOSED if the engine has since been closed. */
  toScanError(error: unknown): EngineError {
    return this.closed ? this.createClosedError() : this.toEngineError(error, "scan");
  }

  /** Converts a native error to an EngineError. */
  protected toEngineError(error: unknown, what: string): EngineError {
    return convertNativeError(error, `engine ${this.name}: ${what}`, this.dataDir);
  }

  /** Converts the error of a write or a sync, and marks it if the store may have stopped. */
  protected toWriteError(error: unknown, what: string): EngineError {
    const converted = this.toEngineError(error, what);
    const { code, message, file, cause } = converted;
    const mayHaveStopped =
      code === "ENGINE_IO" || (code === "ENGINE_NO_SPACE" && !RESUMING_STORES.has(this.name));
    if (!mayHaveStopped) return converted;
    return new NativeWriteError(code, message, { file: file ?? this.dataDir, cause });
  }

  /**
   * Returns the statistics that all adapters report. File sizes are read by opening the files,
   * except for files that the stores lock with fcntl: closing any descriptor of such a file would
   * release the process's lock.
   */
  protected getCommonStats(): EngineStats {
    let diskBytes = 0;
    let files = 0;
    const { fileSystem, dataDir } = this;
    for (const name of fileSystem.listTreeSync?.(dataDir) ?? fileSystem.listSync(dataDir)) {
      if (FCNTL_LOCKED_NAMES.has(name)) continue;
      try {
        const file = fileSystem.openSync(path.join(dataDir, name), "read");
        diskBytes += file.sizeSync();
        files++;
        file.closeSync();
      } catch {
        // A compaction removed the file meanwhile.
      }
    }
    return {
      userBytesWritten: this.userBytesWritten,
      userBytesRead: this.userBytesRead,
      diskBytes,
      files,
    };
  }
}

/**
 * Whether writers share commits: at `group` durability, and at `os` with `writeGrouping: "tick"`.
 */
export function sharesCommits(options: EngineOptions): boolean {
  if (options.durability === "group") return true;
  return options.durability === "os" && options.writeGrouping === "tick";
}

// Lets all writers in one pass of the microtask queue share a commit and a promise.
//
// The first write queues the commit as a microtask. Writers whose microtasks are already queued
// ahead of it add their writes and get the same promise. The commit then runs and resumes all of
// them.

export class MicrotaskGroupCommit {
  readonly #commit: () => void;
  #promise: Promise<void> | undefined;
  #resolve: () => void = () => {};
  #reject: (error: unknown) => void = () => {};

  /** `commit` writes the pending writes, and throws if it fails. */
  constructor(commit: () => void) {
    this.#commit = commit;
  }

  /** Returns the promise of the commit for the write that was just added. */
  join(): Promise<void> {
    if (this.#promise === undefined) {
      this.#promise = new Promise((resolve, reject) => {
        this.#resolve = resolve;
        this.#reject = reject;
      });
      queueMicrotask(this.#run);
    }
    return this.#promise;
  }

  /** Commits pending writes now: before a scan, a snapshot, or a close. */
  settle(): void {
    if (this.#promise !== undefined) this.#run();
  }

  readonly #run = (): void => {
    // The writes were already committed by `settle`, so the queued microtask has nothing to do.
    if (this.#promise === undefined) return;
    this.#promise = undefined;
    const resolve = this.#resolve;
    const reject = this.#reject;
    try {
      this.#commit();
    } catch (error) {
      reject(error);
      return;
    }
    resolve();
  };
}

/** Converts the bounds to the options of abstract-level stores. */
export function toAbstractLevelBounds(range: ScanBounds): Record<string, Uint8Array> {
  const bounds: Record<string, Uint8Array> = {};
  if (range.lower !== undefined) bounds[range.lowerInclusive ? "gte" : "gt"] = range.lower;
  if (range.upper !== undefined) bounds[range.upperInclusive ? "lte" : "lt"] = range.upper;
  return bounds;
}

const EMPTY = new Uint8Array(0);

// Scan chunks that wrap the rows of a native package. The rows own their buffers, so nothing is
// copied.

/** Rows as pairs `[key, value]`; the value is missing or undefined with `keysOnly`. */
export class PairsChunk implements ScanChunk {
  readonly #rows: readonly (readonly (Uint8Array | undefined)[])[];

  constructor(rows: readonly (readonly (Uint8Array | undefined)[])[]) {
    this.#rows = rows;
  }

  get count(): number {
    return this.#rows.length;
  }

  key(i: number): Uint8Array {
    return this.#rows[i]![0]!;
  }

  value(i: number): Uint8Array {
    return this.#rows[i]![1] ?? EMPTY;
  }
}

/** Rows in one array: key, value, key, value; the value is undefined with `keysOnly`. */
export class FlatRowsChunk implements ScanChunk {
  readonly #rows: readonly (Uint8Array | undefined)[];

  constructor(rows: readonly (Uint8Array | undefined)[]) {
    this.#rows = rows;
  }

  get count(): number {
    return this.#rows.length / 2;
  }

  key(i: number): Uint8Array {
    return this.#rows[i * 2]!;
  }

  value(i: number): Uint8Array {
    return this.#rows[i * 2 + 1] ?? EMPTY;
  }
}

const SQLITE_CODES: Readonly<Record<number, EngineErrorCode>> = {
  5: "ENGINE_LOCKED",
  6: "ENGINE_LOCKED",
  8: "ENGINE_READ_ONLY",
  10: "ENGINE_IO",
  11: "ENGINE_CORRUPTION",
  13: "ENGINE_NO_SPACE",
  14: "ENGINE_IO",
  26: "ENGINE_CORRUPTION",
};

const LEVEL_CODES: Readonly<Record<string, EngineErrorCode>> = {
  LEVEL_LOCKED: "ENGINE_LOCKED",
  LEVEL_CORRUPTION: "ENGINE_CORRUPTION",
  LEVEL_IO_ERROR: "ENGINE_IO",
  LEVEL_DATABASE_NOT_OPEN: "ENGINE_CLOSED",
};

const NO_SPACE = /No space left|Disk quota exceeded|File too large|MDB_MAP_FULL|ENOSPC/i;
const CORRUPTION = /corrupt|checksum mismatch|MDB_INVALID|MDB_PAGE_NOTFOUND|malformed/i;

/**
 * Converts a native store's error to an EngineError, keeping the original as its cause. `file` is
 * the data folder or file to report, unless the message names a file itself. An offset in the
 * message is reported too.
 */
export function convertNativeError(cause: unknown, what: string, file: string): EngineError {
  if (cause instanceof EngineError) return cause;
  const { code, errcode } = (cause ?? {}) as { code?: unknown; errcode?: unknown };
  // abstract-level wraps the store's error when opening fails.
  const inner = (cause as { cause?: unknown } | undefined)?.cause;
  if (code === "LEVEL_DATABASE_NOT_OPEN" && inner instanceof Error) {
    return convertNativeError(inner, what, file);
  }
  const message = getErrorMessage(cause);
  if (message.includes("MDB_READERS_FULL")) {
    const advice = "close snapshots, cursors or iterators that are no longer needed";
    return new EngineError("ENGINE_LIMIT", `${what}: too many open readers; ${advice}`, { cause });
  }
  let mapped: EngineErrorCode | undefined;
  if (NO_SPACE.test(message)) mapped = "ENGINE_NO_SPACE";
  else if (typeof code === "string" && LEVEL_CODES[code] !== undefined) mapped = LEVEL_CODES[code];
  else if (typeof errcode === "number") mapped = SQLITE_CODES[errcode & 0xff];
  if (mapped === undefined && CORRUPTION.test(message)) mapped = "ENGINE_CORRUPTION";
  if (mapped === undefined) return ioError(cause, what, file);
  const named = /(\/\S+\.(?:sst|ldb|log|mdb|sqlite))/.exec(message)?.[1];
  const offset = /offset (\d+)/.exec(message)?.[1];
  return new EngineError(mapped, `${what}: ${message}`, {
    cause,
    file: named ?? file,
    ...(offset === undefined ? {} : { offset: Number(offset) }),
    ...(offset === undefined && mapped === "ENGINE_CORRUPTION" ? { offset: 0 } : {}),
  });
}
