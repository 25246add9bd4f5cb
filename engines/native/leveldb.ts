// Engine `leveldb`: LevelDB 1.20 through classic-level 3.
//
// The adapter uses the package's fastest methods:
//  - get: `getSync`, on the calling thread. The promise-based get takes four times as long.
//  - put, delete: the package has no synchronous write, so each write goes to a worker thread
//    (`put`). With writers grouped by tick, or at `group` durability, all writes of an event-loop
//    tick form one chained batch. At most one commit runs at a time, so that the log is in call
//    order; further writes wait for the next commit.
//  - scan: `nextv`, 1000 records at a time.
//
// Durability:
//  - `os`: `sync: false`. LevelDB passes each log record (an entire batch) to write(2) before the
//    write returns, so it survives kill -9. `flush` syncs every log through a separate descriptor:
//    a synced write would sync only the newest log, but the memtable of an older log may not have
//    been written to a table yet. Logs and tables are never overwritten, so flushed data stays
//    durable.
//  - `group`: one batch for all waiting writers with `sync: true`, which calls fdatasync on the
//    log.
//  - `sync`: one batch per write with `sync: true`, issued sequentially, because LevelDB would
//    merge concurrent writes into one fdatasync.
//  - `memory`: not supported, because LevelDB always calls write(2).
// On macOS LevelDB uses fsync(2), which leaves the data in the drive's cache.
//
// The binding copies keys and values before its calls return, as rule R2 in engines/engine.ts
// requires. By default LevelDB does not verify the checksums of table blocks, and the binding has
// no option to enable that, so `verifiesReads` is false. A corrupt log is silently truncated at the
// corruption, unless `strictRecovery` is set.
//
// `cacheBytes` is split evenly between the block cache and the two memtables (`writeBufferBytes`, a
// quarter each). `compression` (default true, as in the package) enables Snappy for table blocks.

import {
  type Batch,
  type Cursor,
  type Engine,
  type EngineModule,
  type EngineOptions,
  type EngineProfile,
  type EngineStats,
  KEY_BYTES_MAX,
  type ScanChunk,
  type ScanOptions,
  type Snapshot,
} from "../engine.ts";
import { createReadOnlyError, type EngineError } from "../errors.ts";
import { createMemtableProfiles } from "../memtable-profiles.ts";
import { completeOptions, readSettings } from "../options.ts";
import { type ScanBounds, toScanBounds } from "../scan.ts";
import { attachTo } from "../threads/attached-engine.ts";
import { computeLeveldbDebtBytes } from "./leveldb-debt.ts";
import { findLeveldbLogDamage } from "./leveldb-log.ts";
import {
  CHUNK_BYTES,
  CHUNK_RECORDS,
  claimNativeFolder,
  getAttachedFolder,
  handleOpenFailure,
  NATIVE_VALUE_BYTES_MAX,
  NativeEngine,
  type NativeFolder,
  PairsChunk,
  sharesCommits,
  toAbstractLevelBounds,
} from "./native-engine.ts";
import { NativeSnapshots } from "./native-snapshot.ts";
import { appendAdapterRevision, loadPackage, readInstalledVersion } from "./package.ts";
import { checkNumberedLogs } from "./strict-recovery.ts";

const PACKAGE = "classic-level";
const MIB = 1024 * 1024;
/** The package reads sizes as 32-bit integers, so larger ones would wrap around. */
const CACHE_BYTES_MAX = 0xffff_ffff;
/** LevelDB's own limit (`SanitizeOptions` in db/db_impl.cc). */
const WRITE_BUFFER_BYTES_MAX = 1024 * MIB;

// The part of classic-level's API that the adapter uses. It is declared here because the package is
// optional, and its own types may be missing.

export interface ClassicLevelSnapshot {
  close(): Promise<void>;
}

export interface ClassicLevelIterator {
  /** Reads up to `count` records; returns an empty array at the end. */
  nextv(count: number): Promise<[Uint8Array, Uint8Array | undefined][]>;
  close(): Promise<void>;
}

export interface ClassicLevelBatch {
  put(key: Uint8Array, value: Uint8Array): this;
  del(key: Uint8Array): this;
  write(options: { readonly sync: boolean }): Promise<void>;
}

