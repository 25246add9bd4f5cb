// A placement strategy with virtual nodes: each node has tokens in proportion to its capacity.
// Existing tokens never move, so only the range that a new token splits off changes owner.
//
//  1. The tokens of a removed node are deleted, or inherited by a new node with the same rack and
//     capacity. A node whose token count shrinks gives up the tokens that matter least for balance.
//  2. Data centres are planned separately, because the ring walk (preference-list.ts) considers the
//     tokens of one data centre at a time. New nodes get their tokens one after another,
//     alternating between racks (`addMissingTokens`).
//
// Because tokens never move, the balance drifts when nodes leave, or join one at a time. Planning
// takes up to seconds with thousands of tokens.

import assert from "node:assert";
import type { RandomStream } from "../runtime.ts";
import { type CircleConstraints, NO_NODE } from "./circle.ts";
import type { PlacementRules, RingNode } from "./nodes.ts";
import { placeSlots } from "./place-slots.ts";
import { RING_POSITIONS } from "./position.ts";
import type { Ring } from "./ring.ts";
import { RingError } from "./ring-error.ts";
import {
  type Centre,
  countWalkViolations,
  groupByDataCentre,
  type Placement,
  type RingStrategy,
} from "./strategy.ts";
import { TokenCircle, type TokenTargets } from "./token-circle.ts";

const TOKENS_MAX = 4096;

/**
 * @param tokensPerNode the token count of a node with the mean capacity in the first plan, 1 to
 *        4096; later plans keep the ratio of tokens to capacity
 * @throws RingError `RING_OPTIONS`
 */
export function randomTokens(tokensPerNode: number): RingStrategy {
  if (!Number.isInteger(tokensPerNode) || tokensPerNode < 1 || tokensPerNode > TOKENS_MAX) {
    const range = `an integer from 1 to ${TOKENS_MAX}`;
    const message = `tokens per node must be ${range}, got ${tokensPerNode}`;
    throw new RingError("RING_OPTIONS", message);
  }
  return {
    name: "random-tokens",
    place: (current, nodes, rules, random) => place(tokensPerNode, current, nodes, rules, random),
    violations: countWalkViolations,
  };
}

function place(
  tokensPerNode: number,
  current: Ring | undefined,
  nodes: readonly RingNode[],
  rules: PlacementRules,
  random: RandomStream,
): Placement {
  const before = findPredecessors(current, nodes);
  const held = listExistingTokens(current, before);
  const counts = computeTokenCounts(tokensPerNode, nodes, before, held);
  const taken = new Set<number>(held.flat());
  const placed: { token: number; node: number }[] = [];
  for (const centre of groupByDataCentre(nodes, rules)) {
    if (centre.members.length === 0) continue;
    const state: CentreTokens = { centre, nodes, counts, taken, ...listCentreTokens(centre, held) };
    const { tokens, owners } = addMissingTokens(
      removeExcessTokens(state),
      random.split(centre.name),
    );
    tokens.forEach((token, i) => {
      placed.push({ token, node: centre.members[owners[i]!]! });
    });
  }
  placed.sort((a, b) => a.token - b.token);
  return {
    tokens: Uint32Array.from(placed, ({ token }) => token),
    owners: Uint16Array.from(placed, ({ node }) => node),
  };
}

/**
 * Returns each node's entry in the current ring, or the node it replaces; undefined if it is new.
 */
function findPredecessors(
  current: Ring | undefined,
  nodes: readonly RingNode[],
): (RingNode | undefined)[] {
  const old = new Map(current?.nodes.map((node) => [node.id, node]));
  const staying = new Set(nodes.map(({ id }) => id));
  const removed = [...old.values()].filter(({ id }) => !staying.has(id));
  return nodes.map((node) => {
    if (old.has(node.id)) return old.get(node.id);
    const index = removed.findIndex(
      ({ dc, rack, capacity }) =>
        dc === node.dc && rack === node.rack && capacity === node.capacity,
    );
    return index < 0 ? undefined : removed.splice(index, 1)[0];
  });
}

/** Returns the tokens that each node of the plan already has. */
function listExistingTokens(
  current: Ring | undefined,
  before: readonly (RingNode | undefined)[],
): number[][] {
  const held: number[][] = before.map(() => []);
  const indexById = new Map(before.map((node, index) => [node?.id, index]));
  current?.owners.forEach((owner, vnode) => {
    const node = indexById.get(current.nodes[owner]!.id);
    if (node !== undefined) held[node]!.push(current.tokens[vnode]!);
  });
  return held;
}

