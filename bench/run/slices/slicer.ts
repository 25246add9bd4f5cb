// Divides a measurement into time slices, so that its process can be suspended while other stores
// are measured.
//
//  1. The first slice ends when the measured part begins, so that all stores have loaded their
//     records before any store is measured.
//  2. Later slices are short, because the speed of a machine varies within a tenth of a second.
//     Unless they last only milliseconds, a slice with writes ends with a sync, which is charged to
//     that store. Otherwise the kernel would write back the suspended process's pages at the
//     expense of the other stores.
//  3. A run skips the pauses that its check forbids (unpaused-check.ts).
//  4. After the last slice, the store finishes its deferred background work.

import { systemClock } from "../../../engines/storage/machine.ts";
import { describePendingCompaction } from "../../../reports/format.ts";
import type { RunProgress } from "../../measure/progress.ts";
import type { Settle } from "../../measure/result.ts";
import { PausableTime } from "../../measure/time/pausable-time.ts";
import { StoppableClock } from "../../measure/time/stopwatch.ts";
import { systemTimer } from "../../measure/time/timer.ts";
import type { PlannedRun } from "../../plan/planned-run.ts";
import { syncFiles } from "../../system/data-files.ts";
import { readProcFile } from "../../system/process/process-tree.ts";
import type { RunSlices } from "../run-observer.ts";
import { readWrittenBytes, settle } from "../stores/settle.ts";
import { getDrainableDebtBytes } from "../stores/until-idle.ts";
import type { Counts, PauseRule } from "./unpaused-check.ts";

const LONG_SLICE_NS = { reading: 2e8, writing: 2e9 };
/**
 * Shorter slices are more precise, but each costs an engine with background threads about 5 ms. A
 * load loop adds up to 8 ms before it pauses.
 */
const SHORT_SLICE_NS = { reading: 7e6, writing: 25e6 };
/** Linux writes pages back after 30 s (`dirty_expire_centisecs`), in whichever slice that falls. */
const DIRTY_NS_MAX = 20e9;
/** A store that only reads may still write a few lines to its own log. */
const WRITTEN_BYTES_MIN = 4096;

/** The measured part of a run. */
interface SlicedPart {
  readonly readCounts: () => Counts;
  readonly check: PauseRule | undefined;
  sliceCount: number;
}

