// Prepares the workload of `choose --workload`, unless it is a trace.
//
// A trial that continues a store knows only how many records were inserted and deleted. A workload
// that needs more is refused: it would overwrite the keys that it inserts, and miss its deletes.

import { describeUnusedSettings } from "../../../../reports/text/call-sizes.ts";
import { isCatalogueName } from "../../../../workloads/catalogue.ts";
import { insertExpiryDeletes } from "../../../../workloads/traces/expiries.ts";
import { restoreFinalDeletes } from "../../../../workloads/traces/final-deletes.ts";
import type { OperationTrace } from "../../../../workloads/traces/operation-trace.ts";
import { OPERATION_NAMES, OperationKind, type Workload } from "../../../../workloads/workload.ts";
import { makeWorkload } from "../../../measure/shared-workload.ts";
import { newOperation } from "../../../measure/target.ts";
import {
  ACCESS_SETTING_NAMES,
  findAccessProblem,
  findOwnCallsProblem,
} from "../../../plan/access.ts";
import type { WorkloadSource } from "../../../spec/workload-source.ts";
import { UsageError } from "../../../system/usage.ts";
import { toSharedWorkload } from "../../../targets/run-target.ts";
import type { ComparedWorkload } from "./experiment.ts";

const STEADY_DB_BENCHMARKS = [
  ...["readrandom", "multireadrandom", "readmissing"],
  ...["seekrandom", "overwrite"],
];
const CHANGING_PATTERNS = ["hotspot-shift", "diurnal", "flash-crowd"];
const POSITIONED_PATTERNS = ["queue", "time-series"];

/** Returns the fields that select the workload in a run. Throws UsageError. */
export function selectWorkload({ given, kind, name, properties }: WorkloadSource) {
  const isDbBench = kind === "name" && !isCatalogueName(name);
  const problem = [
    CHANGING_PATTERNS.includes(name) && "changes in the course of one long run",
    POSITIONED_PATTERNS.includes(name) && "would lose its position in the keys after each trial",
    name === "readwhilewriting" && "has a second writer that no trial accounts for",
    isDbBench && !STEADY_DB_BENCHMARKS.includes(name) && "depends on the length or order of runs",
  ].find(Boolean);
  if (problem) throw createUnsteadyError(given, problem);
  const [property] = Object.keys(properties);
  if (isDbBench && property !== undefined) {
    throw new UsageError(`${name} has no properties; remove --property ${property}`);
  }
  const size = ["recordcount", "insertcount"].find((each) => kind === "name" && each in properties);
  if (size !== undefined) throw new UsageError(`replace --property ${size} with --data`);
  if (
    kind === "name" &&
    Number(properties.deleteproportion) > Number(properties.insertproportion ?? 0)
  ) {
    throw new UsageError("more deletes than inserts would empty the store; raise insertproportion");
  }
  return { name, properties };
}

export function createUnsteadyError(given: string, problem: string, fix = "use"): UsageError {
  return new UsageError(
    `${given} ${problem}, but choose repeats trials of a few seconds, each in a new process; ` +
      `${fix} \`ringbench engines --workload ${given} --repeat 3\``,
  );
}

/** More added writes than this share of the operations would make it another workload. */
const RESTORING_WRITES_FRACTION_MAX = 0.1;

/**
 * Returns the trace as trials replay it. Throws UsageError if much of it deletes records that only
 * the load writes.
 */
export function toRepeatable(trace: OperationTrace, file: string): OperationTrace {
  const replayed = insertExpiryDeletes(trace);
  const repeatable = restoreFinalDeletes(replayed);
  const fraction = repeatable.length / replayed.length - 1;
  if (fraction <= RESTORING_WRITES_FRACTION_MAX) return repeatable;
  const percent = Math.round(100 * fraction);
  throw createUnsteadyError(file, `deletes records for good in ${percent} % of its operations`);
}

const SAMPLED_RECORDS = 1000;

export function createSample(workload: ComparedWorkload, clients: number): Workload {
  const dbBench = STEADY_DB_BENCHMARKS.includes(workload.name) && { dbBench: { seed: 1 } };
  const unlimited = { ...workload, ...dbBench, operations: 0, warmupOperations: 0 };
  return makeWorkload(toSharedWorkload({ workload: unlimited, seed: 1, clients }));
}

/** Refuses `--batch` and its like if the workload or a database cannot take them. */
export function checkAccess(
  {
    workload,
    servers,
  }: { readonly workload: ComparedWorkload; readonly servers: readonly unknown[] },
  source: WorkloadSource | undefined,
): void {
  const hasOwnCalls = workload.trace !== undefined || source?.kind === "code";
  const own = hasOwnCalls ? findOwnCallsProblem(workload) : undefined;
  if (own !== undefined) throw new UsageError(own.reason);
  if (hasOwnCalls || servers.length === 0) return;
  const run = { target: "store", workload, clients: 1 } as const;
  const refusal = findAccessProblem(
    run,
    createSample(workload, 1),
    { atomicBatch: false },
    "a database",
  );
  if (refusal !== undefined) throw new UsageError(`${refusal.reason}; remove --store`);
}

/** Warns before the trials of what a result would only note after them. */
export function warnOfUnusedAccess(workload: ComparedWorkload): string[] {
  if (workload.conditions === undefined || workload.trace !== undefined) return [];
  if (ACCESS_SETTING_NAMES.every((name) => workload[name] === undefined)) return [];
  const names = createSample(workload, 1).kinds.map((kind) => OPERATION_NAMES[kind]);
  return describeUnusedSettings(workload.conditions, names, { command: "choose" });
}

export function hasWrites(kinds: readonly OperationKind[]): boolean {
  return kinds.some((kind) => kind !== OperationKind.read && kind !== OperationKind.scan);
}

/** Estimates the bytes of the loaded keys and values, and the mean size of a value. */
export function measureLoad(sample: Workload): { dataBytes: number; meanValueBytes: number } {
  const stride = Math.ceil(sample.recordCount / SAMPLED_RECORDS);
  const client = sample.loadClient(0, stride);
  const count = sample.loadCount(0, stride);
  const operation = newOperation();
  let keyBytes = 0;
  let valueBytes = 0;
  for (let i = 0; i < count; i++) {
    client.next(operation);
    keyBytes += operation.key.length;
    valueBytes += operation.value.length;
  }
  const dataBytes = Math.round(((keyBytes + valueBytes) * sample.recordCount) / count);
  return { dataBytes, meanValueBytes: Math.round(valueBytes / count) };
}
