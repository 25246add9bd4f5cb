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
export const NOBODY = -1;

/** A conflict on one node costs this many rack conflicts, because one failure loses both copies. */
const NODE_WEIGHT = 16;

export interface CircleShape {
  /** The rack of each node, as a number. */
  readonly racks: Int32Array;
  /** The minimum and maximum number of slots per node, both inclusive. */
  readonly lows: Int32Array;
  readonly highs: Int32Array;
  /** The index of each slot's previous owner, or NO_NODE. */
  readonly homes: Int32Array;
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
  readonly shape: CircleShape;
  readonly size: number;
  readonly owners: Int32Array;
  readonly counts: Int32Array;
  /** The maximum distance at which pairs of slots are compared. */
  readonly #reach: number;
  readonly #nodeReach: number;
  readonly #rackReach: number;
  readonly #racks: Int32Array;

  constructor(shape: CircleShape, owners: Int32Array) {
    this.shape = shape;
    this.size = shape.homes.length;
    assert.equal(owners.length, this.size);
    this.owners = owners;
    this.counts = new Int32Array(shape.racks.length);
    for (const owner of owners) if (owner !== NOBODY) this.counts[owner] = this.counts[owner]! + 1;
    // A window longer than the circle would make a slot its own neighbour.
    this.#nodeReach = Math.min(shape.nodeWindow, this.size);
    this.#rackReach = Math.min(shape.rackWindow, this.size);
    this.#reach = Math.max(this.#nodeReach, this.#rackReach) - 1;
    this.#racks = shape.racks;
  }

  /** Returns the weighted conflicts that the slot would have if `node` held it. */
  conflictAt(slot: number, node: number): number {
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
    if (old !== NOBODY) this.counts[old] = this.counts[old]! - 1;
    if (node !== NOBODY) this.counts[node] = this.counts[node]! + 1;
    this.owners[slot] = node;
  }

  /**
   * Returns 1 if `node` would take the slot from a previous owner that is still on the ring (I2).
   */
  moveCost(slot: number, node: number): number {
    const home = this.shape.homes[slot]!;
    return home !== NOBODY && home !== node ? 1 : 0;
  }

  score(): CircleScore {
    let conflicts = 0;
    let moves = 0;
    for (let slot = 0; slot < this.size; slot++) {
      const owner = this.owners[slot]!;
      if (owner === NOBODY) continue;
      conflicts += this.conflictAt(slot, owner);
      moves += this.moveCost(slot, owner);
    }
    return { conflicts: conflicts / 2, moves };
  }
}

export function isBetter(a: CircleScore, b: CircleScore): boolean {
  return a.conflicts === b.conflicts ? a.moves < b.moves : a.conflicts < b.conflicts;
}

// Returns a lower bound on the score of any placement. A search that reaches it can stop.
//
// Each slot is in `length` windows, so in any placement a node with `count` slots occurs in windows
// `count * length` times. It has the fewest conflicting pairs when these occurrences are spread
// evenly over the windows, because the sum is convex. Nodes and racks are considered separately, so
// the best placement may be worse than this bound.

export function scoreFloor(shape: CircleShape): CircleScore {
  const { racks, lows, highs, homes, nodeWindow, rackWindow } = shape;
  const byRack = (counts: Int32Array): Int32Array => {
    const sums = new Int32Array(racks.reduce((most, rack) => Math.max(most, rack), -1) + 1);
    racks.forEach((rack, node) => {
      sums[rack] = sums[rack]! + counts[node]!;
    });
    return sums;
  };
  const ofNodes = fewestPairs(lows, highs, homes.length, nodeWindow);
  const ofRacks = fewestPairs(byRack(lows), byRack(highs), homes.length, rackWindow);
  return { conflicts: NODE_WEIGHT * ofNodes + ofRacks, moves: fewestMoves(shape) };
}

/** Returns the fewest conflicting pairs for any counts within the bounds that add up to `size`. */
function fewestPairs(lows: Int32Array, highs: Int32Array, size: number, window: number): number {
  const length = Math.min(window, size);
  const counts = lows.slice();
  const costs = counts.map((count) => pairsOf(count, size, length));
  let left = size - counts.reduce((sum, count) => sum + count, 0);
  assert(left >= 0, "the minimum counts must not exceed the number of slots");
  // Costs are convex, so adding the cheapest slot first is optimal.
  for (; left > 0; left--) {
    let best = NOBODY;
    let least = Number.POSITIVE_INFINITY;
    for (let i = 0; i < counts.length; i++) {
      if (counts[i]! >= highs[i]!) continue;
      const more = pairsOf(counts[i]! + 1, size, length) - costs[i]!;
      if (more >= least) continue;
      best = i;
      least = more;
    }
    assert(best !== NOBODY, "the maximum counts must cover all slots");
    counts[best] = counts[best]! + 1;
    costs[best] = costs[best]! + least;
  }
  return costs.reduce((sum, cost) => sum + cost, 0);
}

/**
 * Returns the fewest pairs, summed over all `size` windows, for a node or rack with `count` slots.
 */
function pairsOf(count: number, size: number, length: number): number {
  const each = Math.floor((count * length) / size);
  const more = count * length - each * size;
  return (size * each * (each - 1)) / 2 + more * each;
}

/** Returns how many slots must be taken from nodes that stay on the ring, to satisfy the counts. */
function fewestMoves({ homes, highs, lows }: CircleShape): number {
  const held = new Int32Array(highs.length);
  let free = 0;
  for (const home of homes) {
    if (home === NOBODY) free++;
    else held[home] = held[home]! + 1;
  }
  let tooMany = 0;
  let missing = 0;
  held.forEach((count, node) => {
    tooMany += Math.max(0, count - highs[node]!);
    missing += Math.max(0, lows[node]! - count);
  });
  return Math.max(tooMany, missing - free);
}
