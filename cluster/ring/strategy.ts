// Code that the two placement strategies share: grouping nodes by data centre, and counting
// violations of the placement rules.

import type { RandomStream } from "../runtime.ts";
import type { PlacementRules, RingNode } from "./nodes.ts";
import type { Ring, StrategyName } from "./ring.ts";

export interface Violations {
  /**
   * The weighted count of nearby vnode pairs on one node; 0 if no preference list skips a vnode.
   */
  readonly node: number;
  /** The weighted count of nearby vnode pairs in one rack. */
  readonly rack: number;
  /** The number of replicas for which their data centre has no node. */
  readonly dc: number;
}

export interface Placement {
  readonly tokens: Uint32Array;
  /** Indices into the list of nodes. */
  readonly owners: Uint16Array;
}

export interface RingStrategy {
  readonly name: StrategyName;
  /**
   * @param nodes valid nodes, sorted by id
   * @throws RingError `RING_OPTIONS`
   */
  place(
    current: Ring | undefined,
    nodes: readonly RingNode[],
    rules: PlacementRules,
    random: RandomStream,
  ): Placement;
  violations(ring: Ring, rules: PlacementRules): Violations;
}

// The code below counts violations of the placement rules. Like the ring walk (preference-list.ts),
// it considers the vnodes of one data centre at a time.

/**
 * Counts the violations of a plan in which consecutive vnodes should be on different nodes and
 * racks. Two vnodes of one node at distance d share window - d windows, which are counted for each
 * of the two, as in riak_core. The walk skips a repeated node, so a violation harms the balance but
 * does not lose a copy. If every node holds every key, a violation is harmless and is not counted.
 */
export function countWindowViolations(ring: Ring, rules: PlacementRules): Violations {
  const counts = { ...countWalkViolations(ring, rules) };
  for (const centre of groupByDataCentre(ring.nodes, rules)) {
    if (centre.isFullyReplicated) continue;
    const { members, racks, nodesApart, racksApart } = centre;
    const rackByNode = new Map(members.map((node, i) => [node, racks[i]!]));
    const owners = ring.owners.filter((owner) => rackByNode.has(owner));
    const reach = Math.min(Math.max(nodesApart, racksApart), owners.length);
    for (const [i, owner] of owners.entries()) {
      for (let distance = 1; distance < reach; distance++) {
        const other = owners[(i + distance) % owners.length]!;
        const isSameRack = rackByNode.get(other) === rackByNode.get(owner);
        if (other === owner) counts.node += 2 * Math.max(0, nodesApart - distance);
        if (isSameRack) counts.rack += 2 * Math.max(0, racksApart - distance);
      }
    }
  }
  return counts;
}

/** Counts the violations of a plan that relies on the walk to find distinct nodes and racks. */
export function countWalkViolations(ring: Ring, rules: PlacementRules): Violations {
  let dc = 0;
  for (const { replicas, members } of groupByDataCentre(ring.nodes, rules)) {
    dc += Math.max(0, replicas - members.length);
  }
  return { node: 0, rack: 0, dc };
}

// The code below groups the nodes of a ring by data centre, with the rules that apply to each.

export interface Centre {
  readonly name: string;
  /** Indices into the list of nodes. */
  readonly members: readonly number[];
  /** The rack of each member, as a number below `rackCount`. */
  readonly racks: Int32Array;
  readonly rackCount: number;
  /** The required number of replicas, even if there are fewer nodes. */
  readonly replicas: number;
  /**
   * How many consecutive vnodes should be on different nodes, and in different racks; at least 1.
   */
  readonly nodesApart: number;
  readonly racksApart: number;
  /**
   * Whether each member holds a copy of every key, because there are no more members than replicas.
   */
  readonly isFullyReplicated: boolean;
}

/**
 * Returns the data centres in order of their first node, then those that only the rules mention.
 */
export function groupByDataCentre(nodes: readonly RingNode[], rules: PlacementRules): Centre[] {
  const members = Map.groupBy(nodes.keys(), (node) => nodes[node]!.dc);
  for (const dc of Object.keys(rules.replicas)) if (!members.has(dc)) members.set(dc, []);
  return [...members].map(([name, indices]) => {
    const racks = new Map<string, number>();
    for (const node of indices) {
      const { rack } = nodes[node]!;
      if (!racks.has(rack)) racks.set(rack, racks.size);
    }
    const replicas = getRuleValue(rules.replicas, name) ?? 0;
    const racksApart = getRuleValue(rules.racksApart ?? {}, name) ?? Math.min(replicas, racks.size);
    return {
      name,
      members: indices,
      racks: Int32Array.from(indices, (node) => racks.get(nodes[node]!.rack)!),
      rackCount: racks.size,
      replicas,
      nodesApart: Math.max(1, Math.min(replicas, indices.length)),
      racksApart: Math.max(1, racksApart),
      isFullyReplicated: indices.length <= replicas,
    };
  });
}

function getRuleValue(rule: Readonly<Record<string, number>>, dc: string): number | undefined {
  return Object.hasOwn(rule, dc) ? rule[dc] : undefined;
}
