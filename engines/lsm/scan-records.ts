// The records that a scan of the tree returns at a time, and the key that it has reached.
//
// Values are copied, since the caller may write into what it got. Where a scan takes many records
// of a block, the block is copied as a whole, which costs as much as a few of its values.
//
// A record comes in two steps (`setCurrentKey`, then `push`), or in one (`pushEntry`).
//
// Invariants:
//  I1. The current key, if there is one, is that of the last record, or stands behind everything
//      else.

import assert from "node:assert";
import type { ScanChunk } from "../engine.ts";
import { copyBytes } from "../storage/record.ts";
import type { EntryRun } from "./block.ts";

/** So many values of a block are copied one by one, which suits a short scan. */
const SINGLE_VALUES = 3;
/** Larger blocks are never copied as a whole: a scan may want little of them. */
const WHOLE_BYTES_MAX = 16 * 1024;
/** Growing is dear beside a scan of a few dozen records, so that has room after the first time. */
const GROWTH = 4;
const GROWN_BYTES_MIN = 32 * 1024;
const PLACES_GROWTH = 16;
const PLACE_WORDS = 4;
/** An array as small as this is in the heap of V8. */
const SMALL_RECORDS = 4;

export class ScanRecords implements ScanChunk {
  count = 0;
  /** The size of keys and values. */
  byteLength = 0;
  /** The key at which the last chunk ended; undefined before the first. */
  lastKey: Uint8Array | undefined;
  // Small at first, so that a seek that reads one record allocates little.
  #bytes = new Uint8Array(256);
  /** Kept, as reading it from the array takes longer than making a view. */
  #memory = this.#bytes.buffer;
  #used = 0;
  /** For each record where its key and its value begin, each followed by its length. */
  #places = new Uint32Array(SMALL_RECORDS * PLACE_WORDS);
  #currentStart = 0;
  /** -1 before the first key. */
  #currentLength = -1;
  /** Tells which copies of blocks are still there. */
  #generation = 1;

  /** Ends a chunk that others follow. */
  finish(): void {
    const last = PLACE_WORDS * (this.count - 1);
    const isCurrent = this.#currentLength >= 0;
    const start = isCurrent ? this.#currentStart : this.#places[last]!;
    const length = isCurrent ? this.#currentLength : this.#places[last + 1]!;
    this.lastKey = this.#bytes.slice(start, start + length);
  }

  /** Removes the records, and returns to the last key, which the caller may have overwritten. */
  clear(): void {
    this.#used = 0;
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
    // Neighbours in the order of keys differ at their ends.
    for (let i = length - 1; i >= 0; i--) if (bytes[from + i] !== keys[start + i]) return false;
    return true;
  }

