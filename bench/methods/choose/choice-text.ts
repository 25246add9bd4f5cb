// The choice as text: the answer, a line for each engine, and why each of the others loses.

import { figuresIn } from "../../../reports/analysis/choice-metrics.ts";
import type { Choice } from "../../../reports/model/choice.ts";
import { growthTable } from "../../../reports/text/choice-growth.ts";
import { answerNotes, choiceReasons, labelOf } from "../../../reports/text/choice-sentences.ts";
import { ABSENT, alignCells, formatBytes, formatRate } from "../../../reports/text/format.ts";

export function choiceText(choice: Choice): string {
  const { answer, rows, harness, starts } = choice;
  const all = harness === undefined ? rows : [...rows, { ...harness, engine: "(null)" }];
  const figures = figuresIn(all);
  const cells = all.map((row) => [
    labelOf(row.engine, all),
    ...figures.map(({ read, format }) => {
      const value = read(row);
      return value === undefined ? ABSENT : format(value);
    }),
  ]);
  const table = alignCells([
    ...headOf([["Engine"], ...figures.map(({ title }) => title)]),
    ...cells,
  ]);
  const notes = [
    `Each engine was started ${starts} times.`,
    ...(harness === undefined ? [] : ["(null) is the harness alone."]),
    ...(cells.flat().includes(ABSENT)
      ? [`${ABSENT} stands for a figure that does not exist.`]
      : []),
  ];
  const top = [answer.text, ...answerNotes([choice]), ""];
  const below = [...choiceReasons(choice), notes.join(" "), ...curveLines(choice)];
  const growth = growthTable(choice);
  const grown = growth === undefined ? [] : ["", ...alignCells(growth.cells), growth.note];
  const parts = [...top, ...table, "", ...below, ...grown, ""];
  return parts.join("\n").replaceAll("\u202f", " ");
}

/** Operations per second by engine and size of the memory, of which the answer is for the first. */
function curveLines({ curve = [], rows }: Choice): string[] {
  if (curve.length === 0) return [];
  const engines = Map.groupBy(curve, ({ engine }) => engine);
  const sizes = [...new Set(curve.map(({ memoryBytes }) => memoryBytes))];
  const lines = [...engines].map(([engine, points]) => [
    labelOf(engine, rows),
    ...sizes.map((size) => {
      const point = points.find(({ memoryBytes }) => memoryBytes === size);
      return point === undefined ? ABSENT : formatRate(point.opsPerSec);
    }),
  ]);
  const note =
    "Operations/s without compactions. The answer is for the first size; " +
    "the others are rough, from two starts each.";
  return ["", ...alignCells([["Memory", ...sizes.map(formatBytes)], ...lines]), note];
}

/** The titles in rows, each of them ending in the last one. */
function headOf(titles: readonly (readonly string[])[]): string[][] {
  const height = Math.max(...titles.map(({ length }) => length));
  return Array.from({ length: height }, (_, row) => {
    return titles.map((lines) => lines[row - height + lines.length] ?? "");
  });
}

// Several workloads: one table, and the answer for each of them

const BEST = " *";

/** @param choices by the name of the workload, all of the same engines */
export function choicesText(choices: Readonly<Record<string, Choice>>): string {
  const named = Object.entries(choices);
  const all = named.flatMap(([, { rows }]) => rows);
  const engines = [...new Set(all.map(({ engine }) => engine))];
  const table = alignCells([
    ["operations/s", ...named.map(([workload]) => workload)],
    ...engines.map((engine) => {
      return [labelOf(engine, all), ...named.map(([, choice]) => cellOf(choice, engine))];
    }),
  ]);
  const answers = named.map(([workload, { answer }]) => `${workload}: ${answer.text}`);
  const failures = named.flatMap(([workload, { rows }]) =>
    rows.flatMap(({ engine, failure }) =>
      failure === undefined ? [] : [`${engine} is left out of ${workload}: ${failure}`],
    ),
  );
  const note = `${BEST.trim()} the fastest in these runs, and those equal to it`;
  const below = [...answerNotes(Object.values(choices)), ...failures];
  return [...table, note, "", ...answers, ...below, ""].join("\n").replaceAll("\u202f", " ");
}

function cellOf({ rows, answer }: Choice, engine: string): string {
  const row = rows.find((each) => each.engine === engine);
  const rate = formatRate(row?.opsPerSec);
  return answer.engines.includes(engine) ? `${rate}${BEST}` : `${rate}${" ".repeat(BEST.length)}`;
}
