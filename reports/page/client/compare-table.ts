// Builds the "Compare any two" table. There are too many pairs to precompute, so the page embeds
// the comparison modules from reports/analysis/ and compares the selected pair on demand.

import { ACROSS_SPLIT, isAcrossSplit } from "../../analysis/blocks.ts";
import { type Comparison, compare } from "../../analysis/statistics/compare.ts";
import { findFarMedianRatio } from "../../analysis/statistics/median-ratio.ts";
import { restoreSamples, type Samples } from "../../analysis/statistics/noise.ts";
import { rank } from "../../analysis/statistics/ranking.ts";
import { ABSENT, formatDigits } from "../../format.ts";
import { describeVerdict, formatInterval } from "../../text/comparison-text.ts";
import type { ChartUnit, CompareChart, ComparedEntry, ComparedValues } from "../chart-spec.ts";
import { formatChartValue } from "./axes.ts";
import type { LiveChart } from "./page.ts";

/**
 * Returns a header row, then the values, ratio and verdict of the selected entries for each metric.
 */
export function buildComparisonRows(live: LiveChart): string[][] {
  const spec = live.spec as CompareChart;
  const selected = live.chosen.map((index) => spec.entries[index]!);
  const [first, second] = selected as [ComparedEntry, ComparedEntry];
  const names = live.chosen.map((index) => spec.series[index]!.label);
  const lines = spec.metrics.flatMap(({ name, unit }, index) => {
    const values = selected.map(({ metrics }) => metrics[index]!);
    const missing = values.filter(([runs]) => runs.length === 0).length;
    if (missing === 2) return [];
    const verdict = missing === 1 ? [ABSENT, ""] : compareEntries(spec, second, first, index);
    return [[name, ...values.map((entryValues) => describeValues(entryValues, unit)), ...verdict]];
  });
  // Lists only the conditions that the other entry does not share.
  const [firstConditions, secondConditions] = selected.map(({ set }) => spec.conditions[set]!);
  const differing = [
    firstConditions!.filter((condition) => !secondConditions!.includes(condition)).join(", "),
    secondConditions!.filter((condition) => !firstConditions!.includes(condition)).join(", "),
  ];
  if (differing.join("") !== "")
    lines.push(["Measured under", ...differing, ABSENT, "conditions differ"]);
  if (first.result !== second.result) {
    const results = selected.map(({ result }) => `result ${result + 1}`);
    lines.push(["Measured in", ...results, ABSENT, "not interleaved: the machine may differ"]);
  }
  return [["Metric", ...names, "Second / first", "Verdict"], ...lines];
}

/** Returns the cells of the ratio and the verdict. */
function compareEntries(
  spec: CompareChart,
  a: ComparedEntry,
  b: ComparedEntry,
  metric: number,
): string[] {
  const problem = b.metrics[metric]![2] ?? a.metrics[metric]![2];
  if (problem !== undefined) return [ABSENT, problem];
  if (isAcrossSplit(a, b)) return [ABSENT, ACROSS_SPLIT];
  const readRuns = ({ metrics, modelErrors, lowerBounds }: ComparedEntry) => {
    const samples = toSamples(metrics[metric]!, modelErrors?.[metric]);
    return Object.assign(samples, { isLowerBound: lowerBounds?.[metric] ?? false });
  };
  const unrankedReason = a.set === b.set ? spec.unranked[a.set]! : "";
  if (Math.min(readRuns(a).size, readRuns(b).size) < spec.runsMin) {
    // Too few runs cannot be paired by repeat, so this is the ratio of the values that are shown.
    const ratio = findMedian(readRuns(a)) / findMedian(readRuns(b));
    return [formatDigits(ratio), `a verdict needs ${spec.runsMin} runs of each entry`];
  }
  if (unrankedReason !== "") return [ABSENT, unrankedReason];
  const options = { better: spec.metrics[metric]!.better };
  let comparison: Comparison;
  if (a.set === b.set) {
    // The 5 % significance level is divided among all pairs of stores in the set (the same
    // benchmark and conditions), as it is for the set's verdict elsewhere on the page.
    const rankedEntries = spec.entries.filter(({ set, isRun, metrics }) => {
      const [runs, , unusable] = metrics[metric]!;
      return set === a.set && !isRun && runs.length > 0 && unusable === undefined;
    });
    comparison = rank(
      new Map(rankedEntries.map((entry) => [entry, readRuns(entry)])),
      options,
    ).compare(a, b);
  } else comparison = compare(readRuns(a), readRuns(b), options);
  const [median, other] = [a, b].map((entry) => findMedian(readRuns(entry)));
  const medianRatio = findFarMedianRatio(comparison.ratio, median, other);
  const interval = formatInterval({ ...comparison, medianRatio });
  const ratio = `${formatDigits(comparison.ratio)} (${interval})`;
  return [ratio, describeVerdict(comparison, spec.repeatSeconds)];
}

function toSamples([runs, overheadFactor]: ComparedValues, modelError = 0): Samples {
  const pairs = runs.flatMap((run, i) => (i % 2 === 0 ? [[run, runs[i + 1]!] as const] : []));
  return restoreSamples(pairs, overheadFactor, modelError);
}

/** Returns the median and the range: `12.3 k (12.1 k to 12.6 k)`. */
function describeValues(values: ComparedValues, unit: ChartUnit): string {
  const samples = toSamples(values);
  if (samples.size === 0) return ABSENT;
  const format = (value: number) =>
    unit === "count" ? String(value) : formatChartValue(value, unit);
  const range = [Math.min, Math.max].map((pick) => format(pick(...samples.values())));
  return `${format(findMedian(samples))}${samples.size > 1 ? ` (${range.join(" to ")})` : ""}`;
}

function findMedian(samples: Samples): number {
  const sorted = [...samples.values()].sort((a, b) => a - b);
  return (sorted[(sorted.length - 1) >> 1]! + sorted[sorted.length >> 1]!) / 2;
}
