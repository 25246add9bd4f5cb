// The log-structured merge tree (O'Neil, Cheng, Gawlick, O'Neil, 1996; levels as in LevelDB).
//
// Write path (`put`, `delete`, `batch`):
//   1. check      limits, and that the engine is open
//   2. admit      the write stalls if background work lags or no memtable has free space
//   3. append     the record goes into the log's in-memory image (log-writer.ts)
//   4. index      the key's memtable slot points to the record       -> visible
//   5. commit     to the kernel and device, as durability requires   -> acknowledged
// If step 5 fails, step 4 is undone and the log is truncated, so a failed write leaves no trace.
// In the background a full memtable becomes a table, and tables are merged (compactor.ts). With
// `spreadsWork` these jobs are throttled, until the next memtable is nearly full or a caller has to
// wait for them.
//
// Read path (`get`): Tree.get in tree.ts.
//
// Invariants:
//  I1. Sequence numbers increase; a snapshot sees the records up to its own sequence number.
//  I2. A batch is in one memtable, so that it is flushed atomically.
//  I3. Waiting writes proceed in the order of their calls, before any later one.
//  I4. A write waits only while a job runs that can end the wait; otherwise it fails or proceeds.

import assert from "node:assert";
import { WriteBatch } from "../batch.ts";
import { checkBounds } from "../check-bytes.ts";
import type {
  Batch,
  Cursor,
  Durability,
  Engine,
  EngineHandle,
  EngineModule,
  EngineOptions,
  EngineStats,
  MaybePromise,
  ScanOptions,
  Snapshot,
  VerifyReport,
} from "../engine.ts";
import { createClosedSnapshotError, createReadOnlyError, EngineError } from "../errors.ts";
import { checkDurability } from "../options.ts";
import { copyFiles, writeCheckpoint } from "../storage/checkpoint.ts";
import type { FolderLock } from "../storage/filesystem.ts";
import { openInFolder } from "../storage/folder.ts";
import { countChunkGarbage } from "../storage/garbage.ts";
import { PREFETCH_KEYS_MAX } from "../storage/index/key-index.ts";
import { yieldToEventLoop } from "../storage/machine.ts";
import {
  checkLimits,
  hashKey,
  LOGGED_CAPABILITIES,
  RecordKind,
  recordBytes,
} from "../storage/record.ts";
import { OwnedEngine, writeEach } from "../threads/owner.ts";
import { PACKAGE_VERSION } from "../version.ts";
import { BackPressure } from "./compaction/back-pressure.ts";
import {
  type Background,
  InlineBackground,
  runsInline,
  WorkerBackground,
} from "./compaction/background.ts";
import { computeSpareUsage, DELETES_SKIPPED_MAX } from "./compaction/compaction-plan.ts";
import { Compactor } from "./compaction/compactor.ts";
import { Pace } from "./compaction/job.ts";
import { listLsmProfiles } from "./profiles.ts";
import { FirstRecordFinder } from "./read/first-record.ts";
import { attachToTree } from "./read/reader.ts";
import { scanTree } from "./read/scan.ts";
import { LSM_IDENTITY } from "./recovery.ts";
import {
  completeLsmSettings,
  createLsmSettingSpecs,
  hasLsmModules,
  type LsmSettings,
  loadLsmModules,
  readLsmSettings,
} from "./settings.ts";
import { LsmSnapshot, SnapshotList } from "./snapshots.ts";
import { collectLsmStats, type LsmCounters } from "./stats.ts";
import { SyncAhead, shouldSyncAhead } from "./sync-ahead.ts";
import { formatTableName } from "./table/table-file.ts";
import { formatValueFileName } from "./table/value-file.ts";
import { Tree } from "./tree.ts";
import { verifyTree } from "./verify.ts";

export const lsmModule: EngineModule = {
  name: "lsm",
  description: "log-structured merge tree: lz4 blocks, Bloom filters, leveled compaction",
  version: () => PACKAGE_VERSION,
  supports: LOGGED_CAPABILITIES,
  settings: (cacheBytes) => createLsmSettingSpecs({ cacheBytes, settings: {} }),
  defaults: (cacheBytes) => completeLsmSettings({ cacheBytes, settings: {} }),
  profiles: listLsmProfiles,
  prepare: loadLsmModules,
  async open(options) {
    if (!hasLsmModules(options.settings)) await loadLsmModules(options.settings);
    const settings = readLsmSettings(options);
    checkDurability(lsmModule, options.durability);
    return openInFolder(options, LSM_IDENTITY, (lock) => new Lsm(options, settings, lock));
  },
  attach: attachToTree,
};

