// Assigns the slots of a circle (circle.ts) to nodes, for a new ring or after a change.
//
//  1. The current placement is kept as far as possible, and improved (`optimise`).
//  2. If avoidable conflicts remain, fresh placements (`createFreshPlacement`) are tried too. Each
//     is rotated so that the fewest slots move, and then improved. The one with fewer conflicts
//     wins.
//  3. The first placement of a ring is shuffled without creating conflicts. With a regular pattern,
//     a single neighbour would take over the entire load of a failed node.
//  4. If every node holds every key, conflicts cost nothing. A change then runs only the first step
//     of `optimise`, which moves barely more slots than necessary.

import assert from "node:assert";
import type { RandomStream } from "../runtime.ts";
import {
  Circle,
  type CircleConstraints,
  type CircleScore,
  computeScoreLowerBound,
  isBetterScore,
  NO_NODE,
} from "./circle.ts";

/** The maximum number of rotations tried for a new placement. */
const ROTATIONS_MAX = 1024;
/** The number of random swaps per slot when shuffling. */
const SWAPS_PER_SLOT = 16;

/**
 * Returns the owner of each slot, with each node's slot count within the constraints.
 * @param holdAll whether each node holds a copy of every key, regardless of its slots
 */
export function placeSlots(
  constraints: CircleConstraints,
  random: RandomStream,
  holdAll: boolean,
): Int32Array {
  const lowerBound = computeScoreLowerBound(constraints);
  const isNew = constraints.previousOwners.every((previousOwner) => previousOwner === NO_NODE);
  if (holdAll && !isNew) {
    const kept = new Circle(constraints, constraints.previousOwners.slice());
    fill(kept, random);
    return kept.owners;
  }
  let best = isNew
    ? undefined
    : optimise(constraints, lowerBound, constraints.previousOwners, random);
  for (const mixed of [false, true]) {
    if (best !== undefined && best.computeScore().conflicts === lowerBound.conflicts) break;
    const freshOwners = createFreshPlacement(constraints, mixed);
    const start = isNew ? freshOwners : rotateToMinimiseMoves(freshOwners, constraints);
    const fresh = optimise(constraints, lowerBound, start, random);
    if (best === undefined || isBetterScore(fresh.computeScore(), best.computeScore()))
      best = fresh;
  }
  assert(best !== undefined);
  if (isNew) shuffle(best, random);
  return best.owners;
}

/** Step 3: swaps random pairs of slots where this creates no conflict. */
function shuffle(circle: Circle, random: RandomStream): void {
  const { owners, size } = circle;
  for (let swap = 0; swap < size * SWAPS_PER_SLOT; swap++) {
    const a = random.nextBelow(size);
    const b = random.nextBelow(size);
    const ownerA = owners[a]!;
    const ownerB = owners[b]!;
    if (ownerA === ownerB) continue;
    const before = circle.computeConflicts(a, ownerA) + circle.computeConflicts(b, ownerB);
    owners[a] = ownerB;
    owners[b] = ownerA;
    if (circle.computeConflicts(a, ownerB) + circle.computeConflicts(b, ownerA) <= before) continue;
    owners[a] = ownerA;
    owners[b] = ownerB;
  }
}

/** Step 2: rotates the circle so that most slots keep their owners. */
function rotateToMinimiseMoves(
  owners: Int32Array,
  { previousOwners }: CircleConstraints,
): Int32Array {
  const size = owners.length;
  const stride = Math.ceil(size / ROTATIONS_MAX);
  let best = 0;
  let bestKept = -1;
  for (let rotation = 0; rotation < size; rotation += stride) {
    let kept = 0;
    for (let slot = 0; slot < size; slot++) {
      if (previousOwners[slot] === owners[(slot + rotation) % size]) kept++;
    }
    if (kept > bestKept) {
      best = rotation;
      bestKept = kept;
    }
  }
  return owners.map((_, slot) => owners[(slot + best) % size]!);
}