export interface ClassicLevelStore {
  open(): Promise<void>;
  close(): Promise<void>;
  getSync(
    key: Uint8Array,
    options?: { readonly snapshot: ClassicLevelSnapshot },
  ): Uint8Array | undefined;
  put(key: Uint8Array, value: Uint8Array, options: { readonly sync: boolean }): Promise<void>;
  del(key: Uint8Array, options: { readonly sync: boolean }): Promise<void>;
  batch(): ClassicLevelBatch;
  iterator(options: object): ClassicLevelIterator;
  snapshot(): ClassicLevelSnapshot;
  compactRange(start: Uint8Array, end: Uint8Array): Promise<void>;
  getProperty(name: string): string;
}

type ClassicLevelConstructor = new (location: string, options: object) => ClassicLevelStore;

export const leveldbModule: EngineModule = {
  name: "leveldb",
  description: "LevelDB 1.20 through the package classic-level",
  version: () => appendAdapterRevision(`${PACKAGE} ${readInstalledVersion(PACKAGE)}`, 2),
  binding: PACKAGE,
  supports: {
    durability: ["os", "group", "sync"],
    weakSyncOn: ["darwin"],
    scan: true,
    snapshot: true,
    scanIsolation: true,
    atomicBatch: true,
    synchronous: true,
    verify: false,
    checkpoint: false,
    compact: true,
    verifiesReads: false,
    persistent: true,
    threads: "all",
    minKeyBytes: 0,
    maxKeyBytes: KEY_BYTES_MAX,
    maxValueBytes: NATIVE_VALUE_BYTES_MAX,
  },
  settings: createSettingSpecs,
  profiles: listProfiles,
  defaults: (cacheBytes) => readLeveldbSettings({ cacheBytes, settings: {} }),
  prepare: async () => void (await loadClassicLevel()),
  async open(options) {
    readLeveldbSettings(options);
    const { ClassicLevel } = await loadClassicLevel();
    return openLeveldb(ClassicLevel, options, claimNativeFolder(leveldbModule, options));
  },
  async attach(handle) {
    const { ClassicLevel } = await loadClassicLevel();
    return attachTo(handle, async (owner) => {
      const options = completeOptions(handle.options);
      const local = await openLeveldb(ClassicLevel, options, getAttachedFolder(handle));
      // LevelDB lets concurrent writers share a sync, so at `sync` only the owner writes.
      const writer = options.durability === "sync" ? owner : local;
      return { local, writer };
    });
  },
};

async function loadClassicLevel(): Promise<{ readonly ClassicLevel: ClassicLevelConstructor }> {
  const load = () => import("classic-level");
  return (await loadPackage("leveldb", PACKAGE, load)) as { ClassicLevel: ClassicLevelConstructor };
}

function createSettingSpecs(cacheBytes: number) {
  const quarterBytes = Math.max(64 * 1024, Math.floor(cacheBytes / 4));
  return {
    compression: { kind: "boolean", default: true, meaning: "compress blocks with Snappy" },
    writeBufferBytes: {
      kind: "integer",
      default: quarterBytes,
      min: 64 * 1024,
      max: Math.max(WRITE_BUFFER_BYTES_MAX, quarterBytes),
      defaultText: "a quarter of `cacheBytes`, at least 64 KiB",
      rangeNote: "LevelDB uses at most 1 GiB, even if the default is larger",
      meaning: "size of each of the two memtables",
    },
  } as const;
}

function listProfiles(cacheBytes: number): EngineProfile[] {
  return [
    {
      name: "no-compression",
      why: "reads and merges use less CPU time, but compressible data takes more disk space",
      settings: { compression: false },
    },
    ...createMemtableProfiles({
      setting: "writeBufferBytes",
      range: createSettingSpecs(cacheBytes).writeBufferBytes,
      largeBytes: (cacheBytes * 3) / 8,
      smallBytes: cacheBytes / 16,
    }),
  ];
}

function readLeveldbSettings(options: Pick<EngineOptions, "cacheBytes" | "settings">) {
  return readSettings("leveldb", options.settings, createSettingSpecs(options.cacheBytes));
}

