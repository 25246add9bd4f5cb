// Decides when a read is sent to an additional replica because the first is slow, within a budget.
// These are the "hedged requests" of J. Dean and L. A. Barroso, The Tail at Scale (CACM 2013),
// known in Cassandra as speculative retry.
//
//  1. The latencies of recent requests are counted in a histogram with eight buckets per power of
//     two. The quantile is recomputed every REFRESH_SAMPLES requests.
//  2. A request that takes longer than the quantile may be hedged. Normally few requests do.
//  3. When all replicas slow down, many requests exceed the quantile, and hedges would add to the
//     load. Each request therefore earns only a fraction of a hedge, only a few hedges can be saved
//     up, and nothing is hedged if the delay would exceed DELAY_MAX_MS.
//
// Invariants:
//  I1. The number of hedges never exceeds SHARE_PERCENT percent of the recorded requests.
//  I2. The buckets count each latency in the sliding window exactly once.

import assert from "node:assert";

/**
 * The number of recent latencies that are kept. A power of two, so that an index wraps with a mask.
 */
const WINDOW = 1024;
const SAMPLES_MIN = 100;
/** The quantile is recomputed after this many latencies. */
const REFRESH_SAMPLES = 32;
/** The maximum number of hedges that can be saved up. */
const BURST = 10;
/** The maximum percentage of requests that are hedged. */
const SHARE_PERCENT = 5;
/** The latency quantile above which a request is slow. */
const QUANTILE = 0.99;
/** The minimum delay before a hedge. */
const DELAY_MIN_MS = 1;
/** If the delay would be longer than this, there is no hedge. */
const DELAY_MAX_MS = 1000;

/** A latency's bucket is given by its leading bits in units of 1/64 ms: eight per power of two. */
const UNITS_PER_MS = 64;
const BUCKET_BITS = 3;
const UNITS_MAX = 2 ** 31 - 1;
const BUCKETS = (31 - BUCKET_BITS + 1) << BUCKET_BITS;

export class HedgeBudget {
  /** A ring buffer with the bucket of each recent latency. */
  readonly #window = new Uint8Array(WINDOW);
  readonly #counts = new Uint16Array(BUCKETS);
  #recorded = 0;
  /** The number of latencies that had been recorded when the quantile was last computed. */
  #recordedAtRefresh = 0;
  #quantileMs = 0;
  /** The hedges saved up, in hundredths, so that percentages add up exactly. */
  #savedPercent = 0;

  /**
   * Returns the delay after which a request may be hedged: the quantile, overestimated by at most
   * one eighth. Returns undefined if there are too few samples, or if the delay would exceed
   * DELAY_MAX_MS.
   */
  getDelayMs(): number | undefined {
    if (this.#recorded < SAMPLES_MIN) return undefined;
    if (
      this.#recordedAtRefresh === 0 ||
      this.#recorded - this.#recordedAtRefresh >= REFRESH_SAMPLES
    ) {
      this.#quantileMs = this.#computeQuantileMs();
      this.#recordedAtRefresh = this.#recorded;
    }
    if (this.#quantileMs > DELAY_MAX_MS) return undefined;
    return Math.max(DELAY_MIN_MS, this.#quantileMs);
  }

  /** Records the latency of a request, hedged or not, once. */
  record(latencyMs: number): void {
    assert(latencyMs >= 0, "a latency must not be negative");
    const bucket = findBucket(latencyMs);
    const index = this.#recorded & (WINDOW - 1);
    if (this.#recorded >= WINDOW) {
      const oldest = this.#window[index]!;
      assert(this.#counts[oldest]! > 0, "I2: the oldest latency must have been counted");
      this.#counts[oldest]!--;
    }
    this.#window[index] = bucket;
    this.#counts[bucket]!++;
    this.#recorded++;
    this.#savedPercent = Math.min(BURST * 100, this.#savedPercent + SHARE_PERCENT);
  }

  /** Spends one hedge from the budget. Returns false if the budget has none left. */
  tryHedge(): boolean {
    if (this.#savedPercent < 100) return false;
    this.#savedPercent -= 100;
    return true;
  }

  #computeQuantileMs(): number {
    let remaining = Math.ceil(QUANTILE * Math.min(this.#recorded, WINDOW));
    let bucket = 0;
    while ((remaining -= this.#counts[bucket]!) > 0) bucket++;
    return getBucketUpperBound(bucket) / UNITS_PER_MS;
  }
}

/** Returns the bucket of a latency. Latencies beyond the last bucket are counted in that bucket. */
function findBucket(latencyMs: number): number {
  const units = Math.min(UNITS_MAX, Math.floor(latencyMs * UNITS_PER_MS));
  const shift = Math.max(0, 31 - BUCKET_BITS - Math.clz32(units));
  return (shift << BUCKET_BITS) + (units >>> shift);
}

/** Returns the upper bound of a bucket, in units of 1/64 ms. */
function getBucketUpperBound(bucket: number): number {
  const shift = Math.max(0, (bucket >>> BUCKET_BITS) - 1);
  return (bucket - (shift << BUCKET_BITS) + 1) * 2 ** shift;
}
