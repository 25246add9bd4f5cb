// Code shared by the closed and the open loop: their options, the division of operations among
// logical clients, and the tracking of waiting clients.

import assert from "node:assert/strict";
import type { Clock } from "../../../engines/storage/machine.ts";
import type { Workload, WorkloadClient } from "../../../workloads/workload.ts";
import type { Recorder } from "../record/recorder.ts";
import type { Target } from "../target.ts";
import type { Timer } from "../time/timer.ts";

export interface LoopOptions {
  readonly clock: Clock;
  readonly timer: Timer;
  readonly target: Target;
  readonly recorder: Recorder;
  readonly clients: readonly WorkloadClient[];
  /** Number of operations per client; Infinity to run until the loop is stopped. */
  readonly quotas: readonly number[];
  /**
   * Replaces `quotas`: returns how many more operations a client may send, or 0 if none are left.
   */
  readonly take?: (() => number) | undefined;
  /** Nanoseconds of sending before a closed loop yields to the event loop; the default is 4 ms. */
  readonly sliceNs?: number | undefined;
  /** Think time of a closed-loop client before its next operation. Default: 0. */
  readonly thinkNs?: number;
  /**
   * Returns the total time for which the event loop has been idle. With it, a closed loop can tell
   * a timer that the machine delayed from one that the store's callbacks delayed.
   */
  readonly readIdleNs?: (() => number) | undefined;
}

/** A scheduler that drives the clients. */
export interface OperationLoop {
  /** Resolves when all operations have completed; rejects with `target.fatal`. */
  run(): Promise<void>;
  /** Stops sending new operations; `run` resolves when those in flight have completed. */
  stop(): void;
  /** Number of completed operations, not counting retries. */
  readonly finished: number;
  /** Number of requests in flight. */
  readonly outstanding: number;
}

/** Divides operations among clients as evenly as possible; the first clients get the remainder. */
export function divideOperations(operations: number, clients: number): number[] {
  const perClient = Math.floor(operations / clients);
  const rest = operations % clients;
  return Array.from({ length: clients }, (_, client) => perClient + (client < rest ? 1 : 0));
}

/** Clients that waited for the same promise, in the order in which they began to wait. */
export interface SettledBatch {
  readonly clients: Int32Array;
  /** Number of valid entries in `clients`. */
  readonly count: number;
}

/** If `failed` is true, `value` is the reason for the rejection. */
type OnSettled = (batch: SettledBatch, value: unknown, failed: boolean) => void;

class Batch implements SettledBatch {
  /** Grows on demand, since most promises have a single client and each client may have a batch. */
  clients = new Int32Array(1);
  count = 0;
  promise: Promise<unknown> | undefined;
  readonly onValue: (value: unknown) => void;
  readonly onError: (error: unknown) => void;

  constructor(settle: (batch: Batch, value: unknown, failed: boolean) => void) {
    this.onValue = (value) => settle(this, value, false);
    this.onError = (error) => settle(this, error, true);
  }

  add(client: number): void {
    if (this.count === this.clients.length) {
      const clients = new Int32Array(2 * this.count);
      clients.set(this.clients);
      this.clients = clients;
    }
    this.clients[this.count++] = client;
  }
}

/**
 * Logical clients that wait for promises.
 *
 * A group commit gives all writers of the group the same promise. Each distinct promise gets one
 * continuation, which finishes all its clients. Batches are pooled, so only `then` allocates.
 *
 * Invariants:
 * I1. A client is in at most one batch.
 * I2. A batch is in the pool, or its promise is unsettled, or it is being passed to `onSettled`.
 * I3. `outstanding` is the sum of the clients in batches that are not in the pool.
 */
export class WaitingClients {
  readonly #capacity: number;
  readonly #onSettled: OnSettled;
  readonly #pool: Batch[] = [];
  #newest: Batch | undefined;
  #outstanding = 0;

  /** @param clients number of logical clients, which limits the size of a batch. */
  constructor(clients: number, onSettled: OnSettled) {
    this.#capacity = clients;
    this.#onSettled = onSettled;
  }

  /** Number of waiting clients. */
  get outstanding(): number {
    return this.#outstanding;
  }

  add(client: number, promise: Promise<unknown>): void {
    this.#outstanding++;
    let batch = this.#newest;
    if (batch === undefined || batch.promise !== promise) {
      batch = this.#pool.pop() ?? new Batch(this.#settle);
      batch.promise = promise;
      batch.count = 0;
      this.#newest = batch;
      promise.then(batch.onValue, batch.onError);
    }
    assert(batch.count < this.#capacity, "a client is waiting twice (invariant I1)");
    batch.add(client);
  }

  readonly #settle = (batch: Batch, value: unknown, failed: boolean): void => {
    if (this.#newest === batch) this.#newest = undefined;
    batch.promise = undefined;
    this.#outstanding -= batch.count;
    this.#onSettled(batch, value, failed);
    this.#pool.push(batch);
  };
}

/** Logical clients that sleep before a retry, or before their next operation. */
export class SleepingClients {
  readonly #timer: Timer;
  /** Cancels the sleep of each client. */
  readonly #cancels = new Map<number, () => void>();

  constructor(timer: Timer) {
    this.#timer = timer;
  }

  /** Number of sleeping clients. */
  get size(): number {
    return this.#cancels.size;
  }

  /** Calls `wake` after the delay, unless `cancelAll` is called before. */
  add(client: number, delayNs: number, wake: () => void): void {
    const cancel = this.#timer.after(delayNs, () => {
      this.#cancels.delete(client);
      wake();
    });
    this.#cancels.set(client, cancel);
  }

  /** The client that began to sleep first; -1 if none sleeps. */
  get first(): number {
    return this.#cancels.size === 0 ? -1 : this.#cancels.keys().next().value!;
  }

  /** Cancels the sleep of a client without waking it. */
  cancel(client: number): void {
    this.#cancels.get(client)?.();
    this.#cancels.delete(client);
  }

  /** Cancels all sleeps without waking the clients. */
  cancelAll(): void {
    for (const cancel of this.#cancels.values()) cancel();
    this.#cancels.clear();
  }
}

/** The amount of work in a phase. */
interface PhaseSize {
  readonly workload: Workload;
  readonly phase: "load" | "run";
  /**
   * Number of operations in the run phase, or 0 to run until the time limit. The load phase ignores
   * it.
   */
  readonly operations: number;
  readonly clients: number;
}

/**
 * Returns the total number of operations (0 if unlimited), and the quota of each client that has
 * work.
 */
export function computeQuotas(size: PhaseSize): {
  readonly total: number;
  readonly quotas: number[];
} {
  const { workload, phase, operations, clients } = size;
  if (phase === "run" && operations === 0) {
    return { total: 0, quotas: new Array<number>(clients).fill(Number.POSITIVE_INFINITY) };
  }
  if (phase === "run") {
    const count = Math.max(1, Math.min(clients, operations));
    return { total: operations, quotas: divideOperations(operations, count) };
  }
  const loads = computeLoadCounts(workload, clients);
  const total = loads.reduce((sum, count) => sum + count, 0);
  const count = Math.max(1, Math.min(clients, total));
  return { total, quotas: count === clients ? loads : computeLoadCounts(workload, count) };
}

/** Number of records that each client loads. */
function computeLoadCounts(workload: Workload, clients: number): number[] {
  return Array.from({ length: clients }, (_, client) => workload.loadCount(client, clients));
}
