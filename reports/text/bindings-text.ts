// Explains the mark of the engines that ran through a binding.

import { joinWithConjunction } from "../format.ts";
import type { Row } from "../model/result.ts";
import { getStore } from "../stored/rows.ts";

/** Returns a sentence that explains the mark, or none if no row has it. */
export function describeRowBindings(rows: readonly Row[]): string[] {
  const engines = [
    ...new Set(rows.filter(({ binding }) => binding).map((row) => getStore(row).engine)),
  ];
  if (engines.length === 0) return [];
  const measured = new Set(rows.map((row) => getStore(row).engine));
  const drivers = engines
    .flatMap((name) => (/^(?:rocksdb|lmdb|sqlite)$/.test(name) ? `${name}-native` : []))
    .filter((driver) => !measured.has(driver));
  const fix = `; avoid it with ${joinWithConjunction(drivers)}`;
  const cost = `A binding for Node slows ${joinWithConjunction(engines)}`;
  return [`${cost}${drivers.length > 0 ? fix : ""}.`];
}
