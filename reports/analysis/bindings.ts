// Finds and marks the engines that ran through a binding: a package that calls a store written in
// another language. Its cost is part of every measured call, so the store itself is faster.

import type { Result, Row } from "../model/result.ts";
import { getEngineLabel } from "../stored/rows.ts";
import { getKeyEngine } from "../stored/store-keys.ts";
import type { Subject } from "./groups.ts";

const MARK = " (binding)";

export function markBinding(name: string, hasBinding: boolean): string {
  return hasBinding ? name + MARK : name;
}

export function removeBindingMarks(text: string): string {
  return text.replaceAll(MARK, "");
}

/** Marks the names for display. The short name of a cluster is marked only if it has the engine. */
export function markSubjects(subjects: readonly Subject[]): Subject[] {
  return subjects.map((subject) => {
    const row = [...subject.rows].find(({ binding }) => binding);
    const [store = "", ...resultLabel] = subject.name.split(" · ");
    const isNamed = row !== undefined && subject.parts?.includes(getEngineLabel(row)) !== false;
    return { ...subject, name: [markBinding(store, isNamed), ...resultLabel].join(" · ") };
  });
}

/** The revisions of ringbench's adapters by engine. An engine without an entry has revision 1. */
export type AdapterRevisions = Readonly<Record<string, number>>;

export function listAdapterRevisions({
  rows,
  choices,
}: { readonly rows: readonly Row[] } & Pick<Result, "choices">): AdapterRevisions {
  const revisions = rows.flatMap((row) => {
    // Only `start` and `choose` have changed for lmdb: they used to measure it at `group`.
    const isCurrent = row.durability === "os" || row.threads !== undefined;
    const isScratchLmdb = row.binding === "lmdb" && choices !== undefined && isCurrent;
    const revision = isScratchLmdb ? "2" : /, adapter (\d+)$/.exec(row.engineVersion)?.[1];
    return revision === undefined ? [] : [[getKeyEngine(row.engine), Number(revision)]];
  });
  return Object.fromEntries(revisions);
}

/** Repeats engines/drivers/catalog.ts, which reports may not import. */
const BUILT_IN_DRIVERS = [
  "rocksdb-native",
  "lmdb-native",
  "sqlite-native",
  "pebble",
  "badger",
  "bbolt",
  "fjall",
  "redb",
];

/** @param stores the compared stores, whose names begin with their engine */
export function describeAdapterChanges(
  stores: readonly string[],
  all: readonly AdapterRevisions[],
): string[] {
  return [...new Set(stores.map(getKeyEngine))]
    .filter((engine) => new Set(all.map((revisions) => revisions[engine] ?? 1)).size > 1)
    .map((engine) => {
      const changed = BUILT_IN_DRIVERS.includes(engine)
        ? "ringbench's driver: its defaults or its build changed"
        : "ringbench's adapter";
      const effect = "which alone can change its speed and size";
      return `${engine} was measured with different revisions of ${changed}, ${effect}`;
    });
}
