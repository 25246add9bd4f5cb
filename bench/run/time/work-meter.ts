// Tracks how much of the planned work is done, to estimate the remaining time.
//
// Work is measured in planned milliseconds, and the pace is the real time that one planned
// millisecond has taken so far. Loading and measuring have separate paces, because a slow load does
// not predict the duration of a time-limited run.

import type { Clock } from "../../../engines/storage/machine.ts";
import type { Progress, RunProgress } from "../../measure/progress.ts";
import { type EstimatedRun, estimatePhases, estimatePlanMs, type RateLookup } from "./estimate.ts";
import type { RemainingTime } from "./remaining-time.ts";

/**
 * Until this fraction of the work is done, the planned pace is blended in, so that the first
 * moments have little weight.
 */
const PRIOR_FRACTION = 0.1;
const PRIOR_MS_MAX = 5000;
/**
 * The progress of a search for the highest sustainable rate is capped at this fraction, in case it
 * overruns its estimate.
 */
const SEARCH_FRACTION_MAX = 0.9;

const KINDS = ["load", "measure"] as const;
type Kind = (typeof KINDS)[number];

/** Milliseconds by kind of work. */
type Work = Record<Kind, number>;

export interface TrialMeter {
  /** Forwards all calls to the original listener, and counts the work that they report. */
  readonly progress: RunProgress;
  /** Call it with the number of runs that have ended. */
  finishRuns(count: number): void;
  /** Call when the trial has ended, for any reason. */
  finish(): void;
}

export interface ScheduledWork {
  /** The runs of the current round that have yet to run. */
  readonly pending: readonly EstimatedRun[];
  /** All runs of the current round, which later rounds are expected to repeat. */
  readonly round: readonly EstimatedRun[];
  readonly laterRounds: number;
  /**
   * Whether this starts a new schedule, whose work is deducted from the rest of the plan. Otherwise
   * it corrects the current schedule.
   */
  readonly isNew: boolean;
}

export class WorkMeter {
  /** Returns the speed of an engine on this machine, if the engine was probed. */
  getRate: RateLookup = () => undefined;
  readonly #clock: Clock;
  readonly #parallelSimulations: number;
  #remaining: RemainingTime | undefined;
  /**
   * Whether the plan has a time estimate. Otherwise only the relative sizes of its work are used.
   */
  #isEstimated = false;
  readonly #done: Work = { load: 0, measure: 0 };
  /** The real time spent on the completed work. */
  readonly #spent: Work = { load: 0, measure: 0 };
  #chargedNs: number;
  /**
   * The current activity of each running trial. A trial that waits for other trials has no entry.
   */
  readonly #activities = new Map<RunProgress, Kind | "unplanned">();
  /** The remaining work of the current schedule. */
  readonly #scheduled: Work = { load: 0, measure: 0 };
  /** The planned work that belongs to later schedules. */
  #laterMs = 0;

  constructor(clock: Clock, parallelSimulations: number) {
    this.#clock = clock;
    this.#parallelSimulations = parallelSimulations;
    this.#chargedNs = clock.now();
  }

