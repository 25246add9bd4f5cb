// Creates the executors of a benchmark, whose trials share the machine in time slices.

import { Random } from "../../workloads/random.ts";
import type { PlannedRun, PlannedStart } from "../plan/planned-run.ts";
import type { MemoryGroup } from "../system/memory-group.ts";
import type { HostContext } from "./context.ts";
import { type ExecuteRun, type ExecuteStart, onlyRow } from "./execute-run.ts";
import { executeTrial, type LoadSource } from "./execute-trial.ts";
import type { KeptStores } from "./kept-stores.ts";
import { Turns } from "./worker/time-slices.ts";

export interface ExecutorOptions {
  /** The parent of the temporary folders for data. */
  readonly dataParent: string;
  /** Determines the order of time slices. Default: 0. */
  readonly seed?: number;
  readonly source?: LoadSource | undefined;
  /** The stores of engines that outlast the benchmark. Default: none. */
  readonly stores?: KeptStores | undefined;
  /** Returns the memory limit that a store has in all its trials. Default: one for each trial. */
  readonly findGroup?: (trial: PlannedStart) => MemoryGroup | undefined;
  /** After this time the process of an engine is killed, and its trial fails. Default: no limit. */
  readonly limitMs?: number;
}

/** Trials that are executed concurrently by one executor never run at the same moment. */
export function createExecutor(context: HostContext, options: ExecutorOptions): ExecuteStart {
  const { clock, timer, executeTrial: execute = executeTrial } = context;
  const { seed = 0, stores, findGroup, ...shared } = options;
  const turns = new Turns(new Random(seed).split("turns"));
  return (trial, observer) => {
    const executeOne = (each: PlannedStart) => {
      return execute(each, observer, { ...shared, clock, timer, turns, group: findGroup?.(trial) });
    };
    if (stores === undefined || trial.runs[0]!.target !== "engine") return executeOne(trial);
    const tell = (line: string) => observer.progress.leftOut(line);
    return stores.on(trial, { seed, tell }, executeOne);
  };
}

/** Works as `createExecutor`, for trials of a single run. */
export function createRunExecutor(context: HostContext, options: ExecutorOptions): ExecuteRun {
  const execute = createExecutor(context, options);
  return (run, observer) => {
    const rehearsal = run.cold ? [planRehearsal(run)] : [];
    return onlyRow(execute({ runs: [run], rehearsal }, observer));
  };
}

const REHEARSED_OPERATIONS_MAX = 20_000;

/** A cold store is not warmed up, but V8 still has to compile the code. */
function planRehearsal({ cold: _, ...run }: PlannedRun): PlannedRun {
  const count = Math.min(run.workload.records, REHEARSED_OPERATIONS_MAX);
  const workload = { ...run.workload, records: count, operations: count, seconds: 0.2 };
  return { ...run, clients: Math.min(run.clients, count), workload };
}
