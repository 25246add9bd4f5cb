// Buffers one chunk of scan results, and tracks the key that the scan has reached.
//
// Values are copied, because the caller may modify them. When a scan takes many records from a
// block, the entire block is copied, which costs about as much as copying a few of its values.
//
// A "run" (EntryRun) is a batch of decoded entries from one block or memtable. A record is added
// either in two steps (`setCurrentKey`, then `push`) or in one (`pushEntry`).
//
// Invariants:
//  I1. The current key, if any, is either the key of the last record or the last item in the
//      buffer.

import assert from "node:assert";
import type { ScanChunk } from "../../engine.ts";
import { allocateForCaller } from "../../storage/garbage.ts";
import { copyBytes } from "../../storage/record.ts";
import type { EntryRun } from "../table/entry-run.ts";

/** This many values of a block are copied individually first, which is cheaper for short scans. */
const INDIVIDUAL_COPIES_MAX = 3;
/** Larger blocks are never copied in full, because a scan may need only a small part of them. */
const COPIED_BLOCK_BYTES_MAX = 16 * 1024;
const WORDS_PER_RECORD = 4;
/** New memory is small at first, so that a cursor with a few records takes little. */
const INITIAL_BYTES = 256;
const INITIAL_RECORDS = 4;
const GROWN_BYTES_MIN = 32 * 1024;
const OFFSETS_GROWTH = 16;

interface ChunkMemory {
  readonly bytes: Uint8Array<ArrayBuffer>;
  /** Caches `bytes.buffer`, because that getter is slower than creating a view. */
  readonly memory: ArrayBuffer;
  readonly offsets: Uint32Array<ArrayBuffer>;
}

/** The memory of drained cursors. Allocating it would take longer than a short scan. */
const spares: ChunkMemory[] = [];
const SPARES_MAX = 4;
const SPARE_BYTES_MAX = 256 * 1024;
const NO_MEMORY = createChunkMemory(0, 0);

function createChunkMemory(sizeBytes: number, recordCount: number): ChunkMemory {
  const bytes = new Uint8Array(sizeBytes);
  return { bytes, memory: bytes.buffer, offsets: new Uint32Array(WORDS_PER_RECORD * recordCount) };
}

export class ScanRecords implements ScanChunk {
  count = 0;
  /** The total size of the keys and values. */
  byteLength = 0;
  /** The key at which the previous chunk ended; undefined during the first chunk. */
  lastKey: Uint8Array | undefined;
  #bytes = NO_MEMORY.bytes;
  #memory = NO_MEMORY.memory;
  #usedBytes = 0;
  /** Four 32-bit words per record: key offset, key length, value offset and value length. */
  #offsets = NO_MEMORY.offsets;
  #currentStart = 0;
  /** The length of the current key, or -1 if there is no current key. */
  #currentLength = -1;
  /** Incremented by `clear`, which invalidates the block copies made for earlier chunks. */
  #generation = 1;

  /** Passes the memory on to later scans. The chunk must not be filled again. */
  release(): void {
    const bytes = this.#bytes;
    const memory = this.#memory;
    const offsets = this.#offsets;
    const isReusable = bytes.length > 0 && bytes.length <= SPARE_BYTES_MAX;
    if (isReusable && spares.length < SPARES_MAX) spares.push({ bytes, memory, offsets });
    this.#bytes = NO_MEMORY.bytes;
  }

