// Engine `rocksdb`: RocksDB through @nxtedition/rocksdb 12.
//
// The package reads and writes on the calling thread; its promises merely resolve a tick later. The
// adapter therefore calls the underlying synchronous methods (`_getManySync`, `_writeSync`,
// `_nextvSync`), which are two to eight times faster. They are also safer, because the asynchronous
// reads keep no reference to the key.
//
// Durability:
//  - `os`: `sync: false`. The log is on and `manual_wal_flush` is off (the package has no option
//    for either), so each write batch is passed to write(2) before the write returns. `flush` syncs
//    the logs.
//  - `group`: one batch for all writers of an event-loop tick with `sync: true`, which calls
//    fdatasync on the log.
//  - `sync`: one batch per write with `sync: true`.
//  - `memory`: not supported, because the package cannot turn the log off.
// On macOS, syncs leave the data in the drive's cache, because the package is built without
// F_FULLFSYNC.
//
// The native batch copies keys and values, as rule R2 in engines/engine.ts requires. Block
// checksums (XXH3) are verified on every read from a file, which is RocksDB's default.
//
// `cacheBytes` is split between the memtables (`memtableBytes`, by default half) and the block
// cache. The package can size memtables only together with leveled compaction tuned to that budget
// (`compaction: "level"`), which means up to 6 memtables of a sixth each, and ZSTD always on from
// level 2 down. With `memtableBytes` 0, it uses RocksDB's defaults (2 memtables of 64 MiB,
// regardless of the budget), and `compression` (default true: ZSTD with a dictionary at every
// level) can be turned off.
//
// Where the package departs from RocksDB's defaults, the adapter restores them: no dictionaries
// (`max_dict_bytes` in include/rocksdb/compression_type.h), an uncompressed log, and scans that
// fill the block cache (`wal_compression` and `fill_cache` in options.h). RocksDB advises heavy
// compression only with CPU time to spare (https://github.com/facebook/rocksdb/wiki/Compression).

import {
  type Batch,
  type Cursor,
  type Engine,
  type EngineModule,
  type EngineOptions,
  type EngineProfile,
  type EngineStats,
  KEY_BYTES_MAX,
  type MaybePromise,
  type ScanChunk,
  type ScanOptions,
  type Snapshot,
} from "../engine.ts";
import { EngineError } from "../errors.ts";
import { createMemtableProfiles } from "../memtable-profiles.ts";
import { completeOptions, readSettings } from "../options.ts";
import { toScanBounds } from "../scan.ts";
import { attachTo } from "../threads/attached-engine.ts";
import { findLeveldbLogDamage } from "./leveldb-log.ts";
import {
  CHUNK_BYTES,
  CHUNK_RECORDS,
  claimNativeFolder,
  FlatRowsChunk,
  getAttachedFolder,
  handleOpenFailure,
  MicrotaskGroupCommit,
  NATIVE_VALUE_BYTES_MAX,
  NativeEngine,
  type NativeFolder,
  sharesCommits,
  toAbstractLevelBounds,
} from "./native-engine.ts";
import {
  appendAdapterRevision,
  checkCpuInstructions,
  checkPrebuilt,
  loadPackage,
  readInstalledVersion,
} from "./package.ts";
import { claimRuntime } from "./runtimes.ts";
import { checkNumberedLogs } from "./strict-recovery.ts";

const PACKAGE = "@nxtedition/rocksdb";
/** The package's x86 binaries are compiled with `-march=znver1`. */
const INSTRUCTIONS = ["avx2", "bmi2"];

/**
 * An empty key with a backing buffer. The package treats an unbacked key as missing, and aborts.
 */
const EMPTY_KEY = new Uint8Array(8).subarray(0, 0);

// The part of @nxtedition/rocksdb that the adapter uses. It is declared here because the package is
// optional, and has no types.

export interface RocksBatch {
  _put(key: Uint8Array, value: Uint8Array): void;
  _del(key: Uint8Array): void;
  _writeSync(options: { readonly sync: boolean }): void;
  _clear(): void;
}

export interface RocksIterator {
  _nextvSync(count: number): {
    readonly rows: readonly (Uint8Array | undefined)[];
    readonly finished: boolean;
  };
  close(): Promise<void>;
}

export interface RocksStore {
  /** The address of the open database, which other threads of the process can open. */
  readonly handle: bigint;
  open(): Promise<void>;
  close(): Promise<void>;
  _chainedBatch(): RocksBatch;
  /**
   * Returns undefined for an absent key, and null for a value that was not read because the
   * preceding values reached `highWaterMarkBytes` (2 GiB by default).
   */
  _getManySync(keys: readonly Uint8Array[], options: object): (Uint8Array | null | undefined)[];
  iterator(options: object): RocksIterator;
  getProperty(name: string): string;
}

