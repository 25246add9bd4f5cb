// A placement strategy with equal-sized partitions whose number is fixed for the life of the ring,
// as in Riak and in strategy 3 of Dynamo (section 6.2). Any `replicas` consecutive partitions
// should be on different nodes and in different racks, so that the ring walk (preference-list.ts)
// skips none of them and the load stays even.
//
//  1. Each node gets partitions in proportion to its capacity, rounded down or up.
//  2. So does each data centre. Its partitions, called slots here, are spread evenly over the ring.
//  3. The slots of each data centre form their own circle, which is planned separately
//     (place-slots.ts), because the walk takes a data centre's replicas only from its own slots.

import type { RandomStream } from "../runtime.ts";
import { type CircleShape, NOBODY } from "./circle.ts";
import { placeSlots } from "./place-slots.ts";
import {
  type PlacementRules,
  RING_POSITIONS,
  type Ring,
  RingError,
  type RingNode,
} from "./ring.ts";
import {
  type Centre,
  centresOf,
  type Placement,
  type RingStrategy,
  windowViolations,
} from "./strategy.ts";

/** The maximum number of partitions in a ring. */
export const PARTITIONS_MAX = 2 ** 16;

/**
 * @param partitions a power of two, 1 to 65,536, and at least one per node
 * @throws RingError `RING_OPTIONS`
 */
export function fixedPartitions(partitions: number): RingStrategy {
  const isPower = Number.isInteger(partitions) && Number.isInteger(Math.log2(partitions));
  if (!isPower || partitions < 1 || partitions > PARTITIONS_MAX) {
    const range = `a power of two from 1 to ${PARTITIONS_MAX}`;
    throw new RingError("RING_OPTIONS", `partitions must be ${range}, got ${partitions}`);
  }
  return {
    name: "fixed-partitions",
    place: (current, nodes, rules, random) => place(partitions, current, nodes, rules, random),
    violations: windowViolations,
  };
}

function place(
  partitions: number,
  current: Ring | undefined,
  nodes: readonly RingNode[],
  rules: PlacementRules,
  random: RandomStream,
): Placement {
  if (nodes.length > partitions) {
    const message =
      `${partitions} partitions are too few for ${nodes.length} nodes; ` +
      "each node requires at least one partition";
    throw new RingError("RING_OPTIONS", message);
  }
  if (current !== undefined && current.tokens.length !== partitions) {
    const message =
      `the ring has ${current.tokens.length} partitions, not ${partitions}, and that number ` +
      "cannot change; plan with the existing number, or copy the data into a new cluster";
    throw new RingError("RING_OPTIONS", message);
  }
  const weights = nodes.map(({ capacity }) => capacity);
  const quotas = quotasOf(weights, partitions);
  const homes = homesOf(current, nodes, partitions);
  const centres = centresOf(nodes, rules).filter(({ members }) => members.length > 0);
  const slots = centreSlots(centres, weights, homes, quotas);
  const owners = new Uint16Array(partitions);
  centres.forEach((centre, index) => {
    const shape = shapeOf(centre, slots[index]!, homes, quotas);
    if (shape.homes.length === 0) return;
    const placed = placeSlots(shape, random.split(centre.name), centre.holdAll);
    placed.forEach((member, i) => {
      owners[slots[index]![i]!] = centre.members[member]!;
    });
  });
  const width = RING_POSITIONS / partitions;
  return { tokens: Uint32Array.from(owners, (_, slot) => (slot + 1) * width - 1), owners };
}

/**
 * Returns each slot's previous owner as an index into `nodes`, or NO_NODE if it has been removed.
 */
function homesOf(
  current: Ring | undefined,
  nodes: readonly RingNode[],
  partitions: number,
): Int32Array {
  if (current === undefined) return new Int32Array(partitions).fill(NOBODY);
  const indexOf = new Map(nodes.map(({ id }, index) => [id, index]));
  return Int32Array.from(current.owners, (owner) => {
    return indexOf.get(current.nodes[owner]!.id) ?? NOBODY;
  });
}

