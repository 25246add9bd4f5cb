// Renders the resource usage of each store as one collapsed table.

import { type CostFigures, costFigures } from "../analysis/costs.ts";
import { type ComparisonSet, type Group, spread } from "../analysis/groups.ts";
import { METRICS } from "../analysis/metrics.ts";
import { ABSENT, formatBytes, formatDigits, formatNanoseconds } from "../text/format.ts";
import { html, type Markup, panel, subjectName } from "./markup.ts";
import { problemNote } from "./problem-note.ts";

interface Column {
  readonly name: Markup;
  readonly figure: keyof CostFigures;
  readonly format: (value: number) => string;
}

const COLUMNS: readonly Column[] = [
  {
    name: html`CPU time<br>per operation`,
    figure: "cpuNsPerOperation",
    format: formatNanoseconds,
  },
  { name: html`Peak<br>memory`, figure: "peakAnonymousBytes", format: formatBytes },
  { name: html`Peak file-backed<br>memory`, figure: "peakSharedBytes", format: formatBytes },
  {
    name: html`Device reads<br>per operation`,
    figure: "deviceBytesReadPerOperation",
    format: formatBytes,
  },
  {
    name: html`Device writes<br>per operation`,
    figure: "deviceBytesWrittenPerOperation",
    format: formatBytes,
  },
  {
    name: html`Write amplification<br>(device)`,
    figure: "deviceWriteAmplification",
    format: formatDigits,
  },
];

const SHOWN = METRICS.filter(({ kind, needsCompacted }) => kind === "cost" && !needsCompacted);

/**
 * Renders one row per benchmark and store that has costs; undefined if there are none.
 *
 * @param part the prefix of the table's element ID.
 */
export function costTable(sets: readonly ComparisonSet[], part: string): Markup | undefined {
  const known = sets.map(({ title, groups }) => {
    return { title, groups: groups.filter(({ rows }) => rows.some((row) => row.costs)) };
  });
  const groups = known.flatMap((set) => set.groups);
  const shown = COLUMNS.filter(({ figure }) =>
    groups.some((group) => medianOf(group, figure) !== undefined),
  );
  if (shown.length === 0) return undefined;
  const head = shown.map(({ name }) => html`<th class="n">${name}</th>`);
  const bodies = known.map((set) => {
    const rows = set.groups.map((group, index) => {
      const span = html`<th scope="rowgroup" rowspan="${set.groups.length}">${set.title}</th>`;
      const cells = shown.map((column) => html`<td>${text(group, column)}</td>`);
      return html`<tr>${index === 0 ? span : undefined}
<th scope="row">${subjectName(group.subject)}${problemNote(group, SHOWN)}</th>${cells}</tr>`;
    });
    return rows.length === 0 ? undefined : html`<tbody>${rows}</tbody>`;
  });
  const inside = "CPU time, memory, and bytes read from and written to the device";
  const table = html`<div class="scroll" tabindex="0"><table>
<caption>Median over the runs, for the entire process: the store and the harness, or an external
benchmark program. The null engine, if it was measured, shows the overhead of the harness.</caption>
<thead><tr><th>Benchmark</th><th>Store</th>${head}</tr></thead>${bodies}</table></div>`;
  return panel(`${part}-costs`, "Resource usage", inside, table);
}

function text(group: Group, { figure, format }: Column): string {
  const median = medianOf(group, figure);
  return median === undefined ? ABSENT : format(median);
}

function medianOf(group: Group, figure: keyof CostFigures): number | undefined {
  return spread(group.rows.map((row) => costFigures(row)[figure]))?.median;
}