async function openLeveldb(
  ClassicLevel: ClassicLevelConstructor,
  options: EngineOptions,
  folder: NativeFolder,
): Promise<Engine> {
  const { compression, writeBufferBytes } = readLeveldbSettings(options);
  const writeBufferSize = Math.min(WRITE_BUFFER_BYTES_MAX, writeBufferBytes);
  try {
    if (options.strictRecovery) checkNumberedLogs(options, folder.dataDir, findLeveldbLogDamage);
    const store = new ClassicLevel(folder.dataDir, {
      keyEncoding: "view",
      valueEncoding: "view",
      compression,
      cacheSize: Math.min(CACHE_BYTES_MAX, Math.max(0, options.cacheBytes - 2 * writeBufferSize)),
      writeBufferSize,
      // Lets other threads open the same store and share it, including its caches.
      multithreading: true,
    });
    const engine = new LeveldbEngine(options, folder, store);
    await store.open();
    // Until LevelDB's rename of CURRENT is durable, a new store points to its first manifest, which
    // was never synced.
    if (folder.isNew) options.fileSystem.syncDirSync(folder.dataDir);
    return engine;
  } catch (error) {
    throw handleOpenFailure(error, options, folder);
  }
}

const LAST_KEY = new Uint8Array(KEY_BYTES_MAX + 1).fill(0xff);

class LeveldbEngine extends NativeEngine implements Engine {
  // The release itself is synchronous, despite the promise.
  readonly #snapshots = new NativeSnapshots((native: ClassicLevelSnapshot) => void native.close());
  readonly #store: ClassicLevelStore;
  readonly #commits: CommitQueue;

  constructor(options: EngineOptions, folder: NativeFolder, store: ClassicLevelStore) {
    super(leveldbModule, options, folder);
    this.#store = store;
    const sync = options.durability !== "os";
    const toError = (error: unknown) => this.toWriteError(error, "write");
    this.#commits = sharesCommits(options)
      ? new GroupedCommits(store, sync, toError)
      : new SingleCommits(store, sync, toError);
  }

  get(key: Uint8Array, snapshot?: Snapshot): Uint8Array | undefined {
    this.checkKey(key);
    let value: Uint8Array | undefined;
    try {
      value =
        snapshot === undefined
          ? this.#store.getSync(key)
          : this.#store.getSync(key, { snapshot: this.#snapshots.resolve(snapshot).native });
    } catch (error) {
      throw this.toEngineError(error, "get");
    }
    if (value !== undefined) this.userBytesRead += key.length + value.length;
    return value;
  }

  put(key: Uint8Array, value: Uint8Array): Promise<void> {
    this.checkAndCountWrite(key, value);
    return this.#commits.put(key, value);
  }

  delete(key: Uint8Array): Promise<void> {
    this.checkKey(key);
    this.userBytesWritten += key.length;
    return this.#commits.delete(key);
  }

  batch(batch: Batch): Promise<void> {
    this.checkAndCountBatch(batch);
    return this.#commits.batch(batch);
  }

  /** Batches commit on another thread, so only a snapshot never shows part of one. */
  getMany(keys: readonly Uint8Array[], snapshot?: Snapshot): (Uint8Array | undefined)[] {
    this.assertOpen();
    const own = snapshot === undefined && keys.length > 1 ? this.snapshot() : undefined;
    try {
      return keys.map((key) => this.get(key, snapshot ?? own));
    } finally {
      own?.close();
    }
  }

