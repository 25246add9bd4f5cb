// Reads how much a driver has slowed its engine, by its adapter and by the build of its library.

import type { Row } from "../../model/result.ts";

interface Metric {
  readonly name: string;
  readonly kind: string;
  readonly read: (row: Row) => number | undefined;
}

/** The overhead is measured on another store, so it may seem to be all of an operation's time. */
const OVERHEAD_SHARE_MAX = 0.9;

/** Returns how many times faster the engine may be without its adapter, and in a proper build. */
export function readOverheadFactor(row: Row, metric: Metric): number | undefined {
  const share = readOverheadShare(row, metric);
  // The rate of an open loop is an input.
  const isSpeed = isTime(metric) || (metric.kind === "rate" && row.loop.kind !== "open");
  const speed = isSpeed ? readBuildSpeed(row) : undefined;
  return (share ?? speed) === undefined ? undefined : 1 / (1 - (share ?? 0)) / (speed ?? 1);
}

/** Returns the part of a time or a rate that the overhead of a driver accounts for, 0 to 0.9. */
export function readOverheadShare(row: Row, metric: Metric): number | undefined {
  const value =
    row.driverOverhead && (isTime(metric) || metric.kind === "rate") && metric.read(row);
  if (!value) return undefined;
  const operationNs = isTime(metric) ? value : (1e9 * (row.generators?.length ?? 1)) / value;
  return Math.min(OVERHEAD_SHARE_MAX, row.driverOverhead!.operationNs / operationNs);
}

function isTime({ kind, name }: Metric): boolean {
  return kind === "latency" || name === "cpuNs";
}

/** Returns the speed of a slow library as a fraction of a proper build's, above 0 and below 1. */
function readBuildSpeed({ stats }: Row): number | undefined {
  const speed = Number((stats.library as Record<string, unknown> | undefined)?.relativeSpeed);
  return speed > 0 && speed < 1 ? speed : undefined;
}
