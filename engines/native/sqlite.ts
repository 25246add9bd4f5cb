// Engine `sqlite`: SQLite through Node's built-in node:sqlite, with one table of blobs.
//
// All calls run prepared statements on the calling thread. A write is one implicit transaction;
// with writers grouped by tick, or at `group` durability, all writes of an event-loop tick share
// one explicit transaction. Each scan and snapshot uses a separate connection with a read
// transaction, so it keeps seeing the state at the time of the call despite later writes; idle
// connections are reused. A scan with a limit of up to 128 is read in full during the call, through
// the writer's connection.
//
// Durability. `journal_mode` is WAL, and `synchronous` depends on the durability level:
//  - `os`: OFF in a new store. A commit writes its pages to the log with write(2) and syncs
//    nothing, so it survives kill -9. After the first flush, and in an existing store, it is
//    NORMAL: SQLite syncs the log before a checkpoint and the database file after it, so that the
//    log never overwrites the only durable copy of a page. A scratch (disposable) store stays at
//    OFF.
//  - `group`: FULL. A commit syncs the log before it returns; all writers of a tick share the
//    commit.
//  - `sync`: FULL, with one transaction per write.
//  - `memory`: not supported, because a commit always reaches the kernel.
//
// Statements either bind copies of their arguments or run before the call returns, as rule R2 in
// engines/engine.ts requires. Pages have no checksum, so `verifiesReads` is false. `PRAGMA
// integrity_check` ignores values, so `verify` is not supported.
//
// Three quarters of `cacheBytes` go to the writer's page cache, which also serves `get`, and a
// sixteenth to each of up to four idle readers. Each other thread gets an eighth, which is taken
// from the writer's cache.

import path from "node:path";
import type { DatabaseSync, StatementSync } from "node:sqlite";
import {
  type Batch,
  type Cursor,
  type Engine,
  type EngineModule,
  type EngineOptions,
  type EngineStats,
  KEY_BYTES_MAX,
  type ScanChunk,
  type ScanOptions,
  type Snapshot,
} from "../engine.ts";
import { readSettings } from "../options.ts";
import { type ScanBounds, toScanBounds } from "../scan.ts";
import { type File, syncFile } from "../storage/filesystem.ts";
import { attachTo } from "../threads/attached-engine.ts";
import { GatheringEngine } from "./gathering-engine.ts";
import {
  CHUNK_BYTES,
  CHUNK_RECORDS,
  claimNativeFolder,
  createReaderOptions,
  getAttachedFolder,
  handleOpenFailure,
  mustGuardFromStart,
  NATIVE_VALUE_BYTES_MAX,
  type NativeEngine,
  type NativeFolder,
  PairsChunk,
} from "./native-engine.ts";
import { type NativeSnapshot, NativeSnapshots } from "./native-snapshot.ts";
import { appendAdapterRevision, loadPackage } from "./package.ts";
import { findSqliteLogDamage } from "./sqlite-log.ts";
import { createRecordsTable, RecordsWriter } from "./sqlite-table.ts";
import { checkNativeLogs, recordNativeOpen } from "./strict-recovery.ts";

const FILE_NAME = "store.sqlite";
const WAL_FILE_NAME = `${FILE_NAME}-wal`;
const IDLE_READERS_MAX = 4;
/** A scan of up to this many records is read in full during the `scan` call. */
const SHORT_SCAN_RECORDS = 128;
/** Each other thread gets 1/8 of the cache: half of that for `get`, half for its idle readers. */
const THREAD_CACHE_DIVISOR = 8;
const BUSY_TIMEOUT_MS = 5000;
const KIB = 1024;
/**
 * Commits sync nothing. A WAL checkpoint syncs the log, and syncs the database file before the log
 * is reused.
 */
const SYNCED_CHECKPOINTS = "PRAGMA synchronous = NORMAL";

interface SqlitePackage {
  DatabaseSync: typeof DatabaseSync;
}

function loadSqlite(): Promise<SqlitePackage> {
  const load = () => import("node:sqlite");
  return loadPackage("sqlite", "node:sqlite", load) as Promise<SqlitePackage>;
}

