// Open loop: operations become due according to a schedule, regardless of how fast the store is. No
// operation is skipped, and the response time is measured from the due time, so a stall affects
// every operation that is due during it.
//
// Each step of the loop does the following:
// 1. While an operation is due and its client is free, generate and send it.
// 2. If clients are waiting, let the microtasks run.
// 3. Wait until the next operation is due: with a timer while it is far away, with event-loop ticks
//    when it is near, and finally by spinning on the clock if no client is waiting. A store in
//    other processes may need this core; in that case only timers are used, and operations that
//    become due during a sleep are sent together.
//
// The lateness of the generator itself is recorded separately (lateness.ts).
//
// Invariants:
// I1. A client is free (in the dispatch), waits for a promise, or sleeps before a retry.
// I2. At most one call of `#step` is queued; `#queued` records how it was queued.

import assert from "node:assert/strict";
import type { Clock } from "../../../engines/storage/machine.ts";
import type { Histogram } from "../../../reports/hdr/histogram.ts";
import type { Operation, WorkloadClient } from "../../../workloads/workload.ts";
import { ExtraMeasurement, type Recorder } from "../record/recorder.ts";
import { isMultiStep, newOperation, Outcome, PENDING, type Target } from "../target.ts";
import type { Timer } from "../time/timer.ts";
import type { BacklogDetector } from "./backlog.ts";
import { Lateness } from "./lateness.ts";
import {
  type LoopOptions,
  type OperationLoop,
  type SettledBatch,
  SleepingClients,
  WaitingClients,
} from "./loop.ts";
import type { OpenRateTime } from "./rate-time.ts";
import { type Dispatch, NO_CLIENT } from "./schedule.ts";

/** Length of a time slice: how long the loop sends before it yields to the event loop. */
const SLICE_NS = 4e6;
/** Default for how late a timer may fire, in nanoseconds. Timers are set this much earlier. */
const TIMER_SLACK_NS = 1.2e6;
/**
 * If the next operation is due within this time, the loop spins on the clock. After a send, it
 * first yields to the event loop, unless the operation is due within SPIN_AT_ONCE_NS.
 */
const SPIN_NS = 2e5;
const SPIN_AT_ONCE_NS = 5e3;
/** Number of microtask rounds that a store may need to respond within one event-loop tick. */
const MICROTASK_HOPS = 4;

type Queued = "nothing" | "microtask" | "nextTurn" | "timer";

export interface OpenLoopOptions extends Omit<LoopOptions, "quotas"> {
  readonly dispatch: Dispatch;
  /** Whether to wait only by spinning, without timers, which keeps a core busy. */
  readonly spin?: boolean;
  /**
   * The first `operations` completions are warm-up and are not measured; `ended` is called once
   * after them.
   */
  readonly warmup?: { readonly operations: number; readonly ended: (nowNs: number) => void };
  /** Absent for an embedded engine. */
  readonly observers?: { readonly rateTime: OpenRateTime; readonly backlog: BacklogDetector };
}

export class OpenLoop implements OperationLoop {
  readonly #lateness = new Lateness();
  /** Differs from `#lateness` only if the generator sleeps. */
  readonly #workLateness: Lateness;
  readonly #clock: Clock;
  readonly #timer: Timer;
  readonly #slackNs: number;
  readonly #target: Target;
  readonly #recorder: Recorder;
  readonly #clients: readonly WorkloadClient[];
  readonly #dispatch: Dispatch;
  readonly #spin: boolean;
  /**
   * Whether to wait only with timers, because the store runs in other processes (`isElsewhere`).
   */
  readonly #sleeps: boolean;
  readonly #warmup: OpenLoopOptions["warmup"];
  readonly #observers: OpenLoopOptions["observers"];
  readonly #operations: Operation[];
  readonly #dueNs: Float64Array;
  readonly #sentNs: Float64Array;
  readonly #freeNs: Float64Array;
  readonly #waiting: WaitingClients;
  readonly #sleeping: SleepingClients;
  /** Time at which the store last returned control of the thread. */
  #heldUntilNs = 0;
  /** Time at which the generator last woke up. */
  #wokenNs = 0;
  #hopsLeft = 0;
  #queued: Queued = "nothing";
  #cancelTimer: (() => void) | undefined;
  #stopping = false;
  #finished = 0;
  #backlog = 0;
  readonly #ended = Promise.withResolvers<void>();

