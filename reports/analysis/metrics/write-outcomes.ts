// Counts what became of acknowledged writes: lost writes, lost updates and siblings.

import type { Row } from "../../model/result.ts";

/**
 * Counts lost writes. `gone` is the number of acknowledged writes of the run that the store lost.
 * Writes from before the measurement were acknowledged too, but only the lost ones among them
 * (`goneEarlier`) are known, so only those are added to the total.
 */
export function countLostWrites({ staleness }: Row) {
  if (staleness?.gone === undefined) return undefined;
  const { gone, goneEarlier = 0, writes } = staleness;
  return { count: gone + goneEarlier, total: writes + goneEarlier };
}

/**
 * Returns undefined if no write depended on a read and none was lost, because a 0 would then say
 * nothing about the store.
 */
export function countLostUpdates({ staleness }: Row) {
  if (staleness === undefined) return undefined;
  const { lostUpdates: count, writes, mergedWrites = writes } = staleness;
  return count + mergedWrites === 0 ? undefined : { count, total: Math.max(count, mergedWrites) };
}

export function countSiblingReads({ staleness }: Row) {
  if (!staleness?.reads || staleness.siblingReads === undefined) return undefined;
  return { count: staleness.siblingReads, total: staleness.reads };
}

export function computeSiblingShare(row: Row): number | undefined {
  const reads = countSiblingReads(row);
  return reads && reads.count / reads.total;
}
