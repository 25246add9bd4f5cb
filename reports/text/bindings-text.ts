// Explains the mark of the engines that ran through a binding.

import { findBinding } from "../analysis/bindings.ts";
import type { Row } from "../model/result.ts";
import { getStore } from "../stored/rows.ts";

/** Returns a sentence that explains the mark, or none if there is no engine. */
export function describeBindings(engines: readonly string[]): string[] {
  if (engines.length === 0) return [];
  const names = [...new Set(engines)];
  const drivers = names.flatMap((name) =>
    /^(?:rocksdb|lmdb)$/.test(name) ? `${name}-native` : [],
  );
  const fix = `; use ${drivers.join(" and ")} instead, after \`ringbench drivers build\``;
  const cost = "ran through a binding for Node, whose cost is part of every operation";
  return [`${names.join(", ")} ${cost}${drivers.length > 0 ? fix : ""}.`];
}

export function describeRowBindings(rows: readonly Row[]): string[] {
  return describeBindings(rows.filter(findBinding).map((row) => getStore(row).engine));
}
