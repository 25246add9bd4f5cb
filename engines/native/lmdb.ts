// Engine `lmdb`: LMDB through the package lmdb 3.5 (lmdb-js). Rules R2, R3 and R9 are defined in
// engines/engine.ts.
//
// The adapter uses the methods that are fastest when the data is in the page cache:
//  - get: `getBinaryFast` on the calling thread, followed by a copy for the caller (R3). The
//    package's `getBinary`, which also copies, is a fifth slower.
//  - put, delete: a synchronous write transaction on the calling thread, which takes 8 us per write
//    instead of 80 us with the package's promise API. With writers grouped by tick, or at `group`
//    durability, all writes of an event-loop tick share one transaction. The package's
//    `useWritemap` would halve the time, but it writes to mapped pages that may have no disk space
//    behind them, so a full disk would crash the process.
//  - scan: the package's range iterator, copied into flat chunks.
//
// Durability. LMDB has no log: a commit writes the changed pages and then a meta page.
//  - `os`: transactions without a sync (MDB_NOSYNC). A commit calls pwrite(2) for its pages and
//    then for the meta page, so it survives kill -9. A power loss may corrupt the entire file,
//    because pages are reused and the meta page may reach the device before the new pages. After
//    the first flush, and in an existing store, transactions are therefore synced as at `group`,
//    unless the store is a scratch store. LMDB's cheapest safe alternative, a commit that leaves
//    only the meta page unsynced (MDB_NOMETASYNC), would still take half as long as a synced
//    commit.
//  - `group`: the package's `overlappingSync` is off, so LMDB itself commits: it calls fdatasync
//    for the pages, and then writes the meta page through a descriptor opened with O_DSYNC. All
//    writers of a tick share a commit.
//  - `sync`: the same, with one transaction per write.
//  - `memory`: not supported, because a commit always reaches the kernel.
// On macOS the pages reach the disk (F_FULLFSYNC), but O_DSYNC leaves the meta page in the drive's
// cache.
//
// When a write call returns, the write is either committed or copied to the batch of the current
// tick (R2). Pages carry no checksum, so `verifiesReads` is false. Keys are 1 to 1978 bytes long.
// `cacheBytes` has no effect, because LMDB uses the kernel's page cache (`stats().recovery.cache`).
//
// Other ways to protect flushed data at `os` were rejected. A read transaction could pin the synced
// pages, with a copy of the meta page to return to. But the copy becomes invalid if an older
// ringbench opens the folder, and the file grows until the next flush. With `overlappingSync`, a
// writer that waits for each write still waits for the sync. Refusing `flush` at `os` would break
// existing programs.

import path from "node:path";
import type {
  Batch,
  Cursor,
  Durability,
  Engine,
  EngineModule,
  EngineOptions,
  EngineStats,
  ScanChunk,
  ScanOptions,
  Snapshot,
} from "../engine.ts";
import { createClosedSnapshotError, EngineError } from "../errors.ts";
import { readSettings } from "../options.ts";
import { type ScanBounds, toScanBounds } from "../scan.ts";
import { attachTo } from "../threads/attached-engine.ts";
import { GatheringEngine } from "./gathering-engine.ts";
import { findLmdbMetaDamage } from "./lmdb-meta.ts";
import {
  CHUNK_BYTES,
  CHUNK_RECORDS,
  claimNativeFolder,
  createReaderOptions,
  FlatRowsChunk,
  getAttachedFolder,
  handleOpenFailure,
  NATIVE_VALUE_BYTES_MAX,
  type NativeEngine,
  type NativeFolder,
} from "./native-engine.ts";
import { loadPackage, readInstalledVersion } from "./package.ts";
import { checkNativeFile } from "./strict-recovery.ts";

const PACKAGE = "lmdb";
/** The transaction flags for a synced commit (2); an unsynced commit adds MDB_NOSYNC (0x10000). */
const SYNCED_COMMIT = 2;
const UNSYNCED_COMMIT = 0x1_0002;
const DURABILITY_AFTER_FLUSH: Durability = "group";

/** The maximum key length in bytes that the package allows with its page size of 4 KiB. */
const LMDB_KEY_BYTES_MAX = 1978;