/** Returns the slots of each data centre, in ascending order (step 2). */
function centreSlots(
  centres: readonly Centre[],
  weights: readonly number[],
  homes: Int32Array,
  quotas: Quotas,
): number[][] {
  const centreOf = new Int32Array(weights.length);
  const rackOf = new Int32Array(weights.length);
  centres.forEach(({ members, racks }, index) => {
    members.forEach((node, member) => {
      centreOf[node] = index;
      rackOf[node] = racks[member]!;
    });
  });
  const racksApart = Int32Array.from(centres, (centre) => centre.racksApart);
  const now = new Int32Array(centres.length);
  for (const home of homes) if (home !== NOBODY) now[centreOf[home]!]!++;
  const sums = centres.map(({ members }) => members.reduce((sum, x) => sum + weights[x]!, 0));
  const targets = nearestCounts(quotasOf(sums, homes.length), now, homes.length);
  const slots: number[][] = centres.map(() => []);
  slotCentres({ homes, centreOf, rackOf, racksApart, quotas }, targets).forEach((centre, slot) => {
    slots[centre]!.push(slot);
  });
  return slots;
}

/** Returns the constraints for step 3, with nodes numbered within their data centre. */
function shapeOf(
  centre: Centre,
  slots: readonly number[],
  homes: Int32Array,
  { lows, highs }: Quotas,
): CircleShape {
  const memberOf = new Map(centre.members.map((node, member) => [node, member]));
  return {
    racks: centre.racks,
    lows: Int32Array.from(centre.members, (node) => lows[node]!),
    highs: Int32Array.from(centre.members, (node) => highs[node]!),
    homes: Int32Array.from(slots, (slot) => memberOf.get(homes[slot]!) ?? NOBODY),
    nodeWindow: centre.nodesApart,
    rackWindow: centre.racksApart,
  };
}

// The code below assigns the slots to data centres. The ring walk considers the slots of one data
// centre at a time, so each data centre's slots should be spread evenly.
//
//  1. For a new ring, each slot goes to the data centre that is furthest below its share.
//  2. Otherwise each data centre that needs more slots takes them one by one: first free slots,
//     then slots of nodes that must give some up, then slots of nodes that can spare one. It avoids
//     slots whose removal would bring two slots of one rack too close together in the other data
//     centre, and prefers the slots that are furthest from its own.

const FREE = -1;

interface SlotState {
  /** The previous owner of each slot, or FREE. */
  readonly homes: Int32Array;
  /** The data centre of each node. */
  readonly centreOf: Int32Array;
  /** The rack of each node, numbered within its data centre. */
  readonly rackOf: Int32Array;
  /** The number of consecutive slots of each centre that should be in different racks. */
  readonly racksApart: Int32Array;
  readonly quotas: Quotas;
}

/** Assigns a data centre to each slot, so that each gets its number of slots in `targets`. */
function slotCentres(state: SlotState, targets: Int32Array): Int32Array {
  const { homes, centreOf } = state;
  if (homes.every((home) => home === FREE)) return dealCentres(homes.length, targets);
  const centres = homes.map((home) => (home === FREE ? FREE : centreOf[home]!));
  const counts = new Int32Array(targets.length);
  for (const centre of centres) if (centre !== FREE) counts[centre]!++;
  const held = new Int32Array(centreOf.length);
  for (const home of homes) if (home !== FREE) held[home]!++;
  for (let centre = 0; centre < targets.length; centre++) {
    while (counts[centre]! < targets[centre]!) {
      const slot = bestSlot(state, centres, centre, { counts, held, targets });
      const loser = centres[slot]!;
      if (loser !== FREE) {
        counts[loser]!--;
        held[homes[slot]!]!--;
      }
      centres[slot] = centre;
      counts[centre]!++;
    }
  }
  return centres;
}

/** Assigns the slots of a new ring to data centres (step 1 above). */
function dealCentres(size: number, targets: Int32Array): Int32Array {
  const centres = new Int32Array(size);
  const given = new Int32Array(targets.length);
  for (let slot = 0; slot < size; slot++) {
    let best = 0;
    let bestLag = Number.NEGATIVE_INFINITY;
    for (let centre = 0; centre < targets.length; centre++) {
      const lag = ((slot + 1) * targets[centre]!) / size - given[centre]!;
      if (given[centre]! < targets[centre]! && lag > bestLag) {
        best = centre;
        bestLag = lag;
      }
    }
    given[best]!++;
    centres[slot] = best;
  }
  return centres;
}

