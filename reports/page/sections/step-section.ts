// The steps of workload files. They are what such a result is about, so they are never folded.

import type { ComparisonSet } from "../../analysis/groups.ts";
import { getStepMetric } from "../../analysis/metrics/metrics.ts";
import { listStepNames } from "../../analysis/metrics/steps.ts";
import { formatStepCells, STEP_COLUMNS } from "../../text/step-cells.ts";
import { html, type Markup, renderSubjectName } from "../html/markup.ts";
import { renderProblemNote } from "../html/problem-note.ts";
import { renderTable } from "../html/table.ts";

/** Returns undefined if no set ran a workload file. */
export function renderStepSection(sets: readonly ComparisonSet[]): Markup | undefined {
  const tables = sets.flatMap((set) => renderStepTable(set) ?? []);
  if (tables.length === 0) return undefined;
  return html`<section id="steps"><h2>Steps</h2>
<p class="legend-text">Medians over the runs; errors are totals. In an open loop, latencies are
response times. “Too few” means that the step ran too rarely for that percentile.</p>
${tables}</section>`;
}

function renderStepTable({ title, conditions, groups }: ComparisonSet): Markup | undefined {
  const steps = listStepNames(groups.flatMap(({ rows }) => rows));
  if (steps.length === 0) return undefined;
  const bodies = steps.map((step) => {
    const rows = groups.map((group) => {
      const note = renderProblemNote(group, [getStepMetric(step, "p50")]);
      const name = html`${renderSubjectName(group.subject)}${note}`;
      return [name, ...formatStepCells(group.rows, step)];
    });
    return { title: step, rows };
  });
  return html`<p class="conditions">${title} (${conditions})</p>
${renderTable({ head: ["Step", "Store", ...STEP_COLUMNS], rows: bodies, textColumns: [0, 1] })}`;
}