// The code below improves a placement. The first goal is that few windows contain a node or a rack
// twice; the second is that few slots change their owner.
//
//  1. Fill: unassigned slots, and slots of nodes with too many, go to nodes with too few, each
//     where it costs least.
//  2. Anneal (Kirkpatrick, Gelatt, Vecchi: Optimization by Simulated Annealing, Science 1983): swap
//     two slots, assign a slot to a node below its maximum count, or return a moved slot to its
//     previous owner in exchange for another. A step that costs nothing is always accepted; any
//     other step is accepted with probability exp(-cost / temperature). Half of the steps start at
//     a slot that has moved or has a conflict.
//  3. The cost of a conflict relative to a move rises from round to round, so that early rounds
//     minimise moves and later rounds remove conflicts. The last rounds start at a higher
//     temperature, to escape local optima. Each round starts from the best placement so far.
//  4. The search ends early when it reaches the lower bound (`computeScoreLowerBound`).

interface Round {
  /** The cost of a conflict, in moves. */
  readonly weight: number;
  /** The temperature of the first step, in moves. */
  readonly startTemperature: number;
}

const ROUNDS: readonly Round[] = [
  { weight: 6, startTemperature: 0.25 },
  { weight: 12, startTemperature: 0.25 },
  { weight: 24, startTemperature: 0.25 },
  { weight: 96, startTemperature: 0.25 },
  { weight: 6, startTemperature: 0.5 },
  { weight: 12, startTemperature: 0.5 },
];
/** The temperature of the last step, in moves. */
const END_TEMPERATURE = 0.1;
const STEPS_PER_SLOT = 600;
/**
 * The minimum number of steps, for circles with few slots. It is lower for a ring change than for
 * the first ring, because a node that is serving requests waits for the plan.
 */
const STEPS_MIN = { first: 100_000, later: 20_000 };
const STEPS_MAX = 1_500_000;
/** The maximum number of slots examined in the search for one slot, once there is a candidate. */
const SCAN_MAX = 2048;

/**
 * Returns the best placement found from `start`, which may have unassigned slots.
 * @param lowerBound the score at which the search ends
 */
function optimise(
  constraints: CircleConstraints,
  lowerBound: CircleScore,
  start: Int32Array,
  random: RandomStream,
): Circle {
  const filled = new Circle(constraints, start.slice());
  fill(filled, random);
  let best = filled;
  let bestScore = filled.computeScore();
  for (const { weight, startTemperature } of ROUNDS) {
    if (!isBetterScore(lowerBound, bestScore)) break;
    const round = new Annealing(new Circle(constraints, best.owners.slice()), weight, random);
    const score = round.run(startTemperature, lowerBound);
    if (isBetterScore(score, bestScore)) {
      best = new Circle(constraints, round.best);
      bestScore = score;
    }
  }
  return best;
}

/** Brings each node's slot count within its bounds (step 1 of `optimise`). */
function fill(circle: Circle, random: RandomStream): void {
  const { minCounts, maxCounts } = circle.constraints;
  for (let node = 0; node < minCounts.length; node++) {
    while (circle.counts[node]! < minCounts[node]!) takeCheapest(circle, node, random);
  }
  for (let slot = 0; slot < circle.size; slot++) {
    const owner = circle.owners[slot]!;
    if (owner !== NO_NODE && circle.counts[owner]! <= maxCounts[owner]!) continue;
    let best = NO_NODE;
    let bestCost = Number.POSITIVE_INFINITY;
    for (let node = 0; node < maxCounts.length; node++) {
      if (circle.counts[node]! >= maxCounts[node]!) continue;
      const cost = circle.computeConflicts(slot, node);
      if (cost < bestCost) {
        best = node;
        bestCost = cost;
      }
    }
    circle.assign(slot, best);
  }
}

