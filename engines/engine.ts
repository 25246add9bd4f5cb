// The contract between a storage engine and everything above it.
//
// Rules for all methods, checked by the conformance suite:
//
//  R1. Keys are 0 to 65,535 bytes, values 0 to `supports.maxValueBytes` bytes; order is bytewise
//      (unsigned, shorter first on a common prefix). Anything longer throws ENGINE_LIMIT and
//      changes nothing. Our engines and adapters throw ENGINE_TYPE for anything but a Uint8Array.
//  R2. An engine copies its arguments before the call returns, even if it returns a promise. So the
//      caller may reuse its buffers at once.
//  R3. The caller owns what `get` and `getMany` return. The keys and values in a cursor's chunk are
//      valid until the next call on that cursor.
//  R4. Hot-path methods return either a value or a promise. Writers that wait for the same group
//      commit may get the same promise object, so that one continuation can serve them all.
//  R5. A write is visible once it is appended, which may be before it is acknowledged
//      (`showsWrites`).
//  R6. An acknowledged write is as durable as its durability level promises, and so is every
//      earlier write to this engine: a prefix of the writes survives, in order. At `os` this holds
//      when the process exits or is killed. After a loss of power, all writes covered by `flush` or
//      `close` survive, and any part of the later ones; in our own engines, a prefix of these.
//  R7. Data from a file is returned only after its checksum was verified. This applies to our own
//      engines; for adapters see `supports.verifiesReads`.
//  R8. Errors that a user can cause are EngineError with a stable code (errors.ts).
//  R9. In another thread (`share`), a read sees all writes that were acknowledged before the
//      current event-loop tick of that thread, and sees a batch atomically. A snapshot in that
//      thread may be taken shortly after the call to `snapshot`, but before the first read from it.
//      The other threads can continue regardless of how that thread terminates.

import type { SettingSpecs } from "./setting-specs.ts";
import type { FileSystem } from "./storage/filesystem.ts";
import type { Clock } from "./storage/machine.ts";

export type MaybePromise<T> = T | Promise<T>;

/**
 * When a write is acknowledged. The levels mean the same for every engine, and are printed in every
 * result row.
 *
 * - `memory`: the write is in the memory of this process, and is lost if the process dies.
 * - `os`: the kernel has the bytes, by `write(2)` or in a mapped file, so the write survives
 *   `kill -9`. Writers of one tick may share a write.
 * - `group`: an `fdatasync` that began after the write has returned; all waiting writers share it.
 * - `sync`: the write has had an `fdatasync` of its own.
 */
export type Durability = "memory" | "os" | "group" | "sync";

export const DURABILITIES: readonly Durability[] = ["memory", "os", "group", "sync"];

/** The maximum key length that the contract allows, in bytes, inclusive. */
export const KEY_BYTES_MAX = 65_535;

/** Every engine must accept values up to this length, in bytes, inclusive. */
export const VALUE_BYTES_MIN_SUPPORTED = 16 * 1024 * 1024;

/**
 * How other threads can use an engine that one thread has opened. With `readers` they read
 * directly, and forward their writes to the thread that opened the engine. With `all` they also
 * write directly.
 */
export type ThreadSupport = "none" | "readers" | "all";

