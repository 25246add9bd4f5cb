// Sizes the runs of `engines`, unless the user has done so.
//
//  1. Before the first pair, shrink the stores. Their size follows from the command alone, so that
//     a gate measures the same stores on every machine and commit.
//  2. Scale the number of operations by the time that the first pair took. That gives both versions
//     the same work, and never cuts a fill, a trace or a pattern short. The number of records stays
//     the same, so a longer `fillrandom` overwrites more of its keys.

import { formatBytes, formatCount } from "../../../../reports/format.ts";
import type { Row } from "../../../../reports/model/result.ts";
import type { MetricRequest } from "../verdict/metric-request.ts";

/** Below this, a measurement is mostly the compiler's warm-up and a few garbage collections. */
const MEASURED_NS_MIN = 4e8;
/** All benchmarks get the same number of operations, so a fast one must not prolong a slow one. */
const MEASURED_NS_MAX = 7e8;
/** A smaller gain is not worth losing the first pair. */
const FACTOR_MIN = 1.25;
/** A store of this many caches still evicts, flushes and compacts. */
const CACHES_PER_STORE = 2;
/** Sizes are rounded up to this, so that large values do not leave only a handful of keys. */
const RECORDS_STEP = 1000;
/** At 150,000 operations a second, two full rounds on such stores take under five minutes. */
const RECORDS_MAX = 100_000;
/** Below this, the smallest write buffers of some engines would take most of the cache. */
const CACHE_BYTES_MIN = 4 * 2 ** 20;

/** The stores of a command whose user has not set their size. */
export interface DefaultStores {
  readonly records: number;
  /** The smallest of the values. */
  readonly valueBytes: number;
  /** The largest of the caches. */
  readonly cacheBytes: number;
  /** Whether the user has set the cache, or settings of an engine that may have to fit into it. */
  readonly isCacheFixed: boolean;
}

export interface StoreSize {
  /** The flags to add for both versions. */
  readonly args: readonly string[];
  readonly note: string;
}

/** Returns undefined if the default is no larger than the cache requires. */
export function chooseStoreSize(
  stores: DefaultStores,
  wanted: readonly MetricRequest[] = [],
): StoreSize | undefined {
  if (wanted.some(({ limit }) => limit !== undefined)) {
    const size = `the default of ${formatCount(stores.records)} records`;
    return { args: [], note: `the stores keep ${size}, because a metric has an absolute limit` };
  }
  let { cacheBytes } = stores;
  const countNeeded = () => (CACHES_PER_STORE * cacheBytes) / stores.valueBytes;
  while (!stores.isCacheFixed && cacheBytes > CACHE_BYTES_MIN && countNeeded() > RECORDS_MAX)
    cacheBytes /= 2;
  const records = RECORDS_STEP * Math.max(1, Math.ceil(countNeeded() / RECORDS_STEP));
  if (!(records < stores.records)) return undefined;
  const cache = cacheBytes < stores.cacheBytes ? ["--cache", `${cacheBytes}`] : [];
  const reason = `which is at least twice the ${formatBytes(cacheBytes)} cache`;
  const shrunk = cache.length > 0 ? ` (down from ${formatBytes(stores.cacheBytes)})` : "";
  return {
    args: ["--records", `${records}`, ...cache],
    note: `the gate chose --records ${records}, ${reason}${shrunk}; you can set another size`,
  };
}

export function hasFlag(args: readonly string[], ...names: readonly string[]): boolean {
  return args.some((arg) => names.some((name) => arg.split("=")[0] === `--${name}`));
}

/** An experiment has the length that its file gives it. */
export function hasOwnLength(args: readonly string[]): boolean {
  return args[0] !== "engines" || hasFlag(args, "operations", "time", "trace", "speed");
}

/** Returns the value for `--operations`; undefined if the runs are about long enough. */
export function scaleOperations(rows: readonly Row[]): number | undefined {
  // Further deletes would find no record, and hide what the others cost.
  if (rows.some(({ perOperation }) => perOperation.some(({ operation }) => operation === "DELETE")))
    return undefined;
  // A single operation, such as a compaction, does not grow with their number.
  const times = rows.filter(({ operations }) => operations > 1).map(({ elapsedNs }) => elapsedNs);
  const factor = Math.min(
    MEASURED_NS_MIN / Math.min(...times),
    MEASURED_NS_MAX / Math.max(...times),
  );
  if (!(factor >= FACTOR_MIN && Number.isFinite(factor))) return undefined;
  const count = Math.max(...rows.flatMap(({ records, operations }) => [records, operations]));
  return Math.ceil(Number((factor * count).toPrecision(2)));
}
