// The planner computes the next ring from the current ring, the next nodes and the rules. It is a
// pure function: the same arguments and the same random seed give the same plan. Virtual nodes are
// placed by one of two strategies, fixed-partitions.ts or random-tokens.ts.

import { sum } from "../../engines/sum.ts";
import type { NodeId, RandomStream } from "../runtime.ts";
import {
  checkNodes,
  checkReplicas,
  checkRule,
  type PlacementRules,
  type ReplicationRule,
  type RingNode,
} from "./nodes.ts";
import { RING_POSITIONS } from "./position.ts";
import { PlacementWalk } from "./preference-list.ts";
import { Ring } from "./ring.ts";
import { RingError } from "./ring-error.ts";
import { groupByDataCentre, type RingStrategy, type Violations } from "./strategy.ts";

export interface RingPlan {
  /** The current ring itself if nothing changes; otherwise a ring with the next epoch. */
  readonly ring: Ring;
  readonly moves: readonly Move[];
  readonly violations: Violations;
  readonly imbalance: Imbalance;
}

/**
 * @param current undefined for the first ring, which gets epoch 1
 * @param nodes all nodes of the next ring, in any order
 * @throws RingError `RING_NODES`, `RING_RULES`, and `RING_OPTIONS` for a change of strategy
 */
export function plan(
  current: Ring | undefined,
  nodes: readonly RingNode[],
  rules: PlacementRules,
  strategy: RingStrategy,
  random: RandomStream,
): RingPlan {
  const checked = checkNodes(nodes);
  checkReplicas(rules.replicas);
  if (rules.racksApart !== undefined) checkRule(rules.racksApart);
  if (current !== undefined && current.strategy !== strategy.name) {
    const message =
      `the ring was planned with ${current.strategy}, not ${strategy.name}, and its strategy ` +
      "cannot change; plan with the existing strategy, or copy the data into a new cluster";
    throw new RingError("RING_OPTIONS", message);
  }
  const placement = strategy.place(current, checked, rules, random);
  const next = new Ring({
    epoch: (current?.epoch ?? 0) + 1,
    strategy: strategy.name,
    nodes: checked,
    ...placement,
  });
  const ring = current !== undefined && hasSamePlacement(current, next) ? current : next;
  return {
    ring,
    moves: computeRingMoves(current, ring),
    violations: strategy.violations(ring, rules),
    imbalance: computeImbalance(ring, rules.replicas),
  };
}

/** Whether two rings differ only in their epoch. */
function hasSamePlacement(a: Ring, b: Ring): boolean {
  return (
    JSON.stringify(a.nodes) === JSON.stringify(b.nodes) &&
    a.tokens.length === b.tokens.length &&
    a.tokens.every((token, vnode) => token === b.tokens[vnode]) &&
    a.owners.every((owner, vnode) => owner === b.owners[vnode])
  );
}

// The code below finds the ranges that change owner between two rings.

/** A range of positions that moves to a different owner. */
export interface Move {
  /** The first and last position of the range, both inclusive. */
  readonly first: number;
  readonly last: number;
  /** The old owner, which may have left the cluster. */
  readonly from: NodeId;
  readonly to: NodeId;
}

/**
 * Returns the moves in ascending order, without overlaps. There are none without a previous ring.
 */
export function computeRingMoves(before: Ring | undefined, after: Ring): Move[] {
  if (before === undefined) return [];
  const ends = Float64Array.from([...before.tokens, ...after.tokens, RING_POSITIONS - 1]).sort();
  const moves: Move[] = [];
  let first = 0;
  for (const last of ends) {
    // A token that is in both rings ends only one range.
    if (last < first) continue;
    const from = before.ownerOf(before.lookup(last)).id;
    const to = after.ownerOf(after.lookup(last)).id;
    if (from !== to) moves.push({ first, last, from, to });
    first = last + 1;
  }
  return moves;
}

/** Returns the fraction of all positions that move, from 0 to 1. */
export function movedShare(moves: readonly Move[]): number {
  return moves.reduce((sum, { first, last }) => sum + (last - first + 1) / RING_POSITIONS, 0);
}

/** Returns the smallest fraction that must move for ownership to be proportional to capacity. */
export function idealShare(before: readonly RingNode[], after: readonly RingNode[]): number {
  const computeTargets = (nodes: readonly RingNode[]) => {
    const sum = nodes.reduce((total, { capacity }) => total + capacity, 0);
    return new Map(nodes.map(({ id, capacity }) => [id, capacity / sum]));
  };
  const targetsBefore = computeTargets(before);
  const targets = [...computeTargets(after)];
  return sum(targets, ([id, share]) => Math.max(0, share - (targetsBefore.get(id) ?? 0)));
}

// The code below computes the load of each node relative to its capacity.

/** The highest and lowest load of any node, where 1 is exactly proportional to its capacity. */
interface Balance {
  readonly heaviest: number;
  readonly lightest: number;
}

export interface Imbalance {
  /** The balance of owned positions, over all data centres. */
  readonly ownership: Balance;
  /** The balance of stored copies, within each data centre. */
  readonly replicas: Balance;
}

/** Returns the fraction of all positions that each node owns, from 0 to 1. */
function computeOwnedFractions(ring: Ring): Float64Array {
  const shares = new Float64Array(ring.nodes.length);
  ring.owners.forEach((owner, vnode) => {
    shares[owner]! += ring.sizeOf(vnode) / RING_POSITIONS;
  });
  return shares;
}

/** Returns the fraction of all positions for which each node holds a copy, from 0 to 1. */
function computeReplicaFractions(ring: Ring, rule: ReplicationRule): Float64Array {
  const shares = new Float64Array(ring.nodes.length);
  const walk = new PlacementWalk(ring, rule);
  ring.owners.forEach((_, vnode) => {
    for (const node of walk.findReplicas(vnode))
      shares[node]! += ring.sizeOf(vnode) / RING_POSITIONS;
  });
  return shares;
}

function computeImbalance(ring: Ring, rule: ReplicationRule): Imbalance {
  const sum = ring.nodes.reduce((total, { capacity }) => total + capacity, 0);
  const ownershipTargets = ring.nodes.map(({ capacity }) => capacity / sum);
  const replicaTargets = ring.nodes.map(() => 0);
  for (const { members, replicas } of groupByDataCentre(ring.nodes, { replicas: rule })) {
    const capacity = members.reduce((total, node) => total + ring.nodes[node]!.capacity, 0);
    for (const node of members) {
      replicaTargets[node] =
        (Math.min(replicas, members.length) * ring.nodes[node]!.capacity) / capacity;
    }
  }
  return {
    ownership: computeBalance(computeOwnedFractions(ring), ownershipTargets),
    replicas: computeBalance(computeReplicaFractions(ring, rule), replicaTargets),
  };
}

/** Compares actual with target loads. Both results are 1 if every target is 0. */
function computeBalance(shares: Float64Array, targets: readonly number[]): Balance {
  let heaviest = Number.NEGATIVE_INFINITY;
  let lightest = Number.POSITIVE_INFINITY;
  shares.forEach((share, node) => {
    if (targets[node]! === 0) return;
    heaviest = Math.max(heaviest, share / targets[node]!);
    lightest = Math.min(lightest, share / targets[node]!);
  });
  return heaviest < 0 ? { heaviest: 1, lightest: 1 } : { heaviest, lightest };
}
