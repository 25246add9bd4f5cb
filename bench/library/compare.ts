// Exposes the verdicts of a report as data. All ranking logic is shared with the report.

import {
  buildComparisonSets,
  labelResults,
  listReportSubjects,
} from "../../reports/analysis/groups.ts";
import { omitComputedRows } from "../../reports/analysis/metrics/computed.ts";
import { listStepMetrics } from "../../reports/analysis/metrics/metrics.ts";
import { computeMetricVerdict } from "../../reports/analysis/verdict.ts";
import type { Result } from "../../reports/model/result.ts";
import {
  type StatedVerdict,
  stateSetVerdict,
  stateVerdict,
} from "../../reports/text/verdict-text.ts";
import { createUsageError } from "./error.ts";
import { listResults } from "./results.ts";

/** The stores that ran one benchmark under the same conditions. */
export interface Comparison {
  readonly benchmark: string;
  /** A description of the durability, clients, records and load. */
  readonly conditions: string;
  /** The metric that ranks the stores: `p99` at a fixed rate, otherwise the throughput. */
  readonly metric: string;
  /** The store that is better than every other. Absent if the runs do not establish a winner. */
  readonly winner?: string;
  /** The ranks, best first; stores may share a rank. Empty if no ranking is possible. */
  readonly ranking: readonly (readonly { readonly name: string; readonly median: number }[])[];
  /** Each pair of ranked stores, with `a` before `b` in the ranking. */
  readonly pairs: readonly {
    readonly a: string;
    readonly b: string;
    /** How `a` compares with `b`. `inconclusive` does not mean that they are equal. */
    readonly verdict: "better" | "worse" | "equivalent" | "inconclusive";
    /** The metric of `a` divided by that of `b`. */
    readonly ratio: number;
    /** The confidence interval of the ratio. */
    readonly interval: readonly [low: number, high: number];
    /** The number of runs per store that would probably decide an inconclusive pair. */
    readonly runsNeeded?: number;
  }[];
  /** The verdict as prose, with its assumptions, or the reason why there is no verdict. */
  readonly text: string;
  /**
   * For a workload file: the same stores ranked by the p99 of each step, by the step's name. Each
   * of these is a comparison with its own 5 % probability of a false verdict.
   */
  readonly steps?: Readonly<Record<string, Comparison>>;
}

/**
 * Ranks the stores of one or several results, as their report does. A ranking needs three runs of
 * each store. The probability of a false verdict is 5 % for each comparison.
 *
 * @throws BenchError for a result of `choose` or `start`, which has its verdicts in `choices`
 */
export function compare(results: Result | readonly Result[], ...others: never[]): Comparison[] {
  if (others.length > 0)
    throw createUsageError("pass several results as one array: compare([a, b])");
  // Computed rows hold the metrics of an algorithm rather than of a store, so they are not ranked.
  const measured = listResults(results).map(omitComputedRows);
  if (measured.some(({ choices = {} }) => Object.keys(choices).length > 0)) {
    // The commands `choose` and `start` record their engine rankings in `choices`. They stop
    // sampling as soon as the outcome is clear, which invalidates a test that assumes a fixed
    // number of runs.
    throw createUsageError(
      "a result of choose or start already has verdicts; read its `choices` field",
    );
  }
  const sets = buildComparisonSets(measured, listReportSubjects(measured, labelResults(measured)));
  return sets.map((set) => {
    const rows = set.groups.flatMap((group) => group.rows);
    const steps = listStepMetrics(rows, ["p99"]).map((metric) => {
      const verdict = stateVerdict(computeMetricVerdict(set, metric));
      return [metric.step!.name, toComparison(verdict)] as const;
    });
    const overall = toComparison(stateSetVerdict(set));
    return steps.length === 0 ? overall : { ...overall, steps: Object.fromEntries(steps) };
  });
}

/** `places` lists the ranks, best first, each with the stores that share it. */
function toComparison({ set, metric, places, text, compare }: StatedVerdict): Comparison {
  const groups = places.flat().map(({ group }) => group);
  const pairs = groups.flatMap((a, i) => {
    return groups.slice(i + 1).map((b) => {
      const { runs: _, ...compared } = compare(a, b)!;
      return { a: a.subject.name, b: b.subject.name, ...compared };
    });
  });
  const ranking = places.map((rank) => {
    return rank.map(({ group, summary }) => ({ name: group.subject.name, median: summary.median }));
  });
  const [first = []] = ranking;
  return {
    benchmark: set.benchmark,
    conditions: set.conditions,
    metric: metric.name,
    ...(first.length === 1 && { winner: first[0]!.name }),
    ranking,
    pairs,
    text: text.replaceAll("\u202f", " "),
  };
}
