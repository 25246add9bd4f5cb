// Compares the measured write amplification, space amplification and false-positive reads of LSM
// trees with the predictions of a cost model.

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
  {
    name: "False-positive reads",
    metric: FALSE_READS,
    format: (share) => `${formatDigits(100 * share)} %`,
  },
];
const SHOWN = COMPARED.map(({ metric }) => metric);

/**
 * Renders one row per benchmark and store that has a model; undefined if there are none.
 *
 * @param part the prefix of the table's element ID.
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
<caption>Median over the runs. The expected values are computed from the level sizes, assuming
that all keys are overwritten equally often.</caption>
<thead><tr><th rowspan="2">Benchmark</th><th rowspan="2">Store</th>${figures}</tr>
<tr>${kinds}</tr></thead>${bodies}</table></div>
${notes.length === 0 ? undefined : html`<ul class="notes">${notes}</ul>`}`;
  const inside = "bytes written, space and false-positive reads, measured and expected";
  return panel(`${part}-model`, "Compaction cost model", inside, table);
}

/** Renders the measured and expected values, or only the former if the model does not apply. */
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

/** Renders one note for each reason why the model does not apply, naming the affected stores. */
function reasons(groups: readonly Group[]): Markup[] {
  const byReason = Map.groupBy(groups, whyNot);
  return [...byReason].flatMap(([why, same]) => {
    const names = [...new Set(same.map(({ subject }) => subject.name))].join(", ");
    return why === undefined
      ? []
      : [html`<li><b>${names}</b>: the model does not apply: ${why}</li>`];
  });
}
