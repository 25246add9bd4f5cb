// Summarizes reuse distances in bins, within which they count as evenly spread. Fixed bins would
// blur a loop, whose accesses all have one distance: that cost 5 points of hit ratio on cache2k's
// trace orm-night. So the bins begin as quarters of an octave, and the worst one is split
// repeatedly, as in the algorithm of Ramer, Douglas and Peucker.

/** A bin has the depths from the end of the one before, or 0, to just below its own end. */
export type DepthBin = [end: number, count: number];

const SPLITS_MAX = 100;
/** Four bins for each of 25 octaves, and the splits. */
export const DEPTH_BINS_MAX = 100 + SPLITS_MAX;
/**
 * A bin is good enough if it misplaces at most this share of the operations. Narrower bins would
 * leave too few keys to choose from, and so lose the locality of ranges.
 */
const ERROR_MAX = 0.01;
/** Generated depths are not quite evenly spread, so this share of a bin counts as misplaced. */
const UNEVEN_SHARE = 1 / 4;

/** @param hits for each c from 0 to the number of keys, the accesses with a depth below c */
export function fitDepthBins(hits: Uint32Array, operations: number): DepthBin[] {
  const limit = hits.indexOf(hits.at(-1)!);
  const bins: ReturnType<typeof measureBin>[] = [];
  for (let start = 0; start < limit; start = bins.at(-1)!.end) {
    const width = 1 << Math.max(0, 29 - Math.clz32(start + 1));
    bins.push(measureBin(hits, start, Math.min(limit, start + width)));
  }
  for (let splits = 0; splits < SPLITS_MAX; splits++) {
    const errors = bins.map(({ error }) => error);
    const largest = Math.max(...errors);
    if (largest <= ERROR_MAX * operations) break;
    const worst = errors.indexOf(largest);
    const { start, split, end } = bins[worst]!;
    bins.splice(worst, 1, measureBin(hits, start, split), measureBin(hits, split, end));
  }
  return bins.map(({ start, end }) => [end, hits[end]! - hits[start]!]);
}

function measureBin(hits: Uint32Array, start: number, end: number) {
  const count = hits[end]! - hits[start]!;
  let error = end - start > 1 ? UNEVEN_SHARE * count : 0;
  let split = (start + end) >>> 1;
  for (let depth = start + 1; depth < end; depth++) {
    const even = hits[start]! + (count * (depth - start)) / (end - start);
    if (Math.abs(hits[depth]! - even) <= error) continue;
    error = Math.abs(hits[depth]! - even);
    split = depth;
  }
  return { start, split, end, error };
}

/** Turns the number of accesses with the depth c - 1 into the number with a depth below c. */
export function accumulateHits(counts: Uint32Array): Uint32Array {
  for (let size = 1; size < counts.length; size++) counts[size]! += counts[size - 1]!;
  return counts;
}

/** Returns the accesses that the bins give a depth below `cacheKeys`. */
export function estimateHits(bins: readonly DepthBin[], cacheKeys: number): number {
  return bins.reduce((sum, [end, count], i) => {
    const start = bins[i - 1]?.[0] ?? 0;
    return sum + count * Math.max(0, Math.min(1, (cacheKeys - start) / (end - start)));
  }, 0);
}