export class Slicer implements RunSlices {
  /**
   * Reference clocks that give a lower and an upper bound for the time measured by `time`. `lower`
   * stops just before `time` pauses and starts just after it resumes, and `upper` does the
   * opposite.
   */
  readonly #reference = { lower: new StoppableClock(), upper: new StoppableClock() };
  /** The measurement's clock and timer, which are paused between slices. */
  readonly time = new PausableTime(systemClock, systemTimer, this.#reference);
  isAlone = true;
  readonly #dir: string;
  readonly #signal: AbortSignal;
  readonly #isKilled: boolean;
  /** Undefined for long slices. */
  #shortSliceNs: number | undefined;
  #part: SlicedPart | undefined;
  #cancel = () => {};
  #onPaused = () => {};
  #sliceStartNs = 0;
  #syncedNs = systemClock.now();
  /** The bytes that the process had written at the start of the slice. */
  #sliceFromBytes: number | undefined;
  /** The bytes that the process had written after the last `settle`. */
  #settledBytes = readWrittenBytes();
  #reportDebt = (_bytes: number): void => {};
  /** Time spent in the syncs between slices since the last call of `settle`. */
  #syncNs = 0;

  /**
   * @param dir the directory of the measured store
   * @param signal ends the wait for background work early when it is aborted
   * @param run the first run. The engine of an aged store will be killed rather than closed, so
   *        all its writes must be flushed to its files.
   */
  constructor(dir: string, signal: AbortSignal, run: Pick<PlannedRun, "isAged"> = {}) {
    this.#dir = dir;
    this.#signal = signal;
    this.#isKilled = run.isAged === true;
  }

  /**
   * Lets the work run for one slice, or to completion if no other store is waiting (`isAlone`).
   * Resolves to undefined if the work is not finished yet.
   */
  run<T>(work: Promise<T>, isAlone: boolean): Promise<{ readonly done: T } | undefined> {
    this.isAlone = isAlone;
    const paused = new Promise<undefined>((resolve) => {
      this.#onPaused = () => resolve(undefined);
    });
    this.#resume();
    if (this.#part !== undefined) this.#beginSlice(this.#part);
    return Promise.race([work.then((done) => ({ done })), paused]);
  }

  /** Pauses once, since V8 discards code that was compiled before the first pause. */
  async rehearse(): Promise<void> {
    await this.#pause(() => false);
    this.#resume();
  }

  async prepare(isShort: boolean, isWriting: boolean): Promise<void> {
    this.#shortSliceNs = isShort ? SHORT_SLICE_NS[isWriting ? "writing" : "reading"] : undefined;
    await this.#pause(() => this.#isWritebackNear());
    await new Promise<void>((resolve) => this.time.nextTurn(resolve));
  }

  begin(countOperations: () => number, check?: PauseRule): void {
    const startNs = this.time.now();
    const readCounts = () => ({ operations: countOperations(), ns: this.time.now() - startNs });
    this.#part = { readCounts, check, sliceCount: 0 };
    this.#beginSlice(this.#part);
  }

  end(): number {
    const count = this.#part?.sliceCount ?? 0;
    this.#part = undefined;
    this.#resume();
    return count;
  }

  /** Wraps `progress` so that a long wait for compactions is reported under the run's label. */
  wrapProgress(progress: RunProgress): RunProgress {
    const begin: RunProgress["begin"] = (label, isTimed) => {
      progress.begin(label, isTimed);
      this.#reportDebt = (bytes) =>
        progress.reportSkipped(`${label}: ${describePendingCompaction(bytes)}`);
    };
    return { ...progress, begin };
  }

  /**
   * Waits for the store's background work, unless `isUnsettled` lets that work overlap with the
   * next run. Call after loading and after each measured part.
   */
  readonly settle: Settle = async (engine, isUnsettled = false, isBrief = false) => {
    this.#resume();
    // At durability `memory`, an engine may not have written anything yet.
    const isInMemory = this.#isKilled && engine.durability === "memory";
    // A reused directory may have compaction debt from an earlier trial, even without new writes.
    const isWorking =
      hasWrittenSince(this.#settledBytes) || (getDrainableDebtBytes(engine) ?? 0) > 0;
    if (isUnsettled || !(isWorking || isInMemory)) return undefined;
    const settling = await settle({
      dir: this.#dir,
      engine,
      onDebt: this.#reportDebt,
      isBrief,
      ...(this.#isKilled && { flush: () => engine.flush() }),
      shouldStop: () => this.#signal.aborted,
    });
    const syncNs = this.#syncNs + settling.syncNs;
    this.#syncNs = 0;
    this.#syncedNs = systemClock.now();
    this.#settledBytes = readWrittenBytes();
    return { ...settling, syncNs };
  };

  /**
   * Resumes the clock, and cancels the end of the slice, whether that is scheduled or already
   * waiting for requests in flight.
   */
  #resume(): void {
    this.#cancel();
    this.#reference.upper.start();
    this.time.resume();
    this.#reference.lower.start();
  }

  #beginSlice(part: SlicedPart): void {
    part.sliceCount++;
    this.#sliceStartNs = systemClock.now();
    if (this.#shortSliceNs === undefined) this.#sliceFromBytes = readWrittenBytes();
    this.#scheduleEnd(part);
  }

  #scheduleEnd(part: SlicedPart): void {
    const delayNs = this.#shortSliceNs ?? LONG_SLICE_NS.reading;
    this.#cancel = systemTimer.after(delayNs, () => void this.#endSlice(part));
  }

  async #endSlice(part: SlicedPart): Promise<void> {
    const { check, readCounts } = part;
    const isLong = this.#shortSliceNs === undefined;
    const isWriting = isLong && hasWrittenSince(this.#sliceFromBytes);
    const isOver = !isWriting || systemClock.now() - this.#sliceStartNs >= LONG_SLICE_NS.writing;
    const mayPause = check?.mayPause(readCounts()) ?? true;
    if (!isOver || !mayPause) {
      this.#scheduleEnd(part);
      return;
    }
    await this.#pause(() => {
      check?.onPause(readCounts());
      return isLong ? isWriting : this.#isWritebackNear();
    });
  }

  /**
   * Returns whether the kernel will soon write dirty pages, which would slow a rival down while
   * this process is suspended. The names are those of mm/vmstat.c.
   */
  #isWritebackNear(): boolean {
    if (systemClock.now() - this.#syncedNs > DIRTY_NS_MAX) return true;
    const text = readProcFile("vmstat");
    const read = (name: string) => Number(new RegExp(`^${name} (\\d+)`, "m").exec(text)?.[1]);
    return read("nr_dirty") > 0.75 * read("nr_dirty_background_threshold");
  }

  async #pause(shouldSync: () => boolean): Promise<void> {
    // The pause is cancelled if the measured part ends with its last requests.
    if (!(await this.time.pause(() => this.#reference.lower.stop()))) return;
    this.#reference.upper.stop();
    if (shouldSync()) this.#sync();
    this.#onPaused();
  }

  #sync(): void {
    const startNs = systemClock.now();
    syncFiles(this.#dir);
    this.#syncedNs = systemClock.now();
    this.#syncNs += this.#syncedNs - startNs;
  }
}

/**
 * Returns whether the process has written since the given count; true if the system does not report
 * it.
 */
function hasWrittenSince(fromBytes: number | undefined): boolean {
  const bytes = readWrittenBytes();
  return bytes === undefined || bytes - (fromBytes ?? 0) >= WRITTEN_BYTES_MIN;
}
