// Throttles background work so that it does not starve client requests. The work waits for its
// share of the time (pacer.ts), and a byte budget and a concurrency limit are its ceiling.
//
// The budget is a token bucket that repairs, transfers and hints share. It refills at a steady rate
// up to the burst size. A request is admitted as soon as the balance is not negative, and may leave
// the bucket in debt. A message larger than the burst therefore still gets through, and the
// messages behind it wait longer.
//
// Invariants:
//  I1. Waiting requests are admitted in FIFO order.
//  I2. In any t seconds the budget admits at most the burst, plus t times the rate, plus one
//      message.

import assert from "node:assert";
import type { NodeClock, NodeTimers, Runtime } from "../runtime.ts";

interface ByteBudgetOptions {
  /** Must be greater than 0. */
  readonly bytesPerSecond: number;
  /** The bytes that can be sent at once after an idle period. Default: one second's worth. */
  readonly burstBytes?: number;
}

interface Waiter {
  readonly bytes: number;
  readonly admit: () => void;
}

export class ByteBudget {
  readonly #environment: { readonly clock: NodeClock; readonly timers: NodeTimers };
  readonly #bytesPerMs: number;
  readonly #burstBytes: number;
  /** Negative while the budget is in debt. */
  #tokens: number;
  #lastRefillMs: number;
  #queue: Waiter[] = [];
  #cancelTimer: (() => void) | undefined;

  constructor(
    environment: { readonly clock: NodeClock; readonly timers: NodeTimers },
    { bytesPerSecond, burstBytes = bytesPerSecond }: ByteBudgetOptions,
  ) {
    assert(bytesPerSecond > 0 && burstBytes > 0, "the rate and the burst size must be positive");
    this.#environment = environment;
    this.#bytesPerMs = bytesPerSecond / 1000;
    this.#burstBytes = burstBytes;
    this.#tokens = burstBytes;
    this.#lastRefillMs = environment.clock.nowMs();
  }

  /**
   * Returns undefined if the bytes may be sent now, or else a promise that resolves when they may.
   */
  take(bytes: number): Promise<void> | undefined {
    this.#refill();
    if (this.#queue.length === 0 && this.#tokens >= 0) {
      this.#tokens -= bytes;
      return undefined;
    }
    return new Promise((resolve) => {
      this.#queue.push({ bytes, admit: resolve });
      this.#scheduleAdmission();
    });
  }

  /**
   * Deducts bytes without waiting, because they were already sent or belong to a response. A
   * negative number returns bytes that were taken but not needed.
   */
  charge(bytes: number): void {
    this.#refill();
    this.#tokens -= bytes;
  }

  /**
   * The time in ms until the debt, including all waiting requests, is repaid; 0 if there is none.
   */
  get debtMs(): number {
    this.#refill();
    let tokens = this.#tokens;
    for (const { bytes } of this.#queue) tokens -= bytes;
    return tokens >= 0 ? 0 : -tokens / this.#bytesPerMs;
  }

  /** Admits all waiting requests. Called when the node shuts down. */
  stop(): void {
    this.#cancelTimer?.();
    const queue = this.#queue;
    this.#queue = [];
    for (const { admit } of queue) admit();
  }

  #refill(): void {
    const nowMs = this.#environment.clock.nowMs();
    const filled = this.#tokens + (nowMs - this.#lastRefillMs) * this.#bytesPerMs;
    this.#tokens = Math.min(this.#burstBytes, filled);
    this.#lastRefillMs = nowMs;
  }

  #scheduleAdmission(): void {
    if (this.#cancelTimer !== undefined) return;
    const delayMs = Math.max(0, -this.#tokens) / this.#bytesPerMs;
    this.#cancelTimer = this.#environment.timers.after(delayMs, () => {
      this.#cancelTimer = undefined;
      this.#admitWaiters();
    });
  }

  #admitWaiters(): void {
    this.#refill();
    // A timer may fire a fraction of a millisecond early.
    while (this.#queue.length > 0 && this.#tokens >= -this.#bytesPerMs) {
      const { bytes, admit } = this.#queue.shift()!;
      this.#tokens -= bytes;
      admit();
    }
    if (this.#queue.length > 0) this.#scheduleAdmission();
  }
}

/**
 * The limits of one step of background work, which then takes about a millisecond. Only a single
 * key may exceed the bytes.
 */
export const STEP_KEYS = 64;
export const STEP_BYTES = 128 * 1024;

/** A step that reads from a slow disk ends early, but not so early that messages dominate. */
const STEP_MS = 1;
const STEP_KEYS_MIN = 16;

/** Counts the keys that one step reads. */
export class ReadStep {
  readonly #clock: NodeClock;
  readonly #endMs: number;
  #keys = 0;
  #bytes = 0;

  constructor({ clock, nextTurn }: Pick<Runtime, "clock" | "nextTurn">) {
    this.#clock = clock;
    this.#endMs = nextTurn === undefined ? Number.POSITIVE_INFINITY : clock.nowMs() + STEP_MS;
  }

  countKey(bytes: number): void {
    this.#keys++;
    this.#bytes += bytes;
  }

  get isOver(): boolean {
    if (this.#keys >= STEP_KEYS || this.#bytes >= STEP_BYTES) return true;
    return this.#keys >= STEP_KEYS_MIN && this.#clock.nowMs() >= this.#endMs;
  }
}

/** Resolves when the next step of background work may begin. */
export function waitForTurn(runtime: Pick<Runtime, "timers" | "pacer">): Promise<void> {
  return runtime.pacer?.waitForTurn() ?? pause(runtime);
}

/** Yields to other work on the node, and waits for `delayMs` if it is given. */
export function pause({ timers }: Pick<Runtime, "timers">, delayMs = 0): Promise<void> {
  return new Promise((resolve) => {
    timers.after(delayMs, resolve);
  });
}

/** A set of pauses that can be cut short when the work they belong to has to stop. */
export class InterruptiblePauses {
  readonly #timers: NodeTimers;
  readonly #wakeUps = new Set<() => void>();

  constructor({ timers }: Pick<Runtime, "timers">) {
    this.#timers = timers;
  }

  pause(delayMs: number): Promise<void> {
    return new Promise((resolve) => {
      const wakeUp = (): void => {
        this.#wakeUps.delete(wakeUp);
        cancel();
        resolve();
      };
      const cancel = this.#timers.after(delayMs, wakeUp);
      this.#wakeUps.add(wakeUp);
    });
  }

  interruptAll(): void {
    for (const wakeUp of this.#wakeUps) wakeUp();
  }
}

/** The default number of items that `forEachConcurrently` processes at a time. */
const CONCURRENCY = 16;

/**
 * Processes several items at a time, because most of the time is spent waiting for other nodes.
 * Settles after all workers have finished or failed, and rejects with the first error, if any.
 */
export async function forEachConcurrently<T>(
  items: Iterable<T>,
  work: (item: T) => Promise<void>,
  concurrency = CONCURRENCY,
): Promise<void> {
  // All workers take their next item from the same iterator.
  const iterator = items[Symbol.iterator]();
  const runWorker = async (): Promise<void> => {
    for (let next = iterator.next(); next.done !== true; next = iterator.next())
      await work(next.value);
  };
  const results = await Promise.allSettled(Array.from({ length: concurrency }, runWorker));
  for (const result of results) if (result.status === "rejected") throw result.reason;
}
