// Evaluates every absolute limit: those of `--need`, `--metrics`, `quorum`, `claims` and `gate`.
//
//  1. A limit is met if the whole confidence interval of the runs is within it, violated if the
//     whole interval is outside, and undecided otherwise. The interval includes the median and the
//     mean, so that neither a few good nor a few very bad runs are ignored.
//  2. An upper limit on a maximum or on failures applies to each run, so one run can violate it.
//  3. A limit of zero is decided by what was observed, because no interval can prove a zero.
//  4. A latency may be far too low if a run had too few operations for its percentile, or missed
//     its rate. Such runs can violate an upper limit, but cannot meet it.
//  5. A limit on a latency applies to the clients of each data centre.

import { sum } from "../../engines/sum.ts";
import { computeSpread } from "../../reports/analysis/groups.ts";
import { readInSlowestCentre } from "../../reports/analysis/metrics/centres.ts";
import { HELD_UP } from "../../reports/analysis/metrics/held-up.ts";
import { computeFloor } from "../../reports/analysis/metrics/late-generator.ts";
import type { EventCount, Metric } from "../../reports/analysis/metrics/metric.ts";
import { readSamples } from "../../reports/analysis/metrics/metrics.ts";
import { findBacklogProblem, isOverloaded } from "../../reports/analysis/overload.ts";
import {
  countRunsNeeded,
  DEFAULT_ERROR_RATE,
  type EstimateOptions,
  estimateInterval,
  type Interval,
} from "../../reports/analysis/statistics/compare.ts";
import {
  areAllPositive,
  computeSampleVariance,
  mean,
  type Samples,
} from "../../reports/analysis/statistics/noise.ts";
import { geometricMean } from "../../reports/analysis/statistics/ranking.ts";
import { formatCount } from "../../reports/format.ts";
import type { Row } from "../../reports/model/result.ts";
import { computeWilsonInterval } from "../staleness/confidence.ts";

export interface Limit {
  readonly side: "below" | "above";
  /** In the unit of the metric. */
  readonly value: number;
  /** Whether a value equal to the limit violates it. */
  readonly isStrict: boolean;
}

export type LimitOutcome = "met" | "violated" | "undecided";

/** The values of one metric in the runs of one configuration, and the doubts about them. */
export interface LimitEvidence {
  /** At least one. */
  readonly samples: Samples;
  /** For rule 2: the range in which the value of the worst run lies. */
  readonly worstRun?: Interval | undefined;
  /** Further values that must be within the limit, because the runs' median would hide them. */
  readonly alsoWithin?: readonly number[];
  /** For rule 4: why the true value may be higher. */
  readonly obstacle?: string | undefined;
}

export interface LimitOptions extends EstimateOptions {
  /**
   * Whether one or two runs count as they are, although they cannot show their noise. That suits a
   * gate, which has only the runs that it was given. A claim or a recommendation needs an interval.
   */
  readonly acceptsFewRuns?: boolean;
}

export interface LimitEstimate {
  /** The median, or the worst run under rule 2. */
  readonly measured: number;
  readonly interval: Interval;
}

export interface EvaluatedLimit extends LimitEstimate {
  readonly outcome: LimitOutcome;
  /** Why the limit is undecided, if more runs cannot decide it. */
  readonly obstacle?: string;
  /** About how many runs would decide the limit, if noise is what leaves it undecided. */
  readonly runsNeeded?: number | undefined;
}

export function evaluateLimit(
  limit: Limit,
  evidence: LimitEvidence,
  options: LimitOptions = {},
): EvaluatedLimit {
  const { samples, worstRun, obstacle, alsoWithin = [] } = evidence;
  const values = [...samples.values()];
  const { median } = computeSpread(values)!;
  const required = [...alsoWithin, median, computeCautiousMean(samples, limit.side)];
  const highest = worstRun?.[1] ?? Math.max(...values);
  const isZero = limit.side === "below" && limit.value === 0;
  const estimate: LimitEstimate = isZero
    ? { measured: highest, interval: [highest, highest] }
    : estimateForLimit({ ...evidence, alsoWithin: required }, options);
  const doubt = samples.isLowerBound ? HELD_UP : obstacle;
  const outcome = decideLimit(limit, allowForObstacle(estimate.interval, doubt));
  if (outcome !== "undecided") return { ...estimate, outcome };
  if (doubt !== undefined) return { ...estimate, outcome, obstacle: doubt };
  // If these values lie on both sides of the limit, more runs of the same kind never decide it.
  const isSplit = new Set(required.map((value) => isWithin(limit, value))).size > 1;
  return {
    ...estimate,
    outcome,
    runsNeeded: isSplit ? undefined : countRunsToDecide(values, limit),
  };
}

/** Returns the mean that bad runs move most: for a rate, that of the times per operation. */
export function computeCautiousMean(samples: Samples, side: Limit["side"]): number {
  const values = [...samples.values()];
  if (side === "below" || !areAllPositive(values)) return mean(values);
  return 1 / mean(values.map((value) => 1 / value));
}

