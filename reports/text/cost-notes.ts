// The notes on sizes and memory.

import { formatDigits, formatNames } from "../format.ts";
import type { Row } from "../model/result.ts";
import { createNote, type Note } from "../model/row/row-notes.ts";
import { getEngineLabel } from "../stored/rows.ts";

export function listCostNotes(rows: readonly Row[]): Note[] {
  return [...describeGrowth(rows), ...describeFormerCosts(rows)];
}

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

function describeFormerCosts(rows: readonly Row[]): Note[] {
  if (!rows.some(({ costsRevision }) => costsRevision)) return [];
  const former = rows.filter(({ costsRevision, cluster, target = "engine", stats }) => {
    return !costsRevision && !cluster && target === "engine" && stats.diskBytes !== undefined;
  });
  former.push(...rows.filter(({ formerMetrics }) => formerMetrics));
  if (former.length === 0) return [];
  const names = formatNames([...new Set(former.map(getEngineLabel))]);
  const effect = former.some(({ formerMetrics }) => formerMetrics)
    ? "medians leave those values out where there are newer ones"
    : "do not compare them with the newer ones";
  const cause = `An earlier release defined some metrics of ${names} differently`;
  return [createNote("scope", `${cause}; ${effect}.`)];
}