/** Returns each node's token count, at least 1. It changes only if the node's capacity changes. */
function computeTokenCounts(
  tokensPerNode: number,
  nodes: readonly RingNode[],
  before: readonly (RingNode | undefined)[],
  held: readonly (readonly number[])[],
): number[] {
  const keptCapacity = before.reduce((sum, node) => sum + (node?.capacity ?? 0), 0);
  const keptTokens = held.flat().length;
  const meanCapacity = nodes.reduce((sum, { capacity }) => sum + capacity, 0) / nodes.length;
  const tokensPerCapacity =
    keptTokens > 0 ? keptTokens / keptCapacity : tokensPerNode / meanCapacity;
  return nodes.map(({ capacity }, node) => {
    if (before[node]?.capacity === capacity) return held[node]!.length;
    return Math.max(1, Math.round(capacity * tokensPerCapacity));
  });
}

/** Returns a data centre's tokens in ascending order, with owners as indices into its members. */
function listCentreTokens(centre: Centre, held: readonly (readonly number[])[]) {
  const pairs = centre.members
    .flatMap((node, member) => held[node]!.map((token) => ({ token, member })))
    .sort((a, b) => a.token - b.token);
  return { tokens: pairs.map(({ token }) => token), owners: pairs.map(({ member }) => member) };
}

// The code below places the new tokens of a data centre, following Cassandra's replication-aware
// allocator (CASSANDRA-7032). It minimises the sum over all nodes of (load - target)^2 / target,
// where the load includes copies.
//
//  1. The first tokens of a data centre are evenly spaced from a random start, and assigned to
//     nodes in the same way as equal partitions (place-slots.ts).
//  2. If a node is the first in a rack that every walk must visit, its tokens are evenly spaced
//     too, because it holds a copy of everything wherever its tokens are.
//  3. Any other token is placed where it improves the balance most. While a node is still missing
//     tokens, it aims for a proportional part of its target load; otherwise its first few tokens
//     would take all of that load. An owned range counts slightly more than a copy. Otherwise the
//     search could get stuck at wide ranges, where a single split does not change the owner's
//     copies.
//  4. New tokens are moved between their neighbours to improve the balance, one at a time and in
//     several sweeps: first the tokens of each new node, and finally all new tokens.

/** The weight of an owned range relative to a copy, in step 3. */
const FIRST_WEIGHT = 1.2;
const SWEEPS = 16;
/** Moving a token leaves each range at least 1/16 of the mean width. */
const MIN_WIDTH_DIVISOR = 16;

interface CentreTokens {
  readonly centre: Centre;
  readonly nodes: readonly RingNode[];
  /** The number of tokens that each node should have. */
  readonly counts: readonly number[];
  /** The tokens of all data centres, which must be distinct. New tokens are added to this set. */
  readonly taken: Set<number>;
  /** The tokens in ascending order, with their owners as indices into the data centre's members. */
  readonly tokens: readonly number[];
  readonly owners: readonly number[];
}

/** Removes tokens from nodes that have too many. */
function removeExcessTokens(state: CentreTokens): CentreTokens {
  const held = countTokensByMember(state);
  const targets = computeTargets(state.centre, state.nodes, new Set(state.owners), 1);
  const circle = new TokenCircle(targets, state.tokens, state.owners);
  held.forEach((count, member) => {
    for (let excess = count - getTargetCount(state, member); excess > 0; excess--) {
      let best = -1;
      let bestGain = Number.NEGATIVE_INFINITY;
      circle.owners.forEach((owner, i) => {
        if (owner !== member) return;
        const gain = circle.computeRemovalGain(i);
        if (gain > bestGain) {
          best = i;
          bestGain = gain;
        }
      });
      state.taken.delete(circle.tokens[best]!);
      circle.remove(best);
    }
  });
  return { ...state, tokens: circle.tokens, owners: circle.owners };
}