// The part of the package lmdb that the adapter uses. It is declared here because the package is
// optional, and its own types may be missing.

interface LmdbTransaction {
  done(): void;
}

interface LmdbRecord {
  readonly key: Uint8Array;
  readonly value: Uint8Array;
}

interface LmdbStore {
  /** The result is valid until the next call. The length of the value is `lastSize`. */
  getBinaryFast(key: Uint8Array, options?: object): Uint8Array | undefined;
  readonly lastSize: number;
  put(key: Uint8Array, value: Uint8Array): Promise<boolean>;
  remove(key: Uint8Array): Promise<boolean>;
  removeSync(key: Uint8Array): boolean;
  transactionSync(action: () => void, flags: number): void;
  /** Returns records, or only keys with `values: false`. */
  getRange(options: object): Iterable<LmdbRecord | Uint8Array>;
  useReadTransaction(): LmdbTransaction;
  /** Lets the next read see the newest commit, including commits by other threads. */
  resetReadTxn(): void;
  getStats(): { readonly entryCount?: number };
  sync(callback: (error?: unknown) => void): void;
  close(): Promise<void>;
}

interface LmdbPackage {
  open(options: object): LmdbStore;
}

export const lmdbModule: EngineModule = {
  name: "lmdb",
  description: "LMDB through the package lmdb",
  version: () => `${PACKAGE} ${readInstalledVersion(PACKAGE)}`,
  binding: PACKAGE,
  supports: {
    durability: ["os", "group", "sync"],
    weakSyncOn: ["darwin"],
    // The durability level that `os` effectively has once the store has been flushed.
    osOnceFlushed: DURABILITY_AFTER_FLUSH,
    scan: true,
    snapshot: true,
    scanIsolation: true,
    atomicBatch: true,
    synchronous: true,
    verify: false,
    checkpoint: true,
    compact: false,
    verifiesReads: false,
    persistent: true,
    threads: "readers",
    minKeyBytes: 1,
    maxKeyBytes: LMDB_KEY_BYTES_MAX,
    maxValueBytes: NATIVE_VALUE_BYTES_MAX,
  },
  settings: () => SETTINGS,
  profiles: () => [
    {
      name: "no-read-ahead",
      why: "random reads of data larger than memory load fewer pages, but scans wait for each page",
      settings: { readAhead: false },
    },
  ],
  defaults: () => readSettings("lmdb", {}, SETTINGS),
  prepare: async () => void (await loadLmdb()),
  async open(options) {
    const { readAhead } = readSettings("lmdb", options.settings, SETTINGS);
    const lmdbPackage = await loadLmdb();
    const folder = claimNativeFolder(lmdbModule, options);
    try {
      if (options.strictRecovery) {
        const file = path.join(folder.dataDir, "data.mdb");
        checkNativeFile(options, file, findLmdbMetaDamage, "a meta page or its root is invalid");
      }
      const store = openLmdbStore(lmdbPackage, folder.dataDir, { readAhead });
      return new LmdbEngine(options, folder, lmdbPackage, store);
    } catch (error) {
      throw handleOpenFailure(error, options, folder);
    }
  },
  async attach(handle) {
    const options = createReaderOptions(handle);
    const { readAhead } = readSettings("lmdb", options.settings, SETTINGS);
    const lmdbPackage = await loadLmdb();
    return attachTo(handle, (owner) => {
      const folder = getAttachedFolder(handle);
      const store = openLmdbStore(lmdbPackage, folder.dataDir, { readAhead });
      return { local: new LmdbReader(options, folder, lmdbPackage, store), writer: owner };
    });
  },
};

function loadLmdb(): Promise<LmdbPackage> {
  return loadPackage("lmdb", PACKAGE, () => import("lmdb")) as Promise<LmdbPackage>;
}

/** Space for the pages that a commit copies: the upper levels, and a few more for each write. */
const COMMIT_RESERVE_BYTES = 1024 * 1024;
const WRITE_RESERVE_BYTES = 16 * 1024;

class LmdbEngine extends GatheringEngine implements Engine {
  readonly #package: LmdbPackage;
  readonly #store: LmdbStore;
  readonly #open: OpenReaders = new Set();
  readonly #checksSpace: boolean;

