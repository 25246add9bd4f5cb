// What the caller of a trial learns about its runs while they execute.

import type { HistoryEvent } from "../../cluster/checking/history.ts";
import type { RowCheck } from "../../reports/model/row/checks.ts";
import type { SavedKey } from "../measure/checks/key-sample.ts";
import type { Pacer } from "../measure/pacer.ts";
import type { RunOptions } from "../measure/phase.ts";
import type { RunProgress } from "../measure/progress.ts";
import type { LiveState, Watch } from "../measure/record/watch.ts";
import type { Settle } from "../measure/result.ts";
import type { PlannedRun, RecordChanges } from "../plan/planned-run.ts";
import type { OnOutput } from "../system/usage.ts";
import type { Instrument } from "../targets/instrument.ts";
import type { TimeShare } from "./rounds/turns.ts";

/** Observes a run and can interrupt it. */
export interface RunObserver {
  /** Ends the run early with a partial row; operations in progress are completed. */
  readonly signal: AbortSignal;
  readonly progress: RunProgress;
  /** Called about once a second with the state of the store, for a live view. */
  readonly onState?: ((state: LiveState) => void) | undefined;
  /** Collects the store's events for the row; without it, the row has none. */
  readonly watch?: Watch;
  /** Receives all requests to a cluster and their responses, for checkers. */
  readonly onHistory?: (events: readonly HistoryEvent[]) => void;
  /**
   * Waits for the store's background work, such as compactions, before and after the measured part.
   */
  readonly settle?: Settle;
  /** Present only under `gate ab` (interleaver.ts). */
  readonly interleave?: Pacer["interleave"];
  /** Lets the rounds of a cluster alternate with those of other clusters. */
  readonly timeShare?: TimeShare;
  /** Called after each run. */
  readonly onStoreActivity?: (activity: StoreActivity) => void;
  /** Receives what workers write to stdout and stderr; without it, their output is dropped. */
  readonly onOutput?: OnOutput | undefined;
  /** Present in the process of a trial whose runs ask for it. */
  readonly instrument?: Instrument | undefined;
  /** Receives what the instrument has found in a run, before its row is yielded. */
  readonly onFindings?: (findings: unknown) => void;
  /** Called when the steps of a workload file begin, and with undefined when they have ended. */
  readonly onSteps?: (limit: StepLimit | undefined) => void;
  /** Asks for the crash check of each store of the trial, and receives its verdicts. */
  readonly onCrashCheck?: ((verdicts: readonly CrashVerdict[]) => void) | undefined;
  /** How the crash check ends the stores. Default: with a kill. */
  readonly ending?: Ending | undefined;
  /** Kills this process, and has another read the store back. Present in a worker process. */
  readonly crash?: (writes: LastWrites) => never;
  /** Kills this process with its helpers. Present in a worker process. */
  readonly kill?: () => never;
  /** Prints the status lines of YCSB. */
  readonly status?: RunOptions["status"] | undefined;
}

export type Ending = "kill" | "close";

/** Whether the writes of a run were durable. */
export interface CrashVerdict {
  readonly run: PlannedRun;
  readonly check: RowCheck;
}

/** What a store must contain after a crash (crash-check.ts). */
export interface LastWrites {
  /** The verdict on the syncs of each run that was continued. */
  readonly verdicts: readonly CrashVerdict[];
  readonly records: readonly SavedKey[];
  /** The folder of the store, if it was in the killed process. */
  readonly dir: string | undefined;
  readonly activity: StoreActivity;
}

/** The workload file whose steps are running, and the time that one step may take. */
export interface StepLimit {
  readonly name: string;
  readonly timeoutMs: number;
  /** The namespace to remove from the run's database if the worker has to be killed. */
  readonly temporarySpace?: string | undefined;
}

/** The changes that the runs of a trial have made to their store, including the warm-ups. */
export interface StoreActivity extends RecordChanges {
  /** Time that it took to open the store. */
  readonly openMs: number;
  /** Time that the crash check took to open it after the trial; absent without that check. */
  readonly recoveryMs?: number;
}

/** Returns an observer whose work also stops when a process of the store exits unplanned. */
export function stopAtExit(observer: RunObserver, exited: AbortSignal | undefined): RunObserver {
  if (exited === undefined) return observer;
  return { ...observer, signal: AbortSignal.any([observer.signal, exited]) };
}
