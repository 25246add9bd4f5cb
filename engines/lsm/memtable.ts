// The memtable is a hash index over the in-memory image of the log that is being written. A get is
// one hash lookup. The ordered index of the keys is built by the first scan, and maintained from
// then on. A flush sorts the records on its own thread. This file also defines the log image, and
// the list of open snapshots, for which older records are kept.
//
// Sorting on insert would cost about 300 ns per write. Instead, the first scan after many writes
// pays for a sort, which takes about 60 ms for 200,000 keys.
//
// Invariants:
//  I1. A slot has the log offset of the newest record of its key, or VACANT if that record was
//      rolled back.
//  I2. While a snapshot is open, superseded records can be reached from the record that replaced
//      them.
//  I3. The hash table is at most 5/8 full, so that probing terminates.
//  I4. Nothing is added once the memtable is sealed.

import assert from "node:assert";
import { discardPages } from "../storage/c-library.ts";
import type { File } from "../storage/filesystem.ts";
import { IdTable } from "../storage/index/id-table.ts";
import { OrderedIndex } from "../storage/index/ordered-index.ts";
import { compareRanges, type KeySource } from "../storage/keys.ts";
import { LOG_HEADER_BYTES } from "../storage/log/log-file.ts";
import {
  createSharedRecordBuffer,
  hashKey,
  keyLengthAt,
  kindAt,
  RECORD_HEADER_BYTES,
  type RecordBuffer,
  RecordKind,
  recordBytes,
  sequenceAt,
  toShared,
  valueLengthAt,
  viewRecordBuffer,
} from "../storage/record.ts";
import { EmptyRanges } from "./read/empty-ranges.ts";

const SLOTS_MIN = 16 * 1024;
const RESIDENT_STEPS = 4;
/** Marks the slot of a rolled-back key: probes continue past it. No record has this offset. */
const VACANT = 1;
/**
 * The allowance of skips for a new delete. A consumer that follows the head of a queue skips only
 * the latest deletes, so a compaction would not speed it up: new ones replace them at once.
 */
const SKIPS_PER_DELETE = 256;

function createSlots(): Uint32Array {
  return new Uint32Array(2 * SLOTS_MIN);
}

interface MemtableLog {
  readonly id: number;
  readonly file: File;
}

export class Memtable {
  readonly log: MemtableLog;
  readonly image: LogImage;
  /** The log offset after the last record, once sealed. */
  sealedBytes = 0;
  /** Counts rollbacks, after which bytes of the image may have changed. */
  rollbacks = 0;
  /**
   * The number of times that reads skipped a delete here that no snapshot needs, less an allowance
   * for each later delete. The flushed table inherits this count.
   */
  deletesSkipped = 0;
  /** These describe the whole store, as long as this memtable takes its writes. */
  readonly emptyRanges = new EmptyRanges();
  #slots: Uint32Array;
  #mask: number;
  #slotCount = 0;
  /** Maps the offset of a record to that of the record that it superseded (I2). */
  #older = new IdTable();
  #undo = new Uint32Array(2 * 64);
  #undoCount = 0;
  #recordCount = 0;
  /** Written by `prefetch` only so that the compiler cannot optimise away its reads. */
  prefetchSink = 0;
  #order: OrderedIndex | undefined;
  /** Whether no key was overwritten since the ordered index was built. */
  #isOrderNewest = false;
  /** Called when the slot array is replaced. Set only if other threads read the slots. */
  #onSlots: (() => void) | undefined;

  /** @param slots the zeroed `slots` of an earlier memtable, for reuse */
  constructor(log: MemtableLog, image: LogImage, slots: Uint32Array = createSlots()) {
    this.log = log;
    this.image = image;
    this.#slots = slots;
    this.#mask = slots.length - 1;
  }

  /** The number of used slots, which is about the number of different keys. */
  get keyCount(): number {
    return this.#slotCount;
  }

  /** Whether the memtable has no records. */
  get isEmpty(): boolean {
    return this.#recordCount === 0;
  }

  get memoryBytes(): number {
    const order = this.#order?.memoryBytes ?? 0;
    return this.image.residentBytes + this.#slots.byteLength + order;
  }

  /** Hash and offset of the newest record of each key, for `findSharedRecord`. */
  get slots(): Uint32Array {
    return this.#slots;
  }

  /**
   * Moves the slots to shared memory. `onSlots` is called whenever the slot array is replaced by a
   * larger one.
   */
  share(onSlots: () => void): void {
    this.#onSlots = onSlots;
    this.#slots = toShared(this.#slots);
  }

