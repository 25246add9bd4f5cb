// Leaves out the least important columns of a table that is too wide, and says so.

import { joinWithConjunction } from "../../../reports/format.ts";
import { type Table, type TextLine, withStyle } from "../../../reports/text/layout/table.ts";
import { wrapText } from "../../../reports/text/layout/wrap.ts";

export interface TableOptions {
  readonly width: number;
  /** Whether all columns and details are printed. */
  readonly isVerbose: boolean;
}

/** Returns the sets of columns that may be left out, beginning with the empty one. */
export function listOmissions<Column extends { readonly omissionOrder?: number | undefined }>(
  columns: readonly Column[],
  { isVerbose }: TableOptions,
): Column[][] {
  const optional = isVerbose ? [] : columns.filter(({ omissionOrder }) => omissionOrder);
  const orders = [...new Set(optional.map(({ omissionOrder }) => omissionOrder!))];
  return [0, ...orders.sort((a, b) => a - b)].map((last) => {
    return optional.filter(({ omissionOrder }) => omissionOrder! <= last);
  });
}

export function formatOmissions(titles: Table["head"], width: number): TextLine[] {
  if (titles.length === 0) return [];
  const names = titles.map((title) => `"${[title].flat().join(" ")}"`);
  const text = `--verbose adds ${joinWithConjunction(names)}.`;
  return wrapText(text, width, "  ").map((line) => withStyle("dim", line));
}
