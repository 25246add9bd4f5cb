// Executes a trial: a sequence of runs on one store, on any target. Each run produces one row. A
// run's `finds` is the state that it requires of the store: "filled" with its records, "empty", or
// "as-left" by the previous run. A "kept" store has a directory that outlives the trial.
//
// execution.ts has the steps of a run. On request, the store then ends with a crash, after which it
// is read back (crash-check.ts). Runs that alternate on one cluster are in rounds/.

import type { Clock } from "../../engines/storage/machine.ts";
import type { Row } from "../../reports/model/result.ts";
import { requireHook } from "../addon-hooks.ts";
import { GeneratorThreads } from "../agents/generators.ts";
import { processTreeCounters } from "../measure/costs/costs.ts";
import { SILENT_PROGRESS } from "../measure/progress.ts";
import { Watch } from "../measure/record/watch.ts";
import type { Timer } from "../measure/time/timer.ts";
import type { KeptFolder, PlannedRun, PlannedTrial } from "../plan/planned-run.ts";
import { DataDir } from "../system/data-dir.ts";
import { loadTraceReaders } from "../system/input/run-trace.ts";
import { hasWorkloadFile, loadWorkloadFiles } from "../system/input/workload-file.ts";
import { withCommandFaults } from "../targets/command-faults.ts";
import type { RunTarget, RunTargetOptions } from "../targets/run-target.ts";
import { getRealTimeTarget, isEmbedded } from "../targets.ts";
import { executeAgeingPhases } from "./ageing/phases.ts";
import { createStoreState, Execution } from "./measurement/execution.ts";
import { executeInRounds } from "./rounds/shared-cluster.ts";
import { type RunObserver, stopAtExit } from "./run-observer.ts";
import { markStoreClosed, markStoreOpen } from "./stores/store-state.ts";
import { checkCrash } from "./verify/crash-check.ts";

/** Resolves to a partial row when the signal of the observer is aborted. */
export type ExecuteRun = (run: PlannedRun, observer: RunObserver) => Promise<Row>;

/** The environment of a run in real time, as opposed to virtual time. */
interface RealTimeEnvironment
  extends Pick<RunTargetOptions, "agents" | "threads" | "credentials" | "tls"> {
  readonly clock: Clock;
  readonly timer: Timer;
  /** The parent of the temporary data directory. */
  readonly dataParent: string;
  /** Whether faults may run user-supplied commands. Default: false. */
  readonly allowsCommands?: boolean;
}

/**
 * Executes a trial in real time and yields one row per run. If the signal is aborted, the current
 * run yields a partial row and no further run starts. Rejects with EngineError, ClusterError,
 * StoreError or WorkloadError.
 */
export async function* executeRealTimeTrial(
  { rehearsal = [], ...trial }: PlannedTrial,
  observer: RunObserver,
  environment: RealTimeEnvironment,
): AsyncGenerator<Row, void, undefined> {
  const { signal, onFindings } = observer;
  const [first] = trial.runs;
  const hook = first?.explain && (await requireHook("instrument", "--explain"));
  using instrument = hook?.createInstrument(first!, { ...environment, onFindings });
  await loadWorkloadFiles(trial.runs.map(({ workload }) => workload.name));
  // A rehearsal of a workload file would change the state of its module before the measurement.
  const rehearsalTrial = { runs: rehearsal.filter((run) => !hasWorkloadFile(run)) };
  // The rehearsal (unmeasured runs that warm up the JIT compiler) uses the same generator threads,
  // so that their code is compiled too.
  const threads = new GeneratorThreads();
  try {
    for await (const _row of executeRuns(
      rehearsalTrial,
      { signal, progress: SILENT_PROGRESS },
      { ...environment, threads },
    ));
    const execute = (runs = trial.runs) => {
      return executeRuns(
        { ...trial, runs },
        { ...observer, instrument },
        { ...environment, threads },
      );
    };
    if (trial.loadsEachRun !== true) yield* execute();
    else for (const run of trial.runs) yield await awaitSingleRow(execute([run]));
  } finally {
    await threads.end();
  }
}

