// Computes the hit ratio of an LRU cache of every size. Keys exist when they do in a replay.
//
//  1. The cache starts empty, and only gets count as hits or misses.
//  2. A write, or a get that finds a record, makes the record the most recently used one.
//  3. A delete, or the end of a TTL, frees the record's space at once.
//  4. A get that finds no record misses at every size, and caches nothing. Scans bypass the cache.

import {
  type OperationTrace,
  UNKNOWN_SIZE_INDEX,
} from "../../../../workloads/traces/operation-trace.ts";
import { OperationKind } from "../../../../workloads/workload.ts";
import { LogHistogram } from "./log-histogram.ts";
import { LruStack } from "./lru-stack.ts";

const TARGET_PERCENTS = [50, 60, 70, 80, 90, 95, 99];
const PROGRESS_OPERATIONS = 2 ** 18;

interface CacheCurve {
  /** The size that each hit ratio needs, at most 0.2 % too high; null if it is out of reach. */
  readonly targets: { readonly hitRatio: number; readonly size: number | null }[];
  /** Exact values at powers of two. The last point is the smallest size that hits the ceiling. */
  readonly points: { readonly size: number; readonly hitRatio: number }[];
}

export interface CacheDescription {
  readonly gets: number;
  /** Gets that miss at every size, because the cache has not seen the record yet. */
  readonly firstAccesses: number;
  /** Gets that miss at every size, because there is no record. */
  readonly absentGets: number;
  readonly hitRatioMax: number;
  readonly byKeys: CacheCurve;
  readonly byBytes: CacheCurve | null;
}

interface CacheOptions {
  /** From `listExpiries`. */
  readonly expiries: Float64Array;
  /** The size of values whose size is unknown; null for no curve in bytes. */
  readonly unknownValueBytes: number | null;
  readonly onProgress: (fraction: number) => void;
}

/** Returns the weight in the cache of the record that an operation reads or writes. */
type Weigh = (position: number, key: number) => number;

/** Returns null if the trace has no gets. */
export function describeCache(
  trace: OperationTrace,
  { expiries, unknownValueBytes, onProgress }: CacheOptions,
): CacheDescription | null {
  if (!trace.kinds.includes(OperationKind.read)) return null;
  const { amounts, sizes, firstSizes, keySizes } = trace;
  const stack = new LruStack(trace.table.count, trace.length);
  const passes = unknownValueBytes === null ? 1 : 2;
  const runPass = (pass: number, weigh: Weigh) => {
    stack.clear();
    return simulate(trace, expiries, stack, weigh, (done) => onProgress((pass + done) / passes));
  };
  const weighBytes: Weigh = (position, key) => {
    const index = amounts[position]!;
    if (index !== UNKNOWN_SIZE_INDEX) return keySizes[key]! + sizes[index]!;
    const lastWeight = stack.getWeight(key);
    if (lastWeight > 0) return lastWeight;
    const first = firstSizes[key]!;
    return keySizes[key]! + (first === UNKNOWN_SIZE_INDEX ? unknownValueBytes! : sizes[first]!);
  };
  const { depths, firstAccesses, absentGets } = runPass(0, () => 1);
  const gets = depths.count + firstAccesses + absentGets;
  return {
    gets,
    firstAccesses,
    absentGets,
    hitRatioMax: depths.count / gets,
    byKeys: createCurve(depths, gets),
    byBytes: passes === 1 ? null : createCurve(runPass(1, weighBytes).depths, gets),
  };
}

function simulate(
  trace: OperationTrace,
  expiries: Float64Array,
  stack: LruStack,
  weigh: Weigh,
  onProgress: (fraction: number) => void,
) {
  const { kinds, keys, redirected, length } = trace;
  const keyCount = trace.table.count;
  const exists = new Uint8Array(keyCount);
  for (const key of trace.loaded) exists[key] = 1;
  const depths = new LogHistogram();
  let firstAccesses = 0;
  let absentGets = 0;
  let expired = 0;
  for (let position = 0; position < length; position++) {
    if (position % PROGRESS_OPERATIONS === 0) onProgress(position / length);
    while (expired < expiries.length && expiries[expired]! < (position + 1) * keyCount) {
      const expiredKey = expiries[expired++]! - position * keyCount;
      exists[expiredKey] = 0;
      stack.remove(expiredKey);
    }
    const key = keys[position]!;
    const kind = kinds[position] as OperationKind;
    if (kind === OperationKind.scan) continue;
    if (kind === OperationKind.delete) {
      exists[key] = 0;
      stack.remove(key);
    } else if (kind !== OperationKind.read) {
      exists[key] = 1;
      stack.put(key, weigh(position, key));
    } else if (exists[key] === 0 || redirected[position] === 1) {
      absentGets++;
    } else {
      const depth = stack.findDepth(key);
      if (depth === 0) firstAccesses++;
      else depths.record(depth);
      stack.put(key, weigh(position, key));
    }
  }
  return { depths, firstAccesses, absentGets };
}

function createCurve(depths: LogHistogram, gets: number): CacheCurve {
  const targets = TARGET_PERCENTS.map((percent) => ({
    hitRatio: percent / 100,
    size: depths.findValueAtRank(Math.ceil((percent * gets) / 100)),
  }));
  if (depths.count === 0) return { targets, points: [] };
  const sizes: number[] = [];
  for (let size = 1; size < depths.max; size *= 2) {
    if (2 * size >= depths.min) sizes.push(size);
  }
  sizes.push(depths.max);
  const points = sizes.map((size) => ({ size, hitRatio: depths.countUpTo(size) / gets }));
  return { targets, points };
}
