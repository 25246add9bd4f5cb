// Runs the db_bench benchmarks that have a special execution pattern ("shape"), rather than
// identical clients issuing operations: full scans, batched writes, a compaction, and readers with
// a concurrent writer.

import { countSucceeded } from "../../../reports/analysis/metrics/latencies.ts";
import { findDbBenchmark } from "../../../workloads/db-bench/benchmarks.ts";
import { DbBenchWorkload } from "../../../workloads/db-bench/db-bench-workload.ts";
import type { Workload } from "../../../workloads/workload.ts";
import { canScanNatively } from "../../measure/native/native-clients.ts";
import { ScanSource } from "../../measure/native/scan-source.ts";
import {
  runCompaction,
  runScanPass,
  runWithConcurrentWriter,
  SCAN_NOTE,
} from "../../measure/passes.ts";
import { type RunOptions, type RunOutcome, runPhase } from "../../measure/phase.ts";
import type { RunWorkload } from "../../plan/planned-run.ts";

/** Measures a benchmark that `runPhase` cannot run. Returns undefined for all other benchmarks. */
export function measureShape(
  run: RunOptions,
  { dbBench, compressionRatio, keyShape, batch = 1 }: RunWorkload,
): Promise<RunOutcome> | undefined {
  const { workload } = run;
  if (!(workload instanceof DbBenchWorkload)) return undefined;
  const { shape } = workload.benchmark;
  const { operationCount: limit, recordCount } = workload;
  if (shape === "compaction") return runCompaction(run);
  if (shape === "batches") return runPhase({ ...run, offer: { kind: "closed" } });
  if (shape === "scan") return measureScan(run, workload);
  if (dbBench?.writer === undefined) return undefined;
  const { seed, opsPerSec } = dbBench.writer;
  const sizes = { records: recordCount, operations: limit, valueBytes: workload.recordBytesMax };
  const ratio = compressionRatio === undefined ? {} : { compressionRatio };
  const writer = new DbBenchWorkload({
    benchmark: "overwrite",
    ...sizes,
    ...ratio,
    keyShape,
    batch,
    seed,
  });
  return runWithConcurrentWriter(run, writer, opsPerSec);
}

async function measureScan(run: RunOptions, workload: DbBenchWorkload): Promise<RunOutcome> {
  const { operationCount: limit, recordCount, keyBytes, recordBytesMax, benchmark } = workload;
  const { reverse } = benchmark;
  const keysOnly = workload.access?.scanMode?.keysOnly === true;
  const expected = Math.min(limit, recordCount);
  if (run.isIntercepted || !canScanNatively(run.engine)) {
    return runScanPass({ ...run, reverse, keysOnly, limit, expected });
  }
  const recordBytes = keyBytes + recordBytesMax;
  const nativeScan = new ScanSource(run.engine, { reverse, keysOnly, limit, recordBytes });
  const outcome = await runPhase({
    ...run,
    nativeScan,
    phase: "run",
    offer: { kind: "closed" },
    clients: 1,
    runClients: [workload.runClient(0, 1)],
    operations: expected,
    warmupOperations: 0,
  });
  if (nativeScan.failure !== undefined) throw nativeScan.failure;
  return { ...outcome, notes: [SCAN_NOTE, ...outcome.notes] };
}

/** Returns whether the workload always uses a single client, however many were requested. */
export function hasOneClient(workload: Workload): boolean {
  if (!(workload instanceof DbBenchWorkload)) return false;
  return ["scan", "compaction"].includes(workload.benchmark.shape);
}

/** Returns whether the workload writes all of its records, rather than only a prefix of them. */
export function writesAllRecords(workload: Workload): boolean {
  return !(workload instanceof DbBenchWorkload) || workload.keyCount === workload.recordCount;
}

/** Returns a note with the number of keys found, if some keys were not found. */
export function listFoundKeyNotes({ name }: Workload, outcome: RunOutcome): string[] {
  const absent = outcome.perOperation.reduce((sum, each) => sum + (each.returns.NOT_FOUND ?? 0), 0);
  if (absent === 0) return [];
  if (findDbBenchmark(name).order === "mixgraph") {
    const reads = outcome.perOperation.find((each) => each.operation === "READ");
    const found = reads?.returns.OK ?? 0;
    return [`${found} of ${found + absent} gets found`];
  }
  // Failed operations count as neither found nor missing.
  const succeeded = countSucceeded(outcome);
  return [`${succeeded - absent} of ${succeeded} found`];
}
