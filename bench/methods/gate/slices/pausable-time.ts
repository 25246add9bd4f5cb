// A clock and timer that can be paused, so that a measurement can yield the machine to the other
// version and resume later.
//
// A load loop sends all its requests from timer callbacks. To pause it, this class holds back the
// callbacks, waits for the requests in flight to complete, and then stops the clock. After
// `resume`, the loop continues as if no time had passed.
//
// Invariants:
// I1. The clock is stopped only while callbacks are held back.
// I2. At most one pause is pending, and none after `resume`.

import assert from "node:assert";
import { type Clock, rawClock } from "../../../../engines/storage/machine.ts";
import type { ReferenceClocks } from "../../../measure/time/stopwatch.ts";
import type { Pausable, Timer } from "../../../measure/time/timer.ts";

/** System timers may fire early by this many nanoseconds. */
const EARLY_NS = 1e6;
/**
 * A pause checks for requests in flight on every event-loop tick for this long, and then polls at
 * this interval.
 */
const DRAIN_POLL_NS = 1e6;
/** Poll interval while a loop cannot be paused, which it reports as Infinity requests. */
const UNPAUSABLE_POLL_NS = 2e7;

/** A raw clock that excludes the time between `stop` and `start`. */
export class StoppableClock implements Clock {
  #excludedNs = 0;
  #stoppedAtNs: number | undefined;

  now(): number {
    return (this.#stoppedAtNs ?? rawClock.now()) - this.#excludedNs;
  }

  stop(): void {
    this.#stoppedAtNs ??= rawClock.now();
  }

  start(): void {
    if (this.#stoppedAtNs !== undefined) this.#excludedNs += rawClock.now() - this.#stoppedAtNs;
    this.#stoppedAtNs = undefined;
  }
}

export class PausableTime implements Clock, Timer {
  readonly reference: ReferenceClocks | undefined;
  readonly #clock: Clock;
  readonly #timer: Timer;
  readonly #inFlightCounters = new Set<() => number>();
  readonly #pausables = new Set<Pausable>();
  #heldCallbacks: (() => void)[] = [];
  #isRunning = true;
  /**
   * Total time spent in earlier pauses. `#pausedAtNs` is the start of the current pause. With -0,
   * V8 stores a double from the start, and keeps the compiled load loop when the sum grows.
   */
  #pausesNs = -0;
  #pausedAtNs: number | undefined;
  /**
   * Counts the calls of `pause` and `resume`, so that a pending pause can detect that it was
   * superseded.
   */
  #generation = 0;

  /**
   * @param reference independent clocks against which the elapsed time is checked; the caller
   *        starts and stops them
   */
  constructor(clock: Clock, timer: Timer, reference?: ReferenceClocks) {
    this.reference = reference;
    this.#clock = clock;
    this.#timer = timer;
  }

  get underlying(): Timer {
    return this.#timer;
  }

  now(): number {
    return (this.#pausedAtNs ?? this.#clock.now()) - this.#pausesNs;
  }

  microtask(callback: () => void): void {
    if (this.#isRunning) this.#timer.microtask(callback);
    else this.#heldCallbacks.push(callback);
  }

  nextTurn(callback: () => void): void {
    if (this.#isRunning) this.#timer.nextTurn(callback);
    else this.#heldCallbacks.push(callback);
  }

  after(delayNs: number, callback: () => void): () => void {
    const dueNs = this.now() + delayNs;
    let isCancelled = false;
    const fire = (): void => {
      if (isCancelled) return;
      const leftNs = dueNs - this.now();
      if (!this.#isRunning) this.#heldCallbacks.push(fire);
      else if (leftNs > EARLY_NS) cancel = this.#timer.after(leftNs, fire);
      else callback();
    };
    let cancel = this.#timer.after(delayNs, fire);
    return () => {
      isCancelled = true;
      cancel();
    };
  }

  trackInFlight(countInFlight: () => number, loop?: Pausable): () => void {
    this.#inFlightCounters.add(countInFlight);
    if (loop !== undefined) this.#pausables.add(loop);
    if (!this.#isRunning) void loop?.pause();
    return () => {
      this.#inFlightCounters.delete(countInFlight);
      if (loop !== undefined) this.#pausables.delete(loop);
    };
  }

  /**
   * Resolves to true when no request is in flight and the clock has stopped, or to false if
   * `resume` or another `pause` was called first.
   *
   * @param beforeStop called immediately before the clock stops
   */
  async pause(beforeStop?: () => void): Promise<boolean> {
    const generation = ++this.#generation;
    while (this.#countInFlight() === Number.POSITIVE_INFINITY) {
      await this.#wait(UNPAUSABLE_POLL_NS);
      if (generation !== this.#generation) return false;
    }
    this.#isRunning = false;
    if (this.#pausables.size > 0) await Promise.all([...this.#pausables].map((it) => it.pause()));
    // A callback that is already queued may still send requests in the next event-loop tick.
    const startNs = this.#clock.now();
    do {
      const isLong = this.#clock.now() - startNs > DRAIN_POLL_NS;
      if (isLong) await this.#wait(DRAIN_POLL_NS);
      else await new Promise<void>((resolve) => this.#timer.nextTurn(resolve));
      if (generation !== this.#generation) return false;
    } while (this.#countInFlight() > 0);
    assert(!this.#isRunning, "cannot stop the clock while callbacks are running (invariant I1)");
    beforeStop?.();
    this.#pausedAtNs ??= this.#clock.now();
    return true;
  }

  /** Resumes after a pause, or cancels a pause that is still pending. */
  resume(): void {
    this.#generation++;
    if (this.#pausedAtNs !== undefined) this.#pausesNs += this.#clock.now() - this.#pausedAtNs;
    this.#pausedAtNs = undefined;
    this.#isRunning = true;
    for (const loop of this.#pausables) loop.resume();
    const held = this.#heldCallbacks;
    this.#heldCallbacks = [];
    for (const callback of held) this.#timer.nextTurn(callback);
  }

  #countInFlight(): number {
    return [...this.#inFlightCounters].reduce((sum, countInFlight) => sum + countInFlight(), 0);
  }

  #wait(delayNs: number): Promise<void> {
    return new Promise((resolve) => void this.#timer.after(delayNs, resolve));
  }
}
