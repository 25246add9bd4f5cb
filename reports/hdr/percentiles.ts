// Steps through a distribution by percentile, more finely towards 100 %.

import type { Histogram } from "./histogram.ts";

export interface PercentileStep {
  /** The highest value of the cell in which the level is reached. */
  readonly value: number;
  /** The level, 0 to 100 inclusive; 100 in the last step. */
  readonly percentile: number;
  /** Number of values at or below `value`. */
  readonly totalCount: number;
}

/** The next level: each halving of the distance to 100 has the same number of ticks. */
function computeNextLevel(level: number, ticksPerHalfDistance: number): number {
  const halvings = Math.trunc(Math.log(100 / (100 - level)) / Math.log(2)) + 1;
  return level + 100 / (ticksPerHalfDistance * 2 ** halvings);
}

/**
 * Yields the same steps as HdrHistogram's PercentileIterator: level 0, then one tick at a time,
 * each at the first cell that reaches it, and finally 100 at the last cell. An empty histogram
 * yields no steps.
 *
 * @param ticksPerHalfDistance a positive integer; HdrHistogram's default is 5.
 */
export function* iteratePercentiles(
  histogram: Histogram,
  ticksPerHalfDistance = 5,
): Generator<PercentileStep, void, undefined> {
  const { counts, maxIndex, totalCount: total } = histogram;
  let level = 0;
  let totalCount = 0;
  for (let index = histogram.minIndex; index <= maxIndex; index++) {
    const count = counts[index]!;
    if (count === 0) continue;
    totalCount += count;
    const reached = (100 * totalCount) / total;
    while (level < 100 && reached >= level) {
      yield { value: histogram.layout.highestAt(index), percentile: level, totalCount };
      const next = computeNextLevel(level, ticksPerHalfDistance);
      // With more than 2^52 values, a tick is below the precision of a double, so skip to 100.
      level = next > level ? next : 100;
      if (totalCount === total) break;
    }
  }
  if (total > 0) yield { value: histogram.max, percentile: 100, totalCount: total };
}

export interface QuantilePoint {
  /** 1 / (1 - percentile / 100), the log axis of the curve: 2 at the median, 100 at 99 %. */
  readonly inverseTail: number;
  /** 0 (inclusive) to 100 (exclusive). */
  readonly percentile: number;
  readonly value: number;
}

/**
 * Computes the latency curve for a report: `ticksPerHalfDistance` points, evenly spaced on the log
 * axis, for each halving of the distance to 100 %. The last point is the largest value, at an
 * inverse tail of the total count. An empty histogram gives no points.
 *
 * @param ticksPerHalfDistance a positive integer.
 */
export function computeQuantileCurve(
  histogram: Histogram,
  ticksPerHalfDistance = 4,
): QuantilePoint[] {
  const total = histogram.totalCount;
  if (total === 0) return [];
  const inverseTails: number[] = [];
  for (let tick = 0; 2 ** (tick / ticksPerHalfDistance) < total; tick++) {
    inverseTails.push(2 ** (tick / ticksPerHalfDistance));
  }
  inverseTails.push(total);
  const percentiles = inverseTails.map((tail) => 100 * (1 - 1 / tail));
  const values = histogram.valuesAtPercentiles(percentiles);
  values[values.length - 1] = histogram.max;
  return inverseTails.map((inverseTail, i) => ({
    inverseTail,
    percentile: percentiles[i]!,
    value: values[i]!,
  }));
}
