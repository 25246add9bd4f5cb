// Averages the size of a store on disk over a run.

import type { Result, Row } from "../../model/result.ts";

/** The first statistical method whose claims weight the samples by their writes. */
const WEIGHTED_METHOD_MIN = 5;
/** This is a small part of the 10 % by which a rerun may differ. */
const MEANS_DIFFERENCE_MAX = 0.03;

/**
 * Returns the mean over the run's writes, by the trapezoidal rule. Samples are taken by the clock,
 * so their plain mean would depend on the speed of the machine, and on every stall. A run without
 * counted writes gets that plain mean.
 */
export function computeMeanDiskBytes(row: Row): number | undefined {
  const points = (row.samples ?? []).flatMap(({ stats: { diskBytes, userBytesWritten = 0 } }) => {
    return diskBytes === undefined ? [] : [{ diskBytes, userBytesWritten }];
  });
  let area = 0;
  let writtenBytes = 0;
  for (const [i, to] of points.slice(1).entries()) {
    const from = points[i]!;
    // The counter starts over if the store is reopened.
    const stepBytes = Math.max(0, to.userBytesWritten - from.userBytesWritten);
    area += (stepBytes * (from.diskBytes + to.diskBytes)) / 2;
    writtenBytes += stepBytes;
  }
  return writtenBytes > 0 ? area / writtenBytes : computePlainMean(row);
}

/**
 * Returns the rows with the space amplification that the stored claims were evaluated with, so that
 * a result of an earlier release can still be checked and published.
 */
export function listRowsAsEvaluated({ rows, claims = [] }: Result): readonly Row[] {
  if (claims.every(({ method = 1 }) => method >= WEIGHTED_METHOD_MIN)) return rows;
  return rows.map((row) => {
    const { dataBytes, ...others } = row;
    const sizeBytes = computePlainMean(row);
    if (dataBytes === undefined || sizeBytes === undefined) return row;
    return { ...others, stats: { ...row.stats, spaceAmplification: sizeBytes / dataBytes } };
  });
}

/**
 * Returns whether the rows of a rerun can be held to the space amplification of the original. What
 * an earlier release has published keeps only the plain mean, which stands for the mean over the
 * writes only in a run that is long enough for them to agree.
 */
export function canCompareSpace(original: Row, reruns: readonly Row[]): boolean {
  if (original.dataBytes !== undefined || original.stats.spaceMean === "writes") return true;
  return reruns.every((rerun) => {
    const ratio = (computeMeanDiskBytes(rerun) ?? 1) / (computePlainMean(rerun) ?? 1);
    return !(Math.abs(ratio - 1) > MEANS_DIFFERENCE_MAX);
  });
}

function computePlainMean({ samples = [], stats }: Row): number | undefined {
  const sizes = [...samples.map((sample) => sample.stats.diskBytes), stats.diskBytes];
  const known = sizes.filter((size) => typeof size === "number");
  if (known.length === 0) return undefined;
  return known.reduce((sum, size) => sum + size, 0) / known.length;
}