interface Tally {
  readonly counts: Int32Array;
  readonly held: Int32Array;
  readonly targets: Int32Array;
}

/** Finds the best slot for a data centre to take (step 2 above). */
function bestSlot(
  state: SlotState,
  centres: Int32Array,
  centre: number,
  { counts, held, targets }: Tally,
): number {
  const { homes, quotas } = state;
  const size = homes.length;
  const distances = distancesTo(centres, centre);
  const gives = targets.map((target, other) => (counts[other]! > target ? 1 : 0));
  const closing = closingCosts(state, centres, gives);
  let best = 0;
  let bestScore = Number.NEGATIVE_INFINITY;
  for (let slot = 0; slot < size; slot++) {
    const loser = centres[slot]!;
    if (loser === centre) continue;
    let rank = 3;
    if (loser !== FREE) {
      if (counts[loser]! <= targets[loser]!) continue;
      const spare = held[homes[slot]!]! - quotas.lows[homes[slot]!]!;
      rank = Math.min(2, spare) - closing[slot]!;
    }
    const score = rank * size + distances[slot]!;
    if (score > bestScore) {
      best = slot;
      bestScore = score;
    }
  }
  return best;
}

/** Returns, for each slot, how many same-rack pairs its removal would bring too close together. */
function closingCosts(
  { homes, rackOf, racksApart }: SlotState,
  centres: Int32Array,
  gives: Int32Array,
): Int32Array {
  const closing = new Int32Array(homes.length);
  gives.forEach((giving, centre) => {
    if (giving === 0) return;
    const slots = [...centres.keys()].filter((slot) => centres[slot] === centre);
    const racks = slots.map((slot) => (homes[slot]! === FREE ? FREE : rackOf[homes[slot]!]!));
    const window = racksApart[centre]!;
    for (let i = 0; i < slots.length; i++) {
      for (let back = 1; back < window; back++) {
        const left = racks[(i - back + slots.length) % slots.length]!;
        const right = racks[(i + window - back) % slots.length]!;
        if (left === right && left !== FREE) closing[slots[i]!]!++;
      }
    }
  });
  return closing;
}

/** Returns the distance from each slot to the data centre's nearest slot, in either direction. */
function distancesTo(centres: Int32Array, centre: number): Int32Array {
  const size = centres.length;
  const distances = new Int32Array(size).fill(size - 1);
  for (const direction of [1, -1]) {
    let distance = size - 1;
    // Go around twice, because the first slots may be nearest to slots at the end of the ring.
    for (let step = 0; step < 2 * size; step++) {
      const slot = direction === 1 ? step % size : size - 1 - (step % size);
      distance = centres[slot] === centre ? 0 : Math.min(size - 1, distance + 1);
      distances[slot] = Math.min(distances[slot]!, distance);
    }
  }
  return distances;
}

// The code below divides a number of equal items in proportion to weights.

/** Quotas this close to an integer are rounded to it, since weights are sums of fractions. */
const ROUNDING = 1e-9;

interface Quotas {
  readonly lows: Int32Array;
  /** Each entry is at most one above its entry in `minCounts`. */
  readonly highs: Int32Array;
}

/** Returns each weight's exact share of `total`, rounded down and rounded up. */
function quotasOf(weights: readonly number[], total: number): Quotas {
  const sum = weights.reduce((a, b) => a + b, 0);
  const quotas = weights.map((weight) => (weight / sum) * total);
  return {
    lows: Int32Array.from(quotas, (quota) => Math.floor(quota + ROUNDING)),
    highs: Int32Array.from(quotas, (quota) => Math.ceil(quota - ROUNDING)),
  };
}

/**
 * Returns counts within their quotas that add up to `total` and are as close as possible to the
 * current counts. In a tie, earlier entries get more.
 */
function nearestCounts({ lows, highs }: Quotas, now: Int32Array, total: number): Int32Array {
  const counts = lows.slice();
  let left = total - lows.reduce((a, b) => a + b, 0);
  const wanting = [...counts.keys()].sort((a, b) => now[b]! - lows[b]! - (now[a]! - lows[a]!));
  for (const i of wanting) {
    if (left === 0) break;
    if (lows[i]! === highs[i]!) continue;
    counts[i] = counts[i]! + 1;
    left--;
  }
  return counts;
}
