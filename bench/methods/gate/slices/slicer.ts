// Divides a measurement into time slices, so that its process can be suspended while the other
// version of `gate ab` is measured.
//
//  1. The first slice ends when the measured part begins, so that both versions have loaded their
//     records before either is measured.
//  2. Later slices are short, because the speed of a machine varies within a tenth of a second.
//  3. A run also has stretches without a pause (stretches.ts).

import { systemClock } from "../../../../engines/storage/machine.ts";
import type { Pacer, StartPacer, Step } from "../../../measure/pacer.ts";
import type { Settle } from "../../../measure/result.ts";
import { systemTimer } from "../../../measure/time/timer.ts";
import { syncFiles } from "../../../system/data-files.ts";
import type { SliceGrant } from "../../../system/gate-link.ts";
import { readProcFile } from "../../../system/process/process-tree.ts";
import { PausableTime, StoppableClock } from "./pausable-time.ts";
import { findCore, moveToCore } from "./same-core.ts";
import { type Counts, Stretches } from "./stretches.ts";

/**
 * Shorter slices are more precise, but each costs an engine with background threads about 5 ms. A
 * load loop adds up to 8 ms before it pauses.
 */
const SLICE_NS = { reading: 7e6, writing: 25e6 };
/** Linux writes pages back after 30 s (`dirty_expire_centisecs`), in whichever slice that falls. */
const DIRTY_NS_MAX = 20e9;

/** The measured part of a run. */
interface SlicedPart {
  readonly readCounts: () => Counts;
  readonly stretches: Stretches;
  readonly sliceNs: number;
}

class Slicer implements Pacer {
  /**
   * Reference clocks that give a lower and an upper bound for the time measured by `time`. `lower`
   * stops just before `time` pauses and starts just after it resumes, and `upper` does the
   * opposite.
   */
  readonly #reference = { lower: new StoppableClock(), upper: new StoppableClock() };
  readonly time = new PausableTime(systemClock, systemTimer, this.#reference);
  readonly #dir: string;
  readonly #settle: Settle;
  #part: SlicedPart | undefined;
  #sliceCount = 0;
  #cancel = () => {};
  #onPaused = () => {};
  #syncedNs = systemClock.now();
  /** The time of the syncs between slices since the store last settled. */
  #syncNs = 0;

  constructor(dir: string, settle: Settle) {
    this.#dir = dir;
    this.#settle = settle;
  }

  async resume(run: Promise<Step>, { core }: SliceGrant): Promise<Step> {
    moveToCore(core);
    const paused = new Promise<Step>((resolve) => {
      this.#onPaused = () => resolve({});
    });
    this.#startClock();
    if (this.#part !== undefined) this.#beginSlice(this.#part);
    return { ...(await Promise.race([run, paused])), core: findCore() };
  }

  /** Pauses once, since V8 discards code that was compiled before the first pause. */
  async rehearse(): Promise<void> {
    await this.#pause();
    this.#startClock();
  }

  readonly interleave: Pacer["interleave"] = async (measure, { length, isWriting }) => {
    await this.#pause(() => this.#syncIfDue());
    await new Promise<void>((resolve) => this.time.nextTurn(resolve));
    const stretches = new Stretches(length);
    this.#sliceCount = 0;
    const outcome = await measure((countOperations) => {
      const startNs = this.time.now();
      const readCounts = () => ({ operations: countOperations(), ns: this.time.now() - startNs });
      this.#part = { readCounts, stretches, sliceNs: SLICE_NS[isWriting ? "writing" : "reading"] };
      this.#beginSlice(this.#part);
    });
    this.#part = undefined;
    this.#startClock();
    const count = this.#sliceCount;
    const rates =
      count > 1 && stretches.end({ ns: outcome.elapsedNs, operations: outcome.operations });
    return { outcome, ...(rates && { slices: { count, dropped: 0, ...rates } }) };
  };

  readonly settle: Settle = async (...args) => {
    const settling = await this.#settle(...args);
    if (settling === undefined) return undefined;
    const syncNs = this.#syncNs + settling.syncNs;
    this.#syncNs = 0;
    this.#syncedNs = systemClock.now();
    return { ...settling, syncNs };
  };

  /** Also cancels the end of the slice, even if that already waits for requests in flight. */
  #startClock(): void {
    this.#cancel();
    this.#reference.upper.start();
    this.time.resume();
    this.#reference.lower.start();
  }

  #beginSlice(part: SlicedPart): void {
    this.#sliceCount++;
    this.#scheduleEnd(part);
  }

  #scheduleEnd(part: SlicedPart): void {
    const { stretches, readCounts, sliceNs } = part;
    this.#cancel = systemTimer.after(sliceNs, () => {
      if (!stretches.mayPause(readCounts())) return this.#scheduleEnd(part);
      void this.#pause(() => {
        stretches.onPause(readCounts());
        this.#syncIfDue();
      });
    });
  }

  async #pause(onStopped = () => {}): Promise<void> {
    // The pause is cancelled if the measured part ends with its last requests.
    if (!(await this.time.pause(() => this.#reference.lower.stop()))) return;
    this.#reference.upper.stop();
    onStopped();
    this.#onPaused();
  }

  /** Otherwise the kernel would write this store's pages at the expense of the other version. */
  #syncIfDue(): void {
    const startNs = systemClock.now();
    if (startNs - this.#syncedNs <= DIRTY_NS_MAX && !hasManyDirtyPages()) return;
    syncFiles(this.#dir);
    this.#syncedNs = systemClock.now();
    this.#syncNs += this.#syncedNs - startNs;
  }
}

/** Returns whether the kernel will soon begin to write. The names are those of mm/vmstat.c. */
function hasManyDirtyPages(): boolean {
  const text = readProcFile("vmstat");
  const read = (name: string) => Number(new RegExp(`^${name} (\\d+)`, "m").exec(text)?.[1]);
  return read("nr_dirty") > 0.75 * read("nr_dirty_background_threshold");
}

export const startPacer: StartPacer = async (dir, settle) => {
  const slicer = new Slicer(dir, settle);
  await slicer.rehearse();
  return slicer;
};
