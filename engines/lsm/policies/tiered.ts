// Size-tiered compaction: all tables stay in level 0, and each table is a sorted run.
//  1. Runs that are adjacent in age and similar in size are merged into one run once there are
//     `level0Trigger` of them. All similar runs are included, so an older run is never smaller than
//     a newer one.
//  2. If there are too many runs, two similar adjacent runs are enough, and the size ratio that
//     counts as similar is raised until such runs exist. The trigger is ignored here: that many
//     adjacent runs would often include a large run, which would then be rewritten every few
//     flushes.
//
// Each merge therefore at least doubles a run, or grows it by two thirds if it is the oldest input,
// so the number of times a byte is rewritten is logarithmic in the size of the store. Only in a
// store the size of millions of memtables does step 2 raise the ratio so far that runs grow by
// less.

import type { CompactionPolicy, PolicyTable } from "../policy.ts";
import { createCompactionChoice } from "./tables.ts";

/** Runs are similar if the older one is at most this many times the sum of the newer ones. */
const TIER_RATIO = 1.5;
/** Above this number of runs, a merge is forced regardless of their sizes. */
const RUNS_MAX = 15;

export const tiered: CompactionPolicy = {
  name: "tiered",
  runs: RUNS_MAX,
  onlyRuns: true, // All tables stay in level 0.
  plan: ({ levels, level0Trigger }) => {
    const runs = levels[0]!;
    let similar = findSimilarRuns(runs, level0Trigger, TIER_RATIO);
    for (let ratio = TIER_RATIO; !similar && runs.length > RUNS_MAX; ratio *= TIER_RATIO) {
      similar = findSimilarRuns(runs, 2, ratio);
    }
    return similar && createCompactionChoice(similar, 0);
  },
};

/**
 * Returns the newest sequence of at least `minCount` adjacent runs in which each run is at most
 * `ratio` times the total size of the newer runs in the sequence.
 */
function findSimilarRuns(
  runs: readonly PolicyTable[],
  minCount: number,
  ratio: number,
): readonly PolicyTable[] | undefined {
  for (let first = 0; first + minCount <= runs.length; first++) {
    let sum = runs[first]!.bytes;
    let end = first + 1;
    while (end < runs.length && runs[end]!.bytes <= sum * ratio) sum += runs[end++]!.bytes;
    if (end - first >= minCount) return runs.slice(first, end);
  }
  return undefined;
}
