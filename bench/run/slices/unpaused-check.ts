// Checks the time slices of a run against stretches without a pause. Whatever follows the clock,
// such as a rate limiter or a timer, recovers or falls due while its process is suspended, so only
// the stretches show what a plain program would get. slice-agreement.ts has the rule, and this file
// places the stretches within one run.
//
//  1. Stretches last at least a quarter of the time in slices. Each lies between slices, since the
//     start of a run is slow while its code is compiled.
//  2. A stretch is compared with the slices before it, and with a window of those after it.
//  3. If both differ, the run goes on without a pause until such a window agrees with them. The
//     noise of the machine and the phases of an engine end this soon.
//  4. If none agrees, the slices are contradicted (plain-fallback.ts).
//  5. Long slices are also contradicted if all of them together are faster than the stretches. A
//     run has so few that it may end before step 3, or outlast its rivals and so its pauses.

import {
  AGREEMENT_FACTORS,
  compareWithUnpaused,
} from "../../../reports/analysis/slice-agreement.ts";

/**
 * In step 5, the factor is as low as this if the stretches are steady, like those of a rate
 * limiter. It grows by a multiple of the relative range of the rates within them.
 */
const STEADY_AGREEMENT = { factor: 1.05, rangeMultiple: 3, ratesMin: 3 };
/** The time without a pause is at least this fraction of the time in slices. */
export const UNPAUSED_FRACTION = 1 / 4;
/** A long run has this many stretches, since an engine may begin to throttle late. */
const STRETCHES_MAX = 3;
/**
 * A stretch lasts at least `ns`, or this fraction of a short run. It must outlast the credit of a
 * pause, which is large between long slices. Those with writes already make it last seconds.
 */
const STRETCH_MIN = {
  short: { ns: 5e8, fraction: UNPAUSED_FRACTION / (1 + UNPAUSED_FRACTION) },
  long: { ns: 2e9, fraction: 1 / 2 },
};

/** Slices last milliseconds, or else as long as those of a run that reads or writes. */
export type SliceKind = "short" | "reading" | "writing";

/** The time and the operations of a run so far, or those of a part of it. */
export interface Counts {
  readonly ns: number;
  readonly operations: number;
}

/** A run ends at the first of these limits; either may be infinite. */
export type RunLength = Counts;

/** Decides which pauses a run skips. */
export interface PauseRule {
  /** Call it at the end of each slice, and as often during a stretch. */
  mayPause(now: Counts): boolean;
  onPause(now: Counts): void;
}

export interface CheckedSlices {
  readonly sliced: Counts;
  readonly unpaused: Counts;
}

/** Slices that no unpaused window has agreed with yet. */
interface Suspect {
  /** The slices on the side of the stretch that differs less from it. */
  readonly closer: Counts;
  /** 1 if the slices were faster than the stretch, and -1 if they were slower. */
  readonly sign: number;
  readonly windowNs: number;
  /** The first moments without a pause, in which credit from the slices may be left. */
  leadIn?: Counts;
}

const ZERO: Counts = { ns: 0, operations: 0 };

export class UnpausedCheck implements PauseRule {
  readonly #length: RunLength;
  readonly #kind: SliceKind;
  #hasPaused = false;
  #isUnpaused = false;
  /** The counts when the run last changed between slices and a stretch. */
  #changedAt = ZERO;
  #windowFrom = ZERO;
  #sliced = ZERO;
  /** The slices before the last stretch; undefined if it had no pause before it. */
  #before: Counts | undefined;
  /** The stretch that has not been compared with slices yet. */
  #stretch: Counts | undefined;
  #suspect: Suspect | undefined;
  /** Whether the current stretch has served only to clear a suspect. */
  #isCleared = false;
  /** The counts at the last call of `mayPause`. */
  #askedAt = ZERO;
  /** The rates between such calls within the stretches. */
  readonly #unpausedRates: number[] = [];

  constructor(length: RunLength, kind: SliceKind) {
    this.#kind = kind;
    this.#length = length;
  }

