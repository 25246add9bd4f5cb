// Converts a db_bench report to a result row.

import type { Durability, EngineStats } from "../../engines/engine.ts";
import type { Interval, OperationResult, Row } from "../../reports/model/result.ts";
import type { DbBenchmark } from "../../workloads/db-bench/benchmarks.ts";
import { OPERATION_NAMES, OperationKind } from "../../workloads/workload.ts";
import { type NativeHistogram, type NativeReport, nativeLatency } from "./output.ts";
import { NATIVE_KEY_BYTES } from "./plan.ts";

export interface NativeRowFacts {
  /** Engine name for the row. */
  readonly engine: string;
  readonly version: string;
  readonly benchmark: DbBenchmark;
  /** 1-based number of the repeat. */
  readonly run: number;
  readonly durability: Durability;
  readonly records: number;
  readonly valueBytes: number;
  readonly cacheBytes: number;
  readonly threads: number;
  readonly intervals: Interval[];
  /** Number and total size of the files in the data directory at the end of the benchmark. */
  readonly disk: { readonly files: number; readonly bytes: number };
  readonly notes: readonly string[];
}

const NS = 1000;

/** Our names for the operations of db_bench. A write is an insert or an update. */
const NAMES: Readonly<Record<string, string>> = {
  read: OPERATION_NAMES[OperationKind.read],
  seek: OPERATION_NAMES[OperationKind.scan],
  delete: OPERATION_NAMES[OperationKind.delete],
};

export function nativeRow(report: NativeReport, facts: NativeRowFacts): Row {
  const { benchmark, threads } = facts;
  const { operations, seconds } = report;
  const latency = latencyOf(report, benchmark);
  const settlingSeconds = isWriting(benchmark) ? report.settlingSeconds : undefined;
  return {
    engine: facts.engine,
    engineVersion: facts.version,
    external: true,
    benchmark: benchmark.name,
    run: facts.run,
    durability: facts.durability,
    records: facts.records,
    operations,
    concurrency: threads,
    valueBytes: facts.valueBytes,
    cacheBytes: facts.cacheBytes,
    loop: { kind: "closed", clients: threads },
    elapsedNs: seconds * 1e9,
    opsPerSec: seconds > 0 ? operations / seconds : 0,
    ...(settlingSeconds === undefined ? {} : { settled: settledOf(report, settlingSeconds) }),
    ...(latency === undefined ? {} : { latencyNs: latency }),
    errors: 0,
    warmup: { operations: 0, ms: 0 },
    partial: false,
    notes: notesOf(report, facts),
    perOperation: operationsOf(report, benchmark),
    intervals: facts.intervals,
    ...(report.histograms.length === 0 ? {} : { latencyBuckets: bucketsOf(report, benchmark) }),
    stats: { ...statsOf(report, facts) },
  };
}

function isWriting({ kind, shape }: DbBenchmark): boolean {
  const { read, scan } = OperationKind;
  return shape !== "compaction" && kind !== read && kind !== scan;
}

function settledOf({ operations, seconds }: NativeReport, settlingSeconds: number): Row["settled"] {
  return { ms: settlingSeconds * 1000, opsPerSec: operations / (seconds + settlingSeconds) };
}

function latencyOf(report: NativeReport, benchmark: DbBenchmark): Row["latencyNs"] {
  const timed = nativeLatency(report.histograms);
  if (timed !== undefined || benchmark.shape !== "compaction") return timed;
  const ns = report.seconds * 1e9;
  return { mean: ns, p50: ns, p95: ns, p99: ns, p999: ns, max: ns };
}

function nameOf({ what }: NativeHistogram, benchmark: DbBenchmark): string {
  const write = benchmark.store === "empty" ? OperationKind.insert : OperationKind.update;
  return NAMES[what] ?? OPERATION_NAMES[write];
}

/** One result per histogram; without histograms, one for the kind of the benchmark. */
function operationsOf(report: NativeReport, benchmark: DbBenchmark): OperationResult[] {
  const { operations, histograms, found } = report;
  if (histograms.length === 0) {
    const operation =
      benchmark.shape === "compaction" ? "COMPACT" : OPERATION_NAMES[benchmark.kind];
    return [{ operation, count: operations, returns: returnsOf(operation, operations, found) }];
  }
  return histograms.map((histogram) => {
    const operation = nameOf(histogram, benchmark);
    // For batches, the histogram has one entry per batch.
    const count = benchmark.shape === "batches" ? operations : histogram.count;
    const service = nativeLatency([histogram]);
    const returns = returnsOf(operation, count, found);
    return { operation, count, returns, ...(service === undefined ? {} : { service }) };
  });
}

