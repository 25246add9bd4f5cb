// Lets several clusters take turns on one machine: one is measured at a time, each gets the same
// number of turns, and the order changes from round to round. Nothing is suspended, because a
// cluster without load is idle.

import type { Random } from "../../../workloads/random.ts";
import { systemTimer } from "../../measure/time/timer.ts";

interface Participant {
  turnCount: number;
  /** The names of all participants that were ever active at the same time, including its own. */
  readonly peers: Set<string>;
  readonly name: string;
  /** Starts the participant's next turn; undefined while the participant is running. */
  begin: (() => void) | undefined;
}

/** A cluster's share of the machine. Disposing it ends its last turn. */
export interface TimeShare extends Disposable {
  /** Ends the current turn, if there is one, and resolves when the next one begins. */
  nextTurn(): Promise<void>;
  /** The names of the clusters that have alternated with this one, including its own. */
  readonly peers: ReadonlySet<string>;
}

export class Turns {
  readonly #random: Random;
  readonly #participants = new Set<Participant>();
  #running: Participant | undefined;

  constructor(random: Random) {
    this.#random = random;
  }

  join(name: string): TimeShare {
    const participant: Participant = { name, turnCount: 0, peers: new Set(), begin: undefined };
    this.#participants.add(participant);
    for (const other of this.#participants) {
      other.peers.add(name);
      participant.peers.add(other.name);
    }
    const endTurn = () => {
      if (this.#running !== participant) return;
      participant.turnCount++;
      this.#running = undefined;
    };
    return {
      peers: participant.peers,
      nextTurn: () => {
        endTurn();
        // Wait one event-loop tick, so that participants that start together are all registered
        // before one is chosen.
        systemTimer.nextTurn(() => this.#startNextTurn());
        return new Promise((begin) => {
          participant.begin = begin;
        });
      },
      [Symbol.dispose]: () => {
        endTurn();
        this.#participants.delete(participant);
        this.#startNextTurn();
      },
    };
  }

  /** Gives the next turn to a random participant among those that have had the fewest. */
  #startNextTurn(): void {
    if (this.#running !== undefined) return;
    const waiting = [...this.#participants].filter(({ begin }) => begin !== undefined);
    const fewest = Math.min(...waiting.map(({ turnCount }) => turnCount));
    const candidates = waiting.filter(({ turnCount }) => turnCount === fewest);
    if (candidates.length === 0) return;
    const chosen = candidates[this.#random.nextBelow(candidates.length)]!;
    const begin = chosen.begin!;
    chosen.begin = undefined;
    this.#running = chosen;
    begin();
  }
}
