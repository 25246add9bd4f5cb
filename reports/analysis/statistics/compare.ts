// Decides whether A is better than B. Every verdict of ringbench comes from here, except those of
// the gate, which uses rank tests. docs/concepts/statistics.md explains the method to users.
// An "entry" is one of the compared stores or configurations.
//
//  1. Each run is one sample: operations within a run are not independent.
//  2. Values are compared by their logarithms, since stores differ by factors.
//  3. The runs of one repeat were measured close together, so a comparison pairs them. That removes
//     the drift of the machine.
//  4. The interval is that of Student's t. Other entries of the experiment add degrees of freedom,
//     but outside a race they can only raise the variance of a pair (`estimateVariance`).
//  5. A value of zero has no logarithm. Such samples get Fieller's interval of the ratio of means.
//  6. A lead must also exceed what the loser's driver and its build cost it beyond the winner's.
//  7. If repeats share a store, the interval allows for an assumed difference between stores.
//  8. A lead of or over a simulated entry must also exceed the errors of the models.
//  9. The interval of a latency includes what a late load generator may have added to it.
// 10. Values that are only lower bounds can beat others that are not, but can neither lose nor tie.
//
// The method assumes that runs are independent, and that noise multiplies a value.

import { quantileOfNormal, quantileOfT } from "./distributions.ts";
import {
  areAllPositive,
  computeSampleVariance,
  computeStoreVariance,
  mean,
  type Noise,
  poolVariances,
  type Samples,
  type Variance,
} from "./noise.ts";

/**
 * The probability that any verdict in one set of comparisons is wrong, unless a command overrides
 * it.
 */
export const DEFAULT_ERROR_RATE = 0.05;
/** Entries that differ by less than this fraction are equivalent. */
export const DEFAULT_MARGIN = 0.05;

/**
 * The version of the statistical method. Stored claims and engine recommendations record it as
 * `method`; if that field is absent, the version is 1. Increase it for any change that can alter a
 * verdict. `publish` checks each verdict with the version that produced it.
 */
export const METHOD_VERSION = 5;
/** Later versions changed only recommendations, so claims and repeats are as in version 2. */
export const CLAIMS_METHOD_VERSION_MIN = 2;

export type Direction = "higher" | "lower";
export type Verdict = "better" | "worse" | "equivalent" | "inconclusive";
export type Interval = readonly [low: number, high: number];

export interface EstimateOptions {
  /** The probability that the interval misses the true value. Default: `DEFAULT_ERROR_RATE`. */
  readonly errorRate?: number;
  /**
   * The variance pooled over all entries of the experiment. By default, only the given samples are
   * used.
   */
  readonly noise?: Noise;
}

export interface CompareOptions extends EstimateOptions {
  /** Which values are better. Default: `higher`. */
  readonly better?: Direction;
  /** The equivalence margin, as a non-negative fraction. Default: `DEFAULT_MARGIN`. */
  readonly margin?: number;
  /** Whether the variance of the pair is shrunk toward `noise`. Default: false. */
  readonly isModerated?: boolean;
  /**
   * For races up to method 4: the interval is at least as wide as the pair's own variance requires
   * for this error rate. Default: no such bound.
   */
  readonly unpooledErrorRate?: number;
  /**
   * The largest standard deviation of the logarithm of an entry's runs against which that bound
   * protects. With it, `noise` has all its degrees of freedom, so that a few runs can decide.
   */
  readonly deviationMax?: number | undefined;
}