  constructor(options: OpenLoopOptions) {
    const count = options.clients.length;
    this.#clock = options.clock;
    this.#timer = options.timer;
    this.#slackNs = options.timer.slackNs ?? TIMER_SLACK_NS;
    this.#target = options.target;
    this.#recorder = options.recorder;
    this.#clients = options.clients;
    this.#dispatch = options.dispatch;
    this.#spin = options.spin === true;
    this.#sleeps = options.target.isElsewhere === true && !this.#spin;
    this.#workLateness = this.#sleeps ? new Lateness() : this.#lateness;
    this.#warmup = options.warmup;
    this.#observers = options.observers;
    this.#operations = Array.from({ length: count }, newOperation);
    this.#dueNs = new Float64Array(count);
    this.#sentNs = new Float64Array(count);
    this.#freeNs = new Float64Array(count);
    this.#sleeping = new SleepingClients(options.timer);
    this.#waiting = new WaitingClients(count, this.#onSettled);
  }

  /** Lateness of the generator in nanoseconds, for every operation after the warm-up. */
  get lateness(): Histogram {
    return this.#lateness.histogram;
  }

  /** Lateness without delayed wake-ups. */
  get workLateness(): Histogram {
    return this.#workLateness.histogram;
  }

  get outstanding(): number {
    return this.#waiting.outstanding;
  }

  get finished(): number {
    return this.#finished;
  }

  /** Number of due operations that were not sent when the loop was stopped. */
  get backlog(): number {
    return this.#backlog;
  }

  stop(): void {
    if (this.#stopping) return;
    this.#stopping = true;
    this.#backlog = this.#dispatch.backlog(this.#clock.now());
    if (this.#backlog > 0) this.#observers?.rateTime.onOffered(this.#clock.now());
    this.#sleeping.cancelAll();
    this.#wake();
  }

  run(): Promise<void> {
    this.#step();
    return this.#ended.promise;
  }

  readonly #step = (): void => {
    this.#recordWakeUp();
    this.#queued = "nothing";
    try {
      this.#sendDue();
    } catch (error) {
      this.#ended.reject(error);
    }
  };

  #sendDue(): void {
    let nowNs = this.#clock.now();
    const sliceEndNs = nowNs + SLICE_NS;
    const alreadyWaiting = this.#waiting.outstanding;
    let spinNs = this.#spin ? SLICE_NS : this.#sleeps ? 0 : Math.min(SPIN_NS, this.#slackNs);
    while (!this.#stopping && this.#target.fatal === undefined) {
      const dueNs = this.#dispatch.dueNs();
      if (dueNs > nowNs) {
        const maySpin = this.#waiting.outstanding === 0 && dueNs - nowNs < spinNs;
        if (!maySpin) break;
        nowNs = this.#clock.now();
        continue;
      }
      const client = this.#dispatch.take();
      if (client === NO_CLIENT) continue;
      nowNs = this.#send(dueNs, client);
      spinNs = Math.min(spinNs, SPIN_AT_ONCE_NS);
      if (nowNs >= sliceEndNs) break;
    }
    if (this.#waiting.outstanding > alreadyWaiting) this.#letMicrotasksRun();
    else this.#waitForNext(nowNs);
  }

  /** Sends one due operation. Returns the last reading of the clock. */
  #send(dueNs: number, client: number): number {
    const operation = this.#operations[client]!;
    this.#clients[client]!.next(operation);
    const sentNs = this.#clock.now();
    const earliestNs = Math.max(dueNs, this.#freeNs[client]!, this.#heldUntilNs);
    // The store, not the generator, made an operation wait for another while newer ones were sent.
    const turnNs = Math.max(dueNs, this.#dispatch.newestDueNs ?? dueNs);
    this.#lateness.add(turnNs, earliestNs, sentNs);
    if (this.#sleeps) this.#workLateness.add(turnNs, Math.max(earliestNs, this.#wokenNs), sentNs);
    this.#dueNs[client] = dueNs;
    this.#observers?.rateTime.onOffered(sentNs);
    this.#observers?.backlog.onSent(sentNs);
    return this.#start(client, sentNs);
  }

  #start(client: number, sentNs: number): number {
    this.#sentNs[client] = sentNs;
    const result = this.#target.start(client, this.#operations[client]!);
    const doneNs = this.#clock.now();
    this.#heldUntilNs = doneNs;
    if (result === PENDING) this.#waiting.add(client, this.#target.pending);
    else this.#conclude(client, result, doneNs, false);
    return doneNs;
  }

  #conclude(client: number, outcome: Outcome, doneNs: number, hasWaited: boolean): void {
    const operation = this.#operations[client]!;
    const target = this.#target;
    const dueNs = this.#dueNs[client]!;
    const sentNs = this.#sentNs[client]!;
    if (this.#dispatch.isExpiry?.(client) === true) {
      this.#recorder.recordExtra(ExtraMeasurement.expire, outcome, dueNs, sentNs, doneNs);
      this.#release(client, doneNs, hasWaited);
      return;
    }
    this.#recorder.record(operation.kind, outcome, dueNs, sentNs, doneNs);
    // Outcomes above 1 are errors. Kinds from `finishFromKind` upwards need `target.finish`.
    if (outcome > 1 || operation.kind >= target.finishFromKind) {
      const delayNs = outcome > 1 ? target.retryDelayNs(client, operation, outcome) : -1;
      if (delayNs >= 0) {
        this.#retryLater(client, delayNs);
        return;
      }
      target.finish(client, operation, outcome, dueNs, sentNs, doneNs);
    }
    this.#finished++;
    if (this.#observers !== undefined) {
      const isMeasured = this.#finished > (this.#warmup?.operations ?? 0);
      this.#observers.rateTime.onResponse(doneNs);
      if (outcome === Outcome.error) this.#observers.backlog.onFailure(sentNs, isMeasured);
      this.#observers.backlog.onResponse(dueNs, sentNs, doneNs, isMeasured);
    }
    this.#release(client, doneNs, hasWaited);
    if (this.#finished === this.#warmup?.operations) {
      this.lateness.reset();
      this.workLateness.reset();
      this.#warmup.ended(doneNs);
    }
  }

  #release(client: number, doneNs: number, hasWaited: boolean): void {
    this.#freeNs[client] = doneNs;
    this.#dispatch.release(client, hasWaited ? doneNs : undefined);
  }

