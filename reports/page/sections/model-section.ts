// Compares the measured write amplification, space amplification and false-positive reads of LSM
// trees with the predictions of a cost model.

import { type ComparisonSet, computeSpread, type Group } from "../../analysis/groups.ts";
import type { Metric } from "../../analysis/metrics/metric.ts";
import {
  FALSE_READS,
  SPACE_AMPLIFICATION,
  TABLE_WRITE_AMPLIFICATION,
} from "../../analysis/metrics/metrics.ts";
import { ABSENT, formatDigits } from "../../format.ts";
import { html, type Markup, renderList, renderPanel, renderSubjectName } from "../html/markup.ts";
import { renderProblemNote } from "../html/problem-note.ts";
import { renderTable } from "../html/table.ts";

interface ModelColumn {
  readonly name: string;
  readonly metric: Metric;
  readonly format: (value: number) => string;
}

const MODEL_COLUMNS: readonly ModelColumn[] = [
  { name: "Write ampl. of tables", metric: TABLE_WRITE_AMPLIFICATION, format: formatDigits },
  { name: "Space ampl.", metric: SPACE_AMPLIFICATION, format: formatDigits },
  {
    name: "False-positive reads",
    metric: FALSE_READS,
    format: (fraction) => `${formatDigits(100 * fraction)} %`,
  },
];
const SHOWN_METRICS = MODEL_COLUMNS.map(({ metric }) => metric);

/**
 * Renders one row per benchmark and store that has a model; undefined if there are none.
 *
 * @param idPrefix the prefix of the table's element ID.
 */
export function renderModelTable(
  sets: readonly ComparisonSet[],
  idPrefix: string,
): Markup | undefined {
  const bodies = sets.flatMap(({ title, groups }) => {
    const modelled = groups.filter(({ rows }) => rows.some(({ model }) => model !== undefined));
    const rows = modelled.map((group) => [
      html`${renderSubjectName(group.subject)}${renderProblemNote(group, SHOWN_METRICS)}`,
      ...formatCells(group),
    ]);
    return rows.length === 0 ? [] : [{ title, rows }];
  });
  if (bodies.length === 0) return undefined;
  const notes = renderReasons(sets.flatMap(({ groups }) => groups));
  const titles = MODEL_COLUMNS.map(({ name }) => ({
    text: name,
    titles: ["measured", "expected"],
  }));
  const table = renderTable({
    caption:
      "Median over the runs. The expected values are computed from the level sizes, assuming " +
      "that all keys are overwritten equally often.",
    head: ["Benchmark", "Store", ...titles],
    rows: bodies,
    textColumns: [0, 1],
  });
  const summary = "bytes written, space and false-positive reads, measured and expected";
  return renderPanel(`${idPrefix}-model`, "Compaction cost model", summary, [table, notes]);
}

/** Formats the measured and expected values, or only the former if the model does not apply. */
function formatCells(group: Group): string[] {
  const predicted = findInapplicableReason(group) === undefined ? group.rows : [];
  return MODEL_COLUMNS.flatMap(({ metric, format }) => {
    const values = [
      computeSpread(group.rows.map(metric.read)),
      computeSpread(predicted.map(metric.predict!)),
    ];
    return values.map((value) => (value === undefined ? ABSENT : format(value.median)));
  });
}

function findInapplicableReason({ rows }: Group): string | undefined {
  return rows.find(({ model }) => model?.doesNotApply !== undefined)?.model?.doesNotApply;
}

/** Renders one note for each reason why the model does not apply, naming the affected stores. */
function renderReasons(groups: readonly Group[]): Markup | undefined {
  const byReason = Map.groupBy(groups, findInapplicableReason);
  const notes = [...byReason].flatMap(([reason, affected]) => {
    const names = [...new Set(affected.map(({ subject }) => subject.name))].join(", ");
    return reason === undefined ? [] : html`<b>${names}</b>: the model does not apply: ${reason}`;
  });
  return renderList(notes, "notes");
}