  setCurrentKey(keys: Uint8Array, start: number, length: number): void {
    // The place of a key without a record is used again (I1).
    const isLast = this.#used === this.#currentStart + this.#currentLength;
    if (isLast && !this.#hasRecord) this.#used = this.#currentStart;
    this.#currentStart = this.#copy(keys, start, length);
    this.#currentLength = length;
  }

  /** Whether the last record came by `pushEntry`, so that no key is the current one. */
  get endsWithEntry(): boolean {
    return this.#currentLength < 0;
  }

  /** Whether the chunk has a copy of the block of the run. */
  holds(run: EntryRun): boolean {
    return run.heldBy === this.#generation;
  }

  /** Copies a block and its keys, if about `count` more of its entries make that worthwhile. */
  hold(run: EntryRun, count: number, keysOnly: boolean): void {
    const { keys, values } = run;
    // A scan that goes on after its first chunk will want most of the block.
    const isWanted = run.taken++ + count > SINGLE_VALUES || this.lastKey !== undefined;
    if (!run.isBlock || !isWanted || values.length > WHOLE_BYTES_MAX) return;
    run.heldBy = this.#generation;
    const isWhole = keys === values;
    if (isWhole || !keysOnly) run.heldAt = this.#copy(values, 0, values.length);
    run.keysHeldAt = isWhole ? run.heldAt : this.#copy(keys, 0, run.keyEnds[run.count - 1]!);
  }

  /** Adds entry `at` of the run, which has a value. No key is the current one then. */
  pushEntry(run: EntryRun, at: number, keysOnly: boolean): void {
    const place = PLACE_WORDS * this.count;
    if (place === this.#places.length) this.#growPlaces();
    const places = this.#places;
    const start = run.keyStarts[at]!;
    const length = run.keyEnds[at]! - start;
    const valueLength = keysOnly ? 0 : run.valueLengths[at]!;
    if (this.holds(run)) {
      places[place] = run.keysHeldAt + start;
      places[place + 2] = keysOnly ? 0 : run.heldAt + run.valueStarts[at]!;
    } else if (run.keys === run.values) {
      // The value stands behind its key.
      const copyAt = this.#copy(run.keys, start, length + valueLength);
      places[place] = copyAt;
      places[place + 2] = copyAt + length;
    } else {
      places[place] = this.#copy(run.keys, start, length);
      places[place + 2] = this.#copy(run.values, run.valueStarts[at]!, valueLength);
    }
    places[place + 1] = length;
    places[place + 3] = valueLength;
    this.byteLength += length + valueLength;
    this.count++;
    this.#currentLength = -1;
  }

  /** The same with the value, for a run that the chunk holds, if it `endsWithEntry`. */
  pushHeld(run: EntryRun, at: number, keyStart: number, keyLength: number): void {
    const place = PLACE_WORDS * this.count++;
    if (place === this.#places.length) this.#growPlaces();
    const places = this.#places;
    const valueLength = run.valueLengths[at]!;
    places[place] = run.keysHeldAt + keyStart;
    places[place + 1] = keyLength;
    places[place + 2] = run.heldAt + run.valueStarts[at]!;
    places[place + 3] = valueLength;
    this.byteLength += keyLength + valueLength;
  }

  /** Adds the current key with the value of entry `at` of the run. */
  push(run: EntryRun, at: number): void {
    const start = run.valueStarts[at]!;
    const length = run.valueLengths[at]!;
    if (!this.holds(run)) {
      const { values } = run;
      const isWanted = run.isBlock && run.taken++ >= SINGLE_VALUES;
      if (!isWanted || values.length > WHOLE_BYTES_MAX) {
        this.pushValue(values, start, length);
        return;
      }
      run.heldBy = this.#generation;
      run.heldAt = this.#copy(values, 0, values.length);
    }
    this.#add(run.heldAt + start, length);
  }

  /** Adds the current key with a value from elsewhere. */
  pushValue(bytes: Uint8Array, start: number, length: number): void {
    this.#add(this.#copy(bytes, start, length), length);
  }

  /** Removes the last record; its key stays the current one. */
  pop(): void {
    assert(this.count > 0 && this.#hasRecord, "I1: what is removed has the current key");
    this.count--;
    const place = PLACE_WORDS * this.count;
    this.byteLength -= this.#currentLength + this.#places[place + 3]!;
    const keyEnd = this.#currentStart + this.#currentLength;
    // Unless the value is in the copy of a block, it stands behind the key.
    if (this.#places[place + 2] === keyEnd) this.#used = keyEnd;
  }

  key(i: number): Uint8Array {
    assert(i >= 0 && i < this.count, "record of a chunk out of range");
    const place = PLACE_WORDS * i;
    return new Uint8Array(this.#memory, this.#places[place]!, this.#places[place + 1]!);
  }

  value(i: number): Uint8Array {
    assert(i >= 0 && i < this.count, "record of a chunk out of range");
    const place = PLACE_WORDS * i;
    return new Uint8Array(this.#memory, this.#places[place + 2]!, this.#places[place + 3]!);
  }

  get #hasRecord(): boolean {
    return this.count > 0 && this.#places[PLACE_WORDS * (this.count - 1)] === this.#currentStart;
  }

  #add(valueStart: number, valueLength: number): void {
    const place = PLACE_WORDS * this.count;
    if (place === this.#places.length) this.#growPlaces();
    const places = this.#places;
    places[place] = this.#currentStart;
    places[place + 1] = this.#currentLength;
    places[place + 2] = valueStart;
    places[place + 3] = valueLength;
    this.byteLength += this.#currentLength + valueLength;
    this.count++;
  }

  #growPlaces(): void {
    const larger = new Uint32Array(this.#places.length * PLACES_GROWTH);
    larger.set(this.#places);
    this.#places = larger;
  }

  /** Returns where the copy begins. */
  #copy(from: Uint8Array, start: number, length: number): number {
    const at = this.#used;
    if (at + length > this.#bytes.length) this.#growBytes(at + length);
    this.#used = at + length;
    copyBytes(from, start, length, this.#bytes, at);
    return at;
  }

  #growBytes(needed: number): void {
    const size = Math.max(needed, this.#bytes.length * GROWTH, GROWN_BYTES_MIN);
    // What records show of it is written first, so that it need not be cleared.
    const larger = new Uint8Array(Buffer.allocUnsafeSlow(size).buffer);
    larger.set(this.#bytes.subarray(0, this.#used));
    this.#bytes = larger;
    this.#memory = larger.buffer;
  }
}