  constructor(
    options: EngineOptions,
    folder: NativeFolder,
    lmdbPackage: LmdbPackage,
    store: LmdbStore,
  ) {
    super(lmdbModule, options, folder);
    this.#checksSpace = options.strictRecovery === true;
    this.#package = lmdbPackage;
    this.#store = store;
  }

  scan(options: ScanOptions = {}): Cursor {
    this.checkScan(options);
    this.commitPending();
    const range = toScanBounds(options);
    const transaction = options.snapshot && this.#getTransaction(options.snapshot);
    const records = isEmptyRange(range)
      ? []
      : this.#store.getRange(toLmdbRange(range, transaction));
    return new LmdbCursor(this, records[Symbol.iterator](), range.keysOnly, this.#open);
  }

  snapshot(): Snapshot {
    this.assertOpen();
    this.commitPending();
    try {
      return new LmdbSnapshot(this.#store.useReadTransaction(), this.#open);
    } catch (error) {
      throw this.toEngineError(error, "snapshot");
    }
  }

  /** Copies the state at the time of the call, in key order, from a read transaction. */
  override async checkpoint(dir: string): Promise<void> {
    this.assertOpen();
    const snapshot = this.snapshot();
    try {
      await this.writeCheckpoint(dir, async (dataDir) => {
        const copy = openLmdbStore(this.#package, dataDir, { readAhead: true, noSync: true });
        try {
          await this.#copyInto(copy, snapshot);
          await syncLmdbStore(copy);
        } finally {
          await copy.close();
        }
      });
    } finally {
      snapshot.close();
    }
  }

  async #copyInto(copy: LmdbStore, snapshot: Snapshot): Promise<void> {
    const cursor = this.scan({ snapshot });
    try {
      for (let chunk = await cursor.next(); chunk; chunk = await cursor.next()) {
        let committed: Promise<boolean> | undefined;
        // The package commits on its own thread, so values must be copied.
        for (let i = 0; i < chunk.count; i++) {
          committed = copy.put(chunk.key(i), chunk.value(i).slice());
        }
        await committed;
      }
    } finally {
      await cursor.close();
    }
  }

  stats(): EngineStats {
    const common = this.getCommonStats();
    if (this.closed) return common;
    const { entryCount } = this.#store.getStats();
    return {
      ...common,
      ...(entryCount === undefined ? {} : { keys: entryCount }),
      // `isGuarded` means that commits are synced to protect flushed data (see the top of this
      // file).
      ...(this.isGuarded ? { durability: DURABILITY_AFTER_FLUSH } : {}),
      recovery: { cache: "the kernel's page cache; cacheBytes does not apply" },
    };
  }

  /** A cursor counts as a user of its transaction in the package, so it may outlive a snapshot. */
  #getTransaction(snapshot: Snapshot): LmdbTransaction {
    if (snapshot instanceof LmdbSnapshot && this.#open.has(snapshot)) return snapshot.transaction;
    throw createClosedSnapshotError();
  }

  protected read(key: Uint8Array, snapshot?: Snapshot): Uint8Array | undefined {
    const store = this.#store;
    const found =
      snapshot === undefined
        ? store.getBinaryFast(key)
        : store.getBinaryFast(key, { transaction: this.#getTransaction(snapshot) });
    if (found === undefined) return undefined;
    // The package returns a reused buffer or a view of the memory map, so copy the value right
    // away.
    const value = Buffer.allocUnsafe(store.lastSize);
    if (Buffer.isBuffer(found)) found.copy(value, 0, 0, value.length);
    else value.set(found);
    return value;
  }

  protected commitPut(key: Uint8Array, value: Uint8Array): void {
    this.#checkSpace(1, value.length);
    this.#store.transactionSync(() => this.#apply(key, value), this.#getCommitFlags());
  }

  protected commitDelete(key: Uint8Array): void {
    this.#checkSpace(1, 0);
    this.#store.transactionSync(() => this.#apply(key, undefined), this.#getCommitFlags());
  }

  protected commitBatch(batch: Batch): void {
    this.#checkSpace(batch.count, batch.byteLength);
    this.#store.transactionSync(() => batch.forEach(this.#apply), this.#getCommitFlags());
  }

  /**
   * If a page cannot be written, the package formats its message into a buffer that may be too
   * short, which corrupts the heap (`mdb_page_flush` in its mdb.c). So the store of a node refuses
   * a commit that may not fit. Other stores do not pay for this system call.
   */
  #checkSpace(count: number, bytes: number): void {
    if (!this.#checksSpace) return;
    const neededBytes = COMMIT_RESERVE_BYTES + count * WRITE_RESERVE_BYTES + bytes;
    const freeBytes = this.fileSystem.measureFreeBytesSync?.(this.dataDir) ?? neededBytes;
    if (freeBytes >= neededBytes) return;
    const message = `engine lmdb: a commit may need ${neededBytes} bytes, with ${freeBytes} free`;
    throw new EngineError("ENGINE_NO_SPACE", message, { file: this.dataDir });
  }

  #getCommitFlags(): number {
    const isSynced = this.durability !== "os" || this.isGuarded;
    return isSynced ? SYNCED_COMMIT : UNSYNCED_COMMIT;
  }

  readonly #apply = (key: Uint8Array, value: Uint8Array | undefined): void => {
    // Inside a write transaction both calls are synchronous, and their promise is a constant.
    if (value === undefined) void this.#store.remove(key);
    else void this.#store.put(key, value);
  };

  protected async syncStore(): Promise<void> {
    this.commitPending();
    if (this.durability !== "os") return;
    this.guardFlushed();
    await syncLmdbStore(this.#store);
  }

  protected async closeStore(): Promise<void> {
    for (const reader of [...this.#open]) reader.close();
    await this.#store.close();
  }
}

/**
 * A read-only engine for an attached thread. Such threads never write, because a thread that died
 * inside a write transaction would leave a lock that blocks all other threads forever.
 */
class LmdbReader extends LmdbEngine {
  readonly #store: LmdbStore;
  #isFresh = false;
  readonly #markStale = (): void => {
    this.#isFresh = false;
  };

  constructor(
    options: EngineOptions,
    folder: NativeFolder,
    lmdbPackage: LmdbPackage,
    store: LmdbStore,
  ) {
    super(options, folder, lmdbPackage, store);
    this.#store = store;
  }

  override get(key: Uint8Array, snapshot?: Snapshot): Uint8Array | undefined {
    this.#refresh();
    return super.get(key, snapshot);
  }

  override scan(options?: ScanOptions): Cursor {
    this.#refresh();
    return super.scan(options);
  }

  override snapshot(): Snapshot {
    this.#refresh();
    return super.snapshot();
  }

  /**
   * Resets the read transaction once per tick. The package would otherwise reuse a stale
   * transaction, and reads would miss acknowledged writes (R9).
   */
  #refresh(): void {
    if (this.#isFresh) return;
    this.#isFresh = true;
    this.#store.resetReadTxn();
    queueMicrotask(this.#markStale);
  }
}

/**
 * The maximum number of open snapshots and cursors, instead of the package's 126. Each takes 64
 * bytes in the lock file, and only slots that were ever used are scanned.
 */
const READERS_MAX = 8192;

const SETTINGS = {
  readAhead: {
    kind: "boolean",
    default: true,
    defaultText: "`true`; `choose` turns it off if the data does not fit in memory",
    meaning: "reads from the device also load the following pages",
  },
} as const;

interface LmdbFlags {
  readonly readAhead: boolean;
  /** Whether commits skip the sync. By default, LMDB syncs every commit. */
  readonly noSync?: boolean;
}

function openLmdbStore(
  lmdbPackage: LmdbPackage,
  dataDir: string,
  { readAhead, noSync = false }: LmdbFlags,
): LmdbStore {
  return lmdbPackage.open({
    path: dataDir,
    noSubdir: false,
    keyEncoding: "binary",
    encoding: "binary",
    compression: false,
    noSync,
    noReadAhead: !readAhead,
    overlappingSync: false,
    maxReaders: READERS_MAX,
  });
}

/** Syncs all commits so far (mdb_env_sync) on another thread. */
function syncLmdbStore(store: LmdbStore): Promise<void> {
  return new Promise((resolve, reject) => {
    store.sync((error) => (error ? reject(error) : resolve()));
  });
}

/** An upper bound of an empty key excludes everything, as keys are never empty. */
function isEmptyRange(range: ScanBounds): boolean {
  return range.limit === 0 || range.upper?.length === 0;
}

/**
 * Converts the range to the package's options: `start` is where the iteration starts, which is the
 * upper bound in reverse.
 */
function toLmdbRange(range: ScanBounds, transaction: LmdbTransaction | undefined): object {
  // LMDB rejects a bound that is longer than the maximum key length. The truncated bound partitions
  // the keys in the same way, provided that a key equal to it is treated as below the bound.
  const isLowerTruncated = range.lower !== undefined && range.lower.length > LMDB_KEY_BYTES_MAX;
  const isUpperTruncated = range.upper !== undefined && range.upper.length > LMDB_KEY_BYTES_MAX;
  const lowerBytes = range.lower?.subarray(0, LMDB_KEY_BYTES_MAX);
  const lower = lowerBytes?.length === 0 ? undefined : lowerBytes;
  const upper = range.upper?.subarray(0, LMDB_KEY_BYTES_MAX);
  const lowerInclusive = lower === undefined || (range.lowerInclusive && !isLowerTruncated);
  const upperInclusive = upper === undefined || range.upperInclusive || isUpperTruncated;
  const { reverse } = range;
  return {
    start: reverse ? upper : lower,
    end: reverse ? lower : upper,
    exclusiveStart: reverse ? !upperInclusive : !lowerInclusive,
    inclusiveEnd: reverse ? lowerInclusive : upperInclusive,
    reverse,
    values: !range.keysOnly,
    ...(range.limit < 0 ? {} : { limit: range.limit }),
    ...(transaction === undefined ? {} : { transaction }),
  };
}

// Open snapshots and cursors. Each has a read transaction that must end before the store is closed.

type OpenReaders = Set<{ close(): void }>;

class LmdbSnapshot implements Snapshot {
  readonly transaction: LmdbTransaction;
  readonly #open: OpenReaders;

  constructor(transaction: LmdbTransaction, open: OpenReaders) {
    this.transaction = transaction;
    this.#open = open;
    open.add(this);
  }

  close(): void {
    if (this.#open.delete(this)) this.transaction.done();
  }
}

/**
 * Reads the first chunk in the constructor: the package takes its snapshot when the first record is
 * read, but a cursor must see the state at the time of the `scan` call.
 */
class LmdbCursor implements Cursor {
  readonly #engine: NativeEngine;
  readonly #records: Iterator<LmdbRecord | Uint8Array>;
  readonly #keysOnly: boolean;
  readonly #open: OpenReaders;
  /** A chunk that has been read but not yet returned. */
  #ready: FlatRowsChunk | undefined;

  constructor(
    engine: NativeEngine,
    records: Iterator<LmdbRecord | Uint8Array>,
    keysOnly: boolean,
    open: OpenReaders,
  ) {
    this.#engine = engine;
    this.#records = records;
    this.#keysOnly = keysOnly;
    this.#open = open;
    open.add(this);
    this.#ready = this.#read();
  }

  next(): ScanChunk | undefined {
    this.#engine.assertOpen();
    const chunk = this.#ready ?? this.#read();
    this.#ready = undefined;
    return chunk;
  }

  close(): void {
    this.#ready = undefined;
    if (this.#open.delete(this)) this.#records.return?.();
  }

  /** Reads the next chunk; undefined at the end or after `close`. The package returns copies. */
  #read(): FlatRowsChunk | undefined {
    if (!this.#open.has(this)) return undefined;
    const rows: (Uint8Array | undefined)[] = [];
    let bytes = 0;
    try {
      while (rows.length < 2 * CHUNK_RECORDS && bytes < CHUNK_BYTES) {
        const step = this.#records.next();
        if (step.done === true) {
          this.#open.delete(this);
          break;
        }
        if (this.#keysOnly) {
          const key = step.value as Uint8Array;
          rows.push(key, undefined);
          bytes += key.length;
        } else {
          const { key, value } = step.value as LmdbRecord;
          rows.push(key, value);
          bytes += key.length + value.length;
        }
      }
    } catch (error) {
      throw this.#engine.toScanError(error);
    }
    this.#engine.countRead(bytes);
    return rows.length === 0 ? undefined : new FlatRowsChunk(rows);
  }
}
