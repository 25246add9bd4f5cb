// Formats a `Choice`, the outcome of `ringbench choose`, as text: the recommendation, a row per
// engine, and the reason why each other engine was not recommended.

import { listChoiceColumns } from "../../../reports/analysis/choice-metrics.ts";
import type { Choice } from "../../../reports/model/choice.ts";
import { buildGrowthTable } from "../../../reports/text/choice-growth.ts";
import {
  formatEngineLabel,
  listChoiceReasons,
  listRecommendationNotes,
} from "../../../reports/text/choice-sentences.ts";
import { ABSENT, alignCells, formatBytes, formatRate } from "../../../reports/text/format.ts";

export function formatChoice(choice: Choice): string {
  const { answer, rows, harness, starts: trials } = choice;
  const all = harness === undefined ? rows : [...rows, { ...harness, engine: "(null)" }];
  const metrics = listChoiceColumns(all);
  const cells = all.map((row) => [
    formatEngineLabel(row.engine, all),
    ...metrics.map(({ read, format }) => {
      const value = read(row);
      return value === undefined ? ABSENT : format(value);
    }),
  ]);
  const table = alignCells([
    ...layOutHeader([["Engine"], ...metrics.map(({ title }) => title)]),
    ...cells,
  ]);
  const notes = [
    `Each engine ran ${trials} trials.`,
    ...(harness === undefined ? [] : ["(null) is the overhead of the harness alone."]),
    ...(cells.flat().includes(ABSENT) ? [`${ABSENT} marks a value that is not available.`] : []),
  ];
  const top = [answer.text, ...listRecommendationNotes([choice]), ""];
  const below = [...listChoiceReasons(choice), notes.join(" "), ...formatMemoryCurve(choice)];
  const growth = buildGrowthTable(choice);
  const growthLines = growth === undefined ? [] : ["", ...alignCells(growth.cells), growth.note];
  const parts = [...top, ...table, "", ...below, ...growthLines, ""];
  return parts.join("\n").replaceAll("\u202f", " ");
}

/** Formats throughput by engine and memory limit. The answer applies to the first limit. */
function formatMemoryCurve({ curve = [], rows }: Choice): string[] {
  if (curve.length === 0) return [];
  const engines = Map.groupBy(curve, ({ engine }) => engine);
  const sizes = [...new Set(curve.map(({ memoryBytes }) => memoryBytes))];
  const lines = [...engines].map(([engine, points]) => [
    formatEngineLabel(engine, rows),
    ...sizes.map((size) => {
      const point = points.find(({ memoryBytes }) => memoryBytes === size);
      return point === undefined ? ABSENT : formatRate(point.opsPerSec);
    }),
  ]);
  const note =
    "Operations/s excluding compactions. The recommendation applies to the first memory " +
    "limit; the other columns are rough estimates from two trials each.";
  return ["", ...alignCells([["Memory", ...sizes.map(formatBytes)], ...lines]), note];
}

/** Lays out multi-line column titles as header rows, aligned to the bottom. */
function layOutHeader(titles: readonly (readonly string[])[]): string[][] {
  const height = Math.max(...titles.map(({ length }) => length));
  return Array.from({ length: height }, (_, row) => {
    return titles.map((lines) => lines[row - height + lines.length] ?? "");
  });
}

// Several workloads: a single table, followed by the answer for each workload.

const BEST_MARKER = " *";

/** @param choices the choices by workload name; all of them must cover the same engines */
export function formatChoices(choices: Readonly<Record<string, Choice>>): string {
  const named = Object.entries(choices);
  const all = named.flatMap(([, { rows }]) => rows);
  const engines = [...new Set(all.map(({ engine }) => engine))];
  const table = alignCells([
    ["operations/s", ...named.map(([workload]) => workload)],
    ...engines.map((engine) => {
      return [
        formatEngineLabel(engine, all),
        ...named.map(([, choice]) => formatRateCell(choice, engine)),
      ];
    }),
  ]);
  const answers = named.map(([workload, { answer }]) => `${workload}: ${answer.text}`);
  const failures = named.flatMap(([workload, { rows }]) =>
    rows.flatMap(({ engine, failure }) =>
      failure === undefined ? [] : [`${engine} is excluded from ${workload}: ${failure}`],
    ),
  );
  const note = `${BEST_MARKER.trim()} fastest in these runs, or equivalent to the fastest`;
  const below = [...listRecommendationNotes(Object.values(choices)), ...failures];
  return [...table, note, "", ...answers, ...below, ""].join("\n").replaceAll("\u202f", " ");
}

function formatRateCell({ rows, answer }: Choice, engine: string): string {
  const row = rows.find((each) => each.engine === engine);
  const rate = formatRate(row?.opsPerSec);
  return answer.engines.includes(engine)
    ? `${rate}${BEST_MARKER}`
    : `${rate}${" ".repeat(BEST_MARKER.length)}`;
}
