// Evaluates the rows of one scan: their order, bounds and number, the values of sampled keys, and
// that no sampled key in the range is left out.

import type { ScanChunk, ScanOptions } from "../../../engines/engine.ts";
import { compareKeys, type KeySample, type SampledKey } from "./key-sample.ts";

/** A timed scan is examined up to this row, and then only at the last row of each chunk. */
export const ROWS_MAX = 1024;

export class ScanCheck {
  readonly #sample: KeySample;
  readonly #startTime: number;
  /** Sampled keys in ascending order. */
  readonly #sorted: readonly SampledKey[];
  /** 1, or -1 for a reverse scan. */
  readonly #direction: number;
  readonly #limit: number;
  readonly #from: Uint8Array | undefined;
  readonly #below: Uint8Array | undefined;
  readonly #hasValues: boolean;
  /** The sampled keys within the bounds have the indexes from `#first` to below `#end`. */
  readonly #first: number;
  readonly #end: number;
  /** The index in `#sorted` of the next key that the scan must reach. */
  #next: number;
  #last: Uint8Array | undefined;
  #rowCount = 0;

  /** No workload sets other options than these. */
  constructor(
    sample: KeySample,
    sorted: readonly SampledKey[],
    options: Pick<ScanOptions, "gte" | "lt" | "limit" | "reverse" | "keysOnly">,
  ) {
    const { gte, lt, limit = -1, reverse = false, keysOnly = false } = options;
    this.#sample = sample;
    this.#startTime = sample.time;
    this.#sorted = sorted;
    this.#direction = reverse ? -1 : 1;
    this.#limit = limit < 0 ? Number.POSITIVE_INFINITY : limit;
    this.#from = gte && new Uint8Array(gte);
    this.#below = lt && new Uint8Array(lt);
    this.#hasValues = !keysOnly;
    this.#first = gte === undefined ? 0 : findFirst(sorted, gte);
    this.#end = lt === undefined ? sorted.length : findFirst(sorted, lt);
    this.#next = reverse ? this.#end - 1 : this.#first;
  }

  /** @param chunk undefined at the end of the scan */
  addChunk(chunk: ScanChunk | undefined, rowsMax = ROWS_MAX): void {
    if (chunk === undefined) {
      if (this.#rowCount < this.#limit) this.#advanceTo(undefined, true);
      return;
    }
    const { count } = chunk;
    const examined = Math.min(count, Math.max(0, rowsMax - this.#rowCount));
    for (let i = 0; i < examined; i++) this.#addRow(chunk, i, true);
    if (examined < count) this.#addRow(chunk, count - 1, false);
    this.skipRows(count);
  }

  /** Counts rows of which at most the last key is known. */
  skipRows(count: number, lastKey?: Uint8Array): void {
    if (lastKey !== undefined) this.#addKey(new Uint8Array(lastKey), false);
    this.#rowCount += count;
    if (this.#rowCount > this.#limit) this.#fail(`returned more than ${this.#limit} rows`);
  }

  #addRow(chunk: ScanChunk, i: number, isNext: boolean): void {
    const key = new Uint8Array(chunk.key(i));
    this.#addKey(key, isNext);
    if (this.#hasValues) this.#sample.checkRead("a scan", key, chunk.value(i), this.#startTime);
  }

  /** @param isNext whether the key directly follows the last one that was examined */
  #addKey(key: Uint8Array, isNext: boolean): void {
    if (this.#last !== undefined && this.#direction * compareKeys(key, this.#last) <= 0) {
      this.#fail("returned keys out of order, or one key twice");
    } else if (this.#from !== undefined && compareKeys(key, this.#from) < 0) {
      this.#fail(`returned a key ${this.#direction > 0 ? "before its start" : "beyond its end"}`);
    } else if (this.#below !== undefined && compareKeys(key, this.#below) >= 0) {
      this.#fail(`returned a key ${this.#direction > 0 ? "beyond its end" : "before its start"}`);
    }
    this.#last = key;
    this.#advanceTo(key, isNext);
  }

  /** Passes the sampled keys up to `key`, or all remaining ones. */
  #advanceTo(key: Uint8Array | undefined, isNext: boolean): void {
    for (; this.#next >= this.#first && this.#next < this.#end; this.#next += this.#direction) {
      const sampled = this.#sorted[this.#next]!;
      const order = key === undefined ? -1 : this.#direction * compareKeys(sampled.key, key);
      if (order > 0) return;
      if (order < 0 && isNext) this.#sample.checkOmission(sampled, this.#startTime);
    }
  }

  #fail(problem: string): void {
    this.#sample.example ??= `a scan ${problem}`;
  }
}

/** Returns the index of the first key that is not below `from`. */
function findFirst(sorted: readonly SampledKey[], from: Uint8Array): number {
  let low = 0;
  let high = sorted.length;
  while (low < high) {
    const middle = (low + high) >> 1;
    if (compareKeys(sorted[middle]!.key, from) < 0) low = middle + 1;
    else high = middle;
  }
  return low;
}
