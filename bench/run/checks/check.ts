// The interface of a check. To add one, implement it in a file, and list it in checks.ts.

import type { Row } from "../../../reports/model/result.ts";
import type { PlannedRun, PlannedTrial } from "../../plan/planned-run.ts";
import type { RunObserver } from "../run-observer.ts";

/** A check examines a store before or after its runs, and adds what it finds to their rows. */
export interface Check<Finding = unknown> {
  /** Whether `before` may run beside other such checks, because it times nothing. */
  readonly sharesMachine?: boolean;
  /** Runs with equal keys share one finding. A run without a key gets no step before it. */
  identify?(run: PlannedRun): readonly unknown[] | undefined;
  /** Runs while no trial is timed. If it finds nothing, the next run with the key repeats it. */
  before?(run: PlannedRun, context: CheckContext): Promise<Finding | undefined>;
  /** Asks for the crash check of the measured stores. The trial's rows then wait for its end. */
  observe?(
    find: (run: PlannedRun) => Finding | undefined,
    context: CheckContext,
  ): CrashObserver | undefined;
  /** Returns the finished row. It also runs if nothing was found, or if checks are turned off. */
  after(row: Row, context: RowContext<Finding>): Row | Promise<Row>;
}

export type CrashObserver = Pick<RunObserver, "onCrashCheck" | "ending">;

export interface CheckContext {
  readonly trial: PlannedTrial;
  /** A check must not write or kill a store that the user keeps, or that the caller has opened. */
  readonly origin: "own" | "kept" | "opened";
  /** The parent of the temporary folders. */
  readonly dataParent: string;
  readonly signal: AbortSignal;
  /** Shows a line to the user, unless it has been shown before. */
  notify(line: string): void;
  /** Shares a part of a finding between keys, or between checks. */
  once<T>(key: readonly unknown[], find: () => Promise<T>): Promise<T>;
  /** Executes a trial with one run on a store of its own, without checks and without progress. */
  runAside(trial: PlannedTrial, observer?: CrashObserver): Promise<Row>;
  /** Like `runAside`, for a trial with any number of runs. */
  listAside(trial: PlannedTrial): Promise<Row[]>;
}

export interface RowContext<Finding> extends CheckContext {
  readonly run: PlannedRun;
  readonly finding: Finding | undefined;
}

/** Gives the load of a run to `null`, which answers every read, and so needs no records. */
export function toControlRun({ memoryBytes: _, explain: __, ...run }: PlannedRun): PlannedRun {
  return { ...run, engine: "null", engineSettings: {}, finds: "empty", isAged: false, cold: false };
}
