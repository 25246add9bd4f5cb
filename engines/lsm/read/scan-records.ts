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
import { FlatChunk, SPAN_WORDS } from "../../scan.ts";
import { copyKey } from "../../storage/keys.ts";
import { copyBytes } from "../../storage/record.ts";
import type { EntryRun } from "../table/entry-run.ts";

/** This many values of a block are copied individually first, which is cheaper for short scans. */
const INDIVIDUAL_COPIES_MAX = 3;
/** Larger blocks are never copied in full, because a scan may need only a small part of them. */
const COPIED_BLOCK_BYTES_MAX = 16 * 1024;

export class ScanRecords extends FlatChunk {
  /** The key at which the previous chunk ended; undefined during the first chunk. */
  lastKey: Uint8Array | undefined;
  #currentStart = 0;
  /** The length of the current key, or -1 if there is no current key. */
  #currentLength = -1;
  /** Incremented by `clear`, which invalidates the block copies made for earlier chunks. */
  #generation = 1;

  /** Saves the last key of a chunk, so that the next chunk can resume after it. */
  finish(): void {
    const last = SPAN_WORDS * (this.count - 1);
    const isCurrent = this.#currentLength >= 0;
    const start = isCurrent ? this.#currentStart : this.spans[last]!;
    const length = isCurrent ? this.#currentLength : this.spans[last + 1]!;
    this.lastKey = copyKey(this.buffer.bytes, start, length);
  }

  /** Removes all records, and restores the last key, whose bytes the caller may have modified. */
  override clear(): void {
    super.clear();
    if (this.lastKey !== undefined) this.#copy(this.lastKey, 0, this.lastKey.length);
    this.#currentStart = 0;
    this.#generation++;
  }

  isCurrentKey(keys: Uint8Array, start: number, length: number): boolean {
    if (this.#currentLength !== length) return false;
    const bytes = this.buffer.bytes;
    const from = this.#currentStart;
    // Compare from the end, where adjacent keys are most likely to differ.
    for (let i = length - 1; i >= 0; i--) if (bytes[from + i] !== keys[start + i]) return false;
    return true;
  }

  setCurrentKey(keys: Uint8Array, start: number, length: number): void {
    // Reuse the space of a current key that has no record (I1).
    const isLast = this.usedBytes === this.#currentStart + this.#currentLength;
    if (isLast && !this.#hasRecord) this.usedBytes = this.#currentStart;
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
    const start = run.keyStarts[at]!;
    const length = run.keyEnds[at]! - start;
    const valueLength = keysOnly ? 0 : run.valueLengths[at]!;
    if (this.holds(run)) {
      const valueAt = keysOnly ? 0 : run.copyOffset + run.valueStarts[at]!;
      this.add(run.keysCopyOffset + start, length, valueAt, valueLength);
    } else if (run.keys === run.values) {
      // The value directly follows its key.
      const copyAt = this.#copy(run.keys, start, length + valueLength);
      this.add(copyAt, length, copyAt + length, valueLength);
    } else {
      const keyAt = this.#copy(run.keys, start, length);
      const valueAt = this.#copy(run.values, run.valueStarts[at]!, valueLength);
      this.add(keyAt, length, valueAt, valueLength);
    }
    this.#currentLength = -1;
  }

  /** A fast path of `pushEntry` with values. Requires `holds(run)` and `endsWithEntry`. */
  pushFromCopiedBlock(run: EntryRun, at: number, keyStart: number, keyLength: number): void {
    const valueAt = run.copyOffset + run.valueStarts[at]!;
    this.add(run.keysCopyOffset + keyStart, keyLength, valueAt, run.valueLengths[at]!);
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
    this.#addValue(run.copyOffset + start, length);
  }

  /** Adds the current key with a value that is not stored in an `EntryRun`. */
  pushValue(bytes: Uint8Array, start: number, length: number): void {
    this.#addValue(this.#copy(bytes, start, length), length);
  }

  /** Removes the last record; its key remains the current key. */
  pop(): void {
    assert(
      this.count > 0 && this.#hasRecord,
      "I1: the record removed from a scan chunk must have the current key",
    );
    this.count--;
    const base = SPAN_WORDS * this.count;
    this.byteLength -= this.#currentLength + this.spans[base + 3]!;
    const keyEnd = this.#currentStart + this.#currentLength;
    // Unless the value is part of a copied block, it directly follows the key.
    if (this.spans[base + 2] === keyEnd) this.usedBytes = keyEnd;
  }

  get #hasRecord(): boolean {
    return this.count > 0 && this.spans[SPAN_WORDS * (this.count - 1)] === this.#currentStart;
  }

  #addValue(valueStart: number, valueLength: number): void {
    this.add(this.#currentStart, this.#currentLength, valueStart, valueLength);
  }

  /** Appends bytes to the buffer, and returns their offset. */
  #copy(from: Uint8Array, start: number, length: number): number {
    const at = this.reserve(length);
    copyBytes(from, start, length, this.buffer.bytes, at);
    return at;
  }
}
