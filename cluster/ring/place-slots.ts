// Assigns the slots of a circle (circle.ts) to nodes, for a new ring or after a change.
//
//  1. The current placement is kept as far as possible, and improved (`optimise`).
//  2. If avoidable conflicts remain, fresh placements (`spreadAfresh`) are tried too. Each is
//     rotated so that the fewest slots move, and then improved. The one with fewer conflicts wins.
//  3. The first placement of a ring is shuffled without creating conflicts. With a regular pattern,
//     a single neighbour would take over the entire load of a failed node.
//  4. If every node holds every key, conflicts cost nothing. A change then runs only the first step
//     of `optimise`, which moves barely more slots than necessary.

import assert from "node:assert";
import type { RandomStream } from "../runtime.ts";
import {
  Circle,
  type CircleScore,
  type CircleShape,
  isBetter,
  NOBODY,
  scoreFloor,
} from "./circle.ts";

/** The maximum number of rotations tried for a new placement. */
const TURNS_MAX = 1024;
/** The number of random swaps per slot when shuffling. */
const SWAPS_PER_SLOT = 16;

/**
 * Returns the owner of each slot, with each node's slot count within the constraints.
 * @param holdAll whether each node holds a copy of every key, regardless of its slots
 */
export function placeSlots(shape: CircleShape, random: RandomStream, holdAll: boolean): Int32Array {
  const floor = scoreFloor(shape);
  const isNew = shape.homes.every((home) => home === NOBODY);
  if (holdAll && !isNew) {
    const kept = new Circle(shape, shape.homes.slice());
    fill(kept, random);
    return kept.owners;
  }
  let best = isNew ? undefined : settle(shape, floor, shape.homes, random);
  for (const mixed of [false, true]) {
    if (best !== undefined && best.score().conflicts === floor.conflicts) break;
    const afresh = spreadAfresh(shape, mixed);
    const start = isNew ? afresh : turnToHomes(afresh, shape);
    const fresh = settle(shape, floor, start, random);
    if (best === undefined || isBetter(fresh.score(), best.score())) best = fresh;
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
    const ofA = owners[a]!;
    const ofB = owners[b]!;
    if (ofA === ofB) continue;
    const before = circle.conflictAt(a, ofA) + circle.conflictAt(b, ofB);
    owners[a] = ofB;
    owners[b] = ofA;
    if (circle.conflictAt(a, ofB) + circle.conflictAt(b, ofA) <= before) continue;
    owners[a] = ofA;
    owners[b] = ofB;
  }
}

