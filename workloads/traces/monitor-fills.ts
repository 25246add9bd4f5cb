// Finds the misses of a cache in a MONITOR capture, which shows no replies: a GET of a key that is
// not known to exist has missed if a SET of that key soon follows it. Clients that miss at the same
// time all fill the cache, so each SET accounts for one GET.

import { isWrite, OperationKind } from "../workload.ts";
import { type OperationTrace, UNKNOWN_SIZE_INDEX } from "./operation-trace.ts";
import { SECOND_US } from "./timeline.ts";

/** The longest time that an application is assumed to need to compute a missing value. */
export const FILL_SECONDS_MAX = 5;

/**
 * Leaves in `redirected` only the candidates that missed, and unloads the keys that only they would
 * have found. Returns the number of misses.
 */
export function confirmMisses(trace: OperationTrace): number {
  const { kinds, keys, amounts, redirected, timesUs, table, loaded } = trace;
  // By key: the SETs that follow and have no GET yet, and the position of the earliest.
  const fillCounts = new Uint32Array(table.count);
  const fills = new Uint32Array(table.count);
  const isLoaded = new Uint8Array(table.count);
  const twin = new Uint8Array(trace.longestKey.bytes);
  let missCount = 0;
  for (let i = trace.length - 1; i >= 0; i--) {
    const key = keys[i]!;
    const kind = kinds[i] as OperationKind;
    const gapUs = timesUs === undefined ? 0 : timesUs[fills[key]!]! - timesUs[i]!;
    const fillCount = gapUs <= FILL_SECONDS_MAX * SECOND_US ? fillCounts[key]! : 0;
    if (redirected[i] === 1 && fillCount > 0) {
      fillCounts[key]!--;
      missCount++;
      // Keys may be binary, so another key may equal the twin (I4 of OperationTrace).
      const length = table.copy(key, twin);
      twin[length - 1]! ^= 0x80;
      if (table.find(twin, 0, length) >= 0) redirected[i] = 0;
      continue;
    }
    const isFill = isWrite(kind) && kind !== OperationKind.readModifyWrite;
    redirected[i] = 0;
    fillCounts[key] = isFill ? fillCount + 1 : 0;
    fills[key] = i;
    isLoaded[key] = Number(kind !== OperationKind.delete && amounts[i] === UNKNOWN_SIZE_INDEX);
  }
  let count = 0;
  for (const key of loaded) if (isLoaded[key] === 1) loaded[count++] = key;
  loaded.length = count;
  return missCount;
}
