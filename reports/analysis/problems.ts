// Labels the values that validity.ts rejects, with the same wording in tables, charts and CSV
// files.

import type { Group } from "./groups.ts";
import type { Metric } from "./metrics/metric.ts";
import { METRICS } from "./metrics/metrics.ts";
import { findProblem, findRowProblems, type RowProblem } from "./validity.ts";

/** The metrics for tables that show only throughput and latency. */
export const SPEED_METRICS = METRICS.filter(({ kind }) => kind === "rate" || kind === "latency");

type Runs = Pick<Group, "rows" | "failed">;

/** Returns why a group's values must not be used for a metric, or undefined if they are usable. */
export function findGroupProblem({ rows, failed }: Runs, metric: Metric): RowProblem | undefined {
  return findProblem([...failed, ...rows], metric);
}

/** Returns a group's name in a chart, with its problem if any, such as `lsm (not comparable)`. */
export function formatNameWithProblem(group: Group, metric: Metric): string {
  const problem = findGroupProblem(group, metric);
  return problem === undefined ? group.subject.name : `${group.subject.name} (${problem.kind})`;
}

/**
 * Returns the first problem of each kind. Its texts name the metrics that it affects, unless it
 * affects all of them: `compactions were behind (affects diskBytes)`.
 *
 * @param metrics the metrics that the output shows.
 */
export function summarizeProblems(runs: Runs, metrics: readonly Metric[]): RowProblem[] {
  const rows = [...runs.failed, ...runs.rows];
  const shown = metrics.filter(({ read }) => rows.some((row) => read(row) !== undefined));
  const found = shown.flatMap((metric) => {
    return rows.flatMap((row) =>
      findRowProblems(row, metric).map((problem) => ({ ...problem, metric })),
    );
  });
  return [...Map.groupBy(found, ({ kind }) => kind).values()].map((sameKind) => {
    const affected = shown.filter((metric) =>
      sameKind.some((problem) => problem.metric === metric),
    );
    const unaffected = shown.filter((metric) => !affected.includes(metric));
    const joinNames = (subset: readonly Metric[]) => subset.map(({ name }) => name).join(", ");
    const affectedNames =
      unaffected.length < affected.length
        ? `all but ${joinNames(unaffected)}`
        : joinNames(affected);
    const scope = unaffected.length === 0 ? "" : ` (affects ${affectedNames})`;
    const { metric: _, reason, cause, ...first } = sameKind[0]!;
    return { ...first, reason: reason + scope, ...(cause && { cause: cause + scope }) };
  });
}

/** Joins the reasons of `summarizeProblems`. Returns an empty string if there is no problem. */
export function describeProblems(runs: Runs, metrics: readonly Metric[] = METRICS): string {
  return summarizeProblems(runs, metrics)
    .map(({ reason }) => reason)
    .join("; ");
}