export const sqliteModule: EngineModule = {
  name: "sqlite",
  description: "SQLite through node:sqlite, with one table and a write-ahead log",
  version: () => appendAdapterRevision(`SQLite ${process.versions.sqlite ?? "absent"}`, 2),
  binding: "node:sqlite",
  supports: {
    durability: ["os", "group", "sync"],
    scan: true,
    snapshot: true,
    scanIsolation: true,
    atomicBatch: true,
    synchronous: true,
    verify: false,
    checkpoint: true,
    compact: true,
    verifiesReads: false,
    persistent: true,
    threads: "readers",
    minKeyBytes: 0,
    maxKeyBytes: KEY_BYTES_MAX,
    maxValueBytes: NATIVE_VALUE_BYTES_MAX,
  },
  prepare: async () => void (await loadSqlite()),
  async open(options) {
    readSettings("sqlite", options.settings, {});
    const sqlitePackage = await loadSqlite();
    const folder = claimNativeFolder(sqliteModule, options);
    try {
      const log = path.join(folder.dataDir, WAL_FILE_NAME);
      if (options.strictRecovery) checkNativeLogs(options, [log], findSqliteLogDamage);
      const database = openDatabase(sqlitePackage, options, folder);
      const file = openFile(options, folder);
      return new SqliteEngine({ options, folder, sqlitePackage, database, file });
    } catch (error) {
      throw handleOpenFailure(error, options, folder);
    }
  },
  async attach(handle) {
    const options = createReaderOptions(handle);
    const sqlitePackage = await loadSqlite();
    return attachTo(handle, (owner) => {
      const folder = getAttachedFolder(handle);
      const file = path.join(folder.dataDir, FILE_NAME);
      const database = new sqlitePackage.DatabaseSync(file, { readOnly: true });
      const cacheBytes = options.cacheBytes / THREAD_CACHE_DIVISOR;
      tuneConnection(database, cacheBytes / 2);
      const threadOptions = { ...options, cacheBytes: cacheBytes * 2 };
      const local = new SqliteEngine({ options: threadOptions, folder, sqlitePackage, database });
      return { local, writer: owner };
    });
  },
};

/**
 * Opens the database file for syncing. The descriptor stays open until the engine closes, because
 * closing any descriptor of this file would release SQLite's locks for the entire process.
 */
function openFile({ fileSystem, scratch }: EngineOptions, folder: NativeFolder): File {
  const file = fileSystem.openSync(path.join(folder.dataDir, FILE_NAME), "write");
  // A process killed at `os` may have left pages in this file that are not durable.
  if (!folder.isNew && scratch !== true) file.syncSync();
  return file;
}

interface SqliteDeps {
  readonly options: EngineOptions;
  readonly folder: NativeFolder;
  readonly sqlitePackage: SqlitePackage;
  readonly database: DatabaseSync;
  /** The database file; absent in read-only threads. */
  readonly file?: File;
}

function openDatabase(
  { DatabaseSync }: SqlitePackage,
  options: EngineOptions,
  folder: NativeFolder,
): DatabaseSync {
  const database = new DatabaseSync(path.join(folder.dataDir, FILE_NAME));
  try {
    tuneConnection(database, (options.cacheBytes * 3) / 4);
    database.exec("PRAGMA journal_mode = WAL");
    // Makes syncs on macOS reach the disk itself; has no effect elsewhere.
    database.exec("PRAGMA fullfsync = ON; PRAGMA checkpoint_fullfsync = ON");
    if (options.durability !== "os") database.exec("PRAGMA synchronous = FULL");
    else if (mustGuardFromStart(options, folder)) database.exec(SYNCED_CHECKPOINTS);
    else database.exec("PRAGMA synchronous = OFF");
    if (options.strictRecovery) {
      // SQLite would overwrite a torn tail in place, and its remains could later look like damage.
      database.exec("PRAGMA wal_checkpoint(TRUNCATE)");
      recordNativeOpen(options);
    }
    createRecordsTable(database);
    return database;
  } catch (error) {
    database.close();
    throw error;
  }
}

/**
 * Sets the cache size and a busy timeout. A reader that finds the WAL index in the middle of a
 * change briefly locks out writers in order to reread it. Without a timeout, a write on another
 * thread would fail at that moment.
 */
function tuneConnection(database: DatabaseSync, cacheBytes: number): void {
  // SQLite interprets a negative cache size as KiB.
  const cacheSize = -Math.max(64, Math.floor(cacheBytes / KIB));
  database.exec(`PRAGMA busy_timeout = ${BUSY_TIMEOUT_MS}; PRAGMA cache_size = ${cacheSize}`);
}

