// The slots (vnodes) of one data centre in ring order, while they are being assigned to nodes. Two
// slots less than `nodeWindow` apart should be on different nodes, and two slots less than
// `rackWindow` apart in different racks. A pair at distance d that violates this is a conflict, and
// costs window - d: the number of windows that contain both slots. The sum over all slots, which
// counts each pair twice, equals the violation count of riak_core (riak_core_claim_binring_alg).
//
// Invariants:
//  I1. counts[x] is the number of slots that node x holds. Unassigned slots are not counted.
//  I2. `previousOwners` holds the previous owner of each slot, if that node is still on the ring. A
//      slot has moved if its owner differs from that one.

import assert from "node:assert";

/** Marks a slot that has no node. */
export const NO_NODE = -1;

/** A conflict on one node costs this many rack conflicts, because one failure loses both copies. */
const NODE_WEIGHT = 16;

export interface CircleConstraints {
  /** The rack of each node, as a number. */
  readonly racks: Int32Array;
  /** The minimum and maximum number of slots per node, both inclusive. */
  readonly minCounts: Int32Array;
  readonly maxCounts: Int32Array;
  /** The index of each slot's previous owner, or NO_NODE. */
  readonly previousOwners: Int32Array;
  /** The number of consecutive slots that should be on different nodes, at least 1. */
  readonly nodeWindow: number;
  /** The number of consecutive slots that should be in different racks, at least 1. */
  readonly rackWindow: number;
}

/** The quality of a placement. Lower is better; `conflicts` is compared before `moves`. */
export interface CircleScore {
  /** The weighted number of conflicting pairs; 0 if no window contains a node or a rack twice. */
  readonly conflicts: number;
  readonly moves: number;
}

export class Circle {
  readonly constraints: CircleConstraints;
  readonly size: number;
  readonly owners: Int32Array;
  readonly counts: Int32Array;
  /** The maximum distance at which pairs of slots are compared. */
  readonly #reach: number;
  readonly #nodeReach: number;
  readonly #rackReach: number;
  readonly #racks: Int32Array;

  constructor(constraints: CircleConstraints, owners: Int32Array) {
    this.constraints = constraints;
    this.size = constraints.previousOwners.length;
    assert.equal(owners.length, this.size);
    this.owners = owners;
    this.counts = new Int32Array(constraints.racks.length);
    for (const owner of owners) if (owner !== NO_NODE) this.counts[owner] = this.counts[owner]! + 1;
    // A window longer than the circle would make a slot its own neighbour.
    this.#nodeReach = Math.min(constraints.nodeWindow, this.size);
    this.#rackReach = Math.min(constraints.rackWindow, this.size);
    this.#reach = Math.max(this.#nodeReach, this.#rackReach) - 1;
    this.#racks = constraints.racks;
  }

  /** Returns the weighted conflicts that the slot would have if `node` held it. */
  computeConflicts(slot: number, node: number): number {
    const { owners, size } = this;
    const racks = this.#racks;
    const rack = racks[node]!;
    const rackReach = this.#rackReach;
    const nodeReach = this.#nodeReach;
    let sum = 0;
    let before = slot;
    let after = slot;
    for (let distance = 1; distance <= this.#reach; distance++) {
      if (--before < 0) before += size;
      if (++after === size) after = 0;
      const left = owners[before]!;
      const right = owners[after]!;
      if (distance < rackReach) {
        if (left >= 0 && racks[left] === rack) sum += rackReach - distance;
        if (right >= 0 && racks[right] === rack) sum += rackReach - distance;
      }
      if (distance < nodeReach) {
        if (left === node) sum += NODE_WEIGHT * (nodeReach - distance);
        if (right === node) sum += NODE_WEIGHT * (nodeReach - distance);
      }
    }
    return sum;
  }

  /** Assigns the slot to a node and updates the counts (I1). */
  assign(slot: number, node: number): void {
    const old = this.owners[slot]!;
    if (old !== NO_NODE) this.counts[old] = this.counts[old]! - 1;
    if (node !== NO_NODE) this.counts[node] = this.counts[node]! + 1;
    this.owners[slot] = node;
  }

  /**
   * Returns 1 if `node` would take the slot from a previous owner that is still on the ring (I2).
   */
  computeMoveCost(slot: number, node: number): number {
    const previousOwner = this.constraints.previousOwners[slot]!;
    return previousOwner !== NO_NODE && previousOwner !== node ? 1 : 0;
  }