/** Gives the node the cheapest slot that is free or that another node can spare. */
function takeCheapest(circle: Circle, node: number, random: RandomStream): void {
  const { minCounts, maxCounts } = circle.constraints;
  const first = random.nextBelow(circle.size);
  let best = NO_NODE;
  let bestCost = Number.POSITIVE_INFINITY;
  for (let i = 0; i < circle.size && (i < SCAN_MAX || best === NO_NODE); i++) {
    const slot = (first + i) % circle.size;
    const owner = circle.owners[slot]!;
    if (owner === node) continue;
    let cost = circle.computeConflicts(slot, node);
    if (owner !== NO_NODE) {
      const spare = circle.counts[owner]! - maxCounts[owner]!;
      if (circle.counts[owner]! <= minCounts[owner]!) continue;
      cost += 0.5 - circle.computeConflicts(slot, owner) + (spare > 0 ? 0 : 0.25);
    }
    if (cost < bestCost) {
      best = slot;
      bestCost = cost;
    }
  }
  circle.assign(best, node);
}

/** One round of simulated annealing (steps 2 and 3 of `optimise`). */
class Annealing {
  best: Int32Array;
  readonly #circle: Circle;
  readonly #weight: number;
  readonly #random: RandomStream;
  #temperature = END_TEMPERATURE;
  #conflicts: number;
  #moves: number;
  /** The slots that have a conflict or have moved. The list is refreshed periodically. */
  readonly #costlySlots: Int32Array;
  #costlyCount = 0;

  constructor(circle: Circle, weight: number, random: RandomStream) {
    this.#circle = circle;
    this.#weight = weight;
    this.#random = random;
    this.best = circle.owners.slice();
    const score = circle.computeScore();
    this.#conflicts = score.conflicts;
    this.#moves = score.moves;
    this.#costlySlots = new Int32Array(circle.size);
  }

  run(startTemperature: number, lowerBound: CircleScore): CircleScore {
    const { size, constraints } = this.#circle;
    const isFirst = constraints.previousOwners.every((previousOwner) => previousOwner === NO_NODE);
    const stepsMin = isFirst ? STEPS_MIN.first : STEPS_MIN.later;
    const steps = Math.min(STEPS_MAX, Math.max(stepsMin, size * STEPS_PER_SLOT));
    const cooling = (END_TEMPERATURE / startTemperature) ** (1 / steps);
    this.#temperature = startTemperature;
    let bestScore = this.#getScore();
    for (let step = 0; step < steps; step++) {
      if (step % size === 0) this.#findCostlySlots();
      this.#temperature *= cooling;
      this.#step();
      if (this.#conflicts > bestScore.conflicts || !isBetterScore(this.#getScore(), bestScore))
        continue;
      bestScore = this.#getScore();
      this.best.set(this.#circle.owners);
      if (!isBetterScore(lowerBound, bestScore)) break;
    }
    return bestScore;
  }

  #getScore(): CircleScore {
    return { conflicts: this.#conflicts, moves: this.#moves };
  }

  #findCostlySlots(): void {
    const circle = this.#circle;
    this.#costlyCount = 0;
    for (let slot = 0; slot < circle.size; slot++) {
      const owner = circle.owners[slot]!;
      if (circle.computeConflicts(slot, owner) > 0 || circle.computeMoveCost(slot, owner) > 0) {
        this.#costlySlots[this.#costlyCount++] = slot;
      }
    }
  }

  #step(): void {
    const { size, owners, constraints } = this.#circle;
    const random = this.#random;
    const draw = random.nextInt32();
    const slot =
      (draw & 1) === 1 && this.#costlyCount > 0
        ? this.#costlySlots[random.nextBelow(this.#costlyCount)]!
        : random.nextBelow(size);
    const kind = (draw >>> 1) & 3;
    if (kind === 0) {
      this.#tryAssign(slot, random.nextBelow(constraints.racks.length));
      return;
    }
    const other = random.nextBelow(size);
    const previousOwner = constraints.previousOwners[slot]!;
    const owner = owners[slot]!;
    if (kind === 1 && previousOwner !== NO_NODE && previousOwner !== owner)
      this.#tryRestoreOwner(slot, other);
    else if (owner !== owners[other]) this.#tryAssignPair(slot, owners[other]!, other, owner);
  }

