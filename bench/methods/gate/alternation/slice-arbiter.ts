// Decides which of two versions may use the machine.
//
// Each version requests every slice (system/gate-link.ts). When neither is running:
//  1. The version at the earlier stage goes on, so that both measure the same benchmark.
//  2. At the same stage they take turns, in the order A, B, B, A.
//  3. If neither is timed, as while they load their records, both go on.

import type { SliceGrant, SliceRequest } from "../../../system/gate-link.ts";
import type { Side } from "../round.ts";

interface WaitingVersion extends SliceRequest {
  readonly grant: (grant: SliceGrant) => void;
}

export class SliceArbiter {
  /** The number of slices in which both versions were at the same measurement. */
  sharedSlices = 0;
  readonly #order: readonly Side[];
  readonly #running: Set<Side>;
  readonly #waiting = new Map<Side, WaitingVersion>();
  #core: number | undefined;
  #turns = 0;

  constructor(order: readonly [Side, Side]) {
    this.#order = order;
    this.#running = new Set(order);
  }

  request(side: Side, request: SliceRequest): Promise<SliceGrant> {
    this.#core = request.core ?? this.#core;
    return new Promise((grant) => {
      this.#waiting.set(side, { ...request, grant });
      this.#running.delete(side);
      this.#grantNext();
    });
  }

  leave(side: Side): void {
    this.#waiting.delete(side);
    this.#running.delete(side);
    this.#grantNext();
  }

  #grantNext(): void {
    if (this.#running.size > 0) return;
    const stage = Math.min(...[...this.#waiting.values()].map((request) => request.stage));
    let sides = this.#order.filter((side) => this.#waiting.get(side)?.stage === stage);
    if (sides.length > 1 && !sides.every((side) => this.#waiting.get(side)!.isUntimed)) {
      sides = [sides[Math.ceil(this.#turns++ / 2) % 2]!];
      if (stage % 2 === 1) this.sharedSlices++;
    }
    for (const side of sides) {
      this.#running.add(side);
      this.#waiting.get(side)!.grant({ core: this.#core });
      this.#waiting.delete(side);
    }
  }
}
