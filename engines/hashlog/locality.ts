// Detects whether the reads that miss the cache repeat often enough for caching to pay off. Reads
// without locality would only pay for the insertions, above all in their p99.
//
// The detector keeps a small sample of the keys that have missed. If the misses are spread over H
// keys, one in H / `SAMPLE_SIZE` is in the sample. A score rises with each such repeat, and falls
// with each other miss, so that it grows if the cache could hold a quarter of the H values.

/** Caching pays off if the values that are read take at most this many times the cache. */
export const READ_SET_FACTOR_MAX = 4;

const SAMPLE_BITS = 6;
const SAMPLE_SIZE = 2 ** SAMPLE_BITS;
/** One in this many misses enters the sample. It is prime, so that loops cannot evade it. */
const SAMPLE_INTERVAL = 31;
/** The memory of a cached value besides the value itself, with a typical key. */
const VALUE_OVERHEAD_BYTES = 64;
/** The score counts repeats. Chance alone hardly ever raises it to the threshold. */
const SCORE_THRESHOLD = 12;
const SCORE_MAX = 2 * SCORE_THRESHOLD;

export class LocalityDetector {
  readonly #budgetBytes: number;
  /** The ids of the sampled keys. */
  readonly #sample = new Uint32Array(SAMPLE_SIZE);
  #missesUntilSample = 0;
  #missesSinceRepeat = 0;
  #score = 0;

  constructor(budgetBytes: number) {
    this.#budgetBytes = budgetBytes;
  }

  get isDetected(): boolean {
    return this.#score >= SCORE_THRESHOLD;
  }

  /** Returns whether this key has missed before, and such repeats are frequent. */
  countMiss(id: number, valueLength: number): boolean {
    const slot = Math.imul(id, 0x9e3779b1) >>> (32 - SAMPLE_BITS);
    if (this.#sample[slot] === id) return this.#countRepeat(valueLength);
    this.#missesSinceRepeat++;
    if (this.#missesUntilSample-- === 0) {
      this.#missesUntilSample = SAMPLE_INTERVAL - 1;
      this.#sample[slot] = id;
    }
    return false;
  }

  #countRepeat(valueLength: number): boolean {
    const capacity = this.#budgetBytes / (valueLength + VALUE_OVERHEAD_BYTES);
    const missesPerRepeatMax = (READ_SET_FACTOR_MAX * capacity) / SAMPLE_SIZE;
    const score = this.#score - this.#missesSinceRepeat / (1 + missesPerRepeatMax);
    this.#score = Math.min(SCORE_MAX, Math.max(0, score) + 1);
    this.#missesSinceRepeat = 0;
    return this.isDetected;
  }
}
