// Estimates the smallest slowdown that a gate can detect, from the noise between runs.

import { Random } from "../../../../workloads/random.ts";
import { getMetric, type MetricRuns } from "../run-set.ts";
import { compareMetrics, computeMinRuns, type GateRules, groupFamilies } from "./comparison.ts";
import type { MetricPair } from "./selection.ts";

const RUN_COUNTS = [6, 10, 15, 20, 30];
/** The noise cannot be estimated from fewer runs. */
export const CALIBRATION_RUNS_MIN = 8;

const BOOTSTRAP_PAIRS = 200;
const POWER = 0.95;
/** Noise added to each bootstrap sample, as a fraction of the noise between runs. */
const SMOOTHING = 0.25;
/** Largest slowdown factor that is searched; larger changes are obvious without a gate. */
const SLOWDOWN_FACTOR_MAX = 4;
const BISECTION_STEPS = 9;

export interface Calibration {
  readonly metric: MetricRuns;
  /** Coefficient of variation: the standard deviation between runs divided by their mean. */
  readonly variation: number;
  /** Smallest detectable slowdown (0.1 is 10 %) by runs per version; undefined above 300 %. */
  readonly smallest: ReadonlyMap<number, number | undefined>;
}

/** Returns why the noise of these metrics cannot be estimated, or undefined if it can. */
export function explainUnusableRuns(pairs: readonly MetricPair[]): string | undefined {
  const metrics = pairs.map(({ base }) => base);
  const metricWithZero = metrics.find(({ values }) => values.some((value) => value <= 0));
  if (metricWithZero !== undefined) {
    const problem = "is 0 in some runs, so its relative noise is undefined";
    return `${metricWithZero.name} ${problem}: exclude it with --metrics`;
  }
  const fewest = metrics.length === 0 ? 0 : Math.min(...metrics.map(({ values }) => values.length));
  if (fewest >= CALIBRATION_RUNS_MIN) return undefined;
  return `too few runs: at least ${CALIBRATION_RUNS_MIN} are required, got ${fewest}`;
}

/**
 * Estimates the sensitivity of a gate on this machine from runs of one version.
 *
 * Steps, for each metric and number of runs:
 *  1. Draw two sets from the runs, with replacement and a little noise, as runs never repeat
 *     exactly (a smoothed bootstrap; Silverman, 1986).
 *  2. Slow one set down, and evaluate the pair as the gate would.
 *  3. The result is the smallest slowdown found in 19 of 20 such pairs. A binary search uses the
 *     same draws at each step, which makes the detection rate monotonic.
 *
 * @param pairs the metrics of one version, which are evaluated together as in a gate
 */
export function calibrate(pairs: readonly MetricPair[], rules: GateRules) {
  // Metrics that the gate would check only against a fixed limit are calibrated too.
  const metrics = pairs.map(({ isLimitOnly: _, ...pair }) => pair);
  // Bonferroni correction: a family is a set of metrics that share one false alarm rate.
  const families = groupFamilies(metrics, rules);
  const getCorrection = ({ family }: MetricPair) => families.get(family)?.correction ?? 1;
  const alpha = rules.alpha / getCorrection(metrics[0]!);
  const counts = RUN_COUNTS.filter((runs) => runs >= computeMinRuns(alpha));
  const random = new Random(1);
  const found = metrics.map((metricPair): Calibration => {
    const metric = metricPair.base;
    const familySize = getCorrection(metricPair);
    const stream = random.split(metric.name);
    const smallest = counts.map((runs) => {
      const samples = drawPairs(metric, runs, stream);
      return [runs, findSmallestSlowdown(metric, samples, familySize, rules)] as const;
    });
    return { metric, variation: computeVariation(metric.values), smallest: new Map(smallest) };
  });
  return { found, counts };
}

type Pair = readonly [base: readonly number[], head: readonly number[]];

/** Draws pairs of bootstrap samples (step 1 in the comment of `calibrate`). */
function drawPairs({ values }: MetricRuns, runs: number, random: Random): Pair[] {
  const spread = SMOOTHING * computeVariation(values);
  const draw = () =>
    Array.from({ length: runs }, () => {
      const value = values[Math.floor(random.nextDouble() * values.length)]!;
      return value * Math.exp(spread * (2 * random.nextDouble() - 1) * Math.sqrt(3));
    });
  return Array.from({ length: BOOTSTRAP_PAIRS }, () => [draw(), draw()] as const);
}

/** Searches for the smallest slowdown that is reliably detected (steps 2 and 3 of `calibrate`). */
function findSmallestSlowdown(
  metric: MetricRuns,
  pairs: readonly Pair[],
  familySize: number,
  rules: GateRules,
): number | undefined {
  // The gate's other metrics do not change; they only use up their share of alpha (Bonferroni).
  const alpha = rules.alpha / familySize;
  const isReliable = (factor: number): boolean => {
    const slower = getMetric(metric).better === "higher" ? 1 / factor : factor;
    const detected = pairs.filter(([base, head]) => {
      const after = head.map((value) => value * slower);
      const pair: MetricPair = {
        name: metric.name,
        base: { ...metric, values: base },
        head: { ...metric, values: after },
      };
      return compareMetrics([pair], { ...rules, alpha })[0]!.verdict === "regressed";
    });
    return detected.length >= POWER * pairs.length;
  };
  if (!isReliable(SLOWDOWN_FACTOR_MAX)) return undefined;
  let low = 0;
  let high = Math.log(SLOWDOWN_FACTOR_MAX);
  for (let step = 0; step < BISECTION_STEPS; step++) {
    const middle = (low + high) / 2;
    if (isReliable(Math.exp(middle))) high = middle;
    else low = middle;
  }
  return Math.exp(high) - 1;
}

function computeVariation(values: readonly number[]): number {
  const mean = values.reduce((sum, value) => sum + value, 0) / values.length;
  const squares = values.reduce((sum, value) => sum + (value - mean) ** 2, 0);
  return Math.sqrt(squares / (values.length - 1)) / mean;
}
