// Divides a measurement into time slices, so that its process can be suspended while other stores
// are measured.
//
//  1. The first slice ends when the measured part begins, so that all stores have loaded their
//     records before any store is measured.
//  2. Later slices are short, because the speed of a machine varies within a tenth of a second. A
//     slice with writes is longer and ends with a sync, which is charged to that store. Otherwise
//     the kernel would write back the suspended process's pages at the expense of the other stores.
//  3. After the last slice, the store finishes its deferred background work.
//
// On an aged store, or beside another version, short-slices.ts replaces step 2.

import { systemClock } from "../../../engines/storage/machine.ts";
import { describePendingCompaction } from "../../../reports/format.ts";
import { PausableTime } from "../../measure/pausable-time.ts";
import type { RunProgress } from "../../measure/progress.ts";
import type { Settle } from "../../measure/result.ts";
import { StoppableClock } from "../../measure/stopwatch.ts";
import { systemTimer } from "../../measure/timer.ts";
import type { PlannedRun } from "../../plan/planned-run.ts";
import { syncFiles } from "../../system/data-files.ts";
import { readWrittenBytes, settle } from "../settle.ts";
import { getDrainableDebtBytes } from "../until-idle.ts";
import { ShortSlices } from "./short-slices.ts";

const READ_SLICE_NS = 2e8;
const WRITE_SLICE_NS = 2e9;
/** A store that only reads may still write a few lines to its own log. */
const WRITTEN_BYTES_MIN = 4096;

export class Slicer {
  /**
   * Reference clocks that give a lower and an upper bound for the time measured by `time`. `lower`
   * stops just before `time` pauses and starts just after it resumes, and `upper` does the
   * opposite.
   */
  readonly #reference = { lower: new StoppableClock(), upper: new StoppableClock() };
  /** The measurement's clock and timer, which are paused between slices. */
  readonly time = new PausableTime(systemClock, systemTimer, this.#reference);
  readonly slices = new ShortSlices({
    time: this.time,
    isAlone: () => this.#isAlone,
    pause: (onPaused) => this.#pause(onPaused),
  });
  readonly #dir: string;
  readonly #signal: AbortSignal;
  readonly #isKilled: boolean;
  readonly #hasShortSlices: boolean;
  #isMeasuring = false;
  #isAlone = true;
  #cancel = () => {};
  #onPaused = () => {};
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
  constructor(
    dir: string,
    signal: AbortSignal,
    run: Pick<PlannedRun, "isAged" | "allowsShortSlices"> = {},
  ) {
    this.#dir = dir;
    this.#signal = signal;
    this.#isKilled = run.isAged === true;
    this.#hasShortSlices = this.#isKilled || run.allowsShortSlices === true;
  }

  /**
   * Lets the work run for one slice, or to completion if no other store is waiting (`isAlone`).
   * Resolves to undefined if the work is not finished yet.
   */
  run<T>(
    work: Promise<T>,
    isAlone: boolean,
    lateNs = 0,
  ): Promise<{ readonly done: T } | undefined> {
    this.#isAlone = isAlone;
    const paused = new Promise<undefined>((resolve) => {
      this.#onPaused = () => resolve(undefined);
    });
    this.#resume();
    this.slices.resume(lateNs);
    if (this.#isMeasuring) this.#endAfter(READ_SLICE_NS, systemClock.now());
    return Promise.race([work.then((done) => ({ done })), paused]);
  }

  /** Pauses once, since V8 discards code that was compiled before the first pause. */
  async rehearse(): Promise<void> {
    await this.#pause(() => false);
    this.#resume();
  }

  /** Wraps `progress` so that the slicer is notified when a measured part begins. */
  wrapProgress(progress: RunProgress): RunProgress {
    const begin: RunProgress["begin"] = (label, isTimed) => {
      progress.begin(label, isTimed);
      this.#reportDebt = (bytes) =>
        progress.reportSkipped(`${label}: ${describePendingCompaction(bytes)}`);
      if (isTimed && this.#hasShortSlices) this.slices.reset();
      if (!isTimed || this.#hasShortSlices) return;
      this.#isMeasuring = true;
      this.#endAfter(0, systemClock.now() - WRITE_SLICE_NS);
    };
    return { ...progress, begin };
  }

  /**
   * Waits for the store's background work, unless `isUnsettled` lets that work overlap with the
   * next run. Call after loading and after each measured part.
   */
  readonly settle: Settle = async (engine, isUnsettled = false) => {
    this.#isMeasuring = false;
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
      ...(this.#isKilled && { flush: () => engine.flush() }),
      shouldStop: () => this.#signal.aborted,
    });
    const syncNs = this.#syncNs + settling.syncNs;
    this.#syncNs = 0;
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

  #endAfter(delayNs: number, startNs: number): void {
    if (this.#isAlone) return;
    this.#sliceFromBytes = readWrittenBytes();
    this.#cancel = systemTimer.after(delayNs, () => void this.#end(startNs));
  }

  async #end(startNs: number): Promise<void> {
    const remainingNs = startNs + WRITE_SLICE_NS - systemClock.now();
    const isWriting = hasWrittenSince(this.#sliceFromBytes);
    if (isWriting && remainingNs > 0) {
      this.#cancel = systemTimer.after(remainingNs, () => void this.#end(startNs));
      return;
    }
    await this.#pause(() => isWriting);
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
    this.#syncNs += systemClock.now() - startNs;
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
