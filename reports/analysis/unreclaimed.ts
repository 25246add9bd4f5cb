// Decides whether a rate includes the compactions that its writes call for.

import type { Row } from "../model/result.ts";
import type { Unreclaimed } from "../model/row/unreclaimed.ts";
import type { Metric } from "./metrics/metric.ts";
import { SETTLED_OPS_PER_SEC } from "./metrics/metrics.ts";

/** The rows of a result, or those of a choice. */
type Rows = readonly (Pick<Row, "unreclaimed"> &
  Partial<Pick<Row, "stats">> & { readonly hidesDebt?: true | undefined })[];

/** Returns the worst case among the rows of a store; undefined if it has reclaimed its space. */
export function findUnreclaimed(rows: Rows): Unreclaimed | undefined {
  const all = rows.flatMap(({ unreclaimed }) => unreclaimed ?? []);
  const own = all.filter(({ inProbe }) => !inProbe);
  return (own.length > 0 ? own : all).toSorted(
    (a, b) => b.allocatedBytes / b.liveBytes - a.allocatedBytes / a.liveBytes,
  )[0];
}

/** Whether the store could not tell when its compactions were done. */
export function hidesDebt(rows: Rows): boolean {
  return rows.some((row) => (row.hidesDebt ?? row.stats?.hidesDebt) === true);
}

export function mayOweCompactions(rows: Rows): boolean {
  return findUnreclaimed(rows) !== undefined || hidesDebt(rows);
}

export function includesCompactions(
  { name }: Metric,
  groups: readonly { readonly rows: Rows }[],
): boolean {
  return name === SETTLED_OPS_PER_SEC.name && !groups.some(({ rows }) => mayOweCompactions(rows));
}

/** Returns the title of a metric, which claims compactions only if all stores have made them. */
export function getMetricTitle(metric: Metric, groups: readonly { readonly rows: Rows }[]): string {
  const isOverstated =
    metric.name === SETTLED_OPS_PER_SEC.name && !includesCompactions(metric, groups);
  return isOverstated ? "Operations per second, after settling" : metric.title;
}
