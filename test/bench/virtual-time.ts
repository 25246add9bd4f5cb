// Virtual time for scheduler tests: a clock that advances only when it is read or when no work is
// pending, and a timer driven by that clock. Runs are deterministic; only microtasks are real.

import type { Timer } from "../../bench/measure/time/timer.ts";
import type { Clock } from "../../engines/storage/machine.ts";

/** The virtual duration of one event-loop tick. */
const TICK_NS = 20_000;

interface Entry {
  readonly atNs: number;
  readonly order: number;
  readonly callback: () => void;
}

export class VirtualTime implements Clock, Timer {
  /** The virtual time that each read of the clock takes, in nanoseconds. */
  readonly readCostNs: number;
  #nowNs = 0;
  #order = 0;
  #entries: Entry[] = [];

  constructor(readCostNs = 20) {
    this.readCostNs = readCostNs;
  }

  now(): number {
    this.#nowNs += this.readCostNs;
    return this.#nowNs;
  }

  /** The current time, without the cost of a read. */
  get currentNs(): number {
    return this.#nowNs;
  }

  /** Simulates the thread being busy for the given duration. */
  spend(durationNs: number): void {
    this.#nowNs += durationNs;
  }

  microtask(callback: () => void): void {
    void Promise.resolve().then(callback);
  }

  /** Runs the callback in the next event-loop tick. */
  nextTurn(callback: () => void): void {
    this.#add(this.#nowNs + TICK_NS, callback);
  }

  after(delayNs: number, callback: () => void): () => void {
    return this.at(this.#nowNs + delayNs, callback);
  }

  at(atNs: number, callback: () => void): () => void {
    const entry = this.#add(atNs, callback);
    return () => {
      this.#entries = this.#entries.filter((each) => each !== entry);
    };
  }

  /** Returns a promise that resolves to `value` at the given time. */
  promiseAt<T>(atNs: number, value: T): Promise<T> {
    return new Promise((resolve) => {
      this.at(atNs, () => resolve(value));
    });
  }

  /**
   * Runs timers until the promise settles. Throws if no work is left before then.
   *
   * @param drainMicrotasks awaited before each timer; the default suffices for short promise chains
   */
  async runUntil<T>(promise: Promise<T>, drainMicrotasks = drainShortChains): Promise<T> {
    let settled = false;
    const markSettled = () => {
      settled = true;
    };
    promise.then(markSettled, markSettled);
    await drainMicrotasks();
    while (!settled) {
      let entry = this.#takeEarliest();
      if (entry === undefined) {
        // A long chain of microtasks may still be running; a tick of the real event loop drains it.
        await drainAllMicrotasks();
        entry = this.#takeEarliest();
      }
      if (settled) break;
      if (entry === undefined)
        throw new Error(
          `the promise is still pending, but no timers are left at ${this.#nowNs} ns`,
        );
      this.#nowNs = Math.max(this.#nowNs, entry.atNs);
      entry.callback();
      await drainMicrotasks();
    }
    return promise;
  }

  #add(atNs: number, callback: () => void): Entry {
    const entry = { atNs, order: this.#order++, callback };
    this.#entries.push(entry);
    return entry;
  }

  #takeEarliest(): Entry | undefined {
    let earliest = 0;
    for (let i = 1; i < this.#entries.length; i++) {
      const entry = this.#entries[i]!;
      const best = this.#entries[earliest]!;
      const sooner =
        entry.atNs < best.atNs || (entry.atNs === best.atNs && entry.order < best.order);
      if (sooner) earliest = i;
    }
    return this.#entries.splice(earliest, 1)[0];
  }
}

export function drainAllMicrotasks(): Promise<void> {
  return new Promise((resolve) => setImmediate(resolve));
}

/** Yields far more often than the longest promise chain in these tests requires. */
async function drainShortChains(): Promise<void> {
  for (let i = 0; i < 12; i++) await undefined;
}
