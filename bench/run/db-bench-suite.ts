// The benchmarks of RocksDB's db_bench, with the same names and semantics: a fill starts with an
// empty store, and every other benchmark uses the data that the previous benchmarks left.

import {
  countDbBenchOperations,
  DB_BENCHMARK_NAMES,
  type DbBenchmark,
  findDbBenchmark,
} from "../../workloads/db-bench/benchmarks.ts";
import type { DbBenchOptions } from "../../workloads/db-bench/db-bench-workload.ts";
import { OperationKind } from "../../workloads/workload.ts";
import type { RunWorkload } from "../plan/planned-run.ts";
import { markFoundKeys } from "./found-keys.ts";
import type { Suite, SuiteSettings } from "./suite.ts";

/**
 * Distance between the seeds of benchmarks, so that runs with neighbouring seeds share no random
 * number streams.
 */
const SEED_STEP = 1_000_003;

export const dbBenchSuite: Suite = {
  name: "db_bench",
  benchmarks: DB_BENCHMARK_NAMES,
  defaults: ["fillrandom", "readrandom", "readseq"],
  defaultValueBytes: 100,
  warmupScope: "only before reads and seeks at random keys, which change nothing",
  // Flags a store as not comparable if it found a different number of keys than the other stores.
  mark: markFoundKeys,
  plan(settings, position) {
    const { benchmarks, durability, workload, writerOpsPerSec: opsPerSec } = settings;
    const { benchmark: name, seed, ...sizes } = buildOptions(settings, position);
    const benchmark = findDbBenchmark(name);
    const writer = {
      seed: deriveSeed(settings, position + benchmarks.length),
      ...(opsPerSec === undefined ? {} : { opsPerSec }),
    };
    // A store whose fill was cut short is loaded, and must then find as many keys as the others.
    const fill = benchmarks.slice(0, position).findLast((each) => each.startsWith("fill"));
    const isSparse = settings.timedWarmupOperations !== undefined && fill === "fillrandom";
    return {
      seed,
      durability: benchmark.synced ? "sync" : durability,
      // The store's state when the run starts: empty, or as the previous benchmark left it.
      finds: benchmark.store === "empty" ? "empty" : "as-left",
      // Whether the run starts without waiting for pending compactions.
      isUnsettled: benchmark.unsettled,
      workload: {
        ...workload,
        ...sizes,
        name,
        warmupOperations: isWarmedUp(benchmark) ? workload.warmupOperations : 0,
        dbBench: {
          ...(benchmark.hasConcurrentWriter && { writer }),
          ...(isSparse && { isSparse }),
        },
      },
      notes: listNotes(benchmark, { ...sizes, durability }),
    };
  },
};

function buildOptions({ workload, ...settings }: SuiteSettings, position: number): DbBenchOptions {
  const { records, valueBytes } = workload;
  const benchmark = settings.benchmarks[position]!;
  const operations = countDbBenchOperations(findDbBenchmark(benchmark), workload.operations);
  return { benchmark, records, operations, seed: deriveSeed(settings, position), valueBytes };
}

/** The seed depends on the benchmark's position, so that reads do not repeat a fill's key order. */
function deriveSeed({ seed }: Pick<SuiteSettings, "seed">, position: number): number {
  return (seed + SEED_STEP * (position + 1)) % Number.MAX_SAFE_INTEGER;
}

/** Only benchmarks that do not change the store are warmed up. */
function isWarmedUp({ shape, kind, order }: DbBenchmark): boolean {
  const reads = kind === OperationKind.read || kind === OperationKind.scan;
  return shape === "operations" && reads && order !== "mixgraph";
}

function listNotes(
  { divisor, synced }: DbBenchmark,
  {
    records,
    operations,
    durability,
  }: Pick<RunWorkload, "records" | "operations"> & Pick<SuiteSettings, "durability">,
): string[] {
  const notes: string[] = [];
  if (divisor > 1) {
    const keys = Math.max(1, Math.floor(records / divisor));
    notes.push(
      `${operations} operations on ${keys} keys: 1/${divisor} of ` +
        "the requested number, as in db_bench",
    );
  }
  if (synced && durability !== "sync") {
    notes.push(`uses durability sync, although the run was configured with ${durability}`);
  }
  return notes;
}