  estimateMs(runs: readonly EstimatedRun[]): number {
    return estimatePlanMs(runs, this.#parallelSimulations, this.getRate);
  }

  begin(remaining: RemainingTime, totalMs: number): void {
    this.#remaining = remaining;
    this.#laterMs = totalMs;
    this.#chargedNs = this.#clock.now();
    this.#isEstimated = totalMs > 0;
    if (this.#isEstimated) remaining.update(totalMs);
    else remaining.updateFraction(0);
  }

  setScheduled({ pending, round, laterRounds, isNew }: ScheduledWork): void {
    const now = this.#estimateWork(pending);
    const later = this.#estimateWork(round);
    for (const kind of KINDS) this.#scheduled[kind] = now[kind] + laterRounds * later[kind];
    if (isNew) this.#laterMs = Math.max(0, this.#laterMs - sum(this.#scheduled));
  }

  meterTrial(runs: readonly EstimatedRun[], progress: RunProgress): TrialMeter {
    let finished = 0;
    let isMeasured = false;
    let runStartNs = this.#clock.now();
    const counted: Work = { load: 0, measure: 0 };
    const count = (phaseFraction: number) => {
      const run = runs[finished];
      const before = this.#estimateWork(runs.slice(0, finished));
      const current = this.#estimateWork(run === undefined ? [] : [run]);
      const fractions = isMeasured
        ? { load: 1, measure: phaseFraction }
        : { load: phaseFraction, measure: 0 };
      if (run?.search !== undefined) {
        // A search repeats its phases an unknown number of times, so only time shows its progress.
        const elapsedMs = (this.#clock.now() - runStartNs) / 1e6;
        fractions.measure = Math.min(SEARCH_FRACTION_MAX, elapsedMs / current.measure);
      }
      for (const kind of KINDS) {
        const addedMs = Math.max(0, before[kind] + fractions[kind] * current[kind] - counted[kind]);
        counted[kind] += addedMs;
        this.#done[kind] += addedMs;
        this.#scheduled[kind] = Math.max(0, this.#scheduled[kind] - addedMs);
      }
      this.#updateEstimate();
    };
    const beginPhase = (measured: boolean) => {
      this.#chargeTime();
      isMeasured = measured;
      this.#activities.set(progress, findActivity(runs[finished], measured));
    };
    const finishRuns = (number: number) => {
      this.#chargeTime();
      // A trial on a loaded store reports all its runs as one phase.
      isMeasured &&= runs[number]?.isLoaded === true;
      if (!isMeasured) this.#activities.delete(progress);
      finished = number;
      runStartNs = this.#clock.now();
      count(0);
    };
    beginPhase(false);
    return {
      progress: {
        ...progress,
        begin: (label, measured) => {
          beginPhase(measured);
          count(0);
          progress.begin(label, measured);
        },
        update: (state) => {
          count(
            computePhaseFraction(state, isMeasured ? runs[finished]?.workload.seconds : undefined),
          );
          progress.update(state);
        },
      },
      finishRuns: (number) => {
        if (number > finished) finishRuns(number);
      },
      finish: () => finishRuns(runs.length),
    };
  }

  #estimateWork(runs: readonly EstimatedRun[]): Work {
    const work = { load: 0, measure: 0 };
    for (const run of runs) {
      const totalMs = this.estimateMs([run]);
      const { loadMs, measureMs } = estimatePhases(run, this.getRate(run));
      const hasLoad = run.search === undefined && loadMs > 0;
      const load = hasLoad ? totalMs / (1 + measureMs / loadMs) : 0;
      work.load += load;
      work.measure += totalMs - load;
    }
    return work;
  }

  /** Divides the time since the last call among the running trials. */
  #chargeTime(): void {
    const nowNs = this.#clock.now();
    const ms = (nowNs - this.#chargedNs) / 1e6;
    this.#chargedNs = nowNs;
    // Charge the time between runs, such as closing a store, to loading: it recurs once per load.
    if (this.#activities.size === 0) this.#spent.load += ms;
    for (const activity of this.#activities.values()) {
      if (activity !== "unplanned") this.#spent[activity] += ms / this.#activities.size;
    }
  }

  #updateEstimate(): void {
    this.#chargeTime();
    const knownMs = sum(this.#done) + sum(this.#scheduled);
    if (knownMs + this.#laterMs === 0) return;
    if (!this.#isEstimated) {
      this.#remaining?.updateFraction(sum(this.#done) / knownMs);
      return;
    }
    let remainingMs = knownMs === 0 ? this.#laterMs : 0;
    for (const kind of KINDS) {
      const doneMs = this.#done[kind];
      const scheduledMs = this.#scheduled[kind];
      if (doneMs + scheduledMs === 0) continue;
      // Later schedules are expected to have the same mix of work as those so far.
      const leftMs = scheduledMs + (this.#laterMs * (doneMs + scheduledMs)) / knownMs;
      const priorMs = Math.min(PRIOR_MS_MAX, PRIOR_FRACTION * (doneMs + leftMs));
      const assumedMs = Math.max(0, priorMs - doneMs);
      remainingMs += (leftMs * (this.#spent[kind] + assumedMs)) / (doneMs + assumedMs);
    }
    this.#remaining?.update(remainingMs);
  }
}

function sum({ load, measure }: Work): number {
  return load + measure;
}

function findActivity(run: EstimatedRun | undefined, isMeasured: boolean): Kind | "unplanned" {
  if (run === undefined) return "unplanned";
  return isMeasured || run.search !== undefined ? "measure" : "load";
}

/**
 * Returns the completed fraction of a phase, 0 to 1. A phase ends at its operation count or after
 * `seconds`.
 */
function computePhaseFraction(state: Progress, seconds = Number.POSITIVE_INFINITY): number {
  const byCount = state.total > 0 ? state.finished / state.total : 0;
  return Math.min(1, Math.max(byCount, state.elapsedNs / 1e9 / seconds));
}
