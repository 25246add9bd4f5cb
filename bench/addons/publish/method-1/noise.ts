// Computes the confidence intervals of claims by version 1 of the method. The behaviour is frozen,
// because this code only validates verdicts that were published with that version.
//
//  1. Values are compared by their logarithms, since settings change them by factors.
//  2. The runs of one repeat were measured close together, so a slowdown of the machine affects all
//     of them. A comparison of two settings pairs the runs of a repeat, which cancels that drift.
//  3. The residual variance is pooled over all settings, so that a few repeats are enough. Some
//     settings vary more than others, so the pool has only the weight of POOLED_RUNS extra runs.

import { quantileOfT } from "../../../../reports/analysis/statistics/distributions.ts";
import { mean } from "../../../../reports/analysis/statistics/noise.ts";

/** The logarithms of a metric, by repeat. */
export type Runs = ReadonlyMap<number, number>;

/** The bounds of an interval. They are equal if the value is deterministic. */
export type Interval = readonly [low: number, high: number];

interface SumOfSquares {
  readonly squares: number;
  readonly degreesOfFreedom: number;
}

export class Noise {
  readonly #paired: SumOfSquares;
  readonly #unpaired: SumOfSquares;

  /** @param all the runs of all settings */
  constructor(all: readonly Runs[]) {
    this.#unpaired = sumSquares(all.map((runs) => computeResiduals([runs])));
    // The effect of a repeat can be estimated only from settings that have the same repeats.
    const blocks = Map.groupBy(all, (runs) => [...runs.keys()].sort((a, b) => a - b).join());
    const shared = [...blocks.values()].filter((group) => group.length > 1);
    const sum = sumSquares(shared.map(computeResiduals));
    // Without such settings the effect of a repeat is unknown, so assume that there is none, which
    // gives wider intervals.
    this.#paired = sum.degreesOfFreedom > 0 ? sum : this.#unpaired;
  }

  /**
   * Returns the interval of the difference between two settings, or undefined if they have fewer
   * than two repeats in common.
   */
  estimateDifference(left: Runs, right: Runs, errorRate: number): Interval | undefined {
    const common = [...left.keys()].filter((run) => right.has(run));
    if (common.length < 2) return undefined;
    const differences = common.map((run) => left.get(run)! - right.get(run)!);
    // Both sides vary, so a difference has twice the variance of a run.
    return computeInterval(differences, { pooled: this.#paired, runs: 2, error: errorRate });
  }

  /** Returns the interval of one setting's mean, or undefined for a single run. */
  estimateMean(runs: Runs, errorRate: number): Interval | undefined {
    if (runs.size < 2) return undefined;
    return computeInterval([...runs.values()], {
      pooled: this.#unpaired,
      runs: 1,
      error: errorRate,
    });
  }
}

/**
 * A higher weight would detect smaller differences, but give more wrong verdicts for noisy
 * settings.
 */
const POOLED_RUNS = 2;

interface IntervalOptions {
  readonly pooled: SumOfSquares;
  /** The number of runs that contribute to each value: 2 for a difference, otherwise 1. */
  readonly runs: number;
  /** The probability that the interval misses the true value. */
  readonly error: number;
}

function computeInterval(
  values: readonly number[],
  { pooled, runs, error: errorRate }: IntervalOptions,
): Interval | undefined {
  if (pooled.degreesOfFreedom === 0) return undefined;
  const middle = mean(values);
  const ownDegrees = values.length - 1;
  const ownSquares = values.reduce((sum, value) => sum + (value - middle) ** 2, 0);
  const pooledSquares = (POOLED_RUNS * runs * pooled.squares) / pooled.degreesOfFreedom;
  const variance = (ownSquares + pooledSquares) / (ownDegrees + POOLED_RUNS);
  const degreesOfFreedom = Math.min(pooled.degreesOfFreedom, ownDegrees + POOLED_RUNS);
  const halfWidth = quantileOfT(errorRate, degreesOfFreedom) * Math.sqrt(variance / values.length);
  return [middle - halfWidth, middle + halfWidth];
}

/**
 * Returns the sum of squares that neither the setting nor the repeat explains. For a single
 * setting, this is the sum of squares around its mean.
 */
function computeResiduals(group: readonly Runs[]): SumOfSquares {
  const repeats = [...group[0]!.keys()];
  const isPaired = group.length > 1;
  const settingMeans = group.map((runs) => mean([...runs.values()]));
  const grandMean = mean(settingMeans);
  const repeatMeans = new Map(
    repeats.map((run) => [run, isPaired ? mean(group.map((runs) => runs.get(run)!)) : grandMean]),
  );
  let squares = 0;
  for (const [i, runs] of group.entries()) {
    for (const [run, value] of runs) {
      squares += (value - settingMeans[i]! - repeatMeans.get(run)! + grandMean) ** 2;
    }
  }
  const settings = isPaired ? group.length - 1 : 1;
  return { squares, degreesOfFreedom: settings * Math.max(0, repeats.length - 1) };
}

function sumSquares(all: readonly SumOfSquares[]): SumOfSquares {
  return {
    squares: all.reduce((sum, { squares }) => sum + squares, 0),
    degreesOfFreedom: all.reduce((sum, each) => sum + each.degreesOfFreedom, 0),
  };
}
