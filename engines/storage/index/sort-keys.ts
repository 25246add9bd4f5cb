// Sorts ids by key. The cost is dominated by cache misses on keys, which are scattered in memory,
// so the keys are read in a few sequential passes instead of in every comparison.
//
// Steps:
//  1. Skip the prefix that all keys share, such as "user" or leading zeros.
//  2. Build one row per key: its next eight bytes as two 32-bit words, and its id.
//  3. Radix sort (LSD) the rows by the first word, then each run of equal first words by the
//     second.
//  4. Sort each run in which both words are equal: recursively on the following bytes if the run is
//     long, and by comparisons otherwise.

import type { KeySource } from "../keys.ts";

/** The field offsets within a row, and the row length. */
const HIGH = 0;
const LOW = 1;
const ID = 2;
const ROW_LENGTH = 3;
/**
 * The bits per radix digit. A range of at least `MANY_ROWS` rows takes three passes, whose counters
 * fit in the L1 cache. A shorter range takes four cheaper passes.
 */
const DIGIT_BITS = { many: 11, few: 8 };
const MANY_ROWS = 4096;
/** Ranges with fewer rows use insertion sort. */
const RADIX_ROWS_MIN = 64;
/** Beyond this recursion depth in step 4, keys are sorted by comparisons. */
const DEPTH_MAX = 32;

/** Returns the ids in ascending order of their keys, and leaves the argument unchanged. */
export function sortIdsByKey(entries: KeySource, ids: Uint32Array): Uint32Array {
  if (isSorted(entries, ids)) return ids.slice();
  const rows = new Uint32Array(ROW_LENGTH * ids.length);
  for (let i = 0; i < ids.length; i++) rows[ROW_LENGTH * i + ID] = ids[i]!;
  new Sorter(entries, rows).sort(0, rows.length, 0, 0);
  return extractIds(rows, 0, rows.length);
}

/** A bulk load writes its keys in order. With random keys, this ends after a few comparisons. */
function isSorted(entries: KeySource, ids: Uint32Array): boolean {
  for (let i = 1; i < ids.length; i++) {
    if (entries.compareEntries(ids[i - 1]!, ids[i]!) > 0) return false;
  }
  return true;
}

function extractIds(rows: Uint32Array, from: number, end: number): Uint32Array {
  const ids = new Uint32Array((end - from) / ROW_LENGTH);
  for (let i = 0; i < ids.length; i++) ids[i] = rows[from + ROW_LENGTH * i + ID]!;
  return ids;
}

/**
 * Ranges are offsets in `rows`. Each hot loop has its own method, so V8 optimises it separately.
 */
class Sorter {
  readonly #entries: KeySource;
  readonly #rows: Uint32Array;
  readonly #scratch: Uint32Array;
  readonly #bucketStarts = new Int32Array(2 ** DIGIT_BITS.many + 1);

  constructor(entries: KeySource, rows: Uint32Array) {
    this.#entries = entries;
    this.#rows = rows;
    this.#scratch = new Uint32Array(rows.length);
  }

  /** Sorts rows whose keys share their first `common` bytes. */
  sort(from: number, end: number, common: number, depth: number): void {
    const canRadixSort = end > from && depth < DEPTH_MAX;
    const start = canRadixSort ? this.#findFirstDifference(from, end, common) : undefined;
    if (start !== undefined) {
      this.#readWords(from, end, start);
      this.#sortBy(HIGH, from, end, start, depth);
      return;
    }
    const ids = extractIds(this.#rows, from, end);
    ids.sort((left, right) => this.#entries.compareEntries(left, right));
    for (let i = 0; i < ids.length; i++) this.#rows[from + ROW_LENGTH * i + ID] = ids[i]!;
  }

  /** Returns the first offset >= `common` at which keys differ; undefined if all may be equal. */
  #findFirstDifference(from: number, end: number, common: number): number | undefined {
    const rows = this.#rows;
    const entries = this.#entries;
    const first = rows[from + ID]!;
    const { length } = entries.keyView(first);
    let found = length;
    for (let row = from + ROW_LENGTH; row < end && found > common; row += ROW_LENGTH) {
      for (let at = common; at < found; at += 4) {
        const differences = entries.keyWord(first, at) ^ entries.keyWord(rows[row + ID]!, at);
        if (differences !== 0) found = Math.min(found, at + (Math.clz32(differences) >>> 3));
      }
    }
    return found < length ? found : undefined;
  }

  #readWords(from: number, end: number, start: number): void {
    const rows = this.#rows;
    for (let row = from; row < end; row += ROW_LENGTH) {
      rows[row + HIGH] = this.#entries.keyWord(rows[row + ID]!, start);
      rows[row + LOW] = this.#entries.keyWord(rows[row + ID]!, start + 4);
    }
  }

