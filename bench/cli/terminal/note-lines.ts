// Formats the notes on a result for the terminal.

import { formatCountWithNoun } from "../../../reports/format.ts";
import type { Note } from "../../../reports/model/row/row-notes.ts";
import { type TextLine, withStyle } from "../../../reports/text/layout/table.ts";
import { wrapText } from "../../../reports/text/layout/wrap.ts";
import { findExplanation, isCritical, selectShownNotes } from "../../../reports/text/notes.ts";

/** Without `isVerbose`, the last line says how many notes are left out. */
export function formatNotes(notes: readonly Note[], width: number, isVerbose: boolean): TextLine[] {
  const shown = isVerbose ? notes : selectShownNotes(notes);
  const lines = shown.flatMap((note) => {
    const page = isVerbose ? findExplanation(note)?.page : undefined;
    const text = `! ${note.text}${page === undefined ? "" : ` See ${page}.`}`;
    const wrapped = wrapText(text, width, "  ");
    return isCritical(note) ? wrapped.map((line) => withStyle("yellow", line)) : wrapped;
  });
  const hidden = notes.length - shown.length;
  if (hidden === 0) return lines;
  const count = formatCountWithNoun(hidden, shown.length === 0 ? "note" : "more note");
  return [...lines, withStyle("dim", `${count}: --verbose`)];
}