  computeScore(): CircleScore {
    let conflicts = 0;
    let moves = 0;
    for (let slot = 0; slot < this.size; slot++) {
      const owner = this.owners[slot]!;
      if (owner === NO_NODE) continue;
      conflicts += this.computeConflicts(slot, owner);
      moves += this.computeMoveCost(slot, owner);
    }
    return { conflicts: conflicts / 2, moves };
  }
}

export function isBetterScore(a: CircleScore, b: CircleScore): boolean {
  return a.conflicts === b.conflicts ? a.moves < b.moves : a.conflicts < b.conflicts;
}

// Returns a lower bound on the score of any placement. A search that reaches it can stop.
//
// Each slot is in `length` windows, so in any placement a node with `count` slots occurs in windows
// `count * length` times. It has the fewest conflicting pairs when these occurrences are spread
// evenly over the windows, because the sum is convex. Nodes and racks are considered separately, so
// the best placement may be worse than this bound.

export function computeScoreLowerBound(constraints: CircleConstraints): CircleScore {
  const { racks, minCounts, maxCounts, previousOwners, nodeWindow, rackWindow } = constraints;
  const sumByRack = (counts: Int32Array): Int32Array => {
    const sums = new Int32Array(racks.reduce((most, rack) => Math.max(most, rack), -1) + 1);
    racks.forEach((rack, node) => {
      sums[rack] = sums[rack]! + counts[node]!;
    });
    return sums;
  };
  const nodePairs = computeMinPairs(minCounts, maxCounts, previousOwners.length, nodeWindow);
  const rackPairs = computeMinPairs(
    sumByRack(minCounts),
    sumByRack(maxCounts),
    previousOwners.length,
    rackWindow,
  );
  return { conflicts: NODE_WEIGHT * nodePairs + rackPairs, moves: computeMinMoves(constraints) };
}

/** Returns the fewest conflicting pairs for any counts within the bounds that add up to `size`. */
function computeMinPairs(
  minCounts: Int32Array,
  maxCounts: Int32Array,
  size: number,
  window: number,
): number {
  const length = Math.min(window, size);
  const counts = minCounts.slice();
  const costs = counts.map((count) => countPairs(count, size, length));
  let remaining = size - counts.reduce((sum, count) => sum + count, 0);
  assert(
    remaining >= 0,
    "the nodes' minimum slot counts must not exceed the total number of slots",
  );
  // Costs are convex, so adding the cheapest slot first is optimal.
  for (; remaining > 0; remaining--) {
    let best = NO_NODE;
    let bestCost = Number.POSITIVE_INFINITY;
    for (let i = 0; i < counts.length; i++) {
      if (counts[i]! >= maxCounts[i]!) continue;
      const addedCost = countPairs(counts[i]! + 1, size, length) - costs[i]!;
      if (addedCost >= bestCost) continue;
      best = i;
      bestCost = addedCost;
    }
    assert(best !== NO_NODE, "the nodes' maximum slot counts must cover all slots");
    counts[best] = counts[best]! + 1;
    costs[best] = costs[best]! + bestCost;
  }
  return costs.reduce((sum, cost) => sum + cost, 0);
}

/**
 * Returns the fewest pairs, summed over all `size` windows, for a node or rack with `count` slots.
 */
function countPairs(count: number, size: number, length: number): number {
  const perWindow = Math.floor((count * length) / size);
  const remainder = count * length - perWindow * size;
  return (size * perWindow * (perWindow - 1)) / 2 + remainder * perWindow;
}

/** Returns how many slots must be taken from nodes that stay on the ring, to satisfy the counts. */
function computeMinMoves({ previousOwners, maxCounts, minCounts }: CircleConstraints): number {
  const held = new Int32Array(maxCounts.length);
  let free = 0;
  for (const previousOwner of previousOwners) {
    if (previousOwner === NO_NODE) free++;
    else held[previousOwner] = held[previousOwner]! + 1;
  }
  let tooMany = 0;
  let missing = 0;
  held.forEach((count, node) => {
    tooMany += Math.max(0, count - maxCounts[node]!);
    missing += Math.max(0, minCounts[node]! - count);
  });
  return Math.max(tooMany, missing - free);
}
