// The base class of engines that have a log and an in-memory index. It implements the read and
// write paths, scans and snapshots. The index entry of a key has three integer words, `a`, `b` and
// `c`, with which the subclass locates the value (entry-arena.ts). `a` is 0 if the key has no
// value.
//
// Write path (`put`, `delete`, `batch`):
//   1. check      validate the size limits, and that the engine is open
//   2. roll       switch to a new file if the current one is full
//   3. append     add the record to the log's buffer
//   4. index      point the key's entry at the new value             -> visible
//   5. commit     write and sync, as the durability level requires   -> acknowledged
// If step 5 fails, step 4 is undone and the log is truncated, so a failed write leaves no trace.
// The acknowledgement also waits if the writers have outrun the reclaiming of space
// (write-pacer.ts).
//
// Read path (`get`):
//   1. find       look up the key in the index; a miss touches no file
//   2. entry      read the entry's words, either current or as of a snapshot
//   3. value      read the value at that location; data from a file is verified

import { WriteBatch } from "../../batch.ts";
import { checkBounds } from "../../check-bytes.ts";
import type {
  Batch,
  Capabilities,
  Cursor,
  Durability,
  Engine,
  EngineHandle,
  EngineOptions,
  EngineStats,
  MaybePromise,
  ScanOptions,
  Snapshot,
  VerifyReport,
} from "../../engine.ts";
import { createClosedSnapshotError, EngineError } from "../../errors.ts";
import { OwnedEngine, writeEach } from "../../threads/owner.ts";
import type { FolderLock } from "../filesystem.ts";
import { type BatchReader, IndexCursor } from "../index/index-cursor.ts";
import { PREFETCH_KEYS_MAX } from "../index/key-index.ts";
import { OrderedIndex } from "../index/ordered-index.ts";
import { IndexSnapshot, VersionedIndex } from "../index/versioned-index.ts";
import {
  checkLimits,
  computeLogBufferBytes,
  FLAG_BATCH_CONTINUES,
  LOGGED_CAPABILITIES,
  RecordKind,
  recordBytes,
} from "../record.ts";
import type { LogTailOptions } from "./log-options.ts";
import type { FileSlotUpdate } from "./log-reader.ts";
import { LogWriter } from "./log-writer.ts";
import { RetiredFiles } from "./retired-files.ts";
import { WritePacer } from "./write-pacer.ts";

const EMPTY = new Uint8Array(0);
/** The index is not rebuilt for fewer deleted keys than this. */
const REBUILD_KEYS_MIN = 1024;

export abstract class LoggedEngine implements Engine {
  abstract readonly name: string;
  readonly supports: Capabilities = LOGGED_CAPABILITIES;
  /** Reads see a write as soon as it is made, even before it is acknowledged. */
  readonly showsWrites = true;
  readonly durability: Durability;
  protected readonly options: EngineOptions;
  /**
   * The index, with snapshots and rollback. Its `read` leaves an entry's words in `a`, `b` and `c`.
   */
  protected readonly versions = new VersionedIndex();
  protected readonly writer: LogWriter;
  protected readonly retired = new RetiredFiles(this.versions, (slot) => this.removeFile(slot));
  protected readonly pacer: WritePacer;
  protected readonly nextEventId = (): number => ++this.#lastEventId;
  #lastEventId = 0;
  readonly #lock: FolderLock;
  readonly #updatesInPlace: boolean;
  readonly #hashes = new Uint32Array(PREFETCH_KEYS_MAX);
  #order: OrderedIndex | undefined;
  #owned: OwnedEngine | undefined;
  #closing: Promise<void> | undefined;
  /** The sequence number of the last write. */
  protected sequence = 0;
  /** The number of keys with a value. */
  protected keyCount = 0;
  protected userBytesWritten = 0;
  protected userBytesRead = 0;

