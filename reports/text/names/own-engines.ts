// Says what our own engines are, for readers who meet them for the first time.

import type { Row } from "../../model/result.ts";
import { getEngineLabel } from "../../stored/rows.ts";

const DESCRIPTIONS = new Map([
  ["hashlog", "a log with a hash index"],
  ["lsm", "a compressed LSM tree"],
  ["memory", "in memory, backed by files"],
]);

/** Returns a few words on each of our own engines in the rows. */
export function describeOwnEngines(rows: readonly Row[]): Map<string, string> {
  const names = new Set(rows.filter(({ external }) => !external).map(getEngineLabel));
  return new Map([...DESCRIPTIONS].filter(([name]) => names.has(name)));
}

/** Returns "" if there is no description. */
export function formatEngineLegend(descriptions: ReadonlyMap<string, string>): string {
  const entries = [...descriptions].map((entry) => entry.join(": "));
  return entries.length === 0 ? "" : `${entries.join("; ")}.`;
}
