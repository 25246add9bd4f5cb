// Latencies in the coarse buckets of db_bench (RocksDB, monitoring/histogram.cc). The limits are 1
// and 2, then each is 1.5 times the previous one, truncated to two digits.

import { decodeBase64 } from "../../../reports/hdr/codec.ts";
import type { Histogram } from "../../../reports/hdr/histogram.ts";
import type { Row } from "../../../reports/model/result.ts";

export type LatencyBuckets = NonNullable<Row["latencyBuckets"]>;

/** Upper limits in nanoseconds, inclusive, up to more than a day. */
const BUCKET_LIMITS_NS: readonly number[] = computeBucketLimits(1e14);

/** Returns the buckets stored in a row, or else computes them from its per-operation histograms. */
export function getLatencyBuckets(row: Row): LatencyBuckets {
  if (row.latencyBuckets !== undefined) return row.latencyBuckets;
  return row.perOperation.flatMap(({ operation, serviceHistogram }) =>
    serviceHistogram === undefined
      ? []
      : [{ operation, buckets: toBuckets(decodeBase64(serviceHistogram)) }],
  );
}

/** Assigns each histogram cell to the bucket that contains the cell's midpoint. */
function toBuckets(histogram: Histogram): LatencyBuckets[number]["buckets"] {
  const buckets: LatencyBuckets[number]["buckets"] = [];
  let index = 0;
  for (const { lowestValue, highestValue, count } of histogram.recordedCells()) {
    const middle = (lowestValue + highestValue) / 2;
    while (index < BUCKET_LIMITS_NS.length - 1 && middle > BUCKET_LIMITS_NS[index]!) index++;
    const toNs = BUCKET_LIMITS_NS[index]!;
    const last = buckets.at(-1);
    if (last?.toNs === toNs) last.count += count;
    else buckets.push({ fromNs: index === 0 ? 0 : BUCKET_LIMITS_NS[index - 1]!, toNs, count });
  }
  return buckets;
}

function computeBucketLimits(maxNs: number): number[] {
  const limits = [1, 2];
  for (let limit = 3; limits.at(-1)! < maxNs; limit *= 1.5) {
    let digits = Math.floor(limit);
    let unit = 1;
    while (digits / 10 > 10) {
      digits = Math.floor(digits / 10);
      unit *= 10;
    }
    limits.push(digits * unit);
  }
  return limits;
}
