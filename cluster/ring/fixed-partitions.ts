// A placement strategy with equal-sized partitions whose number is fixed for the life of the ring,
// as in Riak and in strategy 3 of Dynamo (section 6.2). Any `replicas` consecutive partitions
// should be on different nodes and in different racks, so that the ring walk (preference-list.ts)
// skips none of them and the load stays even.
//
//  1. Each node gets partitions in proportion to its capacity, rounded down or up.
//  2. So does each data centre. Its partitions, called slots here, are spread evenly over the ring.
//  3. The slots of each data centre form their own circle, which is planned separately
//     (place-slots.ts), because the walk takes a data centre's replicas only from its own slots.
//
// Shares are exact to one partition, which is within 5 % with 20 or more partitions per node. A
// joining node may move more than its share, to keep racks apart. With as many racks as replicas,
// some violations remain unless the number of partitions is a multiple of the racks. Equal
// partitions suit handoff, repair and scans, which all work partition by partition.
//
// Planning takes milliseconds, but a second or two with thousands of partitions, or with few nodes
// whose racks do not divide the partitions. The node that plans does not respond meanwhile.

import type { RandomStream } from "../runtime.ts";
import { type CircleConstraints, NO_NODE } from "./circle.ts";
import type { PlacementRules, RingNode } from "./nodes.ts";
import { distributeByQuota, placeSlots } from "./place-slots.ts";
import { RING_POSITIONS } from "./position.ts";
import type { Ring } from "./ring.ts";
import { RingError } from "./ring-error.ts";
import {
  type Centre,
  countWindowViolations,
  groupByDataCentre,
  type Placement,
  type RingStrategy,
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
    violations: countWindowViolations,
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
  const quotas = computeQuotas(weights, partitions);
  const previousOwners = findPreviousOwners(current, nodes, partitions);
  const centres = groupByDataCentre(nodes, rules).filter(({ members }) => members.length > 0);
  const slots = assignCentreSlots(centres, weights, previousOwners, quotas);
  const owners = new Uint16Array(partitions);
  centres.forEach((centre, index) => {
    const constraints = createConstraints(centre, slots[index]!, previousOwners, quotas);
    if (constraints.previousOwners.length === 0) return;
    const placed = placeSlots(constraints, random.split(centre.name), centre.isFullyReplicated);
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
function findPreviousOwners(
  current: Ring | undefined,
  nodes: readonly RingNode[],
  partitions: number,
): Int32Array {
  if (current === undefined) return new Int32Array(partitions).fill(NO_NODE);
  const indexById = new Map(nodes.map(({ id }, index) => [id, index]));
  return Int32Array.from(current.owners, (owner) => {
    return indexById.get(current.nodes[owner]!.id) ?? NO_NODE;
  });
}

/** Returns the slots of each data centre, in ascending order (step 2). */
function assignCentreSlots(
  centres: readonly Centre[],
  weights: readonly number[],
  previousOwners: Int32Array,
  quotas: Quotas,
): number[][] {
  const centreByNode = new Int32Array(weights.length);
  const rackByNode = new Int32Array(weights.length);
  centres.forEach(({ members, racks }, index) => {
    members.forEach((node, member) => {
      centreByNode[node] = index;
      rackByNode[node] = racks[member]!;
    });
  });
  const racksApart = Int32Array.from(centres, (centre) => centre.racksApart);
  const currentCounts = new Int32Array(centres.length);
  for (const previousOwner of previousOwners)
    if (previousOwner !== NO_NODE) currentCounts[centreByNode[previousOwner]!]!++;
  const sums = centres.map(({ members }) => members.reduce((sum, x) => sum + weights[x]!, 0));
  const targets = computeNearestCounts(
    computeQuotas(sums, previousOwners.length),
    currentCounts,
    previousOwners.length,
  );
  const slots: number[][] = centres.map(() => []);
  chooseCentres({ previousOwners, centreByNode, rackByNode, racksApart, quotas }, targets).forEach(
    (centre, slot) => {
      slots[centre]!.push(slot);
    },
  );
  return slots;
}

/** Returns the constraints for step 3, with nodes numbered within their data centre. */
function createConstraints(
  centre: Centre,
  slots: readonly number[],
  previousOwners: Int32Array,
  { minCounts, maxCounts }: Quotas,
): CircleConstraints {
  const memberByNode = new Map(centre.members.map((node, member) => [node, member]));
  return {
    racks: centre.racks,
    minCounts: Int32Array.from(centre.members, (node) => minCounts[node]!),
    maxCounts: Int32Array.from(centre.members, (node) => maxCounts[node]!),
    previousOwners: Int32Array.from(
      slots,
      (slot) => memberByNode.get(previousOwners[slot]!) ?? NO_NODE,
    ),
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
  readonly previousOwners: Int32Array;
  /** The data centre of each node. */
  readonly centreByNode: Int32Array;
  /** The rack of each node, numbered within its data centre. */
  readonly rackByNode: Int32Array;
  /** The number of consecutive slots of each centre that should be in different racks. */
  readonly racksApart: Int32Array;
  readonly quotas: Quotas;
}

/** Assigns a data centre to each slot, so that each gets its number of slots in `targets`. */
function chooseCentres(state: SlotState, targets: Int32Array): Int32Array {
  const { previousOwners, centreByNode } = state;
  if (previousOwners.every((previousOwner) => previousOwner === FREE))
    return interleaveCentres(previousOwners.length, targets);
  const centres = previousOwners.map((previousOwner) =>
    previousOwner === FREE ? FREE : centreByNode[previousOwner]!,
  );
  const counts = new Int32Array(targets.length);
  for (const centre of centres) if (centre !== FREE) counts[centre]!++;
  const held = new Int32Array(centreByNode.length);
  for (const previousOwner of previousOwners) if (previousOwner !== FREE) held[previousOwner]!++;
  for (let centre = 0; centre < targets.length; centre++) {
    while (counts[centre]! < targets[centre]!) {
      const slot = findBestSlot(state, centres, centre, { counts, held, targets });
      const donor = centres[slot]!;
      if (donor !== FREE) {
        counts[donor]!--;
        held[previousOwners[slot]!]!--;
      }
      centres[slot] = centre;
      counts[centre]!++;
    }
  }
  return centres;
}

/** Assigns the slots of a new ring to data centres (step 1 above). */
function interleaveCentres(size: number, targets: Int32Array): Int32Array {
  const centres = new Int32Array(size);
  const slots = Int32Array.from(centres.keys());
  distributeByQuota(slots, [...targets.keys()], (centre) => targets[centre]!, centres);
  return centres;
}

interface SlotCounts {
  /** The current number of slots of each data centre. */
  readonly counts: Int32Array;
  /** The number of its previous slots that each node still holds. */
  readonly held: Int32Array;
  /** The number of slots that each data centre should have. */
  readonly targets: Int32Array;
}

/** Finds the best slot for a data centre to take (step 2 above). */
function findBestSlot(
  state: SlotState,
  centres: Int32Array,
  centre: number,
  { counts, held, targets }: SlotCounts,
): number {
  const { previousOwners, quotas } = state;
  const size = previousOwners.length;
  const distances = computeDistances(centres, centre);
  const hasSurplus = targets.map((target, other) => (counts[other]! > target ? 1 : 0));
  const removalCosts = computeRemovalCosts(state, centres, hasSurplus);
  let best = 0;
  let bestScore = Number.NEGATIVE_INFINITY;
  for (let slot = 0; slot < size; slot++) {
    const donor = centres[slot]!;
    if (donor === centre) continue;
    let rank = 3;
    if (donor !== FREE) {
      if (counts[donor]! <= targets[donor]!) continue;
      const spare = held[previousOwners[slot]!]! - quotas.minCounts[previousOwners[slot]!]!;
      rank = Math.min(2, spare) - removalCosts[slot]!;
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
function computeRemovalCosts(
  { previousOwners, rackByNode, racksApart }: SlotState,
  centres: Int32Array,
  hasSurplus: Int32Array,
): Int32Array {
  const removalCosts = new Int32Array(previousOwners.length);
  hasSurplus.forEach((isDonor, centre) => {
    if (isDonor === 0) return;
    const slots = [...centres.keys()].filter((slot) => centres[slot] === centre);
    const racks = slots.map((slot) =>
      previousOwners[slot]! === FREE ? FREE : rackByNode[previousOwners[slot]!]!,
    );
    const window = racksApart[centre]!;
    for (let i = 0; i < slots.length; i++) {
      for (let back = 1; back < window; back++) {
        const left = racks[(i - back + slots.length) % slots.length]!;
        const right = racks[(i + window - back) % slots.length]!;
        if (left === right && left !== FREE) removalCosts[slots[i]!]!++;
      }
    }
  });
  return removalCosts;
}

/** Returns the distance from each slot to the data centre's nearest slot, in either direction. */
function computeDistances(centres: Int32Array, centre: number): Int32Array {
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
const ROUNDING_TOLERANCE = 1e-9;

interface Quotas {
  readonly minCounts: Int32Array;
  /** Each entry is at most one above its entry in `minCounts`. */
  readonly maxCounts: Int32Array;
}

/** Returns each weight's exact share of `total`, rounded down and rounded up. */
function computeQuotas(weights: readonly number[], total: number): Quotas {
  const sum = weights.reduce((a, b) => a + b, 0);
  const quotas = weights.map((weight) => (weight / sum) * total);
  return {
    minCounts: Int32Array.from(quotas, (quota) => Math.floor(quota + ROUNDING_TOLERANCE)),
    maxCounts: Int32Array.from(quotas, (quota) => Math.ceil(quota - ROUNDING_TOLERANCE)),
  };
}

/**
 * Returns counts within their quotas that add up to `total` and are as close as possible to the
 * current counts. In a tie, earlier entries get more.
 */
function computeNearestCounts(
  { minCounts, maxCounts }: Quotas,
  currentCounts: Int32Array,
  total: number,
): Int32Array {
  const counts = minCounts.slice();
  let remaining = total - minCounts.reduce((a, b) => a + b, 0);
  const bySurplus = [...counts.keys()].sort(
    (a, b) => currentCounts[b]! - minCounts[b]! - (currentCounts[a]! - minCounts[a]!),
  );
  for (const i of bySurplus) {
    if (remaining === 0) break;
    if (minCounts[i]! === maxCounts[i]!) continue;
    counts[i] = counts[i]! + 1;
    remaining--;
  }
  return counts;
}
