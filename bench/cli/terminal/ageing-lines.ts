// Formats how stores have aged: one table, and the large effects below it.

import type { AgeingStudy } from "../../../reports/analysis/ageing.ts";
import { composeAgeingAnswer, MEASURES_TITLE } from "../../../reports/text/ageing/answer.ts";
import { buildAgeingTable } from "../../../reports/text/ageing/table.ts";
import {
  fitsWidth,
  formatTable,
  type Table,
  type TextLine,
} from "../../../reports/text/layout/table.ts";
import { formatAnswerLines, wrapText } from "../../../reports/text/layout/wrap.ts";
import { formatHeading } from "./set-layout.ts";

export function formatAgeingLines(study: AgeingStudy, width: number): TextLine[] {
  const table = buildAgeingTable(study);
  const { headline, effects, measures, scope } = composeAgeingAnswer(study);
  const indent = (line: string) => wrapText(line, width - 2, "  ").map((part) => `  ${part}`);
  return [
    ...formatHeading("ageing", study.conditionList, width),
    ...(table ? [...formatWithin(table, width), ...wrapText(table.legend, width), ""] : []),
    ...formatAnswerLines([headline], width),
    ...effects.flatMap(indent),
    ...scope.flatMap((sentence) => wrapText(sentence, width, "  ")),
    ...(measures.length === 0 ? [] : ["", MEASURES_TITLE, ...measures.flatMap(indent)]),
  ];
}

/** If the table is too wide, the sizes on disk get a table of their own. */
function formatWithin(table: Table, width: number): TextLine[] {
  const lines = formatTable(table, width);
  const end = table.head.findLastIndex(([metric]) => metric === "disk") + 1;
  if (fitsWidth(lines, width) || end === 0 || end === table.head.length) return lines;
  const formatColumns = (isKept: (cell: unknown, column: number) => boolean) => {
    const rows = table.rows.map((row) => row.filter(isKept));
    return formatTable({ head: table.head.filter(isKept), rows }, width);
  };
  return [...formatColumns((_, i) => i < end), "", ...formatColumns((_, i) => i === 0 || i >= end)];
}