/** The capabilities of an engine. The conformance suite adapts to them, and reports print them. */
export interface Capabilities {
  /** The supported levels; opening the engine at another one throws ENGINE_UNSUPPORTED. */
  readonly durability: readonly Durability[];
  /**
   * The level that replaces `os` after the first flush, if writes at `os` could destroy flushed
   * data after a loss of power. Default: it stays at `os`.
   */
  readonly osOnceFlushed?: Durability;
  /**
   * Platforms, as named by `process.platform`, on which syncs reach only the cache of the drive.
   * There `group` and `sync` survive a crash of the system, but not a loss of power. Default: none.
   */
  readonly weakSyncOn?: readonly string[];
  /** Ordered scans. When false, `scan` throws ENGINE_UNSUPPORTED. */
  readonly scan: boolean;
  /** Explicit snapshots. When false, `snapshot` throws ENGINE_UNSUPPORTED. */
  readonly snapshot: boolean;
  /** A cursor sees the state at the call to `scan`, regardless of later writes. */
  readonly scanIsolation: boolean;
  /** `batch` is all or nothing, even across a crash. */
  readonly atomicBatch: boolean;
  /** `get`, `put` and `delete` may return without a promise. */
  readonly synchronous: boolean;
  /** `verify` reads and checks every byte. When false, it throws ENGINE_UNSUPPORTED. */
  readonly verify: boolean;
  /** `checkpoint` is supported. When false, it throws ENGINE_UNSUPPORTED. */
  readonly checkpoint: boolean;
  /** `compact` has an effect. When false, it throws ENGINE_UNSUPPORTED. */
  readonly compact: boolean;
  /**
   * Whether merges make progress only during writes, so that waiting for them on an idle engine is
   * pointless. Default: false.
   */
  readonly compactsOnWrites?: boolean;
  /** Every byte read from a file is verified before it is returned. */
  readonly verifiesReads: boolean;
  /** Data survives `close`. False for the `null` engine. */
  readonly persistent: boolean;
  /** Whether other threads can use an open engine. Default: none. */
  readonly threads?: ThreadSupport;
  /** The shortest supported key, in bytes: 0, or 1 if a native store refuses an empty key. */
  readonly minKeyBytes: number;
  /** The longest supported key, in bytes, inclusive. */
  readonly maxKeyBytes: number;
  /** The longest supported value, in bytes, inclusive. */
  readonly maxValueBytes: number;
  /** The most writes in a batch, inclusive. More throw ENGINE_LIMIT. Default: no limit. */
  readonly maxBatchWrites?: number;
  /**
   * The largest `byteLength` of a batch, inclusive. A larger one throws ENGINE_LIMIT. Default: all
   * that a WriteBatch can hold.
   */
  readonly maxBatchBytes?: number;
  /**
   * For an engine whose limits on a batch depend on its settings: the writes and (next field) the
   * `byteLength` that always fit. A larger batch is either applied, or throws ENGINE_LIMIT.
   */
  readonly guaranteedBatchWrites?: number;
  readonly guaranteedBatchBytes?: number;
}

/** All options and external dependencies of an engine. */
export interface EngineOptions {
  /** The folder of the data. Created if absent, unless `errorIfMissing`. */
  readonly dir: string;
  readonly durability: Durability;
  readonly fileSystem: FileSystem;
  /** Throws ENGINE_NOT_FOUND, and creates nothing, when the folder has no data. */
  readonly errorIfMissing: boolean;
  /**
   * The total size, in bytes, of the caches for data from disk and of the in-memory copy of the
   * most recently written part of the log (the tail).
   */
  readonly cacheBytes: number;
  /**
   * `one`: at `os` and `memory` a write is complete when the call returns. `tick`: all writes made
   * in one run of the microtask queue go to the kernel together and share a promise, which suits
   * many concurrent clients. A driver merges writes only with `tick`, also at `group`.
   */
  readonly writeGrouping: "one" | "tick";
  /**
   * Where long-running work, such as compaction, runs. `worker`: on a separate thread, if the
   * engine has such work and uses the real file system. `inline`: on the calling thread, in steps
   * that depend only on the sequence of calls, so that a simulation is repeatable.
   */
  readonly background: "worker" | "inline";
  /**
   * Whether background work leaves the cores and the disk to a server, so that it stays responsive:
   * threads pause while their work is not urgent, and syncs come in pieces. Default: false.
   */
  readonly spreadsWork?: boolean;
  /**
   * The size of a memtable that `open` creates, as a fraction of the later ones. Replicas receive
   * the same writes, so they flush and compact together unless this differs. Default: 1.
   */
  readonly firstMemtableFraction?: number;
  /** Measures stalls and latencies for `stats`; stored data does not depend on it. */
  readonly clock: Clock;
  /** Called when background work and stalls begin and end. It must not call the engine. */
  readonly onEvent: (event: EngineEvent) => void;
  /**
   * Engine-specific settings, by name. An unknown name throws ENGINE_OPTION, which lists the valid
   * names.
   */
  readonly settings: Readonly<Record<string, string | number | boolean>>;
  /**
   * Marks the store as disposable. This waives only the protection of flushed data at `os` and
   * below: a power loss may then destroy the store, so that writes pay nothing to protect earlier
   * ones. It never waives the durability level itself. Meant for benchmarks and for data that can
   * be regenerated. Default: false.
   */
  readonly scratch?: boolean;
  /**
   * Makes a native engine check its logs or meta pages in `open`, and throw ENGINE_CORRUPTION
   * instead of dropping commits. `lmdb` also checks the free space before each commit. Cluster
   * nodes set it. Default: false.
   */
  readonly strictRecovery?: boolean;
}