  #use({ bytes, memory, offsets }: ChunkMemory): void {
    this.#bytes = bytes;
    this.#memory = memory;
    this.#offsets = offsets;
  }

  /** Saves the last key of a chunk, so that the next chunk can resume after it. */
  finish(): void {
    const last = WORDS_PER_RECORD * (this.count - 1);
    const isCurrent = this.#currentLength >= 0;
    const start = isCurrent ? this.#currentStart : this.#offsets[last]!;
    const length = isCurrent ? this.#currentLength : this.#offsets[last + 1]!;
    this.lastKey = this.#bytes.slice(start, start + length);
  }

  /** Removes all records, and restores the last key, whose bytes the caller may have modified. */
  clear(): void {
    if (this.#bytes.length === 0)
      this.#use(spares.pop() ?? createChunkMemory(INITIAL_BYTES, INITIAL_RECORDS));
    this.#usedBytes = 0;
    if (this.lastKey !== undefined) this.#copy(this.lastKey, 0, this.lastKey.length);
    this.#currentStart = 0;
    this.count = 0;
    this.byteLength = 0;
    this.#generation++;
  }

  isCurrentKey(keys: Uint8Array, start: number, length: number): boolean {
    if (this.#currentLength !== length) return false;
    const bytes = this.#bytes;
    const from = this.#currentStart;
    // Compare from the end, where adjacent keys are most likely to differ.
    for (let i = length - 1; i >= 0; i--) if (bytes[from + i] !== keys[start + i]) return false;
    return true;
  }

  setCurrentKey(keys: Uint8Array, start: number, length: number): void {
    // Reuse the space of a current key that has no record (I1).
    const isLast = this.#usedBytes === this.#currentStart + this.#currentLength;
    if (isLast && !this.#hasRecord) this.#usedBytes = this.#currentStart;
    this.#currentStart = this.#copy(keys, start, length);
    this.#currentLength = length;
  }

  /** Whether the last record was added by `pushEntry`, in which case there is no current key. */
  get endsWithEntry(): boolean {
    return this.#currentLength < 0;
  }

  /** Whether the chunk holds a copy of the run's block. */
  holds(run: EntryRun): boolean {
    return run.copyGeneration === this.#generation;
  }

  /**
   * Copies a block and its keys if that pays off, given that about `count` more entries are read.
   */
  hold(run: EntryRun, count: number, keysOnly: boolean): void {
    const { keys, values } = run;
    // A scan that continues past its first chunk will probably read most of the block.
    const isWorthCopying =
      run.valuesRead++ + count > INDIVIDUAL_COPIES_MAX || this.lastKey !== undefined;
    if (!run.isBlock || !isWorthCopying || values.length > COPIED_BLOCK_BYTES_MAX) return;
    run.copyGeneration = this.#generation;
    const hasKeysInBlock = keys === values;
    if (hasKeysInBlock || !keysOnly) run.copyOffset = this.#copy(values, 0, values.length);
    run.keysCopyOffset = hasKeysInBlock
      ? run.copyOffset
      : this.#copy(keys, 0, run.keyEnds[run.count - 1]!);
  }

  /** Adds entry `at` of the run, which must have an inline value, and clears the current key. */
  pushEntry(run: EntryRun, at: number, keysOnly: boolean): void {
    const base = WORDS_PER_RECORD * this.count;
    if (base === this.#offsets.length) this.#growOffsets();
    const offsets = this.#offsets;
    const start = run.keyStarts[at]!;
    const length = run.keyEnds[at]! - start;
    const valueLength = keysOnly ? 0 : run.valueLengths[at]!;
    if (this.holds(run)) {
      offsets[base] = run.keysCopyOffset + start;
      offsets[base + 2] = keysOnly ? 0 : run.copyOffset + run.valueStarts[at]!;
    } else if (run.keys === run.values) {
      // The value directly follows its key.
      const copyAt = this.#copy(run.keys, start, length + valueLength);
      offsets[base] = copyAt;
      offsets[base + 2] = copyAt + length;
    } else {
      offsets[base] = this.#copy(run.keys, start, length);
      offsets[base + 2] = this.#copy(run.values, run.valueStarts[at]!, valueLength);
    }
    offsets[base + 1] = length;
    offsets[base + 3] = valueLength;
    this.byteLength += length + valueLength;
    this.count++;
    this.#currentLength = -1;
  }

  /** A fast path of `pushEntry` with values. Requires `holds(run)` and `endsWithEntry`. */
  pushFromCopiedBlock(run: EntryRun, at: number, keyStart: number, keyLength: number): void {
    const base = WORDS_PER_RECORD * this.count++;
    if (base === this.#offsets.length) this.#growOffsets();
    const offsets = this.#offsets;
    const valueLength = run.valueLengths[at]!;
    offsets[base] = run.keysCopyOffset + keyStart;
    offsets[base + 1] = keyLength;
    offsets[base + 2] = run.copyOffset + run.valueStarts[at]!;
    offsets[base + 3] = valueLength;
    this.byteLength += keyLength + valueLength;
  }

  /** Adds the current key with the value of entry `at` of the run. */
  push(run: EntryRun, at: number): void {
    const start = run.valueStarts[at]!;
    const length = run.valueLengths[at]!;
    if (!this.holds(run)) {
      const { values } = run;
      const isWorthCopying = run.isBlock && run.valuesRead++ >= INDIVIDUAL_COPIES_MAX;
      if (!isWorthCopying || values.length > COPIED_BLOCK_BYTES_MAX) {
        this.pushValue(values, start, length);
        return;
      }
      run.copyGeneration = this.#generation;
      run.copyOffset = this.#copy(values, 0, values.length);
    }
    this.#add(run.copyOffset + start, length);
  }

  /** Adds the current key with a value that is not stored in an `EntryRun`. */
  pushValue(bytes: Uint8Array, start: number, length: number): void {
    this.#add(this.#copy(bytes, start, length), length);
  }

  /** Removes the last record; its key remains the current key. */
  pop(): void {
    assert(
      this.count > 0 && this.#hasRecord,
      "I1: the record removed from a scan chunk must have the current key",
    );
    this.count--;
    const base = WORDS_PER_RECORD * this.count;
    this.byteLength -= this.#currentLength + this.#offsets[base + 3]!;
    const keyEnd = this.#currentStart + this.#currentLength;
    // Unless the value is part of a copied block, it directly follows the key.
    if (this.#offsets[base + 2] === keyEnd) this.#usedBytes = keyEnd;
  }

  key(i: number): Uint8Array {
    assert(i >= 0 && i < this.count, "chunk record index out of range");
    const base = WORDS_PER_RECORD * i;
    return new Uint8Array(this.#memory, this.#offsets[base]!, this.#offsets[base + 1]!);
  }

  value(i: number): Uint8Array {
    assert(i >= 0 && i < this.count, "chunk record index out of range");
    const base = WORDS_PER_RECORD * i;
    return new Uint8Array(this.#memory, this.#offsets[base + 2]!, this.#offsets[base + 3]!);
  }

  get #hasRecord(): boolean {
    return (
      this.count > 0 && this.#offsets[WORDS_PER_RECORD * (this.count - 1)] === this.#currentStart
    );
  }

  #add(valueStart: number, valueLength: number): void {
    const base = WORDS_PER_RECORD * this.count;
    if (base === this.#offsets.length) this.#growOffsets();
    const offsets = this.#offsets;
    offsets[base] = this.#currentStart;
    offsets[base + 1] = this.#currentLength;
    offsets[base + 2] = valueStart;
    offsets[base + 3] = valueLength;
    this.byteLength += this.#currentLength + valueLength;
    this.count++;
  }

  #growOffsets(): void {
    const larger = new Uint32Array(this.#offsets.length * OFFSETS_GROWTH);
    larger.set(this.#offsets);
    this.#offsets = larger;
  }

  /** Appends bytes to the buffer, and returns their offset. */
  #copy(from: Uint8Array, start: number, length: number): number {
    const at = this.#usedBytes;
    if (at + length > this.#bytes.length) this.#growBytes(at + length);
    this.#usedBytes = at + length;
    copyBytes(from, start, length, this.#bytes, at);
    return at;
  }

  #growBytes(needed: number): void {
    const size = Math.max(needed, 2 * this.#bytes.length, GROWN_BYTES_MIN);
    // Records only expose bytes that have been written, so the buffer need not be zeroed.
    const larger = new Uint8Array(allocateForCaller(size));
    larger.set(this.#bytes.subarray(0, this.#usedBytes));
    this.#bytes = larger;
    this.#memory = larger.buffer;
  }
}
