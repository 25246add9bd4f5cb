// Places stretches without a pause between the time slices of a run. Whatever follows the clock,
// such as a rate limiter or a timer, recovers or falls due while its process is suspended, so only
// the stretches show what a plain program would get (favoured.ts).

/** The time without a pause is this fraction of the time in slices. */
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

export class Stretches {
  readonly #length: Counts;
  /** The counts of the stretches that have ended. */
  #unpaused: Counts = { ns: 0, operations: 0 };
  /** The counts at the start of the current stretch, if there is one. */
  #from: Counts | undefined;

  /** @param length the run ends at the first of these limits; either may be infinite */
  constructor(length: Counts) {
    this.#length = length;
  }

  /** Call it at the end of each slice, and as often during a stretch. */
  mayPause(now: Counts): boolean {
    const stretchNs = this.#sizeStretch(now);
    if (this.#from !== undefined) return now.ns - this.#from.ns >= stretchNs;
    // Each stretch lies in the middle of its slices, because the start of a run is slow.
    const slicedNs = now.ns - this.#unpaused.ns;
    if (UNPAUSED_FRACTION * slicedNs < this.#unpaused.ns + stretchNs / 2) return true;
    this.#from = now;
    return false;
  }

  onPause(now: Counts): void {
    const { ns, operations } = subtractCounts(now, this.#from ?? now);
    this.#unpaused = {
      ns: this.#unpaused.ns + ns,
      operations: this.#unpaused.operations + operations,
    };
    this.#from = undefined;
  }

  /** Returns the rates of the run; undefined if the slices or the stretches have none. */
  end(now: Counts) {
    this.onPause(now);
    const unpaused = this.#unpaused;
    const sliced = subtractCounts(now, unpaused);
    if (Math.min(sliced.operations, sliced.ns, unpaused.ns) <= 0) return undefined;
    return {
      slicedOpsPerSec: (1e9 * sliced.operations) / sliced.ns,
      unpausedOpsPerSec: (1e9 * unpaused.operations) / unpaused.ns,
    };
  }

  #sizeStretch({ ns, operations }: Counts): number {
    const byOperationsNs = (ns * this.#length.operations) / Math.max(1, operations);
    const totalNs = Math.min(this.#length.ns, byOperationsNs);
    if (totalNs === Number.POSITIVE_INFINITY) return STRETCH_NS_MIN;
    const unpausedNs = (totalNs * UNPAUSED_FRACTION) / (1 + UNPAUSED_FRACTION);
    return Math.max(unpausedNs / STRETCHES_MAX, Math.min(unpausedNs, STRETCH_NS_MIN));
  }
}

function subtractCounts(a: Counts, b: Counts): Counts {
  return { ns: a.ns - b.ns, operations: a.operations - b.operations };
}
