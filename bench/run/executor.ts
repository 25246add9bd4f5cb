// Creates the executors of a benchmark, whose trials share the machine in time slices.

import type { Row } from "../../reports/model/result.ts";
import { Random } from "../../workloads/random.ts";
import { SILENT_PROGRESS } from "../measure/progress.ts";
import type { PlannedTrial } from "../plan/planned-run.ts";
import { planSingleRun } from "../plan/protocol.ts";
import { GateLink, readGateOrder } from "../system/gate-link.ts";
import type { MemoryGroup } from "../system/process/memory-group.ts";
import { executeRivalTrial } from "../targets/rival-target.ts";
import type { RunTarget } from "../targets/run-target.ts";
import { DriverOverheads } from "./checks/driver-overhead.ts";
import { DurabilityChecks } from "./checks/durability.ts";
import { chargeOwnDelays, type ExecuteControl } from "./checks/generator-control.ts";
import { SpaceProbes } from "./checks/space.ts";
import type { HostContext } from "./context.ts";
import {
  awaitSingleRow,
  type ExecuteRun,
  executeOnSameDataSet,
  type TrialExecutor,
} from "./execute-run.ts";
import { executeTrial, type LoadSource } from "./execute-trial.ts";
import type { RunObserver } from "./run-observer.ts";
import { PlainFallback, type Sharing } from "./slices/plain-fallback.ts";
import { TimeSliceScheduler } from "./slices/time-slices.ts";
import type { KeptStores } from "./stores/kept-stores.ts";
import { isKeptByUser } from "./stores/store-state.ts";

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
  /** Whether the rows serve only an estimate, so that their stores need no checks. */
  readonly skipsChecks?: boolean;
}

/** A store that the caller has opened in this process. */
export interface OpenedStore {
  readonly target: RunTarget;
  /** Whether this process has a memory limit, which those of the checks would share. */
  readonly isLimited: boolean;
}

/** Measures a trial, with the checks before and after it. */
export type Executor = (
  trial: PlannedTrial,
  observer: RunObserver,
  opened?: OpenedStore,
) => ReturnType<TrialExecutor>;

export interface PreparedExecutor extends Executor {
  /** Makes the checks that the first trial of a store would otherwise begin with. */
  prepare(trial: PlannedTrial, observer: RunObserver): Promise<void>;
}

/** Concurrent trials of one executor alternate in time slices, so they never run simultaneously. */
export function createExecutor(context: HostContext, options: ExecutorOptions): PreparedExecutor {
  const { clock, timer, executeTrial: execute = executeTrial } = context;
  const { seed = 0, stores, findGroup, skipsChecks, ...shared } = options;
  const timeSlices = new TimeSliceScheduler(new Random(seed).split("turns"));
  const fallback = new PlainFallback({ timeSlices, gate: GateLink.connect() });
  const isChecked = readGateOrder()?.isChecked === true;
  const durability = new DurabilityChecks(options.dataParent);
  const spaces = new SpaceProbes(options.dataParent);
  const overheads = new DriverOverheads();
  // The checks start real processes, which a substitute for the trials is there to avoid.
  const hasChecks = execute === executeTrial && !isChecked && !skipsChecks;
  const prepare = async ({ runs, kept }: PlannedTrial, observer: RunObserver, isUsers = false) => {
    // No substitute replaces a store that the caller has opened.
    if (!hasChecks && !isUsers) return;
    const isKept = isUsers || stores !== undefined || isKeptByUser(kept);
    await durability.checkBefore(runs, isKept, observer);
    if (!isUsers) await spaces.probe(runs, observer);
    await overheads.measure(runs, options.dataParent, observer);
  };
  const executeShared = (trial: PlannedTrial, observer: RunObserver, sharing: Sharing) => {
    const executeObserved: TrialExecutor = (plannedTrial, ownObserver) => {
      return execute(plannedTrial, ownObserver, {
        ...shared,
        ...sharing,
        clock,
        timer,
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
  const executeAndAnnotate: Executor = async function* (trial, observer, opened) {
    if (trial.runs[0]!.rival) return yield* executeRival(trial, observer, options.dataParent);
    const mayStartProcesses = opened?.isLimited !== true;
    const executeControl: ExecuteControl = async (control) => {
      if (!mayStartProcesses) return undefined;
      const silent = { signal: observer.signal, progress: SILENT_PROGRESS };
      const rows = execute(control, silent, { ...shared, clock, timer, timeSlices });
      return awaitSingleRow(rows).catch(() => undefined);
    };
    // An engine in its own process is prepared in its time slice, and other stores run alone.
    const runsAlone = opened !== undefined || trial.runs[0]!.target !== "engine";
    if (runsAlone && mayStartProcesses) await prepare(trial, observer, opened !== undefined);
    const rows: Row[] = [];
    onTrial?.({ trial, source: options.source, rows });
    const measuring = opened
      ? executeOnSameDataSet(opened.target, trial.runs, observer)
      : fallback.execute(trial, observer, (...args) => executeShared(trial, ...args));
    for await (const measured of measuring) {
      const run = trial.runs[rows.length]!;
      const charged = await chargeOwnDelays(measured, run, trial, executeControl);
      const checked = durability.addTo(spaces.addTo(charged, run), run);
      const row = overheads.addTo(checked, run, observer);
      rows.push(row);
      yield row;
    }
  };
  return Object.assign(executeAndAnnotate, { prepare });
}

async function* executeRival(trial: PlannedTrial, observer: RunObserver, dataParent: string) {
  for await (const row of executeRivalTrial(trial, observer, dataParent)) {
    // Each client of a rival is a thread of its program.
    yield { ...row, via: "rival", threads: row.concurrency } satisfies Row;
  }
}

/** Like `createExecutor`, but for trials with a single run. */
export function createRunExecutor(context: HostContext, options: ExecutorOptions): ExecuteRun {
  const execute = createExecutor(context, options);
  return (run, observer) => awaitSingleRow(execute(planSingleRun(run), observer));
}