  #tryAssign(slot: number, node: number): void {
    const circle = this.#circle;
    const owner = circle.owners[slot]!;
    if (owner === node || !this.#canTransfer(owner, node)) return;
    const conflicts = circle.computeConflicts(slot, node) - circle.computeConflicts(slot, owner);
    const moves = circle.computeMoveCost(slot, node) - circle.computeMoveCost(slot, owner);
    if (!this.#accepts(conflicts, moves)) return;
    circle.assign(slot, node);
    this.#conflicts += conflicts;
    this.#moves += moves;
  }

  /**
   * Tries to return a moved slot to its previous owner. Its current owner takes `other` instead.
   */
  #tryRestoreOwner(slot: number, other: number): void {
    const { owners, constraints } = this.#circle;
    const previousOwner = constraints.previousOwners[slot]!;
    const donor = owners[other]!;
    const node = owners[slot]!;
    if (donor === node || other === slot) return;
    if (previousOwner !== donor && !this.#canTransfer(donor, previousOwner)) return;
    this.#tryAssignPair(slot, previousOwner, other, node);
  }

  #canTransfer(donor: number, recipient: number): boolean {
    const { counts, constraints } = this.#circle;
    return (
      counts[donor]! > constraints.minCounts[donor]! &&
      counts[recipient]! < constraints.maxCounts[recipient]!
    );
  }

  /** Reassigns both slots at once if the step is accepted; otherwise nothing changes. */
  #tryAssignPair(a: number, nodeOfA: number, b: number, nodeOfB: number): void {
    const circle = this.#circle;
    const oldA = circle.owners[a]!;
    const oldB = circle.owners[b]!;
    let conflicts = -circle.computeConflicts(a, oldA);
    circle.owners[a] = nodeOfA;
    conflicts += circle.computeConflicts(a, nodeOfA) - circle.computeConflicts(b, oldB);
    circle.owners[b] = nodeOfB;
    conflicts += circle.computeConflicts(b, nodeOfB);
    circle.owners[a] = oldA;
    circle.owners[b] = oldB;
    const moves =
      circle.computeMoveCost(a, nodeOfA) +
      circle.computeMoveCost(b, nodeOfB) -
      circle.computeMoveCost(a, oldA) -
      circle.computeMoveCost(b, oldB);
    if (!this.#accepts(conflicts, moves)) return;
    circle.assign(a, nodeOfA);
    circle.assign(b, nodeOfB);
    this.#conflicts += conflicts;
    this.#moves += moves;
  }

  #accepts(conflicts: number, moves: number): boolean {
    const cost = conflicts * this.#weight + moves;
    return cost <= 0 || this.#random.nextDouble() < Math.exp(-cost / this.#temperature);
  }
}

// The code below creates a placement from scratch.
//
//  1. Each node gets its minimum count. The remaining slots go, one by one, to the rack with the
//     fewest.
//  2. The ring is cut into floor(size / window) blocks of nearly equal length. Slots are filled in
//     this order: the first slot of every block, then the second slot of every block, and so on.
//     Racks take slots in that order, one rack after another, largest first. A rack with at most
//     one slot per block thus never occurs twice in a window, and a larger rack cannot avoid
//     violations anyway. With `mixed`, the racks that do not fill every block are interleaved
//     instead. This helps when racks are so small that their nodes would recur too soon.
//  3. The slots of a rack are distributed round-robin to its nodes, in proportion to their counts.

