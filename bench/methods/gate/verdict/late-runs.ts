// Allows for runs in which the load generator was late. Their true latency lies between a floor and
// the measured value, so the versions are compared at both extremes.

import { LATE_GENERATOR } from "../../../../reports/analysis/metrics/late-generator.ts";
import type { MetricRuns } from "../run-set.ts";
import { compareMetrics, type GateRules, type MetricVerdict } from "./comparison.ts";
import type { MetricPair } from "./selection.ts";

/** Like `compareMetrics`, but a verdict that the lateness could change is `insufficient`. */
export function compareWithLateness(
  pairs: readonly MetricPair[],
  rules: GateRules,
  allBase: readonly MetricRuns[],
): MetricVerdict[] {
  const measured = compareMetrics(pairs, rules, allBase);
  if (!pairs.some(isLate)) return measured;
  const [best, worst] = (["head", "base"] as const).map((side) => {
    const lowered = pairs.map((pair) => ({ ...pair, [side]: lowerToFloors(pair[side]) }));
    return compareMetrics(lowered, rules, allBase);
  });
  return measured.map((metric, index): MetricVerdict => {
    if (!isLate(metric)) return metric;
    const low = best![index]!;
    const high = worst![index]!;
    const interval =
      low.interval && high.interval && ([low.interval[0], high.interval[1]] as const);
    // The interval says how much of a slowdown is ruled out, so only alarms and passes must agree.
    const isRegressed = ({ verdict }: MetricVerdict) => verdict === "regressed";
    if (isRegressed(low) !== isRegressed(high)) {
      const { violation: _, ...rest } = metric;
      return { ...rest, interval, verdict: "insufficient", reason: LATE_GENERATOR };
    }
    const isUnproven = metric.verdict === "improved" && high.verdict !== "improved";
    return { ...metric, interval, ...(isUnproven && { verdict: "unchanged" }) };
  });
}

function isLate({ base, head }: MetricPair): boolean {
  return (base.floors ?? head.floors) !== undefined;
}

function lowerToFloors(runs: MetricRuns): MetricRuns {
  return runs.floors ? { ...runs, values: runs.floors, worstRepeats: runs.floors } : runs;
}
