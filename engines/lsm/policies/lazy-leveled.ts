// Lazy leveling (Dayan, Idreos: Dostoevsky, SIGMOD 2018): level 0 holds sorted runs, as in
// size-tiered compaction, above a single leveled level that holds nearly all data.
//  1. The runs are merged into that level once they reach `2 / sizeRatio` of its size. They
//     therefore average `1 / sizeRatio` of its size, about the same as the upper levels in
//     `leveled.ts`.
//  2. Until then, the runs are merged with each other, as in `tiered.ts`.
//  3. Intermediate levels, left over from a store that used leveled compaction, are merged down
//     first.
//
// As a result, a byte is rewritten about as often as in one level of leveled compaction, regardless
// of the size of the store, and obsolete versions that await compaction remain a small fraction of
// the data.

import type { CompactionPolicy } from "../policy.ts";
import { createCompactionChoice, sumTableBytes } from "./tables.ts";
import { tiered } from "./tiered.ts";

/** Returns the total size of the runs at which they are merged into a level of `levelBytes`. */
export function computeRunMergeThresholdBytes(levelBytes: number, sizeRatio: number): number {
  return (2 * levelBytes) / sizeRatio;
}

export const lazyLeveled: CompactionPolicy = {
  name: "lazy-leveled",
  // The maximum number of sorted runs in level 0 when no compaction is due.
  runs: tiered.runs,
  plan: (tree) => {
    const { levels, level0Trigger, sizeRatio } = tree;
    const used = levels.flatMap((tables, level) => (level > 0 && tables.length > 0 ? [level] : []));
    const deepest = used.at(-1) ?? 1;
    if (used.length > 1) return createCompactionChoice(levels[used[0]!]!, deepest);
    const runs = levels[0]!;
    const hasReachedThreshold =
      sumTableBytes(runs) >=
      computeRunMergeThresholdBytes(sumTableBytes(levels[deepest]!), sizeRatio);
    if (runs.length >= level0Trigger && hasReachedThreshold)
      return createCompactionChoice(runs, deepest);
    return tiered.plan(tree);
  },
};
