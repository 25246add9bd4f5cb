// Shares one machine between several measurements in time slices: one measurement runs at a time,
// each gets the same number of slices, and the order changes from round to round.

import type { Random } from "../../../workloads/random.ts";
import { systemTimer } from "../../measure/timer.ts";

interface Participant {
  sliceCount: number;
  /** Whether another participant was ever active at the same time. */
  isShared: boolean;
  /** Starts the participant's next slice; undefined while the participant is running. */
  begin: (() => void) | undefined;
}

export class TimeSliceScheduler {
  /** The core on which the last slice ended (same-core.ts). */
  core: number | undefined;
  readonly #random: Random;
  readonly #participants = new Set<Participant>();
  #isSliceRunning = false;

  constructor(random: Random) {
    this.#random = random;
  }

  /**
   * Calls `work` once per time slice until it returns a value other than undefined.
   *
   * `isAlone` is true if no other participant was ever active at the same time, so that the work
   * may run to completion in this slice. The last of several participants still runs in slices: a
   * slice with writes ends with a sync, which affects how many bytes reach the device, and that
   * must be the same for all stores.
   */
  async runInSlices<T>(work: (isAlone: boolean) => Promise<T | undefined>): Promise<T> {
    const participant: Participant = { sliceCount: 0, isShared: false, begin: undefined };
    this.#participants.add(participant);
    if (this.#participants.size > 1) for (const each of this.#participants) each.isShared = true;
    try {
      let result: T | undefined;
      while (result === undefined) {
        await new Promise<void>((begin) => {
          participant.begin = begin;
          // Wait one event-loop tick, so that participants that start together are all registered
          // before one is chosen.
          systemTimer.nextTurn(() => this.#startNextSlice());
        });
        result = await work(!participant.isShared).finally(() => {
          participant.sliceCount++;
          this.#isSliceRunning = false;
        });
      }
      return result;
    } finally {
      this.#participants.delete(participant);
      this.#startNextSlice();
    }
  }

  /** Gives the next slice to a random participant among those that have had the fewest. */
  #startNextSlice(): void {
    if (this.#isSliceRunning) return;
    const waiting = [...this.#participants].filter(({ begin }) => begin !== undefined);
    const fewest = Math.min(...waiting.map(({ sliceCount }) => sliceCount));
    const candidates = waiting.filter(({ sliceCount }) => sliceCount === fewest);
    if (candidates.length === 0) return;
    const chosen = candidates[this.#random.nextBelow(candidates.length)]!;
    const begin = chosen.begin!;
    chosen.begin = undefined;
    this.#isSliceRunning = true;
    begin();
  }
}