export interface Comparison {
  /**
   * `better` and `worse`: the interval excludes 1, and the ratio is outside the margin.
   * `equivalent`: the entire interval is within the margin. `inconclusive`: anything else.
   */
  readonly verdict: Verdict;
  /** A / B. It is NaN without a common repeat, and infinite if only B is always zero. */
  readonly ratio: number;
  /**
   * The confidence interval of the ratio. It is [0, Infinity] with fewer than two pairs of runs.
   */
  readonly interval: Interval;
  /** The ratio of the medians that tables show; only set by `rankGroups`, and if it is far off. */
  readonly medianRatio?: number | undefined;
  /** The number of repeats that both entries have. */
  readonly runs: number;
  /**
   * The number of runs per entry that would probably decide an inconclusive comparison, at most
   * `RUNS_NEEDED_MAX`. It is absent with fewer than two pairs of runs.
   */
  readonly runsNeeded?: number;
  /** The verdict is `inconclusive` because the overhead of a driver can explain the lead. */
  readonly isWithinOverhead?: true;
  /** The verdict is `inconclusive` because the error of a simulation can explain the difference. */
  readonly isWithinModelError?: true;
  /** The verdict is `inconclusive` because the rate of one side is only a lower bound. */
  readonly isHeldUp?: true;
}

/** With this many degrees of freedom, Student's t is the normal distribution. */
const KNOWN_VARIANCE = 1000;
const UNBOUNDED: Interval = [0, Number.POSITIVE_INFINITY];

export function compare(a: Samples, b: Samples, options: CompareOptions = {}): Comparison {
  const comparison = allowForLateness(compareRuns(a, b, options), a, b, options);
  const { ratio, interval, runs } = comparison;
  const [ahead, behind] = ratio > 1 ? [a, b] : [b, a];
  if (behind.isLowerBound || (ahead.isLowerBound && comparison.verdict === "equivalent"))
    return { verdict: "inconclusive", ratio, interval, runs, isHeldUp: true };
  const [low, high] = allowForModelError([ratio, ratio], a, b);
  const isWithin = low < high && low <= 1 && high >= 1;
  if (!isWithin) return comparison;
  return { verdict: "inconclusive", ratio, interval, runs, isWithinModelError: true };
}

function allowForLateness(
  comparison: Comparison,
  { latenessFactor: factorA = 1 }: Samples,
  { latenessFactor: factorB = 1 }: Samples,
  { better = "higher", margin = DEFAULT_MARGIN }: CompareOptions,
): Comparison {
  if (factorA * factorB === 1 || comparison.runs < 2) return comparison;
  const { verdict, ratio, runs } = comparison;
  const interval: Interval = [comparison.interval[0] / factorA, comparison.interval[1] * factorB];
  if (classify(ratio, interval, better, margin) === verdict) return { ...comparison, interval };
  // More runs do not reduce this part of the interval.
  return { verdict: "inconclusive", ratio, interval, runs, runsNeeded: RUNS_NEEDED_MAX };
}