/** With fewer runs, Student's t makes an interval too wide to decide any realistic limit. */
export const INTERVAL_RUNS_MIN = 3;

/** The interval includes the measured value, so that no table contradicts a verdict. */
export function estimateForLimit(evidence: LimitEvidence, options: LimitOptions): LimitEstimate {
  const { samples, worstRun, alsoWithin = [] } = evidence;
  const { min, median, max } = computeSpread([...samples.values()])!;
  const isAsIs = options.acceptsFewRuns && samples.size < INTERVAL_RUNS_MIN;
  const [low, high] = isAsIs ? [min, max] : estimateInterval(samples, options);
  const values = [low, high, median, ...alsoWithin];
  if (worstRun === undefined) {
    return { measured: median, interval: [Math.min(...values), Math.max(...values)] };
  }
  return { measured: worstRun[1], interval: [worstRun[0], Math.max(worstRun[1], ...values)] };
}

export function allowForObstacle([low, high]: Interval, obstacle: string | undefined): Interval {
  return [low, obstacle === undefined ? high : Number.POSITIVE_INFINITY];
}

export function decideLimit(limit: Limit, [low, high]: Interval): LimitOutcome {
  const [best, worst] = limit.side === "below" ? [low, high] : [high, low];
  if (!isWithin(limit, best)) return "violated";
  return isWithin(limit, worst) ? "met" : "undecided";
}

/** Intervals are computed with logarithms, whose rounding must not move a value past its limit. */
const ROUNDING_TOLERANCE = 1e-12;

function isWithin({ side, value: bound, isStrict }: Limit, value: number): boolean {
  if (value === bound || Math.abs(value / bound - 1) < ROUNDING_TOLERANCE) return !isStrict;
  return side === "below" ? value < bound : value > bound;
}

function countRunsToDecide(values: readonly number[], limit: Limit): number | undefined {
  if (values.length < 2 || !areAllPositive([...values, limit.value])) return undefined;
  const ratio = geometricMean(values) / limit.value;
  return countRunsNeeded({
    ratio: Math.max(ratio, 1 / ratio),
    // The limit is a constant, so the difference has half the variance of a two-engine comparison.
    deviation: Math.sqrt(computeSampleVariance(values.map(Math.log)).variance / 2),
    errorRate: DEFAULT_ERROR_RATE,
    runsMin: values.length + 1,
  });
}

/** @param isUpper whether the limit is only an upper one */
export function readEvidence(
  rows: readonly Row[],
  metric: Metric,
  isUpper: boolean,
): LimitEvidence {
  const samples = readSamples(rows, { ...metric, read: (row) => readInSlowestCentre(row, metric) });
  const obstacle = findRowObstacle(rows, metric);
  const alsoWithin = listShareBounds(countEvents(rows, metric));
  if (!metric.limitsEachRun || !isUpper) return { samples, obstacle, alsoWithin };
  const floors = rows.map((row) => computeFloor(row, metric, metric.read(row) ?? 0));
  return { samples, obstacle, worstRun: [Math.max(...floors), Math.max(...samples.values())] };
}

/** Returns undefined unless the metric is the share of some event among the operations. */
export function countEvents(rows: readonly Row[], metric: Metric): EventCount | undefined {
  return metric.unit === "share" ? sumEvents(rows.map((row) => metric.count?.(row))) : undefined;
}

export function sumEvents(runs: readonly (EventCount | undefined)[]): EventCount | undefined {
  const known = runs.filter((run) => run !== undefined);
  if (known.length === 0) return undefined;
  return { count: sum(known, ({ count }) => count), total: sum(known, ({ total }) => total) };
}

/** Runs that all have 0 % agree perfectly, although a few operations cannot prove a small share. */
export function listShareBounds(events: EventCount | undefined): number[] {
  return events === undefined ? [] : computeWilsonInterval(events.count, events.total);
}

export function findRowObstacle(rows: readonly Row[], metric: Metric): string | undefined {
  if (metric.kind !== "latency") return undefined;
  const obstacles = rows.map((row) => {
    const hasMissedRate = isOverloaded(row) || findBacklogProblem(row) !== undefined;
    return findRunObstacle(metric, { operations: metric.countSamples?.(row), hasMissedRate });
  });
  return obstacles.find(Boolean);
}

/** Baselines store this text. */
export const MISSED_RATE =
  "a run missed its rate, so its latencies are not those of that load; lower the rate";

interface RunFacts {
  /** The number of latencies from which the metric was computed; undefined if it is unknown. */
  readonly operations?: number | undefined;
  readonly hasMissedRate?: boolean | undefined;
}

/** Applies rule 4 to a run of any tool. */
export function findRunObstacle(
  { name, kind, samplesMin = 0 }: Metric,
  { operations = samplesMin, hasMissedRate }: RunFacts,
): string | undefined {
  if (kind === "latency" && hasMissedRate) return MISSED_RATE;
  if (operations >= samplesMin) return undefined;
  const needed = `a limit on ${name} needs ${formatCount(samplesMin)} operations in each run`;
  return `${needed}, but one has ${formatCount(operations)}; use longer runs`;
}
