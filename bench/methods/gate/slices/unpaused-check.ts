// Checks the time slices of a run against stretches without a pause. Whatever follows the clock,
// such as a rate limiter or a timer, recovers or falls due while its process is suspended, so only
// the stretches show what a plain program would get.
//
//  1. Stretches last at least a quarter of the time in slices. Each lies between slices, since the
//     start of a run is slow while its code is compiled.
//  2. A stretch is compared with the slices before it, and with a window of those after it.
//  3. If both differ, the run goes on without a pause until such a window agrees with them. The
//     noise of the machine and the phases of an engine end this soon.
//  4. If none agrees, the slices are contradicted, and the gate does without them.

import type { Row } from "../../../../reports/model/result.ts";

/** Any store is somewhat slower in short slices, which begin with cold processor caches. */
const AGREEMENT_FACTORS = { faster: 1.25, slower: 1.4 };
/** The time without a pause is at least this fraction of the time in slices. */
const UNPAUSED_FRACTION = 1 / 4;
/** A long run has this many stretches, since an engine may begin to throttle late. */
const STRETCHES_MAX = 3;
/** A stretch must outlast the credit of a pause. */
const STRETCH_NS_MIN = 5e8;

/** The time and the operations of a run so far, or those of a part of it. */
export interface Counts {
  readonly ns: number;
  readonly operations: number;
}

type CheckedSlices = Omit<NonNullable<Row["slices"]>, "count" | "dropped">;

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

export class UnpausedCheck {
  readonly #length: Counts;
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

  /** @param length the run ends at the first of these limits; either may be infinite */
  constructor(length: Counts) {
    this.#length = length;
  }

  /** Call it at the end of each slice, and as often during a stretch. */
  mayPause(now: Counts): boolean {
    if (this.#suspect !== undefined) return this.#testSuspect(this.#suspect, now);
    const remainingNs = this.#estimateRemainingNs(now);
    const totalNs = now.ns + remainingNs;
    const stretchNs = sizeStretch(totalNs);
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

  /** Returns undefined if the slices or the stretches have no rate. */
  end(now: Counts): CheckedSlices | undefined {
    const current = subtractCounts(now, this.#changedAt);
    const sliced = this.#isUnpaused ? this.#sliced : addCounts(this.#sliced, current);
    const unpaused = subtractCounts(now, sliced);
    if (Math.min(sliced.operations, sliced.ns, unpaused.ns) <= 0) return undefined;
    return {
      slicedOpsPerSec: computeOpsPerSec(sliced),
      unpausedOpsPerSec: computeOpsPerSec(unpaused),
      ...(this.#isStillSuspect(current) && { contradicted: true }),
    };
  }

  #isStillSuspect(current: Counts): boolean {
    if (this.#suspect === undefined) return false;
    const { closer, sign, leadIn } = this.#suspect;
    // The run may have ended during the lead-in, or too soon after it.
    const hasRest = leadIn !== undefined && current.ns >= 1.5 * leadIn.ns;
    return compareRates(closer, hasRest ? subtractCounts(current, leadIn) : current) === sign;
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

  #estimateRemainingNs({ ns, operations }: Counts): number {
    const byOperations = (ns * (this.#length.operations - operations)) / Math.max(1, operations);
    return Math.max(0, Math.min(this.#length.ns - ns, byOperations));
  }
}

function sizeStretch(totalNs: number): number {
  if (totalNs === Number.POSITIVE_INFINITY) return STRETCH_NS_MIN;
  const unpausedNs = (totalNs * UNPAUSED_FRACTION) / (1 + UNPAUSED_FRACTION);
  return Math.max(unpausedNs / STRETCHES_MAX, Math.min(unpausedNs, STRETCH_NS_MIN));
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
function compareRates(sliced: Counts, unpaused: Counts): number {
  // An operation may belong to either side of a window's end.
  const [least, most] = [-1, 1].map((moved) => {
    const ratio =
      ((sliced.operations + moved) * unpaused.ns) /
      (Math.max(0, unpaused.operations - moved) * sliced.ns);
    if (ratio > AGREEMENT_FACTORS.faster) return 1;
    return ratio * AGREEMENT_FACTORS.slower < 1 ? -1 : 0;
  });
  return least === most ? least! : 0;
}

function computeOpsPerSec({ ns, operations }: Counts): number {
  return (1e9 * operations) / ns;
}

function addCounts(a: Counts, b: Counts): Counts {
  return { ns: a.ns + b.ns, operations: a.operations + b.operations };
}

function subtractCounts(a: Counts, b: Counts): Counts {
  return { ns: a.ns - b.ns, operations: a.operations - b.operations };
}