  constructor(options: EngineOptions, lock: FolderLock, tail: LogTailOptions = {}) {
    this.options = options;
    this.durability = options.durability;
    this.#lock = lock;
    this.#updatesInPlace = tail.updatesInPlace ?? false;
    this.pacer = new WritePacer(options, this.nextEventId);
    this.writer = new LogWriter({
      durability: options.durability,
      writeGrouping: options.writeGrouping,
      scratch: options.scratch,
      bufferBytes: computeLogBufferBytes(options.cacheBytes),
      onCommit: () => this.versions.commit(),
      onRollback: () => this.#atomically(() => this.#undo()),
      ...tail,
    });
  }

  /**
   * Overwrites the entry's latest value if it is still only in the log's buffer. Returns whether it
   * did.
   */
  protected replaceValue(_id: number, _value: Uint8Array): boolean {
    return false;
  }

  /** Implements step 2 of the write path for `length` bytes of records. May renumber the ids. */
  protected abstract roll(length: number): void;
  /**
   * Implements step 4 for a put: sets the entry's words. The old value has already been released.
   */
  protected abstract indexValue(id: number, offset: number, value: Uint8Array): void;
  /** Called when the value at this location is superseded. Not called for absent keys. */
  protected abstract releaseValue(id: number, a: number, b: number, c: number): void;
  /** Called when a superseded value is current again, because a newer one was undone. */
  protected abstract restoreValue(id: number, a: number, b: number, c: number): void;
  /** Implements step 3 of the read path. The caller owns the returned value. */
  protected abstract readValue(id: number, a: number, b: number, c: number): Uint8Array;
  /** Reads the values of scans. */
  protected abstract readonly batchReader: BatchReader;
  /** Called when a delete record of the id was appended at `offset`. */
  protected indexDelete(_id: number, _offset: number): void {}
  /** Removes the retired file in this slot, which nothing reads any more. */
  protected abstract removeFile(slot: number): void;
  protected abstract closeFiles(): Promise<void>;
  abstract compact(): Promise<void>;
  abstract verify(): Promise<VerifyReport>;
  abstract checkpoint(dir: string): Promise<void>;
  abstract stats(): EngineStats;

