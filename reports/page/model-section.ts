// What the stores wrote, kept and read in vain, beside what a cost model expects of such trees.

import { type ComparisonSet, type Group, spread } from "../analysis/groups.ts";
import {
  FALSE_READS,
  type Metric,
  SPACE_AMPLIFICATION,
  TABLE_WRITE_AMPLIFICATION,
} from "../analysis/metrics.ts";
import { ABSENT, formatDigits } from "../text/format.ts";
import { html, type Markup, panel, subjectName } from "./markup.ts";
import { problemNote } from "./problem-note.ts";

interface Compared {
  readonly name: string;
  readonly metric: Metric;
  readonly format: (value: number) => string;
}

const COMPARED: readonly Compared[] = [
  { name: "Write ampl. of tables", metric: TABLE_WRITE_AMPLIFICATION, format: formatDigits },
  { name: "Space ampl.", metric: SPACE_AMPLIFICATION, format: formatDigits },
  { name: "False reads", metric: FALSE_READS, format: (share) => `${formatDigits(100 * share)} %` },
];
const SHOWN = COMPARED.map(({ metric }) => metric);

/**
 * One line per benchmark and store that a model was asked about; absent without any.
 *
 * @param part of the page, in whose id that of the table begins
 */
export function modelTable(sets: readonly ComparisonSet[], part: string): Markup | undefined {
  const bodies = sets.flatMap(({ title, groups }) => {
    const asked = groups.filter(({ rows }) => rows.some(({ model }) => model !== undefined));
    const lines = asked.map((group, index) => {
      const span = html`<th scope="rowgroup" rowspan="${asked.length}">${title}</th>`;
      return html`<tr>${index === 0 ? span : undefined}
<th scope="row">${subjectName(group.subject)}${problemNote(group, SHOWN)}</th>
${cellsOf(group)}</tr>`;
    });
    return lines.length === 0 ? [] : [html`<tbody>${lines}</tbody>`];
  });
  if (bodies.length === 0) return undefined;
  const notes = reasons(sets.flatMap(({ groups }) => groups));
  const figures = COMPARED.map(({ name }) => html`<th class="span" colspan="2">${name}</th>`);
  const kinds = COMPARED.map(() => html`<th class="n">measured</th><th class="n">expected</th>`);
  const table = html`<div class="scroll" tabindex="0"><table>
<caption>Median over the runs. Expected: computed from the sizes of the levels, for a tree whose
keys are all overwritten equally often.</caption>
<thead><tr><th rowspan="2">Benchmark</th><th rowspan="2">Store</th>${figures}</tr>
<tr>${kinds}</tr></thead>${bodies}</table></div>
${notes.length === 0 ? undefined : html`<ul class="notes">${notes}</ul>`}`;
  const inside = "bytes written, space and false reads, measured and expected";
  return panel(`${part}-model`, "Compactions and their model", inside, table);
}

/** Where the model does not apply, only what was measured. */
function cellsOf(group: Group): Markup {
  const predicted = whyNot(group) === undefined ? group.rows : [];
  const cells = COMPARED.map(({ metric, format }) => {
    const figures = [spread(group.rows.map(metric.read)), spread(predicted.map(metric.predict!))];
    return figures.map((it) => html`<td>${it === undefined ? ABSENT : format(it.median)}</td>`);
  });
  return html`${cells.flat()}`;
}

function whyNot({ rows }: Group): string | undefined {
  return rows.find(({ model }) => model?.doesNotApply !== undefined)?.model?.doesNotApply;
}

/** One line for each reason why nothing is expected, with the stores that it is true of. */
function reasons(groups: readonly Group[]): Markup[] {
  const byReason = Map.groupBy(groups, whyNot);
  return [...byReason].flatMap(([why, same]) => {
    const names = [...new Set(same.map(({ subject }) => subject.name))].join(", ");
    return why === undefined
      ? []
      : [html`<li><b>${names}</b>: the model does not apply: ${why}</li>`];
  });
}
