// Formats how the variants of an engine differ from their base.

import type { VariantStudy } from "../../../reports/analysis/variants.ts";
import type { TextLine } from "../../../reports/text/layout/table.ts";
import { formatAnswerLines, wrapText } from "../../../reports/text/layout/wrap.ts";
import { composeVariantAnswer } from "../../../reports/text/variant-text.ts";

export function formatVariantLines(study: VariantStudy, width: number): TextLine[] {
  const { families, basis } = composeVariantAnswer(study);
  const indent = (line: string) => wrapText(line, width - 2, "  ").map((part) => `  ${part}`);
  return [
    ...families.flatMap(({ headline, lines }) => {
      return [...formatAnswerLines([headline], width), ...lines.flatMap(indent)];
    }),
    ...basis.flatMap((sentence) => wrapText(sentence, width, "  ")),
    // The ranking of all engines follows.
    ...(study.isWholeResult ? [] : [""]),
  ];
}