  #retryLater(client: number, delayNs: number): void {
    this.#sleeping.add(client, delayNs, () => {
      this.#start(client, this.#clock.now());
      this.#wake();
    });
  }

  readonly #onSettled = (batch: SettledBatch, value: unknown, failed: boolean): void => {
    const nowNs = this.#clock.now();
    this.#recordWakeUp();
    try {
      for (let i = 0; i < batch.count; i++) {
        const client = batch.clients[i]!;
        const operation = this.#operations[client]!;
        const result = failed
          ? this.#target.fail(client, operation, value)
          : this.#target.resume(client, operation, value);
        if (result === PENDING) this.#waiting.add(client, this.#target.pending);
        else {
          this.#conclude(client, result, isMultiStep(operation) ? this.#clock.now() : nowNs, true);
        }
      }
    } catch (error) {
      this.#ended.reject(error);
    }
    this.#wake();
  };

  /** Records the end of a sleep, whether the timer fired or a response arrived first. */
  #recordWakeUp(): void {
    if (this.#sleeps && this.#queued === "timer") this.#wokenNs = this.#clock.now();
  }

  /** Schedules a step after the other batches that settle in this round of microtasks. */
  #wake(): void {
    if (this.#queued === "microtask" || this.#queued === "nextTurn") return;
    this.#cancelTimer?.();
    this.#cancelTimer = undefined;
    this.#queued = "microtask";
    this.#timer.microtask(this.#step);
  }

  #letMicrotasksRun(): void {
    assert(this.#queued === "nothing", "a step is already queued (invariant I2)");
    this.#queued = "microtask";
    this.#hopsLeft = MICROTASK_HOPS;
    this.#timer.microtask(this.#hop);
  }

  readonly #hop = (): void => {
    if (this.#waiting.outstanding > 0 && --this.#hopsLeft > 0) {
      this.#timer.microtask(this.#hop);
      return;
    }
    // The store was running in the intervening microtasks, for example to commit grouped writes.
    this.#heldUntilNs = this.#clock.now();
    this.#queued = "nothing";
    this.#waitForNext(this.#heldUntilNs);
  };

  /** Waits until the next operation is due, or a waiting client gets its response. */
  #waitForNext(nowNs: number): void {
    assert(this.#queued === "nothing", "a step is already queued (invariant I2)");
    const dueNs = this.#stopping ? Number.POSITIVE_INFINITY : this.#dispatch.dueNs();
    const fatal = this.#target.fatal;
    if (dueNs === Number.POSITIVE_INFINITY || fatal !== undefined) {
      if (this.#waiting.outstanding > 0) return;
      if (fatal !== undefined) this.#ended.reject(fatal);
      else if (this.#sleeping.size === 0) this.#ended.resolve();
      return;
    }
    const waitNs = dueNs - nowNs;
    if (this.#spin || (!this.#sleeps && waitNs <= 2 * this.#slackNs)) {
      this.#queued = "nextTurn";
      this.#timer.nextTurn(this.#step);
      return;
    }
    this.#queued = "timer";
    const earlyNs = this.#sleeps ? 0 : this.#slackNs;
    this.#cancelTimer = this.#timer.after(waitNs - earlyNs, this.#step);
  }
}
