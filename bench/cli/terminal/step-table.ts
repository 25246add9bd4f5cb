// Builds the table of the steps of a workload file, which follows the table of its comparison set.

import type { Group } from "../../../reports/analysis/groups.ts";
import { listStepNames } from "../../../reports/analysis/metrics/steps.ts";
import { formatTables, type Table, type TextLine } from "../../../reports/text/layout/table.ts";
import { formatStepCells, STEP_COLUMNS } from "../../../reports/text/step-cells.ts";

/**
 * Returns the lines for each set, in one layout for all of them.
 *
 * @param sets the stores of each set, in the order of its table
 */
export function formatStepTables(sets: readonly (readonly Group[])[], width: number): TextLine[][] {
  const rows = sets.flat().flatMap((group) => group.rows);
  const hasErrors = rows.some(({ errors }) => errors > 0);
  const tables = sets.map((groups) => buildStepTable(groups, hasErrors));
  const present = tables.filter((table) => table !== undefined);
  const formatted = formatTables(present, width);
  return tables.map((table) => (table ? ["", ...formatted[present.indexOf(table)]!] : []));
}

/**
 * Returns undefined for a built-in workload. The stores are listed below each step instead of in a
 * column of their own, because two columns of long names would not fit the width.
 */
function buildStepTable(groups: readonly Group[], hasErrors: boolean): Table | undefined {
  const all = groups.flatMap(({ rows }) => rows);
  const steps = listStepNames(all);
  if (steps.length === 0) return undefined;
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
