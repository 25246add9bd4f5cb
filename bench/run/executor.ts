// Creates the executors of a benchmark, which surround each trial with its checks.

import type { Row } from "../../reports/model/result.ts";
import { Random } from "../../workloads/random.ts";
import { loadRivals } from "../addon-stores.ts";
import { SILENT_PROGRESS } from "../measure/progress.ts";
import type { PlannedTrial } from "../plan/planned-run.ts";
import { planSingleRun } from "../plan/protocol.ts";
import { readGateOrder } from "../system/gate-link.ts";
import type { MemoryGroup } from "../system/process/memory-group.ts";
import { isUnplannedExit } from "../system/store-error.ts";
import type { RunTarget } from "../targets/run-target.ts";
import { isEmbedded } from "../targets.ts";
import type { CrashObserver } from "./checks/check.ts";
import { type CheckedTrial, Checks } from "./checks/checks.ts";
import type { HostContext } from "./context.ts";
import { awaitSingleRow, type ExecuteRun, executeOnSameDataSet } from "./execute-run.ts";
import { executeTrial, type LoadSource } from "./execute-trial.ts";
import { Turns } from "./rounds/turns.ts";
import type { RunObserver } from "./run-observer.ts";
import type { KeptStores } from "./stores/kept-stores.ts";
import { isKeptByUser } from "./stores/store-state.ts";

export interface ExecutorOptions {
  /** The parent of the temporary data directories. */
  readonly dataParent: string;
  /** Seeds the kept stores, and the order in which clusters take turns. Default: 0. */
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

/** A store that the caller has opened in this process. */
export interface OpenedStore {
  readonly target: RunTarget;
  /** Whether this process has a memory limit, which those of the checks would share. */
  readonly isLimited: boolean;
}

/** Measures a trial, and yields its finished rows. */
export type ExecuteSteps = (
  trial: PlannedTrial,
  observer: RunObserver,
  opened?: OpenedStore,
) => AsyncGenerator<Row, void, undefined>;

export interface Executor extends ExecuteSteps {
  /**
   * Makes the checks that precede a trial. Call it while no trial is timed. Without this call, a
   * store that the executor opens gets no checks.
   */
  prepare(trial: PlannedTrial, observer: RunObserver): Promise<void>;
}

export function createExecutor(context: HostContext, options: ExecutorOptions): Executor {
  const { clock, timer, onTrial, interleaver, executeTrial: execute = executeTrial } = context;
  const { seed = 0, stores, findGroup, ...shared } = options;
  const { dataParent, source } = options;
  const turns = new Turns(new Random(seed).split("turns"));
  const checks = new Checks();
  const describe = (trial: PlannedTrial, observer: RunObserver, opened?: OpenedStore) => {
    const executeAside = (aside: PlannedTrial, crashObserver?: CrashObserver) => {
      if (opened?.isLimited) throw new Error("another process would share the memory limit");
      const silent = { ...crashObserver, signal: observer.signal, progress: SILENT_PROGRESS };
      // A substitute stands only for measured trials, since the others may end with a kill.
      const executeWith = aside.isUnmeasured ? executeTrial : execute;
      return executeWith(aside, silent, { dataParent, clock, timer, turns });
    };
    const isKept = stores !== undefined || isKeptByUser(trial.kept);
    const origin = opened ? "opened" : isKept ? "kept" : "own";
    const asideRuns = collectAside(executeAside);
    return { trial, observer, origin, dataParent, ...asideRuns } satisfies CheckedTrial;
  };
  // The checks start real processes, which a substitute for the trials is there to avoid.
  const hasChecks = execute === executeTrial && readGateOrder()?.isChecked !== true;
  let lastCheck: Promise<unknown> = Promise.resolve();
  const prepare = async (trial: PlannedTrial, observer: RunObserver) => {
    const checked = describe(trial, observer);
    const check = async () => {
      if (!hasChecks || !checks.isDue(checked)) return;
      const work = () => checks.before(checked);
      await (interleaver?.runUntimed(work) ?? work());
    };
    // The trials of a batch, and simulations, call this at the same time.
    const own = lastCheck.then(check);
    lastCheck = own.catch(() => {});
    await own;
    // A check may time something, so no trial starts before the checks of its batch have ended.
    await lastCheck;
  };
  const executeOnStore = (trial: PlannedTrial, observer: RunObserver) => {
    const trialOptions = { ...shared, turns, interleaver, clock, timer, group: findGroup?.(trial) };
    const executeOne = (part: PlannedTrial) => {
      const sparing = isKeptByUser(part.kept) && { onCrashCheck: undefined };
      return execute(part, { ...observer, ...sparing }, trialOptions);
    };
    if (stores === undefined || !isEmbedded(trial.runs[0]!)) return executeOne(trial);
    const notify = (line: string) => observer.progress.reportSkipped(line);
    return stores.executeOnKeptStore(trial, { seed, notify }, executeOne);
  };
  const executeChecked: ExecuteSteps = async function* (trial, observer, opened) {
    if (trial.runs[0]!.rival) {
      return yield* (await loadRivals()).executeRivalTrial(trial, observer, dataParent);
    }
    const checked = describe(trial, observer, opened);
    if (opened && !opened.isLimited) await checks.before(checked);
    const rows: Row[] = [];
    onTrial?.({ trial, source, rows });
    const finish = async (measured: Row) => {
      rows.push(await checks.after(measured, trial.runs[rows.length]!, checked));
      return rows.at(-1)!;
    };
    const mayEnd = !opened && !trial.isUnmeasured && !observer.onHistory;
    const crashObserver = mayEnd ? checks.observe(checked) : undefined;
    const measuring = opened
      ? executeOnSameDataSet(opened.target, trial.runs, observer)
      : executeOnStore(trial, { ...observer, ...crashObserver });
    if (crashObserver === undefined) for await (const row of measuring) yield finish(row);
    else yield* holdRows(measuring, observer, finish);
  };
  return Object.assign(executeChecked, { prepare });
}

function collectAside(
  execute: (trial: PlannedTrial, observer?: CrashObserver) => AsyncIterable<Row>,
): Pick<CheckedTrial, "runAside" | "listAside"> {
  return {
    runAside: async (trial, observer) => awaitSingleRow(execute(trial, observer)),
    listAside: (trial) => Array.fromAsync(execute(trial)),
  };
}

/** Finishes the rows only after the crash check, whose verdict they carry. */
async function* holdRows(
  measuring: AsyncIterable<Row>,
  { signal }: RunObserver,
  finish: (measured: Row) => Promise<Row>,
): ReturnType<ExecuteSteps> {
  const held: Row[] = [];
  try {
    for await (const row of measuring) held.push(row);
    // Without its check the trial is incomplete, and must not be recorded in the journal.
    if (signal.aborted && held.length > 0) held.push({ ...held.pop()!, partial: true });
  } catch (error) {
    // The exit has prevented the check, and rows without it would make the trial look complete.
    if (isUnplannedExit(error)) held.length = 0;
    throw error;
  } finally {
    for (const row of held) yield finish(row);
  }
}

/** Like `createExecutor`, but for trials with a single run, which get no checks before them. */
export function createRunExecutor(context: HostContext, options: ExecutorOptions): ExecuteRun {
  const execute = createExecutor(context, options);
  return (run, observer) => awaitSingleRow(execute(planSingleRun(run), observer));
}