/** Step 2: rotates the circle so that most slots keep their owners. */
function turnToHomes(owners: Int32Array, { homes }: CircleShape): Int32Array {
  const size = owners.length;
  const stride = Math.ceil(size / TURNS_MAX);
  let best = 0;
  let bestKept = -1;
  for (let turn = 0; turn < size; turn += stride) {
    let kept = 0;
    for (let slot = 0; slot < size; slot++) {
      if (homes[slot] === owners[(slot + turn) % size]) kept++;
    }
    if (kept > bestKept) {
      best = turn;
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
//  4. The search ends early when it reaches the lower bound (`scoreFloor`).

interface Round {
  /** The cost of a conflict, in moves. */
  readonly weight: number;
  /** The temperature of the first step, in moves. */
  readonly warm: number;
}

const ROUNDS: readonly Round[] = [
  { weight: 6, warm: 0.25 },
  { weight: 12, warm: 0.25 },
  { weight: 24, warm: 0.25 },
  { weight: 96, warm: 0.25 },
  { weight: 6, warm: 0.5 },
  { weight: 12, warm: 0.5 },
];
/** The temperature of the last step, in moves. */
const COLD = 0.1;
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
function settle(
  shape: CircleShape,
  floor: CircleScore,
  start: Int32Array,
  random: RandomStream,
): Circle {
  const filled = new Circle(shape, start.slice());
  fill(filled, random);
  let best = filled;
  let bestScore = filled.score();
  for (const { weight, warm } of ROUNDS) {
    if (!isBetter(floor, bestScore)) break;
    const round = new Annealing(new Circle(shape, best.owners.slice()), weight, random);
    const score = round.run(warm, floor);
    if (isBetter(score, bestScore)) {
      best = new Circle(shape, round.best);
      bestScore = score;
    }
  }
  return best;
}

/** Brings each node's slot count within its bounds (step 1 of `optimise`). */
function fill(circle: Circle, random: RandomStream): void {
  const { lows, highs } = circle.shape;
  for (let node = 0; node < lows.length; node++) {
    while (circle.counts[node]! < lows[node]!) takeCheapest(circle, node, random);
  }
  for (let slot = 0; slot < circle.size; slot++) {
    const owner = circle.owners[slot]!;
    if (owner !== NOBODY && circle.counts[owner]! <= highs[owner]!) continue;
    let best = NOBODY;
    let bestCost = Number.POSITIVE_INFINITY;
    for (let node = 0; node < highs.length; node++) {
      if (circle.counts[node]! >= highs[node]!) continue;
      const cost = circle.conflictAt(slot, node);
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
  const { lows, highs } = circle.shape;
  const first = random.nextBelow(circle.size);
  let best = NOBODY;
  let bestCost = Number.POSITIVE_INFINITY;
  for (let i = 0; i < circle.size && (i < SCAN_MAX || best === NOBODY); i++) {
    const slot = (first + i) % circle.size;
    const owner = circle.owners[slot]!;
    if (owner === node) continue;
    let cost = circle.conflictAt(slot, node);
    if (owner !== NOBODY) {
      const spare = circle.counts[owner]! - highs[owner]!;
      if (circle.counts[owner]! <= lows[owner]!) continue;
      cost += 0.5 - circle.conflictAt(slot, owner) + (spare > 0 ? 0 : 0.25);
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
  #temperature = COLD;
  #conflicts: number;
  #moves: number;
  /** The slots that have a conflict or have moved. The list is refreshed periodically. */
  readonly #wrong: Int32Array;
  #wrongCount = 0;

  constructor(circle: Circle, weight: number, random: RandomStream) {
    this.#circle = circle;
    this.#weight = weight;
    this.#random = random;
    this.best = circle.owners.slice();
    const score = circle.score();
    this.#conflicts = score.conflicts;
    this.#moves = score.moves;
    this.#wrong = new Int32Array(circle.size);
  }

  run(warm: number, floor: CircleScore): CircleScore {
    const { size, shape } = this.#circle;
    const isFirst = shape.homes.every((home) => home === NOBODY);
    const stepsMin = isFirst ? STEPS_MIN.first : STEPS_MIN.later;
    const steps = Math.min(STEPS_MAX, Math.max(stepsMin, size * STEPS_PER_SLOT));
    const cooling = (COLD / warm) ** (1 / steps);
    this.#temperature = warm;
    let bestScore = this.#score();
    for (let step = 0; step < steps; step++) {
      if (step % size === 0) this.#findWrong();
      this.#temperature *= cooling;
      this.#step();
      if (this.#conflicts > bestScore.conflicts || !isBetter(this.#score(), bestScore)) continue;
      bestScore = this.#score();
      this.best.set(this.#circle.owners);
      if (!isBetter(floor, bestScore)) break;
    }
    return bestScore;
  }

  #score(): CircleScore {
    return { conflicts: this.#conflicts, moves: this.#moves };
  }

  #findWrong(): void {
    const circle = this.#circle;
    this.#wrongCount = 0;
    for (let slot = 0; slot < circle.size; slot++) {
      const owner = circle.owners[slot]!;
      if (circle.conflictAt(slot, owner) > 0 || circle.moveCost(slot, owner) > 0) {
        this.#wrong[this.#wrongCount++] = slot;
      }
    }
  }

  #step(): void {
    const { size, owners, shape } = this.#circle;
    const random = this.#random;
    const draw = random.nextInt32();
    const slot =
      (draw & 1) === 1 && this.#wrongCount > 0
        ? this.#wrong[random.nextBelow(this.#wrongCount)]!
        : random.nextBelow(size);
    const kind = (draw >>> 1) & 3;
    if (kind === 0) {
      this.#give(slot, random.nextBelow(shape.racks.length));
      return;
    }
    const other = random.nextBelow(size);
    const home = shape.homes[slot]!;
    const owner = owners[slot]!;
    if (kind === 1 && home !== NOBODY && home !== owner) this.#sendHome(slot, other);
    else if (owner !== owners[other]) this.#tryBoth(slot, owners[other]!, other, owner);
  }

  #give(slot: number, node: number): void {
    const circle = this.#circle;
    const owner = circle.owners[slot]!;
    if (owner === node || !this.#canTrade(owner, node)) return;
    const conflicts = circle.conflictAt(slot, node) - circle.conflictAt(slot, owner);
    const moves = circle.moveCost(slot, node) - circle.moveCost(slot, owner);
    if (!this.#accepts(conflicts, moves)) return;
    circle.assign(slot, node);
    this.#conflicts += conflicts;
    this.#moves += moves;
  }

  /**
   * Tries to return a moved slot to its previous owner. Its current owner takes `other` instead.
   */
  #sendHome(slot: number, other: number): void {
    const { owners, shape } = this.#circle;
    const home = shape.homes[slot]!;
    const loser = owners[other]!;
    const node = owners[slot]!;
    if (loser === node || other === slot) return;
    if (home !== loser && !this.#canTrade(loser, home)) return;
    this.#tryBoth(slot, home, other, node);
  }

  #canTrade(loser: number, winner: number): boolean {
    const { counts, shape } = this.#circle;
    return counts[loser]! > shape.lows[loser]! && counts[winner]! < shape.highs[winner]!;
  }

  /** Reassigns both slots at once if the step is accepted; otherwise nothing changes. */
  #tryBoth(a: number, nodeOfA: number, b: number, nodeOfB: number): void {
    const circle = this.#circle;
    const oldA = circle.owners[a]!;
    const oldB = circle.owners[b]!;
    let conflicts = -circle.conflictAt(a, oldA);
    circle.owners[a] = nodeOfA;
    conflicts += circle.conflictAt(a, nodeOfA) - circle.conflictAt(b, oldB);
    circle.owners[b] = nodeOfB;
    conflicts += circle.conflictAt(b, nodeOfB);
    circle.owners[a] = oldA;
    circle.owners[b] = oldB;
    const moves =
      circle.moveCost(a, nodeOfA) +
      circle.moveCost(b, nodeOfB) -
      circle.moveCost(a, oldA) -
      circle.moveCost(b, oldB);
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
function spreadAfresh(shape: CircleShape, mixed: boolean): Int32Array {
  const size = shape.homes.length;
  const counts = chooseCounts(shape);
  const nodesOfRack = new Map<number, number[]>();
  shape.racks.forEach((rack, node) => {
    const nodes = nodesOfRack.get(rack);
    if (nodes === undefined) nodesOfRack.set(rack, [node]);
    else nodes.push(node);
  });
  const totals = new Map<number, number>();
  for (const [rack, nodes] of nodesOfRack) {
    totals.set(
      rack,
      nodes.reduce((sum, node) => sum + counts[node]!, 0),
    );
  }
  const racks = [...totals.keys()].sort((x, y) => totals.get(y)! - totals.get(x)! || x - y);
  const window = Math.max(1, Math.min(shape.rackWindow, size));
  const blocks = Math.max(1, Math.floor(size / window));
  const cells = cellsInOrder(size, blocks);
  const whole = mixed ? racks.filter((rack) => totals.get(rack)! >= blocks).length : racks.length;
  const rackOfSlot = new Int32Array(size);
  let next = 0;
  for (const rack of racks.slice(0, whole)) {
    for (let i = totals.get(rack)!; i > 0; i--) rackOfSlot[cells[next++]!] = rack;
  }
  const left = cells.slice(next).sort();
  const sharing = racks.slice(whole);
  dealInTurn(left, sharing, (rack) => totals.get(rack)!, rackOfSlot);
  const owners = new Int32Array(size).fill(NOBODY);
  for (const [rack, nodes] of nodesOfRack) {
    const slots = cells.filter((slot) => rackOfSlot[slot] === rack).sort();
    dealInTurn(slots, nodes, (node) => counts[node]!, owners);
  }
  return owners;
}

/** Chooses each node's slot count (step 1 of `spreadAfresh`). */
function chooseCounts({ racks, lows, highs, homes }: CircleShape): Int32Array {
  const counts = lows.slice();
  const totals = new Map<number, number>();
  racks.forEach((rack, node) => {
    totals.set(rack, (totals.get(rack) ?? 0) + counts[node]!);
  });
  let left = homes.length - counts.reduce((sum, count) => sum + count, 0);
  for (; left > 0; left--) {
    let best = NOBODY;
    for (let node = 0; node < counts.length; node++) {
      if (counts[node]! >= highs[node]!) continue;
      if (best === NOBODY || totals.get(racks[node]!)! < totals.get(racks[best]!)!) best = node;
    }
    counts[best] = counts[best]! + 1;
    totals.set(racks[best]!, totals.get(racks[best]!)! + 1);
  }
  return counts;
}

/** Returns all slots in the order in which racks fill them (step 2 of `spreadAfresh`). */
function cellsInOrder(size: number, blocks: number): Int32Array {
  const cells = new Int32Array(size);
  const startOf = (block: number) => Math.floor((block * size) / blocks);
  let next = 0;
  for (let offset = 0; next < size; offset++) {
    for (let block = 0; block < blocks; block++) {
      const slot = startOf(block) + offset;
      if (slot < startOf(block + 1)) cells[next++] = slot;
    }
  }
  return cells;
}

/** Gives each slot to the recipient furthest below its quota. The quotas add up to all slots. */
function dealInTurn(
  slots: Int32Array,
  takers: readonly number[],
  dueOf: (taker: number) => number,
  result: Int32Array,
): void {
  const given = new Int32Array(takers.length);
  const due = takers.map(dueOf);
  for (let turn = 0; turn < slots.length; turn++) {
    let best = 0;
    let bestLag = Number.NEGATIVE_INFINITY;
    for (let i = 0; i < takers.length; i++) {
      const lag = ((turn + 1) * due[i]!) / slots.length - given[i]!;
      if (given[i]! < due[i]! && lag > bestLag) {
        best = i;
        bestLag = lag;
      }
    }
    given[best]!++;
    result[slots[turn]!] = takers[best]!;
  }
}