/** Internal work of an engine that affects latencies. */
export interface EngineEvent {
  readonly kind: "flush" | "compaction" | "merge" | "snapshot" | "stall";
  readonly phase: "begin" | "end";
  /** Unique in an open engine; the begin and end of an event share it. */
  readonly id: number;
  /** Describes the work, for example "4 files of level 0 into level 1". */
  readonly detail?: string;
  /** Bytes read and written; set only in the `end` phase. */
  readonly bytes?: number;
}

/** The bounds of a scan. If both gt and gte are given, gt is used; likewise lt instead of lte. */
export interface ScanOptions {
  /** Exclusive lower bound. */
  readonly gt?: Uint8Array;
  /** Inclusive lower bound. */
  readonly gte?: Uint8Array;
  /** Exclusive upper bound. */
  readonly lt?: Uint8Array;
  /** Inclusive upper bound. */
  readonly lte?: Uint8Array;
  /** Starts at the largest key and descends. Default: false. */
  readonly reverse?: boolean;
  /** The maximum number of records; -1, the default, returns all, and 0 none. */
  readonly limit?: number;
  /** Does not read values; `value(i)` of a chunk is empty. Default: false. */
  readonly keysOnly?: boolean;
  /** Reads the state of this snapshot. Default: the current state. */
  readonly snapshot?: Snapshot;
}

/** Consecutive records of a scan. Valid until the next call on the cursor. */
export interface ScanChunk {
  /** The number of records in the chunk, at least 1. */
  readonly count: number;
  /** Key `i`, 0 <= i < count. A view: copy it to keep it. */
  key(i: number): Uint8Array;
  /** Value `i`; empty with `keysOnly`. A view: copy it to keep it. */
  value(i: number): Uint8Array;
}

export interface Cursor {
  /** The next chunk, or undefined at the end. */
  next(): MaybePromise<ScanChunk | undefined>;
  /** Releases the resources of the cursor. May be called twice, and before the end. */
  close(): MaybePromise<void>;
}

/**
 * An immutable view of the engine's state. Close it after use: an open snapshot prevents the
 * removal of obsolete files. Closing it affects no other snapshot. A cursor on it either continues
 * to read the same state, as in all built-in engines, or throws ENGINE_CLOSED.
 */
export interface Snapshot {
  close(): void;
}

/** Called by `Batch.forEach` for each operation. */
export type BatchVisitor = (key: Uint8Array, value: Uint8Array | undefined) => void;

/** Writes that become visible and durable together. The last write to a key wins. */
export interface Batch {
  readonly count: number;
  /** The total length of keys and values, in bytes. */
  readonly byteLength: number;
  put(key: Uint8Array, value: Uint8Array): this;
  delete(key: Uint8Array): this;
  /**
   * Visits the operations in order. A delete has no value. The key and value are views that are
   * valid only during the callback.
   */
  forEach(visit: BatchVisitor): void;
  clear(): void;
}

/** The statistics that never decrease while an engine is open. */
export const STATS_COUNTERS = [
  "userBytesWritten",
  "userBytesRead",
  "fileReads",
  "cacheHits",
  "cacheMisses",
  "filterChecks",
  "filterNegatives",
  "filterFalsePositives",
  "stalls",
  "stallNs",
  "syncs",
  "writes",
  "mappedWrites",
] as const;

