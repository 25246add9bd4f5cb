// Chooses the one word and the one reason that all outputs for people give for a metric. The
// verdicts in JSON are coarser.

import { formatCount } from "../../../../reports/format.ts";
import type { GateVerdict } from "../../../../reports/model/commands/gate.ts";
import type { LimitOutcome } from "../../../limits/evaluate.ts";
import {
  computeRegression,
  findWorstRegression,
  type GateRules,
  getMinChange,
  hasOpenLimit,
  isBlocking,
  isInconclusive,
  isUnresolved,
  type MetricVerdict,
  needsMoreRuns,
  RESOLUTION_FACTOR,
} from "./comparison.ts";
import type { GateEvaluation } from "./evaluation.ts";

/**
 * A metric without an answer is `insufficient` if it keeps the gate from passing, and otherwise
 * `inconclusive`, so its word is the `--fail-on` at which it fails. It is `unfinished` if it would
 * have got more runs, had another metric not failed the gate. A limit has its own three words.
 */
export type MetricWord = GateVerdict | LimitOutcome | "inconclusive" | "unfinished";

export function labelMetric(metric: MetricVerdict, evaluation: GateEvaluation): MetricWord {
  const { verdict, violation, isLimitOnly } = metric;
  if (violation !== undefined) return "violated";
  if (isLimitOnly && verdict === "unchanged") return "met";
  if (isUnfinished(metric, evaluation)) return "unfinished";
  if (!isInconclusive(metric, evaluation.rules)) return verdict;
  if (hasOpenLimit(metric)) return "undecided";
  return isBlocking(metric, evaluation) ? "insufficient" : "inconclusive";
}

export function isUnfinished(metric: MetricVerdict, { verdict, rules }: GateEvaluation): boolean {
  return verdict === "regressed" && metric.hasEndedEarly === true && needsMoreRuns(metric, rules);
}

export const UNFINISHED = "not measured to the end, because another metric has failed the gate";
const TOO_NOISY =
  "no change is proven, but a slowdown of twice the minimum change is not ruled out";

/** Returns undefined if the word needs no explanation. */
export function explainMetric(
  metric: MetricVerdict,
  evaluation: GateEvaluation,
): string | undefined {
  const { reason, runsNeeded } = metric;
  if (isUnfinished(metric, evaluation)) return UNFINISHED;
  if (reason === undefined) return isUnresolved(metric, evaluation.rules) ? TOO_NOISY : undefined;
  if (runsNeeded === undefined) return reason;
  return `${reason}; about ${formatCount(runsNeeded)} runs per side are needed`;
}

/**
 * Says which flag would decide a gate that its noise keeps from passing. Returns undefined for any
 * other gate.
 *
 * @param adviseRuns says how to get this many runs of each version
 */
export function adviseOnNoise(
  { verdict, metrics, rules }: GateEvaluation,
  adviseRuns: (runs: number) => string,
): string | undefined {
  const open = metrics.filter(
    (metric) => isBlocking(metric, { metrics, rules }) && needsMoreRuns(metric, rules),
  );
  if (verdict !== "insufficient" || open.length === 0) return undefined;
  // No practical number of runs decides such a limit.
  if (open.some((metric) => hasOpenLimit(metric) && metric.runsNeeded === undefined))
    return undefined;
  const advice = adviseRuns(Math.max(...open.map((metric) => estimateRunsNeeded(metric, rules))));
  const isTooWide = (metric: MetricVerdict) =>
    isUnresolved(metric, rules) && (metric.extremeRuns ?? metric.minChange) === undefined;
  if (!open.every(isTooWide)) return advice;
  const percent = Math.ceil((100 * Math.max(...open.map(findWorstRegression))) / RESOLUTION_FACTOR);
  const tolerated = `a slowdown of up to ${RESOLUTION_FACTOR * percent} %`;
  return `${advice}; to tolerate ${tolerated} instead, pass --min-change ${percent}`;
}

/** Half of the gates would fail with just enough runs. With this many times more, a fifth do. */
const POWER_FACTOR = 2;

/** In this many times the runs, stalls either recur often enough to count, or prove rare. */
const STALL_RUNS_FACTOR = 4;

function estimateRunsNeeded(metric: MetricVerdict, rules: GateRules): number {
  const { runsNeeded, ratio, interval, head } = metric;
  const runs = head.values.length;
  if (metric.extremeRuns !== undefined) return STALL_RUNS_FACTOR * runs;
  if (runsNeeded !== undefined) return Math.max(runs + 1, runsNeeded);
  if (ratio === undefined || interval === undefined) return POWER_FACTOR * runs;
  const change = Math.log1p(computeRegression(metric, ratio));
  const halfWidth = Math.log1p(findWorstRegression(metric)) - change;
  // The interval must shrink until it either proves the slowdown, or rules out a large one.
  const bound = Math.log1p(RESOLUTION_FACTOR * getMinChange(metric, rules));
  const shrinkage = Math.max(1, halfWidth / Math.max(change, bound - change));
  return Math.ceil(POWER_FACTOR * runs * shrinkage ** 2);
}
