// A complete compaction policy for lsm: sorted runs in level 0, above one level with most data.
import type { CompactionPolicy, PolicyTable } from "ringbench/lsm";

const RUNS_MAX = 8;

export const policy: CompactionPolicy = {
  name: "tiny",
  runs: RUNS_MAX, // the most sorted runs that level 0 holds without a compaction
  plan({ levels }) {
    const [runs = []] = levels;
    if (runs.length <= RUNS_MAX) return undefined;
    const deepest = Math.max(
      1,
      levels.findLastIndex((tables) => tables.length > 0),
    );
    // The store also rewrites all overlapping tables of the target level, which is all of them.
    // That only pays off once the runs have at least a fifth of the level's size.
    const isWorthMerging = 5 * sumBytes(runs) >= sumBytes(levels[deepest]!);
    if (isWorthMerging) return { tables: listIds(runs), toLevel: deepest };
    // Otherwise, merge the two newest runs, and each older run that is no larger than their total.
    let count = 2;
    while (count < RUNS_MAX && runs[count]!.bytes <= sumBytes(runs.slice(0, count))) count++;
    return { tables: listIds(runs.slice(0, count)), toLevel: 0 };
  },
};

function sumBytes(tables: readonly PolicyTable[]): number {
  return tables.reduce((sum, { bytes }) => sum + bytes, 0);
}

function listIds(tables: readonly PolicyTable[]): number[] {
  return tables.map(({ id }) => id);
}
