// The write path of a log: records go into a buffer, the buffer into a file, and the file to the
// device. The durability level determines how much of this precedes the acknowledgement.
//
//   append:  encode the record at the end of the buffer          -> visible (the engine indexes it)
//   commit:  memory  nothing
//            os      to the kernel, per write or once per tick   -> survives kill -9
//            group   the same, then one fdatasync for all        -> survives power loss
//            sync    write(2) and fdatasync, each                -> survives power loss
//
// LogWriter decides when to write and when to sync, LogBuffer holds the unwritten records, and
// CommitGroups tracks the waiting writers.
//
// At `os` with a single client, write(2) would dominate the latency of a put. So where possible,
// small writes to a real file go through a memory mapping instead (`MappedTail`).
//
// A group consists of the records appended since the last successful write; its writers share one
// promise. If its write fails, the file is truncated to the start of the group, the engine undoes
// its index changes, and every writer gets the error. So garbage never precedes an acknowledged
// record, and writing continues once there is free space again. A failed sync is permanent.
//
// Invariants:
//  I1. After a failed sync, or a failed truncation after a failed write, there are no more writes.
//  I2. A sync acknowledges records only after the previous sync has finished. This preserves their
//      order and loses no error: the kernel may report an error to only one of two concurrent
//      syncs.
//  I3. Records are complete and contiguous, and each starts at a multiple of 4.
//  I4. Written records are never truncated or changed.
//  I5. With `updatesInPlace`, records get their checksums when they are written. The first updated
//      record and all later records of that write form one atomic batch. So a newer value at an
//      older offset survives a crash only together with all writes in between, and the surviving
//      writes are still a prefix.

import assert from "node:assert";
import type { WriteBatch } from "../../batch.ts";
import type { MaybePromise } from "../../engine.ts";
import { createReadOnlyError, type EngineError, ioError } from "../../errors.ts";
import type { File } from "../filesystem.ts";
import {
  createRecordBuffer,
  encodePacked,
  encodeWithoutChecksum,
  FLAG_BATCH_CONTINUES,
  type RecordBuffer,
  RecordKind,
  recordBytes,
  replaceRecordValue,
  storeRecordChecksum,
  storeRecordChecksums,
} from "../record.ts";
import type { LogWriterOptions, OtherWriters } from "./log-options.ts";
import { setPreallocation } from "./preallocation.ts";

const EMPTY = new Uint8Array(0);

export class LogWriter {
  readonly #options: LogWriterOptions;
  readonly #buffer: LogBuffer;
  #file: File | undefined;
  /** The file offset at which the unwritten group began. */
  #groupStart = 0;
  /**
   * The end offset covered by the last sync. Reset to 0 once a sync mark has been appended for it.
   * A sync mark is a record that stores this offset, so that recovery can distinguish corruption
   * from a torn tail (log-file.ts).
   */
  #markOffset = 0;
  readonly #groups = new CommitGroups();
  #unsynced: File[] = [];
  #syncing: Promise<void> | undefined;
  #failure: EngineError | undefined;
  #hasSyncFailed = false;
  /** The writers in other threads. Set once the store is shared. */
  others: OtherWriters | undefined;
  #isGathering = false;
  /** The number of writes, their bytes, and the number of fdatasync calls. */
  writeCount = 0;
  bytesWritten = 0;
  syncCount = 0;
  /** The number of writes that went through a memory mapping. */
  mappedWriteCount = 0;

  constructor(options: LogWriterOptions) {
    this.#options = options;
    this.#buffer = new LogBuffer(options);
  }

  get fileId(): number {
    return this.#buffer.fileId;
  }

  /** The offset of the next record, or of a sync mark before it. */
  get endOffset(): number {
    return this.#buffer.endOffset;
  }

  /** The error that permanently stopped writes, if any. */
  get failure(): EngineError | undefined {
    return this.#failure;
  }

  /** Whether the writes of one tick share a commit, as those of a batch do. */
  get sharesCommits(): boolean {
    const { durability, writeGrouping } = this.#options;
    return durability === "os" ? writeGrouping === "tick" : durability !== "sync";
  }

