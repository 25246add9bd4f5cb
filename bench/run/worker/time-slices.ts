// Shares one machine between several measurements in time slices: one measurement runs at a time,
// each gets the same number of slices, and the order changes from round to round.

import type { Random } from "../../../workloads/random.ts";
import { systemTimer } from "../../measure/timer.ts";

interface Taker {
  turns: number;
  /** Whether another participant was ever active at the same time. */
  isShared: boolean;
  /** Starts the participant's next slice; undefined while the participant is running. */
  begin: (() => void) | undefined;
}

export class Turns {
  readonly #random: Random;
  readonly #takers = new Set<Taker>();
  #isTaken = false;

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
  async take<T>(work: (isAlone: boolean) => Promise<T | undefined>): Promise<T> {
    const taker: Taker = { turns: 0, isShared: false, begin: undefined };
    this.#takers.add(taker);
    if (this.#takers.size > 1) for (const each of this.#takers) each.isShared = true;
    try {
      let result: T | undefined;
      while (result === undefined) {
        await new Promise<void>((begin) => {
          taker.begin = begin;
          // Wait one event-loop tick, so that participants that start together are all registered
          // before one is chosen.
          systemTimer.nextTurn(() => this.#next());
        });
        result = await work(!taker.isShared).finally(() => {
          taker.turns++;
          this.#isTaken = false;
        });
      }
      return result;
    } finally {
      this.#takers.delete(taker);
      this.#next();
    }
  }

  /** Gives the next slice to a random participant among those that have had the fewest. */
  #next(): void {
    if (this.#isTaken) return;
    const waiting = [...this.#takers].filter(({ begin }) => begin !== undefined);
    const fewest = Math.min(...waiting.map(({ turns }) => turns));
    const first = waiting.filter(({ turns }) => turns === fewest);
    if (first.length === 0) return;
    const chosen = first[this.#random.nextBelow(first.length)]!;
    const begin = chosen.begin!;
    chosen.begin = undefined;
    this.#isTaken = true;
    begin();
  }
}
