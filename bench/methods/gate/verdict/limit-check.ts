// Checks the runs of head against the absolute limits of a metric.

import { restoreSamples } from "../../../../reports/analysis/statistics/noise.ts";
import { evaluateLimit } from "../../../limits/evaluate.ts";
import { findWorst, formatGateValue, getMetric } from "../run-set.ts";
import type { MetricPair } from "./selection.ts";

/** The fields that a limit contributes to the verdict on its metric. */
export interface LimitVerdict {
  readonly verdict: "regressed" | "insufficient" | "unchanged";
  readonly reason: string;
  readonly violation?: { readonly limit: number; readonly value: number };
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
  };
  const all = limits.map((limit) => {
    return {
      limit: limit.value,
      ...evaluateLimit(limit, evidence, { errorRate, acceptsFewRuns: true }),
    };
  });
  const { limit, outcome, measured, interval, obstacle, runsNeeded } =
    all.find((each) => each.outcome === "violated") ??
    all.find((each) => each.outcome === "undecided") ??
    all[0]!;
  const format = (value: number) => formatGateValue(head.unit, value);
  const statistic = worst === undefined ? "the median" : "the worst run";
  if (outcome === "violated") {
    const reason = `${statistic} violates the limit of ${format(limit)}`;
    return { verdict: "regressed", reason, violation: { limit, value: measured } };
  }
  if (gap !== undefined && pair.isLimitOnly) return { verdict: "insufficient", reason: gap };
  if (outcome === "met") {
    const reason = `${statistic} is within the limit of ${format(limit)}`;
    return { verdict: "unchanged", reason, isLimitMet: true };
  }
  if (obstacle !== undefined)
    return { verdict: "insufficient", reason: obstacle, isIncomparable: true };
  const range = interval.map(format).join(" to ");
  const reason = `the runs allow any value from ${range}, and the limit is ${format(limit)}`;
  return { verdict: "insufficient", reason, isTooNoisy: true, ...(runsNeeded && { runsNeeded }) };
}
