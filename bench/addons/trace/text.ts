// Lays out the description of a trace for the terminal.

import {
  describeCacheNeed,
  describeTraceFile,
  listTraceSections,
} from "../../../reports/addons/trace/trace-text.ts";
import type { TraceDocument } from "../../../reports/model/trace.ts";
import { wrapLabel } from "../../../reports/page/client/label-lines.ts";
import { toSingleLine } from "../../../reports/text/layout/plain-text.ts";
import {
  formatTable,
  PLAIN_WIDTH,
  type TextLine,
  withStyle,
} from "../../../reports/text/layout/table.ts";
import { namePipedTrace } from "../../../reports/text/names/trace-name.ts";

const INDENT = "  ";
const LEVELS = "▁▂▃▄▅▆▇█";
const SPARKLINE_CELLS_MAX = 60;

export function formatTraceLines(document: TraceDocument, columns: number): TextLine[] {
  const width = Math.min(columns, PLAIN_WIDTH) - INDENT.length;
  // A number stays on the line of its percent sign.
  const wrap = (text: string) => wrapLabel(toSingleLine(text).replaceAll(" %", "\u202f%"), width);
  const wrapIndented = (text: string) => wrap(text).map((line) => INDENT + line);
  const sections = listTraceSections(document).flatMap(
    ({ id, title, tables, sentences, notes }) => [
      "",
      withStyle("bold", title),
      ...(id === "time" && document.time ? [drawRates(document.time.intervalsPerSec, width)] : []),
      ...tables.flatMap(([head, ...rows], i) => [
        ...(i === 0 ? [] : [""]),
        ...formatTable({ head: head!, rows }).map((spans) => [{ text: INDENT }, ...spans]),
      ]),
      ...sentences.flatMap(wrapIndented),
      ...notes.flatMap(wrapIndented).map((line) => withStyle("dim", line)),
    ],
  );
  const caveats = document.notes.flatMap((text) => wrapIndented(`note: ${text}`));
  const name = namePipedTrace(document.file) ?? document.file;
  return [
    withStyle("bold", toSingleLine(`${name}: ${describeTraceFile(document)}`)),
    ...caveats.map((line) => withStyle("yellow", line)),
    ...sections,
    "",
    ...wrap(describeCacheNeed(document)).map((line) => withStyle("bold", line)),
  ];
}

/** Draws the rate over time on one line. Only a period without any operation is blank. */
function drawRates(rates: readonly number[], width: number): TextLine {
  const label = "rate over time ";
  const cellsMax = Math.max(1, Math.min(SPARKLINE_CELLS_MAX, width - label.length - 2));
  const step = Math.ceil(rates.length / cellsMax);
  const means = Array.from({ length: Math.ceil(rates.length / step) }, (_, cell) => {
    const part = rates.slice(cell * step, (cell + 1) * step);
    return part.reduce((sum, rate) => sum + rate, 0) / part.length;
  });
  const highest = Math.max(...means);
  const cells = means.map((mean) => LEVELS[Math.ceil((LEVELS.length * mean) / highest) - 1] ?? " ");
  return [{ text: `${INDENT}${label}|` }, { text: cells.join(""), style: "cyan" }, { text: "|" }];
}
