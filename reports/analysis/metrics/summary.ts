// Reduces the repeats of a setting to the value that the terminal and the report show.

import type { Row } from "../../model/result.ts";
import { sum } from "../../sum.ts";
import { computeSpread, type Spread } from "../groups.ts";
import type { Metric } from "./metric.ts";

/** A column that is not in the table of metrics needs only `read`. */
export type ShownMetric = Pick<Metric, "read" | "count" | "weigh"> & Partial<Pick<Metric, "unit">>;

/**
 * Returns the median and the range of the runs. For a share of events, such as stale reads, the
 * share in all runs together replaces the median, which would hide a run that had most of them.
 */
export function summarizeMetric(rows: readonly Row[], metric: ShownMetric): Spread | undefined {
  const spread = computeSpread(rows.map(metric.read));
  const mean = computeWeightedMean(rows, metric);
  if (spread !== undefined && mean !== undefined) return { ...spread, median: mean };
  if (spread === undefined || metric.unit !== "share" || metric.count === undefined) return spread;
  const counts = rows.flatMap((row) => metric.count!(row) ?? []);
  return { ...spread, median: sum(counts, (it) => it.count) / sum(counts, (it) => it.total) };
}

/** Returns undefined unless all runs with a value have a weight, which published ones lack. */
function computeWeightedMean(rows: readonly Row[], { read, weigh }: ShownMetric) {
  const measured = rows.filter((row) => read(row) !== undefined);
  if (weigh === undefined || measured.length < 2 || !measured.every(weigh)) return undefined;
  return sum(measured, (row) => read(row)! * weigh(row)!) / sum(measured, (row) => weigh(row)!);
}

/** Returns undefined if no run has the metric. */
export function readShownValue(rows: readonly Row[], metric: ShownMetric): number | undefined {
  return summarizeMetric(rows, metric)?.median;
}

/** Tables show failures, such as errors and lost writes, as their total in all runs. */
export function sumMetric(rows: readonly Row[], { read }: ShownMetric): number {
  return sum(rows, (row) => read(row) ?? 0);
}
