// Converts a db_bench report to a result row. "Native" refers to db_bench's own names and values.

import type { Durability, EngineStats } from "../../../../engines/engine.ts";
import {
  computeNativeLatency,
  type NativeHistogram,
} from "../../../../reports/addons/tools/db-bench-lines.ts";
import type { Interval, OperationResult, Row } from "../../../../reports/model/result.ts";
import type { DbBenchmark } from "../../../../workloads/db-bench/benchmarks.ts";
import { OPERATION_NAMES, OperationKind } from "../../../../workloads/workload.ts";
import type { DiskUsage } from "../../../system/data-files.ts";
import type { NativeReport } from "./output.ts";
import { NATIVE_KEY_BYTES } from "./plan.ts";

export interface NativeRowInputs {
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
  readonly disk: DiskUsage;
  readonly notes: readonly string[];
}

const NS_PER_US = 1000;

/** Our names for the operations of db_bench. A write is an insert or an update. */
const OPERATION_BY_NATIVE_NAME: Readonly<Record<string, string>> = {
  read: OPERATION_NAMES[OperationKind.read],
  seek: OPERATION_NAMES[OperationKind.scan],
  delete: OPERATION_NAMES[OperationKind.delete],
};

export function buildNativeRow(report: NativeReport, inputs: NativeRowInputs): Row {
  const { benchmark, threads } = inputs;
  const { operations, seconds } = report;
  const latency = computeLatency(report, benchmark);
  const settlingSeconds = isWriting(benchmark) ? report.settlingSeconds : undefined;
  return {
    engine: inputs.engine,
    engineVersion: inputs.version,
    external: true,
    benchmark: benchmark.name,
    run: inputs.run,
    durability: inputs.durability,
    records: inputs.records,
    operations,
    concurrency: threads,
    valueBytes: inputs.valueBytes,
    cacheBytes: inputs.cacheBytes,
    loop: { kind: "closed", clients: threads },
    elapsedNs: seconds * 1e9,
    opsPerSec: seconds > 0 ? operations / seconds : 0,
    ...(settlingSeconds === undefined
      ? {}
      : { settled: computeSettledRate(report, settlingSeconds) }),
    ...(latency === undefined ? {} : { latencyNs: latency }),
    errors: 0,
    warmup: { operations: 0, ms: 0 },
    partial: false,
    notes: buildNotes(report, inputs),
    perOperation: buildOperationResults(report, benchmark),
    intervals: inputs.intervals,
    ...(report.histograms.length === 0
      ? {}
      : { latencyBuckets: toLatencyBuckets(report, benchmark) }),
    stats: { ...toEngineStats(report, inputs) },
  };
}

function isWriting({ kind, shape }: DbBenchmark): boolean {
  const { read, scan } = OperationKind;
  return shape !== "compaction" && kind !== read && kind !== scan;
}

/** Returns the time spent waiting for compactions, and the throughput including that wait. */
function computeSettledRate(
  { operations, seconds }: NativeReport,
  settlingSeconds: number,
): Row["settled"] {
  return { ms: settlingSeconds * 1000, opsPerSec: operations / (seconds + settlingSeconds) };
}

function computeLatency(report: NativeReport, benchmark: DbBenchmark): Row["latencyNs"] {
  const timed = computeNativeLatency(report.histograms);
  if (timed !== undefined || benchmark.shape !== "compaction") return timed;
  const ns = report.seconds * 1e9;
  return { mean: ns, p50: ns, p95: ns, p99: ns, p999: ns, max: ns };
}

function getOperationName({ what: nativeName }: NativeHistogram, benchmark: DbBenchmark): string {
  const write = benchmark.store === "empty" ? OperationKind.insert : OperationKind.update;
  return OPERATION_BY_NATIVE_NAME[nativeName] ?? OPERATION_NAMES[write];
}

