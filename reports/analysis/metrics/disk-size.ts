// Reads the size of a store on disk from a row, and averages it over the run.

import type { Result, Row } from "../../model/result.ts";
import { readStat } from "./engine-stats.ts";

/** The first statistical method whose claims weight the samples by their writes. */
const WEIGHTED_METHOD_MIN = 5;

/** A faster engine inserts more in a set time, which must not make it look larger. */
export function readScaledSize(row: Row, name: "diskBytes" | "peakDiskBytes"): number | undefined {
  const bytes = row.stats[name];
  return typeof bytes === "number" ? Math.round(bytes / (row.growthFactor ?? 1)) : undefined;
}

/**
 * Returns the mean over the run, because a compaction temporarily needs space for both its inputs
 * and its outputs. If the size of the data is unknown, returns what the engine reported at the end.
 */
export function readSpaceAmplification(row: Row): number | undefined {
  const { liveBytes } = row;
  const dataBytes = row.dataBytes ?? (liveBytes && (liveBytes.start + liveBytes.end) / 2);
  if (dataBytes === undefined) return readStat(row, "spaceAmplification");
  const sizeBytes = computeMeanDiskBytes(row);
  return sizeBytes === undefined ? undefined : sizeBytes / dataBytes;
}

/**
 * Returns the mean over the run's writes, by the trapezoidal rule. Samples are taken by the clock,
 * so their plain mean would depend on the speed of the machine, and on every stall. A run without
 * counted writes gets that plain mean.
 */
function computeMeanDiskBytes(row: Row): number | undefined {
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
 * they can be checked and published with their own method.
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

function computePlainMean({ samples = [], stats }: Row): number | undefined {
  const sizes = [...samples.map((sample) => sample.stats.diskBytes), stats.diskBytes];
  const known = sizes.filter((size) => typeof size === "number");
  if (known.length === 0) return undefined;
  return known.reduce((sum, size) => sum + size, 0) / known.length;
}
