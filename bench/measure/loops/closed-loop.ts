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
// A client's latency starts when it is ready, so it includes the time for which the store held the
// thread before the send (thread-queue.ts). The store is never charged for generating keys or
// recording latencies. A single client needs no rounds, and reads the clock twice per operation.
//
// Without think time, the rate times the mean latency is therefore close to the number of clients,
// unless the store is about as fast as the harness. The parts of a read-modify-write and the
// latency per scanned record leave out the wait for the thread.
//
// Invariant: a client is ready, waits for a promise, sleeps before a retry or its next operation,
//     or has no operations left.

import assert from "node:assert/strict";
import type { Clock } from "../../../engines/storage/machine.ts";
import type { Operation, WorkloadClient } from "../../../workloads/workload.ts";
import type { Recorder } from "../record/recorder.ts";
import {
  isMultiStep,
  newOperation,
  type Outcome,
  PENDING,
  type Target,
  type TargetResult,
} from "../target.ts";
import {
  type LoopOptions,
  type OperationLoop,
  type SettledBatch,
  SleepingClients,
  WaitingClients,
} from "./loop.ts";
import type { ClosedRateTime } from "./rate-time.ts";
import { StepScheduler } from "./step-scheduler.ts";
import { ThreadQueue } from "./thread-queue.ts";

/** Default length of a time slice: how long the loop sends before it yields to the event loop. */
const SLICE_NS = 4e6;
/**
 * If the loop yields with no request in flight, this share of a slice is taken to be the cost of
 * the event loop and of progress reports. Only the rest is background work of the store.
 */
