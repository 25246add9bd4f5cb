// The in-memory state of a store: the active memtable, the sealed memtables that await a flush, and
// the current version of the tables. tree-files.ts manages the files on disk.
//
// Read path of one key (`get`), newest data first, until the key is found:
//   1. the active memtable
//   2. the sealed memtables
//   3. the tables (table-search.ts)
//
// Invariants:
//  I1. Newer memtables and tables are searched first, so the newest version of a key is found
//      first.
//  I2. In-memory state changes only after the manifest has been written.

import assert from "node:assert";
import type { EngineOptions, MaybePromise } from "../engine.ts";
import { ignoreIoErrors } from "../errors.ts";
import { discardPages, trimCHeap } from "../storage/c-library.ts";
import { requestGarbageCollection } from "../storage/garbage.ts";
import { LOG_HEADER_BYTES } from "../storage/log/log-file.ts";
import { LogWriter } from "../storage/log/log-writer.ts";
import { ReadPool } from "../storage/record.ts";
import type { OwnedEngine } from "../threads/owner.ts";
import { BlockCache } from "./cache/block-cache.ts";
import { releaseShared } from "./cache/shared-memory.ts";
import { CacheBudget, sumImageBytes } from "./cache-budget.ts";
import type { LogImage, Memtable } from "./memtable.ts";
import type { TreeUpdate } from "./read/reader.ts";
import { TableSearch } from "./read/table-search.ts";
import { type RecoveredStore, recoverStore } from "./recovery.ts";
import type { LsmSettings } from "./settings.ts";
import { RunPool } from "./table/entry-run.ts";
import { createTableCounters, type Table } from "./table/table.ts";
import type { TableMetadata } from "./table/table-file.ts";
import { sumImageBufferBytes, type TableImageBuffers } from "./table/table-image.ts";
import { TreeFiles } from "./tree-files.ts";
import { type LeveledTable, TreeVersion } from "./version.ts";

/** The fill fraction of the memtable at which the worker thread for its flush is started. */
const NEARLY_FULL_FRACTION = 0.75;
/** The first thread must also compile its code, and a bulk load fills a memtable in that time. */
const FIRST_FLUSH_NEAR_FRACTION = 0.5;
/** Trimming the heap takes milliseconds, which is too long for a store with smaller memtables. */
const RELEASED_BYTES_MIN = 4 * 1024 * 1024;
/** A collection visits the whole heap of the program, which is not worth it for less memory. */
const COLLECTED_BYTES_MIN = 1024 * 1024;

export class Tree {
  readonly cache: BlockCache;
  readonly #budget: CacheBudget;
  readonly counters = createTableCounters();
  readonly writer: LogWriter;
  readonly files: TreeFiles;
  readonly search: TableSearch;
  /** Reusable buffers into which scans decode entries. */
  readonly runs = new RunPool();
  /** The number of open cursors; they may read memtables that are no longer part of the tree. */
  openScans = 0;
  /** Statistics of the recovery that ran when the store was opened. */
  readonly recovery: Record<string, number | string | boolean>;
  readonly #options: EngineOptions;
  readonly #settings: LsmSettings;
  readonly #pool = new ReadPool();
  #active: Memtable;
  #sealed: Memtable[] = [];
  #flushNearFraction = FIRST_FLUSH_NEAR_FRACTION;
  #version: TreeVersion;
  /** The sequence number of the last write. */
  sequence: number;
  /** Sends updates to the reader threads; undefined until the tree is shared. */
  #sendUpdate: ((update: TreeUpdate) => void) | undefined;
  /** Runs a change so that reader threads never see it half done. */
  #atomically: OwnedEngine["atomically"] = (change) => change();

  /** Throws EngineError if the store is corrupt, and leaves no file open in that case. */
  constructor(options: EngineOptions, settings: LsmSettings) {
    this.#options = options;
    this.#settings = settings;
    this.cache = new BlockCache(settings.blockCacheBytes);
    this.#budget = new CacheBudget(this.cache, settings);
    this.writer = new LogWriter({
      durability: options.durability,
      writeGrouping: options.writeGrouping,
      scratch: options.scratch,
      bufferBytes: 0,
      onCommit: () => this.#active?.commit(),
      onRollback: () => this.#atomically(() => this.#active.rollback()),
    });
    const found = recoverStore(options, settings.memtableBytes);
    this.sequence = found.sequence;
    this.recovery = found.metadata;
    this.files = new TreeFiles(options, this.writer, this.cache, this.counters, found.lastId);
    this.search = new TableSearch(this.files.values);
    try {
      const placed = found.tables.map(({ file, metadata, level }) => ({
        level,
        table: this.files.adoptTable(file, metadata),
      }));
      this.#version = TreeVersion.empty((table) => this.files.removeTable(table))
        .applyEdit(new Set(), placed)
        .hold();
      this.#active = this.#openActiveMemtable(found);
      this.#chargeMemtables();
    } catch (error) {
      for (const { memtable } of found.memtables) memtable.log.file.closeSync();
      for (const { file } of found.tables) file.closeSync();
      this.files.values.close();
      throw error;
    }
  }