const EMPTY = new Uint8Array(0);
/** The maximum number of memtables that wait for their flush. */
const SEALED_MAX = 1;

class Lsm implements Engine {
  readonly name = "lsm";
  readonly supports = LOGGED_CAPABILITIES;
  readonly durability: Durability;
  readonly #options: EngineOptions;
  readonly #settings: LsmSettings;
  readonly #lock: FolderLock;
  readonly #tree: Tree;
  readonly #snapshots = new SnapshotList();
  readonly #background: Background;
  /** Whether the background runner was already prepared for the flush of the active memtable. */
  #isPrepared = false;
  /** Whether the jobs that opening the store has started are still running. */
  #hasOpeningJobs: boolean;
  readonly #syncAhead: SyncAhead;
  readonly #compactor: Compactor;
  readonly #pressure: BackPressure;
  readonly #counters: LsmCounters = {
    userBytesWritten: 0,
    userBytesRead: 0,
    scanBytesRead: 0,
    scanFileReads: 0,
  };
  readonly #firstRecordFinder: FirstRecordFinder;
  readonly #hashes = new Uint32Array(PREFETCH_KEYS_MAX);
  /** Serves the other threads that use this engine; created by the first `share`. */
  #owned: OwnedEngine | undefined;
  #closing: Promise<void> | undefined;
  #closed = false;

  /** Throws EngineError, and in that case leaves no files open. */
  constructor(options: EngineOptions, settings: LsmSettings, lock: FolderLock) {
    const background: Background = runsInline(options)
      ? new InlineBackground(options.fileSystem)
      : new WorkerBackground(options.spreadsWork);
    this.#options = options;
    this.#settings = settings;
    this.durability = options.durability;
    this.#lock = lock;
    this.#background = background;
    let events = 0;
    const nextEventId = (): number => ++events;
    this.#pressure = new BackPressure(options, nextEventId, settings);
    this.#tree = new Tree(options, settings);
    this.#syncAhead = new SyncAhead(
      (path) => options.fileSystem.openSync(path, "write"),
      (error) => this.#tree.writer.stop(error),
    );
    this.#syncAheadOfSeal();
    this.#firstRecordFinder = new FirstRecordFinder(this.#tree, this.#counters, () =>
      this.#assertOpen(),
    );
    this.#compactor = new Compactor({
      options,
      settings,
      tree: this.#tree,
      snapshots: this.#snapshots,
      background,
      onProgress: (bytes) => this.#onProgress(bytes),
      onFailure: (error) => this.#rejectWaiting(error),
      hasWaitingWrites: () => this.#pressure.hasWaiting,
      nextEventId,
    });
    this.#tree.cache.onHotTable = () => this.#compactor.unpackNext();
    this.#tree.search.onDeferredFind = (bytes) => {
      this.#counters.userBytesRead += bytes;
    };
    background.onIdle = () => this.#tree.releaseSpareMemory();
    this.#compactor.schedule();
    this.#hasOpeningJobs = this.#compactor.isBusy;
  }

  /** Whether `get` sees all unacknowledged writes; false while stalled writes are queued. */
  get showsWrites(): boolean {
    return this.#pressure.isFree || !this.#pressure.hasWaiting;
  }

  get(key: Uint8Array, snapshot?: Snapshot): Uint8Array | undefined {
    return this.#read(key, snapshot, false) as Uint8Array | undefined;
  }

  getOverlapped(key: Uint8Array, snapshot?: Snapshot): MaybePromise<Uint8Array | undefined> {
    return this.#read(key, snapshot, true);
  }

  getMany(keys: readonly Uint8Array[], snapshot?: Snapshot): (Uint8Array | undefined)[] {
    this.#assertOpen();
    return keys.map((key) => this.get(key, snapshot));
  }

  put(key: Uint8Array, value: Uint8Array): MaybePromise<void> {
    if (this.#closed) this.#assertOpen();
    checkLimits(key, value);
    if (!this.#tryAdmit(recordBytes(key.length, value.length))) {
      return this.#wait((batch) => batch.put(key, value));
    }
    this.#append(RecordKind.put, key, value);
    return this.#tree.writer.commit();
  }

  delete(key: Uint8Array): MaybePromise<void> {
    if (this.#closed) this.#assertOpen();
    checkLimits(key, EMPTY);
    if (!this.#tryAdmit(recordBytes(key.length, 0)))
      return this.#wait((batch) => batch.delete(key));
    this.#append(RecordKind.delete, key, EMPTY);
    return this.#tree.writer.commit();
  }

  batch(given: Batch): MaybePromise<void> {
    this.#assertOpen();
    const batch = WriteBatch.of(given);
    countChunkGarbage(batch.count);
    if (batch.count === 0) return this.#tree.writer.commit();
    if (this.#tryAdmit(batch.recordBytes())) return this.#write(batch);
    return this.#wait((copy) => copy.addAll(batch));
  }

  scan(options: ScanOptions = {}): Cursor {
    this.#assertOpen();
    checkBounds(options);
    const given = options.snapshot;
    const found =
      options.limit === 1 && given === undefined && this.#firstRecordFinder.scan(options);
    if (found) return found;
    const sequence = given === undefined ? this.#tree.sequence : this.#getSnapshotSequence(given);
    return scanTree(this.#tree, options, {
      pin: this.#snapshots.take(sequence),
      counters: this.#counters,
      assertOpen: () => this.#assertOpen(),
      onTooManyTombstones: () => this.#compactDeletes(),
    });
  }

  snapshot(): Snapshot {
    this.#assertOpen();
    return this.#snapshots.take(this.#tree.sequence);
  }

  share(): EngineHandle {
    this.#assertOpen();
    if (this.#owned === undefined) {
      const tree = this.#tree;
      // The callbacks send the state to a new thread, redistribute the cache when the number of
      // threads changes, and load a frequently read table into memory.
      const describe = tree.sendState.bind(tree);
      const onThreads = tree.divideCache.bind(tree);
      const onHot = tree.requestImage.bind(tree);
      const callbacks = { describe, onThreads, onHot, writeEach: this.#writeEach };
      this.#owned = new OwnedEngine(this, this.#options, callbacks);
      tree.share(this.#owned);
      tree.writer.others = this.#owned; // Represents the writers in other threads.
    }
    return this.#owned.handle;
  }

  flush(): MaybePromise<void> {
    this.#assertOpen();
    return this.#tree.writer.flush();
  }

  /** Flushes the memtable, and merges everything into one level. */
  async compact(): Promise<void> {
    this.#assertOpen();
    this.#background.setPace(Pace.full);
    await this.#compactor.flushAll();
    this.#assertOpen();
    // The next memtable takes memory only as it fills, unless it reuses that of an earlier one.
    this.#tree.releaseSpareMemory();
    if (!this.#tree.active.isEmpty) this.#rotateMemtable(0);
    await this.#compactor.flushAll();
    await this.#compactor.compactAll();
    // The next flush is an entire memtable away.
    await this.#background.stopIdleThreads();
    this.#tree.releaseSpareMemory();
  }

  async verify(): Promise<VerifyReport> {
    this.#assertOpen();
    return verifyTree(this.#tree, this.durability).catch((error) => {
      // `close` takes the files away, which is no damage.
      this.#assertOpen();
      throw error;
    });
  }

  /** Copies the tables, and the logs up to their current end. */
  async checkpoint(dir: string): Promise<void> {
    this.#assertOpen();
    const { fileSystem } = this.#options;
    const { files, writer, sealed, active } = this.#tree;
    writer.writeAll();
    const version = this.#tree.version.hold();
    const logs = files.reopenLogs(sealed, active);
    try {
      const values = [...version.valueFiles].map(([id, { fileBytes }]) => ({
        name: formatValueFileName(id),
        sizeBytes: fileBytes,
        file: files.values.getFile(id),
      }));
      const tables = version.levels.flatMap((list, level) =>
        list.map(({ metadata: { id, sizeBytes }, file }) => ({
          name: formatTableName(id),
          sizeBytes,
          level,
          file,
        })),
      );
      const identity = { engine: LSM_IDENTITY.engine, format: version.format };
      await writeCheckpoint(fileSystem, dir, identity, () =>
        copyFiles(fileSystem, dir, [...values, ...tables, ...logs]),
      );
    } finally {
      for (const { file } of logs) file.closeSync();
      version.release();
    }
  }

  stats(): EngineStats {
    const background = this.#background;
    return collectLsmStats(this.#tree, this.#compactor, this.#pressure, background, this.#counters);
  }

  close(): Promise<void> {
    this.#closing ??= this.#close();
    return this.#closing;
  }

  async #close(): Promise<void> {
    this.#closed = true;
    this.#background.setPace(Pace.full);
    const { writer, search } = this.#tree;
    await this.#owned?.close();
    while (!search.deferred.isEmpty) await yieldToEventLoop();
    try {
      await this.#compactor.close();
      this.#pressure.rejectWaiting(this.#createClosedError());
      await this.#syncAhead.settled();
      await writer.end();
    } catch (error) {
      writer.stop(error as EngineError);
      throw error;
    } finally {
      this.#tree.close(writer.failure === undefined);
      this.#lock.release();
      await this.#tree.files.freed; // Waits until all removed files are closed.
    }
  }

  #read(key: Uint8Array, snapshot: Snapshot | undefined, overlaps: boolean) {
    if (this.#closed) this.#assertOpen();
    checkLimits(key, EMPTY);
    const sequence =
      snapshot === undefined ? Number.POSITIVE_INFINITY : this.#getSnapshotSequence(snapshot);
    const value = this.#tree.get(key, hashKey(key, 0, key.length), sequence, overlaps);
    // Unlike `instanceof`, this check does not walk the prototypes of every value.
    if (ArrayBuffer.isView(value)) this.#counters.userBytesRead += key.length + value.length;
    return value;
  }

  /**
   * Step 2 of the write path. Returns false if the write has to wait. Throws if no job can end the
   * wait.
   */
  #tryAdmit(length: number): boolean {
    const pressure = this.#pressure;
    if (pressure.isFree) return this.#tryMakeSpace(length);
    return !pressure.hasWaiting && pressure.tryAdmit(length) && this.#tryMakeSpace(length);
  }

  #tryMakeSpace(length: number): boolean {
    if (this.#tree.tryReserve(length)) {
      const { endOffset } = this.#tree.writer;
      if (endOffset >= this.#syncAhead.dueOffset) this.#syncAhead.start(endOffset);
      if (!this.#isPrepared && this.#tree.isFlushNear) {
        this.#isPrepared = true;
        this.#background.prepare();
        this.#background.setPace(Pace.full);
      }
      // The rest of the memtable is handed out in step with the flush (back-pressure.ts).
      const { flushedFraction } = this.#compactor;
      return flushedFraction === undefined || this.#tree.usedReserveFraction <= flushedFraction;
    }
    if (this.#tree.sealed.length >= SEALED_MAX) return false;
    const maySpread = this.#options.spreadsWork === true && !this.#compactor.isBusy;
    this.#background.setPace(maySpread && !this.#pressure.hasWaiting ? Pace.spread : Pace.full);
    this.#rotateMemtable(length);
    return true;
  }

  #rotateMemtable(length: number): void {
    this.#tree.rotateMemtable(length);
    this.#isPrepared = false;
    this.#syncAheadOfSeal();
    this.#updatePressure();
    this.#compactor.schedule();
  }

  /**
   * Starts syncing the active log in the background as it fills, so that little is left to sync
   * when it is sealed. Skipped for inline background work, whose steps must depend only on the
   * calls.
   */
  #syncAheadOfSeal(): void {
    if (this.#background instanceof InlineBackground || !shouldSyncAhead(this.#options)) return;
    const { log, image } = this.#tree.active;
    this.#syncAhead.switchLog(log.file.path, image.capacityBytes, this.#options.spreadsWork);
  }

  /**
   * Triggers the compaction of deletes that reads keep skipping. If they are in the memtable, it is
   * flushed first.
   */
  #compactDeletes(): void {
    const { active, sealed, writer } = this.#tree;
    const isInMemtable = active.deletesSkipped >= DELETES_SKIPPED_MAX;
    if (!isInMemtable || sealed.length >= SEALED_MAX || writer.failure !== undefined) {
      this.#compactor.schedule();
      return;
    }
    try {
      this.#rotateMemtable(0);
    } catch {
      // The read is correct without the flush. If the failure persists, later writes report it.
      active.deletesSkipped = 0;
    }
  }

  #wait(fill: (batch: WriteBatch) => void): Promise<void> {
    const { failure } = this.#tree.writer;
    if (failure !== undefined) throw createReadOnlyError(failure);
    const done = this.#pressure.wait(fill);
    this.#background.setPace(Pace.full);
    this.#compactor.scheduleForStall();
    this.#rejectIfStuck();
    return done;
  }

  #onProgress(bytes: number): void {
    if (!this.#compactor.isBusy) this.#onJobsDone();
    if (bytes === 0) this.#updatePressure();
    else this.#pressure.credit(bytes);
    this.#pressure.resume((batch) => {
      const length = batch.recordBytes();
      return this.#tryMakeSpace(length) && this.#pressure.tryAdmit(length)
        ? this.#write(batch)
        : "wait";
    });
    this.#rejectIfStuck();
  }

  #onJobsDone(): void {
    this.#background.setPace(Pace.full);
    // A store that is only read needs the thread again only to unpack tables that fit in its cache.
    const isOnlyRead = this.#hasOpeningJobs && this.#counters.userBytesWritten === 0;
    this.#hasOpeningJobs = false;
    if (isOnlyRead && !this.#tree.canFitAllImages) void this.#background.stopIdleThreads();
  }

  /**
   * I4: rejects the waiting writes if the compaction policy has failed, since no job is running
   * that could end their wait.
   */
  #rejectIfStuck(): void {
    const { policyFailure, isBusy } = this.#compactor;
    const isStuck = policyFailure !== undefined && !isBusy && this.#pressure.hasWaiting;
    if (isStuck) this.#rejectWaiting(policyFailure);
  }

  #rejectWaiting(error: EngineError): void {
    this.#updatePressure();
    this.#pressure.rejectWaiting(error);
  }

  #updatePressure(): void {
    this.#pressure.update({
      level0Tables: this.#tree.version.levels[0]!.length,
      spareUsage: computeSpareUsage(this.#tree.version, this.#settings),
      isCompacting: this.#compactor.isCompacting,
    });
    this.#background.isBehind = this.#pressure.isBehind;
  }

  /**
   * Applies writes forwarded by other threads. They share one commit, but are not atomic, so
   * readers need not wait until all of them are visible.
   */
  readonly #writeEach = (writes: WriteBatch): MaybePromise<void> => {
    this.#assertOpen();
    const { writer } = this.#tree;
    const length = writes.recordBytes();
    // A batch that does not fit would seal the memtable early, or get a larger one.
    const canShareCommit = writer.sharesCommits && length > 0 && this.#tree.tryReserve(length);
    if (!canShareCommit || !this.#tryAdmit(length)) return writeEach(this, writes);
    this.#appendAll(writes);
    return writer.commit();
  };

  /** Steps 3 to 5 of the write path, for a batch that was admitted. */
  #write(batch: WriteBatch): MaybePromise<void> {
    if (this.#owned === undefined) this.#appendAll(batch);
    else this.#owned.atomically(() => this.#appendAll(batch));
    return this.#tree.writer.commit();
  }

  #appendAll(batch: WriteBatch): void {
    const tree = this.#tree;
    const memtable = tree.active;
    const keepOlder = !this.#snapshots.isEmpty;
    const hashes = this.#hashes;
    for (let from = 0; from < batch.count; from += hashes.length) {
      const end = Math.min(batch.count, from + hashes.length);
      for (let i = from; i < end; i++) hashes[i - from] = batch.keyHash(i);
      memtable.prefetch(hashes, end - from);
      for (let i = from; i < end; i++) {
        const offset = tree.writer.appendPacked(batch, i, tree.sequence + 1);
        tree.sequence++;
        memtable.add(hashes[i - from]!, offset, keepOlder);
      }
    }
    this.#counters.userBytesWritten += batch.byteLength;
    assert(memtable === tree.active, "I2: a batch spans two memtables");
  }

  /** Steps 3 and 4 of the write path. */
  #append(kind: RecordKind, key: Uint8Array, value: Uint8Array): void {
    const tree = this.#tree;
    const sequence = tree.sequence + 1;
    const offset = tree.writer.append(kind, 0, sequence, key, value);
    assert(sequence > tree.sequence, "I1: the sequence number did not increase");
    tree.sequence = sequence;
    tree.active.add(hashKey(key, 0, key.length), offset, !this.#snapshots.isEmpty);
    this.#counters.userBytesWritten += key.length + value.length;
  }

  #getSnapshotSequence(snapshot: Snapshot): number {
    const isOwnSnapshot = snapshot instanceof LsmSnapshot && snapshot.owner === this.#snapshots;
    if (isOwnSnapshot && snapshot.open) return snapshot.sequence;
    throw createClosedSnapshotError();
  }

  #assertOpen(): void {
    if (this.#closed) throw this.#createClosedError();
  }

  #createClosedError(): EngineError {
    return new EngineError("ENGINE_CLOSED", `engine lsm on ${this.#options.dir} is closed`);
  }
}
