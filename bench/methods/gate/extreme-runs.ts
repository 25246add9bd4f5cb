// Finds the runs of head that are far slower than every run of base. Rank tests and medians ignore
// them while they are a minority, although they may take most of the time.
//
// Their number is tested as in S. Rosenbaum, "Tables for a nonparametric test of location" (1954):
// if the versions are equal, every choice of the slowest runs among all runs is equally likely.

import { getMetric, type MetricRuns, summarizeRuns } from "./run-set.ts";

export interface ExtremeRuns {
  readonly count: number;
  /** The mildest of them is worse than the median of base by this factor. */
  readonly factor: number;
  /** The two-sided p-value of the count. */
  readonly p: number;
}

/**
 * An extreme run is worse than the worst run of base by a gap. The gap equals the factor between
 * that run and the median, within these bounds, so that a long tail alone makes no run extreme.
 */
const GAP_MIN = 1.75;
const GAP_MAX = 3;
/** A busy machine stalls some runs too. They matter once they add this much to the total. */
const ADDED_FRACTION_MIN = 0.25;

/**
 * Returns undefined unless some runs of head, but not all, are extreme. Both sides need runs, and
 * all values must be positive.
 */
export function findExtremeRuns(base: MetricRuns, head: MetricRuns): ExtremeRuns | undefined {
  const { better, kind } = getMetric(base);
  if (better === undefined || kind === "outcome") return undefined;
  const median = summarizeRuns(base)!;
  const toFactor = (value: number) => (better === "lower" ? value / median : median / value);
  const worst = Math.max(...base.values.map(toFactor));
  const threshold = worst * Math.min(GAP_MAX, Math.max(GAP_MIN, worst));
  const factors = head.values.map(toFactor).filter((factor) => factor >= threshold);
  const [count, runs] = [factors.length, head.values.length];
  const added = factors.reduce((sum, factor) => sum + factor - 1, 0) / runs;
  if (count === runs || added < ADDED_FRACTION_MIN) return undefined;
  let p = 2;
  for (let i = 0; i < count; i++) p *= (runs - i) / (runs + base.values.length - i);
  return { count, factor: Math.min(...factors), p: Math.min(1, p) };
}

export function describeExtremeRuns({ count, factor }: ExtremeRuns, runs: number): string {
  const times = factor.toFixed(factor < 10 ? 1 : 0);
  const subject = `${count} of ${runs} runs of head ${count === 1 ? "is" : "are at least"}`;
  return `${subject} ${times} times as bad as the median of base, and no run of base comes close`;
}
