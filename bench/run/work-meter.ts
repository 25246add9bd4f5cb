// Tracks how much of the planned work is done, for the estimate of the remaining time.

import type { Progress, RunProgress } from "../measure/progress.ts";
import { type EstimatedRun, estimateMs, estimatePhases, type RateOf } from "./estimate.ts";
import type { RemainingTime } from "./remaining-time.ts";

export interface TrialMeter {
  /** Passes all calls on, and counts the work that they report. */
  readonly progress: RunProgress;
  /** Call it after each row. */
  finishRun(): void;
  /** Call it however the trial has ended. */
  finish(): void;
}

export class WorkMeter {
  /** The speed of the engines on this machine, as far as they were tried. */
  rateOf: RateOf = () => undefined;
  readonly #virtualAtOnce: number;
  #remaining: RemainingTime | undefined;
  #doneMs = 0;
  /** The rest of the current schedule. */
  #scheduledMs = 0;
  /** The part of the plan that later schedules will have. */
  #laterMs = 0;

  constructor(virtualAtOnce: number) {
    this.#virtualAtOnce = virtualAtOnce;
  }

  estimateMs(runs: readonly EstimatedRun[]): number {
    return estimateMs(runs, this.#virtualAtOnce, this.rateOf);
  }

  begin(remaining: RemainingTime, totalMs: number): void {
    this.#remaining = remaining;
    this.#laterMs = totalMs;
    this.#advance(0);
  }

  /** @param isNew whether the work comes out of the plan; otherwise it corrects the schedule */
  setScheduled(workMs: number, isNew: boolean): void {
    if (isNew) this.#laterMs = Math.max(0, this.#laterMs - workMs);
    this.#scheduledMs = workMs;
  }

  meterTrial(runs: readonly EstimatedRun[], progress: RunProgress): TrialMeter {
    let finished = 0;
    let countedMs = 0;
    let isMeasured = false;
    const count = (currentShare: number) => {
      const currentMs = this.estimateMs(runs.slice(finished, finished + 1));
      const doneMs = this.estimateMs(runs.slice(0, finished)) + currentShare * currentMs;
      this.#advance(Math.max(0, doneMs - countedMs));
      countedMs = Math.max(countedMs, doneMs);
    };
    const finishRuns = (number: number) => {
      finished = number;
      count(0);
    };
    return {
      progress: {
        ...progress,
        begin: (label, measured) => {
          isMeasured = measured;
          progress.begin(label, measured);
        },
        update: (state) => {
          count(this.#findShare(runs[finished], state, isMeasured));
          progress.update(state);
        },
      },
      finishRun: () => finishRuns(finished + 1),
      finish: () => finishRuns(runs.length),
    };
  }

  /** The share of a run, 0 to 1, that is done when its current phase is in this state. */
  #findShare(run: EstimatedRun | undefined, state: Progress, isMeasured: boolean): number {
    // A search for a rate repeats its phases an unknown number of times.
    if (run === undefined || run.search !== undefined) return 0;
    const { loadMs, measureMs } = estimatePhases(run, this.rateOf(run));
    const { seconds = Number.POSITIVE_INFINITY } = run.workload;
    const byCount = state.total > 0 ? state.finished / state.total : 0;
    const share = Math.min(1, Math.max(byCount, isMeasured ? state.elapsedNs / 1e9 / seconds : 0));
    const doneMs = isMeasured ? loadMs + share * measureMs : share * loadMs;
    return doneMs > 0 ? doneMs / (loadMs + measureMs) : 0;
  }

  #advance(workMs: number): void {
    this.#doneMs += workMs;
    this.#scheduledMs = Math.max(0, this.#scheduledMs - workMs);
    this.#remaining?.update(this.#doneMs, this.#scheduledMs + this.#laterMs);
  }
}
