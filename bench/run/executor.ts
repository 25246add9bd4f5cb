// Creates the executors of a benchmark, whose trials share the machine in time slices.

import type { Row } from "../../reports/model/result.ts";
import { Random } from "../../workloads/random.ts";
import { SILENT_PROGRESS } from "../measure/progress.ts";
import type { PlannedTrial } from "../plan/planned-run.ts";
import { planColdRehearsal } from "../plan/protocol.ts";
import { GateLink, readGateOrder } from "../system/gate-link.ts";
import type { MemoryGroup } from "../system/memory-group.ts";
import { executeRivalTrial } from "../targets/rival-target.ts";
import type { HostContext } from "./context.ts";
import { DriverOverheads } from "./driver-overheads.ts";
import { DurabilityChecks } from "./durability-check.ts";
import { awaitSingleRow, type ExecuteRun, type TrialExecutor } from "./execute-run.ts";
import { executeTrial, type LoadSource } from "./execute-trial.ts";
import { chargeOwnDelays, type ExecuteControl } from "./generator-control.ts";
import type { KeptStores } from "./kept-stores.ts";
import type { RunObserver } from "./run-observer.ts";
import { isKeptByUser } from "./store-state.ts";
import { TimeSliceScheduler } from "./worker/time-slices.ts";

export interface ExecutorOptions {
  /** The parent of the temporary data directories. */
  readonly dataParent: string;
  /** Seeds the random order in which trials get their time slices. Default: 0. */
  readonly seed?: number;
  /** The remote load generators, and the credentials for a running cluster. */
  readonly source?: LoadSource | undefined;
  /** The engine stores that are kept after the benchmark for reuse. Default: none. */
  readonly stores?: KeptStores | undefined;
  /**
   * Returns the memory-limit cgroup that all trials of a store share. Default: a new cgroup per
   * trial.
   */
  readonly findGroup?: (trial: PlannedTrial) => MemoryGroup | undefined;
  /** After this time an engine's process is killed and its trial fails. Default: no limit. */
  readonly limitMs?: number;
}

export interface PreparedExecutor extends TrialExecutor {
  /** Makes the checks that the first trial of a store would otherwise begin with. */
  prepare(trial: PlannedTrial, observer: RunObserver): Promise<void>;
}

/** Concurrent trials of one executor alternate in time slices, so they never run simultaneously. */
export function createExecutor(context: HostContext, options: ExecutorOptions): PreparedExecutor {
  const { clock, timer, executeTrial: execute = executeTrial } = context;
  const { seed = 0, stores, findGroup, ...shared } = options;
  const timeSlices = new TimeSliceScheduler(new Random(seed).split("turns"));
  const gate = GateLink.connect();
  const isChecked = readGateOrder()?.isChecked === true;
  const durability = new DurabilityChecks(options.dataParent);
  const overheads = new DriverOverheads();
  // The checks start real processes, which a substitute for the trials is there to avoid.
  const hasChecks = execute === executeTrial && !isChecked;
  const prepare: PreparedExecutor["prepare"] = async ({ runs, kept }, observer) => {
    if (!hasChecks) return;
    await durability.checkBefore(runs, stores !== undefined || isKeptByUser(kept), observer);
    await overheads.measure(runs, options.dataParent, observer);
  };
  const executeAny: TrialExecutor = (trial, observer) => {
    const executeObserved: TrialExecutor = (plannedTrial, ownObserver) => {
      return execute(plannedTrial, ownObserver, {
        ...shared,
        clock,
        timer,
        timeSlices,
        gate,
        prepare: () => prepare(trial, observer),
        group: findGroup?.(trial),
      });
    };
    const executeOne = (plannedTrial: PlannedTrial) => {
      if (!hasChecks || isKeptByUser(plannedTrial.kept))
        return executeObserved(plannedTrial, observer);
      return durability.checkAfter(plannedTrial, observer, executeObserved);
    };
    if (stores === undefined || trial.runs[0]!.target !== "engine") return executeOne(trial);
    const notify = (line: string) => observer.progress.reportSkipped(line);
    return stores.executeOnKeptStore(trial, { seed, notify }, executeOne);
  };
  const { onTrial } = context;
  const executeAndAnnotate: TrialExecutor = async function* (trial, observer) {
    if (trial.runs[0]!.rival) {
      for await (const row of executeRivalTrial(trial, observer, options.dataParent)) {
        // Each client of a rival is a thread of its program.
        yield { ...row, via: "rival", threads: row.concurrency };
      }
      return;
    }
    const executeControl: ExecuteControl = (control) => {
      const silent = { signal: observer.signal, progress: SILENT_PROGRESS };
      const rows = execute(control, silent, { ...shared, clock, timer, timeSlices });
      return awaitSingleRow(rows).catch(() => undefined);
    };
    // An engine is prepared in its time slice, and other targets run alone.
    if (trial.runs[0]!.target !== "engine") await prepare(trial, observer);
    const rows: Row[] = [];
    onTrial?.({ trial, source: options.source, rows });
    for await (const measured of executeAny(trial, observer)) {
      const run = trial.runs[rows.length]!;
      const charged = await chargeOwnDelays(measured, run, trial, executeControl);
      const row = overheads.addTo(durability.addTo(charged, run), run, observer);
      rows.push(row);
      yield row;
    }
  };
  return Object.assign(executeAndAnnotate, { prepare });
}

/** Like `createExecutor`, but for trials with a single run. */
export function createRunExecutor(context: HostContext, options: ExecutorOptions): ExecuteRun {
  const execute = createExecutor(context, options);
  return (run, observer) => {
    const rehearsal = run.cold ? [planColdRehearsal(run)] : [];
    return awaitSingleRow(execute({ runs: [run], rehearsal }, observer));
  };
}
