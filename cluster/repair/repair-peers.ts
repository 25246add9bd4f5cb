// Lists the replicas with which a node compares its data, so that a repair can say what it skips.

import type { NodeId } from "../runtime.ts";
import type { KeyspaceRepair } from "./keyspace-repair.ts";

export interface RepairPeer {
  readonly id: NodeId;
  readonly keyspace: string;
  /** The number of the keyspace's partitions of which both nodes are replicas. */
  readonly partitions: number;
  /** A repair skips a peer that is not up. */
  readonly isUp: boolean;
}

/** Returns the other replicas of a keyspace's partitions on this node, sorted by name. */
export function listKeyspacePeers(repair: KeyspaceRepair, up: readonly NodeId[]): RepairPeer[] {
  const contacts = repair.listHeldPartitions().flatMap(({ others }) => others);
  const byNode = Map.groupBy(contacts, ({ node }) => node);
  return [...byNode.keys()].sort().map((id) => {
    return { id, keyspace: repair.name, partitions: byNode.get(id)!.length, isUp: up.includes(id) };
  });
}
