// Compares costs and benefits of quorums: one line for each setting of a cluster with judged reads.
//
//  1. A line is a group of a comparison set: the repeats of one setting. Failed runs are counted
//     beside it, and are in none of its figures.
//  2. Figures are medians over the runs; the interval of stale reads spans those of all runs.
//  3. The RMSE is over all lines that have a prediction.

import type { Latency, Result, Row } from "../model/result.ts";
import type { BarChart } from "../page/chart-spec.ts";
import {
  type ComparisonSet,
  conditionsKey,
  type Group,
  type Spread,
  type Subject,
  spread,
} from "./groups.ts";
import { rowClock } from "./latencies.ts";

export interface QuorumLine {
  readonly subject: Subject;
  /** The comparison set of the setting; absent when all its runs failed. */
  readonly set?: ComparisonSet;
  /** The successful runs; may be empty. */
  readonly rows: readonly Row[];
  readonly failed: readonly Row[];
  /** Measured percentage of judged reads that were stale. */
  readonly stale?: Spread;
  readonly predicted?: number;
}

/** Operations that count as reads; those that count as writes follow. */
export const READS: readonly string[] = ["READ"];
export const WRITES: readonly string[] = ["UPDATE", "INSERT", "DELETE"];

/** Empty when no cluster had its reads judged. */
export function quorumLines(
  results: readonly Result[],
  sets: readonly ComparisonSet[],
  subjects: readonly Subject[],
): QuorumLine[] {
  const lines = sets.flatMap((set) =>
    set.groups
      .filter(({ rows }) => rows.some((row) => row.cluster !== undefined && row.staleness))
      .map((group) => lineOf(set, group)),
  );
  if (lines.length === 0) return [];
  const failed = results.flatMap(({ rows }) => {
    return rows.filter(({ failure, cluster }) => failure !== undefined && cluster !== undefined);
  });
  const places = new Map(subjects.flatMap(({ rows }, i) => [...rows].map((row) => [row, i])));
  const keyOf = (row: Row) => `${places.get(row)} ${conditionsKey(row)}`;
  const bySetting = Map.groupBy(failed, keyOf);
  const known = lines.map((line) => {
    const key = keyOf(line.rows[0]!);
    const own = bySetting.get(key) ?? [];
    bySetting.delete(key);
    return { ...line, failed: own };
  });
  const others = [...bySetting.values()].map((own) => {
    return { subject: subjects[places.get(own[0]!)!]!, rows: [], failed: own };
  });
  return [...known, ...others];
}

function lineOf(set: ComparisonSet, { subject, rows }: Group): QuorumLine {
  const judged = rows.flatMap(({ staleness }) => (staleness?.reads ? [staleness] : []));
  const median = spread(judged.map(({ staleReads, reads }) => (100 * staleReads) / reads));
  const stale = median && {
    ...median,
    min: 100 * Math.min(...judged.map(({ interval }) => interval[0])),
    max: 100 * Math.max(...judged.map(({ interval }) => interval[1])),
  };
  const predicted = spread(judged.map((each) => each.predicted?.staleFraction))?.median;
  return {
    subject,
    set,
    rows,
    failed: [],
    ...(stale === undefined ? {} : { stale }),
    ...(predicted === undefined ? {} : { predicted: 100 * predicted }),
  };
}

/** Latency of the most frequent operation of a row among `names`, by the clock of the row. */
export function kindLatency(row: Row, names: readonly string[]): Latency | undefined {
  const found = row.perOperation.filter(({ operation }) => names.includes(operation));
  const most = found.sort((a, b) => b.count - a.count)[0];
  return rowClock(row) === "response" ? most?.response : most?.service;
}

/** Root mean square error of the predictions, in percentage points; absent without any. */
export function predictionError(lines: readonly QuorumLine[]): number | undefined {
  const squares = lines.flatMap(({ stale, predicted }) =>
    stale === undefined || predicted === undefined ? [] : [(stale.median - predicted) ** 2],
  );
  if (squares.length === 0) return undefined;
  return Math.sqrt(squares.reduce((sum, square) => sum + square, 0) / squares.length);
}

/** Measured stale reads of each setting as bars, with their predictions. */
export function stalenessChart(lines: readonly QuorumLine[]): BarChart | undefined {
  // The same setting may have been measured under several conditions.
  const measured = lines.filter(({ set }) => set !== undefined);
  const byName = Map.groupBy(measured, ({ subject }) => subject.name);
  const bars = lines.flatMap(({ subject, set, stale, predicted }) => {
    if (stale === undefined) return [];
    const label =
      byName.get(subject.name)!.length > 1 ? `${subject.name}, ${set!.title}` : subject.name;
    const { median: value, min: low, max: high, count: runs } = stale;
    const expected = predicted === undefined ? {} : { predicted };
    return [{ label, slot: subject.slot, value, low, high, runs, ...expected }];
  });
  if (bars.length === 0) return undefined;
  return {
    kind: "bars",
    id: "quorum-staleness",
    title: "Stale reads: predicted and measured",
    y: "percent",
    axis: "stale reads, % of all that were judged",
    bars,
  };
}
