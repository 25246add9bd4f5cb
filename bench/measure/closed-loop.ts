// Closed loop: each logical client sends its next operation when the previous one has completed,
// either immediately or after a think time.
//
// Steps of a round, for the clients that are ready:
//  1. Generate every operation.
//  2. Send them one after the other. The clock is read once before the first and once after each:
//     nothing lies between two sends, so the end of one is the beginning of the next.
//  3. Record the operations that completed synchronously, and make those clients ready again, or
//     let them pause.
//  4. If clients still wait, let the microtasks run (a store that groups the writes of an
//     event-loop tick commits them there), and then, if necessary, the event loop.
//
// So the store is never charged for generating keys or recording latencies. A single client needs
// no rounds, and reads the clock twice per operation.
//
// Invariant: a client is ready, waits for a promise, sleeps before a retry or its next operation,
//     or has no operations left.

import assert from "node:assert/strict";
import type { Clock } from "../../engines/storage/machine.ts";
import type { Operation, WorkloadClient } from "../../workloads/workload.ts";
import {
  type LoopOptions,
  type OperationLoop,
  type SettledBatch,
  SleepingClients,
  WaitingClients,
} from "./loop.ts";
import type { ClosedRateTime } from "./rate-time.ts";
import type { Recorder } from "./recorder.ts";
import { isMultiStep, newOperation, type Outcome, PENDING, type Target } from "./target.ts";
import type { Timer } from "./timer.ts";

export class ClosedLoop implements OperationLoop {
  readonly #clock: Clock;
  readonly #target: Target;
  readonly #recorder: Recorder;
  readonly #clients: readonly WorkloadClient[];
  readonly #operations: Operation[];
  readonly #quotas: Float64Array;
  readonly #takeQuota: LoopOptions["take"];
  readonly #sentNs: Float64Array;
  readonly #doneNs: Float64Array;
  readonly #results: Int8Array;
  /** Set for clients that are retrying their current operation. */
  readonly #retrying: Uint8Array;
  /** The first `#readyCount` clients are ready; a round takes them all and fills `#spare`. */
  #ready: Int32Array;
  #spare: Int32Array;
  #readyCount = 0;
  readonly #waiting: WaitingClients;
  readonly #sleeping: SleepingClients;
  readonly #thinkNs: number;
  readonly #rateTime: ClosedRateTime | undefined;
  readonly #scheduler: StepScheduler;
  #stopping = false;
  #finished = 0;
  #resolve: (() => void) | undefined;
  #reject: ((error: unknown) => void) | undefined;

  constructor(options: LoopOptions, rateTime?: ClosedRateTime) {
    const count = options.clients.length;
    assert(count > 0 && options.quotas.length === count, "each client must have exactly one quota");
    this.#clock = options.clock;
    this.#target = options.target;
    this.#recorder = options.recorder;
    this.#clients = options.clients;
    this.#operations = Array.from({ length: count }, newOperation);
    const { take } = options;
    this.#takeQuota = take;
    this.#quotas = Float64Array.from(options.quotas, (quota) => take?.() ?? quota);
    this.#sentNs = new Float64Array(count);
    this.#doneNs = new Float64Array(count);
    this.#results = new Int8Array(count);
    this.#retrying = new Uint8Array(count);
    this.#ready = new Int32Array(count);
    this.#spare = new Int32Array(count);
    this.#sleeping = new SleepingClients(options.timer);
    this.#thinkNs = options.thinkNs ?? 0;
    this.#rateTime = rateTime;
    this.#waiting = new WaitingClients(count, this.#onSettled);
    const { clock, timer, sliceNs } = options;
    const waiting = this.#waiting;
    this.#scheduler = new StepScheduler({ clock, timer, waiting, sliceNs, run: this.#runRounds });
    for (let client = 0; client < count; client++) this.#makeReady(client);
  }

  get outstanding(): number {
    return this.#waiting.outstanding;
  }

  get finished(): number {
    return this.#finished;
  }

  stop(): void {
    const idleClients = this.#stopping ? 0 : this.#readyCount + this.#sleeping.size;
    for (let i = 0; i < idleClients; i++) this.#rateTime?.onClientFinished(this.#clock.now(), 0);
    this.#stopping = true;
    if (this.#sleeping.size === 0) return;
    this.#sleeping.cancelAll();
    this.#scheduler.wake();
  }

  run(): Promise<void> {
    return new Promise((resolve, reject) => {
      this.#resolve = resolve;
      this.#reject = reject;
      this.#scheduler.begin();
    });
  }

  readonly #runRounds = (): void => {
    try {
      this.#sendRounds();
    } catch (error) {
      this.#reject?.(error);
    }
  };

