// Plans the invocations of RocksDB's own db_bench, so that it runs the same benchmarks as our
// suite.
//
// The benchmarks run in the given order, on one directory:
// 1. If a benchmark needs a filled store and there is none, an untimed fill of every key precedes
//    it.
// 2. Flags apply to an entire process, so a benchmark shares the previous benchmark's process only
//    if their flags are the same. A fill needs a new process if the previous process uses an
//    existing store, because db_bench would then not empty it.
// 3. Any other new process reuses the data of the previous one, with a different seed. With the
//    same seed, `readrandom` would draw exactly the keys that `fillrandom` wrote, and find all of
//    them.
// 4. After writes, db_bench waits for the resulting compactions to finish, as our engines do.
// 5. Files are synced between processes, but not between the benchmarks of one process.

import type { Durability } from "../../../../engines/engine.ts";
import { DEFAULT_COMPRESSION_RATIO } from "../../../../workloads/buffers.ts";
import { isSteadyWorkload } from "../../../../workloads/catalogue.ts";
import { type DbBenchmark, findDbBenchmark } from "../../../../workloads/db-bench/benchmarks.ts";
import {
  MIXGRAPH_KEY_DISTRIBUTION,
  MIXGRAPH_PROPORTIONS,
  MIXGRAPH_RANGE_DISTRIBUTION,
  MIXGRAPH_SCAN_DISTRIBUTION,
  MIXGRAPH_VALUE_DISTRIBUTION,
} from "../../../../workloads/db-bench/mixgraph.ts";
import { OperationKind } from "../../../../workloads/workload.ts";
import { RATE_FLAG } from "./pacing.ts";

/** Size of keys in bytes, as in our suite. */
export const NATIVE_KEY_BYTES = 16;

/**
 * Distance between the seeds of processes. db_bench adds a small offset to the seed for each
 * benchmark and thread.
 */
const SEED_STEP = 1_000_003;

export interface PlannedBenchmark {
  /** The benchmark in our suite; undefined for an untimed fill. */
  readonly benchmark: DbBenchmark | undefined;
  /** The benchmark's name in db_bench. */
  readonly nativeName: string;
  readonly threads: number;
  /** Whether the benchmark is followed by a wait for its compactions to finish. */
  readonly waitsForCompactions: boolean;
  /** Present if the benchmark is to end by time. */
  readonly durationSeconds?: number | undefined;
}

/** One invocation of db_bench. */
export interface PlannedProcess {
  readonly flags: readonly string[];
  readonly benchmarks: readonly PlannedBenchmark[];
  /** Whether the process opens the store that the previous process left. */
  readonly usesExisting: boolean;
}

interface PlanSettings {
  readonly benchmarks: readonly string[];
  readonly workload: {
    readonly records: number;
    readonly operations: number;
    readonly seconds?: number;
    readonly valueBytes: number;
    readonly compressionRatio?: number;
  };
  readonly durability: Durability;
  readonly clients: number;
  readonly latency?: boolean;
  readonly seed: number;
  readonly writerOpsPerSec?: number;
  /** Whether time alone limits the steady benchmarks. Default: false. */
  readonly isTimed?: boolean;
  /** Default: false. */
  readonly acceptsDuration?: boolean;
  /** The fixed rate of the measured operations. Default: full speed. */
  readonly ratePerSec?: number | undefined;
}

/**
 * @param dir the data folder of all processes.
 * @param cacheBytes size of the block cache.
 */
