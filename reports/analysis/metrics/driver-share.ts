// Decides whether a table shows, beside a value, how much of it is the overhead of a driver.

import type { Row } from "../../model/result.ts";
import type { Metric } from "./metric.ts";
import { hasWrites, readMedian } from "./metrics.ts";
import { readOverheadShare } from "./overhead.ts";

/** Beyond this share, a reader must not take the value for the speed of the engine. */
const HIDDEN_SHARE_MAX = 0.2;

/** Returns the median share of the runs, 0 to 1, or undefined if tables omit it. */
export function findDriverShare(rows: readonly Row[], metric: Metric): number | undefined {
  const read = (row: Row) => (isKnown(row, metric) ? readOverheadShare(row, metric) : undefined);
  const share = readMedian(rows, { read }) ?? 0;
  return share > HIDDEN_SHARE_MAX ? share : undefined;
}

function isKnown(row: Row, { kind, step }: Metric): boolean {
  const measuredAt = row.driverOverhead?.durability;
  if (measuredAt === undefined || row.failure !== undefined) return false;
  // The overhead is a mean over all steps, and the rate of an open loop is an input.
  if (step !== undefined || (kind === "rate" && row.loop.kind === "open")) return false;
  // An engine reports its durability if that differs from the requested one.
  return !hasWrites(row) || measuredAt === (row.stats.durability ?? row.durability);
}
