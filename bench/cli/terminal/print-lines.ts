// Prints lines with styles to standard output: in colour on a terminal, and plain elsewhere.

import {
  listSpans,
  PLAIN_WIDTH,
  type TextLine,
  toPlainText,
} from "../../../reports/text/layout/table.ts";
import type { CliContext } from "../context.ts";

type Output = Pick<CliContext, "out" | "stdout">;

export function printLines({ out, stdout }: Output, lines: readonly TextLine[]): void {
  if (lines.length === 0) return;
  if (stdout?.colour !== true) {
    out(toPlainText(lines));
    return;
  }
  for (const line of lines) {
    for (const { text, style } of listSpans(line)) out(text, style);
    out("\n");
  }
}

/** Returns the width for tables. A terminal whose size was never set reports 0 columns. */
export function getOutputWidth({ stdout }: Output): number {
  return stdout?.columns || PLAIN_WIDTH;
}
