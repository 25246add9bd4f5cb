// The generator's side of a closed or an open loop whose clients are native threads.
//
//  1. Before the clock starts, the queue is filled.
//  2. Whenever the bell rings, the results are recorded and the queue is filled again. If the
//     driver needs this thread for its calls, the loop alternates between those and that work.
//  3. To pause or to stop, the queue is closed, and the calls in flight are awaited.
//
// The last results are left to `collect`, so that recording them is not part of the elapsed time.

import type { Histogram } from "../../../reports/hdr/histogram.ts";
import type { OperationLoop } from "../loops/loop.ts";
import type { Pausable, Timer } from "../time/timer.ts";
import type { ClientPool } from "./client-pool.ts";
import type { FeedPlan, OperationFeed } from "./operation-feed.ts";
import { Mode } from "./protocol.ts";
import { type ReaderParts, ResultReader } from "./result-reader.ts";

/** Clients that have run out of work get this many bytes of operations at a time. */
const PUBLISHED_BYTES = 8192;
/** An open loop generates this many at a time, since a long burst would delay a waking client. */
const OPEN_REFILL_KEYS = 64;
/** How long this thread makes calls for the clients before it generates again. */
const LENT_NS = 1e6;
/** A timer may fire half of this late, so a shorter wait takes event-loop ticks. */
const TIMER_WAIT_NS_MIN = 2.4e6;
/** The bell can miss the end of a call that coincides with the closing of the queue. */
const DRAIN_POLL_NS = 2e6;
/** After an interrupt, a call that takes this long is abandoned. */
const INTERRUPT_GRACE_NS = 1e9;

export interface NativeLoopParts extends ReaderParts {
  readonly plan: FeedPlan;
  readonly timer: Timer;
  readonly signal: AbortSignal;
  /** Whether the driver needs this thread for some of the calls. */
  readonly isLent: boolean;
  readonly sliceNs?: number | undefined;
}

/** Fills the queue, which may be closed. */
export function fillQueue({ queue }: ClientPool, feed: OperationFeed): void {
  feed.append(feed.wantedBytes);
  queue.publish();
}

export class NativeLoop implements OperationLoop, Pausable {
  /** The number of due operations that were not sent when the loop was stopped. */
  backlog = 0;
  /** The time for which the generator has held up the clients. */
  starvedNs = 0;
  startNs = 0;
  readonly #parts: NativeLoopParts;
  readonly #pool: ClientPool;
  readonly #reader: ResultReader;
  readonly #orderedBeforeNs: number;
  /** A pause holds back the callbacks of the measurement's timer. */
  readonly #timer: Timer;
  readonly #ended = Promise.withResolvers<void>();
  #state: "new" | "running" | "ended" = "new";
  /** An error of the generator, which is thrown once no call is in flight. */
  #failure: { readonly error: unknown } | undefined;
  #stoppedNs: number | undefined;
  #interruptedNs: number | undefined;
  #paused: PromiseWithResolvers<void> | undefined;
  /** The time that the clock has counted during pauses, while their last calls were awaited. */
  #closedNs = 0;
  #closedAtNs = 0;
  #isStepQueued = false;
  #cancelTimer: (() => void) | undefined;

  constructor(parts: NativeLoopParts) {
    const { dispatch, warmupOperations = 0 } = parts.plan;
    this.#parts = parts;
    this.#pool = parts.pool;
    this.#orderedBeforeNs = parts.pool.orderedNs;
    this.#timer = parts.timer.underlying ?? parts.timer;
    this.#reader = new ResultReader(parts, dispatch !== undefined, warmupOperations);
  }

  get finished(): number {
    return this.#reader.finished;
  }

