// Checks the runs of head against the absolute limits of a metric.

import { computeSpread } from "../../../../reports/analysis/groups.ts";
import { RUNS_NEEDED_MAX } from "../../../../reports/analysis/statistics/compare.ts";
import { restoreSamples } from "../../../../reports/analysis/statistics/noise.ts";
import { evaluateLimit, INTERVAL_RUNS_MIN, listShareBounds } from "../../../limits/evaluate.ts";
import { findWorst, formatGateValue, getMetric, type MetricRuns } from "../run-set.ts";
import type { MetricPair } from "./selection.ts";

/** The fields that a limit contributes to the verdict on its metric. */
export interface LimitVerdict {
  readonly verdict: "regressed" | "insufficient" | "unchanged";
  readonly reason: string;
  readonly violation?: { readonly limit: string; readonly value: number };
  readonly isLimitMet?: true;
  readonly isIncomparable?: true;
  readonly isTooNoisy?: true;
  readonly runsNeeded?: number;
}

/** Returns undefined if the metric has no limit, or head has no run. */
export function checkLimits(pair: MetricPair, errorRate: number): LimitVerdict | undefined {
  const { limits = [], gap } = pair;
  const head = pair.limitRuns ?? pair.head;
  if (limits.length === 0 || head.values.length === 0) return undefined;
  const { count, limitsEachRun } = getMetric(head);
  const worst = limitsEachRun || count !== undefined ? findWorst(head) : undefined;
  const evidence = {
    samples: restoreSamples(head.values.entries()),
    worstRun: worst === undefined ? undefined : ([worst, worst] as const),
    obstacle: head.limitObstacle,
    alsoWithin: [...listShareBounds(head.events), ...listBadRepeats(head)],
  };
  const options = { errorRate, acceptsFewRuns: true };
  const all = limits.map((given) => ({ given, ...evaluateLimit(given, evidence, options) }));
  const { given, outcome, measured, interval, obstacle, runsNeeded } =
    all.find((each) => each.outcome === "violated") ??
    all.find((each) => each.outcome === "undecided") ??
    all[0]!;
  const format = (value: number) => formatGateValue(head.unit, value);
  const sign = `${given.side === "below" ? "<" : ">"}${given.isStrict ? "" : "="}`;
  const limit = `${sign} ${format(given.value)}`;
  if (outcome === "violated") {
    const clause = worst === undefined ? "the runs violate" : "a run violates";
    const reason = `${clause} the limit ${limit}`;
    return { verdict: "regressed", reason, violation: { limit, value: measured } };
  }
  if (gap !== undefined && pair.isLimitOnly) return { verdict: "insufficient", reason: gap };
  if (outcome === "met")
    return { verdict: "unchanged", reason: `the runs meet the limit ${limit}`, isLimitMet: true };
  if (obstacle !== undefined)
    return { verdict: "insufficient", reason: obstacle, isIncomparable: true };
  const range = [...new Set(interval.map(format))].join(" to ");
  const reason = `the limit ${limit} lies within the uncertainty of the runs (${range})`;
  const isPractical = runsNeeded !== undefined && runsNeeded < RUNS_NEEDED_MAX;
  return { verdict: "insufficient", reason, isTooNoisy: true, ...(isPractical && { runsNeeded }) };
}

/**
 * A process may print many results, which its median hides. With few runs all results count, and
 * otherwise the worst result of a typical run.
 */
function listBadRepeats({ values, worstRepeats = [] }: MetricRuns): readonly number[] {
  if (values.length < INTERVAL_RUNS_MIN || worstRepeats.length === 0) return worstRepeats;
  return [computeSpread(worstRepeats)!.median];
}
