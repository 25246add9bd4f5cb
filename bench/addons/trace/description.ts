// Describes a trace by statistics that contain no key. Nothing is sampled.

import { listExpiries } from "../../../workloads/traces/expiries.ts";
import {
  type OperationTrace,
  UNKNOWN_SIZE_INDEX,
} from "../../../workloads/traces/operation-trace.ts";
import { isWrite, OperationKind } from "../../../workloads/workload.ts";
import { describeArrivals } from "./description/arrivals.ts";
import { describeCache } from "./description/hit-ratios.ts";
import { LogHistogram } from "./description/log-histogram.ts";

const GROWTH_POINTS = 20;

interface DescriptionOptions {
  /** The size to assume for a key whose value has no size anywhere in the trace. */
  readonly valueBytes?: number | undefined;
  /** Receives the completed fraction, from 0 to 1. */
  readonly onProgress?: (fraction: number) => void;
}

/** The fields are explained in reports/model/trace.ts. */
export function describeTrace(trace: OperationTrace, options: DescriptionOptions = {}) {
  const { valueBytes, onProgress = () => {} } = options;
  const isStored = markStoredKeys(trace);
  const unknownSizeKeys = isStored.reduce((count, stored, key) => {
    return count + (trace.firstSizes[key] === UNKNOWN_SIZE_INDEX ? stored : 0);
  }, 0);
  const unknownValueBytes = unknownSizeKeys === 0 ? 0 : (valueBytes ?? null);
  // One array serves two purposes in turn, since a trace may have 20 million keys.
  const scratch = new Uint32Array(trace.table.count);
  const growth = listGrowth(trace, isStored, unknownValueBytes, scratch);
  const { keySizes, ...popularity } = describeKeys(trace, scratch.fill(0));
  const { keys, bytes } = growth.at(-1)!;
  const { mix, ...sizes } = describeOperations(trace, isStored);
  const time = trace.timesUs === undefined ? null : describeArrivals(trace.timesUs);
  const expiries = listExpiries(trace);
  return {
    operations: trace.length,
    mix,
    sizes: {
      keyBytes: keySizes,
      ...sizes,
      unknownSizeKeys,
      assumedValueBytes: unknownSizeKeys === 0 ? null : unknownValueBytes,
    },
    time,
    timeProblem:
      time === null ? (trace.timeProblem ?? "all operations have the same timestamp") : null,
    expiry: describeExpiry(trace, expiries.length),
    workingSet: { keys, bytes, ...popularity, growth },
    cache: describeCache(trace, { expiries, unknownValueBytes, onProgress }),
  };
}

/** Returns 1 for each key that has a record at some time. */
function markStoredKeys({ kinds, keys, loaded, table, length }: OperationTrace): Uint8Array {
  const isStored = new Uint8Array(table.count);
  for (const key of loaded) isStored[key] = 1;
  for (let i = 0; i < length; i++) {
    if (isWrite(kinds[i] as OperationKind)) isStored[keys[i]!] = 1;
  }
  return isStored;
}

function describeOperations(trace: OperationTrace, isStored: Uint8Array) {
  const { kinds, keys, amounts, sizes, redirected, length } = trace;
  const written = new LogHistogram();
  const read = new LogHistogram();
  const scanned = new LogHistogram();
  const counts = new Uint32Array(Object.keys(OperationKind).length);
  let recordedMisses = 0;
  for (let i = 0; i < length; i++) {
    const kind = kinds[i] as OperationKind;
    const amount = amounts[i]!;
    counts[kind]!++;
    if (kind === OperationKind.delete) continue;
    if (kind === OperationKind.scan) scanned.record(amount);
    else if (redirected[i] === 1 || isStored[keys[i]!] === 0) recordedMisses++;
    else if (amount !== UNKNOWN_SIZE_INDEX) (isWrite(kind) ? written : read).record(sizes[amount]!);
  }
  const mix = {
    get: counts[OperationKind.read]!,
    set: counts[OperationKind.update]!,
    add: counts[OperationKind.insert]!,
    readModifyWrite: counts[OperationKind.readModifyWrite]!,
    delete: counts[OperationKind.delete]!,
    scan: counts[OperationKind.scan]!,
  };
  return {
    mix,
    writtenBytes: written.summarize(),
    readBytes: read.summarize(),
    scanRecords: scanned.summarize(),
    unknownSizeWrites: mix.set + mix.add + mix.readModifyWrite - written.count,
    unknownSizeGets: mix.get - recordedMisses - read.count,
  };
}

/** @param largest zeros, by key; receives 1 plus the largest size of the key's record so far */
function listGrowth(
  trace: OperationTrace,
  isStored: Uint8Array,
  unknownValueBytes: number | null,
  largest: Uint32Array,
) {
  const { kinds, amounts, sizes, firstSizes, keySizes, length } = trace;
  const pointCount = Math.min(GROWTH_POINTS, length);
  const growth: { operations: number; keys: number; bytes: number | null }[] = [];
  let keys = 0;
  let bytes = 0;
  let operations = 0;
  for (let point = 1; point <= pointCount; point++) {
    for (const end = Math.round((point * length) / pointCount); operations < end; operations++) {
      const key = trace.keys[operations]!;
      if (largest[key] === 0) {
        largest[key] = 1;
        keys++;
      }
      if (isStored[key] === 0) continue;
      const own = kinds[operations] === OperationKind.scan ? 0 : amounts[operations]!;
      const index = own === UNKNOWN_SIZE_INDEX ? firstSizes[key]! : own;
      const valueBytes = index === UNKNOWN_SIZE_INDEX ? (unknownValueBytes ?? 0) : sizes[index]!;
      const addedBytes = Math.max(0, 1 + keySizes[key]! + valueBytes - largest[key]!);
      largest[key]! += addedBytes;
      bytes += addedBytes;
    }
    growth.push({ operations, keys, bytes: unknownValueBytes === null ? null : bytes });
  }
  return growth;
}

/** @param uses zeros, by key; is overwritten */
function describeKeys({ keys, keySizes, length }: OperationTrace, uses: Uint32Array) {
  for (let i = 0; i < length; i++) uses[keys[i]!]!++;
  const sizes = new LogHistogram();
  let usedOnceKeys = 0;
  for (let key = 0; key < uses.length; key++) {
    if (uses[key]! > 0) sizes.record(keySizes[key]!);
    if (uses[key] === 1) usedOnceKeys++;
  }
  const popularKeys = Math.ceil(sizes.count / 100);
  const popular = uses.sort().subarray(-popularKeys);
  const popularOperations = popular.reduce((sum, count) => sum + count, 0);
  return { keySizes: sizes.summarize()!, usedOnceKeys, popularKeys, popularOperations };
}

function describeExpiry(trace: OperationTrace, expiredRecords: number) {
  const { timesUs, expiresUs } = trace;
  if (timesUs === undefined) return null;
  const ttls = new LogHistogram();
  for (let i = 0; i < (expiresUs?.length ?? 0); i++) {
    if (expiresUs![i]! > 0) ttls.record(Math.max(0, Math.round(expiresUs![i]! - timesUs[i]!)));
  }
  if (ttls.count === 0) return null;
  return { ttlUs: ttls.summarize(), olderKeys: 0, expiredRecords };
}