export function planDbBench(
  settings: PlanSettings,
  dir: string,
  cacheBytes: number,
): PlannedProcess[] {
  const common = buildCommonFlags(settings, dir, cacheBytes);
  const drafts: ProcessDraft[] = [];
  let filled = false;
  const add = (
    benchmark: PlannedBenchmark,
    specificFlags: readonly string[],
    needsEmptyStore: boolean,
  ): void => {
    const last = drafts.at(-1);
    const sharesProcess =
      last?.specificFlags.join(" ") === specificFlags.join(" ") &&
      !(needsEmptyStore && last.usesExisting);
    if (sharesProcess) last.benchmarks.push(benchmark);
    else drafts.push({ specificFlags, usesExisting: !needsEmptyStore, benchmarks: [benchmark] });
  };
  const benchmarks = settings.benchmarks.map(findDbBenchmark);
  for (const [i, benchmark] of benchmarks.entries()) {
    const needsEmptyStore = benchmark.store === "empty";
    if (!needsEmptyStore && !filled) {
      // An `unsettled` benchmark deliberately starts while compactions are still pending.
      const waitsForCompactions = !benchmark.unsettled;
      const fill = {
        benchmark: undefined,
        nativeName: "filluniquerandom",
        threads: 1,
        waitsForCompactions,
      };
      add(fill, [`--num=${settings.workload.records}`, "--threads=1"], true);
    }
    const threads = countThreads(benchmark, settings);
    const durationSeconds = planDuration(benchmark, settings);
    const specificFlags = buildBenchmarkFlags(benchmark, settings, threads, durationSeconds);
    const nativeName = NATIVE_NAMES[benchmark.name] ?? benchmark.name;
    const waitsForCompactions =
      mayLeaveCompactions(benchmark) && benchmarks[i + 1]?.unsettled !== true;
    const planned = { benchmark, nativeName, threads, waitsForCompactions, durationSeconds };
    add(planned, specificFlags, needsEmptyStore);
    // A fill with a `divisor` above 1 writes only that fraction (1 / divisor) of the keys.
    filled = !needsEmptyStore || benchmark.divisor === 1;
  }
  return drafts.map(({ specificFlags, usesExisting, benchmarks }, i) => ({
    benchmarks,
    usesExisting,
    flags: [
      `--benchmarks=${benchmarks.flatMap(listNativeBenchmarks).join(",")}`,
      `--use_existing_db=${usesExisting ? 1 : 0}`,
      // With 0, db_bench would use the current time.
      `--seed=${Math.max(1, settings.seed) + i * SEED_STEP}`,
      ...specificFlags,
      ...common,
    ],
  }));
}

/** The speed of a thread that is assumed in order to predict which limit comes first. */
const ASSUMED_OPS_PER_SEC = 1e6;

/**
 * Returns the value of `--duration`, which is in whole seconds and replaces the count (class
 * Duration in RocksDB's tools/db_bench_tool.cc). So of two limits, only one can be passed. All
 * steady benchmarks honour the flag, but so do the random fills, which must not get it.
 */
function planDuration({ name }: DbBenchmark, settings: PlanSettings): number | undefined {
  const { workload, clients, ratePerSec = clients * ASSUMED_OPS_PER_SEC } = settings;
  const { seconds, operations } = workload;
  if (seconds === undefined || !settings.acceptsDuration || !isSteadyWorkload(name)) return;
  return settings.isTimed || operations > seconds * ratePerSec ? Math.ceil(seconds) : undefined;
}

const NATIVE_NAMES: Readonly<Record<string, string>> = { readafterwrites: "readrandom" };

/**
 * Returns the entries of `--benchmarks` for one benchmark. The final `stats` prints the statistics
 * since the previous `stats`.
 */
function listNativeBenchmarks({ nativeName, waitsForCompactions }: PlannedBenchmark): string[] {
  return waitsForCompactions ? [nativeName, "waitforcompaction", "stats"] : [nativeName, "stats"];
}

/** Whether compactions may still be pending after the benchmark. */
function mayLeaveCompactions({
  kind,
  order,
  unsettled,
  hasConcurrentWriter,
}: DbBenchmark): boolean {
  const isReading = kind === OperationKind.read || kind === OperationKind.scan;
  return !isReading || order === "mixgraph" || unsettled || hasConcurrentWriter;
}

interface ProcessDraft {
  /** The flags that are specific to these benchmarks, as opposed to the common flags. */
  readonly specificFlags: readonly string[];
  readonly usesExisting: boolean;
  readonly benchmarks: PlannedBenchmark[];
}

/** Scans and compactions use a single thread, as in our suite. */
function countThreads(benchmark: DbBenchmark, settings: PlanSettings): number {
  return benchmark.shape === "scan" || benchmark.shape === "compaction" ? 1 : settings.clients;
}