/** One result per histogram; without histograms, one for the kind of the benchmark. */
function buildOperationResults(report: NativeReport, benchmark: DbBenchmark): OperationResult[] {
  const { operations, histograms, found } = report;
  if (histograms.length === 0) {
    const operation =
      benchmark.shape === "compaction" ? "COMPACT" : OPERATION_NAMES[benchmark.kind];
    return [{ operation, count: operations, returns: countOutcomes(operation, operations, found) }];
  }
  return histograms.map((histogram) => {
    const operation = getOperationName(histogram, benchmark);
    // For batches, the histogram has one entry per batch.
    const count = benchmark.shape === "batches" ? operations : histogram.count;
    const service = computeNativeLatency([histogram]);
    const returns = countOutcomes(operation, count, found);
    return { operation, count, returns, ...(service === undefined ? {} : { service }) };
  });
}

function countOutcomes(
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

function toLatencyBuckets(
  report: NativeReport,
  benchmark: DbBenchmark,
): NonNullable<Row["latencyBuckets"]> {
  return report.histograms.map((histogram) => {
    // Each put has the latency of its batch, but the histogram has only one entry per batch.
    const operationsPerEntry =
      benchmark.shape === "batches" ? report.operations / histogram.count : 1;
    const buckets = histogram.buckets.map(({ from, to, count }) => ({
      fromNs: from * NS_PER_US,
      toNs: to * NS_PER_US,
      count: Math.round(count * operationsPerEntry),
    }));
    return { operation: getOperationName(histogram, benchmark), buckets };
  });
}

function buildNotes(report: NativeReport, inputs: NativeRowInputs): string[] {
  const { benchmark } = inputs;
  const notes: string[] = [];
  if (benchmark.divisor > 1) {
    notes.push(`${report.operations} operations: 1/${benchmark.divisor} of the requested number`);
  }
  if (report.found !== undefined) {
    const { hits, reads } = report.found;
    notes.push(`${hits} of ${reads} found${inputs.threads > 1 ? " by one of its threads" : ""}`);
  } else if (report.message !== "" && benchmark.divisor === 1) notes.push(report.message);
  if (report.histograms.length > 0) {
    notes.push(
      "latencies have a resolution of 1 microsecond; percentiles are " +
        "interpolated within histogram buckets",
    );
  }
  if (benchmark.hasConcurrentWriter)
    notes.push("one additional thread overwrote keys concurrently");
  return [...notes, ...inputs.notes];
}

/** db_bench reports bytes in hundredths of a GB, which is too coarse for smaller amounts. */
const USER_BYTES_MIN = 100e6;

/**
 * Returns the statistics that are available without --statistics, which would slow the benchmark
 * down.
 */
function toEngineStats(report: NativeReport, inputs: NativeRowInputs): EngineStats {
  const { compactionWrittenBytes, ingestedBytes, stalls, stallNs } = report.stats;
  const userBytes = computeUserBytes(report, inputs);
  const isReading = userBytes === 0 && inputs.benchmark.shape !== "compaction";
  const log = inputs.durability === "memory" ? 0 : ingestedBytes;
  const measurable =
    userBytes !== undefined &&
    userBytes >= USER_BYTES_MIN &&
    log !== undefined &&
    compactionWrittenBytes !== undefined;
  return {
    ...(userBytes === undefined ? {} : { userBytesWritten: userBytes }),
    ...(isReading && report.bytes !== undefined ? { userBytesRead: report.bytes } : {}),
    ...(measurable
      ? {
          bytesWritten: { log, table: compactionWrittenBytes },
          writeAmplification: (log + compactionWrittenBytes) / userBytes,
        }
      : {}),
    ...(stalls === undefined ? {} : { stalls }),
    ...(stallNs === undefined ? {} : { stallNs }),
    files: inputs.disk.fileBytes.length,
    diskBytes: inputs.disk.usedBytes,
  };
}

/** Bytes of written keys and values; undefined if sizes vary or there is another writer. */
function computeUserBytes(report: NativeReport, inputs: NativeRowInputs): number | undefined {
  const { benchmark, valueBytes } = inputs;
  if (benchmark.hasConcurrentWriter || benchmark.order === "mixgraph") return undefined;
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
