import type { Result } from "../../reports/model/result.ts";
import { listNotes } from "../../reports/text/notes.ts";

export function listNoteTexts(
  results: readonly Result[],
  labels: readonly string[] = [],
): string[] {
  return listNotes(results, labels).map(({ text }) => text);
}
