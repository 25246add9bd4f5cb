// Decides which runs get the checks of batches (measure/batches/), and what these need of a run.

import { isBuiltInEngine } from "../../engines/registry.ts";
import { getDefaultCallSizes } from "../../workloads/db-bench/benchmarks.ts";
import type { BatchTask } from "../measure/batches/messages.ts";
import { getFileRequirements, isWorkloadFile } from "../system/input/workload-file.ts";
import { isEmbedded } from "../targets.ts";
import { pickAccess } from "./access.ts";
import type { RunSettings } from "./combinations.ts";

/** Enough for full batches of any size, and few enough that a distribution is set up quickly. */
const RECORDS_MAX = 2_000_000;
/** No workload runs out of operations while its batches are drawn. */
const OPERATIONS = 20_000_000;

/** Returns undefined unless the run measures a user's engine with batches. */
export function toUsersBatchTask(run: RunSettings): BatchTask | undefined {
  return isBuiltInEngine(run.engine) ? undefined : toBatchTask(run);
}

/** Returns undefined unless the run measures an engine with batches. */
export function toBatchTask(run: RunSettings): BatchTask | undefined {
  const { target, rival, engine, engineSettings, durability, cacheBytes, clients } = run;
  const { name, records, valueBytes, properties, compressionRatio } = run.workload;
  if (!isEmbedded(target) || rival !== undefined) return undefined;
  const hasBatches = isWorkloadFile(name)
    ? getFileRequirements(name).includes("atomicBatch")
    : (run.workload.batch ?? getDefaultCallSizes(name).batch) > 1;
  if (!hasBatches) return undefined;
  const sizes = { records: Math.min(records, RECORDS_MAX), operations: OPERATIONS, valueBytes };
  const contents = { properties, compressionRatio, ...pickAccess(run.workload) };
  return {
    engine,
    options: { durability, cacheBytes, settings: engineSettings },
    clients,
    workloadName: name,
    workloadOptions: { ...sizes, ...contents, clients, seed: 1 },
  };
}

export function identifyBatchTask(task: BatchTask): string {
  return JSON.stringify(task);
}