/** Returns the owner of each slot, with each node's slot count within the constraints. */
function createFreshPlacement(constraints: CircleConstraints, mixed: boolean): Int32Array {
  const size = constraints.previousOwners.length;
  const counts = chooseCounts(constraints);
  const nodesByRack = Map.groupBy(constraints.racks.keys(), (node) => constraints.racks[node]!);
  const totals = new Map<number, number>();
  for (const [rack, nodes] of nodesByRack) {
    totals.set(
      rack,
      nodes.reduce((sum, node) => sum + counts[node]!, 0),
    );
  }
  const racks = [...totals.keys()].sort((x, y) => totals.get(y)! - totals.get(x)! || x - y);
  const window = Math.max(1, Math.min(constraints.rackWindow, size));
  const blocks = Math.max(1, Math.floor(size / window));
  const fillOrder = listSlotsInFillOrder(size, blocks);
  const sequentialRacks = mixed
    ? racks.filter((rack) => totals.get(rack)! >= blocks).length
    : racks.length;
  const rackBySlot = new Int32Array(size);
  let next = 0;
  for (const rack of racks.slice(0, sequentialRacks)) {
    for (let i = totals.get(rack)!; i > 0; i--) rackBySlot[fillOrder[next++]!] = rack;
  }
  const remaining = fillOrder.slice(next).sort();
  const interleavedRacks = racks.slice(sequentialRacks);
  distributeByQuota(remaining, interleavedRacks, (rack) => totals.get(rack)!, rackBySlot);
  const owners = new Int32Array(size).fill(NO_NODE);
  for (const [rack, nodes] of nodesByRack) {
    const slots = fillOrder.filter((slot) => rackBySlot[slot] === rack).sort();
    distributeByQuota(slots, nodes, (node) => counts[node]!, owners);
  }
  return owners;
}

/** Chooses each node's slot count (step 1 of `createFreshPlacement`). */
function chooseCounts({
  racks,
  minCounts,
  maxCounts,
  previousOwners,
}: CircleConstraints): Int32Array {
  const counts = minCounts.slice();
  const totals = new Map<number, number>();
  racks.forEach((rack, node) => {
    totals.set(rack, (totals.get(rack) ?? 0) + counts[node]!);
  });
  let remaining = previousOwners.length - counts.reduce((sum, count) => sum + count, 0);
  for (; remaining > 0; remaining--) {
    let best = NO_NODE;
    for (let node = 0; node < counts.length; node++) {
      if (counts[node]! >= maxCounts[node]!) continue;
      if (best === NO_NODE || totals.get(racks[node]!)! < totals.get(racks[best]!)!) best = node;
    }
    counts[best] = counts[best]! + 1;
    totals.set(racks[best]!, totals.get(racks[best]!)! + 1);
  }
  return counts;
}

/** Returns all slots in the order in which racks fill them (step 2 of `createFreshPlacement`). */
function listSlotsInFillOrder(size: number, blocks: number): Int32Array {
  const fillOrder = new Int32Array(size);
  const getBlockStart = (block: number) => Math.floor((block * size) / blocks);
  let next = 0;
  for (let offset = 0; next < size; offset++) {
    for (let block = 0; block < blocks; block++) {
      const slot = getBlockStart(block) + offset;
      if (slot < getBlockStart(block + 1)) fillOrder[next++] = slot;
    }
  }
  return fillOrder;
}

/** Gives each slot to the recipient furthest below its quota. The quotas add up to all slots. */
export function distributeByQuota(
  slots: Int32Array,
  recipients: readonly number[],
  getQuota: (recipient: number) => number,
  result: Int32Array,
): void {
  const assigned = new Int32Array(recipients.length);
  const quotas = recipients.map(getQuota);
  for (let index = 0; index < slots.length; index++) {
    let best = 0;
    let bestLag = Number.NEGATIVE_INFINITY;
    for (let i = 0; i < recipients.length; i++) {
      const lag = ((index + 1) * quotas[i]!) / slots.length - assigned[i]!;
      if (assigned[i]! < quotas[i]! && lag > bestLag) {
        best = i;
        bestLag = lag;
      }
    }
    assigned[best]!++;
    result[slots[index]!] = recipients[best]!;
  }
}