  /** Runs rounds until a client has to wait, the time slice ends, or no client is ready. */
  #sendRounds(): void {
    const single = this.#clients.length === 1;
    // Checked before each send too: a promise settled since the last round may have been fatal, and
    // a client that always waits would otherwise continue forever.
    while (this.#readyCount > 0 && !this.#stopping && this.#target.fatal === undefined) {
      const nowNs = single ? this.#sendSingleClient() : this.#sendRound();
      if (this.#target.fatal !== undefined) break;
      if (nowNs >= this.#scheduler.sliceEndNs) {
        this.#scheduler.yieldToEventLoop();
        return;
      }
      if (this.#waiting.outstanding > 0) break;
    }
    const fatal = this.#target.fatal !== undefined;
    const idle = this.#waiting.outstanding + this.#sleeping.size === 0;
    if (fatal || idle) this.#end();
    else if (this.#readyCount > 0 && !this.#stopping) this.#scheduler.letMicrotasksRun();
  }

  #end(): void {
    if (this.#waiting.outstanding > 0) return;
    this.#sleeping.cancelAll();
    if (this.#target.fatal !== undefined) this.#reject?.(this.#target.fatal);
    else this.#resolve?.();
  }

  /** The tight loop for a single client. Returns the last reading of the clock. */
  #sendSingleClient(): number {
    const clock = this.#clock;
    const target = this.#target;
    const recorder = this.#recorder;
    const client = this.#clients[0]!;
    const operation = this.#operations[0]!;
    // With a think time, every operation must go through `#conclude`, which starts the pause.
    const finishFromKind = this.#thinkNs > 0 ? 0 : target.finishFromKind;
    const sliceEndNs = this.#scheduler.sliceEndNs;
    let left = this.#quotas[0]!;
    let doneNs = 0;
    this.#readyCount = 0;
    while (left > 0) {
      if (this.#retrying[0] === 0) client.next(operation);
      else this.#retrying[0] = 0;
      const sentNs = clock.now();
      const result = target.start(0, operation);
      doneNs = clock.now();
      if (result === PENDING) {
        this.#quotas[0] = left;
        this.#sentNs[0] = sentNs;
        this.#waiting.add(0, target.pending);
        return doneNs;
      }
      recorder.record(operation.kind, result, sentNs, sentNs, doneNs);
      // Outcomes above 1 are errors. Kinds from `finishFromKind` upwards need `target.finish`.
      if (result > 1 || operation.kind >= finishFromKind) {
        this.#quotas[0] = left;
        this.#sentNs[0] = sentNs;
        if (!this.#conclude(0, result, doneNs)) return doneNs;
        left = this.#quotas[0]!;
        if (target.fatal !== undefined) break;
      } else {
        left--;
        this.#finished++;
      }
      if (doneNs >= sliceEndNs) break;
    }
    this.#quotas[0] = left;
    if (this.#hasMore(0)) this.#makeReady(0);
    return doneNs;
  }

  /** Sends one operation for each of several clients. Returns the last reading of the clock. */
  #sendRound(): number {
    const count = this.#readyCount;
    const ready = this.#ready;
    this.#ready = this.#spare;
    this.#spare = ready;
    this.#readyCount = 0;
    this.#generate(ready, count);
    const lastNs = this.#send(ready, count);
    for (let i = 0; i < count; i++) {
      const client = ready[i]!;
      const result = this.#results[client]!;
      if (result !== PENDING) this.#record(client, result as Outcome, this.#doneNs[client]!);
    }
    return lastNs;
  }

  #generate(ready: Int32Array, count: number): void {
    for (let i = 0; i < count; i++) {
      const client = ready[i]!;
      if (this.#retrying[client] === 0) this.#clients[client]!.next(this.#operations[client]!);
      else this.#retrying[client] = 0;
    }
  }

  #send(ready: Int32Array, count: number): number {
    const clock = this.#clock;
    const target = this.#target;
    let nowNs = clock.now();
    for (let i = 0; i < count; i++) {
      const client = ready[i]!;
      this.#sentNs[client] = nowNs;
      const result = target.start(client, this.#operations[client]!);
      this.#results[client] = result;
      if (result === PENDING) this.#waiting.add(client, target.pending);
      nowNs = clock.now();
      this.#doneNs[client] = nowNs;
    }
    return nowNs;
  }

  #record(client: number, outcome: Outcome, doneNs: number): void {
    const operation = this.#operations[client]!;
    const sentNs = this.#sentNs[client]!;
    this.#recorder.record(operation.kind, outcome, sentNs, sentNs, doneNs);
    if (this.#conclude(client, outcome, doneNs)) this.#makeReady(client);
  }

  /** Processes an outcome after it was recorded. Returns whether the client can send at once. */
  #conclude(client: number, outcome: Outcome, doneNs: number): boolean {
    const operation = this.#operations[client]!;
    const sentNs = this.#sentNs[client]!;
    const target = this.#target;
    if (outcome > 1 || operation.kind >= target.finishFromKind) {
      const delayNs = outcome > 1 ? target.retryDelayNs(client, operation, outcome) : -1;
      if (delayNs >= 0) {
        this.#retrying[client] = 1;
        this.#sleep(client, delayNs);
        return false;
      }
      target.finish(client, operation, outcome, sentNs, sentNs, doneNs);
    }
    this.#quotas[client] = this.#quotas[client]! - 1;
    this.#finished++;
    const hasMore = this.#hasMore(client);
    if (!hasMore || this.#stopping) this.#rateTime?.onClientFinished(doneNs, this.#thinkNs);
    if (this.#thinkNs === 0 || !hasMore) return hasMore;
    this.#sleep(client, this.#thinkNs);
    return false;
  }

  #hasMore(client: number): boolean {
    if (this.#quotas[client]! === 0 && this.#takeQuota !== undefined) {
      this.#quotas[client] = this.#takeQuota();
    }
    return this.#quotas[client]! > 0;
  }

  #sleep(client: number, delayNs: number): void {
    if (this.#stopping) return;
    this.#sleeping.add(client, delayNs, () => {
      this.#makeReady(client);
      this.#scheduler.wake();
    });
  }

  #makeReady(client: number): void {
    if (this.#quotas[client]! > 0) this.#ready[this.#readyCount++] = client;
  }

  readonly #onSettled = (batch: SettledBatch, value: unknown, failed: boolean): void => {
    const nowNs = this.#clock.now();
    try {
      for (let i = 0; i < batch.count; i++) {
        const client = batch.clients[i]!;
        const operation = this.#operations[client]!;
        const result = failed
          ? this.#target.fail(client, operation, value)
          : this.#target.resume(client, operation, value);
        if (result === PENDING) this.#waiting.add(client, this.#target.pending);
        else this.#record(client, result, isMultiStep(operation) ? this.#clock.now() : nowNs);
      }
    } catch (error) {
      this.#reject?.(error);
    }
    this.#scheduler.wake();
  };
}

/** Default length of a time slice: how long the loop sends before it yields to the event loop. */
const SLICE_NS = 4e6;

/**
 * Number of microtask rounds that a store's own promise chain may need to respond within one
 * event-loop tick. A client that waits longer is waiting for the disk or the network.
 */
const MICROTASK_HOPS = 4;

interface StepSchedulerOptions {
  readonly clock: Clock;
  readonly timer: Timer;
  readonly waiting: WaitingClients;
  /** Length of a time slice, after which the loop yields to the event loop. Default: 4 ms. */
  readonly sliceNs?: number | undefined;
  /** Sends rounds of operations, and schedules the next step if there is more to do. */
  readonly run: () => void;
}

/**
 * Schedules the next step of a closed loop: after the pending microtasks, or in the next event-loop
 * tick.
 *
 * Invariants:
 * I1. `#scheduled` is true exactly while a call of `#step` is queued or a chain of `#hop` runs.
 * I2. While operations are sent, the event loop runs at least once per slice plus one round.
 */
class StepScheduler {
  /** End of the current time slice, after which the event loop must run. */
  sliceEndNs = 0;
  readonly #clock: Clock;
  readonly #timer: Timer;
  readonly #waiting: WaitingClients;
  readonly #run: () => void;
  readonly #sliceNs: number;
  #scheduled = false;
  #hopsLeft = 0;