/** Statistics with the same meaning for all engines. An unknown value is undefined, never 0. */
export interface EngineStats {
  /** The number of live keys, if known without a scan. */
  readonly keys?: number;
  /** Bytes of keys and values written by users since open. */
  readonly userBytesWritten?: number;
  /** Bytes of keys and values read by users since open. */
  readonly userBytesRead?: number;
  /** Bytes written to files since open, by purpose: log, table, snapshot, merge, hint, manifest. */
  readonly bytesWritten?: Readonly<Record<string, number>>;
  /** Bytes read from files since open, by purpose: get, scan, merge, recovery, verify. */
  readonly bytesRead?: Readonly<Record<string, number>>;
  /** The number of reads from files for gets and scans since open, such as calls of pread(2). */
  readonly fileReads?: number;
  /** Bytes written to files over bytes written by users, since open. */
  readonly writeAmplification?: number;
  /** Bytes read from files over bytes read by users, since open. */
  readonly readAmplification?: number;
  /** Bytes on disk divided by `liveBytes` if given, else by the size of live keys and values. */
  readonly spaceAmplification?: number;
  readonly cacheHits?: number;
  readonly cacheMisses?: number;
  readonly filterChecks?: number;
  /**
   * Filter checks that avoided a read, and (next field) checks that caused a read although the key
   * was absent.
   */
  readonly filterNegatives?: number;
  readonly filterFalsePositives?: number;
  /** How often writes waited for background work, and for how long in total. */
  readonly stalls?: number;
  readonly stallNs?: number;
  /**
   * The mean latency of sampled gets served from memory, and (next field) of sampled gets that read
   * a file.
   */
  readonly hitLatencyNs?: number;
  readonly missLatencyNs?: number;
  /** Files and bytes of each level, from 0; only for engines with levels. */
  readonly levels?: readonly { readonly files: number; readonly bytes: number }[];
  /**
   * The estimated number of bytes that remain to be compacted or merged; 0 if and only if no work
   * is due. Benchmarks wait until it is 0, unless `supports.compactsOnWrites` is set.
   */
  readonly compactionDebtBytes?: number;
  /** Bytes on disk of the newest record of each key, including headers. */
  readonly liveBytes?: number;
  /** Bytes on disk that a merge or compaction could reclaim. */
  readonly deadBytes?: number;
  readonly files?: number;
  /** A benchmark of a single engine replaces it with the size of the engine's folder. */
  readonly diskBytes?: number;
  /** Space that is kept for later writes, and that a restart frees. It counts only for the peak. */
  readonly reservedDiskBytes?: number;
  /** The part of `diskBytes` in files that compactions have replaced, but not yet deleted. */
  readonly obsoleteBytes?: number;
  /** Bytes in memory by part: index, keys, values, tail, cache. */
  readonly memoryBytes?: Readonly<Record<string, number>>;
  /** The number of fdatasync and fsync calls since open. */
  readonly syncs?: number;
  /** The number of writes to logs since open. */
  readonly writes?: number;
  /** The number of log writes that went through a memory mapping instead of write(2). */
  readonly mappedWrites?: number;
  /**
   * The effective durability level, if it is stronger than the level at which the engine was
   * opened.
   */
  readonly durability?: Durability;
  /** Information about the last open, such as its duration and the kind of recovery. */
  readonly recovery?: Readonly<Record<string, number | string | boolean>>;
  /** The build of the native library in use. `sha256` is the hash of its file, in hexadecimal. */
  readonly library?: {
    readonly version: string;
    readonly sha256: string;
    readonly hasAssertions: boolean;
    readonly hasHardwareCrc?: boolean;
    /** Its speed as a fraction of a proper build's, if ringbench has chosen a slower one. */
    readonly relativeSpeed?: number;
    readonly optionsFileSha256?: string;
  };
  /** The source of the engine's code in a driver, such as "the crate lmdb-master-sys 0.2.6". */
  readonly buildOrigin?: string;
  /** How a chosen version of a driver was built, if its pinned release may be built otherwise. */
  readonly buildMethod?: string;
  /** For an engine in Go, the number of threads that may run Go code at once. */
  readonly gomaxprocs?: number;
  /** Whether the engine has compactions, but cannot tell if any are due. */
  readonly hidesDebt?: boolean;
  /** The options that a native library says it uses, by its own names, without any paths. */
  readonly effectiveOptions?: Readonly<Record<string, string>>;
  /** The requested options that the library ignores, and that had their former defaults. */
  readonly ignoredOptions?: readonly string[];
  /**
   * What a driver has done since open that the engine's defaults do not, and that changes how a
   * store ages. A key is the setting that turns the measure off, such as `syncFreelist=true`, or
   * empty if there is none. Its value completes "its driver ...", such as "did not store the free
   * list". Absent if none acted.
   */
  readonly measures?: Readonly<Record<string, string>>;
}

