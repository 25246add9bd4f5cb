// Divides a measurement into slices, so that its process can stand still while others are measured.
//
//  1. The first slice ends when the measured part begins, so that all have loaded their records
//     before one is measured.
//  2. The others are short, since the speed of a machine changes within a tenth of a second. One
//     that writes is longer and ends with a sync, on its own time: the kernel would write back for
//     a stopped process as well, at the expense of the others.
//  3. After the last slice the store does what it has left for later.

import { systemClock } from "../../../engines/storage/machine.ts";
import { compactionLeftText } from "../../../reports/text/format.ts";
import { PausableTime } from "../../measure/pausable-time.ts";
import type { RunProgress } from "../../measure/progress.ts";
import type { Settle } from "../../measure/result.ts";
import { StoppableClock } from "../../measure/stopwatch.ts";
import { systemTimer } from "../../measure/timer.ts";
import { syncFiles } from "../data-files.ts";
import { settle, writtenBytes } from "../settle.ts";
import { debtBytesOf } from "../until-idle.ts";

const READING_NS = 2e8;
const WRITING_NS = 2e9;
/** A store that only reads may still write a few lines into a log of its own. */
const WRITTEN_BYTES_MIN = 4096;

export class Slicer {
  /** `lower` stops just before `time` and starts just after it; `upper` does the opposite. */
  readonly #reference = { lower: new StoppableClock(), upper: new StoppableClock() };
  /** The time of the measurement. */
  readonly time = new PausableTime(systemClock, systemTimer, this.#reference);
  readonly #dir: string;
  readonly #signal: AbortSignal;
  readonly #isSample: boolean;
  #isMeasuring = false;
  #isAlone = true;
  #cancel = () => {};
  #onPaused = () => {};
  /** Bytes written before the slice, and before the last call of `settle`. */
  #sliceFromBytes: number | undefined;
  #settledBytes = writtenBytes();
  #tellDebt = (_bytes: number): void => {};
  /** Time of the syncs between slices since the last call of `settle`. */
  #syncNs = 0;

  /**
   * @param dir folder of the measured store; an aborted `signal` ends settling early.
   * @param isSample whether the engine is not closed, so that all writes must be in its files
   */
  constructor(dir: string, signal: AbortSignal, isSample = false) {
    this.#dir = dir;
    this.#signal = signal;
    this.#isSample = isSample;
  }

  /** Goes on with the work for a slice, or to its end if nobody waits. Undefined: not done yet. */
  run<T>(work: Promise<T>, isAlone: boolean): Promise<{ readonly done: T } | undefined> {
    this.#isAlone = isAlone;
    const paused = new Promise<undefined>((resolve) => {
      this.#onPaused = () => resolve(undefined);
    });
    this.#resume();
    if (this.#isMeasuring) this.#endAfter(READING_NS, systemClock.now());
    return Promise.race([work.then((done) => ({ done })), paused]);
  }

  /** Returns `progress`, through which the slicer hears when a measured part begins. */
  hearing(progress: RunProgress): RunProgress {
    const begin: RunProgress["begin"] = (label, isTimed) => {
      progress.begin(label, isTimed);
      this.#tellDebt = (bytes) => progress.leftOut(`${label}: ${compactionLeftText(bytes)}`);
      if (!isTimed) return;
      this.#isMeasuring = true;
      this.#endAfter(0, systemClock.now() - WRITING_NS);
    };
    return { ...progress, begin };
  }

  /** Call after loading and after each measured part. */
  readonly settle: Settle = async (engine, isUnsettled = false) => {
    this.#isMeasuring = false;
    this.#resume();
    // At `memory` an engine may not have written anything yet.
    const isInMemory = this.#isSample && engine.durability === "memory";
    // What an engine left to compact may have come back with its folder.
    const isWorking = isWritten(this.#settledBytes) || (debtBytesOf(engine) ?? 0) > 0;
    if (isUnsettled || !(isWorking || isInMemory)) return undefined;
    const settling = await settle({
      dir: this.#dir,
      engine,
      onDebt: this.#tellDebt,
      ...(this.#isSample && { flush: () => engine.flush() }),
      isOver: () => this.#signal.aborted,
    });
    const syncNs = this.#syncNs + settling.syncNs;
    this.#syncNs = 0;
    this.#settledBytes = writtenBytes();
    return { ...settling, syncNs };
  };

  /** Also cancels the end of the slice, whether it is scheduled or already waiting for requests. */
  #resume(): void {
    this.#cancel();
    this.#reference.upper.start();
    this.time.resume();
    this.#reference.lower.start();
  }

  #endAfter(delayNs: number, startNs: number): void {
    if (this.#isAlone) return;
    this.#sliceFromBytes = writtenBytes();
    this.#cancel = systemTimer.after(delayNs, () => void this.#end(startNs));
  }

  async #end(startNs: number): Promise<void> {
    const leftNs = startNs + WRITING_NS - systemClock.now();
    const isWriting = isWritten(this.#sliceFromBytes);
    if (isWriting && leftNs > 0) {
      this.#cancel = systemTimer.after(leftNs, () => void this.#end(startNs));
      return;
    }
    // The pause is cancelled if the measured part ends with its last requests.
    if (!(await this.time.pause(() => this.#reference.lower.stop()))) return;
    this.#reference.upper.stop();
    if (isWriting) this.#sync();
    this.#onPaused();
  }

  #sync(): void {
    const startNs = systemClock.now();
    syncFiles(this.#dir);
    this.#syncNs += systemClock.now() - startNs;
  }
}

/** True where the system does not tell. */
function isWritten(fromBytes: number | undefined): boolean {
  const bytes = writtenBytes();
  return bytes === undefined || bytes - (fromBytes ?? 0) >= WRITTEN_BYTES_MIN;
}
