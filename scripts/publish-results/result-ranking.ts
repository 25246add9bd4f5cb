// Selects the rows of one line of a published table, and ranks its engines.

import {
  CHOICE_OPS_PER_SEC,
  type Metric,
  PEAK_MEMORY,
  readSamples,
  SETTLED_OPS_PER_SEC,
} from "../../reports/analysis/metrics/metrics.ts";
import { type Ranking, rank } from "../../reports/analysis/statistics/ranking.ts";
import { findProblem } from "../../reports/analysis/validity.ts";
import { RANKING_RUNS_MIN } from "../../reports/analysis/verdict.ts";
import type { Result, Row } from "../../reports/model/result.ts";
import { getKeyEngine } from "../../reports/stored/store-keys.ts";
import type { ResultLine } from "./result-tables.ts";

/** Less memory above `null` is within the noise of `null`, which would widen every interval. */
const COMPARED_BYTES_MIN = 10 * 2 ** 20;

/** The runs of one engine. */
export interface Entry {
  readonly engine: string;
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

/** Returns the name of a row's engine, without its label and settings. */
export function getEngineName({ engine, store }: Row): string {
  return store?.engine ?? getKeyEngine(engine);
}

export function rankLine(line: ResultLine, engines: readonly string[], result: Result): RankedLine {
  const factors = Object.entries(line.factors);
  const lineRows = result.rows
    .filter(({ benchmark }) => benchmark === line.benchmark)
    .filter((row) => factors.every(([name, values]) => values.includes(row.factors?.[name])));
  const metric = line.metric === PEAK_MEMORY ? subtractHarnessMemory(lineRows) : line.metric;
  const byEngine = engines.map((name) => lineRows.filter((row) => getEngineName(row) === name));
  const entries = byEngine.map((rows, i): Entry => {
    const problem = nameProblem(rows, byEngine.flat(), metric);
    const values = [...readSamples(rows, metric).values()];
    const isNoise = line.metric === PEAK_MEMORY && Math.min(...values) < COMPARED_BYTES_MIN;
    const isRanked = problem === undefined && values.length >= RANKING_RUNS_MIN && !isNoise;
    return { engine: engines[i]!, rows, problem, isRanked };
  });
  const ranked = entries.filter(({ isRanked }) => isRanked);
  const samples = new Map(ranked.map((entry) => [entry, readSamples(entry.rows, metric)]));
  return { metric, entries, ranking: rank(samples, { better: metric.better ?? "higher" }) };
}

/** The engine `null` shows the memory of the harness in the same repeat. */
function subtractHarnessMemory(rows: readonly Row[]): Metric {
  const isHarness = (row: Row) => row.engine === "null" && !findProblem([row], PEAK_MEMORY);
  const harness = readSamples(rows.filter(isHarness), PEAK_MEMORY);
  const read = (row: Row) => {
    const peak = PEAK_MEMORY.read(row);
    const base = harness.get(row.run);
    return peak === undefined || base === undefined ? undefined : Math.max(0, peak - base);
  };
  return { ...PEAK_MEMORY, read };
}

/** @param all the rows of all engines of the line, most of which have the requested durability */
function nameProblem(rows: readonly Row[], all: readonly Row[], metric: Metric) {
  if (new Set(rows.map(({ engine }) => engine)).size > 1) return "several stores";
  const levels = [...Map.groupBy(all, ({ durability }) => durability)];
  const [level] = levels.sort(([, a], [, b]) => b.length - a.length)[0] ?? [];
  const otherLevel = rows.find((row) => row.durability !== level)?.durability;
  if (otherLevel !== undefined) return `durability ${otherLevel}`;
  if (metric.name === PEAK_MEMORY.name && rows.some(isMostlyMapped)) return "and mapped files";
  const isSettled = (row: Row) => SETTLED_OPS_PER_SEC.read(row) !== undefined;
  const isUnsettled =
    metric === CHOICE_OPS_PER_SEC && all.some(isSettled) && !rows.every(isSettled);
  return findProblem(rows, metric)?.kind ?? (isUnsettled ? "without compactions" : undefined);
}

/** Such an engine uses the page cache as its own, so its other memory compares with nothing. */
function isMostlyMapped({ costs }: Row): boolean {
  return (costs?.peakSharedBytes ?? 0) > 1.5 * (costs?.peakAnonymousBytes ?? Infinity);
}