export const rocksdbModule: EngineModule = {
  name: "rocksdb",
  description: "RocksDB through the package @nxtedition/rocksdb",
  version: () => appendAdapterRevision(`${PACKAGE} ${readInstalledVersion(PACKAGE)}`, 2),
  binding: PACKAGE,
  supports: {
    durability: ["os", "group", "sync"],
    weakSyncOn: ["darwin"],
    scan: true,
    snapshot: false,
    scanIsolation: true,
    atomicBatch: true,
    synchronous: true,
    verify: false,
    checkpoint: false,
    compact: false,
    verifiesReads: true,
    persistent: true,
    threads: "all",
    minKeyBytes: 0,
    maxKeyBytes: KEY_BYTES_MAX,
    maxValueBytes: NATIVE_VALUE_BYTES_MAX,
  },
  settings: createSettingSpecs,
  profiles: listProfiles,
  defaults: (cacheBytes) => readRocksSettings({ cacheBytes, settings: {} }),
  prepare: async () => void (await loadRocksLevel()),
  async open(options) {
    const native = createRocksOptions(options);
    const RocksLevel = await loadRocksLevel();
    const folder = claimNativeFolder(rocksdbModule, options);
    try {
      if (options.strictRecovery) checkNumberedLogs(options, folder.dataDir, findLeveldbLogDamage);
      const store = new RocksLevel(folder.dataDir, native);
      await store.open();
      return new RocksdbEngine(options, folder, store);
    } catch (error) {
      throw handleOpenFailure(error, options, folder);
    }
  },
  async attach(handle) {
    const options = completeOptions(handle.options);
    const RocksLevel = await loadRocksLevel();
    return attachTo(handle, async (owner) => {
      const store = new RocksLevel(handle.native as bigint, createRocksOptions(options));
      await store.open();
      const local = new AttachedRocksdb(options, getAttachedFolder(handle), store);
      // RocksDB lets concurrent writers share a sync, so at `sync` only the owner writes.
      return { local, writer: options.durability === "sync" ? owner : local };
    });
  },
};

/** The platforms in the package's `prebuilds/`. Its source build also supports only these. */
export const ROCKSDB_PLATFORMS: readonly string[] = ["darwin-arm64", "linux-x64"];

type RocksLevelConstructor = new (location: string | bigint, options: object) => RocksStore;

async function loadRocksLevel(): Promise<RocksLevelConstructor> {
  checkPrebuilt("rocksdb", PACKAGE, ROCKSDB_PLATFORMS);
  checkCpuInstructions("rocksdb", PACKAGE, INSTRUCTIONS);
  claimRuntime("RocksDB", PACKAGE, "rocksdb");
  // @ts-expect-error The package has no types.
  const load = () => import("@nxtedition/rocksdb");
  const loaded = (await loadPackage("rocksdb", PACKAGE, load)) as {
    readonly RocksLevel: RocksLevelConstructor;
  };
  return loaded.RocksLevel;
}

const MIB = 1024 * 1024;
/** The package passes sizes as 32-bit integers. */
const SIZE_BYTES_MAX = 0xffff_ffff;
/**
 * The package gives each memtable a quarter of its `memtableMemoryBudget`, and allows six
 * memtables, so that they can take this multiple of the budget.
 */
const MEMTABLES_PER_BUDGET = 6 / 4;

function createSettingSpecs(cacheBytes: number) {
  return {
    compression: {
      kind: "boolean",
      default: true,
      rangeNote: "`false` only with `memtableBytes` 0",
      meaning: "compress blocks with ZSTD",
    },
    walCompression: { kind: "boolean", default: false, meaning: "compress the write-ahead log" },
    memtableBytes: {
      kind: "integer",
      default: Math.min(SIZE_BYTES_MAX, Math.max(MIB, Math.floor(cacheBytes / 2))),
      min: 0,
      max: SIZE_BYTES_MAX,
      defaultText: "half of `cacheBytes`, at least 1 MiB",
      rangeNote: "0 for RocksDB's default memtable sizes",
      meaning: "memory for all memtables",
    },
  } as const;
}

