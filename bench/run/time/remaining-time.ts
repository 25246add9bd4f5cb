// Smooths the estimates of the time remaining in a benchmark or other long task. The estimate
// counts down with the clock and adopts corrections gradually.

import type { Clock } from "../../../engines/storage/machine.ts";
import type { BenchEvent } from "../events.ts";

/**
 * Without a planned duration, the first estimate waits for this fraction of the work, or for
 * SAMPLE_MS.
 */
const SAMPLE_FRACTION = 0.02;
const SAMPLE_MS = 10_000;
/** The time constant with which the estimate follows a correction. */
const SMOOTHING_MS = 3000;
/** The largest factor by which one estimate corrects the previous one. */
const STEP_MAX = 1.5;
const EMIT_EVERY_MS = 1000;
/** The estimate never falls below this value, even if the work is overdue. */
const REMAINING_MS_MIN = 1000;

type EmitEstimate = (event: Extract<BenchEvent, { type: "estimate" }>) => void;

/** Emits at most one estimate a second. */
export class RemainingTime {
  readonly #clock: Clock;
  readonly #emit: EmitEstimate;
  readonly #startNs: number;
  #initialFraction: number | undefined;
  #last: { readonly atMs: number; readonly remainingMs: number } | undefined;

  constructor(clock: Clock, emit: EmitEstimate) {
    this.#clock = clock;
    this.#emit = emit;
    this.#startNs = clock.now();
  }

  /**
   * Updates the estimate for work without a plan, from the completed fraction (0 to 1). The first
   * call sets the fraction that was already done at the start.
   */
  updateFraction(fraction: number): void {
    this.#initialFraction ??= fraction;
    const done = fraction - this.#initialFraction;
    const elapsedMs = this.#elapsedMs;
    if (elapsedMs < (done < SAMPLE_FRACTION ? SAMPLE_MS : EMIT_EVERY_MS)) return;
    this.update((elapsedMs * (1 - fraction)) / done);
  }

  /** @param targetMs the best current estimate, which may jump */
  update(targetMs: number): void {
    const atMs = this.#elapsedMs;
    const last = this.#last;
    if (!Number.isFinite(targetMs)) return;
    let remainingMs = Math.max(REMAINING_MS_MIN, targetMs);
    if (last !== undefined) {
      const sinceMs = atMs - last.atMs;
      if (sinceMs < EMIT_EVERY_MS) return;
      const countedDownMs = Math.max(REMAINING_MS_MIN, last.remainingMs - sinceMs);
      const weight = 1 - Math.exp(-sinceMs / SMOOTHING_MS);
      remainingMs = countedDownMs * (remainingMs / countedDownMs) ** weight;
      // Limit the step. After a long gap between updates, any value between the last estimate and
      // its countdown is acceptable.
      remainingMs = Math.min(remainingMs, last.remainingMs * STEP_MAX);
      remainingMs = Math.max(remainingMs, countedDownMs / STEP_MAX);
    }
    this.#last = { atMs, remainingMs };
    this.#emit({ type: "estimate", remainingMs });
  }

  get #elapsedMs(): number {
    return (this.#clock.now() - this.#startNs) / 1e6;
  }
}