class SqliteEngine extends GatheringEngine implements Engine {
  readonly #package: SqlitePackage;
  readonly #database: DatabaseSync;
  readonly #file: File | undefined;
  readonly #cacheBytes: number;
  /** Reads the current state through the writer's connection. */
  readonly #main: SqliteReader;
  readonly #writer: RecordsWriter;
  readonly #delete: StatementSync;
  readonly #begin: StatementSync;
  readonly #beginRead: StatementSync;
  readonly #commit: StatementSync;
  readonly #rollback: StatementSync;
  readonly #readers = new Set<SqliteReader>();
  readonly #idleReaders: SqliteReader[] = [];

  constructor({ options, folder, sqlitePackage, database, file }: SqliteDeps) {
    super(sqliteModule, options, folder);
    this.#package = sqlitePackage;
    this.#database = database;
    this.#cacheBytes = options.cacheBytes;
    this.#file = file;
    this.#main = new SqliteReader(database);
    this.#writer = new RecordsWriter(database);
    this.#delete = database.prepare("DELETE FROM records WHERE key = ?");
    this.#begin = database.prepare("BEGIN IMMEDIATE");
    this.#beginRead = database.prepare("BEGIN");
    this.#commit = database.prepare("COMMIT");
    this.#rollback = database.prepare("ROLLBACK");
  }