function buildCommonFlags(settings: PlanSettings, dir: string, cacheBytes: number): string[] {
  return [
    `--db=${dir}`,
    `--key_size=${NATIVE_KEY_BYTES}`,
    `--value_size=${settings.workload.valueBytes}`,
    "--compression_type=lz4",
    `--compression_ratio=${settings.workload.compressionRatio ?? DEFAULT_COMPRESSION_RATIO}`,
    "--bloom_bits=10",
    `--cache_size=${cacheBytes}`,
    `--histogram=${settings.latency === false ? 0 : 1}`,
    "--stats_interval_seconds=1",
    "--stats_dump_period_sec=0",
    // Make a seek read the record that it finds, not only its key, as our suite does.
    "--seek_nexts=1",
    ...(settings.benchmarks.includes("mixgraph") ? buildMixgraphFlags() : []),
  ];
}

function buildMixgraphFlags(): string[] {
  const range = MIXGRAPH_RANGE_DISTRIBUTION;
  return [
    `--keyrange_num=${range.ranges}`,
    `--keyrange_dist_a=${range.a}`,
    `--keyrange_dist_b=${range.b}`,
    `--keyrange_dist_c=${range.c}`,
    `--keyrange_dist_d=${range.d}`,
    `--key_dist_a=${MIXGRAPH_KEY_DISTRIBUTION.a}`,
    `--key_dist_b=${MIXGRAPH_KEY_DISTRIBUTION.b}`,
    `--value_k=${MIXGRAPH_VALUE_DISTRIBUTION.k}`,
    `--value_sigma=${MIXGRAPH_VALUE_DISTRIBUTION.sigma}`,
    `--mix_max_value_size=${MIXGRAPH_VALUE_DISTRIBUTION.max}`,
    `--iter_k=${MIXGRAPH_SCAN_DISTRIBUTION.k}`,
    `--iter_sigma=${MIXGRAPH_SCAN_DISTRIBUTION.sigma}`,
    `--mix_max_scan_len=${MIXGRAPH_SCAN_DISTRIBUTION.max}`,
    `--mix_get_ratio=${MIXGRAPH_PROPORTIONS.get}`,
    `--mix_put_ratio=${MIXGRAPH_PROPORTIONS.put}`,
    `--mix_seek_ratio=${MIXGRAPH_PROPORTIONS.scan}`,
  ];
}

/** Returns the flags that differ between benchmarks. db_bench counts operations per thread. */
function buildBenchmarkFlags(
  benchmark: DbBenchmark,
  settings: PlanSettings,
  threads: number,
  durationSeconds: number | undefined,
): string[] {
  const { divisor, synced } = benchmark;
  const total = settings.workload.operations / divisor;
  const perThread = Math.max(1, Math.ceil(Math.floor(Math.max(1, total)) / threads));
  // db_bench divides the number of keys by `divisor`, and the result must not be 0.
  const flags = [`--num=${Math.max(divisor, settings.workload.records)}`, `--threads=${threads}`];
  // `compact` ignores these flags, but passing them lets it share a process with adjacent
  // benchmarks, as it does with our engines.
  flags.push(`--reads=${perThread}`, `--writes=${perThread}`, `--deletes=${perThread}`);
  // Benchmarks that are never paced ignore this flag. The untimed fill does not get it.
  if (settings.ratePerSec !== undefined) flags.push(`${RATE_FLAG}=${settings.ratePerSec}`);
  if (!synced && settings.durability === "memory") flags.push("--disable_wal=1");
  const isSynced = settings.durability === "sync" || settings.durability === "group";
  if (isSynced) flags.push("--sync=1");
  if (durationSeconds !== undefined) {
    flags.push(`--duration=${durationSeconds}`);
    // By default the clock is read every 1000 operations, which would then take seconds.
    if (isSynced || settings.ratePerSec) flags.push("--ops_between_duration_checks=1");
  }
  if (benchmark.hasConcurrentWriter && settings.writerOpsPerSec !== undefined) {
    const bytes = settings.writerOpsPerSec * (NATIVE_KEY_BYTES + settings.workload.valueBytes);
    flags.push(`--benchmark_write_rate_limit=${Math.max(1, Math.round(bytes))}`);
  }
  return flags;
}
