// Finds the work of a simulated run that its cost profile does not price. A profile is fitted to
// gets and puts of a few small records (bench/methods/calibrate/).

import { CALIBRATED_VALUE_BYTES, type UnmodelledWork } from "../../model/cost-profile.ts";
import type { Row } from "../../model/result.ts";
import { getStore } from "../../stored/rows.ts";

/**
 * The margin admits values of 4 KiB with their stamps and field headers. There is no lower limit:
 * the smallest calibrated values have 100 B, whose price is less than the error of the model.
 */
const VALUE_BYTES_MAX = 1.1 * CALIBRATED_VALUE_BYTES;

/** Returns nothing for a row without a cost profile. */
export function listUnmodelledWork(row: Row): UnmodelledWork[] {
  const { cluster, perOperation, storeCalls, records, meanValueBytes, cacheBytes } = row;
  if (cluster?.costProfile === undefined) return [];
  const { valueBytesMax = row.valueBytes, writtenBytes } = cluster.costProfile;
  const count = (name: string) => perOperation.find((each) => each.operation === name)?.count ?? 0;
  const estimatedBytes = (records + count("INSERT")) * (meanValueBytes ?? valueBytesMax);
  const dataBytes = cluster.n * (writtenBytes ?? estimatedBytes);
  // `memory` has no cache to outgrow.
  const hasCache = getStore(row).engine !== "memory";
  const found: Readonly<Record<UnmodelledWork, boolean>> = {
    scans: count("SCAN") + (storeCalls?.scan ?? 0) > 0,
    "large values": valueBytesMax > VALUE_BYTES_MAX,
    "uncached data": hasCache && dataBytes > cacheBytes,
  };
  return (Object.keys(found) as UnmodelledWork[]).filter((work) => found[work]);
}

export function syncsWrites({ durability }: Pick<Row, "durability">): boolean {
  return durability === "group" || durability === "sync";
}
