// Puts one stretch without a pause near the middle of a run's time slices. A process that is still
// getting faster then has the same mean rate in both, which it would not in a stretch at one end.

import {
  type CheckedSlices,
  type Counts,
  type PauseRule,
  subtractCounts,
  UNPAUSED_FRACTION,
} from "./unpaused-check.ts";

/**
 * The part of the slices that precedes the stretch, by trial. An engine flushes at the same point
 * of every trial, so a stretch in a fixed place could always include that flush, or always miss it.
 */
const PLACES = [1 / 2, 1 / 4, 3 / 4];

export class MiddleStretch implements PauseRule {
  /** The length of the run with the stretch. */
  readonly totalSeconds: number;
  readonly #slicedNs: number;
  readonly #beforeNs: number;
  #from: Counts | undefined;
  #to: Counts | undefined;

  constructor(slicedSeconds: number, repeat: number) {
    this.totalSeconds = (1 + UNPAUSED_FRACTION) * slicedSeconds;
    this.#slicedNs = 1e9 * slicedSeconds;
    this.#beforeNs = PLACES[repeat % PLACES.length]! * this.#slicedNs;
  }

  mayPause(now: Counts): boolean {
    if (now.ns < this.#beforeNs) return true;
    this.#from ??= now;
    return now.ns - this.#from.ns >= UNPAUSED_FRACTION * this.#slicedNs;
  }

  onPause(now: Counts): void {
    if (this.#from !== undefined) this.#to ??= now;
  }

  /** Returns undefined if either part has no rate. */
  end(now: Counts): CheckedSlices | undefined {
    const unpaused = subtractCounts(this.#to ?? now, this.#from ?? now);
    const sliced = subtractCounts(now, unpaused);
    const hasRates = [sliced, unpaused].every(({ ns, operations }) => ns > 0 && operations > 0);
    return hasRates ? { sliced, unpaused } : undefined;
  }
}
