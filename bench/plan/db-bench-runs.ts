// Gives the benchmarks of RocksDB's db_bench their meaning there: a fill starts with an empty
// store, and every other benchmark uses the data that the previous benchmarks left.

import {
  countDbBenchOperations,
  type DbBenchmark,
  findDbBenchmark,
  isDbBenchmark,
} from "../../workloads/db-bench/benchmarks.ts";
import { OperationKind } from "../../workloads/workload.ts";
import { isEmbedded } from "../targets.ts";
import { advanceSeed } from "./later-seeds.ts";
import type { PlannedRun } from "./planned-run.ts";

/** `mixgraph` is also a pattern, which has properties and runs on any target. */
export function isDbBenchRun(run: Pick<PlannedRun, "workload" | "sequence" | "target">): boolean {
  const { workload, sequence, target } = run;
  if (workload.name !== "mixgraph") return isDbBenchmark(workload.name);
  const isPlain = isEmbedded(target) && Object.keys(workload.properties).length === 0;
  return isPlain && sequence?.workloads.every(isDbBenchmark) === true;
}

/** Returns other runs unchanged, and so those of a rival, which applies these rules itself. */
export function adaptToDbBench(run: PlannedRun): PlannedRun {
  if (!isDbBenchRun(run) || run.rival !== undefined) return run;
  const { workload, durability, writerOpsPerSec: opsPerSec } = run;
  const { position = 0, workloads = [workload.name] } = run.sequence ?? {};
  const benchmark = findDbBenchmark(workload.name);
  const operations = countDbBenchOperations(benchmark, workload.operations);
  // The seed depends on the position, so that reads do not repeat the key order of a fill.
  const deriveSeed = (at: number) => advanceSeed(run.seed, at + 1);
  const writer = {
    seed: deriveSeed(position + workloads.length),
    ...(opsPerSec !== undefined && { opsPerSec }),
  };
  // A store whose fill was cut short is loaded, and must then find as many keys as the others.
  const fill = workloads.slice(0, position).findLast((name) => name.startsWith("fill"));
  const isFullSize = [0, workload.records].includes(workload.operations);
  const isSparse = fill === "fillrandom" && workload.seconds !== undefined && isFullSize;
  return {
    ...run,
    durability: benchmark.synced ? "sync" : durability,
    finds: benchmark.store === "empty" ? "empty" : "as-left",
    isUnsettled: benchmark.unsettled,
    workload: {
      ...workload,
      operations,
      warmupOperations: isWarmedUp(benchmark) ? workload.warmupOperations : 0,
      dbBench: {
        seed: deriveSeed(position),
        ...(benchmark.hasConcurrentWriter && { writer }),
        ...(isSparse && { isSparse }),
      },
    },
    notes: listNotes(benchmark, run, operations),
  };
}

/** Only benchmarks that do not change the store are warmed up. */
function isWarmedUp({ shape, kind, order }: DbBenchmark): boolean {
  const reads = kind === OperationKind.read || kind === OperationKind.scan;
  return shape === "operations" && reads && order !== "mixgraph";
}

function listNotes(
  { divisor, synced }: DbBenchmark,
  { workload, durability }: PlannedRun,
  operations: number,
): string[] {
  const notes: string[] = [];
  if (divisor > 1) {
    const keys = Math.max(1, Math.floor(workload.records / divisor));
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