  get(key: Uint8Array, snapshot?: Snapshot): Uint8Array | undefined {
    if (this.#closing !== undefined) this.assertOpen();
    checkLimits(key, EMPTY);
    const id = this.versions.index.find(key);
    if (id === 0) return undefined;
    this.versions.read(id, this.#resolveSnapshot(snapshot));
    const { a, b, c } = this.versions;
    if (a === 0) return undefined;
    const value = this.readValue(id, a, b, c);
    this.userBytesRead += key.length + value.length;
    return value;
  }

  put(key: Uint8Array, value: Uint8Array): MaybePromise<void> {
    if (this.#closing !== undefined) this.assertOpen();
    checkLimits(key, value);
    this.roll(recordBytes(key.length, value.length));
    const id = this.#findOrInsertId(key);
    if (this.#updatesInPlace && this.replaceValue(id, value)) {
      this.sequence++;
      this.userBytesWritten += key.length + value.length;
    } else this.#appendPut(key, id, value, 0);
    return this.#commit();
  }

  delete(key: Uint8Array): MaybePromise<void> {
    if (this.#closing !== undefined) this.assertOpen();
    checkLimits(key, EMPTY);
    // This comes first, since it may renumber the index.
    this.roll(recordBytes(key.length, 0));
    // An absent key needs no tombstone, but the acknowledgement waits until its absence is durable.
    const { index } = this.versions;
    const id = index.find(key);
    if (id !== 0 && index.entries.a(id) !== 0) this.#appendDelete(key, id, 0);
    return this.#commit();
  }

  batch(input: Batch): MaybePromise<void> {
    this.assertOpen();
    const batch = WriteBatch.of(input);
    let remaining = batch.count;
    if (remaining === 0) return this.writer.commit();
    const length = batch.recordBytes();
    this.roll(length);
    this.writer.reserve(length);
    const append = (): void =>
      batch.forEach((key, value) => {
        const done = batch.count - remaining;
        if (done % PREFETCH_KEYS_MAX === 0) this.#prefetchBatch(batch, done);
        const flags = --remaining > 0 ? FLAG_BATCH_CONTINUES : 0;
        if (value !== undefined) this.#appendPut(key, this.#findOrInsertId(key), value, flags);
        else this.#appendDelete(key, this.#findOrInsertId(key), flags);
      });
    this.#atomically(append);
    return this.#commit();
  }

  #commit(): MaybePromise<void> {
    const committed = this.writer.commit();
    const { resumed } = this.pacer;
    return resumed === undefined ? committed : waitForBoth(committed, resumed);
  }

  getMany(keys: readonly Uint8Array[], snapshot?: Snapshot): (Uint8Array | undefined)[] {
    return keys.map((key) => this.get(key, snapshot));
  }

  scan(options: ScanOptions = {}): Cursor {
    this.assertOpen();
    checkBounds(options);
    const callerSnapshot = this.#resolveSnapshot(options.snapshot);
    return new IndexCursor(
      {
        versions: this.versions,
        getOrder: this.#getOrder,
        snapshot: this.versions.snapshot(callerSnapshot),
        batchReader: this.batchReader,
        assertOpen: this.#assertOpen,
        onRead: this.#countRead,
      },
      options,
    );
  }

  readonly #assertOpen = (): void => this.assertOpen();

  readonly #getOrder = (): OrderedIndex => this.getOrderedIndex();

  readonly #countRead = (bytes: number): void => {
    this.userBytesRead += bytes;
  };

  snapshot(): Snapshot {
    this.assertOpen();
    return this.versions.snapshot();
  }

  /**
   * Moves the index to shared memory. From then on, its changes are published to attached threads.
   */
  share(): EngineHandle {
    this.assertOpen();
    if (this.#owned === undefined) {
      // Sends the current index and files to a thread that has just attached.
      const describe = (publish: (update: unknown) => void): void => {
        this.versions.index.publishAll(publish);
        this.publishFiles(publish);
      };
      this.#owned = new OwnedEngine(this, this.options, { describe, writeEach: this.#writeEach });
      this.versions.share(this.#owned.publish);
      this.shareTail(this.#owned.publish);
      this.writer.others = this.#owned;
    }
    return this.#owned.handle;
  }

  /** Applies the writes that other threads have submitted, each as a separate write. */
  readonly #writeEach = (writes: WriteBatch) => {
    this.#prefetchBatch(writes, 0);
    return writeEach(this, writes);
  };

  #prefetchBatch(batch: WriteBatch, from: number): void {
    const hashes = this.#hashes;
    const count = Math.min(hashes.length, batch.count - from);
    for (let i = 0; i < count; i++) hashes[i] = batch.keyHash(from + i);
    this.prefetch(hashes, count);
  }

  /** Prefetches into the CPU cache the data that writes of keys with these hashes will read. */
  protected prefetch(hashes: Uint32Array, count: number): void {
    this.versions.index.prefetch(hashes, count);
  }

  /** Publishes the files that index entries refer to, and the parts of them in shared memory. */
  protected abstract publishFiles(publish: (update: unknown) => void): void;

  /** Moves in-memory values to shared memory, so that other threads can read them. */
  protected shareTail(_publish: (update: unknown) => void): void {}

  /**
   * Must be called when a file is assigned a slot, and when no entry refers to the file any more.
   */
  protected readonly publishFile = (slot: number, file?: FileSlotUpdate["file"]): void => {
    this.#owned?.publish({ kind: "file", slot, ...(file === undefined ? {} : { file }) });
  };

  flush(): MaybePromise<void> {
    this.assertOpen();
    return this.writer.flush();
  }

  close(): Promise<void> {
    this.#closing ??= this.#close();
    return this.#closing;
  }

  async #close(): Promise<void> {
    await this.#owned?.close();
    try {
      await this.writer.end();
    } catch (error) {
      this.writer.stop(error as EngineError); // The files' lengths can no longer be trusted.
      throw error;
    } finally {
      await this.closeFiles().finally(() => this.#lock.release());
    }
  }

  protected assertOpen(): void {
    if (this.#closing === undefined) return;
    const message = `engine ${this.name} on ${this.options.dir} is closed`;
    throw new EngineError("ENGINE_CLOSED", message);
  }

  /** Applies a change to the manifest. If its outcome is unknown, stops all further writes. */
  protected changeManifest<T>(change: () => T): T {
    try {
      return change();
    } catch (error) {
      if (error instanceof EngineError && error.code === "ENGINE_READ_ONLY")
        this.writer.stop(error);
      throw error;
    }
  }

  /** Returns the memory of the index in bytes, for `stats`. */
  protected indexMemoryBytes(): number {
    return this.versions.memoryBytes + (this.#order?.memoryBytes ?? 0);
  }

  /** Drops the entries of deleted keys once those that no reader sees are most of the index. */
  protected maybeRebuildIndex(): void {
    const neededMax = this.keyCount + this.versions.history.valueCount;
    const unneeded = this.versions.index.size - neededMax;
    if (unneeded <= neededMax || unneeded < REBUILD_KEYS_MIN) return;
    if (this.writer.failure !== undefined) return;
    this.writer.writeAll();
    this.#atomically(() => this.versions.rebuild());
    this.#order?.invalidate();
    this.#order = undefined;
  }

  #appendPut(key: Uint8Array, id: number, value: Uint8Array, flags: number): void {
    const offset = this.writer.append(RecordKind.put, flags, ++this.sequence, key, value);
    this.versions.read(id, undefined);
    const { a, b, c } = this.versions;
    if (a === 0) this.keyCount++;
    else this.releaseValue(id, a, b, c);
    this.indexValue(id, offset, value);
    this.userBytesWritten += key.length + value.length;
  }

  #appendDelete(key: Uint8Array, id: number, flags: number): void {
    const offset = this.writer.append(RecordKind.delete, flags, ++this.sequence, key, EMPTY);
    this.versions.read(id, undefined);
    const { a, b, c } = this.versions;
    if (a !== 0) {
      this.keyCount--;
      this.releaseValue(id, a, b, c);
    }
    this.versions.set(id, 0, 0, 0);
    this.indexDelete(id, offset);
    this.userBytesWritten += key.length;
  }

  #findOrInsertId(key: Uint8Array): number {
    const { index } = this.versions;
    const size = index.size;
    const id = index.insert(key);
    if (this.#order === undefined) return id;
    if (index.size > size) this.#order.insert(id);
    else if (index.entries.a(id) === 0) this.#order.restore(id, key);
    return id;
  }

  /** Runs a change that other threads must not see half done. */
  #atomically(change: () => void): void {
    if (this.#owned === undefined) change();
    else this.#owned.atomically(change);
  }

  #undo(): void {
    this.versions.rollback((id, a, b, c, oldA, oldB, oldC) => {
      if (a !== 0) {
        this.keyCount--;
        this.releaseValue(id, a, b, c);
      }
      if (oldA !== 0) {
        this.keyCount++;
        this.restoreValue(id, oldA, oldB, oldC);
      }
    });
  }

  /** Returns the ordered index over all ids. It is built on the first call. */
  protected getOrderedIndex(): OrderedIndex {
    const { entries, size } = this.versions.index;
    this.#order ??= new OrderedIndex(entries, entries.listIds(size));
    return this.#order;
  }

  #resolveSnapshot(snapshot: Snapshot | undefined): IndexSnapshot | undefined {
    if (snapshot === undefined) return undefined;
    const isOwnSnapshot = snapshot instanceof IndexSnapshot && snapshot.owner === this.versions;
    if (isOwnSnapshot && snapshot.open) return snapshot;
    throw createClosedSnapshotError();
  }
}

/** It is a function of its own, so that the closure costs nothing in writes that do not wait. */
function waitForBoth(committed: MaybePromise<void>, resumed: Promise<void>): Promise<void> {
  return committed === undefined ? resumed : committed.then(() => resumed);
}
