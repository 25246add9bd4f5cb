// Leveled compaction as in LevelDB, with level targets as in RocksDB's
// `level_compaction_dynamic_level_bytes`:
//  1. The deepest non-empty level holds nearly all data. The target size of each level above it is
//     the target of the next level divided by `sizeRatio`, so obsolete versions that await
//     compaction remain a small fraction of the data.
//  2. When the deepest level reaches its maximum size, all its tables move down one level without
//     being rewritten. The same applies to a level that exceeds its target while the next level is
//     empty.
//  3. The level that exceeds its target by the largest factor is compacted into the next level. The
//     tables with the fewest overlapping bytes relative to their size are picked.
//  4. All of level 0 is merged into level 1 once it has `level0Trigger` tables. Under load, step 3
//     takes priority: the more level 0 tables are merged at once, the fewer bytes of level 1 are
//     rewritten per table.
//  5. If nothing else is due, a table moves on once its deletes could remove half of the keys below
//     it. Deletes are so small that step 3 would never pick those of a queue. RocksDB also gives
//     them extra weight (`ComputeCompensatedSizes` in db/version_set.cc).

import { compareKeys } from "../../storage/keys.ts";
import type { CompactionChoice, CompactionPolicy, PolicyTable, PolicyTree } from "../policy.ts";
import { createCompactionChoice, sumTableBytes } from "./tables.ts";

/** The maximum number of tables that one plan picks from a level other than level 0. */
const TABLES_PER_PLAN_MAX = 16;
/** While a deeper level needs compaction, level 0 may exceed its trigger by this many tables. */
const LEVEL0_EXTRA_TABLES = 4;

export const leveled: CompactionPolicy = {
  name: "leveled",
  // The maximum number of tables (sorted runs) in level 0 when no compaction is due: one less than
  // the highest allowed `level0Trigger`.
  runs: 11,
  plan: (tree) => {
    const { levels, level0Trigger } = tree;
    const targets = computeTargetSizes(tree);
    const deepest = targets.length - 1;
    if (deepest > 0 && sumTableBytes(levels[deepest]!) >= targets[deepest]!) {
      return createCompactionChoice(levels[deepest]!, deepest + 1);
    }
    let fromLevel = 0;
    let best = 1;
    for (let level = 1; level < deepest; level++) {
      const score = sumTableBytes(levels[level]!) / targets[level]!;
      if (score < best) continue;
      best = score;
      fromLevel = level;
    }
    if (levels[0]!.length >= level0Trigger + (fromLevel === 0 ? 0 : LEVEL0_EXTRA_TABLES)) {
      return createCompactionChoice(levels[0]!, 1);
    }
    if (fromLevel === 0) return chooseTableOfDeletes(levels);
    const tables = levels[fromLevel]!;
    const below = levels[fromLevel + 1]!;
    if (below.length === 0) return createCompactionChoice(tables, fromLevel + 1);
    const excessBytes = sumTableBytes(tables) - targets[fromLevel]!;
    return createCompactionChoice(pickCheapestTables(tables, below, excessBytes), fromLevel + 1);
  },
  debtBytes: (tree) => {
    const { levels, level0Trigger } = tree;
    let excess = levels[0]!.length >= level0Trigger ? sumTableBytes(levels[0]!) : 0;
    for (const [level, target] of computeTargetSizes(tree).entries()) {
      if (level > 0) excess += Math.max(0, sumTableBytes(levels[level]!) - target);
    }
    return excess;
  },
};

/** Returns the size at which the deepest level moves down. */
function computeMaxLevelBytes(
  level: number,
  { levels, levelBaseBytes, sizeRatio }: PolicyTree,
): number {
  if (level === levels.length - 1) return Number.POSITIVE_INFINITY;
  return levelBaseBytes * sizeRatio ** (level - 1);
}

/** Returns the target sizes, indexed by level, from level 1 to the deepest non-empty level. */
function computeTargetSizes(tree: PolicyTree): number[] {
  const { levels, levelBaseBytes, sizeRatio } = tree;
  const deepest = levels.findLastIndex((tables) => tables.length > 0);
  const targets: number[] = [];
  if (deepest < 1) return targets;
  targets[deepest] = computeMaxLevelBytes(deepest, tree);
  let bytes = sumTableBytes(levels[deepest]!);
  for (let level = deepest - 1; level > 0; level--) {
    bytes /= sizeRatio;
    // A smaller target would not justify a separate level.
    targets[level] = Math.max(bytes, levelBaseBytes / sizeRatio);
  }
  return targets;
}

/**
 * Picks the tables with the fewest overlapping bytes in the next level relative to their size,
 * until they add up to `excessBytes`. No two picked tables overlap the same table in the next
 * level, so each can be merged independently.
 */
function pickCheapestTables(
  tables: readonly PolicyTable[],
  below: readonly PolicyTable[],
  excessBytes: number,
): PolicyTable[] {
  const chosen: PolicyTable[] = [];
  const taken = new Set<PolicyTable>();
  let bytes = 0;
  for (const { table, overlapped } of sortByMergeCost(tables, below)) {
    if (chosen.length === TABLES_PER_PLAN_MAX || (chosen.length > 0 && bytes >= excessBytes)) break;
    if (overlapped.some((lower) => taken.has(lower))) continue;
    // A table that overlaps nothing can be moved without being rewritten.
    if (overlapped.length === 0) return [table];
    for (const lower of overlapped) taken.add(lower);
    bytes += table.bytes;
    chosen.push(table);
  }
  return chosen;
}

function chooseTableOfDeletes(levels: PolicyTree["levels"]): CompactionChoice | undefined {
  for (let level = 1; level < levels.length - 1; level++) {
    const tables = levels[level]!.filter(({ deletes }) => deletes > 0);
    const keysBelow = new Map<PolicyTable, number>();
    for (const below of levels.slice(level + 1)) {
      for (const { table, overlapped } of sortByMergeCost(tables, below)) {
        const keys = overlapped.reduce((sum, lower) => sum + lower.keys, 0);
        if (keys > 0) keysBelow.set(table, (keysBelow.get(table) ?? 0) + keys);
      }
    }
    for (const [table, keys] of keysBelow) {
      if (2 * table.deletes >= keys) return createCompactionChoice([table], level + 1);
    }
  }
  return undefined;
}

/** Pairs each table with the tables it overlaps in the next level, cheapest merge first. */
function sortByMergeCost(tables: readonly PolicyTable[], below: readonly PolicyTable[]) {
  let first = 0;
  const costs = tables.map((table) => {
    while (first < below.length && compareKeys(below[first]!.largest, table.smallest) < 0) first++;
    let end = first;
    while (end < below.length && compareKeys(below[end]!.smallest, table.largest) <= 0) end++;
    const overlapped = below.slice(first, end);
    return { table, overlapped, cost: sumTableBytes(overlapped) / table.bytes };
  });
  return costs.sort((left, right) => left.cost - right.cost);
}