function returnsOf(
  operation: string,
  count: number,
  found: NativeReport["found"],
): OperationResult["returns"] {
  const reads = operation === OPERATION_NAMES[OperationKind.read] && found !== undefined;
  if (!reads || found.reads === 0) return { OK: count };
  // All threads draw keys from the same distribution, but db_bench prints the hits of only one, so
  // scale them to the total.
  const hits = Math.round((count * found.hits) / found.reads);
  return { OK: hits, ...(hits === count ? {} : { NOT_FOUND: count - hits }) };
}

function bucketsOf(
  report: NativeReport,
  benchmark: DbBenchmark,
): NonNullable<Row["latencyBuckets"]> {
  return report.histograms.map((histogram) => {
    // Each put has the latency of its batch, but the histogram has only one entry per batch.
    const each = benchmark.shape === "batches" ? report.operations / histogram.count : 1;
    const buckets = histogram.buckets.map(({ from, to, count }) => ({
      fromNs: from * NS,
      toNs: to * NS,
      count: Math.round(count * each),
    }));
    return { operation: nameOf(histogram, benchmark), buckets };
  });
}

function notesOf(report: NativeReport, facts: NativeRowFacts): string[] {
  const { benchmark } = facts;
  const notes: string[] = [];
  if (benchmark.divisor > 1) {
    notes.push(`${report.operations} operations: 1/${benchmark.divisor} of the requested number`);
  }
  if (report.found !== undefined) {
    const { hits, reads } = report.found;
    notes.push(`${hits} of ${reads} found${facts.threads > 1 ? " by one of its threads" : ""}`);
  } else if (report.message !== "" && benchmark.divisor === 1) notes.push(report.message);
  if (report.histograms.length > 0) {
    notes.push(
      "latencies have a resolution of 1 microsecond; percentiles are " +
        "interpolated within histogram buckets",
    );
  }
  if (benchmark.writerBeside) notes.push("one additional thread overwrote keys concurrently");
  return [...notes, ...facts.notes];
}

/** db_bench reports bytes in hundredths of a GB, which is too coarse for smaller amounts. */
const USER_BYTES_MIN = 100e6;

/**
 * Returns the statistics that are available without --statistics, which would slow the benchmark
 * down.
 */
function statsOf(report: NativeReport, facts: NativeRowFacts): EngineStats {
  const { compactionWrittenBytes, ingestedBytes, stalls, stallNs } = report.stats;
  const user = userBytesOf(report, facts);
  const isReading = user === 0 && facts.benchmark.shape !== "compaction";
  const log = facts.durability === "memory" ? 0 : ingestedBytes;
  const measurable =
    user !== undefined &&
    user >= USER_BYTES_MIN &&
    log !== undefined &&
    compactionWrittenBytes !== undefined;
  return {
    ...(user === undefined ? {} : { userBytesWritten: user }),
    ...(isReading && report.bytes !== undefined ? { userBytesRead: report.bytes } : {}),
    ...(measurable
      ? {
          bytesWritten: { log, table: compactionWrittenBytes },
          writeAmplification: (log + compactionWrittenBytes) / user,
        }
      : {}),
    ...(stalls === undefined ? {} : { stalls }),
    ...(stallNs === undefined ? {} : { stallNs }),
    files: facts.disk.files,
    diskBytes: facts.disk.bytes,
  };
}

/** Bytes of written keys and values; undefined if sizes vary or there is another writer. */
function userBytesOf(report: NativeReport, facts: NativeRowFacts): number | undefined {
  const { benchmark, valueBytes } = facts;
  if (benchmark.writerBeside || benchmark.order === "mixgraph") return undefined;
  switch (benchmark.kind) {
    case OperationKind.insert:
    case OperationKind.update:
      if (benchmark.shape === "compaction") return 0;
      return report.operations * (NATIVE_KEY_BYTES + valueBytes);
    case OperationKind.delete:
      return report.operations * NATIVE_KEY_BYTES;
    default:
      return 0;
  }
}
