// Marks the values that validity.ts rejects, in the same words for tables, charts and CSV files.

import type { Group } from "./groups.ts";
import { METRICS, type Metric } from "./metrics.ts";
import { findProblem, findRowProblems, type RowProblem } from "./validity.ts";

/** The metrics of tables that show only how fast a store was. */
export const SPEED_METRICS = METRICS.filter(({ kind }) => kind === "rate" || kind === "latency");

type Runs = Pick<Group, "rows" | "failed">;

/** Returns why the values of a group may not be used for a metric; undefined if they may. */
export function findGroupProblem({ rows, failed }: Runs, metric: Metric): RowProblem | undefined {
  return findProblem([...failed, ...rows], metric);
}

/** Returns the name of a group for a chart of a metric: `blind (not comparable)`. */
export function markName(group: Group, metric: Metric): string {
  const problem = findGroupProblem(group, metric);
  return problem === undefined ? group.subject.name : `${group.subject.name} (${problem.kind})`;
}

/**
 * Returns the first reason of each kind of problem, and names the metrics that it affects unless it
 * affects all: `compactions were behind (affects diskBytes)`. It is empty without a problem.
 *
 * @param metrics those that the output shows.
 */
export function describeProblems(runs: Runs, metrics: readonly Metric[] = METRICS): string {
  const rows = [...runs.failed, ...runs.rows];
  const shown = metrics.filter(({ read }) => rows.some((row) => read(row) !== undefined));
  const found = shown.flatMap((metric) => {
    return rows.flatMap((row) => findRowProblems(row, metric).map((each) => ({ ...each, metric })));
  });
  const texts = [...Map.groupBy(found, ({ kind }) => kind).values()].map((same) => {
    const affected = shown.filter((metric) => same.some((each) => each.metric === metric));
    const others = shown.filter((metric) => !affected.includes(metric));
    const list = (some: readonly Metric[]) => some.map(({ name }) => name).join(", ");
    const which = others.length < affected.length ? `all but ${list(others)}` : list(affected);
    return `${same[0]!.reason}${others.length === 0 ? "" : ` (affects ${which})`}`;
  });
  return texts.join("; ");
}