/** The result of `verify`. Damage is listed here, not thrown. */
export interface VerifyReport {
  readonly filesChecked: number;
  readonly recordsChecked: number;
  readonly bytesChecked: number;
  readonly problems: readonly VerifyProblem[];
}

export interface VerifyProblem {
  readonly file: string;
  /** The offset in the file, in bytes. */
  readonly offset: number;
  readonly message: string;
}

export interface Engine {
  readonly name: string;
  readonly supports: Capabilities;
  readonly durability: Durability;
  /**
   * Whether unacknowledged writes are visible: `get` already sees every write whose call has
   * returned. It may be temporarily false while writes are stalled. Default: false.
   */
  readonly showsWrites?: boolean;
  /** The newest value, or undefined when the key is absent. An empty value is not undefined. */
  get(key: Uint8Array, snapshot?: Snapshot): MaybePromise<Uint8Array | undefined>;
  /**
   * Like `get`, but may return a promise where `get` would wait for the device, so that the reads
   * of several callers overlap. The result is the value at the time of the call.
   */
  getOverlapped?(key: Uint8Array, snapshot?: Snapshot): MaybePromise<Uint8Array | undefined>;
  put(key: Uint8Array, value: Uint8Array): MaybePromise<void>;
  /** Also succeeds when the key is absent. */
  delete(key: Uint8Array): MaybePromise<void>;
  batch(batch: Batch): MaybePromise<void>;
  /** Values in the order of the keys; undefined for absent keys. */
  getMany(
    keys: readonly Uint8Array[],
    snapshot?: Snapshot,
  ): MaybePromise<(Uint8Array | undefined)[]>;
  scan(options?: ScanOptions): Cursor;
  snapshot(): Snapshot;
  /**
   * Makes all earlier writes as durable as `sync` does, at any level. Unless the store is
   * `scratch`, later writes cannot put them at risk, so at `os` later writes may become slower
   * (`supports.osOnceFlushed`).
   */
  flush(): MaybePromise<void>;
  /** Reclaims dead space, or optimizes the store for reads. */
  compact(): Promise<void>;
  /** Reads and verifies every byte. */
  verify(): Promise<VerifyReport>;
  /** Copies the state at the call to a new folder, which can be opened as a store. */
  checkpoint(dir: string): Promise<void>;
  stats(): EngineStats;
  /** Returns this store's configuration for a program that uses the engine without ringbench. */
  exportSettings?(): ExportedSettings | undefined;
  /**
   * Returns a handle that other threads of this process can pass to `EngineModule.attach`. Requires
   * `supports.threads` and the real file system.
   */
  share?(): EngineHandle;
  /** Only ringbench sets it: the driver behind this object, which native threads can call. */
  readonly driverEngine?: unknown;
  /**
   * Makes earlier writes durable as `flush` does, at any level, and releases the folder. Rejects
   * with the EngineError if some write may not be durable, for example after a failed sync; the
   * folder is released anyway. A second call returns the same result.
   */
  close(): Promise<void>;
}

/** The content of a file in an engine's own syntax: its file of options, or lines of code. */
export interface ExportedSettings {
  /** The extension of the file's name, without the dot. */
  readonly extension: string;
  readonly text: string;
}