  scan(options: ScanOptions = {}): Cursor {
    this.checkScan(options);
    const range: ScanBounds = toScanBounds(options);
    const snapshot = options.snapshot && this.#snapshots.resolve(options.snapshot);
    const iterator = this.#store.iterator({
      ...toAbstractLevelBounds(range),
      reverse: range.reverse,
      limit: range.limit,
      values: !range.keysOnly,
      highWaterMarkBytes: CHUNK_BYTES,
      // This is the default of LevelDB (include/leveldb/options.h), but not of the package.
      fillCache: true,
      ...(snapshot === undefined ? {} : { snapshot: snapshot.native }),
    });
    return new LeveldbCursor(this, iterator, range.keysOnly, snapshot?.hold());
  }

  snapshot(): Snapshot {
    this.assertOpen();
    return this.#snapshots.wrap(this.#store.snapshot());
  }

  override async compact(): Promise<void> {
    this.assertOpen();
    await this.#commits.settled();
    try {
      await this.#store.compactRange(new Uint8Array(0), LAST_KEY);
    } catch (error) {
      throw this.toEngineError(error, "compact");
    }
  }

  stats(): EngineStats {
    if (this.closed) return this.getCommonStats();
    const bytes = Number(this.#store.getProperty("leveldb.approximate-memory-usage"));
    // The files are listed first, so that a flush that ends meanwhile is seen in the tables.
    const fileNames = this.fileSystem.listSync(this.dataDir);
    const tables = this.#store.getProperty("leveldb.sstables");
    return {
      ...this.getCommonStats(),
      compactionDebtBytes: computeLeveldbDebtBytes(tables, fileNames),
      ...(Number.isFinite(bytes) ? { memoryBytes: { cacheAndMemtables: bytes } } : {}),
    };
  }

  protected async syncStore(): Promise<void> {
    await this.#commits.settled();
    if (this.durability === "os") await this.syncLogs();
  }

  protected async closeStore(): Promise<void> {
    await this.#store.close();
  }
}

class LeveldbCursor implements Cursor {
  readonly #engine: NativeEngine;
  readonly #iterator: ClassicLevelIterator;
  readonly #keysOnly: boolean;
  /** The package refuses to read an iterator whose snapshot is closed. */
  readonly #snapshot: Snapshot | undefined;
  #ended = false;

  constructor(
    engine: NativeEngine,
    iterator: ClassicLevelIterator,
    keysOnly: boolean,
    snapshot: Snapshot | undefined,
  ) {
    this.#snapshot = snapshot;
    this.#engine = engine;
    this.#iterator = iterator;
    this.#keysOnly = keysOnly;
  }

