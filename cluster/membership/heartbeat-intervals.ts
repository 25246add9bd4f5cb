// The intervals between heartbeats: mean, variance, and the probability of a longer one.

/** A sliding window of the last `capacity` intervals. */
export class IntervalWindow {
  readonly #capacity: number;
  readonly #intervals: number[] = [];
  /** The index that the next interval replaces, once the window is full. */
  #nextIndex = 0;
  #sum = 0;
  #sumOfSquares = 0;

  /** @param capacity at least 1 */
  constructor(capacity: number) {
    this.#capacity = capacity;
  }

  get length(): number {
    return this.#intervals.length;
  }

  add(interval: number): void {
    if (this.#intervals.length === this.#capacity) {
      const oldest = this.#intervals[this.#nextIndex]!;
      this.#sum -= oldest;
      this.#sumOfSquares -= oldest * oldest;
    }
    this.#intervals[this.#nextIndex] = interval;
    this.#nextIndex = (this.#nextIndex + 1) % this.#capacity;
    this.#sum += interval;
    this.#sumOfSquares += interval * interval;
  }

  /** NaN without intervals. */
  get mean(): number {
    return this.#sum / this.#intervals.length;
  }

  /** The population variance. */
  get variance(): number {
    const { mean } = this;
    return Math.max(0, this.#sumOfSquares / this.#intervals.length - mean * mean);
  }
}

/**
 * -log10 of the probability that a normally distributed interval is longer than `elapsed`. A
 * logistic curve approximates the integral with an error below 0.0002 (Bowling, Khasawneh,
 * Kaewkuekool, Cho, "A logistic approximation to the cumulative normal distribution", 2009).
 */
export function computeNormalPhi(elapsed: number, mean: number, deviation: number): number {
  const y = (elapsed - mean) / deviation;
  const e = Math.exp(-y * (1.5976 + 0.070566 * y * y));
  // The two forms are equivalent; each is accurate in the range where the other loses precision.
  return -Math.log10(elapsed > mean ? e / (1 + e) : 1 - 1 / (1 + e));
}
