// Renders the resource usage of each store as one collapsed table.

import { type CostMetrics, computeCostMetrics } from "../analysis/costs.ts";
import { type ComparisonSet, computeSpread, type Group } from "../analysis/groups.ts";
import { METRICS } from "../analysis/metrics.ts";
import { ABSENT, formatBytes, formatDigits, formatNanoseconds } from "../format.ts";
import { html, type Markup, renderPanel, renderSubjectName } from "./markup.ts";
import { renderProblemNote } from "./problem-note.ts";

interface Column {
  readonly name: Markup;
  readonly metric: keyof CostMetrics;
  readonly format: (value: number) => string;
}

const COLUMNS: readonly Column[] = [
  {
    name: html`CPU time<br>per operation`,
    metric: "cpuNsPerOperation",
    format: formatNanoseconds,
  },
  { name: html`Peak<br>memory`, metric: "peakAnonymousBytes", format: formatBytes },
  { name: html`Peak file-backed<br>memory`, metric: "peakSharedBytes", format: formatBytes },
  {
    name: html`Device reads<br>per operation`,
    metric: "deviceBytesReadPerOperation",
    format: formatBytes,
  },
  {
    name: html`Device writes<br>per operation`,
    metric: "deviceBytesWrittenPerOperation",
    format: formatBytes,
  },
  {
    name: html`Write amplification<br>(device)`,
    metric: "deviceWriteAmplification",
    format: formatDigits,
  },
];

/**
 * The metrics whose problems are noted in a row; omits those that a compaction backlog distorts.
 */
const SHOWN_METRICS = METRICS.filter(
  ({ kind, needsCompacted }) => kind === "cost" && !needsCompacted,
);

/**
 * Renders one row per benchmark and store that has costs; undefined if there are none.
 *
 * @param idPrefix the prefix of the table's element ID.
 */
export function renderCostTable(
  sets: readonly ComparisonSet[],
  idPrefix: string,
): Markup | undefined {
  const setsWithCosts = sets.map(({ title, groups }) => {
    return { title, groups: groups.filter(({ rows }) => rows.some((row) => row.costs)) };
  });
  const groups = setsWithCosts.flatMap((set) => set.groups);
  const shown = COLUMNS.filter(({ metric }) =>
    groups.some((group) => computeMedianCost(group, metric) !== undefined),
  );
  if (shown.length === 0) return undefined;
  const head = shown.map(({ name }) => html`<th class="n">${name}</th>`);
  const bodies = setsWithCosts.map((set) => {
    const rows = set.groups.map((group, index) => {
      const span = html`<th scope="rowgroup" rowspan="${set.groups.length}">${set.title}</th>`;
      const cells = shown.map((column) => html`<td>${formatCell(group, column)}</td>`);
      const problemNote = renderProblemNote(group, SHOWN_METRICS);
      return html`<tr>${index === 0 ? span : undefined}
<th scope="row">${renderSubjectName(group.subject)}${problemNote}</th>${cells}</tr>`;
    });
    return rows.length === 0 ? undefined : html`<tbody>${rows}</tbody>`;
  });
  const summary = "CPU time, memory, and bytes read from and written to the device";
  const table = html`<div class="scroll" tabindex="0"><table>
<caption>Median over the runs, for the entire process: the store and the harness, or an external
benchmark program. The null engine, if it was measured, shows the overhead of the harness.</caption>
<thead><tr><th>Benchmark</th><th>Store</th>${head}</tr></thead>${bodies}</table></div>`;
  return renderPanel(`${idPrefix}-costs`, "Resource usage", summary, table);
}

function formatCell(group: Group, { metric, format }: Column): string {
  const median = computeMedianCost(group, metric);
  return median === undefined ? ABSENT : format(median);
}

function computeMedianCost(group: Group, metric: keyof CostMetrics): number | undefined {
  return computeSpread(group.rows.map((row) => computeCostMetrics(row)[metric]))?.median;
}
