// Builds the table of the steps of a workload file, which follows the table of its comparison set.

import type { Group } from "../../../reports/analysis/groups.ts";
import { listStepNames } from "../../../reports/analysis/metrics/steps.ts";
import type { Table } from "../../../reports/text/layout/table.ts";
import { formatStepCells, STEP_COLUMNS } from "../../../reports/text/step-cells.ts";

/**
 * Returns undefined for a built-in workload. The stores are listed below each step instead of in a
 * column of their own, because two columns of long names would not fit the width.
 *
 * @param groups the stores, in the order of the set's table
 */
export function buildStepTable(groups: readonly Group[]): Table | undefined {
  const all = groups.flatMap(({ rows }) => rows);
  const steps = listStepNames(all);
  if (steps.length === 0) return undefined;
  const hasErrors = all.some(({ errors }) => errors > 0);
  const titles = hasErrors ? STEP_COLUMNS : STEP_COLUMNS.slice(0, -1);
  const rows = steps.flatMap((step) => {
    const format = (group: Group) => formatStepCells(group.rows, step).slice(0, titles.length);
    if (groups.length === 1) return [[step, ...format(groups[0]!)]];
    return [
      [step, ...titles.map(() => "")],
      ...groups.map((group) => [`  ${group.subject.name}`, ...format(group)]),
    ];
  });
  return { head: ["step", ...titles], rows };
}
