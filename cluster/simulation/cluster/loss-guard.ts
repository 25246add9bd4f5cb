// Prevents data losses that the cluster could not survive. For each key, the number of replicas
// with incomplete data must stay below the number of copies of an acknowledged write. A fault that
// would break this limit is skipped.
//
// After a disk loss, a node is incomplete until it reports that its rebuild is done. Corruption may
// be in data that is never read, so a corrupted node is incomplete until its store is replaced.

import type { Keyspace } from "../../keyspace.ts";
import type { NodeEvent } from "../../node-parts.ts";
import { PreferenceLists } from "../../ring/preference-list.ts";
import type { Ring } from "../../ring/ring.ts";
import type { NodeId } from "../../runtime.ts";
import type { SimulatedFault } from "../world/faults.ts";

/**
 * Before this time, a node that restarts with an empty disk would assume that the cluster is new,
 * and would miss writes in flight.
 */
export const BOOTSTRAP_END_MS = 4000;

export class LossGuard {
  readonly #holders: readonly (readonly NodeId[])[];
  readonly #copies: number;
  readonly #incomplete: Set<NodeId>;

  /**
   * @param holders the sets of nodes that replicate the same keys; every node counts as incomplete
   *        until it has started
   * @param copies the minimum number of copies of an acknowledged write
   */
  constructor(holders: readonly (readonly NodeId[])[], copies: number) {
    this.#holders = holders;
    this.#copies = copies;
    this.#incomplete = new Set(holders.flat());
  }

  allows(fault: SimulatedFault): boolean {
    if (fault.kind !== "disk-loss" && fault.kind !== "corruption" && fault.kind !== "restore")
      return true;
    const { kind, node, atMs } = fault;
    if (atMs < BOOTSTRAP_END_MS) return false;
    // Damage during a rebuild could not be distinguished from earlier damage.
    if (kind === "corruption" && this.#incomplete.has(node)) return false;
    const incomplete = new Set([...this.#incomplete, node]);
    const isWithinLimit = this.#holders.every((nodes) => {
      return (
        !nodes.includes(node) || nodes.filter((it) => incomplete.has(it)).length < this.#copies
      );
    });
    if (isWithinLimit) this.#incomplete.add(node);
    return isWithinLimit;
  }

  onEvent(node: NodeId, event: NodeEvent): void {
    if (event.kind !== "rebuild") return;
    if (event.phase === "done") this.#incomplete.delete(node);
    else this.#incomplete.add(node);
  }
}

/** Returns the replicas of each vnode. */
export function listVnodeReplicas(ring: Ring, { replicas }: Keyspace): (readonly NodeId[])[] {
  const lists = new PreferenceLists(ring, replicas);
  return Array.from(ring.tokens, (_, vnode) => lists.at(vnode).nodes);
}
