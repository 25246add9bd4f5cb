// Shares one machine between several measurements in time slices: one measurement runs at a time,
// each gets the same number of slices, and the order changes from round to round.

import type { Random } from "../../../workloads/random.ts";
import { systemTimer } from "../../measure/time/timer.ts";

interface Participant {
  sliceCount: number;
  /** The names of all participants that were ever active at the same time, including its own. */
  readonly peers: Set<string>;
  readonly name: string;
  /** Starts the participant's next slice; undefined while the participant is running. */
  begin: (() => void) | undefined;
}

/** A measurement's share of the machine. Disposing it ends its last slice. */
export interface TimeShare extends Disposable {
  /** Ends the current slice, if there is one, and resolves when the next one begins. */
  nextSlice(): Promise<void>;
  /** The names of the measurements that have alternated with this one, including its own. */
  readonly peers: ReadonlySet<string>;
}

export class TimeSliceScheduler {
  /** The core on which the last slice ended (same-core.ts). */
  core: number | undefined;
  readonly #random: Random;
  readonly #participants = new Set<Participant>();
  #running: Participant | undefined;
  #joinedCount = 0;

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
    using share = this.join();
    let result: T | undefined;
    while (result === undefined) {
      await share.nextSlice();
      result = await work(share.peers.size === 1);
    }
    return result;
  }

  /** Adds a participant that asks for its slices by itself. */
  join(name = `${++this.#joinedCount}`): TimeShare {
    const participant: Participant = { name, sliceCount: 0, peers: new Set(), begin: undefined };
    this.#participants.add(participant);
    for (const other of this.#participants) {
      other.peers.add(name);
      participant.peers.add(other.name);
    }
    const endSlice = () => {
      if (this.#running !== participant) return;
      participant.sliceCount++;
      this.#running = undefined;
    };
    return {
      peers: participant.peers,
      nextSlice: () => {
        endSlice();
        // Wait one event-loop tick, so that participants that start together are all registered
        // before one is chosen.
        systemTimer.nextTurn(() => this.#startNextSlice());
        return new Promise((begin) => {
          participant.begin = begin;
        });
      },
      [Symbol.dispose]: () => {
        endSlice();
        this.#participants.delete(participant);
        this.#startNextSlice();
      },
    };
  }

  /** Gives the next slice to a random participant among those that have had the fewest. */
  #startNextSlice(): void {
    if (this.#running !== undefined) return;
    const waiting = [...this.#participants].filter(({ begin }) => begin !== undefined);
    const fewest = Math.min(...waiting.map(({ sliceCount }) => sliceCount));
    const candidates = waiting.filter(({ sliceCount }) => sliceCount === fewest);
    if (candidates.length === 0) return;
    const chosen = candidates[this.#random.nextBelow(candidates.length)]!;
    const begin = chosen.begin!;
    chosen.begin = undefined;
    this.#running = chosen;
    begin();
  }
}
