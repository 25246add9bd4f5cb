// Chooses the one word and the one reason that all outputs for people give for a metric. The
// verdicts in JSON are coarser.

import { formatCount } from "../../../../reports/format.ts";
import type { GateVerdict } from "../../../../reports/model/commands/gate.ts";
import { isUnresolved, type MetricVerdict } from "./comparison.ts";
import { type GateEvaluation, selectDecisiveMetrics } from "./evaluation.ts";

/**
 * A metric without an answer is `insufficient` if it keeps the gate from passing, and otherwise
 * `inconclusive`, so its word is the `--fail-on` at which it fails. It is `unfinished` if it would
 * have got more runs, had another metric not failed the gate.
 */
export type MetricWord = GateVerdict | "inconclusive" | "unfinished" | "violated" | "met";

export function labelMetric(metric: MetricVerdict, evaluation: GateEvaluation): MetricWord {
  const { verdict, violation, isLimitOnly, isTooNoisy } = metric;
  if (violation !== undefined) return "violated";
  if (isLimitOnly && verdict === "unchanged") return "met";
  if (isUnfinished(metric, evaluation)) return "unfinished";
  if (isUnresolved(metric, evaluation.rules)) return "inconclusive";
  if (verdict !== "insufficient" || !isTooNoisy) return verdict;
  return selectDecisiveMetrics(evaluation.metrics).includes(metric) ? verdict : "inconclusive";
}

/** A metric with a problem that more runs cannot remove, such as a gap, keeps its own reason. */
export function isUnfinished(metric: MetricVerdict, { verdict, rules }: GateEvaluation): boolean {
  if (verdict !== "regressed" || !metric.hasEndedEarly || metric.gap !== undefined) return false;
  if (metric.verdict !== "insufficient") return isUnresolved(metric, rules);
  return (metric.runsNeeded ?? metric.isTooNoisy ?? metric.extremeRuns) !== undefined;
}

export const UNFINISHED = "not measured to the end, because another metric has failed the gate";
const TOO_NOISY =
  "no change is proven, but a slowdown of twice the minimum change is not ruled out; add runs, " +
  "or use a quieter machine";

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
