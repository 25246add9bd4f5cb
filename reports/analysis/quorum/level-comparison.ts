// Answers the two questions of a grid of engines and consistency levels. A "line" is one engine
// with all its levels. Each question has its own error rate.
//
//  1. What does a level cost? The levels of a line are ranked by their median latency.
//  2. Which engine is the fastest? The lines are ranked by the metric of their set. A line's sample
//     is the geometric mean over the levels that all lines have.

import type { ComparisonSet, Group } from "../groups.ts";
import type { Metric } from "../metrics/metric.ts";
import { isOverloaded } from "../overload.ts";
import type { Comparison } from "../statistics/compare.ts";
import type { Samples } from "../statistics/noise.ts";
import { geometricMean, type Ranking, rank } from "../statistics/ranking.ts";
import {
  chooseRankingMetric,
  findExclusionReason,
  RANKING_RUNS_MIN,
  rankGroups,
} from "../verdict.ts";
import { MEDIAN_LATENCY } from "./latency.ts";
import { readComparedSamples } from "./rounds.ts";

interface Line {
  readonly cells: ReadonlyMap<string, Group>;
}

/** Returns why the latency of a cell cannot be compared, or undefined if it can. */
export function findLatencyExclusion(group: Group): string | undefined {
  return group.rows.some(isOverloaded) ? "overloaded" : findExclusionReason(group, MEDIAN_LATENCY);
}

/**
 * Returns a function that compares the latencies of two levels of a line. That function returns
 * undefined unless both are usable.
 */
export function compareLevels({ cells }: Line): (a: string, b: string) => Comparison | undefined {
  const usable = [...cells.values()].filter((group) => !findLatencyExclusion(group));
  const ranking = rankGroups(usable, MEDIAN_LATENCY);
  return (a, b) => {
    const [first, second] = [a, b].map((level) => usable.find((it) => it === cells.get(level)));
    if (first === undefined || second === undefined) return undefined;
    const { ratio, runs, ...rest } = ranking.compare(first, second);
    if (runs >= RANKING_RUNS_MIN) return { ratio, runs, ...rest };
    return { verdict: "inconclusive", ratio, runs, interval: [0, Number.POSITIVE_INFINITY] };
  };
}

/**
 * Compares two levels by their geometric mean over the lines, which is more precise than any one
 * line. Returns undefined unless all lines have usable values of both, and enough runs.
 */
export function compareLevelMeans(lines: readonly Line[], a: string, b: string) {
  const levels = [...lines[0]!.cells.keys()].filter((level) => {
    return lines.every(({ cells }) => cells.has(level) && !findLatencyExclusion(cells.get(level)!));
  });
  if (!levels.includes(a) || !levels.includes(b)) return undefined;
  const byLine = lines.map(({ cells }) => {
    const entries = levels.map((level) => cells.get(level)!.rows);
    return readComparedSamples(entries, MEDIAN_LATENCY);
  });
  const samples = levels.map((level, i) => [level, combine(byLine.map((all) => all[i]!))] as const);
  if (samples.some(([, { size }]) => size < RANKING_RUNS_MIN)) return undefined;
  return rank(new Map(samples), { better: "lower" }).compare(a, b);
}

/** Returns undefined if the lines have no usable level in common, or too few runs. */
export function rankLines<Entry extends Line>(
  set: ComparisonSet,
  lines: readonly Entry[],
  errorRate: number,
): (Ranking<Entry> & { readonly metric: Metric }) | undefined {
  const metric = chooseRankingMetric(set);
  const byLevel = [...lines[0]!.cells.keys()].flatMap((level) => {
    const groups = lines.flatMap(({ cells }) => cells.get(level) ?? []);
    const usable = groups.filter((group) => {
      return !findExclusionReason(group, metric) && !group.rows.some(isOverloaded);
    });
    const entries = usable.map(({ rows }) => rows);
    return usable.length < lines.length ? [] : [readComparedSamples(entries, metric)];
  });
  if (byLevel.length === 0) return undefined;
  const samples = lines.map((line, i) => [line, combine(byLevel.map((all) => all[i]!))] as const);
  if (samples.some(([, { size }]) => size < RANKING_RUNS_MIN)) return undefined;
  return { ...rank(new Map(samples), { better: metric.better!, errorRate }), metric };
}

/** The combined samples have the same allowances, except that the generator's lateness varies. */
function combine(all: readonly Samples[]): Samples {
  const keys = [...all[0]!.keys()].filter((key) => all.every((samples) => samples.has(key)));
  const means = keys.map((key) => [key, geometricMean(all.map((it) => it.get(key)!))] as const);
  const latenessFactor = geometricMean(all.map((samples) => samples.latenessFactor ?? 1));
  return Object.assign(new Map(means), { ...all[0]!, latenessFactor });
}