/** Adds tokens to nodes that have too few. */
function addMissingTokens(state: CentreTokens, random: RandomStream): CentreTokens {
  const fixed = new Set(state.tokens);
  const held = countTokensByMember(state);
  let next = fixed.size === 0 ? placeFirstTokens(state, random) : state;
  for (const member of fixed.size === 0 ? [] : interleaveByRack(state.centre)) {
    const missing = getTargetCount(state, member) - held[member]!;
    if (missing > 0) next = addTokens(next, member, missing, random);
  }
  if (next.tokens.length === fixed.size) return next;
  return slideTokens(next, (token) => !fixed.has(token));
}

/** Step 1 of placing new tokens. */
function placeFirstTokens(state: CentreTokens, random: RandomStream): CentreTokens {
  const { centre, taken } = state;
  const counts = Int32Array.from(centre.members, (_, member) => getTargetCount(state, member));
  const size = counts.reduce((sum, count) => sum + count, 0);
  const tokens = spaceEvenly(size, taken, random).sort((a, b) => a - b);
  const constraints: CircleConstraints = {
    racks: centre.racks,
    minCounts: counts,
    maxCounts: counts,
    previousOwners: new Int32Array(size).fill(NO_NODE),
    nodeWindow: centre.nodesApart,
    rackWindow: centre.racksApart,
  };
  return {
    ...state,
    tokens,
    owners: [...placeSlots(constraints, random, centre.isFullyReplicated)],
  };
}

/** Steps 2 to 4 of placing new tokens, for one node. */
function addTokens(
  state: CentreTokens,
  member: number,
  missing: number,
  random: RandomStream,
): CentreTokens {
  const { centre, nodes, taken, tokens, owners } = state;
  const present = new Set(owners);
  const racksBefore = new Set(Array.from(present, (owner) => centre.racks[owner]!));
  const targets = computeTargets(centre, nodes, present.add(member), FIRST_WEIGHT);
  if (!racksBefore.has(centre.racks[member]!) && racksBefore.size < targets.requiredRacks) {
    const all = [
      ...tokens.map((token, i) => ({ token, owner: owners[i]! })),
      ...spaceEvenly(missing, taken, random).map((token) => ({ token, owner: member })),
    ].sort((a, b) => a.token - b.token);
    const combined = {
      tokens: all.map(({ token }) => token),
      owners: all.map(({ owner }) => owner),
    };
    return { ...state, ...combined };
  }
  const circle = new TokenCircle(targets, tokens, owners);
  splitBestRanges(circle, member, missing, taken);
  const before = new Set(tokens);
  const grown = { ...state, tokens: circle.tokens, owners: circle.owners };
  return slideTokens(grown, (token) => !before.has(token));
}

/**
 * Returns all members in this order: the first of each rack, then the second of each, and so on.
 */
function interleaveByRack({ members, racks, rackCount }: Centre): number[] {
  const seen = new Int32Array(rackCount);
  return members
    .map((_, member) => ({ member, rankInRack: seen[racks[member]!]!++ }))
    .sort((a, b) => a.rankInRack - b.rankInRack || a.member - b.member)
    .map(({ member }) => member);
}

function getTargetCount({ centre, counts }: CentreTokens, member: number): number {
  return counts[centre.members[member]!]!;
}

function countTokensByMember({ centre, owners }: CentreTokens): Int32Array {
  const held = new Int32Array(centre.members.length);
  for (const owner of owners) held[owner]!++;
  return held;
}

/** Returns unused tokens, evenly spaced from a random start, and adds them to `taken`. */
function spaceEvenly(count: number, taken: Set<number>, random: RandomStream): number[] {
  const start = random.nextBelow(RING_POSITIONS);
  return Array.from({ length: count }, (_, i) => {
    let token = (start + Math.floor((i * RING_POSITIONS) / count)) % RING_POSITIONS;
    while (taken.has(token)) token = (token + 1) % RING_POSITIONS;
    taken.add(token);
    return token;
  });
}

/** Step 3 of placing new tokens. */
function splitBestRanges(
  circle: TokenCircle,
  node: number,
  count: number,
  taken: Set<number>,
): void {
  const before = circle.owners.filter((owner) => owner === node).length;
  const widthMin = computeMinWidth(circle);
  for (let placed = 1; placed <= count; placed++) {
    circle.setGoal(node, (before + placed) / (before + count));
    let best = -1;
    let bestToken = 0;
    let bestGain = Number.NEGATIVE_INFINITY;
    for (let i = 0; i < circle.tokens.length; i++) {
      const cut = circle.findBestCut(i, node, widthMin);
      if (cut === undefined || cut.gain <= bestGain || taken.has(cut.token)) continue;
      best = i;
      bestToken = cut.token;
      bestGain = cut.gain;
    }
    assert(best >= 0, "at least one token range must be wide enough to split");
    circle.insert(best, bestToken, node);
    taken.add(bestToken);
  }
}