async function* executeRuns(
  { runs, kept, rounds, isAgeing }: PlannedTrial,
  observer: RunObserver,
  { clock, timer, dataParent, allowsCommands = false, ...loadSource }: RealTimeEnvironment,
): AsyncGenerator<Row, void, undefined> {
  const { signal, progress, onOutput, instrument } = observer;
  const watch = new Watch(clock, runs.some(isEmbedded) ? processTreeCounters : undefined);
  watch.onState = observer.onState;
  const watched = { ...observer, watch };
  const dataDir = new DataDir(dataParent);
  const warn = (line: string) => progress.reportSkipped(line);
  let folder = kept;
  try {
    for (let remaining = runs; remaining.length > 0;) {
      const run = remaining[0]!;
      if (folder !== undefined) markStoreOpen(folder);
      const parts = {
        run,
        kept: folder,
        clock,
        timer,
        dataDir,
        watch,
        instrument,
        signal,
        warn,
        onOutput,
        ...loadSource,
      };
      const opened = await getRealTimeTarget(run.target).open(parts);
      const target = withCommandFaults(opened, run.faults, {
        timer,
        signal,
        dir: dataDir.path,
        mayRun: allowsCommands,
        warn,
      });
      if (isAgeing) return yield* executeAgeingPhases(target, runs, watched, kept!);
      if (rounds !== undefined)
        return yield* executeInRounds(target, { runs, rounds }, watched, dataDir.path);
      const completedCount = yield* executeOnSameDataSet(
        target,
        remaining,
        watched,
        folder,
        dataDir.path,
      );
      if (folder !== undefined) markStoreClosed(folder);
      remaining = signal.aborted ? [] : remaining.slice(completedCount);
      // A measured fill must not use the kept store, because it leaves different records than a
      // load does.
      folder &&= remaining[0]?.finds === "empty" ? undefined : { dir: folder.dir };
    }
  } finally {
    dataDir.close();
  }
}

/** Executes a run on an existing target, as is needed in virtual time (worker/run-thread.ts). */
export function executeOnTarget(
  target: RunTarget,
  run: PlannedRun,
  observer: RunObserver,
): Promise<Row> {
  const execute = () => awaitSingleRow(executeOnSameDataSet(target, [run], observer));
  return target.runInVirtualTime?.(execute) ?? execute();
}

/** Waits for a single-run trial to finish and returns its row. */
export async function awaitSingleRow(rows: AsyncIterable<Row>): Promise<Row> {
  return (await Array.fromAsync(rows))[0]!;
}

/**
 * Executes runs on one loaded data set, stopping before the first run that needs different records.
 * Yields their rows, returns their number, and closes the store.
 *
 * @param tempDir a folder for the files of the crash check, which is omitted without one
 */
export async function* executeOnSameDataSet(
  target: RunTarget,
  runs: readonly PlannedRun[],
  given: RunObserver,
  kept?: KeptFolder,
  tempDir?: string,
): AsyncGenerator<Row, number, undefined> {
  const observer = stopAtExit(given, target.exited);
  const storeState = createStoreState(target, runs[0]!, kept);
  try {
    await loadTraceReaders(runs.map(({ workload }) => workload));
    let heldRecords: string | undefined;
    let count = 0;
    for (const [i, run] of runs.entries()) {
      const execution = new Execution(run, observer, target, storeState);
      if (i > 0 && (observer.signal.aborted || !execution.canFollow(heldRecords))) break;
      if (i === 0 && run.finds !== "empty" && target.isPreloaded !== true) await execution.load();
      const row = await execution.execute(runs[i + 1]);
      heldRecords = execution.identifyRemainingRecords(row);
      yield row;
      if (execution.failure !== undefined) throw execution.failure;
      count++;
    }
    if (tempDir !== undefined)
      await checkCrash(runs.slice(0, count), { ...storeState, target, tempDir }, observer);
    target.exited?.throwIfAborted();
    return count;
  } catch (error) {
    // An unplanned exit is the cause of any other error.
    throw target.exited?.reason ?? error;
  } finally {
    await target.close();
  }
}

/**
 * Removes the target, engine settings and availability from a row, for results in which all rows
 * share the same plan.
 */
export function stripPlanFields({
  target: _target,
  engineSettings: _settings,
  availability: _availability,
  ...row
}: Row): Row {
  return row;
}
