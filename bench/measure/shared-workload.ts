// A workload described as plain data, from which each load generator builds its own instance.

import type { Row } from "../../reports/model/result.ts";
import type { WorkloadOptions } from "../../workloads/catalogue.ts";
import { createWorkloadByName } from "../../workloads/catalogue.ts";
import { findDbBenchmark } from "../../workloads/db-bench/benchmarks.ts";
import {
  type DbBenchOptions,
  DbBenchWorkload,
} from "../../workloads/db-bench/db-bench-workload.ts";
import type { Lane, Workload } from "../../workloads/workload.ts";
import type { ResolvedProperties } from "../../workloads/ycsb/core-settings.ts";
import { CoreWorkload, type CoreWorkloadOptions } from "../../workloads/ycsb/core-workload.ts";
import { PRESETS } from "../../workloads/ycsb/presets.ts";
import { openRunTrace } from "../system/input/run-trace.ts";
import type { ModelDraw } from "../system/input/trace-source.ts";
import { createFileWorkload, isWorkloadFile } from "../system/input/workload-file.ts";
import type { RunOptions, RunOutcome } from "./phase.ts";

/** A YCSB core workload, described by its complete set of properties. */
export interface SharedCoreWorkload {
  readonly core: ResolvedProperties;
  readonly options: Omit<CoreWorkloadOptions, "lane">;
}

export type SharedWorkload =
  | { readonly dbBench: DbBenchOptions }
  | SharedCoreWorkload
  | {
      readonly name: string;
      readonly options: Omit<WorkloadOptions, "trace">;
      /** File of the operations that the workload `trace` replays. */
      readonly trace?: string | undefined;
      readonly draw?: ModelDraw;
    };

/** The outcome of a phase, measured by one or several load generators. */
export type MeasuredOutcome = RunOutcome &
  Pick<Row, "cores" | "generators" | "lostAgents"> & {
    /**
     * Length of the gap-free prefix of inserted record numbers, if several generators inserted
     * records. Each of n generators uses every nth number, and they advance at different speeds.
     */
    readonly contiguousInserts?: number;
    /** The bytes of the other generator threads, which a native engine's statistics lack. */
    readonly otherUserBytes?: { readonly read: number; readonly written: number } | undefined;
  };

/** Runs a phase on several load generators; see `Generators.run`. */
export type MeasureShared = (
  options: RunOptions,
  shared: SharedWorkload,
) => Promise<MeasuredOutcome>;

/**
 * Describes a YCSB workload for other processes, which look workloads up by name. All properties in
 * effect (`inForce`) are passed explicitly, so the name of any YCSB preset will do.
 */
export function toNamedWorkload({ core, client, inForce }: ResolvedProperties): SharedWorkload {
  const { fieldlengthhistogram: _, ...properties } = inForce;
  const { recordCount: records, operationCount: operations, seed } = core;
  const options = { records, operations, seed, clients: client.threadCount, properties };
  return { name: PRESETS[0]!.name, options: { ...options, valueBytes: core.fieldLengthBytes } };
}

/**
 * Whether each client has a fixed set of operations, as when the clients together visit every key.
 */
export function hasFixedClientOperations(shared: SharedWorkload): boolean {
  if (!("dbBench" in shared)) return "name" in shared && shared.trace !== undefined;
  return findDbBenchmark(shared.dbBench.benchmark).order === "sequential";
}

/** @param getTrace returns the trace in a file; by default the file is read */
export function makeWorkload(
  shared: SharedWorkload,
  lane?: Lane,
  getTrace = openRunTrace,
): Workload {
  if ("dbBench" in shared) return new DbBenchWorkload(shared.dbBench);
  const laneOption = lane === undefined ? {} : { lane };
  if ("core" in shared) return new CoreWorkload(shared.core, { ...shared.options, ...laneOption });
  const { name, options, trace, draw } = shared;
  if (isWorkloadFile(name)) return createFileWorkload(name, options);
  const replayed = trace === undefined ? {} : { trace: getTrace(trace, draw) };
  return createWorkloadByName(name, { ...options, ...replayed, ...laneOption });
}
