// The one way in which a method runs trials. The method requests the trials of each round, and
// says what their rows mean. The scheduler orders them, their store provides the data, and the
// executor measures and checks them.

import { spreadEngineChecks } from "../../reports/analysis/engine-checks.ts";
import { withholdFormerMetrics } from "../../reports/analysis/metrics/revisions.ts";
import type { Row } from "../../reports/model/result.ts";
import { InvalidRowError } from "../measure/result.ts";
import type { Configuration } from "../plan/configurations.ts";
import { findRate } from "../plan/find-rate.ts";
import type { PlannedTrial } from "../plan/planned-run.ts";
import { awaitSingleRow } from "./execute-run.ts";
import type { Executor } from "./executor.ts";
import type { RunObserver } from "./run-observer.ts";
import type { Schedule, ScheduleOutcome, Scheduler, Trial } from "./scheduler.ts";
import { FRESH_STORE, type TrialStore } from "./stores/trial-store.ts";
import type { EstimatedRun } from "./time/estimate.ts";

export interface TrialRequest extends Pick<Trial, "key" | "demand"> {
  /** It has no runs if the trial consists only of `prepare`. */
  readonly planned: PlannedTrial;
  /** Default: a fresh one. */
  readonly store?: TrialStore;
  /** The work that the estimate of the time assumes. Default: the planned runs. */
  readonly estimated?: readonly EstimatedRun[];
  /** If present, the only run is repeated until this search has found its rate. */
  readonly search?: Configuration["search"];
  /** Whether a row that fails the check of its clock is an error. Default: false. */
  readonly rejectsInvalid?: boolean;
  /** Returns true if the trial is no longer wanted, as after a failure of its store. */
  isCancelled?(): boolean;
  /** Returns the observer of the trial, which is disposed at its end. */
  observe?(observer: RunObserver): RunObserver & Partial<Disposable>;
  /** A step before the checks and the runs, such as a load. */
  prepare?(observer: RunObserver): Promise<void>;
  /** Returns the row as the result has it, or undefined to drop it. */
  label?(row: Row, runIndex: number): Row | undefined;
  /** Called after the last row, unless the trial has failed. */
  onRows?(rows: readonly Row[], observer: RunObserver): Promise<void>;
  /** Returns the rows that stand for the remaining runs. Default: it throws the error. */
  onFailure?(error: unknown, rowCount: number, observer: RunObserver): readonly Row[];
}

type RequestedTrial<Request> = Trial & { readonly request: Request };

export interface TrialSchedule<Request extends TrialRequest>
  extends Omit<Schedule<RequestedTrial<Request>>, "planRound"> {
  planRound(round: number): readonly Request[] | Promise<readonly Request[]>;
}

/**
 * Resolves to the rows of each trial, with the verdicts that later trials found for their engines.
 * Rejects only if a callback of the schedule fails. Only one schedule may run at a time.
 */
export async function driveTrials<Request extends TrialRequest>(
  scheduler: Scheduler,
  execute: Executor,
  schedule: TrialSchedule<Request>,
): Promise<ScheduleOutcome<RequestedTrial<Request>>> {
  const toTrial = (request: Request): RequestedTrial<Request> => {
    const { planned, estimated = planned.runs, key, demand } = request;
    return {
      request,
      runs: estimated,
      demand,
      ...(key !== undefined && { key }),
      execute: (observer) => executeRequest(request, observer, execute),
    };
  };
  const planRound = async (round: number) => (await schedule.planRound(round)).map(toTrial);
  const outcome = await scheduler.run({ ...schedule, planRound });
  const measured = outcome.results.flatMap(({ rows }) => rows);
  const spread = withholdFormerMetrics(spreadEngineChecks(measured));
  const results = outcome.results.map((each) => {
    return { ...each, rows: spread.splice(0, each.rows.length) };
  });
  return { ...outcome, results };
}

async function* executeRequest(
  request: TrialRequest,
  given: RunObserver,
  execute: Executor,
): ReturnType<Trial["execute"]> {
  if (request.isCancelled?.()) return;
  const observer: RunObserver & Partial<Disposable> = request.observe?.(given) ?? given;
  const { planned, store = FRESH_STORE } = request;
  const rows: Row[] = [];
  try {
    await request.prepare?.(observer);
    if (planned.runs.length === 0) return;
    await store.prepare?.(planned, observer, execute);
    for await (const measured of executeRuns(request, observer, execute)) {
      if (measured.invalid && request.rejectsInvalid) throw new InvalidRowError(measured);
      const row = request.label ? request.label(measured, rows.length) : measured;
      if (row === undefined) continue;
      rows.push(row);
      yield row;
    }
    await request.onRows?.(rows, observer);
  } catch (error) {
    if (request.onFailure === undefined) throw error;
    yield* request.onFailure(error, rows.length, observer);
  } finally {
    observer[Symbol.dispose]?.();
  }
}

async function* executeRuns(
  { planned, search, store = FRESH_STORE }: TrialRequest,
  observer: RunObserver,
  execute: Executor,
): ReturnType<Executor> {
  const first = planned.runs[0]!;
  const { offer } = first;
  if (search === undefined || offer.kind === "closed") {
    yield* store.execute(planned, observer, execute);
    return;
  }
  yield findRate(search, (ratePerSec) => {
    const runs = [{ ...first, offer: { ...offer, ratePerSec } }];
    return awaitSingleRow(store.execute({ ...planned, runs }, observer, execute));
  });
}
