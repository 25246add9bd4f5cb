// The latency distribution of one leg of a request (a one-way message), in milliseconds.

import assert from "node:assert";

/** A source of random numbers. */
interface UniformRandom {
  /** Draws uniformly from [0, 1). */
  nextDouble(): number;
}

/** A component of a distribution with known quantiles. */
interface LegComponent {
  /** Weight of the component; those of a leg add up to 1. */
  readonly share: number;
  /**
   * The latency in milliseconds that the fraction `tail` of the component exceeds, 0 < tail <= 1.
   */
  quantileMs(tail: number): number;
}

export interface Leg {
  /** P(latency > ms); 1 for a negative `ms`. */
  survival(ms: number): number;
  /** Draws a latency in milliseconds. */
  drawMs(random: UniformRandom): number;
  readonly parts: readonly LegComponent[];
  /** Differences of up to this many milliseconds are artefacts and count as equal; at least 0. */
  readonly slackMs: number;
}

interface MixtureParameters {
  /** Weight of the exponential component, strictly between 0 and 1. */
  readonly exponentialShare: number;
  readonly ratePerMs: number;
  /** Smallest latency of the Pareto part in milliseconds. */
  readonly scaleMs: number;
  readonly shape: number;
}

/** A mixture of an exponential and a Pareto distribution, as fitted to the published systems. */
export class MixtureLeg implements Leg {
  readonly parts: readonly LegComponent[];
  readonly slackMs = 0;
  readonly #exponentialShare: number;
  readonly #ratePerMs: number;
  readonly #scaleMs: number;
  readonly #shape: number;

  constructor(parameters: MixtureParameters) {
    const { exponentialShare, ratePerMs, scaleMs, shape } = parameters;
    assert(exponentialShare > 0 && exponentialShare < 1, "exponentialShare must be in (0, 1)");
    assert(ratePerMs > 0 && scaleMs > 0 && shape > 0, "rate, scale and shape must be positive");
    this.#exponentialShare = exponentialShare;
    this.#ratePerMs = ratePerMs;
    this.#scaleMs = scaleMs;
    this.#shape = shape;
    this.parts = [
      { share: exponentialShare, quantileMs: (tail) => this.#exponentialMs(tail) },
      { share: 1 - exponentialShare, quantileMs: (tail) => this.#paretoMs(tail) },
    ];
  }

  survival(ms: number): number {
    if (ms <= 0) return 1;
    const share = this.#exponentialShare;
    const exponential = share * Math.exp(-this.#ratePerMs * ms);
    if (ms <= this.#scaleMs) return exponential + 1 - share;
    return exponential + (1 - share) * (this.#scaleMs / ms) ** this.#shape;
  }

  drawMs(random: UniformRandom): number {
    const share = this.#exponentialShare;
    const uniform = random.nextDouble();
    // The draw selects the component; rescaled, it is again uniform over [0, 1).
    if (uniform < share) return this.#exponentialMs(1 - uniform / share);
    return this.#paretoMs(1 - (uniform - share) / (1 - share));
  }

  #exponentialMs(tail: number): number {
    return -Math.log(tail) / this.#ratePerMs;
  }

  #paretoMs(tail: number): number {
    return this.#scaleMs * tail ** (-1 / this.#shape);
  }
}

/** Equal latencies in a table are moved apart by one nanosecond, which is too small to measure. */
const MIN_GAP_MS = 1e-6;

/** Measured latencies: a table of quantiles with linear interpolation. */
export class TableLeg implements Leg {
  readonly parts: readonly LegComponent[];
  readonly slackMs: number;
  readonly #quantiles: Float64Array;
  readonly #latenciesMs: Float64Array;

  /**
   * @param quantiles strictly increasing from 0 to 1.
   * @param latenciesMs one per quantile, non-negative and non-decreasing.
   */
  constructor(quantiles: readonly number[], latenciesMs: readonly number[]) {
    const { length } = quantiles;
    assert(
      length >= 2 && length === latenciesMs.length,
      "a latency table needs at least 2 quantiles, each with a latency",
    );
    assert(quantiles[0] === 0 && quantiles[length - 1] === 1, "quantiles must range from 0 to 1");
    this.#quantiles = Float64Array.from(quantiles);
    this.#latenciesMs = Float64Array.from(latenciesMs);
    // Make the distribution continuous, so that replicas never tie and their order does not matter.
    let slackMs = 0;
    for (let row = 1; row < length; row++) {
      const minimumMs = this.#latenciesMs[row - 1]! + MIN_GAP_MS;
      if (this.#latenciesMs[row]! < minimumMs) this.#latenciesMs[row] = minimumMs;
      slackMs = Math.max(slackMs, this.#latenciesMs[row]! - latenciesMs[row]!);
    }
    this.slackMs = slackMs;
    this.parts = [{ share: 1, quantileMs: (tail) => this.#quantileMs(1 - tail) }];
  }

  survival(ms: number): number {
    const latencies = this.#latenciesMs;
    const last = latencies.length - 1;
    if (ms <= latencies[0]!) return 1;
    if (ms >= latencies[last]!) return 0;
    const row = findRowAtOrBelow(latencies, ms);
    const from = latencies[row]!;
    const fraction = (ms - from) / (latencies[row + 1]! - from);
    const quantile = this.#quantiles[row]!;
    return 1 - quantile - fraction * (this.#quantiles[row + 1]! - quantile);
  }

  drawMs(random: UniformRandom): number {
    return this.#quantileMs(random.nextDouble());
  }

  #quantileMs(quantile: number): number {
    const quantiles = this.#quantiles;
    const row = findRowAtOrBelow(quantiles, quantile);
    const from = quantiles[row]!;
    const fraction = (quantile - from) / (quantiles[row + 1]! - from);
    const latency = this.#latenciesMs[row]!;
    return latency + fraction * (this.#latenciesMs[row + 1]! - latency);
  }
}

/** Returns the index of the last row whose value is at most `value`, clamped to [0, length - 2]. */
function findRowAtOrBelow(ascending: Float64Array, value: number): number {
  let low = 0;
  let high = ascending.length - 2;
  while (low < high) {
    const middle = (low + high + 1) >>> 1;
    if (ascending[middle]! <= value) low = middle;
    else high = middle - 1;
  }
  return low;
}