function compareRuns(a: Samples, b: Samples, options: CompareOptions): Comparison {
  const { better = "higher", errorRate = DEFAULT_ERROR_RATE, margin = DEFAULT_MARGIN } = options;
  const { unpooledErrorRate, deviationMax } = options;
  const { repeats, left, right } = pairRuns(a, b);
  const runs = repeats.length;
  const hasZero = !areAllPositive(left) || !areAllPositive(right);
  // With zeros, relative differences replace the logarithms when estimating the number of runs
  // needed.
  const scale = (mean(left) + mean(right)) / 2 || 1;
  const logs = left.map((value, i) => {
    return hasZero ? (value - right[i]!) / scale : Math.log(value / right[i]!);
  });
  const ratio = hasZero ? divide(mean(left), mean(right)) : Math.exp(mean(logs));
  if (runs < 2 || (hasZero && Math.min(...left, ...right) < 0))
    return { verdict: "inconclusive", ratio, interval: UNBOUNDED, runs };
  const pooled = hasZero ? undefined : options.noise?.pairedDifference;
  const estimate = options.isModerated
    ? moderateVariance(logs, pooled)
    : estimateVariance(logs, pooled, deviationMax !== undefined);
  const storeVariance = computeStoreVariance(a, repeats) + computeStoreVariance(b, repeats);
  const computeHalfWidth = ({ variance, degreesOfFreedom }: Variance, rate: number) => {
    const byRuns = quantileOfT(rate, degreesOfFreedom) * Math.sqrt(variance / runs);
    if (storeVariance === 0) return Math.exp(byRuns);
    return Math.exp(Math.hypot(byRuns, quantileOfNormal(rate) * Math.sqrt(storeVariance)));
  };
  const worst = deviationMax && { variance: deviationMax ** 2, degreesOfFreedom: KNOWN_VARIANCE };
  const bounds = [computeSampleVariance(logs), ...(worst ? [worst] : [])].map((variance) => {
    return unpooledErrorRate ? computeHalfWidth(variance, unpooledErrorRate) : 1;
  });
  const halfWidth = Math.max(computeHalfWidth(estimate, errorRate), Math.min(...bounds));
  const interval: Interval = hasZero
    ? findFiellerInterval(left, right, errorRate)
    : [ratio / halfWidth, ratio * halfWidth];
  const verdict = classify(ratio, interval, better, margin);
  const widened = allowForModelError(allowForOverhead(interval, a, b, better), a, b);
  if (verdict === "equivalent" && classify(ratio, widened, better, margin) !== verdict) {
    return { verdict: "inconclusive", ratio, interval, runs, isWithinOverhead: true };
  }
  const [ahead, behind] = ratio > 1 === (better === "higher") ? [a, b] : [b, a];
  const [shrunk, grown] = allowForModelError([1, 1], a, b);
  const overhead = Math.max(1, (behind.overheadFactor ?? 1) / (ahead.overheadFactor ?? 1));
  const handicap = overhead * (ratio > 1 ? 1 / shrunk : grown);
  const isExplained = handicap > 1 && widened[0] <= 1 && widened[1] >= 1;
  if (verdict === "equivalent" || (verdict !== "inconclusive" && !isExplained)) {
    return { verdict, ratio, interval, runs };
  }
  const lead = Math.exp(Math.abs(mean(logs))) / handicap;
  if (verdict !== "inconclusive" && lead <= 1) {
    return { verdict: "inconclusive", ratio, interval, runs, isWithinOverhead: true };
  }
  // More runs may share their stores too, so only the rest of the lead can be resolved.
  const storeSquare = quantileOfNormal(errorRate) ** 2 * storeVariance;
  const restSquare = Math.log(Math.max(lead, 1 + margin)) ** 2 - storeSquare;
  const runsNeeded = countRunsNeeded({
    ratio: Math.exp(Math.sqrt(Math.max(0, restSquare))),
    deviation: Math.sqrt(estimate.variance / 2),
    errorRate,
    entries: 1 + (pooled?.degreesOfFreedom ?? 0) / (runs - 1),
    runsMin: runs + 1,
  });
  return { verdict: "inconclusive", ratio, interval, runs, runsNeeded };
}

/** Returns the repeats that both entries have, and the values of each entry in them. */
function pairRuns(a: Samples, b: Samples) {
  const pairs = { repeats: [] as number[], left: [] as number[], right: [] as number[] };
  for (const repeat of a.keys()) {
    const other = b.get(repeat);
    if (other === undefined) continue;
    pairs.repeats.push(repeat);
    pairs.left.push(a.get(repeat)!);
    pairs.right.push(other);
  }
  return pairs;
}

/** Extends an interval of A / B to where it would be without the adapters of their drivers. */
export function allowForOverhead(
  [low, high]: Interval,
  a: Samples,
  b: Samples,
  better: Direction = "higher",
): Interval {
  const shift =
    ((a.overheadFactor ?? 1) / (b.overheadFactor ?? 1)) ** (better === "higher" ? 1 : -1);
  return [low * Math.min(1, shift), high * Math.max(1, shift)];
}

/** Opens an interval of A / B towards the side on which a value is only a lower bound. */
export function allowForLowerBounds([low, high]: Interval, a: Samples, b: Samples): Interval {
  return [b.isLowerBound ? 0 : low, a.isLowerBound ? Number.POSITIVE_INFINITY : high];
}