  mayPause(now: Counts): boolean {
    const recent = subtractCounts(now, this.#askedAt);
    if (this.#isUnpaused) this.#unpausedRates.push(computeOpsPerSec(recent));
    this.#askedAt = now;
    if (this.#suspect !== undefined) return this.#testSuspect(this.#suspect, now);
    const remainingNs = this.#estimateRemainingNs(now);
    const totalNs = now.ns + remainingNs;
    const stretchNs = this.#sizeStretch(totalNs);
    const current = subtractCounts(now, this.#changedAt);
    if (this.#isUnpaused) return this.#isCleared || current.ns >= stretchNs;
    // At least half of the remaining time is left for the unpaused windows.
    if (this.#stretch !== undefined && current.ns >= Math.min(this.#stretch.ns, remainingNs)) {
      this.#suspect = findSuspect(this.#before, this.#stretch, current);
      this.#stretch = undefined;
    }
    const slicedNs = this.#sliced.ns + current.ns;
    const fraction = Math.max(UNPAUSED_FRACTION, stretchNs / (totalNs - stretchNs));
    const isStretchDue = fraction * slicedNs >= now.ns - slicedNs + stretchNs / 2;
    if (this.#suspect === undefined && !isStretchDue) return true;
    this.#before = this.#hasPaused ? current : undefined;
    this.#sliced = addCounts(this.#sliced, this.#before ?? ZERO);
    this.#isUnpaused = true;
    this.#changedAt = now;
    return false;
  }

  onPause(now: Counts): void {
    this.#hasPaused = true;
    if (!this.#isUnpaused) return;
    this.#stretch = this.#isCleared ? undefined : subtractCounts(now, this.#changedAt);
    this.#isUnpaused = false;
    this.#isCleared = false;
    this.#changedAt = now;
  }

  end(now: Counts): CheckedSlices & { readonly isContradicted: boolean } {
    const current = subtractCounts(now, this.#changedAt);
    const sliced = this.#isUnpaused ? this.#sliced : addCounts(this.#sliced, current);
    const parts = { sliced, unpaused: subtractCounts(now, sliced) };
    const isFavoured =
      this.#kind !== "short" &&
      compareRates(sliced, parts.unpaused, this.#findAgreementFactor()) > 0;
    return { ...parts, isContradicted: isFavoured || this.#isStillSuspect(current) };
  }

  #isStillSuspect(current: Counts): boolean {
    if (this.#suspect === undefined) return false;
    const { closer, sign, leadIn } = this.#suspect;
    // The run may have ended during the lead-in, or too soon after it.
    const hasRest = leadIn !== undefined && current.ns >= 1.5 * leadIn.ns;
    return compareRates(closer, hasRest ? subtractCounts(current, leadIn) : current) === sign;
  }

  #findAgreementFactor(): number {
    const { factor, rangeMultiple, ratesMin } = STEADY_AGREEMENT;
    const rates = this.#unpausedRates.toSorted((a, b) => a - b);
    if (rates.length < ratesMin || rates[0] === 0) return AGREEMENT_FACTORS.faster;
    const range = rates.at(-1)! / rates[0]! - 1;
    return Math.min(AGREEMENT_FACTORS.faster, factor + rangeMultiple * range);
  }

  #testSuspect(suspect: Suspect, now: Counts): boolean {
    if (suspect.leadIn === undefined) {
      const leadIn = subtractCounts(now, this.#changedAt);
      if (leadIn.ns >= suspect.windowNs / 2) suspect.leadIn = leadIn;
      this.#windowFrom = now;
      return false;
    }
    const window = subtractCounts(now, this.#windowFrom);
    if (window.ns < suspect.windowNs) return false;
    this.#windowFrom = now;
    if (compareRates(suspect.closer, window) === suspect.sign) return false;
    this.#suspect = undefined;
    this.#isCleared = true;
    return true;
  }

  #sizeStretch(totalNs: number): number {
    const { ns, fraction } = STRETCH_MIN[this.#kind === "reading" ? "long" : "short"];
    if (totalNs === Number.POSITIVE_INFINITY) return ns;
    const unpausedNs = (totalNs * UNPAUSED_FRACTION) / (1 + UNPAUSED_FRACTION);
    return Math.max(unpausedNs / STRETCHES_MAX, Math.min(fraction * totalNs, ns));
  }

  #estimateRemainingNs({ ns, operations }: Counts): number {
    const byOperations = (ns * (this.#length.operations - operations)) / Math.max(1, operations);
    return Math.max(0, Math.min(this.#length.ns - ns, byOperations));
  }
}

function findSuspect(
  before: Counts | undefined,
  stretch: Counts,
  after: Counts,
): Suspect | undefined {
  const sides = before === undefined ? [after] : [before, after];
  const sign = compareRates(after, stretch);
  if (sign === 0 || sides.some((side) => compareRates(side, stretch) !== sign)) return undefined;
  const [closer] = sides.toSorted((a, b) => sign * (computeOpsPerSec(a) - computeOpsPerSec(b)));
  return { closer: closer!, sign, windowNs: after.ns };
}

/** Returns 1 if the slices are clearly faster, -1 if they are clearly slower, and otherwise 0. */
function compareRates(sliced: Counts, unpaused: Counts, faster?: number): number {
  // An operation may belong to either side of a window's end.
  const [least, most] = [-1, 1].map((moved) => {
    const ratio =
      ((sliced.operations + moved) * unpaused.ns) /
      (Math.max(0, unpaused.operations - moved) * sliced.ns);
    return compareWithUnpaused(ratio, faster);
  });
  return least === most ? least! : 0;
}

export function computeOpsPerSec({ ns, operations }: Counts): number {
  return (1e9 * operations) / ns;
}

function addCounts(a: Counts, b: Counts): Counts {
  return { ns: a.ns + b.ns, operations: a.operations + b.operations };
}

export function subtractCounts(a: Counts, b: Counts): Counts {
  return { ns: a.ns - b.ns, operations: a.operations - b.operations };
}
