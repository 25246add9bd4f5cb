// Finds the calls that a run makes, and the cases of `ringbench conform` that concern them.

import {
  type CallSizes,
  type ConformanceCase,
  type EngineCall,
  WRITE_CALLS,
} from "../../../engines/conformance/case.ts";
import { isDriverEngine } from "../../../engines/registry.ts";
import type { StoreCalls } from "../../../reports/model/result.ts";
import { DbBenchWorkload } from "../../../workloads/db-bench/db-bench-workload.ts";
import { OperationKind, type Workload } from "../../../workloads/workload.ts";
import { makeWorkload } from "../../measure/shared-workload.ts";
import type { PlannedRun } from "../../plan/planned-run.ts";
import { loadTraceReaders } from "../../system/input/run-trace.ts";
import { hasWorkloadFile, loadWorkloadFiles } from "../../system/input/workload-file.ts";
import { toSharedWorkload } from "../../targets/run-target.ts";
import { isEmbedded } from "../../targets.ts";

/** Keys of a workload without a chosen length are shorter than any case about long keys. */
const USUAL_KEY_BYTES = 32;
const STEP_CALLS = ["get", "getMany", "scan", "put", "delete", "batch"] as const;
/** A node keeps versions, tombstones and hints in its engine, whatever its clients ask for. */
const NODE_CALLS: readonly EngineCall[] = ["get", "put", "delete", "batch"];

export interface CallUsage {
  readonly calls: ReadonlySet<EngineCall>;
  readonly sizes: CallSizes;
}

export async function buildWorkload(run: PlannedRun): Promise<Workload> {
  await loadWorkloadFiles([run.workload.name]);
  await loadTraceReaders([run.workload]);
  return makeWorkload(toSharedWorkload(run));
}

export function mayWrite(run: PlannedRun, workload: Workload): boolean {
  const { calls } = describeUsage(run, workload);
  return hasWorkloadFile(run) || WRITE_CALLS.some((call) => calls.has(call));
}

/** @param storeCalls the calls of a short run, which are all that is known of a workload file */
export function describeUsage(
  run: PlannedRun,
  workload: Workload,
  storeCalls?: StoreCalls,
): CallUsage {
  const calls = storeCalls ? STEP_CALLS.filter((call) => storeCalls[call] > 0) : [];
  const hasThreads = (run.cores ?? 1) > 1 || (run.clients > 1 && isDriverEngine(run.engine));
  const ofTarget = isEmbedded(run) ? (hasThreads ? ["share" as const] : []) : NODE_CALLS;
  const writer = run.workload.dbBench?.writer === undefined ? [] : [OperationKind.update];
  const kinds = run.isLoad ? [OperationKind.insert] : [...workload.kinds, ...writer];
  const sizes = {
    keyBytes: workload instanceof DbBenchWorkload ? workload.keyBytes : USUAL_KEY_BYTES,
    valueBytes: workload.recordBytesMax,
    batchWrites: workload.access?.batch ?? 1,
  };
  const ofKinds = storeCalls ? [] : kinds.flatMap((kind) => listCalls(kind, workload));
  return { calls: new Set([...calls, ...ofKinds, ...ofTarget]), sizes };
}

function listCalls(kind: OperationKind, workload: Workload): EngineCall[] {
  if (workload instanceof DbBenchWorkload && workload.benchmark.shape === "compaction")
    return ["compact"];
  const { batch = 1, multiGet = 1 } = workload.access ?? {};
  if (kind === OperationKind.scan) return ["scan"];
  if (kind === OperationKind.read) return [multiGet > 1 ? "getMany" : "get"];
  if (kind === OperationKind.readModifyWrite) return ["get", "put"];
  if (batch > 1) return ["batch"];
  if (kind === OperationKind.delete) return ["delete"];
  // An update of one field reads the record first.
  return kind === OperationKind.update && workload.fieldCount > 1 ? ["get", "put"] : ["put"];
}

/** The cases for a durability level belong to the check of durability. */
export function isRelevant(testCase: ConformanceCase, usage: CallUsage): boolean {
  const { calls = [], sizes = {}, isSlow, durability } = testCase;
  const hasSizes = Object.entries(sizes).every(([name, size]) => {
    const used = usage.sizes[name as keyof CallSizes];
    return size === 0 ? used === 0 : used >= size;
  });
  const isCalled = calls.some((call) => usage.calls.has(call));
  return isCalled && hasSizes && !isSlow && durability === undefined;
}
