// Remembers key ranges in which a scan has found only deletes, so that later scans jump over them.
//
// The consumer of a queue begins each scan among the messages that it has deleted. Without this,
// it would step over each delete and the value that it hides again and again.
//
// Invariants:
//  I1. No range contains a live key. So a put removes its range, and a rollback removes all.
//  I2. The ranges are sorted and disjoint.

import { compareKeys, compareRanges } from "../../storage/keys.ts";

/** A scan steps over fewer deletes in about the time that it takes to remember them. */
const DELETES_MIN = 16;
/** Every put searches the ranges. */
const RANGES_MAX = 64;

interface EmptyRange {
  /** Inclusive. */
  readonly start: Uint8Array;
  /** Exclusive. */
  readonly end: Uint8Array;
}

export class EmptyRanges {
  readonly #ranges: EmptyRange[] = [];

  get isEmpty(): boolean {
    return this.#ranges.length === 0;
  }

  /** Returns the end of the range that contains the key, if there is one. */
  findEnd(key: Uint8Array): Uint8Array | undefined {
    const at = this.#search(key, 0, key.length);
    return this.#contains(at, key, 0, key.length) ? this.#ranges[at]!.end : undefined;
  }

  /** Notes that a scan from `start` has stepped over so many deletes to the live key `end`. */
  add(start: Uint8Array, end: Uint8Array, deletes: number): void {
    const ranges = this.#ranges;
    const first = this.#search(start, 0, start.length);
    const isKnown = this.#contains(first, start, 0, start.length);
    if (!isKnown && (deletes < DELETES_MIN || ranges.length === RANGES_MAX)) return;
    let next = first;
    while (next < ranges.length && compareKeys(ranges[next]!.start, end) < 0) next++;
    const from = isKnown ? ranges[first]!.start : new Uint8Array(start);
    ranges.splice(first, next - first, { start: from, end: new Uint8Array(end) });
  }

  /** Removes the range that contains the key, if there is one. */
  removeAt(keys: Uint8Array, start: number, length: number): void {
    const at = this.#search(keys, start, length);
    if (this.#contains(at, keys, start, length)) this.#ranges.splice(at, 1);
  }

  clear(): void {
    this.#ranges.length = 0;
  }

  /** Returns the index of the first range that ends after the key. */
  #search(keys: Uint8Array, start: number, length: number): number {
    let low = 0;
    let high = this.#ranges.length;
    while (low < high) {
      const middle = (low + high) >>> 1;
      const { end } = this.#ranges[middle]!;
      if (compareRanges(end, 0, end.length, keys, start, length) <= 0) low = middle + 1;
      else high = middle;
    }
    return low;
  }

  #contains(at: number, keys: Uint8Array, start: number, length: number): boolean {
    if (at === this.#ranges.length) return false;
    const first = this.#ranges[at]!.start;
    return compareRanges(first, 0, first.length, keys, start, length) <= 0;
  }
}