/** No profile turns `compression` off, because the memtables would then ignore the budget. */
function listProfiles(cacheBytes: number): EngineProfile[] {
  return [
    {
      name: "no-wal-compression",
      helps: "writes",
      why: "undoes `walCompression`: writes use less CPU time, but the log may be larger",
      settings: { walCompression: false },
    },
    ...createMemtableProfiles({
      setting: "memtableBytes",
      range: { ...createSettingSpecs(cacheBytes).memtableBytes, min: MIB },
      largeBytes: (cacheBytes * 3) / 4,
      smallBytes: cacheBytes / 8,
    }),
  ];
}

function readRocksSettings(options: Pick<EngineOptions, "cacheBytes" | "settings">) {
  const name = ["optionsFile", "options", "library"].find((each) => each in options.settings);
  if (name !== undefined) {
    const fix = "use the engine rocksdb-native";
    throw new EngineError("ENGINE_OPTION", `engine rocksdb has no setting ${name}; ${fix}`);
  }
  return readSettings("rocksdb", options.settings, createSettingSpecs(options.cacheBytes));
}

/** Divides the budget as described at the top of this file. */
function createRocksOptions(options: EngineOptions): object {
  const settings = readRocksSettings(options);
  const { memtableBytes } = settings;
  if (!settings.compression && memtableBytes > 0) {
    throw new EngineError(
      "ENGINE_OPTION",
      "setting compression of engine rocksdb can only be false with memtableBytes 0: the " +
        "package always compresses level 2 and deeper when memtableBytes is set",
    );
  }
  const memtableOptions = {
    compaction: "level",
    memtableMemoryBudget: Math.floor(memtableBytes / MEMTABLES_PER_BUDGET),
  };
  return {
    keyEncoding: "buffer",
    valueEncoding: "buffer",
    // The option always trains dictionaries. `memtableOptions` select ZSTD without it.
    compression: settings.compression && memtableBytes === 0,
    walCompression: settings.walCompression,
    cacheSize: Math.min(SIZE_BYTES_MAX, Math.max(0, options.cacheBytes - memtableBytes)),
    ...(memtableBytes > 0 ? memtableOptions : {}),
  };
}

class RocksdbEngine extends NativeEngine implements Engine {
  readonly #store: RocksStore;
  readonly #batch: RocksBatch;
  readonly #groupCommit: MicrotaskGroupCommit | undefined;
  readonly #writeOptions: { readonly sync: boolean };
  // Reused for all single reads, as the native call copies the key before it returns.
  readonly #oneKey: [Uint8Array] = [EMPTY_KEY];

