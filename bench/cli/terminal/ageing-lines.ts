// Formats how stores have aged: one table, and the large effects below it.

import type { AgeingStudy } from "../../../reports/analysis/ageing.ts";
import { composeAgeingAnswer, MEASURES_TITLE } from "../../../reports/text/ageing/answer.ts";
import { buildAgeingTable } from "../../../reports/text/ageing/table.ts";
import { formatTable, type TextLine } from "../../../reports/text/layout/table.ts";
import { formatAnswerLines, wrapText } from "../../../reports/text/layout/wrap.ts";
import { formatHeading } from "./set-layout.ts";

export function formatAgeingLines(study: AgeingStudy, width: number): TextLine[] {
  const table = buildAgeingTable(study);
  const { headline, effects, measures, scope } = composeAgeingAnswer(study);
  const indent = (line: string) => wrapText(line, width - 2, "  ").map((part) => `  ${part}`);
  return [
    ...formatHeading("ageing", study.conditionList, width),
    ...(table ? [...formatTable(table, width), ...wrapText(table.legend, width), ""] : []),
    ...formatAnswerLines([headline], width),
    ...effects.flatMap(indent),
    ...scope.flatMap((sentence) => wrapText(sentence, width, "  ")),
    ...(measures.length === 0 ? [] : ["", MEASURES_TITLE, ...measures.flatMap(indent)]),
  ];
}