  /** One transaction never shows part of another thread's batch, and takes the locks only once. */
  override getMany(keys: readonly Uint8Array[], snapshot?: Snapshot): (Uint8Array | undefined)[] {
    if (snapshot !== undefined || keys.length < 2) return super.getMany(keys, snapshot);
    this.assertOpen();
    this.#beginRead.run();
    try {
      return super.getMany(keys);
    } finally {
      if (this.#database.isTransaction) this.#rollback.run();
    }
  }

  scan(options: ScanOptions = {}): Cursor {
    this.checkScan(options);
    const range = toScanBounds(options);
    const given = options.snapshot && this.#snapshots.resolve(options.snapshot);
    if (range.limit >= 0 && range.limit <= SHORT_SCAN_RECORDS && given === undefined) {
      this.commitPending();
      try {
        return new SqliteShortCursor(this, this.#main.readAllRows(range));
      } catch (error) {
        throw this.toEngineError(error, "scan");
      }
    }
    const snapshot = given?.hold() ?? this.snapshot();
    return new SqliteCursor(this, snapshot.native.rows(range), snapshot);
  }

  snapshot(): NativeSnapshot<SqliteReader> {
    this.assertOpen();
    this.commitPending();
    try {
      const reader = this.#idleReaders.pop() ?? this.#openReader();
      reader.begin();
      return this.#snapshots.wrap(reader);
    } catch (error) {
      throw this.toEngineError(error, "snapshot");
    }
  }

  /** Runs VACUUM on the calling thread, which rebuilds the file without free pages. */
  override async compact(): Promise<void> {
    this.assertOpen();
    this.commitPending();
    try {
      this.#database.exec("VACUUM; PRAGMA wal_checkpoint(TRUNCATE)");
    } catch (error) {
      throw this.toEngineError(error, "compact");
    }
  }

  /** Runs VACUUM INTO synchronously, so the copy has the state at the call, and syncs the copy. */
  override async checkpoint(dir: string): Promise<void> {
    this.assertOpen();
    this.commitPending();
    await this.writeCheckpoint(dir, (dataDir) => {
      const target = path.join(dataDir, FILE_NAME);
      this.#database.prepare("VACUUM INTO ?").run(target);
      const file = this.fileSystem.openSync(target, "write");
      file.syncSync();
      file.closeSync();
    });
  }

  stats(): EngineStats {
    const common = this.getCommonStats();
    if (this.closed || this.#file === undefined) return common;
    return {
      ...common,
      files: (common.files ?? 0) + 1,
      diskBytes: (common.diskBytes ?? 0) + this.#file.sizeSync(),
    };
  }

  /** Shrinks the writer's cache by the amount that the other threads use. */
  protected override onThreadCountChange(threads: number): void {
    if (this.closed) return;
    const cacheFraction = Math.max(
      1 / THREAD_CACHE_DIVISOR,
      3 / 4 - (threads - 1) / THREAD_CACHE_DIVISOR,
    );
    tuneConnection(this.#database, this.#cacheBytes * cacheFraction);
  }

  protected read(key: Uint8Array, snapshot?: Snapshot): Uint8Array | undefined {
    if (snapshot !== undefined) return this.#snapshots.resolve(snapshot).native.get(key);
    return this.#main.get(key);
  }

  protected commitPut(key: Uint8Array, value: Uint8Array): void {
    this.#writer.put(key, value);
  }

  protected commitDelete(key: Uint8Array): void {
    this.#delete.run(key);
  }

  protected commitBatch(batch: Batch): void {
    this.#begin.run();
    try {
      batch.forEach(this.#apply);
      this.#commit.run();
    } catch (error) {
      if (this.#database.isTransaction) this.#rollback.run();
      throw error;
    }
  }

  readonly #apply = (key: Uint8Array, value: Uint8Array | undefined): void => {
    if (value === undefined) this.#delete.run(key);
    else this.#writer.put(key, value);
  };

  /** Syncs the log, and also the file, to which a checkpoint may have moved unsynced pages. */
  protected async syncStore(): Promise<void> {
    if (this.#file === undefined) return;
    this.commitPending();
    if (this.durability !== "os") return;
    this.guardFlushed();
    syncFile(this.fileSystem, path.join(this.dataDir, WAL_FILE_NAME));
    this.#file.syncSync();
    this.fileSystem.syncDirSync(this.dataDir);
  }

  /**
   * Called at the first flush. From then on, SQLite's checkpoints must sync, so that a power loss
   * cannot destroy flushed data.
   */
  protected override onGuarded(): void {
    this.#database.exec(SYNCED_CHECKPOINTS);
  }

  protected async closeStore(): Promise<void> {
    // Closing ends with a checkpoint, which must be synced even in a scratch store.
    if (this.#file !== undefined && this.durability === "os") {
      this.#database.exec(SYNCED_CHECKPOINTS);
    }
    for (const reader of this.#readers) reader.close();
    this.#database.close();
    this.#file?.closeSync();
  }

  #openReader(): SqliteReader {
    const database = new this.#package.DatabaseSync(path.join(this.dataDir, FILE_NAME), {
      readOnly: true,
    });
    tuneConnection(database, this.#cacheBytes / 16);
    const reader = new SqliteReader(database);
    this.#readers.add(reader);
    return reader;
  }

  readonly #snapshots = new NativeSnapshots((reader: SqliteReader) => {
    if (this.closed) return;
    reader.end();
    if (this.#idleReaders.length < IDLE_READERS_MAX) {
      this.#idleReaders.push(reader);
      return;
    }
    this.#readers.delete(reader);
    reader.close();
  });
}

type SqliteRow = readonly (Uint8Array | undefined)[];

interface SqliteRows {
  /** Returns the next row, or undefined at the end. */
  next(): SqliteRow | undefined;
  /** Releases the statement; call it once. */
  finish(): void;
}

const GET = "SELECT value FROM records WHERE key = ?";
/** The maximum number of prepared statements per reader, about the number of kinds of scans. */
const STATEMENTS_MAX = 36;

const NO_KEY = new Uint8Array(0);

// Reads through one connection. A separate connection with a read transaction sees the database at
// one point in time, regardless of later writes.

class SqliteReader {
  readonly #database: DatabaseSync;
  readonly #get: StatementSync;
  /** The prepared statements that are not in use, by SQL text. */
  readonly #idle = new Map<string, StatementSync>();

  constructor(database: DatabaseSync) {
    this.#database = database;
    this.#get = database.prepare(GET);
    this.#get.setReturnArrays(true);
  }

  /** Starts a read transaction, which pins the state that this connection sees. */
  begin(): void {
    this.#database.exec("BEGIN");
    // SQLite takes its snapshot at the first read, so perform one now.
    this.#get.get(NO_KEY);
  }

  end(): void {
    this.#database.exec("COMMIT");
  }

  get(key: Uint8Array): Uint8Array | undefined {
    return (this.#get.get(key) as unknown as SqliteRow | undefined)?.[0];
  }

  /** Returns the rows of the range in order: `[key, value]`, or `[key]` with `keysOnly`. */
  rows(range: ScanBounds): SqliteRows {
    const sql = buildScanSql(range);
    const statement = this.#idle.get(sql) ?? this.#prepare(sql);
    this.#idle.delete(sql);
    const bounds = listBoundParameters(range);
    const rows = statement.iterate(...bounds, range.limit) as unknown as Iterator<SqliteRow>;
    return {
      next: () => {
        const step = rows.next();
        return step.done === true ? undefined : step.value;
      },
      finish: () => {
        rows.return?.();
        if (this.#idle.size < STATEMENTS_MAX) this.#idle.set(sql, statement);
      },
    };
  }

  /** Returns all rows at once; for short ranges. */
  readAllRows(range: ScanBounds): SqliteRow[] {
    const sql = buildScanSql(range);
    let statement = this.#idle.get(sql);
    if (statement === undefined) {
      statement = this.#prepare(sql);
      this.#idle.set(sql, statement);
    }
    return statement.all(...listBoundParameters(range), range.limit) as unknown as SqliteRow[];
  }

  close(): void {
    this.#database.close();
  }

  #prepare(sql: string): StatementSync {
    const statement = this.#database.prepare(sql);
    statement.setReturnArrays(true);
    return statement;
  }
}

/** Returns the bounds in the order of the statement's parameters. */
function listBoundParameters(range: ScanBounds): Uint8Array[] {
  const bounds: Uint8Array[] = [];
  if (range.lower !== undefined) bounds.push(range.lower);
  if (range.upper !== undefined) bounds.push(range.upper);
  return bounds;
}

function buildScanSql(range: ScanBounds): string {
  const conditions: string[] = [];
  if (range.lower !== undefined) conditions.push(range.lowerInclusive ? "key >= ?" : "key > ?");
  if (range.upper !== undefined) conditions.push(range.upperInclusive ? "key <= ?" : "key < ?");
  const where = conditions.length === 0 ? "" : ` WHERE ${conditions.join(" AND ")}`;
  const columns = range.keysOnly ? "key" : "key, value";
  const order = range.reverse ? "DESC" : "ASC";
  // SQLite plans with the value of a bare `LIMIT ?`, so it compiles the statement again after each
  // binding. The unary plus hides the value (`sqlite3ExprIsInteger` in src/expr.c).
  return `SELECT ${columns} FROM records${where} ORDER BY key ${order} LIMIT +?`;
}

class SqliteCursor implements Cursor {
  readonly #engine: NativeEngine;
  readonly #rows: SqliteRows;
  /** A snapshot that only this cursor uses. */
  readonly #ownedSnapshot: Snapshot;
  #finished = false;

  constructor(engine: NativeEngine, rows: SqliteRows, ownedSnapshot: Snapshot) {
    this.#engine = engine;
    this.#rows = rows;
    this.#ownedSnapshot = ownedSnapshot;
  }

  next(): ScanChunk | undefined {
    this.#engine.assertOpen();
    if (this.#finished) return undefined;
    const rows: SqliteRow[] = [];
    let bytes = 0;
    try {
      while (rows.length < CHUNK_RECORDS && bytes < CHUNK_BYTES) {
        const row = this.#rows.next();
        if (row === undefined) {
          this.#finish();
          break;
        }
        rows.push(row);
        bytes += row[0]!.length + (row[1]?.length ?? 0);
      }
    } catch (error) {
      throw this.#engine.toScanError(error);
    }
    this.#engine.countRead(bytes);
    return rows.length === 0 ? undefined : new PairsChunk(rows);
  }

  close(): void {
    // Closing the engine has already closed this cursor's connection.
    if (!this.#engine.isClosed) this.#finish();
  }

  #finish(): void {
    if (this.#finished) return;
    this.#finished = true;
    this.#rows.finish();
    this.#ownedSnapshot.close();
  }
}

/** The cursor of a short scan, which was read in full up front and holds no resources. */
class SqliteShortCursor implements Cursor {
  readonly #engine: NativeEngine;
  #rows: readonly SqliteRow[];

  constructor(engine: NativeEngine, rows: readonly SqliteRow[]) {
    this.#engine = engine;
    this.#rows = rows;
  }

  next(): ScanChunk | undefined {
    this.#engine.assertOpen();
    const rows = this.#rows;
    this.#rows = [];
    let bytes = 0;
    for (const row of rows) bytes += row[0]!.length + (row[1]?.length ?? 0);
    this.#engine.countRead(bytes);
    return rows.length === 0 ? undefined : new PairsChunk(rows);
  }

  close(): void {
    this.#rows = [];
  }
}
