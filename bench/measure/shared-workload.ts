// A workload as plain data, from which every load generator makes its own.

import type { Row } from "../../reports/model/result.ts";
import type { WorkloadOptions } from "../../workloads/catalogue.ts";
import { workloadNamed } from "../../workloads/catalogue.ts";
import { findDbBenchmark } from "../../workloads/db-bench/benchmarks.ts";
import {
  type DbBenchOptions,
  DbBenchWorkload,
} from "../../workloads/db-bench/db-bench-workload.ts";
import type { Lane, Workload } from "../../workloads/workload.ts";
import type { ResolvedProperties } from "../../workloads/ycsb/core-settings.ts";
import { CoreWorkload, type CoreWorkloadOptions } from "../../workloads/ycsb/core-workload.ts";
import { PRESETS } from "../../workloads/ycsb/presets.ts";
import { readTrace } from "../system/trace-file.ts";
import type { RunOptions, RunOutcome } from "./phase.ts";

/** A workload of YCSB by all its properties. */
export interface SharedCore {
  readonly core: ResolvedProperties;
  readonly options: Omit<CoreWorkloadOptions, "lane">;
}

export type SharedWorkload =
  | { readonly dbBench: DbBenchOptions }
  | SharedCore
  | {
      readonly name: string;
      readonly options: Omit<WorkloadOptions, "trace">;
      /** File of the operations that the workload `trace` replays. */
      readonly trace?: string | undefined;
    };

/** What one or several generators measured. */
export type Measured = RunOutcome &
  Pick<Row, "generators" | "lostAgents"> & {
    /**
     * Inserted records without a gap between their numbers, if several generators inserted some.
     * Each has every nth number, and they are not equally fast.
     */
    readonly insertedInARow?: number;
  };

/** Works as `Generators.run`. */
export type MeasureShared = (options: RunOptions, shared: SharedWorkload) => Promise<Measured>;

/**
 * Describes a workload to other processes, which take it by name. As all properties are given, it
 * may be any of YCSB's names.
 */
export function namedWorkload({ core, client, inForce }: ResolvedProperties): SharedWorkload {
  const { fieldlengthhistogram: _, ...properties } = inForce;
  const { recordCount: records, operationCount: operations, seed } = core;
  const options = { records, operations, seed, clients: client.threadCount, properties };
  return { name: PRESETS[0]!.name, options: { ...options, valueBytes: core.fieldLengthBytes } };
}

/** Whether each client has operations of its own, as when all of them together visit every key. */
export function hasOwnParts(shared: SharedWorkload): boolean {
  if (!("dbBench" in shared)) return "name" in shared && shared.trace !== undefined;
  return findDbBenchmark(shared.dbBench.benchmark).order === "sequential";
}

export function makeWorkload(shared: SharedWorkload, lane?: Lane): Workload {
  if ("dbBench" in shared) return new DbBenchWorkload(shared.dbBench);
  const one = lane === undefined ? {} : { lane };
  if ("core" in shared) return new CoreWorkload(shared.core, { ...shared.options, ...one });
  const { name, options, trace } = shared;
  const replayed = trace === undefined ? {} : { trace: readTrace(trace) };
  return workloadNamed(name, { ...options, ...replayed, ...one });
}