/** An open engine, as plain data that can be posted to other threads of the same process. */
export interface EngineHandle {
  /** The process and thread that opened the engine, and the engine's number within that thread. */
  readonly process: number;
  readonly thread: number;
  readonly number: number;
  readonly options: Pick<
    EngineOptions,
    "dir" | "durability" | "cacheBytes" | "writeGrouping" | "settings"
  > & { readonly scratch: boolean };
  /** Counters in shared memory by which threads notice changes. */
  readonly control: Int32Array<SharedArrayBuffer>;
  /** Any additional data that the engine module needs in order to attach. */
  readonly native?: unknown;
}

/**
 * A named group of settings that helps some workloads, and that the command `ringbench choose
 * --try` can benchmark.
 */
export interface EngineProfile {
  /** Letters, digits and hyphens; unique among the profiles of the engine. */
  readonly name: string;
  /** Which workloads the profile helps and what it costs, in a sentence without a full stop. */
  readonly why: string;
  /** The settings that the profile changes. */
  readonly settings: EngineOptions["settings"];
  /**
   * `--try` skips the profile if the workload has none of these operations. Reads are gets and
   * scans. Default: the profile may help any workload.
   */
  readonly helps?: "reads" | "gets" | "writes";
  /** `--try` skips the profile if every value of the workload is smaller. Default: 0. */
  readonly valueBytesMin?: number;
  /** The URL or file in which the engine's authors give this advice, or the name of its author. */
  readonly source?: string;
}

/** The description of an engine, available before it is opened. */
export interface EngineModule {
  readonly name: string;
  /** One line for `--help` and reports. */
  readonly description: string;
  /**
   * The version for reports: that of ringbench, or that of the native package. It may depend on a
   * setting that selects a library.
   */
  version(settings?: EngineOptions["settings"]): string;
  /**
   * The package through which the engine calls a store that is written in another language. Such a
   * binding adds to the cost of each call, so rankings mark the engine. Default: none.
   */
  readonly binding?: string | undefined;
  /**
   * What the module does that the store's own defaults do not, one sentence each. A program must do
   * the same to get the same results. `ringbench settings` prints them. Default: none.
   */
  readonly differences?: readonly string[];
  readonly supports: Capabilities;
  /**
   * Returns the engine's settings, with their defaults for this cache size. Absent if the engine
   * declares no settings.
   */
  settings?(cacheBytes: number): SettingSpecs;
  /**
   * Returns the default values of the engine's settings. Absent if the engine has no settings or
   * does not expose their defaults.
   */
  defaults?(cacheBytes: number): EngineOptions["settings"];
  /**
   * Returns at most eight profiles for this cache size, and for the user's settings, to which they
   * will be applied. Absent if the engine has no profiles.
   */
  profiles?(cacheBytes: number, base?: EngineOptions["settings"]): readonly EngineProfile[];
  /**
   * Applies a profile to an engine that has several options in one setting. The result must equal
   * that of empty `changes` if they change nothing. Default: each setting replaces that of `base`.
   */
  mergeSettings?(
    base: EngineOptions["settings"],
    changes: EngineOptions["settings"],
  ): EngineOptions["settings"];
  /**
   * Preloads the engine's package, or the modules that these settings refer to. They are then not
   * part of the time to open, and a simulation need not read real files in virtual time.
   */
  prepare?(settings: EngineOptions["settings"]): Promise<void>;
  /** Whether the engine is a shared library behind the adapter in engines/drivers/. */
  readonly isDriver?: boolean;
  /** Throws EngineError; ENGINE_UNAVAILABLE when the required package is not installed. */
  open(options: EngineOptions): Promise<Engine>;
  /**
   * Uses an engine that another thread has opened. Closing the result detaches this thread only.
   * Throws ENGINE_CLOSED if the engine is closed, and ENGINE_OPTION for a handle of this thread or
   * of another process.
   */
  attach?(handle: EngineHandle): Promise<Engine>;
}
