// Chooses where a trial (a sequence of runs on one store) executes: an engine in its own process, a
// real-time cluster on this thread, and a simulation, or a calculation that needs no store, on a
// worker thread without a real clock.
//
// The steps of a workload file never run on this thread, and their process or thread ends with the
// trial. This bounds an endless loop, and gives each trial fresh module state.

import { isDriverEngine } from "../../engines/registry.ts";
import type { Clock } from "../../engines/storage/machine.ts";
import type { Row } from "../../reports/model/result.ts";
import type { Timer } from "../measure/time/timer.ts";
import type { PlannedRun, PlannedTrial } from "../plan/planned-run.ts";
import { locateTrace } from "../system/input/piped-traces.ts";
import { hasWorkloadFile } from "../system/input/workload-file.ts";
import type { RunTargetOptions } from "../targets/run-target.ts";
import { isInProcess, isVirtual } from "../targets.ts";
import { executeAgeingTrial } from "./ageing/trial.ts";
import { executeRealTimeTrial } from "./execute-run.ts";
import { identifyCluster } from "./rounds/shared-cluster.ts";
import type { Turns } from "./rounds/turns.ts";
import type { RunObserver } from "./run-observer.ts";
import type { VirtualRun } from "./worker/run-thread.ts";
import { StepWatchdog } from "./worker/step-watchdog.ts";
import { isEngineLike, type RunNote } from "./worker/trial-messages.ts";
import { executeInChildProcess } from "./worker/trial-process.ts";
import { WorkThread } from "./worker/work-thread.ts";

/** The agents that send the load, and the credentials for a running cluster. */
export interface LoadSource extends Pick<RunTargetOptions, "agents" | "credentials" | "tls"> {
  /** Whether faults may run user-supplied commands. They run in this process, never in agents. */
  readonly allowsCommands?: boolean;
}

type WorkerOptions = Parameters<typeof executeInChildProcess>[2];

interface TrialOptions extends WorkerOptions {
  readonly clock: Clock;
  readonly timer: Timer;
  readonly source?: LoadSource | undefined;
  readonly turns: Turns;
}

/**
 * Yields one row for each run. Rejects with the errors of `executeRealTimeTrial`, or with
 * ForwardedFailure.
 */
export type ExecuteTrial = (
  trial: PlannedTrial,
  observer: RunObserver,
  options: TrialOptions,
) => AsyncGenerator<Row, void, undefined>;

export const executeTrial: ExecuteTrial = async function* (trial, observer, options) {
  const [first] = trial.runs as [PlannedRun];
  const { clock, timer, dataParent, source, turns } = options;
  const environment = { ...source, clock, timer, dataParent };
  const isKilled = isInProcess(first) && observer.onCrashCheck !== undefined;
  // A driver stays loaded, and a process can have only one runtime of Go and one RocksDB.
  const hasDriver = isInProcess(first) && isDriverEngine(first.engine);
  if (trial.isAgeing) return yield* executeAgeingTrial(trial, observer, options);
  // A trial on an aged store ends with `kill -9`, so it needs its own process on any target.
  if (isEngineLike(trial)) yield* executeInChildProcess(trial, observer, options);
  else if (isVirtual(first)) for (const run of trial.runs) yield executeInThread(run, observer);
  else if (isKilled || hasDriver || trial.runs.some(hasWorkloadFile))
    yield* executeInChildProcess(trial, observer, options);
  else if (trial.rounds === undefined) yield* executeRealTimeTrial(trial, observer, environment);
  else {
    // The nodes start within a turn too, so that they disturb no other cluster.
    using timeShare = turns.join(identifyCluster(trial.runs));
    await timeShare.nextTurn();
    if (observer.signal.aborted) return;
    yield* executeRealTimeTrial(trial, { ...observer, timeShare }, environment);
  }
};

async function executeInThread(run: PlannedRun, observer: RunObserver): Promise<Row> {
  const thread = WorkThread.take<VirtualRun, RunNote, Row>(
    new URL("./worker/run-thread.ts", import.meta.url),
    "the simulation did not fit into Node's heap; use fewer records, operations or clients",
  );
  const traceFile = run.workload.trace && locateTrace(run.workload.trace);
  const task = { run, keepsHistory: observer.onHistory !== undefined, traceFile };
  try {
    const row = await new StepWatchdog(observer).supervise((onNote) => {
      return thread.run(task, observer.signal, onNote, observer.onOutput);
    });
    if (hasWorkloadFile(run)) await thread.close();
    else thread.release();
    return row;
  } catch (error) {
    // The thread may have exited, or may still hold state from the failed run.
    await thread.close();
    throw error;
  }
}