  /** Performs steps 3 and 4, sorting by `word`. The rows are equal in all preceding words. */
  #sortBy(word: number, from: number, end: number, start: number, depth: number): void {
    if (end - from < ROW_LENGTH * RADIX_ROWS_MIN) {
      this.#insertionSort(from, end);
      return;
    }
    const rows = this.#rows;
    const bits = end - from < ROW_LENGTH * MANY_ROWS ? DIGIT_BITS.few : DIGIT_BITS.many;
    let source = rows;
    let target = this.#scratch;
    for (let shift = 0; shift < 32; shift += bits) {
      const digit = { word, shift, mask: 2 ** bits - 1 };
      this.#countBuckets(source, from, end, digit);
      this.#distribute(source, target, from, end, digit);
      [source, target] = [target, source];
    }
    if (source !== rows) rows.set(source.subarray(from, end), from);
    for (let first = from, runEnd = from; first < end; first = runEnd) {
      while (runEnd < end && rows[runEnd + word] === rows[first + word]) runEnd += ROW_LENGTH;
      if (runEnd - first === ROW_LENGTH) continue;
      if (word === HIGH || runEnd - first < ROW_LENGTH * RADIX_ROWS_MIN) {
        this.#sortBy(LOW, first, runEnd, start, depth);
      } else this.sort(first, runEnd, start + 8, depth + 1);
    }
  }

  /** Computes the offset at which each digit's bucket starts. */
  #countBuckets(rows: Uint32Array, from: number, end: number, { word, shift, mask }: Digit): void {
    const bucketStarts = this.#bucketStarts;
    bucketStarts.fill(0, 1, mask + 2);
    bucketStarts[0] = from;
    for (let at = from + word; at < end; at += ROW_LENGTH)
      bucketStarts[((rows[at]! >>> shift) & mask) + 1]! += ROW_LENGTH;
    for (let digit = 0; digit < mask; digit++) bucketStarts[digit + 1]! += bucketStarts[digit]!;
  }

  #distribute(rows: Uint32Array, target: Uint32Array, from: number, end: number, by: Digit): void {
    const bucketStarts = this.#bucketStarts;
    const { word, shift, mask } = by;
    for (let row = from; row < end; row += ROW_LENGTH) {
      const digit = (rows[row + word]! >>> shift) & mask;
      const at = bucketStarts[digit]!;
      bucketStarts[digit] = at + ROW_LENGTH;
      target[at + HIGH] = rows[row + HIGH]!;
      target[at + LOW] = rows[row + LOW]!;
      target[at + ID] = rows[row + ID]!;
    }
  }

  #insertionSort(from: number, end: number): void {
    const rows = this.#rows;
    for (let row = from + ROW_LENGTH; row < end; row += ROW_LENGTH) {
      const high = rows[row + HIGH]!;
      const low = rows[row + LOW]!;
      const id = rows[row + ID]!;
      let at = row;
      for (; at > from; at -= ROW_LENGTH) {
        const before = at - ROW_LENGTH;
        const order = rows[before + HIGH]! - high || rows[before + LOW]! - low;
        if ((order || this.#entries.compareEntries(rows[before + ID]!, id)) <= 0) break;
        rows[at + HIGH] = rows[before + HIGH]!;
        rows[at + LOW] = rows[before + LOW]!;
        rows[at + ID] = rows[before + ID]!;
      }
      rows[at + HIGH] = high;
      rows[at + LOW] = low;
      rows[at + ID] = id;
    }
  }
}

/** A radix digit: a bit range of one word of a row. */
interface Digit {
  readonly word: number;
  readonly shift: number;
  readonly mask: number;
}
