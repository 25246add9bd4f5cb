// The time limit of a command, and its division among the parts of the measurement.
//
//  1. The whole command has one deadline, which ends early enough to write the report.
//  2. Each question, stage and load gets a part of the time that remains when it begins. What a
//     part does not use thus goes to the later ones.
//  3. Parts are fractions of the deadline. If one needed three times its time, a deadline that is
//     three times as long would therefore do.
//
// A deadline looks only at the clock, never at results, so it does not change any error rate.

import type { HostContext } from "../context.ts";

type Time = Pick<HostContext, "clock" | "timer">;

/** The time to start the program, remove the data and write the report. */
const CLOSING = { ms: 3000, fraction: 0.02 };
/** A suggested deadline is this much longer than the estimate, so that it suffices when used. */
const SUGGESTION_FACTOR = 1.25;

/** Work that was stopped is assumed to have been at most half done. */
export const UNKNOWN_FRACTION = 1 / 2;

export class Deadline {
  /** The time that was available at the start. */
  readonly totalMs: number;
  readonly #time: Time;
  readonly #parent: Deadline | undefined;
  readonly #startNs: number;
  #hasCut = false;
  #neededFactor = 1;

  private constructor(time: Time, totalMs: number, parent?: Deadline) {
    this.totalMs = Math.max(0, totalMs);
    this.#time = time;
    this.#parent = parent;
    this.#startNs = time.clock.now();
  }

  /** Starts the deadline of a command that must have ended after `seconds`. */
  static start(time: Time, seconds: number): Deadline {
    return new Deadline(time, 1000 * seconds * (1 - CLOSING.fraction) - CLOSING.ms);
  }

  get elapsedMs(): number {
    return (this.#time.clock.now() - this.#startNs) / 1e6;
  }

  get remainingMs(): number {
    return Math.max(0, this.totalMs - this.elapsedMs);
  }

  /** Whether work in this deadline, or in one of its parts, was stopped or not begun. */
  get hasCut(): boolean {
    return this.#hasCut;
  }

  /** Starts a part that ends after `ms`, or with this deadline if that is sooner. */
  startPart(ms = this.remainingMs): Deadline {
    return new Deadline(this.#time, Math.min(ms, this.remainingMs), this);
  }

  /** @param neededMs the time that the work needed in total, if the answer depends on it */
  recordCut(neededMs = 0): void {
    const factor = this.totalMs === 0 ? 1 : neededMs / this.totalMs;
    for (let each: Deadline | undefined = this; each !== undefined; each = each.#parent) {
      each.#hasCut = true;
      each.#neededFactor = Math.max(each.#neededFactor, factor);
    }
  }

  /** Returns a signal that aborts when the time is up. Disposing of it cancels its timer. */
  watch(): { readonly signal: AbortSignal } & Disposable {
    const controller = new AbortController();
    if (this.remainingMs === 0) controller.abort();
    const cancel = this.#time.timer.after(1e6 * this.remainingMs, () => controller.abort());
    return { signal: controller.signal, [Symbol.dispose]: cancel };
  }

  /**
   * Returns a value for `--deadline`, in seconds, that allows for the cuts recorded so far.
   *
   * @param plannedMs the time that the plan needs according to the estimates
   */
  suggestSeconds(plannedMs: number): number {
    if (this.#parent !== undefined) return this.#parent.suggestSeconds(plannedMs);
    const neededMs = Math.max(plannedMs, SUGGESTION_FACTOR * this.#neededFactor * this.totalMs);
    const seconds = (neededMs + CLOSING.ms) / (1 - CLOSING.fraction) / 1000;
    const step = seconds <= 90 ? 10 : 60;
    return step * Math.ceil(seconds / step);
  }
}