/** Extends an interval of A / B to all ratios of the ranges value × (1 ± the model's error). */
export function allowForModelError([low, high]: Interval, a: Samples, b: Samples): Interval {
  const errorA = a.modelError ?? 0;
  const errorB = b.modelError ?? 0;
  return [(low * (1 - errorA)) / (1 + errorB), (high * (1 + errorA)) / (1 - errorB)];
}

function classify(
  ratio: number,
  [low, high]: Interval,
  better: Direction,
  margin: number,
): Verdict {
  const limit = 1 + margin;
  if (low > 1 && ratio >= limit) return better === "higher" ? "better" : "worse";
  if (high < 1 && ratio <= 1 / limit) return better === "higher" ? "worse" : "better";
  return low >= 1 / limit && high <= limit ? "equivalent" : "inconclusive";
}

/**
 * Returns the confidence interval of one entry's true value, for comparison with a fixed limit. It
 * is [0, Infinity] for fewer than two runs.
 */
export function estimateInterval(samples: Samples, options: EstimateOptions = {}): Interval {
  const [low, high] = estimateMeasuredInterval(samples, options);
  return [low / (samples.latenessFactor ?? 1), high];
}

function estimateMeasuredInterval(samples: Samples, options: EstimateOptions): Interval {
  const { errorRate = DEFAULT_ERROR_RATE, noise } = options;
  const values = [...samples.values()];
  if (values.length < 2) return UNBOUNDED;
  // Rounding in log and exp could move a value that exactly equals its limit slightly past it.
  if (values.every((value) => value === values[0])) return [values[0]!, values[0]!];
  const hasZero = !areAllPositive(values);
  const scaled = hasZero ? values : values.map(Math.log);
  const { variance, degreesOfFreedom } = estimateVariance(
    scaled,
    hasZero ? undefined : noise?.singleRun,
  );
  const halfWidth = quantileOfT(errorRate, degreesOfFreedom) * Math.sqrt(variance / values.length);
  const low = mean(scaled) - halfWidth;
  const high = mean(scaled) + halfWidth;
  return hasZero ? [Math.max(low, Math.min(0, ...values)), high] : [Math.exp(low), Math.exp(high)];
}

/** Returns the interval in which one further run of the entry would lie. Values are positive. */
export function predictInterval(samples: Samples, options: EstimateOptions = {}): Interval {
  if (samples.size < 2) return UNBOUNDED;
  const [low, high] = estimateInterval(samples, options);
  // A new run differs from the mean of n runs by sqrt(n + 1) standard errors of that mean.
  const halfWidth = Math.sqrt(high / low) ** Math.sqrt(samples.size + 1);
  return [Math.sqrt(low * high) / halfWidth, Math.sqrt(low * high) * halfWidth];
}

/**
 * Estimates the variance. A few runs give a poor estimate, so it is averaged with the variance
 * pooled over the experiment, which doubles the degrees of freedom. Pooling never lowers the
 * variance: with the pooled variance alone, one store that varies five times as much as six others
 * would make false winners nine times as frequent.
 *
 * @param isGuarded whether the caller bounds the errors of such a store in another way
 */
function estimateVariance(
  values: readonly number[],
  pooled: Variance | undefined,
  isGuarded = false,
): Variance {
  const sample = computeSampleVariance(values);
  if (pooled === undefined || pooled.degreesOfFreedom <= sample.degreesOfFreedom) return sample;
  if (isGuarded) return { ...pooled, variance: Math.max(sample.variance, pooled.variance) };
  return {
    variance: Math.max(sample.variance, (sample.variance + pooled.variance) / 2),
    degreesOfFreedom: limitDegreesOfFreedom(pooled.degreesOfFreedom, values.length),
  };
}

/**
 * The prior has at most so many degrees of freedom, and this multiple of the pooled variance. In
 * simulated races (test/calibration/race.test.ts), a heavier or a smaller one let an entry with
 * five times the noise of the others raise the error rate above 2.5 %.
 */
const PRIOR = { degreesOfFreedom: 3, varianceFactor: 1.3 };

