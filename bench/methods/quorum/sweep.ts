// Measures the planned runs of a sweep over quorums, for `quorum` and `start`.

import { hashJsonValue } from "../../../reports/model/digest.ts";
import type { Row } from "../../../reports/model/result.ts";
import type { PlannedRun } from "../../plan/planned-run.ts";
import { planSingleRun } from "../../plan/protocol.ts";
import type { Session } from "../../run/benchmark.ts";
import type { LoadSource } from "../../run/execute-trial.ts";
import { createExecutor } from "../../run/executor.ts";
import type { Scheduler } from "../../run/scheduler.ts";
import { driveTrials, type TrialRequest } from "../../run/trial-driver.ts";
import { checkDataFolder } from "../../system/folders.ts";
import { toRedactedJson } from "../../system/without-passwords.ts";

export interface SweepOutcome {
  /** Rows by the index of their run; undefined for a run that did not start or produced no row. */
  readonly rows: readonly (Row | undefined)[];
  /** The error that ended the sweep early. An interrupt does not count as an error. */
  readonly failure?: unknown;
}

export interface SweepOptions {
  /**
   * The parent of the temporary data folders, already validated by the caller. Default: `results`.
   */
  readonly dataParent?: string;
  /** The credentials for a running cluster. */
  readonly source?: LoadSource | undefined;
}

export interface Sweep {
  readonly runs: readonly PlannedRun[];
  /** Distinguishes equal runs of several sweeps in one journal. */
  readonly scope?: string;
}

/** The first failure ends the sweep, since no quorum can be recommended from incomplete results. */
export async function measureSweep(
  runs: readonly PlannedRun[],
  scheduler: Scheduler,
  session: Session,
  options: SweepOptions = {},
): Promise<SweepOutcome> {
  if (runs.length === 0) return { rows: [] };
  return (await measureSweeps([{ runs }], scheduler, session, options))[0]!;
}

/** Measures sweeps as one, so that their simulations share the threads. None may be empty. */
async function measureSweeps(
  sweeps: readonly Sweep[],
  scheduler: Scheduler,
  session: Session,
  options: SweepOptions,
): Promise<SweepOutcome[]> {
  const first = sweeps[0]!.runs[0]!;
  const dataParent =
    options.dataParent ??
    (first.target === "sim" ? "" : checkDataFolder(session, "--dir", undefined));
  const execute = createExecutor(session, { dataParent, source: options.source });
  const all = sweeps.map(({ runs, scope }) => runs.map((run) => requestTrial(run, scope)));
  const schedule = { planRound: () => all.flat(), stopsAtError: true };
  const { results, failure } = await driveTrials(scheduler, execute, schedule);
  return all.map((requests) => {
    const rows: (Row | undefined)[] = requests.map(() => undefined);
    for (const { trial, rows: measured } of results) {
      if (requests.includes(trial.request))
        rows[trial.request.planned.runs[0]!.index] = measured[0];
    }
    return { rows, ...(failure !== undefined && { failure }) };
  });
}

/**
 * Runs the tasks side by side. The scheduler takes one schedule at a time, so a sweep waits until
 * every unfinished task has asked for one, and all are then measured together.
 */
export function runWithSharedSweeps<T>(
  tasks: readonly ((measure: (sweep: Sweep) => Promise<SweepOutcome>) => Promise<T>)[],
  scheduler: Scheduler,
  session: Session,
  options: SweepOptions,
): Promise<T[]> {
  let unfinished = tasks.length;
  const waiting: { sweep: Sweep; resolve: (outcome: Promise<SweepOutcome>) => void }[] = [];
  const startIfComplete = () => {
    if (waiting.length === 0 || waiting.length < unfinished) return;
    const batch = waiting.splice(0);
    const sweeps = batch.map(({ sweep }) => sweep);
    const outcomes = measureSweeps(sweeps, scheduler, session, options);
    for (const [i, { resolve }] of batch.entries()) resolve(outcomes.then((all) => all[i]!));
  };
  const measure = (sweep: Sweep) => {
    return new Promise<SweepOutcome>((resolve) => {
      waiting.push({ sweep, resolve });
      startIfComplete();
    });
  };
  const finish = () => {
    unfinished--;
    startIfComplete();
  };
  return Promise.all(tasks.map((task) => task(measure).finally(finish)));
}

/** The key of a run in the journal. It covers all settings, but not the position in the sweep. */
export function identifyRun({ index: _, ...settings }: PlannedRun, scope = ""): string {
  return `quorum ${hashJsonValue([scope, toRedactedJson(settings)])}`;
}

function requestTrial(run: PlannedRun, scope: string | undefined): TrialRequest {
  return { planned: planSingleRun(run), key: identifyRun(run, scope), rejectsInvalid: true };
}
