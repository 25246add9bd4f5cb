// Decides when a closed loop (closed-loop.ts) sends its next rounds of operations.

import assert from "node:assert/strict";
import type { Clock } from "../../../engines/storage/machine.ts";
import type { Timer } from "../time/timer.ts";
import type { WaitingClients } from "./loop.ts";

/**
 * Number of microtask rounds that a store's own promise chain may need to respond within one
 * event-loop tick. A client that waits longer is waiting for the disk or the network.
 */
const MICROTASK_HOPS = 4;

interface StepSchedulerOptions {
  readonly clock: Clock;
  readonly timer: Timer;
  readonly waiting: WaitingClients;
  /** Length of a time slice, after which the loop yields to the event loop. */
  readonly sliceNs: number;
  /** Sends rounds of operations, and schedules the next step if there is more to do. */
  readonly run: () => void;
  /** Called when a pause has held a step back for an event-loop tick. */
  readonly onHeld: (() => void) | undefined;
}

/**
 * Schedules the next step of a closed loop: after the pending microtasks, or in the next event-loop
 * tick.
 *
 * Invariants:
 * I1. `#scheduled` is true exactly while a call of `#step` is queued or a chain of `#hop` runs.
 * I2. While operations are sent, the event loop runs at least once per slice plus one round.
 */
export class StepScheduler {
  /** End of the current time slice, after which the event loop must run. */
  sliceEndNs = 0;
  readonly #clock: Clock;
  readonly #timer: Timer;
  readonly #waiting: WaitingClients;
  readonly #run: () => void;
  readonly #sliceNs: number;
  readonly #holds: HoldDetector | undefined;
  #scheduled = false;
  #hopsLeft = 0;

  constructor(options: StepSchedulerOptions) {
    this.#clock = options.clock;
    this.#timer = options.timer;
    this.#waiting = options.waiting;
    this.#run = options.run;
    this.#sliceNs = options.sliceNs;
    const { underlying } = options.timer;
    this.#holds = underlying && options.onHeld && new HoldDetector(underlying, options.onHeld);
  }

  get isScheduled(): boolean {
    return this.#scheduled;
  }

  /** Begins a new time slice and runs a step immediately. */
  readonly begin = (): void => {
    this.sliceEndNs = this.#clock.now() + this.#sliceNs;
    this.#step();
  };

  /** Schedules a step after the other batches that settle in this round of microtasks. */
  wake(nowNs?: number): void {
    if (this.#scheduled) return;
    this.#scheduled = true;
    if ((nowNs ?? this.#clock.now()) >= this.sliceEndNs) this.#queueSlice();
    else this.#queueMicrotask(this.#step);
  }

  /** Schedules a step after the event loop has run. */
  yieldToEventLoop(): void {
    assert(!this.#scheduled, "a step is already queued (invariant I1)");
    this.#scheduled = true;
    this.#queueSlice();
  }

  /** Schedules a step as soon as no client is waiting, or else after the event loop has run. */
  letMicrotasksRun(): void {
    assert(!this.#scheduled, "a step is already queued (invariant I1)");
    this.#scheduled = true;
    this.#hopsLeft = MICROTASK_HOPS;
    this.#queueMicrotask(this.#hop);
  }

  #queueSlice(): void {
    this.#timer.nextTurn(this.begin);
    this.#holds?.followNextTurn();
  }

  #queueMicrotask(callback: () => void): void {
    this.#timer.microtask(callback);
    this.#holds?.followMicrotask();
  }

  readonly #step = (): void => {
    this.#scheduled = false;
    this.#holds?.onStep();
    this.#run();
  };

  readonly #hop = (): void => {
    if (this.#waiting.outstanding === 0) this.#step();
    else if (--this.#hopsLeft > 0) this.#queueMicrotask(this.#hop);
    else this.#queueSlice();
  };
}

/**
 * Detects that a pause holds back the next step. The clock keeps running until the requests in
 * flight have completed, but the clients that are ready then wait for the pause, not for the store.
 *
 * Each callback on the pausable timer is followed by a probe on the underlying one. If all probes
 * have run and the step has not, it is held back.
 */
class HoldDetector {
  readonly #underlying: Timer;
  readonly #onHeld: () => void;
  #probes = 0;
  #isStepDue = false;

  constructor(underlying: Timer, onHeld: () => void) {
    this.#underlying = underlying;
    this.#onHeld = onHeld;
  }

  followMicrotask(): void {
    this.#isStepDue = true;
    this.#probes++;
    this.#underlying.microtask(this.#probeMicrotask);
  }

  followNextTurn(): void {
    this.#isStepDue = true;
    this.#probes++;
    this.#underlying.nextTurn(this.#probeTurn);
  }

  onStep(): void {
    this.#isStepDue = false;
  }

  /** The thread is not idle in the rest of this tick, so that time still counts. */
  readonly #probeMicrotask = (): void => {
    this.#probes--;
    if (this.#probes === 0 && this.#isStepDue) this.followNextTurn();
  };

  readonly #probeTurn = (): void => {
    this.#probes--;
    if (this.#probes === 0 && this.#isStepDue) this.#onHeld();
  };
}
