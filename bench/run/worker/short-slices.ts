// Divides the measured part of a run into short slices, and counts the operations
// and the disturbance of each. The speed of a machine varies within a tenth of a second, so the
// stores take turns after every slice.
//
// That is fair only if nothing happens while a process is suspended. So a run goes on without a
// pause if it reads from the device, if a timer of the engine has worked between two slices, or if
// it has stalled: periodic work would fall due for the time of the other stores too.

import { systemClock } from "../../../engines/storage/machine.ts";
import {
  readForeignNs,
  readProcFile,
  type SliceCounts,
  type SliceSummary,
  summarizeSlices,
  watchChildren,
} from "../../measure/disturbance.ts";
import type { PausableTime } from "../../measure/pausable-time.ts";
import { systemTimer } from "../../measure/timer.ts";
import type { RunSlices } from "../run-observer.ts";

/**
 * Shorter slices are more precise, but interrupt background threads more often. A load loop adds up
 * to 8 ms before it pauses.
 */
const SLICE_NS = { reading: 7e6, writing: 25e6 };
const STALL_NS = 1e8;
/** Slices at under `fraction` of the best rate count as a stall once they last `slices` slices. */
const SHORT_STALLS = { fraction: 1 / 8, slices: 4 };
/** The messages between two slices take under `each`, and garbage collections under `excess`. */
const BETWEEN_SLICES_NS_MAX = { each: 2e6, excess: 15e6 };
/** A timer that blocks shows only in a late start, which a wait for a core can cause as well. */
const LATE_START_WEIGHT = 1 / 4;
/** Reads of metadata and of evicted program code stay below this, in blocks of 512 bytes. */
const READ_BLOCKS_MAX = 4096;
/** Linux writes pages back after 30 s (`dirty_expire_centisecs`), in whichever slice that falls. */
const DIRTY_NS_MAX = 20e9;

interface ShortSlicesParts {
  readonly time: PausableTime;
  readonly isAlone: () => boolean;
  /**
   * Ends the runner's request once no operation is in flight, unless the run ends first. `onPaused`
   * is called when the clock has stopped, and returns whether to sync the store's files.
   */
  readonly pause: (onPaused: () => boolean) => Promise<void>;
}

export class ShortSlices implements RunSlices {
  readonly #parts: ShortSlicesParts;
  #slices: SliceCounts[] = [];
  /** Defined during the measured part. */
  #countOperations: (() => number) | undefined;
  /** The counters at the start of the current slice. */
  #from: SliceCounts | undefined;
  #startNs = 0;
  #alternates = false;
  #readBlocks = 0;
  #sliceNs = SLICE_NS.writing;
  #pausedCpuNs = 0;
  #excessNs = 0;
  #syncedNs = 0;
  #cancel = () => {};
  #hasChild = () => false;

  constructor(parts: ShortSlicesParts) {
    this.#parts = parts;
  }

  /** Called before the warm-up. */
  reset(): void {
    this.#readBlocks = process.resourceUsage().fsRead;
    this.#syncedNs = systemClock.now();
  }

  async prepare(isShort: boolean, isWriting: boolean): Promise<void> {
    const { isAlone, time } = this.#parts;
    this.#sliceNs = isWriting ? SLICE_NS.writing : SLICE_NS.reading;
    this.#excessNs = 0;
    this.#hasChild = watchChildren();
    this.#alternates = isShort && !isAlone() && !this.#hasReadDevice();
    if (!this.#alternates) return;
    // No store is measured before all have warmed up.
    await this.#pause();
    await new Promise<void>((resolve) => time.nextTurn(resolve));
  }

  begin(countOperations: () => number): void {
    // A benchmark with a concurrent writer has two phases.
    this.#cancel();
    this.#slices = [];
    this.#countOperations = countOperations;
    this.#startNs = this.#parts.time.now();
    this.#beginSlice();
  }

  /** Called when the process has been resumed, `lateNs` after the runner asked for that. */
  resume(lateNs: number): void {
    if (!this.#alternates) return;
    const { each, excess } = BETWEEN_SLICES_NS_MAX;
    const busyNs = Math.max(readThreadCpuNs() - this.#pausedCpuNs, LATE_START_WEIGHT * lateNs);
    this.#excessNs += Math.max(0, busyNs - each);
    const hasStalled = sumStalledNs(this.#slices) > SHORT_STALLS.slices * this.#sliceNs;
    if (this.#excessNs > excess || hasStalled) this.#alternates = false;
    if (this.#countOperations !== undefined) this.#beginSlice();
  }

  end(elapsedNs: number): SliceSummary {
    this.#cancel();
    // The clock has gone on while the latencies were encoded.
    this.#recordSlice(this.#startNs + elapsedNs);
    this.#countOperations = undefined;
    this.#alternates = false;
    const slices = this.#slices.splice(0);
    return this.#hasChild() ? { count: slices.length, dropped: 0 } : summarizeSlices(slices);
  }

  #beginSlice(): void {
    this.#from = this.#readCounts();
    this.#cancel = systemTimer.after(this.#sliceNs, () => void this.#endSlice());
  }

  async #endSlice(): Promise<void> {
    const hasStalled = this.#parts.time.now() - this.#from!.ns > this.#sliceNs + STALL_NS;
    if (hasStalled || this.#hasReadDevice()) this.#alternates = false;
    if (this.#alternates) return this.#pause();
    this.#recordSlice();
    this.#beginSlice();
  }

  #pause(): Promise<void> {
    return this.#parts
      .pause(() => {
        this.#recordSlice();
        const isSynced = systemClock.now() - this.#syncedNs > DIRTY_NS_MAX || isWritebackNear();
        if (isSynced) this.#syncedNs = systemClock.now();
        return isSynced;
      })
      .then(() => {
        this.#pausedCpuNs = readThreadCpuNs();
      });
  }

  #recordSlice(endNs?: number): void {
    const from = this.#from;
    if (from === undefined) return;
    const { ns, operations, foreignNs } = this.#readCounts();
    this.#from = undefined;
    this.#slices.push({
      ns: Math.max(0, (endNs ?? ns) - from.ns),
      operations: operations - from.operations,
      foreignNs: foreignNs - from.foreignNs,
    });
  }

  #readCounts(): SliceCounts {
    const foreignNs = readForeignNs();
    return { ns: this.#parts.time.now(), operations: this.#countOperations!(), foreignNs };
  }

  #hasReadDevice(): boolean {
    return process.resourceUsage().fsRead - this.#readBlocks > READ_BLOCKS_MAX;
  }
}

function sumStalledNs(slices: readonly SliceCounts[]): number {
  const best = Math.max(...slices.map(({ ns, operations }) => operations / ns || 0));
  const stalled = slices.filter((it) => it.operations < SHORT_STALLS.fraction * best * it.ns);
  return stalled.reduce((sum, { ns }) => sum + ns, 0);
}

function readThreadCpuNs(): number {
  const { user, system } = process.threadCpuUsage();
  return 1000 * (user + system);
}

/**
 * Returns whether the kernel will soon write dirty pages, which would slow a rival down while this
 * process is suspended. The names are those of mm/vmstat.c.
 */
function isWritebackNear(): boolean {
  const text = readProcFile("vmstat");
  const read = (name: string) => Number(new RegExp(`^${name} (\\d+)`, "m").exec(text)?.[1]);
  return read("nr_dirty") > 0.75 * read("nr_dirty_background_threshold");
}
