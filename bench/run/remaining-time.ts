// Estimates the time until the end of a benchmark. Work is counted in the milliseconds that the
// plan expected of it, and the pace is the real time that one such millisecond has taken so far.

import type { Clock } from "../../engines/storage/machine.ts";
import type { Emit } from "./events.ts";

/** The plan counts like so much work at the expected pace, so that the first moments weigh little. */
const PRIOR_SHARE = 0.1;
const PRIOR_MS_MAX = 10_000;
/** A correction takes about so long to reach the estimate, which therefore never jumps. */
const SMOOTHING_MS = 5000;
const EMIT_EVERY_MS = 1000;

export class RemainingTime {
  readonly #clock: Clock;
  readonly #emit: Emit;
  readonly #startMs: number;
  #last: { readonly atMs: number; readonly remainingMs: number } | undefined;

  constructor(clock: Clock, emit: Emit) {
    this.#clock = clock;
    this.#emit = emit;
    this.#startMs = clock.now() / 1e6;
  }

  /** Emits an estimate, unless the last one is less than a second old. */
  update(doneWorkMs: number, leftWorkMs: number): void {
    const atMs = this.#clock.now() / 1e6;
    const last = this.#last;
    if (last !== undefined && atMs - last.atMs < EMIT_EVERY_MS) return;
    const priorMs = Math.min(PRIOR_MS_MAX, PRIOR_SHARE * (doneWorkMs + leftWorkMs));
    if (!(priorMs > 0 && Number.isFinite(leftWorkMs))) return;
    const pace = (atMs - this.#startMs + priorMs) / (doneWorkMs + priorMs);
    let remainingMs = leftWorkMs * pace;
    if (last !== undefined) {
      const sinceMs = atMs - last.atMs;
      const countedDownMs = Math.max(0, last.remainingMs - sinceMs);
      remainingMs += (countedDownMs - remainingMs) * Math.exp(-sinceMs / SMOOTHING_MS);
    }
    this.#last = { atMs, remainingMs };
    this.#emit({ type: "estimate", remainingMs });
  }
}
