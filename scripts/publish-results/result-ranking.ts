// Ranks the engines of one row of a published table.

import type { Metric } from "../../reports/analysis/metrics/metric.ts";
import {
  CHOICE_OPS_PER_SEC,
  ENGINE_MEMORY,
  MAPPED_FILES,
  readSamples,
  SETTLED_OPS_PER_SEC,
} from "../../reports/analysis/metrics/metrics.ts";
import { type Ranking, rank } from "../../reports/analysis/statistics/ranking.ts";
import { findProblem } from "../../reports/analysis/validity.ts";
import { RANKING_RUNS_MIN } from "../../reports/analysis/verdict.ts";
import type { Row } from "../../reports/model/result.ts";
import { getKeyEngine } from "../../reports/stored/store-keys.ts";

/** The runs of one engine. */
export interface Entry {
  readonly rows: readonly Row[];
  /** Why the value cannot be compared with others, in a few words. */
  readonly problem: string | undefined;
  readonly isRanked: boolean;
}

export interface RankedLine {
  readonly metric: Metric;
  /** One entry for each engine, in the given order. */
  readonly entries: readonly Entry[];
  readonly ranking: Ranking<Entry>;
}

/** An engine that maps its files uses the page cache as its memory, so neither has a leader. */
const UNRANKED_METRICS: readonly Metric[] = [ENGINE_MEMORY, MAPPED_FILES];

/** Returns the name of a row's engine, without its label and settings. */
export function getEngineName({ engine, store }: Row): string {
  return store?.engine ?? getKeyEngine(engine);
}

export function rankLine(metric: Metric, byEngine: readonly (readonly Row[])[]): RankedLine {
  const entries = byEngine.map((rows): Entry => {
    const problem = nameProblem(rows, byEngine.flat(), metric);
    const hasRuns = readSamples(rows, metric).size >= RANKING_RUNS_MIN;
    const isRanked = problem === undefined && hasRuns && !UNRANKED_METRICS.includes(metric);
    return { rows, problem, isRanked };
  });
  const ranked = entries.filter(({ isRanked }) => isRanked);
  const samples = new Map(ranked.map((entry) => [entry, readSamples(entry.rows, metric)]));
  return { metric, entries, ranking: rank(samples, { better: metric.better ?? "higher" }) };
}

/** @param all the rows of all engines, most of which have the requested durability */
function nameProblem(rows: readonly Row[], all: readonly Row[], metric: Metric) {
  const levels = [...Map.groupBy(all, ({ durability }) => durability)];
  const [level] = levels.sort(([, a], [, b]) => b.length - a.length)[0] ?? [];
  const otherLevel = rows.find((row) => row.durability !== level)?.durability;
  if (otherLevel !== undefined) return `durability ${otherLevel}`;
  const isSettled = (row: Row) => SETTLED_OPS_PER_SEC.read(row) !== undefined;
  const isUnsettled =
    metric === CHOICE_OPS_PER_SEC && all.some(isSettled) && !rows.every(isSettled);
  return findProblem(rows, metric)?.kind ?? (isUnsettled ? "without compactions" : undefined);
}
