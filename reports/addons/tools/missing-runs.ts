// Finds the processes of a saved output that lack benchmarks, as after a failure or a skip.
//
// A file may join different programs. A process therefore lacks a benchmark only if other processes
// have it together with everything that this one has.

import { formatFirstNames } from "../../format.ts";
import { type ExternalResults, getInvocation } from "./reader.ts";

/** Where one program follows another, their results may seem to share a single process. */
const COMPLETE_PROCESSES_MIN = 2;

/** Describes each process that lacks benchmarks. */
export function listMissingRuns({ runs, documentCount = 0 }: ExternalResults): string[] {
  const names = new Map(Array.from({ length: documentCount }, (_, i) => [i, new Set<string>()]));
  for (const [index, all] of Map.groupBy(runs, getInvocation)) {
    names.set(index, new Set(all.map(({ name }) => name)));
  }
  const kinds = [...Map.groupBy(names, ([, own]) => [...own].sort().join("\n")).values()];
  return kinds.flatMap((same) => {
    const own = same[0]![1];
    const counts = new Map<string, number>();
    for (const others of kinds) {
      const other = others[0]![1];
      if (![...own].every((name) => other.has(name))) continue;
      for (const name of other) counts.set(name, (counts.get(name) ?? 0) + others.length);
    }
    const missing = [...counts].flatMap(([name, count]) =>
      count >= COMPLETE_PROCESSES_MIN && !own.has(name) ? name : [],
    );
    if (missing.length === 0) return [];
    const problem = "missing or skipped, although other runs report it";
    return same.map(([index]) => `${formatFirstNames(missing)}, run ${index + 1}: ${problem}`);
  });
}
