// Compares the costs and benefits of quorum settings. The comparison has one line for each cluster
// setting whose reads were checked for staleness.
//
//  1. A line is one group of a comparison set, that is, the repeats of one setting. Failed runs are
//     counted separately and do not contribute to its values.
//  2. Values are medians over the runs, except that stale reads are pooled. Their interval spans
//     the intervals of all runs.
//  3. The root mean square error (RMSE) covers all lines that have a prediction.

import type { Latency, Result, Row, Staleness } from "../../model/result.ts";
import { getConditionsKey } from "../../stored/conditions.ts";
import {
  type ComparisonSet,
  computeSpread,
  type Group,
  type Spread,
  type Subject,
} from "../groups.ts";
import { getRowClock } from "../metrics/latencies.ts";
import { readMedian, STALE_READS } from "../metrics/metrics.ts";
import { readShownValue, type ShownMetric } from "../metrics/summary.ts";
import { findQuorumOverlap } from "./acknowledgements.ts";

export interface QuorumLine {
  /** The engine and its cluster settings. */
  readonly subject: Subject;
  /** The comparison set of the setting; absent when all its runs failed. */
  readonly set?: ComparisonSet;
  /** The successful runs; may be empty. */
  readonly rows: readonly Row[];
  readonly failed: readonly Row[];
  /** The percentage of checked reads that were stale. `median` is that of all runs together. */
  readonly stale?: Spread;
  /** The predicted percentage of stale reads. */
  readonly predicted?: number;
}

/** The operations that count as reads. */
export const QUORUM_READ_OPERATIONS: readonly string[] = ["READ"];
export const QUORUM_WRITE_OPERATIONS: readonly string[] = ["UPDATE", "INSERT", "DELETE"];

/** Returns one line per quorum setting, or an empty list if no reads were checked for staleness. */
export function buildQuorumLines(
  results: readonly Result[],
  sets: readonly ComparisonSet[],
  subjects: readonly Subject[],
): QuorumLine[] {
  const lines = sets.flatMap((set) =>
    set.groups
      .filter(({ rows }) => rows.some((row) => row.cluster !== undefined && row.staleness))
      .map((group) => buildLine(set, group)),
  );
  if (lines.length === 0) return [];
  const failed = results.flatMap(({ rows }) => {
    return rows.filter(({ failure, cluster }) => failure !== undefined && cluster !== undefined);
  });
  const subjectIndexByRow = new Map(
    subjects.flatMap(({ rows }, i) => [...rows].map((row) => [row, i])),
  );
  const getSettingKey = (row: Row) => {
    // A run that failed has not recorded its profile.
    const key = getConditionsKey({ ...row, cluster: { ...row.cluster!, costProfile: undefined } });
    return `${subjectIndexByRow.get(row)} ${row.factors?.costs} ${key}`;
  };
  const failedBySetting = Map.groupBy(failed, getSettingKey);
  const linesWithFailures = lines.map((line) => {
    const key = getSettingKey(line.rows[0]!);
    const failedRows = failedBySetting.get(key) ?? [];
    failedBySetting.delete(key);
    return { ...line, failed: failedRows };
  });
  const failedOnlyLines = [...failedBySetting.values()].map((failedRows) => {
    return {
      subject: subjects[subjectIndexByRow.get(failedRows[0]!)!]!,
      rows: [],
      failed: failedRows,
    };
  });
  return [...linesWithFailures, ...failedOnlyLines];
}

function buildLine(set: ComparisonSet, { subject, rows }: Group): QuorumLine {
  const checked = rows.flatMap(({ staleness }) => (staleness?.reads ? [staleness] : []));
  const stale = checked.length > 0 && {
    median: 100 * computeStaleShare(rows)!,
    count: checked.length,
    min: 100 * Math.min(...checked.map(({ interval }) => interval[0])),
    max: 100 * Math.max(...checked.map(({ interval }) => interval[1])),
  };
  const predicted = computeSpread(
    checked.map((staleness) => staleness.predicted?.staleFraction),
  )?.median;
  return {
    subject,
    set,
    rows,
    failed: [],
    ...(stale && { stale }),
    ...(predicted === undefined ? {} : { predicted: 100 * predicted }),
  };
}

/** Returns the share of stale reads in all rows, 0 to 1; undefined if no read was checked. */
export function computeStaleShare(rows: readonly Row[]): number | undefined {
  return readShownValue(rows, STALE_READS);
}

/** A measurement never creates a guarantee, but one stale read refutes it. */
export function guaranteesFreshReads(rows: readonly Row[]): boolean {
  return rows.every((row) => {
    const { staleReads = 0, withLoss } = row.staleness ?? {};
    return findQuorumOverlap(row) === "yes" && staleReads === 0 && !withLoss?.staleReads;
  });
}

/**
 * Returns the latency of the row's most frequent operation among `names`: response time or service
 * time, as selected by `getRowClock`.
 */
export function findDominantLatency(row: Row, names: readonly string[]): Latency | undefined {
  const found = row.perOperation.filter(({ operation }) => names.includes(operation));
  const mostFrequent = found.sort((a, b) => b.count - a.count)[0];
  return getRowClock(row) === "response" ? mostFrequent?.response : mostFrequent?.service;
}

/** Returns the RMSE of the predictions in percentage points, or undefined if there are none. */
export function computePredictionRmse(lines: readonly QuorumLine[]): number | undefined {
  // `medians.csv` has this error beside the medians, so it is theirs, and not that of pooled runs.
  const squares = lines.flatMap(({ rows, predicted }) => {
    const share = readMedian(rows, STALE_READS);
    return share === undefined || predicted === undefined ? [] : [(100 * share - predicted) ** 2];
  });
  if (squares.length === 0) return undefined;
  return Math.sqrt(squares.reduce((sum, square) => sum + square, 0) / squares.length);
}

/** Defines the share of stale reads among a part of a row's reads, which is pooled like all. */
export function defineStaleShare(
  select: (staleness: Staleness) => Pick<Staleness, "reads" | "staleReads"> | undefined,
): ShownMetric {
  const count = ({ staleness }: Row) => {
    const part = staleness && select(staleness);
    return part?.reads ? { count: part.staleReads, total: part.reads } : undefined;
  };
  const read = (row: Row) => {
    const events = count(row);
    return events && events.count / events.total;
  };
  return { unit: "share", read, count };
}

export const PARTITIONED_STALE_SHARE = defineStaleShare(({ withLoss }) => withLoss);
