// The notes on sizes and memory.

import { formatDigits } from "../format.ts";
import type { Row } from "../model/result.ts";
import { createNote, type Note } from "../model/row/row-notes.ts";

/** From this growth on, the values that are not scaled may mislead. */
export const LARGE_GROWTH_FACTOR = 1.25;

export function describeGrowth(rows: readonly Row[]): Note[] {
  const factor = rows.reduce((most, { growthFactor = 1 }) => Math.max(most, growthFactor), 1);
  if (factor === 1) return [];
  const text =
    `Inserts grew the stores by up to ${formatDigits(factor)} times, so sizes on disk are scaled ` +
    "to the stated data. Memory, mapped files and the time to reopen are not.";
  return [createNote(factor < LARGE_GROWTH_FACTOR ? "method" : "grown", text)];
}