  constructor(options: StepSchedulerOptions) {
    this.#clock = options.clock;
    this.#timer = options.timer;
    this.#waiting = options.waiting;
    this.#run = options.run;
    this.#sliceNs = options.sliceNs ?? SLICE_NS;
  }

  /** Begins a new time slice and runs a step immediately. */
  readonly begin = (): void => {
    this.sliceEndNs = this.#clock.now() + this.#sliceNs;
    this.#step();
  };

  /** Schedules a step after the other batches that settle in this round of microtasks. */
  wake(): void {
    if (this.#scheduled) return;
    this.#scheduled = true;
    if (this.#clock.now() >= this.sliceEndNs) this.#timer.nextTurn(this.begin);
    else this.#timer.microtask(this.#step);
  }

  /** Schedules a step after the event loop has run. */
  yieldToEventLoop(): void {
    assert(!this.#scheduled, "a step is already queued (invariant I1)");
    this.#scheduled = true;
    this.#timer.nextTurn(this.begin);
  }

  /** Schedules a step as soon as no client is waiting, or else after the event loop has run. */
  letMicrotasksRun(): void {
    assert(!this.#scheduled, "a step is already queued (invariant I1)");
    this.#scheduled = true;
    this.#hopsLeft = MICROTASK_HOPS;
    this.#timer.microtask(this.#hop);
  }

  readonly #step = (): void => {
    this.#scheduled = false;
    this.#run();
  };

  readonly #hop = (): void => {
    if (this.#waiting.outstanding === 0) this.#step();
    else if (--this.#hopsLeft > 0) this.#timer.microtask(this.#hop);
    else this.#timer.nextTurn(this.begin);
  };
}
