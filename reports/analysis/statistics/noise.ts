// Estimates how much a metric varies between runs with equal settings, pooled over all entries (the
// compared configurations) of an experiment. With this estimate, `compare` needs fewer runs.

import { sum } from "../../sum.ts";

/** The values of one metric for one entry, keyed by repeat number. All values are finite. */
export interface Samples extends ReadonlyMap<number, number> {
  /** For a driver: how many times better the values would be without its adapter. Default: 1. */
  readonly overheadFactor?: number;
  /** How many times lower the values may be without the load generator's lateness. Default: 1. */
  readonly latenessFactor?: number;
  /** Whether the true values may be any amount higher, which is better. Default: false. */
  readonly isLowerBound?: boolean;
  /** For a simulation: the relative error of its model, 0 to below 1. Default: 0. */
  readonly modelError?: number;
  /** Absent if each repeat had a store of its own. */
  readonly loads?: Loads;
}

/** Equally loaded stores differ in speed, which the repeats on one store cannot show. */
export interface Loads {
  /** The first repeat on each store, in ascending order. */
  readonly repeats: readonly number[];
  /** The assumed standard deviation of the logarithm of a store's value; 0.05 is about 5 %. */
  readonly deviation: number;
}

/** The assumed `deviation` between stores, where too few were loaded to measure it. */
export const STORE_DEVIATION = 0.05;

export function selectRepeats(samples: Samples, isKept: (repeat: number) => boolean): Samples {
  // Spreading a map copies its own properties, and none of its entries.
  return Object.assign(new Map([...samples].filter(([repeat]) => isKept(repeat))), { ...samples });
}

/**
 * Returns the variance that the stores add to the mean of these repeats, beyond what the variance
 * between the repeats accounts for. It is 0 if each repeat had its own store.
 */
export function computeStoreVariance({ loads }: Samples, repeats: readonly number[]): number {
  if (loads === undefined) return 0;
  const stores = Map.groupBy(repeats, (repeat) => loads.repeats.findLast((at) => at <= repeat));
  const { length: n } = repeats;
  const samePairs = sum([...stores.values()], ({ length }) => length * (length - 1));
  return (loads.deviation ** 2 * samePairs) / (n * (n - 1));
}

/** Rebuilds samples that were stored without their rows. */
export function restoreSamples(
  runs: Iterable<readonly [repeat: number, value: number]>,
  overheadFactor = 1,
  modelError = 0,
): Samples {
  return Object.assign(new Map(runs), { overheadFactor }, modelError > 0 ? { modelError } : {});
}

export interface Variance {
  readonly variance: number;
  /** Zero if there are too few values to estimate the variance. */
  readonly degreesOfFreedom: number;
}

/** Run-to-run noise, as variances of the logarithms of the values. */
export interface Noise {
  /** The variance of a single run, which includes the drift of the machine's speed over time. */
  readonly singleRun: Variance;
  /**
   * The variance of the difference between two runs of the same repeat, where the drift cancels.
   */
  readonly pairedDifference: Variance;
}

/**
 * Pools the noise of all entries. Skips entries with a single value, and entries that contain a
 * zero, which has no logarithm.
 *
 * @param groups the entries, grouped so that the runs of one repeat in a group shared a machine
 */
export function poolNoise(...groups: Iterable<Samples>[]): Noise {
  const logs: { repeats: string; values: number[] }[] = [];
  for (const [group, all] of groups.entries()) {
    for (const samples of all) {
      const repeats = [...samples.keys()].sort((a, b) => a - b);
      const values = repeats.map((repeat) => samples.get(repeat)!);
      if (values.length < 2 || !areAllPositive(values)) continue;
      logs.push({ repeats: `${group}: ${repeats.join()}`, values: values.map(Math.log) });
    }
  }
  // The effect that the runs of one repeat share can only be estimated from entries of one group
  // that have the same set of repeats.
  const blocks = [...Map.groupBy(logs, ({ repeats }) => repeats).values()];
  const residual = poolVariances(
    blocks.map((block) => computeResidualVariance(block.map(({ values }) => values))),
  );
  return {
    singleRun: poolVariances(logs.map(({ values }) => computeSampleVariance(values))),
    pairedDifference: { ...residual, variance: 2 * residual.variance },
  };
}

export function areAllPositive(values: readonly number[]): boolean {
  return values.every((value) => value > 0);
}

/** Returns the unbiased sample variance. Requires at least two values. */
export function computeSampleVariance(values: readonly number[]): Variance {
  const average = mean(values);
  const squares = values.reduce((total, value) => total + (value - average) ** 2, 0);
  return { variance: squares / (values.length - 1), degreesOfFreedom: values.length - 1 };
}

/** Returns the variance that neither the entry nor the repeat explains, as in a two-way ANOVA. */
function computeResidualVariance(block: readonly (readonly number[])[]): Variance {
  const repeatMeans = block[0]!.map((_, repeat) => mean(block.map((values) => values[repeat]!)));
  const centred = block.map((values) => values.map((value, i) => value - repeatMeans[i]!));
  const sum = centred.reduce((total, values) => total + computeSampleVariance(values).variance, 0);
  const degreesOfFreedom = (block.length - 1) * (repeatMeans.length - 1);
  return { variance: degreesOfFreedom === 0 ? 0 : sum / (block.length - 1), degreesOfFreedom };
}

export function poolVariances(estimates: readonly Variance[]): Variance {
  const degreesOfFreedom = estimates.reduce(
    (total, estimate) => total + estimate.degreesOfFreedom,
    0,
  );
  const squares = sum(estimates, (estimate) => estimate.variance * estimate.degreesOfFreedom);
  return { variance: degreesOfFreedom === 0 ? 0 : squares / degreesOfFreedom, degreesOfFreedom };
}

export function mean(values: readonly number[]): number {
  let sum = 0;
  for (let i = 0; i < values.length; i++) sum += values[i]!;
  return sum / values.length;
}
