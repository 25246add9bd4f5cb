// Finds the records that expire during a trace, and replays their expiry without a clock.

import { isWrite, OperationKind } from "../workload.ts";
import { type OperationTrace, UNKNOWN_SIZE_INDEX } from "./operation-trace.ts";

/**
 * Lists the records that expire during the trace, before they are overwritten or deleted, in order.
 * An entry is `position * keyCount + key`, with the position of the first operation that no longer
 * finds the record: one number, so that a typed array can sort it.
 */
export function listExpiries(trace: OperationTrace): Float64Array {
  const { kinds, keys, timesUs, expiresUs, length } = trace;
  if (timesUs === undefined || expiresUs === undefined) return new Float64Array(0);
  const keyCount = trace.table.count;
  // The position of the key's next write or delete, or else of the last operation.
  const ends = new Uint32Array(keyCount).fill(length - 1);
  // The pages that are never written take no memory.
  const expiries = new Float64Array(length);
  let count = 0;
  const addExpiry = (key: number, from: number, atUs: number) => {
    let low = from;
    let high = ends[key]!;
    if (low > high || timesUs[high]! < atUs) return;
    while (low < high) {
      const middle = (low + high) >>> 1;
      if (timesUs[middle]! < atUs) low = middle + 1;
      else high = middle;
    }
    expiries[count++] = low * keyCount + key;
  };
  for (let position = length - 1; position >= 0; position--) {
    const kind = kinds[position] as OperationKind;
    if (!isWrite(kind) && kind !== OperationKind.delete) continue;
    const atUs = expiresUs[position]!;
    if (atUs > 0) addExpiry(keys[position]!, position + 1, atUs);
    ends[keys[position]!] = position;
  }
  return expiries.subarray(0, count).sort();
}

/** Planning asks for the same trace once per configuration. */
const tracesWithDeletes = new WeakMap<OperationTrace, OperationTrace>();

/**
 * Returns the trace for a replay that ignores its times. Each expiry becomes a delete before the
 * first operation that came after it, so the store holds the records that the recorded one held.
 */
export function insertExpiryDeletes(trace: OperationTrace): OperationTrace {
  return tracesWithDeletes.getOrInsertComputed(trace, () => {
    const expiries = listExpiries(trace);
    const { length } = expiries;
    if (length === 0) return trace;
    const keyCount = trace.table.count;
    const note = `TTLs are replayed as deletes (${length} of them), which count as operations`;
    return trace.withInserted(length, note, (i) => ({
      before: Math.floor(expiries[i]! / keyCount),
      kind: OperationKind.delete,
      key: expiries[i]! % keyCount,
      amount: UNKNOWN_SIZE_INDEX,
    }));
  });
}
