// A ratio pairs the runs, but tables show medians. A reader who divides those may doubt it.

/** A smaller difference is common with three runs, and changes no conclusion. */
const FAR_FACTOR = 1.2;

/** Returns the ratio of the medians if it is far from the paired one, and otherwise undefined. */
export function findFarMedianRatio(
  pairedRatio: number,
  median: number | undefined,
  otherMedian: number | undefined,
): number | undefined {
  if (!median || !otherMedian || !Number.isFinite(pairedRatio)) return undefined;
  const ratio = median / otherMedian;
  return Math.max(ratio / pairedRatio, pairedRatio / ratio) > FAR_FACTOR ? ratio : undefined;
}