  /** Returns the offset of the key's newest record, or 0. */
  find(hash: number, key: Uint8Array): number {
    return findRecord(this.#slots, this.image, hash, key);
  }

  /**
   * Returns the offset of the key's newest record with a sequence number up to `sequence`, or 0.
   */
  findAtSequence(hash: number, key: Uint8Array, sequence: number): number {
    return this.#findVisible(this.find(hash, key), sequence);
  }

  /**
   * Prefetches the slots of keys that are about to be added. The slots are scattered in memory, and
   * a tight loop lets the CPU overlap their cache misses.
   */
  prefetch(hashes: Uint32Array, count: number): void {
    const slots = this.#slots;
    const mask = this.#mask;
    let fetched = 0;
    for (let i = 0; i < count; i++) fetched ^= slots[(hashes[i]! << 1) & mask]!;
    this.prefetchSink = fetched;
  }

  /**
   * Makes the record at `offset` of the image the newest record of its key. `hash` is the hash of
   * that key.
   */
  add(hash: number, offset: number, keepOlder: boolean): void {
    assert(this.sealedBytes === 0, "I4: the memtable is sealed");
    if (this.#slotCount * 16 >= this.#slots.length * 5) this.#grow();
    const slots = this.#slots;
    const mask = this.#mask;
    let at = (hash << 1) & mask;
    let older = 0;
    for (; ; at = (at + 2) & mask) {
      const found = slots[at + 1]!;
      if (found === 0) {
        slots[at] = hash;
        this.#slotCount++;
        break;
      }
      if (slots[at] === hash && found !== VACANT && this.image.hasSameKey(found, offset)) {
        older = found;
        break;
      }
    }
    // A thread that finds the offset must also see the record.
    if (this.#onSlots === undefined) slots[at + 1] = offset;
    else Atomics.store(slots, at + 1, offset);
    this.#recordCount++;
    if (this.deletesSkipped > 0 || !this.emptyRanges.isEmpty) this.#updateScanState(offset);
    if (older !== 0 && keepOlder) this.#older.set(offset, older);
    if (older === 0) this.#order?.insert(offset);
    else this.#isOrderNewest = false;
    if (this.#undoCount * 2 === this.#undo.length) this.#growUndo();
    this.#undo[this.#undoCount * 2] = offset;
    this.#undo[this.#undoCount * 2 + 1] = older;
    this.#undoCount++;
  }

  /** Makes all records so far permanent: `rollback` no longer undoes them. */
  commit(): void {
    this.#undoCount = 0;
  }

  /** Undoes all records since the last commit. Their bytes are still in the image. */
  rollback(): void {
    while (this.#undoCount > 0) {
      this.#undoCount--;
      this.#recordCount--;
      const offset = this.#undo[this.#undoCount * 2]!;
      const older = this.#undo[this.#undoCount * 2 + 1]!;
      const key = this.image.keyView(offset);
      const hash = hashKey(key, 0, key.length);
      const mask = this.#mask;
      let at = (hash << 1) & mask;
      while (this.#slots[at + 1] !== offset) at = (at + 2) & mask;
      this.#slots[at + 1] = older === 0 ? VACANT : older;
      // Clear the link, because a later record will reuse this offset.
      if (this.#older.get(offset) > 0) this.#older.set(offset, 0);
    }
    this.rollbacks++;
    this.emptyRanges.clear();
    // The ordered index may refer to rolled-back records, whose bytes are overwritten next.
    this.#order = undefined;
  }

  seal(endOffset: number): void {
    this.sealedBytes = endOffset;
    this.image.reserve(endOffset);
  }

  /**
   * The ordered index of the keys. The id of a key is the offset of the record with which it
   * entered this index, which need not be its newest record.
   */
  get order(): OrderedIndex {
    if (this.#order === undefined) {
      this.#order = new OrderedIndex(this.image, this.#listNewestOffsets());
      this.#isOrderNewest = true;
    }
    return this.#order;
  }

  /**
   * Replaces the first `count` ids from the ordered index by the offsets of their records as of
   * `sequence`, and drops the ids that have no such record. Returns the number of ids left.
   */
  resolveAll(ids: Uint32Array, count: number, sequence: number): number {
    const isNewest = this.#isOrderNewest;
    const { buffer } = this.image;
    let found = 0;
    this.image.prefetch(ids, 0, count);
    for (let i = 0; i < count; i++) {
      const id = ids[i]!;
      const isVisible = isNewest && sequenceAt(buffer, id) <= sequence;
      const offset = isVisible ? id : this.#resolve(id, sequence);
      if (offset !== 0) ids[found++] = offset;
    }
    return found;
  }

  #resolve(id: number, sequence: number): number {
    const key = this.image.keyView(id);
    return this.#findVisible(this.find(hashKey(key, 0, key.length), key), sequence);
  }

  /** Builds the memtable of a log that recovery has read into its image. */
  static fromRecoveredLog(log: MemtableLog, image: LogImage, endOffset: number): Memtable {
    const table = new Memtable(log, image);
    image.reserve(endOffset);
    for (const offset of image.listRecordOffsets(LOG_HEADER_BYTES, endOffset)) {
      const key = image.keyView(offset);
      table.add(hashKey(key, 0, key.length), offset, false);
    }
    table.commit();
    return table;
  }

  #updateScanState(offset: number): void {
    const { image } = this;
    if (image.isPut(offset)) {
      this.emptyRanges.removeAt(
        image.buffer.bytes,
        image.keyStart(offset),
        image.keyLength(offset),
      );
    } else this.deletesSkipped = Math.max(0, this.deletesSkipped - SKIPS_PER_DELETE);
  }

  #findVisible(newest: number, sequence: number): number {
    let offset = newest;
    while (offset > 0 && sequenceAt(this.image.buffer, offset) > sequence) {
      offset = this.#older.get(offset);
    }
    return Math.max(offset, 0);
  }

  /**
   * Returns the offset of the newest record of each key, in log order, in which the keys can be
   * read fastest.
   */
  #listNewestOffsets(): Uint32Array {
    const offsets = new Uint32Array(this.#slotCount);
    let count = 0;
    for (let at = 1; at < this.#slots.length; at += 2) {
      if (this.#slots[at]! > VACANT) offsets[count++] = this.#slots[at]!;
    }
    return offsets.subarray(0, count).sort();
  }

  #grow(): void {
    const old = this.#slots;
    this.#slots = new Uint32Array(old.length * 2);
    this.#mask = this.#slots.length - 1;
    this.#slotCount = 0;
    for (let from = 0; from < old.length; from += 2) {
      const offset = old[from + 1]!;
      if (offset <= VACANT) continue;
      const hash = old[from]!;
      let at = (hash << 1) & this.#mask;
      while (this.#slots[at + 1] !== 0) at = (at + 2) & this.#mask;
      this.#slots[at] = hash;
      this.#slots[at + 1] = offset;
      this.#slotCount++;
    }
    assert(
      this.#slotCount * 2 < this.#slots.length,
      "I3: the hash table has no free slot after growing",
    );
    if (this.#onSlots === undefined) return;
    this.#slots = toShared(this.#slots);
    this.#onSlots();
  }

  #growUndo(): void {
    const larger = new Uint32Array(this.#undo.length * 2);
    larger.set(this.#undo);
    this.#undo = larger;
  }
}

/** Returns the offset of the key's newest record in a memtable, or 0. */
function findRecord(slots: Uint32Array, image: LogImage, hash: number, key: Uint8Array): number {
  const mask = slots.length - 1;
  for (let at = (hash << 1) & mask; ; at = (at + 2) & mask) {
    const offset = slots[at + 1]!;
    if (offset === 0) return 0;
    if (slots[at] === hash && offset !== VACANT && image.keyEquals(offset, key)) return offset;
  }
}

/** Like `findRecord`, for a memtable that another thread writes to. */
export function findSharedRecord(
  slots: Uint32Array,
  image: LogImage,
  hash: number,
  key: Uint8Array,
): number {
  const mask = slots.length - 1;
  for (let at = (hash << 1) & mask; ; at = (at + 2) & mask) {
    // Pairs with the store in `Memtable.add`, and makes the hash and the record visible.
    const offset = Atomics.load(slots, at + 1);
    if (offset === 0) return 0;
    if (slots[at] === hash && offset !== VACANT && image.keyEquals(offset, key)) return offset;
  }
}

// The image of a log file in memory, with every byte at its own offset. It is both the write buffer
// of the log and the memory of the memtable's keys and values, so a write is encoded once. The
// worker thread can read it, so a flush needs no copy.

/**
 * Keys are identified by the offsets of their records. Among equal keys, the newest record sorts
 * first.
 */
export class LogImage implements KeySource {
  readonly buffer: RecordBuffer;
  /** The bytes that have been or may be written. The pages after them take no memory yet. */
  residentBytes = 0;
  /** Written by `prefetch` only so that the compiler cannot optimise away its reads. */
  prefetchSink = 0;

  constructor(buffer: RecordBuffer) {
    this.buffer = buffer;
  }

  static allocate(sizeBytes: number): LogImage {
    const buffer = createSharedRecordBuffer(sizeBytes);
    // If the C allocator reuses memory, it has written zeros to all pages (see `residentBytes`).
    discardPages(buffer.bytes);
    return new LogImage(buffer);
  }

  /** Wraps memory that another thread has filled, without copying it. */
  static view(memory: ArrayBufferLike): LogImage {
    return new LogImage(viewRecordBuffer(memory));
  }

  get capacityBytes(): number {
    return this.buffer.bytes.length;
  }

  /** Raises `residentBytes` to at least `endOffset`, in a few large steps. */
  reserve(endOffset: number): void {
    const stepBytes = Math.ceil(this.capacityBytes / RESIDENT_STEPS);
    const wantedBytes = Math.min(this.capacityBytes, Math.ceil(endOffset / stepBytes) * stepBytes);
    this.residentBytes = Math.max(this.residentBytes, wantedBytes);
  }

  /**
   * Prefetches the first three cache lines of records that are about to be copied. The records are
   * scattered in memory, and a tight loop lets the CPU overlap their cache misses.
   */
  prefetch(offsets: Uint32Array, from: number, end: number): void {
    const { bytes } = this.buffer;
    const last = bytes.length - 1;
    let fetched = 0;
    for (let i = from; i < end && i < offsets.length; i++) {
      const at = offsets[i]!;
      fetched ^= bytes[at]! ^ bytes[Math.min(at + 64, last)]! ^ bytes[Math.min(at + 128, last)]!;
    }
    this.prefetchSink = fetched;
  }

  /**
   * Returns whether the record is a put or a delete, and not a sync mark (the log's record of a
   * completed sync).
   */
  isRecord(offset: number): boolean {
    return kindAt(this.buffer, offset) !== RecordKind.syncMark;
  }

  isPut(offset: number): boolean {
    return kindAt(this.buffer, offset) === RecordKind.put;
  }

  keyStart(offset: number): number {
    return offset + RECORD_HEADER_BYTES;
  }

  keyLength(offset: number): number {
    return keyLengthAt(this.buffer, offset);
  }

  valueStart(offset: number): number {
    return offset + RECORD_HEADER_BYTES + keyLengthAt(this.buffer, offset);
  }

  valueLength(offset: number): number {
    return valueLengthAt(this.buffer, offset);
  }

  keyWord(offset: number, from: number): number {
    const { bytes } = this.buffer;
    const start = this.keyStart(offset);
    const length = this.keyLength(offset);
    if (from + 4 <= length) {
      const at = start + from;
      const word = (bytes[at]! << 24) | (bytes[at + 1]! << 16) | (bytes[at + 2]! << 8);
      return (word | bytes[at + 3]!) >>> 0;
    }
    let word = 0;
    for (let i = from; i < from + 4; i++) word = word * 256 + (i < length ? bytes[start + i]! : 0);
    return word;
  }

  keyView(offset: number): Uint8Array {
    const start = this.keyStart(offset);
    return this.buffer.bytes.subarray(start, start + this.keyLength(offset));
  }

  keyEquals(offset: number, key: Uint8Array): boolean {
    const { bytes } = this.buffer;
    const length = key.length;
    if (this.keyLength(offset) !== length) return false;
    const start = offset + RECORD_HEADER_BYTES;
    for (let i = 0; i < length; i++) if (bytes[start + i] !== key[i]) return false;
    return true;
  }

  /**
   * Whether two records have the same key. Records are aligned, so keys are compared as 32-bit
   * words.
   */
  hasSameKey(left: number, right: number): boolean {
    const { words } = this.buffer;
    const length = this.keyLength(left);
    if (this.keyLength(right) !== length) return false;
    let at = (left + RECORD_HEADER_BYTES) >>> 2;
    const shift = (right - left) >> 2;
    for (const end = at + (length >>> 2); at < end; at++) {
      if (words[at] !== words[at + shift]) return false;
    }
    const rest = length & 3;
    return rest === 0 || (words[at]! ^ words[at + shift]!) << (32 - 8 * rest) === 0;
  }

  compareKey(offset: number, key: Uint8Array): number {
    const start = this.keyStart(offset);
    const length = this.keyLength(offset);
    return compareRanges(this.buffer.bytes, start, length, key, 0, key.length);
  }

  compareEntries(left: number, right: number): number {
    const { bytes } = this.buffer;
    const order = compareRanges(
      bytes,
      this.keyStart(left),
      this.keyLength(left),
      bytes,
      this.keyStart(right),
      this.keyLength(right),
    );
    return order !== 0 ? order : right - left;
  }

  /** Returns the offsets of the puts and deletes from `from` to `end`, in the order of writing. */
  listRecordOffsets(from: number, end: number): Uint32Array {
    let offsets = new Uint32Array(1024);
    let count = 0;
    for (let offset = from; offset < end;) {
      if (this.isRecord(offset)) {
        if (count === offsets.length) {
          const larger = new Uint32Array(count * 2);
          larger.set(offsets);
          offsets = larger;
        }
        offsets[count++] = offset;
      }
      offset += recordBytes(this.keyLength(offset), this.valueLength(offset));
    }
    return offsets.subarray(0, count);
  }
}
