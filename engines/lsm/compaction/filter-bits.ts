// Divides the memory for filters among the sorted runs of a store (Dayan, Athanassoulis, Idreos:
// Monkey, SIGMOD 2017, section 4). A get of an absent key probes the filter of every run, and many
// bits per key cost little memory in a small run. The sum of the false positive rates is smallest
// if the rate of a run is proportional to its number of keys.
//
// The bits per key of a new table are computed from the shape of the store when the table is
// written. Older tables keep their filters until they are merged, so the memory budget is met only
// on average.

import { sum } from "../../sum.ts";
import type { FilterKind } from "../table/filter.ts";
import type { Table } from "../table/table.ts";
import type { TreeVersion } from "../version.ts";
import type { CompactionPlan } from "./compaction-plan.ts";

/** The additional bits per key that reduce the false positive rate by a factor of e. */
const BITS_PER_FACTOR: Readonly<Record<FilterKind, number>> = {
  bloom: 1 / Math.LN2 ** 2,
  fuse: 1.125 / Math.LN2,
};

/** Returns the filter bits per key for run `at`. `runs` has the key count of each run. */
export function computeRunFilterBits(
  runs: readonly number[],
  at: number,
  bitsPerKey: number,
  kind: FilterKind,
): number {
  const keys = runs[at]!;
  // The largest runs get no filter if there is not enough memory for all runs.
  let runsWithFilter = runs.filter((count) => count > 0);
  const allBits = bitsPerKey * sum(runsWithFilter);
  for (;;) {
    const total = sum(runsWithFilter);
    const entropy = sum(runsWithFilter.map((count) => count * Math.log(count))) / total;
    const computeBits = (count: number) => {
      return allBits / total + BITS_PER_FACTOR[kind] * (entropy - Math.log(count));
    };
    const largest = Math.max(...runsWithFilter);
    if (computeBits(largest) >= 0 || runsWithFilter.length === 1)
      return Math.max(0, Math.round(computeBits(keys)));
    runsWithFilter = runsWithFilter.filter((count) => count < largest);
    if (keys >= largest) return 0;
  }
}

/**
 * Returns the key count of each run after a flush adds a table with `keyCount` keys to level 0. The
 * new run comes first.
 */
export function listRunKeysAfterFlush({ levels }: TreeVersion, keyCount: number): number[] {
  const [level0 = [], ...deeper] = levels;
  return [keyCount, ...level0.map((table) => countKeys([table])), ...deeper.map(countKeys)];
}

/**
 * Returns the key count of each run after the plan is carried out. The output's run comes first.
 */
export function listRunKeysAfterPlan(
  { levels }: TreeVersion,
  { groups, toLevel }: CompactionPlan,
): number[] {
  const merged = new Set(groups.flat());
  const [level0 = [], ...deeper] = levels.map((tables) =>
    tables.filter((table) => !merged.has(table)),
  );
  const deeperKeys = deeper.map((tables, i) => (i + 1 === toLevel ? 0 : countKeys(tables)));
  const unmergedInOutputLevel = toLevel === 0 ? [] : deeper[toLevel - 1]!;
  const output = countKeys([...merged, ...unmergedInOutputLevel]);
  return [output, ...level0.map((table) => countKeys([table])), ...deeperKeys];
}

function countKeys(tables: readonly Table[]): number {
  return sum(tables.map(({ metadata }) => metadata.keyCount));
}
