// Decides when a warm-up may end. It looks only at the warm-up, so it cannot select lucky samples.
//
// A warm-up that writes takes all of its time, because its rate does not show what is still to
// come: write buffers fill, logs rotate, and V8 compiles an engine's compactions for seconds.

import { mean } from "../../../reports/analysis/statistics/noise.ts";

/** The rates of the last two parts of the warm-up may differ by this factor, or by their noise. */
const TOLERANCE = 1.05;
const STANDARD_ERRORS = 2;
/** The first window includes the start, and each of the two parts needs two more. */
const WINDOWS_MIN = 5;
/** V8 compiles in several tiers, and the rate of a new process levels off between them. */
const NEW_PROCESS_WINDOWS_MIN = 10;
/** For normal noise, the median difference of neighbours is this many standard deviations. */
const MEDIAN_STEP_PER_DEVIATION = 0.954;
/** A workload that writes less than this hardly changes its store in a warm-up. */
const WRITE_FRACTION_MIN = 0.1;

export interface WarmupCounts {
  readonly ns: number;
  readonly operations: number;
  readonly writes: number;
}

export function isWritingMuch(writes: number, operations: number): boolean {
  return writes >= WRITE_FRACTION_MIN * operations;
}

export class WarmupCheck {
  /** Whether the rate has been steady at any time. */
  wasSteady = false;
  readonly #windowsMin: number;
  /** The logarithm of the rate in each window. */
  readonly #rates: number[] = [];
  #last: WarmupCounts | undefined;

  constructor(isNewProcess: boolean) {
    this.#windowsMin = isNewProcess ? NEW_PROCESS_WINDOWS_MIN : WINDOWS_MIN;
  }

  /** Adds the window that ends with these counts, and returns whether the warm-up may end. */
  add(counts: WarmupCounts): boolean {
    const { ns, operations, writes } = counts;
    const last = this.#last;
    if (last !== undefined && operations === last.operations) return false;
    this.#last = counts;
    if (last === undefined) return false;
    this.#rates.push(Math.log((operations - last.operations) / (ns - last.ns)));
    const isSteady = this.isLongEnough && hasLevelledOff(this.#rates);
    this.wasSteady ||= isSteady;
    return isSteady && !isWritingMuch(writes, operations);
  }

  /** Whether the warm-up was long enough to tell if its rate was steady. */
  get isLongEnough(): boolean {
    return this.#rates.length >= this.#windowsMin;
  }
}

/** Compares the last quarter of the windows with the quarter before it. */
function hasLevelledOff(rates: readonly number[]): boolean {
  const count = Math.max(2, Math.floor(rates.length / 4));
  const recent = rates.slice(-2 * count);
  const steps = recent.slice(1).map((rate, i) => Math.abs(rate - recent[i]!));
  const change = mean(recent.slice(count)) - mean(recent.slice(0, count));
  // A trend would count as noise, so its part of each step is left out.
  const step = steps.sort((a, b) => a - b)[count - 1]! - Math.abs(change) / count;
  const error = (step / MEDIAN_STEP_PER_DEVIATION) * Math.sqrt(2 / count);
  return Math.abs(change) <= Math.max(Math.log(TOLERANCE), STANDARD_ERRORS * error);
}
