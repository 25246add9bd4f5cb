// Schedules of an open loop: when operations are due, and which client sends each.

import assert from "node:assert/strict";
import { Random } from "../../../workloads/random.ts";

/** Returned by `Dispatch.take` in place of a client. */
export const NO_CLIENT = -1;

/**
 * Assigns due operations to clients in open loop.
 *
 * `SharedQueue` has one schedule for all: a due operation goes to the client that has been free
 * longest, and waits if none is free. `ClientSchedules` has one schedule per client, as with YCSB's
 * -target: a due operation waits for its client even if others are free. `TraceReplay`
 * (trace-replay.ts) follows the times of a trace.
 */
export interface Dispatch {
  /** Due time of the next operation whose client is free; Infinity when there is none. */
  dueNs(): number;
  /**
   * Takes the next due operation and returns its client, which becomes busy. `dueNs` must not be
   * Infinity. Returns NO_CLIENT if the operation must wait for another, and
   * will be offered again.
   */
  take(): number;
  /**
   * Marks the client as free.
   *
   * @param waitedUntilNs when the response arrived; absent if the store responded within the call
   */
  release(client: number, waitedUntilNs?: number): void;
  /**
   * The due time of the newest operation that got a client. Present if operations may wait for one
   * another, and so be sent after newer ones.
   */
  readonly newestDueNs?: number;
  /** Whether the client's operation is a delete that stands for an expiry. Default: false. */
  isExpiry?(client: number): boolean;
  /** Number of operations that are due at `nowNs` but were not taken. */
  backlog(nowNs: number): number;
}

/** A queue of clients in a ring buffer. */
export class ClientQueue {
  readonly #clients: Int32Array;
  #head = 0;
  size = 0;

  constructor(capacity: number) {
    this.#clients = new Int32Array(capacity);
  }

  get first(): number {
    return this.#clients[this.#head]!;
  }

  add(client: number): void {
    this.#clients[(this.#head + this.size++) % this.#clients.length] = client;
  }

  take(): number {
    assert(this.size > 0, "no client is free");
    const client = this.first;
    this.#head = (this.#head + 1) % this.#clients.length;
    this.size--;
    return client;
  }

  takeLast(): number {
    assert(this.size > 0, "no client is free");
    return this.#clients[(this.#head + --this.size) % this.#clients.length]!;
  }
}

/** One schedule for all clients, which are taken in the order in which they became free. */
export class SharedQueue implements Dispatch {
  readonly #arrivals: ArrivalTimes;
  readonly #limit: number;
  readonly #free: ClientQueue;
  readonly #isPool: boolean;
  #nextNs: number;
  #taken = 0;

  /**
   * @param limit total number of operations; Infinity if unlimited
   * @param isPool whether the client that became free last is taken first instead
   */
  constructor(arrivals: ArrivalTimes, clients: number, limit: number, isPool = false) {
    this.#isPool = isPool;
    this.#arrivals = arrivals;
    this.#limit = limit;
    this.#free = new ClientQueue(clients);
    for (let client = 0; client < clients; client++) this.#free.add(client);
    this.#nextNs = limit > 0 ? arrivals.next() : Number.POSITIVE_INFINITY;
  }

  dueNs(): number {
    return this.#free.size > 0 ? this.#nextNs : Number.POSITIVE_INFINITY;
  }

  take(): number {
    const client = this.#isPool ? this.#free.takeLast() : this.#free.take();
    this.#taken++;
    this.#nextNs = this.#taken < this.#limit ? this.#arrivals.next() : Number.POSITIVE_INFINITY;
    return client;
  }

  release(client: number): void {
    this.#free.add(client);
  }

  /** Consumes the schedule, so it must be the last call. */
  backlog(nowNs: number): number {
    let count = 0;
    while (this.#nextNs <= nowNs) {
      count++;
      const hasMore = this.#taken + count < this.#limit;
      this.#nextNs = hasMore ? this.#arrivals.next() : Number.POSITIVE_INFINITY;
    }
    return count;
  }
}

/** A constant rate per client: its operation k is due at its start + k * period. */
export class ClientSchedules implements Dispatch {
  readonly #periodNs: number;
  readonly #quotas: readonly number[];
  readonly #startNs: Float64Array;
  readonly #sent: Float64Array;
  /** A binary heap of free clients with remaining operations, ordered by their next due time. */
  readonly #heap: Int32Array;
  #heapCount = 0;

  /**
   * @param startNs due time of each client's first operation.
   * @param ratePerSec rate of each client.
   */
  constructor(startNs: readonly number[], ratePerSec: number, quotas: readonly number[]) {
    assert(startNs.length === quotas.length, "each client must have exactly one start time");
    this.#periodNs = 1e9 / ratePerSec;
    this.#quotas = quotas;
    this.#startNs = Float64Array.from(startNs);
    this.#sent = new Float64Array(startNs.length);
    this.#heap = new Int32Array(startNs.length);
    for (let client = 0; client < startNs.length; client++) this.release(client);
  }

  dueNs(): number {
    return this.#heapCount > 0 ? this.#getDueNs(this.#heap[0]!) : Number.POSITIVE_INFINITY;
  }

