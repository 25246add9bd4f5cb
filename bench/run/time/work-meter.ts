// Tracks how much of the planned work is done, to estimate the remaining time.
//
// Work is measured in planned milliseconds. The pace is the real time that one of them has taken in
// the current schedule, and scales the rest of that schedule. Loading and measuring have separate
// paces, because a slow load does not predict the duration of a time-limited run.

import type { Clock } from "../../../engines/storage/machine.ts";
import { sum } from "../../../engines/sum.ts";
import type { Progress, RunProgress } from "../../measure/progress.ts";
import { type EstimatedRun, estimatePlanMs, estimateWork, type RateLookup } from "./estimate.ts";
import type { RemainingTime } from "./remaining-time.ts";

/**
 * Until this fraction of the work is done, the planned pace is blended in, so that the first
 * moments have little weight.
 */
const PRIOR_FRACTION = 0.1;
const PRIOR_MS_MAX = 5000;

const KINDS = ["loadMs", "measureMs"] as const;

/** One kind of work in a schedule, and the real time that its completed part has taken. */
function createAccount() {
  return { doneMs: 0, leftMs: 0, spentMs: 0 };
}

interface RoundWork {
  /** The runs of the round that have yet to run. */
  readonly pending: readonly EstimatedRun[];
  /** All runs of the round, which later rounds are expected to repeat. */
  readonly round: readonly EstimatedRun[];
  readonly laterRounds: number;
  /** Whether it starts a schedule, whose work is deducted from the rest of the plan. */
  readonly isFirst: boolean;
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
  #accounts = { loadMs: createAccount(), measureMs: createAccount() };
  #chargedNs = 0;
  /** The planned work that belongs to later schedules. */
  #laterMs = 0;

  constructor(clock: Clock, parallelSimulations: number) {
    this.#clock = clock;
    this.#parallelSimulations = parallelSimulations;
  }

  estimateMs(runs: readonly EstimatedRun[]): number {
    return estimatePlanMs(runs, this.#parallelSimulations, this.getRate);
  }

  begin(remaining: RemainingTime, totalMs: number): void {
    this.#remaining = remaining;
    this.#laterMs = totalMs;
    this.#isEstimated = totalMs > 0;
    if (this.#isEstimated) remaining.update(totalMs);
    else remaining.updateFraction(0);
  }

  beginRound({ pending, round, laterRounds, isFirst }: RoundWork): void {
    if (isFirst) {
      this.#accounts = { loadMs: createAccount(), measureMs: createAccount() };
      this.#chargedNs = this.#clock.now();
    }
    const now = this.#estimateWork(pending);
    const later = this.#estimateWork(round);
    for (const kind of KINDS) {
      const leftMs = now[kind] + laterRounds * later[kind];
      this.#accounts[kind].leftMs = leftMs;
      if (isFirst) this.#laterMs = Math.max(0, this.#laterMs - leftMs);
    }
  }

  /**
   * Returns a listener that forwards all calls, and counts the work that they report. Dispose of it
   * when the trial has ended, for any reason.
   */
  meterTrial(planned: readonly EstimatedRun[], progress: RunProgress): RunProgress & Disposable {
    // Each attempt of a search for a rate is reported as a run.
    const runs = planned.flatMap(({ search, ...run }) => {
      return Array.from({ length: search?.tries ?? 1 }, () => run);
    });
    let ended = 0;
    let isMeasured = false;
    const counted = { loadMs: 0, measureMs: 0 };
    const count = (fraction: number) => {
      const before = this.#estimateWork(runs.slice(0, ended));
      const current = this.#estimateWork(runs.slice(ended, ended + 1));
      const fractions = isMeasured
        ? { loadMs: 1, measureMs: fraction }
        : { loadMs: fraction, measureMs: 0 };
      for (const kind of KINDS) {
        const account = this.#accounts[kind];
        const addedMs = Math.max(0, before[kind] + fractions[kind] * current[kind] - counted[kind]);
        counted[kind] += addedMs;
        account.doneMs += addedMs;
        account.leftMs = Math.max(0, account.leftMs - addedMs);
      }
      this.#updateEstimate();
    };
    // The time between runs, such as closing a store, counts as loading: it recurs once per load.
    const chargeTime = () => {
      const nowNs = this.#clock.now();
      const account = this.#accounts[isMeasured ? "measureMs" : "loadMs"];
      if (runs.length > 0) account.spentMs += (nowNs - this.#chargedNs) / 1e6;
      this.#chargedNs = nowNs;
    };
    const beginPhase = (measured: boolean, endedRuns: number) => {
      chargeTime();
      isMeasured = measured;
      ended = endedRuns;
      count(0);
    };
    return {
      ...progress,
      begin: (label, measured) => {
        beginPhase(measured, ended);
        progress.begin(label, measured);
      },
      update: (state) => {
        chargeTime();
        count(computePhaseFraction(state, isMeasured ? runs[ended]?.workload.seconds : undefined));
        progress.update(state);
      },
      end: (row) => {
        if (row !== undefined) beginPhase(false, ended + 1);
        progress.end(row);
      },
      [Symbol.dispose]: () => {
        beginPhase(false, runs.length);
        progress.end(undefined);
      },
    };
  }

  #estimateWork(runs: readonly EstimatedRun[]) {
    return estimateWork(runs, this.#parallelSimulations, this.getRate);
  }

  #updateEstimate(): void {
    const accounts = Object.values(this.#accounts).filter((each) => each.doneMs + each.leftMs > 0);
    if (!this.#isEstimated) {
      const doneMs = sum(accounts, (each) => each.doneMs);
      if (doneMs > 0)
        this.#remaining?.updateFraction(doneMs / (doneMs + sum(accounts, (each) => each.leftMs)));
      return;
    }
    const scheduleMs = sum(accounts, ({ doneMs, leftMs, spentMs }) => {
      const priorMs = Math.min(PRIOR_MS_MAX, PRIOR_FRACTION * (doneMs + leftMs));
      const assumedMs = Math.max(0, priorMs - doneMs);
      return (leftMs * (spentMs + assumedMs)) / (doneMs + assumedMs);
    });
    if (scheduleMs + this.#laterMs > 0) this.#remaining?.update(scheduleMs + this.#laterMs);
  }
}

/**
 * Returns the completed fraction of a phase, 0 to 1. A phase ends at its operation count or after
 * `seconds`.
 */
function computePhaseFraction(state: Progress, seconds = Number.POSITIVE_INFINITY): number {
  const byCount = state.total > 0 ? state.finished / state.total : 0;
  return Math.min(1, Math.max(byCount, state.elapsedNs / 1e9 / seconds));
}
