// The supported benchmarks of RocksDB's db_bench.

import { WorkloadError } from "../errors.ts";
import { describeUnknownName } from "../nearest.ts";
import { OperationKind } from "../workload.ts";

export interface DbBenchmark {
  readonly name: DbBenchmarkName;
  /** One line for `--help` and reports. */
  readonly description: string;
  /**
   * - `operations`: many single-key operations.
   * - `scan`: the client issues a single scan over the store, and each record counts as an
   *   operation.
   * - `batches`: puts in batches, by default of DB_BENCH_BATCH_SIZE, which run at full speed.
   * - `compaction`: the only operation is compacting the store; the clients issue no operations.
   */
  readonly shape: "operations" | "scan" | "batches" | "compaction";
  /** The kind of every operation; for mixgraph, the most frequent kind. */
  readonly kind: OperationKind;
  /** Keys in ascending order, random with replacement, or drawn as in mixgraph.ts. */
  readonly order: "sequential" | "random" | "mixgraph";
  /** Whether a scan starts at the largest key and descends. */
  readonly reverse: boolean;
  /** `empty`: the store is emptied first. `filled`: it must hold the records of the load phase. */
  readonly store: "empty" | "filled";
  /** The number of bytes appended to each key so that no key is found. */
  readonly extraKeyBytes: number;
  /** Divisor for the requested numbers of keys and operations; the result is at least 1. */
  readonly divisor: number;
  /** Whether writes use `sync` durability regardless of the run's setting. */
  readonly synced: boolean;
  /** Whether the benchmark starts without waiting for compactions caused by earlier writes. */
  readonly unsettled: boolean;
  /**
   * Whether an extra client overwrites random keys concurrently. Its operations are not measured.
   */
  readonly hasConcurrentWriter: boolean;
}

/** In execution order: fills, then reads, then other writes, with deletes last. */
export const DB_BENCHMARK_NAMES = [
  "fillsync",
  "fillbatch",
  "fillseq",
  "fillrandom",
  "overwrite",
  "readafterwrites",
  "readrandom",
  "multireadrandom",
  "readmissing",
  "readseq",
  "readreverse",
  "seekrandom",
  "readwhilewriting",
  "mixgraph",
  "compact",
  "deleterandom",
] as const;
export type DbBenchmarkName = (typeof DB_BENCHMARK_NAMES)[number];

/** Number of puts in a batch of `fillbatch`. */
const DB_BENCH_BATCH_SIZE = 1000;

/** Returns the keys in a call of a benchmark, unless they are specified. */
export function getDefaultCallSizes(name: string): { batch: number; multiGet: number } {
  return {
    batch: name === "fillbatch" ? DB_BENCH_BATCH_SIZE : 1,
    // RocksDB looks this many keys up together (`MultiGetContext::MAX_BATCH_SIZE`).
    multiGet: name === "multireadrandom" ? 32 : 1,
  };
}

const COMMON = {
  shape: "operations",
  order: "random",
  reverse: false,
  store: "filled",
  extraKeyBytes: 0,
  divisor: 1,
  synced: false,
  unsettled: false,
  hasConcurrentWriter: false,
} as const;

const FILL = { ...COMMON, kind: OperationKind.insert, store: "empty" } as const;
const FULL_SCAN = {
  ...COMMON,
  shape: "scan",
  kind: OperationKind.scan,
  order: "sequential",
} as const;

const BENCHMARKS: Readonly<Record<DbBenchmarkName, Omit<DbBenchmark, "name">>> = {
  fillsync: {
    ...FILL,
    description: "puts of random keys into an empty store, each synced; 1/1000 of the operations",
    divisor: 1000,
    synced: true,
  },
  fillbatch: {
    ...FILL,
    description: `puts in key order into an empty store, ${DB_BENCH_BATCH_SIZE} per batch`,
    shape: "batches",
    order: "sequential",
  },
  fillseq: {
    ...FILL,
    description: "puts in key order into an empty store",
    order: "sequential",
  },
  fillrandom: { ...FILL, description: "puts of random keys into an empty store" },
  overwrite: {
    ...COMMON,
    description: "puts of random keys into a filled store",
    kind: OperationKind.update,
  },
  readafterwrites: {
    ...COMMON,
    description: "readrandom right after writes, while their compactions may still run",
    kind: OperationKind.read,
    unsettled: true,
  },
  readrandom: { ...COMMON, description: "gets of random keys", kind: OperationKind.read },
  multireadrandom: {
    ...COMMON,
    description: "gets of random keys, 32 per call",
    kind: OperationKind.read,
  },
  readmissing: {
    ...COMMON,
    description: "gets of random keys that do not exist",
    kind: OperationKind.read,
    extraKeyBytes: 1,
  },
  readseq: { ...FULL_SCAN, description: "one forward scan over the records" },
  readreverse: { ...FULL_SCAN, description: "one reverse scan over the records", reverse: true },
  seekrandom: {
    ...COMMON,
    description: "seeks to random keys, each reading one record",
    kind: OperationKind.scan,
  },
  readwhilewriting: {
    ...COMMON,
    description: "gets of random keys while an extra client overwrites random keys",
    kind: OperationKind.read,
    hasConcurrentWriter: true,
  },
  mixgraph: {
    ...COMMON,
    description: "gets, puts and short scans modelled on a social graph (Cao et al., FAST 2020)",
    kind: OperationKind.read,
    order: "mixgraph",
  },
  compact: {
    ...COMMON,
    description: "one compaction of the whole store",
    shape: "compaction",
    kind: OperationKind.update,
  },
  deleterandom: { ...COMMON, description: "deletes of random keys", kind: OperationKind.delete },
};

/** Looks up a benchmark; throws WORKLOAD_UNKNOWN. */
export function findDbBenchmark(name: string): DbBenchmark {
  if (isDbBenchmark(name)) return { name, ...BENCHMARKS[name] };
  const message = describeUnknownName("benchmark", name, DB_BENCHMARK_NAMES);
  throw new WorkloadError("WORKLOAD_UNKNOWN", message);
}

/**
 * Returns the number of operations to run for a requested number. As in db_bench, some benchmarks
 * run fewer. 0 means until a time limit.
 */
export function countDbBenchOperations(benchmark: DbBenchmark, operations: number): number {
  if (benchmark.shape === "compaction") return 1;
  return operations === 0 ? 0 : Math.max(1, Math.floor(operations / benchmark.divisor));
}

export function isDbBenchmark(name: string): name is DbBenchmarkName {
  return Object.hasOwn(BENCHMARKS, name);
}
