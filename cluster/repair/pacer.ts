// Shares the thread of a node between requests and background work. Repair, transfers, index builds
// and the scrub are divided into steps of about a millisecond, and each step waits for its turn.
//
// Steps:
//  1. A step runs in an event-loop tick of its own, so a request waits for at most one step.
//  2. The pacer measures the step, and rests until the steps have had only their share of the time.
//  3. The share follows the queuing delay of requests, like the window of LEDBAT (RFC 6817): it
//     shrinks by a factor when requests wait, and otherwise grows by a constant. That delay also
//     rises when other threads or processes compete for the cores.
//
// A rate in bytes would not do: an index build sends none, and the cost of a byte varies with the
// engine and the cache. Nor would a fixed target for the delay, which a busy machine exceeds
// without any background work.
//
// Invariants:
//  I1. Steps run in the order in which they asked.
//  I2. The share is at least SHARE_MIN, so background work finishes under any load.

import type { BackgroundPacer, Runtime } from "../runtime.ts";

const SHARE_MIN = 0.05;
/** While requests arrive. A busier thread competes with the other processes of its machine. */
const SHARE_SERVING_MAX = 0.4;
const SHARE_DECREASE = 0.5;
const SHARE_INCREASE = 0.05;
/** The share changes once in this time. */
const WINDOW_MS = 100;
/** Background work may raise the mean queuing delay to this multiple, plus the slack. */
const DELAY_FACTOR_MAX = 2;
const DELAY_SLACK_MS = 2;
/** After this time without a step, the delay since then is the one without background work. */
const IDLE_MS = 1000;
/** Timers cannot rest for less, so shorter rests are added up. */
const REST_MIN_MS = 1;
/** A step that took longer was interrupted by something else, such as a frozen process. */
const STEP_MAX_MS = 50;
/** The weight of the latest sample in a moving average. */
const MEAN_WEIGHT = 0.1;

type PacerEnvironment = Pick<Runtime, "clock" | "timers" | "nextTurn">;

export class Pacer implements BackgroundPacer {
  readonly #environment: PacerEnvironment;
  readonly #waiting: (() => void)[] = [];
  #share = 1;
  #windowStartMs: number;
  #windowStepsMs = 0;
  #requests = 0;
  #delaySumMs = 0;
  /** The mean queuing delay without background work. */
  #baseDelayMs = 0;
  /** When the steps so far will have had only their share of the time. */
  #restEndMs = 0;
  #stepStartMs = 0;
  #meanStepMs = 0;
  #isRunning = false;
  #isStopped = false;

  constructor(environment: PacerEnvironment) {
    this.#environment = environment;
    this.#windowStartMs = environment.clock.nowMs();
  }

  get backlogMs(): number {
    return (this.#waiting.length * this.#meanStepMs) / this.#share;
  }

  /** Hot path: called for each request of a client or a coordinator, with its queuing delay. */
  recordRequest(waitedMs: number): void {
    this.#requests++;
    this.#delaySumMs += waitedMs;
  }

  waitForTurn(): Promise<void> {
    return new Promise((resolve) => {
      this.#waiting.push(resolve);
      if (!this.#isRunning) this.#scheduleStep();
    });
  }

  /** No step begins from now on. */
  stop(): void {
    this.#isStopped = true;
  }

  #scheduleStep(): void {
    const { clock, timers, nextTurn } = this.#environment;
    this.#isRunning = this.#waiting.length > 0 && !this.#isStopped;
    if (!this.#isRunning) return;
    const restMs = this.#restEndMs - clock.nowMs();
    if (restMs >= REST_MIN_MS) timers.after(restMs, () => this.#scheduleStep());
    else if (nextTurn === undefined) timers.after(0, this.#runUntimedStep);
    else {
      // The step is a chain of microtasks, which has ended when the second callback runs.
      nextTurn(this.#beginStep);
      nextTurn(this.#endStep);
    }
  }

  readonly #runUntimedStep = (): void => {
    this.#waiting.shift()!();
    this.#scheduleStep();
  };

  readonly #beginStep = (): void => {
    this.#stepStartMs = this.#environment.clock.nowMs();
    if (!this.#isStopped) this.#waiting.shift()!();
  };

  readonly #endStep = (): void => {
    const nowMs = this.#environment.clock.nowMs();
    const stepMs = Math.min(nowMs - this.#stepStartMs, STEP_MAX_MS);
    this.#meanStepMs += MEAN_WEIGHT * (stepMs - this.#meanStepMs);
    this.#windowStepsMs += stepMs;
    this.#adjustShare(nowMs);
    this.#restEndMs = Math.max(this.#restEndMs, nowMs - stepMs) + stepMs / this.#share;
    this.#scheduleStep();
  };

  #adjustShare(nowMs: number): void {
    const windows = Math.floor((nowMs - this.#windowStartMs) / WINDOW_MS);
    if (windows === 0) return;
    this.#share = Math.min(1, Math.max(SHARE_MIN, this.#computeShare(windows)));
    this.#windowStartMs = nowMs;
    this.#windowStepsMs = 0;
    this.#requests = 0;
    this.#delaySumMs = 0;
  }

  #computeShare(windows: number): number {
    if (this.#requests === 0) return this.#share + windows * SHARE_INCREASE;
    const delayMs = this.#delaySumMs / this.#requests;
    if (windows * WINDOW_MS >= IDLE_MS) {
      this.#baseDelayMs = delayMs;
      // New work starts slowly, because its code is not compiled yet, here or on its peer.
      return SHARE_MIN;
    }
    // The base may be too high, since a node that has just started is slow.
    this.#baseDelayMs -= MEAN_WEIGHT * Math.max(0, this.#baseDelayMs - delayMs);
    const isLate = delayMs > DELAY_FACTOR_MAX * this.#baseDelayMs + DELAY_SLACK_MS;
    if (!isLate) return Math.min(SHARE_SERVING_MAX, this.#share + windows * SHARE_INCREASE);
    // Work that its bytes limit uses less than its share, and would not notice a cut of that.
    return SHARE_DECREASE * Math.min(this.#share, this.#windowStepsMs / (windows * WINDOW_MS));
  }
}