const YIELD_SHARE = 0.025;
/** A system timer has a resolution of a millisecond, and then the thread still has to wake up. */
const TIMER_SLACK_NS = 2e6;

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
  /** How long each client waited for the thread before it sent its current operation. */
  readonly #waitedNs: Float64Array;
  /** When the sleep of each client ends. */
  readonly #dueNs: Float64Array;
  /** Absent for a single client, and for a store in other processes, which holds no thread here. */
  readonly #queue: ThreadQueue | undefined;
  readonly #yieldNs: number;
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
  /** When the last call of the latest round returned. With -0, V8 stores a double at once. */
  #roundEndNs = -0;
  #stopping = false;
  #finished = 0;
  readonly #ended = Promise.withResolvers<void>();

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
    this.#waitedNs = new Float64Array(count);
    this.#dueNs = new Float64Array(count);
    this.#results = new Int8Array(count);
    this.#retrying = new Uint8Array(count);
    this.#ready = new Int32Array(count);
    this.#spare = new Int32Array(count);
    this.#sleeping = new SleepingClients(options.timer);
    this.#thinkNs = options.thinkNs ?? 0;
    this.#rateTime = rateTime;
    this.#waiting = new WaitingClients(count, this.#onSettled);
    const { clock, timer, sliceNs = SLICE_NS } = options;
    const hasQueue = count > 1 && options.target.isElsewhere !== true;
    const slackNs = timer.slackNs ?? TIMER_SLACK_NS;
    const queue = hasQueue ? new ThreadQueue(count, slackNs, options.readIdleNs) : undefined;
    this.#queue = queue;
    this.#yieldNs = YIELD_SHARE * sliceNs;
    this.#scheduler = new StepScheduler({
      clock,
      timer,
      waiting: this.#waiting,
      sliceNs,
      run: this.#runRounds,
      onHeld: queue && (() => queue.hold(clock.now())),
    });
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
    this.#scheduler.begin();
    return this.#ended.promise;
  }

  readonly #runRounds = (): void => {
    try {
      if (this.#queue === undefined) this.#sendRounds();
      else this.#sendQueuedRounds(this.#queue);
    } catch (error) {
      this.#ended.reject(error);
    }
  };

  #sendQueuedRounds(queue: ThreadQueue): void {
    const nowNs = this.#clock.now();
    queue.acquire(nowNs);
    this.#wakeDueClients(queue, nowNs);
    this.#sendRounds();
    const graceNs = this.#waiting.outstanding === 0 ? this.#yieldNs : 0;
    const mayBeIdle = this.#sleeping.size > 0 && !this.#scheduler.isScheduled;
    queue.release(this.#clock.now(), mayBeIdle, graceNs);
  }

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
    if (this.#target.fatal !== undefined) this.#ended.reject(this.#target.fatal);
    else this.#ended.resolve();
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
    this.#roundEndNs = lastNs;
    for (let i = 0; i < count; i++) {
      const client = ready[i]!;
      const result = this.#results[client]!;
      if (result !== PENDING) this.#record(client, result as Outcome);
    }
    if (this.#queue !== undefined) this.#wakeDueClients(this.#queue, lastNs);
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
    const queue = this.#queue;
    let nowNs = clock.now();
    queue?.release(nowNs, false, 0);
    for (let i = 0; i < count; i++) {
      const client = ready[i]!;
      this.#sentNs[client] = nowNs;
      const result = target.start(client, this.#operations[client]!);
      this.#results[client] = result;
      if (result === PENDING) this.#waiting.add(client, target.pending);
      nowNs = clock.now();
      this.#doneNs[client] = nowNs;
    }
    queue?.stopClock(nowNs);
    queue?.endRound(ready, count, this.#sentNs, this.#doneNs, this.#waitedNs);
    return nowNs;
  }

  #record(client: number, outcome: Outcome): void {
    const doneNs = this.#doneNs[client]!;
    const operation = this.#operations[client]!;
    const startNs = this.#sentNs[client]! - this.#waitedNs[client]!;
    this.#recorder.record(operation.kind, outcome, startNs, startNs, doneNs);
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
        this.#sleep(client, delayNs, doneNs);
        return false;
      }
      target.finish(client, operation, outcome, sentNs - this.#waitedNs[client]!, sentNs, doneNs);
    }
    this.#quotas[client] = this.#quotas[client]! - 1;
    this.#finished++;
    const hasMore = this.#hasMore(client);
    if (!hasMore || this.#stopping) this.#rateTime?.onClientFinished(doneNs, this.#thinkNs);
    if (this.#thinkNs === 0 || !hasMore) return hasMore;
    this.#sleep(client, this.#thinkNs, doneNs);
    return false;
  }

  #hasMore(client: number): boolean {
    if (this.#quotas[client]! === 0 && this.#takeQuota !== undefined) {
      this.#quotas[client] = this.#takeQuota();
    }
    return this.#quotas[client]! > 0;
  }

  /** The sleep counts from `doneNs`, although other clients may have held the thread since. */
  #sleep(client: number, delayNs: number, doneNs: number): void {
    if (this.#stopping) return;
    this.#dueNs[client] = doneNs + delayNs;
    const passedNs = Math.max(0, this.#roundEndNs - doneNs);
    this.#sleeping.add(client, Math.max(0, delayNs - passedNs), () => {
      if (this.#queue === undefined) this.#makeReady(client);
      else this.#wakeByTimer(this.#queue, client);
      this.#scheduler.wake();
    });
  }

  #wakeByTimer(queue: ThreadQueue, client: number): void {
    const nowNs = this.#clock.now();
    // A system timer may fire early.
    const dueNs = Math.min(nowNs, this.#dueNs[client]!);
    queue.stopClock(nowNs);
    const timerDelayNs = queue.computeTimerDelayNs(dueNs, nowNs);
    queue.setAwake(client, dueNs, timerDelayNs);
    this.#makeReady(client);
    this.#wakeDueClients(queue, nowNs, timerDelayNs);
    queue.startClock(this.#clock.now());
  }

  /**
   * Wakes the clients whose timers could not fire because the thread was busy. Think times end in
   * about the order in which they began; a client that is out of order is left to its timer.
   */
  #wakeDueClients(queue: ThreadQueue, nowNs: number, timerDelayNs?: number): void {
    let delayNs = timerDelayNs;
    for (let client = this.#sleeping.first; client >= 0; client = this.#sleeping.first) {
      const dueNs = this.#dueNs[client]!;
      if (dueNs >= nowNs) return;
      delayNs ??= queue.computeTimerDelayNs(dueNs, nowNs);
      this.#sleeping.cancel(client);
      queue.setAwake(client, dueNs, delayNs);
      this.#makeReady(client);
    }
  }

  #makeReady(client: number): void {
    if (this.#quotas[client]! > 0) this.#ready[this.#readyCount++] = client;
  }

  readonly #onSettled = (batch: SettledBatch, value: unknown, failed: boolean): void => {
    const nowNs = this.#clock.now();
    const queue = this.#queue;
    const readyNs = queue?.read(nowNs) ?? 0;
    queue?.stopClock(nowNs);
    try {
      for (let i = 0; i < batch.count; i++) {
        const client = batch.clients[i]!;
        if (isMultiStep(this.#operations[client]!)) {
          this.#continueMultiStep(client, value, failed);
          continue;
        }
        const result = this.#resume(client, value, failed);
        if (result === PENDING) continue;
        queue?.setReady(client, readyNs);
        this.#doneNs[client] = nowNs;
        this.#record(client, result);
      }
    } catch (error) {
      this.#ended.reject(error);
    }
    if (queue === undefined) {
      this.#scheduler.wake();
      return;
    }
    const endNs = this.#clock.now();
    queue.startClock(endNs);
    this.#scheduler.wake(endNs);
  };

  /** Such an operation may call the store again when it is resumed. */
  #continueMultiStep(client: number, value: unknown, failed: boolean): void {
    const queue = this.#queue;
    queue?.startClock(this.#clock.now());
    const result = this.#resume(client, value, failed);
    if (result === PENDING) {
      queue?.stopClock(this.#clock.now());
      return;
    }
    const doneNs = this.#clock.now();
    queue?.stopClock(doneNs);
    queue?.setReady(client, queue.read(doneNs));
    this.#doneNs[client] = doneNs;
    this.#record(client, result);
  }

  #resume(client: number, value: unknown, failed: boolean): TargetResult {
    const operation = this.#operations[client]!;
    const result = failed
      ? this.#target.fail(client, operation, value)
      : this.#target.resume(client, operation, value);
    if (result === PENDING) this.#waiting.add(client, this.#target.pending);
    return result;
  }
}