  /** The mean time for which a client has waited for earlier operations on its keys. */
  get orderedNs(): number {
    return (this.#pool.orderedNs - this.#orderedBeforeNs) / this.#pool.threadCount;
  }

  get outstanding(): number {
    return this.#state !== "running" || this.#pool.isIdle ? 0 : 1;
  }

  get lateness(): Histogram {
    return this.#reader.lateness;
  }

  /** A client spins until an operation is due, so no part of the lateness is a delayed wake-up. */
  get workLateness(): Histogram {
    return this.lateness;
  }

  run(): Promise<void> {
    this.#state = "running";
    this.startNs = this.#parts.clock.now();
    this.#pool.listen(this.#step);
    this.#open();
    return this.#ended.promise;
  }

  stop(): void {
    this.#pool.queue.close();
    this.#stoppedNs ??= this.#parts.clock.now();
    this.#queueStep();
  }

  pause(): Promise<void> {
    this.#pool.queue.close();
    if (this.#paused === undefined) this.#closedAtNs = this.#parts.clock.now();
    this.#paused ??= Promise.withResolvers();
    if (this.#state !== "running") this.#paused.resolve();
    this.#queueStep();
    return this.#paused.promise;
  }

  resume(): void {
    if (this.#paused === undefined) return;
    this.#paused.resolve();
    this.#paused = undefined;
    if (this.#state !== "running") return;
    this.#closedNs += this.#parts.clock.now() - Math.max(this.startNs, this.#closedAtNs);
    this.#open();
  }

  collect(): void {
    this.#reader.readAll();
  }

  get #isDraining(): boolean {
    return this.#stoppedNs !== undefined || this.#paused !== undefined;
  }

  #open(): void {
    // A ring during a pause has not led to a refill.
    const hasWork = this.#requestRefill();
    if (!this.#isDraining) this.#pool.open(this.#parts.clock, this.startNs, this.#closedNs);
    if (this.#isDraining || this.#parts.isLent || !hasWork) this.#queueStep();
  }

  #queueStep(): void {
    if (this.#isStepQueued || this.#state !== "running") return;
    this.#isStepQueued = true;
    this.#timer.nextTurn(() => {
      this.#isStepQueued = false;
      this.#step();
    });
  }

  readonly #step = (): void => {
    if (this.#state !== "running") return;
    this.#cancelTimer?.();
    try {
      this.#pool.arm();
      const { isLent, sliceNs = LENT_NS } = this.#parts;
      const mustLend = isLent && !(this.#isDraining && this.#pool.isIdle);
      const waitNs = mustLend ? this.#pool.lend(sliceNs) : 0;
      this.#pool.arm();
      if (this.#isDraining) this.#drain();
      else if (this.#parts.feed.isExhausted && this.#pool.queue.isEmpty) this.#finishIfIdle();
      else this.#refill();
      if (mustLend) this.#lendAgain(waitNs);
    } catch (error) {
      this.#failure ??= { error };
      this.stop();
    }
  };

  #lendAgain(waitNs: number): void {
    if (waitNs < TIMER_WAIT_NS_MIN || this.#pool.mode !== Mode.lent) this.#queueStep();
    else this.#cancelTimer = this.#timer.after(waitNs - TIMER_WAIT_NS_MIN / 2, this.#step);
  }

  #refill(): void {
    const { feed, target, scan } = this.#parts;
    const { queue } = this.#pool;
    this.#reader.readAll();
    if (target.fatal !== undefined || scan?.hasEnded) {
      this.stop();
      return;
    }
    // By Little's law, over the time in which the clients did not wait for each other.
    const activeNs = this.#parts.clock.now() - this.startNs - this.orderedNs;
    if (this.#reader.insertNs > 0)
      feed.setInsertsInFlight(this.#reader.insertNs / Math.max(1, activeNs));
    for (let freeBytes = feed.wantedBytes; freeBytes > 0 && !feed.isExhausted;) {
      freeBytes -= feed.append(Math.min(freeBytes, PUBLISHED_BYTES));
      const sinceNs = this.#pool.takeStarvedSinceNs();
      queue.publish();
      this.#pool.wake();
      if (sinceNs !== undefined) this.starvedNs += Math.max(0, this.#parts.clock.now() - sinceNs);
    }
    this.#pool.takeStarvedSinceNs();
    if (!feed.isExhausted && !this.#requestRefill()) this.#queueStep();
  }

  #requestRefill(): boolean {
    const { feed, plan, workload } = this.#parts;
    const calls = Math.max(1, OPEN_REFILL_KEYS / (workload.access?.keysPerCall ?? 1));
    const afterBytes = plan.dispatch && Math.ceil(calls * feed.meanBytes);
    return this.#pool.queue.requestRefill(afterBytes);
  }

  #finishIfIdle(): void {
    if (this.#pool.isIdle) this.#finish();
  }

  #drain(): void {
    const { clock, signal } = this.#parts;
    if (this.#pool.isIdle) {
      if (this.#stoppedNs === undefined) this.#paused!.resolve();
      else this.#finish();
      return;
    }
    if (signal.aborted) this.#interruptedNs ??= clock.now();
    if (clock.now() - (this.#interruptedNs ?? Number.POSITIVE_INFINITY) > INTERRUPT_GRACE_NS) {
      this.#pool.engine.abandon();
      this.#finish();
    } else this.#cancelTimer = this.#timer.after(DRAIN_POLL_NS, this.#step);
  }

  #finish(): void {
    this.#pool.queue.close();
    if (this.#stoppedNs !== undefined) {
      this.backlog = this.#parts.feed.takeBack(this.#stoppedNs - this.startNs);
    }
    this.#state = "ended";
    this.#pool.listen(undefined);
    this.#paused?.resolve();
    if (this.#failure === undefined) this.#ended.resolve();
    else this.#ended.reject(this.#failure.error);
  }
}
