// Finds the space that the calls of a workload need in the queue of native clients.

import type { Capabilities } from "../../../engines/engine.ts";
import { DbBenchWorkload } from "../../../workloads/db-bench/db-bench-workload.ts";
import { createSizeTable } from "../../../workloads/patterns/size-distribution.ts";
import type { Workload } from "../../../workloads/workload.ts";
import { CoreWorkload } from "../../../workloads/ycsb/core-workload.ts";
import { TICKET_WORDS, WRITE_WORDS } from "./protocol.ts";

/** The queue holds three calls, and each client a copy of one. */
export const CALL_BYTES_MAX = 128 << 20;
/** Each key has its offsets and its ticket. */
const KEY_OVERHEAD_BYTES = 4 * (WRITE_WORDS + TICKET_WORDS);
/** The keys of YCSB are "user" and a number. */
const CORE_KEY = { prefixBytes: 4, digits: 20 };

type Limits = Pick<Capabilities, "maxKeyBytes" | "maxValueBytes">;

/** Returns the most bytes that a call of the run phase has beside one key. */
export function computeCallBytes(workload: Workload, limits: Limits): number {
  const valueBytes = Math.min(workload.recordBytesMax, limits.maxValueBytes);
  if (workload.access === undefined) return valueBytes;
  const { batch, multiGet } = workload.access;
  // A key that is meant to be absent has one more byte, and so may a bound.
  const keyBytes = Math.min(findKeyBytesMax(workload), limits.maxKeyBytes) + 1 + KEY_OVERHEAD_BYTES;
  return Math.max(batch * (keyBytes + valueBytes), multiGet * keyBytes);
}

function findKeyBytesMax(workload: Workload): number {
  if (workload instanceof DbBenchWorkload) {
    return workload.keyBytes + workload.benchmark.extraKeyBytes;
  }
  if (workload instanceof CoreWorkload) {
    return CORE_KEY.prefixBytes + Math.max(CORE_KEY.digits, workload.settings.zeroPadding);
  }
  const { keysize } = workload.properties;
  if (keysize === undefined) return Number.POSITIVE_INFINITY;
  return createSizeTable("keysize", keysize, 0, Number.MAX_SAFE_INTEGER).at(-1)!;
}
