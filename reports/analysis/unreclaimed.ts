// Decides whether a rate includes the compactions that its writes call for.

import type { Row } from "../model/result.ts";
import type { Unreclaimed } from "../model/unreclaimed.ts";
import { type Metric, SETTLED_OPS_PER_SEC } from "./metrics.ts";

type Rows = readonly Pick<Row, "unreclaimed">[];

/** Returns the worst case among the rows of a store; undefined if it has reclaimed its space. */
export function findUnreclaimed(rows: Rows): Unreclaimed | undefined {
  const all = rows.flatMap(({ unreclaimed }) => unreclaimed ?? []);
  const own = all.filter(({ inProbe }) => !inProbe);
  return (own.length > 0 ? own : all).toSorted(
    (a, b) => b.allocatedBytes / b.liveBytes - a.allocatedBytes / a.liveBytes,
  )[0];
}

export function includesCompactions(
  { name }: Metric,
  groups: readonly { readonly rows: Rows }[],
): boolean {
  return name === SETTLED_OPS_PER_SEC.name && !groups.some(({ rows }) => findUnreclaimed(rows));
}

/** Returns the title of a metric, which claims compactions only if all stores have made them. */
export function getMetricTitle(metric: Metric, groups: readonly { readonly rows: Rows }[]): string {
  const isOverstated =
    metric.name === SETTLED_OPS_PER_SEC.name && !includesCompactions(metric, groups);
  return isOverstated ? "Operations per second, after settling" : metric.title;
}
