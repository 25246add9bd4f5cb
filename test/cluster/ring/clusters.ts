// Builds node lists and rings for the ring tests.

import type { RingNode } from "../../../cluster/ring/nodes.ts";
import { Ring } from "../../../cluster/ring/ring.ts";

/**
 * Returns nodes of capacity 1 in one data centre. `counts` has the number of nodes in each rack.
 */
export function createRacks(counts: readonly number[], dc = "a"): RingNode[] {
  return counts.flatMap((count, rack) =>
    Array.from({ length: count }, (_, i) => ({
      id: `${dc}${rack}-${i}`,
      capacity: 1,
      rack: `rack${rack}`,
      dc,
    })),
  );
}

/** Returns nodes with the given capacities in one data centre, each in its own rack. */
export function createWeightedNodes(capacities: readonly number[], dc = "a"): RingNode[] {
  return capacities.map((capacity, i) => {
    const id = `${dc}${String(i).padStart(3, "0")}`;
    return { id, capacity, rack: id, dc };
  });
}

/** Returns a ring of equally sized vnodes. `owners` has the node id of each vnode. */
export function createEvenRing(
  nodes: readonly RingNode[],
  owners: readonly string[],
  epoch = 1,
): Ring {
  const width = 2 ** 32 / owners.length;
  const ids = nodes.map(({ id }) => id).sort();
  return new Ring({
    epoch,
    strategy: "fixed-partitions",
    nodes,
    tokens: Uint32Array.from(owners, (_, i) => Math.round((i + 1) * width) - 1),
    owners: Uint16Array.from(owners, (id) => ids.indexOf(id)),
  });
}

/** Returns the id of each vnode's owner, in ring order. */
export function listOwners(ring: Ring): string[] {
  return Array.from(ring.owners, (owner) => ring.nodes[owner]!.id);
}

/** Returns the number of vnodes of each node, ordered by node id. */
export function countVnodes(ring: Ring): number[] {
  const counts = ring.nodes.map(() => 0);
  for (const owner of ring.owners) counts[owner]!++;
  return counts;
}
