// Measures how long the ready clients of a closed loop wait for the thread that they share.
//
// The queue measures the waits with a clock that it can stop. That clock stops while the loop
// generates and records operations, and while a pause holds the loop back. It runs during the
// store's calls, and between two steps of the loop, when the store's callbacks have the thread.
//
// Invariants:
// I1. The clock is stopped exactly while `#stoppedAtNs` is finite.
// I2. The clock is stopped throughout a step, except while the store is called.

const RUNNING = Number.POSITIVE_INFINITY;

export class ThreadQueue {
  /** When each client became ready, on the queue's clock. */
  readonly #readyNs: Float64Array;
  readonly #timerSlackNs: number;
  readonly #readIdleNs: (() => number) | undefined;
  #stoppedAtNs = 0;
  /** The total time for which the clock was stopped. With -0, V8 stores a double at once. */
  #stoppedNs = -0;
  /** When the last round or step gave the thread away, and `#stoppedNs` at that time. */
  #releasedAtNs = -0;
  #stoppedAtReleaseNs = -0;
  #idleAtReleaseNs = -0;
  #graceNs = -0;
  #mayBeIdle = false;
  #isHeld = false;

  /** All clients are ready when the first round begins. */
  constructor(clients: number, timerSlackNs: number, readIdleNs?: () => number) {
    this.#readIdleNs = readIdleNs;
    this.#readyNs = new Float64Array(clients);
    this.#timerSlackNs = timerSlackNs;
  }

  /** Converts a time to the queue's clock, which must not have been started since that time. */
  read(timeNs: number): number {
    return Math.min(timeNs, this.#stoppedAtNs) - this.#stoppedNs;
  }

  stopClock(nowNs: number): void {
    this.#stoppedAtNs = Math.min(this.#stoppedAtNs, nowNs);
  }

  /** Does nothing while a pause holds the loop back. */
  startClock(nowNs: number): void {
    if (this.#isHeld || this.#stoppedAtNs === RUNNING) return;
    this.#stoppedNs += nowNs - this.#stoppedAtNs;
    this.#stoppedAtNs = RUNNING;
  }

  /** Stops the clock until the loop next gives the thread away. */
  hold(nowNs: number): void {
    this.stopClock(nowNs);
    this.#isHeld = true;
  }

  /**
   * Call when the loop gives the thread to the store or to the event loop.
   *
   * @param mayBeIdle whether the event loop may sleep before the next step
   * @param graceNs how much of the time until the next step is the loop's own
   */
  release(nowNs: number, mayBeIdle: boolean, graceNs: number): void {
    this.#isHeld = false;
    this.startClock(nowNs);
    this.#releasedAtNs = nowNs;
    this.#stoppedAtReleaseNs = this.#stoppedNs;
    this.#mayBeIdle = mayBeIdle;
    if (mayBeIdle) this.#idleAtReleaseNs = this.#readIdleNs?.() ?? 0;
    this.#graceNs = graceNs;
  }

  /** Call when a step begins. */
  acquire(nowNs: number): void {
    const endNs = Math.min(nowNs, this.#stoppedAtNs);
    this.#stoppedAtNs = Math.max(endNs - this.#graceNs, Math.min(endNs, this.#releasedAtNs));
  }

  /** @param readyNs a time on the queue's clock */
  setReady(client: number, readyNs: number): void {
    this.#readyNs[client] = readyNs;
  }

  /**
   * Returns how much of the delay since `dueNs` the store did not cause. An idle event loop wakes
   * up late by the timer's slack, later on a busy machine, and not at all during a pause.
   */
  computeTimerDelayNs(dueNs: number, nowNs: number): number {
    if (!this.#mayBeIdle) return 0;
    if (this.#isHeld) return Number.POSITIVE_INFINITY;
    const lateNs = nowNs - Math.max(dueNs, this.#releasedAtNs);
    const idleNs = (this.#readIdleNs?.() ?? 0) - this.#idleAtReleaseNs;
    const busyNs = nowNs - this.#releasedAtNs - idleNs;
    return Math.min(lateNs, Math.max(this.#timerSlackNs, lateNs - busyNs));
  }

  /**
   * Makes a client ready as of the end of its sleep. Clients that one late timer wakes get the same
   * `timerDelayNs`, so they keep their distances, and are not charged for arriving in a burst.
   */
  setAwake(client: number, dueNs: number, timerDelayNs: number): void {
    const readyNs = Math.max(dueNs, this.#releasedAtNs) + timerDelayNs - this.#stoppedAtReleaseNs;
    this.#readyNs[client] = this.#isHeld ? Math.min(readyNs, this.read(RUNNING)) : readyNs;
  }

  /**
   * Writes the waits of the first `count` of `clients` to `waitedNs`, and makes each ready as of
   * the return of its call. The other arrays are indexed by client.
   */
  endRound(
    clients: Int32Array,
    count: number,
    sentNs: Float64Array,
    returnedNs: Float64Array,
    waitedNs: Float64Array,
  ): void {
    const readyNs = this.#readyNs;
    const stoppedNs = this.#stoppedNs;
    for (let i = 0; i < count; i++) {
      const client = clients[i]!;
      const waitNs = sentNs[client]! - stoppedNs - readyNs[client]!;
      waitedNs[client] = Math.max(0, waitNs);
      readyNs[client] = returnedNs[client]! - stoppedNs;
    }
  }
}