  take(): number {
    assert(this.#heapCount > 0, "no client is free");
    const client = this.#heap[0]!;
    this.#heapCount--;
    if (this.#heapCount > 0) this.#siftDown(this.#heap[this.#heapCount]!);
    this.#sent[client] = this.#sent[client]! + 1;
    return client;
  }

  release(client: number): void {
    if (this.#sent[client]! >= this.#quotas[client]!) return;
    const due = this.#getDueNs(client);
    let index = this.#heapCount++;
    while (index > 0) {
      const parent = (index - 1) >> 1;
      if (this.#getDueNs(this.#heap[parent]!) <= due) break;
      this.#heap[index] = this.#heap[parent]!;
      index = parent;
    }
    this.#heap[index] = client;
  }

  backlog(nowNs: number): number {
    let count = 0;
    for (const [client, startNs] of this.#startNs.entries()) {
      const due = Math.floor((nowNs - startNs) / this.#periodNs) + 1;
      count += Math.max(0, Math.min(due, this.#quotas[client]!) - this.#sent[client]!);
    }
    return count;
  }

  #getDueNs(client: number): number {
    return this.#startNs[client]! + this.#sent[client]! * this.#periodNs;
  }

  /** Places a client at the top of the heap and moves it down to its position. */
  #siftDown(client: number): void {
    const due = this.#getDueNs(client);
    let index = 0;
    for (;;) {
      let child = 2 * index + 1;
      if (child >= this.#heapCount) break;
      const right = child + 1;
      if (
        right < this.#heapCount &&
        this.#getDueNs(this.#heap[right]!) < this.#getDueNs(this.#heap[child]!)
      ) {
        child = right;
      }
      if (this.#getDueNs(this.#heap[child]!) >= due) break;
      this.#heap[index] = this.#heap[child]!;
      index = child;
    }
    this.#heap[index] = client;
  }
}

/**
 * Due times of the offered load in nanoseconds, in ascending order. No operation is ever skipped: a
 * delayed operation is sent late, and its response time counts from its due time.
 */
export interface ArrivalTimes {
  /** Returns the next due time; the sequence never ends. */
  next(): number;
}

/** One arrival every 1e9 / `ratePerSec` ns from `startNs` on, without accumulated rounding. */
export class ConstantArrivals implements ArrivalTimes {
  readonly #startNs: number;
  readonly #periodNs: number;
  #count = 0;

  constructor(startNs: number, ratePerSec: number) {
    assert(ratePerSec > 0, "the rate must be greater than 0");
    this.#startNs = startNs;
    this.#periodNs = 1e9 / ratePerSec;
  }

  next(): number {
    return this.#startNs + this.#count++ * this.#periodNs;
  }
}

/** Independent arrivals, with exponential gaps of mean 1e9 / `ratePerSec` nanoseconds. */
export class PoissonArrivals implements ArrivalTimes {
  readonly #meanGapNs: number;
  readonly #random: Random;
  #dueNs: number;

  constructor(startNs: number, ratePerSec: number, seed: number) {
    assert(ratePerSec > 0, "the rate must be greater than 0");
    this.#meanGapNs = 1e9 / ratePerSec;
    this.#random = new Random(seed).split("arrivals");
    this.#dueNs = startNs;
  }

  next(): number {
    // 1 - u is in (0, 1], so the logarithm is finite.
    this.#dueNs -= Math.log(1 - this.#random.nextDouble()) * this.#meanGapNs;
    return this.#dueNs;
  }
}

interface RateSegment {
  readonly startNs: number;
  /** Number of operations that are due before the segment. */
  readonly startCount: number;
  /**
   * Operations per nanosecond at the start of the segment. `growth` is the increase of this rate
   * per nanosecond.
   */
  readonly rate: number;
  readonly growth: number;
}

/**
 * Arrivals at a changing rate. Arrivals at a constant rate are mapped in time so that their number
 * at any moment equals the integral of the changing rate. Constant arrivals stay even, and Poisson
 * arrivals stay a Poisson process.
 */
export class ChangingArrivals implements ArrivalTimes {
  readonly #counts: ArrivalTimes;
  readonly #segments: readonly RateSegment[];
  #current = 0;

  /** @param counts due times, each expressed as the expected number of earlier operations */
  constructor(
    counts: ArrivalTimes,
    startNs: number,
    ratePerSec: number,
    change: { readonly toPerSec: number; readonly overMs: number; readonly steps?: number },
  ) {
    assert(ratePerSec > 0 && change.toPerSec > 0, "the rate must be greater than 0");
    this.#counts = counts;
    this.#segments = buildRateSegments(startNs, ratePerSec / 1e9, change.toPerSec / 1e9, change);
  }

  next(): number {
    const count = this.#counts.next();
    while (count >= (this.#segments[this.#current + 1]?.startCount ?? Number.POSITIVE_INFINITY)) {
      this.#current++;
    }
    const { startNs, startCount, rate, growth } = this.#segments[this.#current]!;
    const extra = count - startCount;
    // Solves rate * t + growth / 2 * t^2 = extra for t, in a form that also works when growth is 0.
    return startNs + (2 * extra) / (rate + Math.sqrt(rate * rate + 2 * growth * extra));
  }
}

function buildRateSegments(
  startNs: number,
  from: number,
  to: number,
  { overMs, steps }: { readonly overMs: number; readonly steps?: number },
): RateSegment[] {
  const overNs = overMs * 1e6;
  const endNs = startNs + overNs;
  if (steps === undefined) {
    const growth = (to - from) / overNs;
    const last = { startNs: endNs, startCount: ((from + to) / 2) * overNs, rate: to, growth: 0 };
    return [{ startNs, startCount: 0, rate: from, growth }, last];
  }
  const segments: RateSegment[] = [];
  let startCount = 0;
  for (let step = 0; step < steps; step++) {
    const rate = from + ((to - from) * step) / (steps - 1);
    segments.push({ startNs: startNs + (overNs * step) / steps, startCount, rate, growth: 0 });
    startCount += (rate * overNs) / steps;
  }
  return segments;
}