  async next(): Promise<ScanChunk | undefined> {
    this.#engine.assertOpen();
    if (this.#ended) return undefined;
    let rows: [Uint8Array, Uint8Array | undefined][];
    try {
      rows = await this.#iterator.nextv(CHUNK_RECORDS);
    } catch (error) {
      throw this.#engine.toScanError(error);
    }
    if (rows.length === 0) {
      this.#ended = true;
      this.#snapshot?.close();
      return undefined;
    }
    let bytes = 0;
    for (const row of rows) {
      if (this.#keysOnly) row[1] = undefined;
      bytes += row[0].length + (row[1]?.length ?? 0);
    }
    this.#engine.countRead(bytes);
    return new PairsChunk(rows);
  }

  async close(): Promise<void> {
    this.#ended = true;
    this.#snapshot?.close();
    await this.#iterator.close();
  }
}

// Queues writes to a store whose commits run on another thread. Commits run one at a time in call
// order, so that a prefix of the writes survives a crash (rule R6 in engines/engine.ts).
//
// Invariants:
//  I1. At most one commit runs at a time.
//  I2. Writes reach the store in call order.
//  I3. No commit follows one that has failed. LevelDB 1.20 would append it behind the remains of
//      the failed record (`DBImpl::Write` in db/db_impl.cc), where its recovery does not find it.

export interface CommitQueue {
  put(key: Uint8Array, value: Uint8Array): Promise<void>;
  delete(key: Uint8Array): Promise<void>;
  batch(batch: Batch): Promise<void>;
  /** Resolves once all writes so far have been committed, or have failed. */
  settled(): Promise<void>;
}

type ErrorConverter = (error: unknown) => EngineError;

/** Remembers the first failed commit, and refuses later ones (I3). */
class CommitGuard {
  readonly #toError: ErrorConverter;
  #failure: EngineError | undefined;

  constructor(toError: ErrorConverter) {
    this.#toError = toError;
  }

  get hasFailed(): boolean {
    return this.#failure !== undefined;
  }

  write(batch: ClassicLevelBatch, sync: boolean): Promise<void> {
    return this.#failure === undefined ? batch.write({ sync }) : Promise.reject(this.#failure);
  }

  /** Returns the error for the caller of a commit that has failed or was refused. */
  fail(error: unknown): EngineError {
    if (this.#failure !== undefined) return createReadOnlyError(this.#failure);
    this.#failure = this.#toError(error);
    return this.#failure;
  }
}

/** Commits each write separately. */
export class SingleCommits implements CommitQueue {
  readonly #store: ClassicLevelStore;
  readonly #options: { readonly sync: boolean };
  readonly #guard: CommitGuard;
  #last: Promise<void> | undefined;

  constructor(store: ClassicLevelStore, sync: boolean, toError: ErrorConverter) {
    this.#store = store;
    this.#options = { sync };
    this.#guard = new CommitGuard(toError);
  }

  get #isIdle(): boolean {
    return this.#last === undefined && !this.#guard.hasFailed;
  }

  put(key: Uint8Array, value: Uint8Array): Promise<void> {
    if (this.#isIdle) return this.#track(this.#store.put(key, value, this.#options));
    return this.#enqueue(this.#store.batch().put(key, value));
  }

  delete(key: Uint8Array): Promise<void> {
    if (this.#isIdle) return this.#track(this.#store.del(key, this.#options));
    return this.#enqueue(this.#store.batch().del(key));
  }

  batch(batch: Batch): Promise<void> {
    const copy = this.#store.batch();
    appendAll(copy, batch);
    return this.#enqueue(copy);
  }

  async settled(): Promise<void> {
    while (this.#last !== undefined) await this.#last.catch(ignore);
  }

  /**
   * Queues a batch behind earlier commits. The batch already holds copies of its keys and values.
   */
  #enqueue(batch: ClassicLevelBatch): Promise<void> {
    const write = (): Promise<void> => this.#guard.write(batch, this.#options.sync);
    return this.#track(this.#last === undefined ? write() : this.#last.then(write, write));
  }

  #track(commit: Promise<void>): Promise<void> {
    const done = commit.then(
      () => {
        if (this.#last === done) this.#last = undefined;
      },
      (error) => {
        if (this.#last === done) this.#last = undefined;
        throw this.#guard.fail(error);
      },
    );
    this.#last = done;
    return done;
  }
}

interface Group {
  readonly batch: ClassicLevelBatch;
  readonly promise: Promise<void>;
  readonly resolve: () => void;
  readonly reject: (error: unknown) => void;
}

/** Groups the writes of one tick, and any that arrive during a commit, into the next commit. */
export class GroupedCommits implements CommitQueue {
  readonly #store: ClassicLevelStore;
  readonly #options: { readonly sync: boolean };
  readonly #guard: CommitGuard;
  #gathering: Group | undefined;
  #committing: Promise<void> | undefined;

  constructor(store: ClassicLevelStore, sync: boolean, toError: ErrorConverter) {
    this.#store = store;
    this.#options = { sync };
    this.#guard = new CommitGuard(toError);
  }

  put(key: Uint8Array, value: Uint8Array): Promise<void> {
    const group = this.#gather();
    group.batch.put(key, value);
    return group.promise;
  }

  delete(key: Uint8Array): Promise<void> {
    const group = this.#gather();
    group.batch.del(key);
    return group.promise;
  }

  batch(batch: Batch): Promise<void> {
    const group = this.#gather();
    appendAll(group.batch, batch);
    return group.promise;
  }

  async settled(): Promise<void> {
    for (;;) {
      const waiting = this.#gathering?.promise ?? this.#committing;
      if (waiting === undefined) return;
      await waiting.catch(ignore);
    }
  }

  #gather(): Group {
    if (this.#gathering === undefined) {
      const { promise, resolve, reject } = Promise.withResolvers<void>();
      this.#gathering = { batch: this.#store.batch(), promise, resolve, reject };
      if (this.#committing === undefined) queueMicrotask(this.#start);
    }
    return this.#gathering;
  }

  readonly #start = (): void => {
    const group = this.#gathering;
    if (group === undefined || this.#committing !== undefined) return;
    this.#gathering = undefined;
    this.#committing = this.#guard.write(group.batch, this.#options.sync).then(
      () => {
        this.#committing = undefined;
        group.resolve();
        // Start the next commit in a microtask, so that the writers resumed above can join it.
        queueMicrotask(this.#start);
      },
      (error) => {
        this.#committing = undefined;
        group.reject(this.#guard.fail(error));
        queueMicrotask(this.#start);
      },
    );
  };
}

function appendAll(target: ClassicLevelBatch, batch: Batch): void {
  batch.forEach((key, value) => {
    if (value === undefined) target.del(key);
    else target.put(key, value);
  });
}

function ignore(): void {}
