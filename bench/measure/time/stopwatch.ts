// Checks the elapsed time of a measurement against a second, independent clock.
//
// Every rate is a count divided by the elapsed time, so a clock that loses time inflates it, and
// nothing else in the row shows that. A process can be preempted between two readings, so the
// reference is read before and after the measurement's clock: the true time lies between the two
// results, however busy the machine is.

import { type Clock, rawClock } from "../../../engines/storage/machine.ts";
import { formatNanoseconds } from "../../../reports/format.ts";

/** Two clocks that bound the real time in which a measurement was allowed to run. */
export interface ReferenceClocks {
  /** Advances by no more than that time. */
  readonly lower: Clock;
  /** Advances by no less than that time. */
  readonly upper: Clock;
}

/** The reference clocks for a measurement that is never suspended. */
export const RAW_REFERENCE: ReferenceClocks = { lower: rawClock, upper: rawClock };

/** The clocks may differ by this fraction of the elapsed time, plus ROUNDING_NS. */
const TOLERANCE = 0.01;
const ROUNDING_NS = 1000;

/** The times that a measurement reports. */
interface ReportedTimes {
  readonly elapsedNs: number;
  readonly warmup: { readonly ms: number };
}

/** Times a measurement, including its warm-up. The stopwatch starts when it is constructed. */
export class Stopwatch {
  readonly startNs: number;
  readonly #clock: Clock;
  readonly #reference: ReferenceClocks | undefined;
  #atLeastNs: number;
  #atMostNs: number;

  /** @param reference undefined in virtual time, where there is no second clock to compare with */
  constructor(clock: Clock, reference: ReferenceClocks | undefined) {
    this.#clock = clock;
    this.#reference = reference;
    this.#atMostNs = -(reference?.upper.now() ?? 0);
    this.startNs = clock.now();
    this.#atLeastNs = -(reference?.lower.now() ?? 0);
  }

  /** Returns the end time according to the measurement's clock. Call it only once. */
  stop(): number {
    this.#atLeastNs += this.#reference?.lower.now() ?? 0;
    const endNs = this.#clock.now();
    this.#atMostNs += this.#reference?.upper.now() ?? 0;
    return endNs;
  }

  /**
   * Returns an `invalidReason` if the reported times disagree with the reference clocks as of
   * `stop`.
   */
  check({ elapsedNs, warmup }: ReportedTimes): { readonly invalidReason?: string } {
    if (this.#reference === undefined) return {};
    const countedNs = warmup.ms * 1e6 + elapsedNs;
    const passedNs = Math.min(this.#atMostNs, Math.max(this.#atLeastNs, countedNs));
    if (Math.abs(passedNs - countedNs) <= TOLERANCE * elapsedNs + ROUNDING_NS) return {};
    return { invalidReason: describeClockMismatch(countedNs, passedNs) };
  }
}

export function describeClockMismatch(countedNs: number, passedNs: number): string {
  const [counted, passed] = [countedNs, passedNs].map((ns) => formatNanoseconds(ns));
  return (
    `the measurement's clock counted ${counted} while ` + `${passed} passed on an independent clock`
  );
}
