// Lets a node take part in one exchange of a partition at a time. Otherwise all peers of a stale
// replica would find and send the same missing versions at once. An exchange whose trees differ
// claims the partition on both nodes, and waits while it cannot (comparison.ts).
//
// Claims only save work: two exchanges at once are still correct. So they are kept in memory, and
// expire when their holder has gone silent.

import type { NodeClock, NodeId } from "../runtime.ts";
import type { Partition } from "./index/key-index.ts";

interface Claim {
  readonly holder: NodeId;
  readonly leaseMs: number;
  endMs: number;
}

export class PartitionClaims {
  /** While this node pulls, it grants no claims, because a pull copies faster than an exchange. */
  pulls = 0;
  readonly #clock: NodeClock;
  /** The claims by the last position of their partition. */
  readonly #claims = new Map<number, Claim>();

  constructor(clock: NodeClock) {
    this.#clock = clock;
  }

  /** Returns whether `holder` has the partition, until it has been silent for `leaseMs`. */
  tryClaim(partition: Partition, holder: NodeId, leaseMs: number): boolean {
    const nowMs = this.#clock.nowMs();
    const claim = this.#claims.get(partition.to);
    const isTaken = claim !== undefined && claim.holder !== holder && claim.endMs > nowMs;
    if (isTaken || this.pulls > 0) return false;
    this.#claims.set(partition.to, { holder, leaseMs, endMs: nowMs + leaseMs });
    return true;
  }

  /** Extends the claim of `holder`, if it has one, beyond the time that it has to wait. */
  renew(partition: Partition, holder: NodeId, waitMs: number): void {
    const claim = this.#claims.get(partition.to);
    if (claim?.holder === holder) claim.endMs = this.#clock.nowMs() + waitMs + claim.leaseMs;
  }

  release(partition: Partition, holder: NodeId): void {
    if (this.#claims.get(partition.to)?.holder === holder) this.#claims.delete(partition.to);
  }
}