  get active(): Memtable {
    return this.#active;
  }

  /**
   * The sealed memtables, oldest first. The `image` of a memtable is the in-memory copy of its log,
   * whereas that of a table is its decompressed copy (table-image.ts).
   */
  get sealed(): readonly Memtable[] {
    return this.#sealed;
  }

  get version(): TreeVersion {
    return this.#version;
  }

  /** Lets other threads read the tree (reader.ts). */
  share({ publish: sendUpdate, atomically }: Pick<OwnedEngine, "publish" | "atomically">): void {
    this.#sendUpdate = sendUpdate;
    this.#atomically = atomically;
    for (const memtable of [...this.#sealed, this.#active]) memtable.share(this.#notifyReaders);
  }

  /** Requests an in-memory image of a table that another thread reads heavily. */
  requestImage(id: number): void {
    const table = this.#version.tables().find(({ metadata }) => metadata.id === id);
    table?.requestImage();
  }

  /** Divides the cache budget among the given number of threads. */
  divideCache(threads: number): void {
    this.search.forget();
    this.#budget.divide(this.#version.tables(), threads);
    this.#notifyReaders();
  }

  /** Sends the complete current state of the tree. */
  sendState(sendUpdate: (update: TreeUpdate) => void): void {
    const memtables = [...this.#sealed, this.#active].reverse().map(({ image, slots }) => {
      return { memory: image.buffer.bytes.buffer as SharedArrayBuffer, slots };
    });
    const levels = this.#version.levels.map((tables) => tables.map(({ metadata }) => metadata));
    const images = new Map<number, TableImageBuffers>();
    for (const { metadata, image } of this.#version.tables()) {
      if (image !== undefined) images.set(metadata.id, image.parts);
    }
    const { capacityBytes, shared } = this.cache;
    sendUpdate({ memtables, levels, images, cacheBytes: capacityBytes, blocks: shared?.memory });
  }

  readonly #notifyReaders = (): void => {
    if (this.#sendUpdate !== undefined) this.sendState(this.#sendUpdate);
  };

  /** The cache memory in use, including table images and the cache shared between threads. */
  get cachedBytes(): number {
    const { usedBytes, shared } = this.cache;
    return usedBytes + sumImageBytes(this.#version.tables()) + (shared?.sizeBytes ?? 0);
  }

  /** The memory of all memtables, including the buffers kept for the next one. */
  get memtableBytes(): number {
    const sealedBytes = this.#sealed.reduce((sum, { memoryBytes }) => sum + memoryBytes, 0);
    return this.#active.memoryBytes + sealedBytes + this.files.spareBytes;
  }

  /** Frees the buffers kept for the next memtable, and lends their memory to the cache. */
  releaseSpareMemory(): void {
    const { spareBytes } = this.files;
    if (spareBytes === 0) return;
    this.files.dropSpare();
    this.#chargeMemtables();
    if (spareBytes >= COLLECTED_BYTES_MIN) requestGarbageCollection();
  }

  #chargeMemtables(): void {
    this.#budget.chargeMemtables(this.#version.tables(), this.memtableBytes);
  }

  /**
   * Returns a copy of the newest value up to `sequence`, or undefined if there is none. The result
   * can be a promise only if `overlaps`.
   */
  get(
    key: Uint8Array,
    hash: number,
    sequence: number,
    overlaps: boolean,
  ): MaybePromise<Uint8Array | undefined> {
    const offset = this.#active.findAtSequence(hash, key, sequence);
    if (offset !== 0) return this.#readMemtableValue(this.#active.image, offset);
    for (let i = this.#sealed.length - 1; i >= 0; i--) {
      const memtable = this.#sealed[i]!;
      const older = memtable.findAtSequence(hash, key, sequence);
      if (older !== 0) return this.#readMemtableValue(memtable.image, older);
    }
    if (overlaps) return this.search.getOverlapped(this.#version, key, hash, sequence);
    return this.search.get(this.#version, key, hash, sequence);
  }

  /**
   * Returns whether the memtable has space for `length` bytes of records, plus the marker record
   * that the log writer appends after a sync. If so, takes their memory back from the cache.
   */
  tryReserve(length: number): boolean {
    const { image } = this.#active;
    const endOffset = this.writer.endOffset + length + 64;
    if (endOffset <= image.residentBytes) return true;
    if (endOffset > image.capacityBytes) return false;
    image.reserve(endOffset);
    this.#chargeMemtables();
    return true;
  }

  /** Whether a flush is close enough that the worker thread should start loading its modules. */
  get isFlushNear(): boolean {
    return this.writer.endOffset > this.#flushNearFraction * this.#active.image.capacityBytes;
  }

  /** The used part of the space that remained when the memtable became nearly full. */
  get usedReserveFraction(): number {
    const fraction = this.writer.endOffset / this.#active.image.capacityBytes;
    return (fraction - NEARLY_FULL_FRACTION) / (1 - NEARLY_FULL_FRACTION);
  }

  /** Seals the memtable, and starts a new one with space for at least `length` bytes. */
  rotateMemtable(length: number): void {
    this.writer.seal();
    const { endOffset } = this.writer;
    const sizeBytes = Math.max(this.#settings.memtableBytes, length + LOG_HEADER_BYTES + 64);
    const next = this.files.createMemtable(sizeBytes);
    const full = this.#active;
    full.seal(endOffset);
    // An empty memtable, replaced because it was too small for one record, needs no flush.
    const sealed = full.isEmpty ? this.#sealed : [...this.#sealed, full];
    try {
      this.files.writeManifest(this.#version, sealed, next);
    } catch (error) {
      full.seal(0);
      this.files.discardLog(next, error);
      throw error;
    }
    if (full.isEmpty) this.files.removeLog(full);
    this.#sealed = sealed;
    this.#active = next;
    this.#flushNearFraction = NEARLY_FULL_FRACTION;
    if (this.#sendUpdate !== undefined) next.share(this.#notifyReaders);
    this.#notifyReaders();
    this.#switchLog(next);
    next.image.reserve(length);
    this.#chargeMemtables();
  }

  /**
   * Adds the table of a flushed memtable to level 0. If it fails, the tree is unchanged.
   *
   * @param isUrgent whether to block this thread, rather than queue for libuv's busy threads
   */
  async installFlush(
    memtable: Memtable,
    metadata: TableMetadata,
    isUrgent: boolean,
  ): Promise<void> {
    assert(this.#sealed[0] === memtable, "I1: memtables must be flushed oldest first");
    const table = this.files.openTable(metadata);
    table.deletesSkipped = memtable.deletesSkipped;
    const edit = () => this.#version.applyEdit(new Set(), [{ level: 0, table }]);
    const apply = () => this.#applyFlush(memtable, edit(), table);
    if (isUrgent) return apply();
    return this.files.changeManifest(() => [edit(), this.#sealed.slice(1), this.#active], apply);
  }

  #applyFlush(memtable: Memtable, version: TreeVersion, table: Table): void {
    const sealed = this.#sealed.slice(1);
    this.#install(version, sealed, [table]);
    this.#sealed = sealed;
    this.#notifyReaders();
    this.files.removeLog(memtable);
    // Reuse the memory only if no cursor or other thread can still read it.
    if (this.openScans === 0 && this.#sendUpdate === undefined) this.files.recycle(memtable);
    else releaseShared(memtable.image.residentBytes);
    this.#chargeMemtables();
  }

  /** Whether the images of all tables (table-image.ts) fit in the cache budget. */
  get canFitAllImages(): boolean {
    return this.#budget.fits(this.#version.tables());
  }

  /** Makes all threads read the table from its image, if the image still fits in the budget. */
  installImage(table: Table, parts: TableImageBuffers): void {
    const tables = this.#version.tables();
    if (table.isObsolete || !this.#budget.fits(tables)) return;
    // The image may be larger than estimated.
    if (this.#budget.canAddImage(tables, sumImageBufferBytes(parts))) table.installImage(parts);
    else table.disableImageRequests();
    this.#budget.divide(tables);
    this.#notifyReaders();
  }

  /** Replaces the `removed` tables with the `added` tables. If it fails, the tree is unchanged. */
  installTables(removed: readonly Table[], added: readonly LeveledTable[]): Promise<void> {
    const edit = () => this.#version.applyEdit(new Set(removed), added);
    const kept = new Set(added.map(({ table }) => table));
    const obsolete = removed.filter((table) => !kept.has(table));
    const onListed = (): void => {
      for (const table of obsolete) {
        table.isObsolete = true;
        // Open cursors fall back to reading individual blocks.
        table.dropImage();
      }
    };
    return this.files.changeManifest(
      () => [edit(), this.#sealed, this.#active],
      () => this.#install(edit(), this.#sealed, [...kept], onListed),
    );
  }

  /**
   * Closes every file. If the store is healthy, first records all file lengths in the manifest, so
   * that the next open can verify them.
   */
  close(isHealthy: boolean): void {
    try {
      if (isHealthy)
        ignoreIoErrors(() =>
          this.files.writeManifest(this.#version, this.#sealed, this.#active, true),
        );
    } finally {
      for (const { log } of [...this.#sealed, this.#active]) log.file.closeSync();
      this.files.closeTables();
      this.#releaseMemory();
    }
  }

  /** Frees the memory at once, because a store that is opened next would otherwise add its own. */
  #releaseMemory(): void {
    if (this.memtableBytes < RELEASED_BYTES_MIN) return;
    this.files.dropSpare();
    // Other threads may not have noticed yet that the store is closed.
    if (this.#sendUpdate === undefined)
      for (const { image } of [...this.#sealed, this.#active]) discardPages(image.buffer.bytes);
    trimCHeap();
    requestGarbageCollection();
  }

  /** The size of all files of the store on disk, in bytes. */
  get diskBytes(): number {
    let bytes = this.writer.endOffset;
    for (const { metadata } of this.#version.tables()) bytes += metadata.sizeBytes;
    for (const { fileBytes } of this.#version.valueFiles.values()) bytes += fileBytes;
    for (const { sealedBytes } of this.#sealed) bytes += sealedBytes;
    return bytes;
  }

  /**
   * Resumes the last log if it is less than half full and has the same durability level; otherwise
   * starts a new log.
   */
  #openActiveMemtable({ memtables, lastDurability }: RecoveredStore): Memtable {
    const { memtableBytes } = this.#settings;
    const last = memtables.at(-1);
    const hasFreeSpace = last !== undefined && last.endOffset * 2 < memtableBytes;
    const empty: Memtable[] = [];
    const continues = hasFreeSpace && lastDurability === this.#options.durability;
    for (const { memtable, endOffset } of memtables) {
      if (continues && memtable === last.memtable) continue;
      if (memtable.isEmpty) {
        empty.push(memtable);
        continue;
      }
      memtable.seal(endOffset);
      this.#sealed.push(memtable);
    }
    if (continues) {
      const { log, image } = last.memtable;
      this.writer.switchTo(log.id, log.file, last.endOffset, image.buffer);
      this.files.writeManifest(this.#version, this.#sealed, last.memtable);
      for (const memtable of empty) this.files.removeLog(memtable);
      return last.memtable;
    }
    const fraction = this.#options.firstMemtableFraction ?? 1;
    const active = this.files.createMemtable(Math.ceil(fraction * memtableBytes));
    try {
      this.files.writeManifest(this.#version, this.#sealed, active);
    } catch (error) {
      this.files.discardLog(active, error);
      throw error;
    }
    for (const memtable of empty) this.files.removeLog(memtable);
    this.#switchLog(active);
    return active;
  }

  #install(
    version: TreeVersion,
    sealed: readonly Memtable[],
    fresh: readonly Table[],
    onListed: () => void = () => {},
  ): void {
    try {
      this.files.writeManifest(version, sealed, this.#active);
    } catch (error) {
      // The manifest may or may not list the new tables, so close them but keep their files.
      for (const table of fresh) if (table.references === 0) this.files.closeTable(table);
      throw error;
    }
    onListed();
    const before = this.#version;
    this.#version = version.hold();
    this.search.forget();
    this.#budget.divide(version.tables());
    // After a flush, `installFlush` sends the update once it has also removed the memtable.
    if (sealed === this.#sealed) this.#notifyReaders();
    before.release();
  }

  #switchLog({ log, image }: Memtable): void {
    this.writer.switchTo(log.id, log.file, LOG_HEADER_BYTES, image.buffer);
  }

  #readMemtableValue(image: LogImage, offset: number): Uint8Array | undefined {
    if (!image.isPut(offset)) return undefined;
    return this.#pool.copy(image.buffer.bytes, image.valueStart(offset), image.valueLength(offset));
  }
}