/** Step 4 of placing new tokens, for those that `maySlide` selects. */
function slideTokens(state: CentreTokens, maySlide: (token: number) => boolean): CentreTokens {
  const { centre, nodes, taken, tokens, owners } = state;
  const circle = new TokenCircle(computeTargets(centre, nodes, new Set(owners), 1), tokens, owners);
  const sliding = [...tokens.keys()].filter((i) => maySlide(tokens[i]!));
  const widthMin = computeMinWidth(circle);
  for (let sweep = 0; sweep < SWEEPS; sweep++) {
    for (const i of sliding) {
      const token = circle.findBestPosition(i, widthMin);
      if (taken.has(token)) continue;
      taken.delete(circle.tokens[i]!);
      taken.add(token);
      circle.slide(i, token);
    }
  }
  return { ...state, tokens: circle.tokens, owners: circle.owners };
}

/** Returns the minimum width that a range should keep after a split, in positions. */
function computeMinWidth(circle: TokenCircle): number {
  return Math.ceil(RING_POSITIONS / circle.tokens.length / MIN_WIDTH_DIVISOR);
}

// The code below computes the target load of each node in a data centre.

/** The target load of a node that should hold nothing. Not 0, because the balance divides by it. */
const MIN_TARGET_LOAD = 1e-9;

/**
 * Returns the target loads of the `present` members (indices into the data centre's members). If
 * there are no more members than replicas, every member holds everything, so the owned ranges are
 * balanced instead.
 *
 * @param firstWeight the weight of the first node of a walk; the other nodes have weight 1
 */
function computeTargets(
  centre: Centre,
  nodes: readonly RingNode[],
  present: ReadonlySet<number>,
  firstWeight: number,
): TokenTargets {
  const replicas = present.size > centre.replicas ? Math.max(1, centre.replicas) : 1;
  const weights = centre.members.map((node, member) =>
    present.has(member) ? nodes[node]!.capacity : 0,
  );
  const rackWeights = new Array<number>(centre.rackCount).fill(0);
  weights.forEach((weight, member) => {
    rackWeights[centre.racks[member]!]! += weight;
  });
  const racksPresent = rackWeights.filter((weight) => weight > 0).length;
  let targetLoads = divideCapped(weights, replicas);
  if (racksPresent >= replicas) {
    // A walk selects no rack twice, so a rack's target is at most one copy of everything.
    const rackTargets = divideCapped(rackWeights, replicas);
    targetLoads = weights.map((weight, member) => {
      const rack = centre.racks[member]!;
      return weight === 0 ? 0 : (rackTargets[rack]! * weight) / rackWeights[rack]!;
    });
  }
  // The loads add up to `replicas` copies, one of which has the weight `firstWeight`.
  const meanWeight = (replicas - 1 + firstWeight) / replicas;
  return {
    racks: centre.racks,
    replicas,
    requiredRacks: Math.min(replicas, racksPresent),
    firstWeight,
    targetLoads: Float64Array.from(targetLoads, (share) =>
      Math.max(MIN_TARGET_LOAD, share * meanWeight),
    ),
  };
}

/**
 * Divides `total` in proportion to the weights, caps each part at 1, and redistributes the excess.
 */
function divideCapped(weights: readonly number[], total: number): number[] {
  const parts = weights.map(() => 0);
  const uncapped = new Set([...weights.keys()].filter((i) => weights[i]! > 0));
  let remaining = total;
  for (;;) {
    const sum = [...uncapped].reduce((s, i) => s + weights[i]!, 0);
    const capped = [...uncapped].filter((i) => (weights[i]! / sum) * remaining > 1);
    if (capped.length === 0) {
      for (const i of uncapped) parts[i] = (weights[i]! / sum) * remaining;
      return parts;
    }
    for (const i of capped) {
      parts[i] = 1;
      uncapped.delete(i);
    }
    remaining -= capped.length;
  }
}