/**
 * Shrinks the variance toward the pooled one, as in the moderated t-test of G. K. Smyth, "Linear
 * Models and Empirical Bayes Methods for Assessing Differential Expression in Microarray
 * Experiments", 2004. A few entries are too few to estimate the weight of the prior.
 */
function moderateVariance(values: readonly number[], pooled: Variance | undefined): Variance {
  const sample = computeSampleVariance(values);
  const others = (pooled?.degreesOfFreedom ?? 0) - sample.degreesOfFreedom;
  if (pooled === undefined || others <= 0) return sample;
  const variance = PRIOR.varianceFactor * pooled.variance;
  const degreesOfFreedom = Math.min(PRIOR.degreesOfFreedom, others);
  return poolVariances([sample, { variance, degreesOfFreedom }]);
}

function limitDegreesOfFreedom(pooled: number, runs: number): number {
  return Math.max(runs - 1, Math.min(Math.floor(pooled), 2 * runs - 1));
}

/**
 * The ratios r for which a paired t-test does not reject a = r * b (E. C. Fieller, "Some Problems
 * in Interval Estimation", 1954). They are the solutions of a quadratic inequality.
 */
function findFiellerInterval(a: number[], b: number[], errorRate: number): Interval {
  const meanA = mean(a);
  const meanB = mean(b);
  if (meanA === 0 && meanB === 0) return [1, 1];
  const scale = quantileOfT(errorRate, a.length - 1) ** 2 / a.length / (a.length - 1);
  const sum = (x: number[], y: number[]) => {
    const meanX = mean(x);
    const meanY = mean(y);
    return x.reduce((total, value, i) => total + (value - meanX) * (y[i]! - meanY), 0);
  };
  const square = meanB ** 2 - scale * sum(b, b);
  const linear = meanA * meanB - scale * sum(a, b);
  const constant = meanA ** 2 - scale * sum(a, a);
  const root = Math.sqrt(Math.max(0, linear ** 2 - square * constant));
  // Each bound exists only if the mean in its denominator differs significantly from zero.
  return [
    constant > 0 ? constant / Math.max(0, linear + root) : 0,
    square > 0 ? Math.max(0, linear + root) / square : Number.POSITIVE_INFINITY,
  ];
}

/** More runs than this are not a practical answer: the runs should be longer instead. */
export const RUNS_NEEDED_MAX = 100;

interface PlannedComparison {
  /** The true ratio to detect, above 1. */
  readonly ratio: number;
  /** The standard deviation of the logarithm of one run; 0.05 is about 5 %. */
  readonly deviation: number;
  readonly errorRate: number;
  /** The number of entries whose variance is pooled. Default: 2. */
  readonly entries?: number;
  /** The statistical power: the probability of detecting the ratio. Default: 0.8. */
  readonly power?: number;
  /** The inclusive bounds of the result. Defaults: 2 and `RUNS_NEEDED_MAX`. */
  readonly runsMin?: number;
  readonly runsMax?: number;
}

/** Returns the number of runs per entry that `compare` needs to detect the given true ratio. */
export function countRunsNeeded(planned: PlannedComparison): number {
  const { ratio, deviation, errorRate, entries = 2, power = 0.8 } = planned;
  const { runsMin = 2, runsMax = RUNS_NEEDED_MAX } = planned;
  const powerQuantile = quantileOfNormal(2 * (1 - power));
  // Each further run lowers the smallest detectable ratio, so a binary search finds the count.
  let low = runsMin;
  let high = runsMax;
  while (low < high) {
    const runs = Math.floor((low + high) / 2);
    const degreesOfFreedom = limitDegreesOfFreedom((entries - 1) * (runs - 1), runs);
    const standardErrors = quantileOfT(errorRate, degreesOfFreedom) + powerQuantile;
    if (standardErrors * deviation * Math.sqrt(2 / runs) <= Math.log(ratio)) high = runs;
    else low = runs + 1;
  }
  return low;
}

/** Two entries that are both always zero are equal. */
function divide(a: number, b: number): number {
  return a === b ? 1 : a / b;
}
