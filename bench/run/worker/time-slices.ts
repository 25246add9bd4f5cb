// Several measurements take turns on one machine: one at a time, each as often as the others, in an
// order that changes from round to round.

import type { Random } from "../../../workloads/random.ts";
import { systemTimer } from "../../measure/timer.ts";

interface Taker {
  turns: number;
  /** Whether others ever waited while it had work. */
  isShared: boolean;
  /** Begins its next turn; undefined while it has one. */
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
   * Runs `work` in as many turns as it needs, until it returns something else than undefined.
   * `isAlone` tells it that nobody else ever had work at the same time, so that it may end its work
   * in this turn. Whoever is left over goes on in turns: a slice of writes ends with a sync, which
   * decides how many bytes reach the device, and that must be the same for all.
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
          // Those that begin at the same time must be known before one is chosen.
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

  /** Gives the turn to one of those that had the fewest. */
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
