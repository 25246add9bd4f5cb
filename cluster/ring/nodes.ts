// Describes the nodes that may hold partitions, and the rules by which they replicate them.

import type { NodeId } from "../runtime.ts";
import { RingError } from "./ring-error.ts";

export interface RingNode {
  readonly id: NodeId;
  /** The node's relative share of the ring: above 0, in any unit. */
  readonly capacity: number;
  /** Nodes in one rack may fail together. Racks of different data centres always differ. */
  readonly rack: string;
  readonly dc: string;
}

/** The number of replicas by data centre. Other data centres have none. */
export type ReplicationRule = Readonly<Record<string, number>>;

export interface PlacementRules {
  readonly replicas: ReplicationRule;
  /**
   * The number of consecutive vnodes that should be in different racks, by data centre. Default:
   * the number of replicas, or of racks if that is lower.
   */
  readonly racksApart?: ReplicationRule;
}

const NODES_MAX = 0xffff;
const REPLICAS_MAX = 32;

/** Returns the nodes sorted by id. @throws RingError `RING_NODES` */
export function checkNodes(nodes: readonly RingNode[]): readonly RingNode[] {
  if (nodes.length === 0 || nodes.length > NODES_MAX) {
    throw createNodesError(`a ring must have 1 to ${NODES_MAX} nodes, got ${nodes.length}`);
  }
  const ids = new Set<NodeId>();
  for (const { id, capacity, rack, dc } of nodes) {
    if (typeof id !== "string" || id === "")
      throw createNodesError("every node must have a non-empty id");
    if (ids.has(id)) throw createNodesError(`duplicate node id ${id}; node ids must be unique`);
    ids.add(id);
    if (typeof capacity !== "number" || !(capacity > 0 && capacity < Number.POSITIVE_INFINITY)) {
      throw createNodesError(
        `the capacity of node ${id} must be a finite number above 0, got ${capacity}`,
      );
    }
    for (const [field, name] of Object.entries({ rack, dc })) {
      if (typeof name !== "string" || name === "")
        throw createNodesError(`node ${id} must have a non-empty ${field}`);
    }
  }
  const plain = nodes.map(({ id, capacity, rack, dc }) => ({ id, capacity, rack, dc }));
  // Compare UTF-16 code units, which, unlike a locale, gives the same order on every machine.
  return plain.sort((a, b) => (a.id < b.id ? -1 : 1));
}

/** Like `checkRule`, but also requires at least one replica. @throws RingError `RING_RULES` */
export function checkReplicas(rule: ReplicationRule): void {
  checkRule(rule);
  if (Object.values(rule).some((replicas) => replicas > 0)) return;
  const message =
    "the replication rule has no replicas; set at least one replica in one data centre";
  throw new RingError("RING_RULES", message);
}

/** @throws RingError `RING_RULES` */
export function checkRule(rule: ReplicationRule): void {
  if (typeof rule !== "object" || rule === null) {
    throw new RingError(
      "RING_RULES",
      "a replication rule must be an object that maps data centres to replica counts",
    );
  }
  for (const [dc, replicas] of Object.entries(rule)) {
    if (Number.isInteger(replicas) && replicas >= 0 && replicas <= REPLICAS_MAX) continue;
    const message =
      `invalid count ${replicas} for data centre ${dc}: use an ` +
      `integer from 0 to ${REPLICAS_MAX}`;
    throw new RingError("RING_RULES", message);
  }
}

function createNodesError(message: string): RingError {
  return new RingError("RING_NODES", message);
}