  get memoryBytes(): number {
    return this.#buffer.records.bytes.length;
  }

  /** The buffer, for reading records at offsets from `tailStart` on. */
  get tail(): RecordBuffer {
    return this.#buffer.records;
  }

  get tailStart(): number {
    return this.#buffer.start;
  }

  /** Stops tracking a sealed file. It may be closed once the returned promise, if any, settles. */
  forget(file: File): Promise<void> | undefined {
    this.#unsynced = this.#unsynced.filter((unsynced) => unsynced !== file);
    return this.#syncing;
  }

  /**
   * Permanently stops writes, because the engine can no longer guarantee the state of its files.
   */
  stop(error: EngineError): void {
    if (this.#failure !== undefined) return;
    this.#failure = error;
    // Records that were not written are undone, and their writers get the error.
    this.#buffer.truncate(Math.max(this.#groupStart, this.#buffer.start + this.#buffer.written));
    this.#options.onRollback();
    this.#groups.rejectOpen(createReadOnlyError(error));
  }

  /**
   * Writes out and syncs a full file, so that only the last file of a log can have a torn tail, and
   * all flushed records precede that tail. For a scratch (disposable) store at `memory` or `os`,
   * the sync is deferred to the next `flush`. Returns whether the file was synced. Throws on
   * failure.
   */
  seal(): boolean {
    if (this.#failure !== undefined) throw createReadOnlyError(this.#failure);
    this.#closeGroup();
    const { scratch, durability } = this.#options;
    setPreallocation(this.#file, durability, false);
    const isSynced = scratch !== true || durability === "group" || durability === "sync";
    if (isSynced) this.#syncNow();
    else this.#markUnsynced();
    return isSynced;
  }

  /**
   * Continues the log at `offset`, the end of another file. The previous file must be sealed. If
   * given, `image` holds the file's content so far. It becomes the buffer, so that the entire file
   * stays in memory for as long as it fits.
   */
  switchTo(fileId: number, file: File, offset: number, image?: RecordBuffer): void {
    this.#buffer.switchFile(fileId, offset, image);
    this.#file = file;
    this.#groupStart = offset;
    this.#markOffset = 0;
    setPreallocation(file, this.#options.durability, true);
    this.#options.onCommit();
  }

  /**
   * Reserves buffer space for a batch of `length` bytes, so that it is written or undone as a unit.
   */
  reserve(length: number): void {
    // A sync mark may precede the records.
    const needed = length + recordBytes(0, 0);
    if (this.#buffer.hasSpace(needed)) return;
    this.#closeGroup();
    this.#buffer.restart(needed);
  }

  /** Appends a record, and returns its offset. If it throws, nothing changes. */
  append(
    kind: RecordKind,
    flags: number,
    sequence: number,
    key: Uint8Array,
    value: Uint8Array,
  ): number {
    this.#prepareAppend(recordBytes(key.length, value.length));
    return this.#buffer.append(kind, flags, sequence, key, value);
  }

  /** Like `append`, for operation `i` of a batch. */
  appendPacked(batch: WriteBatch, i: number, sequence: number): number {
    this.#prepareAppend(recordBytes(batch.keyLength(i), batch.valueLength(i)));
    return this.#buffer.appendPacked(batch, i, sequence);
  }

  #prepareAppend(length: number): void {
    if (this.#failure !== undefined) throw createReadOnlyError(this.#failure);
    this.reserve(length);
    if (this.#markOffset === 0) return;
    this.#buffer.append(RecordKind.syncMark, 0, this.#markOffset, EMPTY, EMPTY);
    this.#markOffset = 0;
  }

  /**
   * Updates a record in place; see LogBuffer.update. Also returns false once writes have stopped.
   */
  update(offset: number, sequence: number, value: Uint8Array): boolean {
    return this.#failure === undefined && this.#buffer.update(offset, sequence, value);
  }

  /** Makes all appended records as durable as the level requires. */
  commit(): MaybePromise<void> {
    // A write that appends no record, such as deleting an absent key, has not been checked yet.
    if (this.#failure !== undefined) throw createReadOnlyError(this.#failure);
    switch (this.#options.durability) {
      case "memory":
        this.#groupStart = this.endOffset;
        this.#options.onCommit();
        return undefined;
      case "os":
        if (this.#options.writeGrouping === "tick") return this.#joinGroup();
        this.#writeOut();
        return undefined;
      case "group":
        return this.#joinGroup();
      case "sync":
        if (this.#syncing !== undefined) return this.flush(); // I2.
        this.#writeOut();
        return this.#syncNow();
    }
  }

  /** Writes and syncs everything appended so far, at any level. */
  async flush(): Promise<void> {
    if (this.#failure !== undefined) throw createReadOnlyError(this.#failure);
    this.#closeGroup();
    this.#markUnsynced();
    if (this.#options.durability !== "group") this.#groups.acknowledgeWritten();
    while (this.#syncing !== undefined || this.#unsynced.length > 0) {
      await (this.#syncing ?? this.#startSync());
      if (this.#failure !== undefined) throw this.#failure;
    }
  }

  /**
   * Performs the final flush, and trims the file to the exact length that the manifest will record.
   */
  async end(): Promise<void> {
    if (this.#failure !== undefined) throw createReadOnlyError(this.#failure);
    this.#closeGroup();
    setPreallocation(this.#file, this.#options.durability, false);
    await this.flush();
  }

  /** Writes the buffer without a sync. Throws if that fails. */
  writeAll(): void {
    if (this.#failure === undefined) this.#closeGroup();
  }

  #joinGroup(): Promise<void> {
    return this.#groups.join(() => queueMicrotask(this.#onTickEnd));
  }

  readonly #onTickEnd = (): void => {
    const { others: otherWriters } = this;
    otherWriters?.collect();
    if (otherWriters === undefined || this.#options.durability !== "group") {
      this.#endGroup();
      return;
    }
    if (this.#isGathering || this.#syncing !== undefined || this.#groups.isEmpty) return;
    this.#isGathering = true;
    void otherWriters.gather().then(() => {
      this.#isGathering = false;
      this.#endGroup();
    });
  };

  readonly #endGroup = (): void => {
    // While a sync runs, writes accumulate. They are written together when it finishes.
    if (this.#syncing !== undefined || this.#failure !== undefined || this.#groups.isEmpty) return;
    try {
      this.#closeGroup();
    } catch {
      return; // The group has already been rejected with this error.
    }
    if (this.#options.durability === "group") this.#startSync();
    else this.#groups.acknowledgeWritten();
  };

  /** Writes the open group, which then waits for a sync, if the level requires one. */
  #closeGroup(): void {
    this.#writeOut();
    this.#groups.close();
  }

  #writeOut(): void {
    const buffer = this.#buffer;
    const length = buffer.used - buffer.written;
    if (length === 0) return;
    const file = this.#file;
    assert(file !== undefined, "switchTo must be called before the log is written");
    assert(this.#failure === undefined, "I1: nothing is written after a permanent failure");
    buffer.addChecksums();
    try {
      file.writeSync(buffer.records.bytes, buffer.written, length, buffer.start + buffer.written);
    } catch (cause) {
      throw this.#undoWrite(file, ioError(cause, `cannot write ${file.path}`, file.path));
    }
    this.writeCount++;
    if (file.wasWriteMapped === true) this.mappedWriteCount++;
    this.bytesWritten += length;
    buffer.markWritten();
    this.#groupStart = buffer.endOffset;
    this.#options.onCommit();
  }

  /**
   * Rolls the file, the buffer and the engine back to the start of the group whose write failed.
   */
  #undoWrite(file: File, error: EngineError): EngineError {
    try {
      file.truncateSync(this.#buffer.start + this.#buffer.written);
    } catch (cause) {
      this.#failure = ioError(cause, `cannot undo a failed write to ${file.path}`, file.path);
    }
    this.#buffer.truncate(this.#groupStart);
    this.#options.onRollback();
    this.#groups.rejectOpen(error);
    return error;
  }

  #markUnsynced(): void {
    const file = this.#file;
    if (file !== undefined && !this.#unsynced.includes(file)) this.#unsynced.push(file);
  }

  #syncNow(): void {
    const file = this.#file;
    if (file === undefined) return;
    try {
      file.syncSync();
    } catch (cause) {
      throw this.#failSync(ioError(cause, `cannot sync ${file.path}`, file.path));
    }
    this.syncCount++;
    this.#markOffset = this.#buffer.start + this.#buffer.written;
  }

  /** Starts one sync for all written groups. It never rejects: the groups get the error. */
  #startSync(): Promise<void> {
    assert(this.#syncing === undefined, "I2: only one sync may run at a time");
    this.#markUnsynced();
    this.#syncing = this.#sync(this.#groups.takeWritten());
    return this.#syncing;
  }

  async #sync(groups: ReturnType<CommitGroups["takeWritten"]>): Promise<void> {
    const files = this.#unsynced.splice(0);
    const { fileId, start, written } = this.#buffer;
    try {
      for (const file of files) {
        await file.sync();
        this.syncCount++;
        if (this.#hasSyncFailed) throw this.#failure; // I2.
      }
    } catch (cause) {
      const error = this.#failSync(ioError(cause, "cannot sync the log", files[0]?.path));
      for (const group of groups) group.reject(error);
      this.#syncing = undefined;
      return;
    }
    this.#syncing = undefined;
    if (fileId === this.#buffer.fileId) this.#markOffset = start + written;
    for (const group of groups) group.resolve();
    if (this.#groups.hasWritten) this.#startSync();
    else this.#onTickEnd();
  }

  /** Stops all writes, because the state of the device is unknown after a failed sync (I1). */
  #failSync(error: EngineError): EngineError {
    this.#failure = error;
    this.#hasSyncFailed = true;
    this.#groups.rejectAll(error);
    return error;
  }
}

// The in-memory tail of a log: written records that are still read from memory, followed by the
// unwritten records.

class LogBuffer {
  readonly #options: LogWriterOptions;
  readonly #updatesInPlace: boolean;
  records: RecordBuffer;
  fileId = 0;
  /** The file offset of the first byte of the buffer. */
  start = 0;
  used = 0;
  written = 0;
  /** The buffer offset of the first record that was updated since the last write. */
  #updatedFrom = Number.POSITIVE_INFINITY;

  constructor(options: LogWriterOptions) {
    this.#options = options;
    this.#updatesInPlace = options.updatesInPlace ?? false;
    this.records = createRecordBuffer(options.bufferBytes);
  }

  /** The file offset of the next record. */
  get endOffset(): number {
    return this.start + this.used;
  }

  hasSpace(length: number): boolean {
    return this.used + length <= this.records.bytes.length;
  }

  /** Switches to another file at `offset`. If given, `image` holds that file's content so far. */
  switchFile(fileId: number, offset: number, image: RecordBuffer | undefined): void {
    assert(
      this.written === this.used,
      "I4: the buffer is fully written before the log switches files",
    );
    this.#releaseBuffer();
    this.fileId = fileId;
    this.records = image ?? this.records;
    this.start = image === undefined ? offset : 0;
    this.used = offset - this.start;
    this.written = this.used;
  }

  /**
   * Starts over with an empty buffer of at least `neededBytes`. All records must have been written.
   */
  restart(neededBytes: number): void {
    assert(this.written === this.used, "I4: the buffer is fully written before it is reused");
    const { bufferBytes } = this.#options;
    this.#releaseBuffer();
    this.start += this.used;
    this.used = 0;
    this.written = 0;
    const size = this.records.bytes.length;
    const wanted = Math.max(neededBytes, bufferBytes);
    if (neededBytes > size || size > bufferBytes) this.records = createRecordBuffer(wanted);
  }

  /** Appends a record, which must fit in the buffer, and returns its file offset. */
  append(
    kind: RecordKind,
    flags: number,
    sequence: number,
    key: Uint8Array,
    value: Uint8Array,
  ): number {
    const offset = this.endOffset;
    const at = this.used;
    assert((offset & 3) === 0, "I3: records start at multiples of 4");
    const length = encodeWithoutChecksum(this.records, at, kind, flags, sequence, key, value);
    if (!this.#updatesInPlace) storeRecordChecksum(this.records, at, length, this.fileId, offset);
    this.used = at + length;
    return offset;
  }

  /** Like `append`, for operation `i` of a batch. */
  appendPacked(batch: WriteBatch, i: number, sequence: number): number {
    const offset = this.endOffset;
    const at = this.used;
    const length = encodePacked(
      this.records,
      at,
      batch.isDelete(i) ? RecordKind.delete : RecordKind.put,
      i + 1 < batch.count ? FLAG_BATCH_CONTINUES : 0,
      sequence,
      batch.buffer,
      batch.keyStart(i),
      batch.keyLength(i),
      batch.valueLength(i),
    );
    if (!this.#updatesInPlace) storeRecordChecksum(this.records, at, length, this.fileId, offset);
    this.used = at + length;
    return offset;
  }

  /**
   * Replaces the value and sequence number of the record at `offset`. The new value must have the
   * same length. Returns false, and changes nothing, if the record has already been written.
   */
  update(offset: number, sequence: number, value: Uint8Array): boolean {
    if (offset < this.start + this.written) return false;
    assert(
      this.#updatesInPlace,
      "I5: updating a record requires updatesInPlace, which defers checksums",
    );
    const at = offset - this.start;
    replaceRecordValue(this.records, at, sequence, value);
    if (at < this.#updatedFrom) this.#updatedFrom = at;
    return true;
  }

  /** Computes the checksums of the records that are about to be written (I5). */
  addChecksums(): void {
    if (!this.#updatesInPlace) return;
    const { records, written, used, fileId, start } = this;
    storeRecordChecksums(records, written, used, this.#updatedFrom, fileId, start);
  }

  /** Marks the entire buffer as written. */
  markWritten(): void {
    this.written = this.used;
    this.#updatedFrom = Number.POSITIVE_INFINITY;
  }

  /** Drops the records from this file offset on. */
  truncate(offset: number): void {
    this.used = Math.max(offset, this.start) - this.start;
    assert(this.written <= this.used, "I4: written records are never truncated");
    if (this.#updatedFrom >= this.used) this.#updatedFrom = Number.POSITIVE_INFINITY;
  }

  #releaseBuffer(): void {
    const { onBufferFull } = this.#options;
    if (onBufferFull === undefined || this.used === 0) return;
    this.records = onBufferFull(this.fileId, this.start, this.used, this.records);
  }
}

// The waiting writers, in groups that each share one promise. At most one group is open. Groups are
// acknowledged in the order in which they were closed.

type Group = PromiseWithResolvers<void>;

class CommitGroups {
  #open: Group | undefined;
  #written: Group[] = [];

  /** Whether no writer is waiting. */
  get isEmpty(): boolean {
    return this.#open === undefined && this.#written.length === 0;
  }

  get hasWritten(): boolean {
    return this.#written.length > 0;
  }

  /** Returns the promise of the open group; `onFirst` runs if this call opens it. */
  join(onFirst: () => void): Promise<void> {
    if (this.#open === undefined) {
      this.#open = Promise.withResolvers<void>();
      onFirst();
    }
    return this.#open.promise;
  }

  /** Closes the open group, whose records are written. */
  close(): void {
    if (this.#open === undefined) return;
    this.#written.push(this.#open);
    this.#open = undefined;
    assert(this.#written.length > 0, "a closed commit group must await acknowledgement");
  }

  /** Rejects the writers of the open group, whose records could not be written. */
  rejectOpen(error: EngineError): void {
    this.#open?.reject(error);
    this.#open = undefined;
  }

  /** Removes and returns the closed groups, oldest first. The caller must acknowledge them. */
  takeWritten(): readonly Group[] {
    const groups = this.#written;
    this.#written = [];
    return groups;
  }

  /** Acknowledges every closed group, in order. */
  acknowledgeWritten(): void {
    for (const group of this.takeWritten()) group.resolve();
  }

  /** Rejects all waiting writers, because writes have stopped permanently. */
  rejectAll(error: EngineError): void {
    for (const group of this.takeWritten()) group.reject(error);
    this.rejectOpen(error);
  }
}