  constructor(options: EngineOptions, folder: NativeFolder, store: RocksStore) {
    super(rocksdbModule, options, folder);
    this.#store = store;
    this.#batch = store._chainedBatch();
    this.#writeOptions = { sync: options.durability !== "os" };
    this.#groupCommit = sharesCommits(options)
      ? new MicrotaskGroupCommit(() => this.#commit())
      : undefined;
  }

  get(key: Uint8Array, snapshot?: Snapshot): Uint8Array | undefined {
    this.checkKey(key);
    if (snapshot !== undefined) throw this.createUnsupportedError("snapshot");
    this.#oneKey[0] = key.length === 0 ? EMPTY_KEY : key;
    let value: Uint8Array | undefined;
    try {
      value = readMany(this.#store, this.#oneKey)[0];
    } catch (error) {
      throw this.toEngineError(error, "get");
    }
    if (value === undefined) return undefined;
    this.userBytesRead += key.length + value.length;
    return value;
  }

  getMany(keys: readonly Uint8Array[], snapshot?: Snapshot): (Uint8Array | undefined)[] {
    this.assertOpen();
    if (snapshot !== undefined) throw this.createUnsupportedError("snapshot");
    for (const key of keys) this.checkKey(key);
    if (keys.length === 0) return [];
    const backedKeys = keys.map((key) => (key.length === 0 ? EMPTY_KEY : key));
    try {
      const values = readMany(this.#store, backedKeys);
      for (const [i, value] of values.entries()) {
        if (value !== undefined) this.userBytesRead += keys[i]!.length + value.length;
      }
      return values;
    } catch (error) {
      throw this.toEngineError(error, "getMany");
    }
  }

  put(key: Uint8Array, value: Uint8Array): MaybePromise<void> {
    this.checkAndCountWrite(key, value);
    this.#batch._put(key, value);
    return this.#commitOrJoin();
  }

  delete(key: Uint8Array): MaybePromise<void> {
    this.checkKey(key);
    this.userBytesWritten += key.length;
    this.#batch._del(key);
    return this.#commitOrJoin();
  }

  batch(batch: Batch): MaybePromise<void> {
    this.checkAndCountBatch(batch);
    batch.forEach((key, value) => {
      if (value === undefined) this.#batch._del(key);
      else this.#batch._put(key, value);
    });
    return this.#commitOrJoin();
  }

  scan(options: ScanOptions = {}): Cursor {
    this.checkScan(options);
    if (options.snapshot !== undefined) throw this.createUnsupportedError("snapshot");
    this.#groupCommit?.settle();
    const range = toScanBounds(options);
    const iterator = this.#store.iterator({
      ...toAbstractLevelBounds(range),
      reverse: range.reverse,
      limit: range.limit,
      values: !range.keysOnly,
      highWaterMarkBytes: CHUNK_BYTES,
      fillCache: true,
    });
    return new RocksdbCursor(this, iterator);
  }

  snapshot(): Snapshot {
    throw this.createUnsupportedError("snapshot");
  }

  stats(): EngineStats {
    if (this.closed) return this.getCommonStats();
    const property = (name: string): number => Number(this.#store.getProperty(`rocksdb.${name}`));
    return {
      ...this.getCommonStats(),
      compactionDebtBytes: readCompactionDebtBytes(property),
      memoryBytes: {
        memtables: property("cur-size-all-mem-tables"),
        cache: property("block-cache-usage"),
        tableReaders: property("estimate-table-readers-mem"),
      },
    };
  }

  protected async syncStore(): Promise<void> {
    this.#groupCommit?.settle();
    if (this.durability === "os") await this.syncLogs();
  }

  protected override getNativeHandle(): bigint {
    return this.#store.handle;
  }

  protected async closeStore(): Promise<void> {
    await this.#store.close();
  }

  #commitOrJoin(): MaybePromise<void> {
    if (this.#groupCommit !== undefined) return this.#groupCommit.join();
    this.#commit();
    return undefined;
  }

  #commit(): void {
    try {
      this.#batch._writeSync(this.#writeOptions);
    } catch (error) {
      throw this.toWriteError(error, "write");
    } finally {
      this.#batch._clear();
    }
  }
}

/** The properties that are above 0 while background work is due or running (rocksdb/db.h). */
const WORK_PROPERTIES = [
  ...["mem-table-flush-pending", "num-running-flushes"],
  ...["compaction-pending", "num-running-compactions"],
];

/**
 * RocksDB's estimate covers only levels above their target size, so it can be 0 during a flush or a
 * compaction. The debt is then 1 byte, because 0 means that the engine is idle.
 */
export function readCompactionDebtBytes(property: (name: string) => number): number {
  const estimate = property("estimate-pending-compaction-bytes");
  return estimate || Number(WORK_PROPERTIES.some((name) => property(name) > 0));
}

/**
 * A store opened by another thread. It must not be closed here, as that would affect all threads.
 */
class AttachedRocksdb extends RocksdbEngine {
  protected override async closeStore(): Promise<void> {}
}

class RocksdbCursor implements Cursor {
  readonly #engine: NativeEngine;
  readonly #iterator: RocksIterator;
  #ended = false;

  constructor(engine: NativeEngine, iterator: RocksIterator) {
    this.#engine = engine;
    this.#iterator = iterator;
  }

  next(): ScanChunk | undefined {
    this.#engine.assertOpen();
    if (this.#ended) return undefined;
    let result: ReturnType<RocksIterator["_nextvSync"]>;
    try {
      result = this.#iterator._nextvSync(CHUNK_RECORDS);
    } catch (error) {
      throw this.#engine.toScanError(error);
    }
    const { rows, finished } = result;
    this.#ended = finished;
    let bytes = 0;
    for (const part of rows) bytes += part?.length ?? 0;
    this.#engine.countRead(bytes);
    return rows.length === 0 ? undefined : new FlatRowsChunk(rows);
  }

  async close(): Promise<void> {
    this.#ended = true;
    await this.#iterator.close();
  }
}

const READ_OPTIONS = { valueEncoding: "buffer" };

/** Reads the values of all keys, repeating the call for values that the package deferred. */
export function readMany(
  store: Pick<RocksStore, "_getManySync">,
  keys: readonly Uint8Array[],
  options: object = READ_OPTIONS,
): (Uint8Array | undefined)[] {
  const values = store._getManySync(keys, options);
  // Each read returns at least one value, so the loop ends.
  while (values.includes(null)) {
    const unreadIndexes = [...values.keys()].filter((i) => values[i] === null);
    const unreadKeys = unreadIndexes.map((i) => keys[i] as Uint8Array);
    for (const [i, value] of store._getManySync(unreadKeys, options).entries()) {
      values[unreadIndexes[i] as number] = value;
    }
  }
  return values as (Uint8Array | undefined)[];
}
