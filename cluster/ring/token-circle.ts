// The tokens of one data centre, and the resulting load of each node, updated as tokens are added
// and removed. A range's "walk" is the search for its replicas (preference-list.ts).
//
// Invariants:
//  I1. `tokens` are ascending; `owners[i]` owns the positions after tokens[i - 1] up to tokens[i].
//  I2. loads[x] is the total size, as a fraction of the ring, of the ranges whose walk selects node
//      x. Ranges whose walk selects x first count `firstWeight` times.
//  I3. A token does not affect a range whose walk ends before reaching it, nor the ranges before
//      that one, whose walks end no later.

import assert from "node:assert";
import { NO_NODE } from "./circle.ts";
import { RING_POSITIONS } from "./position.ts";

export class TokenCircle {
  readonly tokens: number[];
  readonly owners: number[];
  readonly loads: Float64Array;
  readonly #targets: TokenTargets;
  /** Each node's current goal: its target load, or less while it is still receiving tokens. */
  readonly #goals: Float64Array;
  readonly #walk: TokenWalk;
  /** The load changes of a tentative modification, and the affected nodes. */
  readonly #changes: Float64Array;
  readonly #touched: number[] = [];
  /** The load changes per position that a cut splits off, and the affected nodes. */
  readonly #slopes: Float64Array;
  readonly #slopeNodes: number[] = [];

  constructor(targets: TokenTargets, tokens: readonly number[], owners: readonly number[]) {
    this.#targets = targets;
    this.tokens = [...tokens];
    this.owners = [...owners];
    const nodes = targets.racks.length;
    this.loads = new Float64Array(nodes);
    this.#goals = targets.targetLoads.slice();
    this.#walk = new TokenWalk(targets);
    this.#changes = new Float64Array(nodes);
    this.#slopes = new Float64Array(nodes);
    for (let i = 0; i < tokens.length; i++) {
      this.#walk.run(this.owners, i, NO_NODE, 0);
      this.#addLoadChange(this.#getRingFraction(i));
    }
    this.#apply();
  }

  /** Returns the number of positions in range i, from 1 to 2^32. */
  getWidth(i: number): number {
    const before = i > 0 ? this.tokens[i - 1]! : this.tokens.at(-1)! - RING_POSITIONS;
    return this.tokens[i]! - before;
  }

  /** Sets the node's current goal to a fraction, from 0 to 1, of its target load. */
  setGoal(node: number, fraction: number): void {
    this.#goals[node] = this.#targets.targetLoads[node]! * fraction;
  }

  /**
   * Returns the best position at which to cut range i for `node`, and the gain in balance, which is
   * negative if the balance gets worse. The effect on earlier ranges is constant, and the effect on
   * range i is proportional to the part that is cut off, so the optimum is the vertex of a
   * parabola. Returns undefined if the range is too narrow.
   *
   * @param widthMin the minimum width of both parts, capped at half of the range
   */
  findBestCut(
    i: number,
    node: number,
    widthMin: number,
  ): { token: number; gain: number } | undefined {
    const width = this.getWidth(i);
    if (width < 2) return undefined;
    this.#recordCut(i, 0, node, 1);
    const slopes = this.#slopes;
    this.#slopeNodes.length = 0;
    this.#walk.run(this.owners, i, node, 0);
    this.#addSlopes(1);
    this.#walk.run(this.owners, i, node, this.tokens.length);
    this.#addSlopes(-1);
    const { targetLoads } = this.#targets;
    let slope = 0;
    let curvature = 0;
    for (const affected of this.#slopeNodes) {
      const deviation = this.loads[affected]! - this.#goals[affected]! + this.#changes[affected]!;
      slope += (slopes[affected]! * deviation) / targetLoads[affected]!;
      curvature += slopes[affected]! ** 2 / targetLoads[affected]!;
    }
    const minWidth = Math.max(1, Math.min(widthMin, Math.floor(width / 2)));
    const best = curvature === 0 ? width / 2 : (-slope / curvature) * RING_POSITIONS;
    const front = Math.max(minWidth, Math.min(width - minWidth, Math.round(best)));
    for (const affected of this.#slopeNodes) {
      if (this.#changes[affected] === 0) this.#touched.push(affected);
      this.#changes[affected] =
        this.#changes[affected]! + slopes[affected]! * (front / RING_POSITIONS);
      slopes[affected] = 0;
    }
    const token = (this.tokens[i]! - (width - front) + RING_POSITIONS) % RING_POSITIONS;
    return { token, gain: this.#discardChanges() };
  }

  #addSlopes(sign: 1 | -1): void {
    for (let k = 0; k < this.#walk.count; k++) {
      const node = this.#walk.taken[k]!;
      if (!this.#slopeNodes.includes(node)) this.#slopeNodes.push(node);
      this.#slopes[node] =
        this.#slopes[node]! + (k === 0 ? sign * this.#targets.firstWeight : sign);
    }
  }

  /** Cuts range i at `token` for `node`. Returns the index of the new token. */
  insert(i: number, token: number, node: number): number {
    this.#recordCut(i, this.#getFrontWidth(i, token), node, 1);
    this.#apply();
    // The first range wraps around, so a cut in it may lie after the last token.
    const index = i === 0 && token > this.tokens.at(-1)! ? this.tokens.length : i;
    this.tokens.splice(index, 0, token);
    this.owners.splice(index, 0, node);
    assert(index === 0 || this.tokens[index - 1]! < token, "I1: tokens must be ascending");
    return index;
  }

  /** Returns the gain in balance from removing token i, which must not be the only token. */
  computeRemovalGain(i: number): number {
    const token = this.tokens[i]!;
    const node = this.owners[i]!;
    this.#recordRemoval(i);
    const gain = this.#discardChanges();
    this.tokens.splice(i, 0, token);
    this.owners.splice(i, 0, node);
    return gain;
  }

  remove(i: number): void {
    this.#recordRemoval(i);
    this.#apply();
  }

  /**
   * Returns the best position for token i between its neighbours. While the token moves, the walks
   * stay the same and the loads change linearly, so the optimum is the vertex of a parabola.
   *
   * @param widthMin the minimum width of both adjacent ranges, if they are that wide now
   */
  findBestPosition(i: number, widthMin: number): number {
    const { targetLoads } = this.#targets;
    const next = (i + 1) % this.tokens.length;
    if (next === i) return this.tokens[i]!;
    this.#walk.run(this.owners, i, NO_NODE, 0);
    this.#addLoadChange(1);
    this.#walk.run(this.owners, next, NO_NODE, 0);
    this.#addLoadChange(-1);
    let slope = 0;
    let curvature = 0;
    for (const node of this.#touched) {
      const change = this.#changes[node]!;
      slope += (change * (this.loads[node]! - this.#goals[node]!)) / targetLoads[node]!;
      curvature += (change * change) / targetLoads[node]!;
      this.#changes[node] = 0;
    }
    this.#touched.length = 0;
    if (curvature === 0) return this.tokens[i]!;
    const back = Math.min(this.tokens[i]!, Math.max(0, this.getWidth(i) - widthMin));
    const slack = Math.max(0, this.getWidth(next) - widthMin);
    const ahead = Math.min(RING_POSITIONS - 1 - this.tokens[i]!, slack);
    const shift = Math.round((-slope / curvature) * RING_POSITIONS);
    return this.tokens[i]! + Math.max(-back, Math.min(ahead, shift));
  }

  /** Moves token i to a position between its neighbours. */
  slide(i: number, token: number): void {
    const fraction = (token - this.tokens[i]!) / RING_POSITIONS;
    this.#walk.run(this.owners, i, NO_NODE, 0);
    this.#addLoadChange(fraction);
    this.#walk.run(this.owners, (i + 1) % this.tokens.length, NO_NODE, 0);
    this.#addLoadChange(-fraction);
    this.#apply();
    this.tokens[i] = token;
    assert(i === 0 || this.tokens[i - 1]! < token, "I1: tokens must be ascending");
    assert(
      i === this.tokens.length - 1 || token < this.tokens[i + 1]!,
      "I1: tokens must be ascending",
    );
  }

  #recordRemoval(i: number): void {
    const [token] = this.tokens.splice(i, 1);
    const [node] = this.owners.splice(i, 1);
    assert(this.tokens.length > 0, "the last token must not be removed");
    const next = i % this.tokens.length;
    this.#recordCut(next, this.#getFrontWidth(next, token!), node!, -1);
  }

  /** Returns the number of positions that a cut at `token` splits off the front of range i. */
  #getFrontWidth(i: number, token: number): number {
    const end = this.tokens[i]! >= token ? this.tokens[i]! : this.tokens[i]! + RING_POSITIONS;
    return this.getWidth(i) - (end - token);
  }

  /**
   * Records the load changes of cutting off the first `positions` of range i for `node`. With sign
   * -1, records the changes of undoing such a cut.
   */
  #recordCut(i: number, positions: number, node: number, sign: 1 | -1): void {
    const count = this.tokens.length;
    const front = positions / RING_POSITIONS;
    const back = this.#getRingFraction(i) - front;
    this.#walk.run(this.owners, i, NO_NODE, 0);
    this.#addLoadChange(-sign * (front + back));
    this.#walk.run(this.owners, i, node, count);
    this.#addLoadChange(sign * back);
    this.#walk.run(this.owners, i, node, 0);
    this.#addLoadChange(sign * front);
    let start = i;
    for (let steps = 1; steps < count; steps++) {
      start = start === 0 ? count - 1 : start - 1;
      if (!this.#walk.run(this.owners, start, NO_NODE, steps)) break;
      const size = this.#getRingFraction(start);
      this.#addLoadChange(-sign * size);
      this.#walk.run(this.owners, start, node, steps);
      this.#addLoadChange(sign * size);
    }
  }

  #getRingFraction(i: number): number {
    return this.getWidth(i) / RING_POSITIONS;
  }

  /** Adds `size` to the load changes of all nodes that the last walk selected. */
  #addLoadChange(size: number): void {
    for (let i = 0; i < this.#walk.count; i++) {
      const node = this.#walk.taken[i]!;
      if (this.#changes[node] === 0) this.#touched.push(node);
      this.#changes[node] =
        this.#changes[node]! + (i === 0 ? size * this.#targets.firstWeight : size);
    }
  }

  /**
   * Returns the decrease in the sum of (load - goal)^2 / target. A node listed twice counts once.
   */
  #gain(): number {
    const { targetLoads } = this.#targets;
    let gain = 0;
    for (let i = 0; i < this.#touched.length; i++) {
      const node = this.#touched[i]!;
      const change = this.#changes[node]!;
      if (this.#touched.indexOf(node) !== i) continue;
      const deviation = this.loads[node]! - this.#goals[node]!;
      gain -= (change * (2 * deviation + change)) / targetLoads[node]!;
    }
    return gain;
  }

  #discardChanges(): number {
    const gain = this.#gain();
    for (const node of this.#touched) this.#changes[node] = 0;
    this.#touched.length = 0;
    return gain;
  }

  #apply(): void {
    for (const node of this.#touched) {
      this.loads[node] = this.loads[node]! + this.#changes[node]!;
      this.#changes[node] = 0;
    }
    this.#touched.length = 0;
  }
}

// The code below performs the walk of preference-list.ts over the tokens of one data centre,
// optionally with one additional token. It allocates no lists, because planning requires millions
// of walks.

/** The constraints and target loads of the nodes of one data centre. */
export interface TokenTargets {
  /** The rack of each node, as a number. */
  readonly racks: Int32Array;
  /** The number of copies of each range, at most the number of nodes. */
  readonly replicas: number;
  /**
   * How many distinct racks a walk must visit: at most `replicas`, and at most the number of racks.
   */
  readonly requiredRacks: number;
  /** The target load of each node; above 0. */
  readonly targetLoads: Float64Array;
  /** The weight of the first node of a walk; the other nodes have weight 1. */
  readonly firstWeight: number;
}

class TokenWalk {
  /** The nodes that the last run selected, in the first `count` entries. */
  readonly taken: Int32Array;
  count = 0;
  readonly #targets: TokenTargets;
  /** The number of the last run that visited each node or rack. */
  readonly #nodeVisited: Int32Array;
  readonly #rackVisited: Int32Array;
  readonly #deferred: Int32Array;
  #deferredCount = 0;
  #racksVisited = 0;
  #runs = 0;

  constructor(targets: TokenTargets) {
    const nodes = targets.racks.length;
    this.#targets = targets;
    this.taken = new Int32Array(targets.replicas);
    this.#nodeVisited = new Int32Array(nodes);
    this.#rackVisited = new Int32Array(nodes);
    this.#deferred = new Int32Array(nodes);
  }

  /**
   * Selects the replicas of range i. If `node` is not NO_NODE, it is visited after `steps` tokens,
   * as if it had a token there. Returns whether the walk got that far.
   */
  run(owners: readonly number[], i: number, node: number, steps: number): boolean {
    this.#runs++;
    this.count = 0;
    this.#racksVisited = 0;
    this.#deferredCount = 0;
    let index = i;
    for (let step = 0; step < owners.length; step++) {
      if (step === steps && node !== NO_NODE && this.#visit(node)) return true;
      if (this.#visit(owners[index]!)) return step >= steps;
      if (++index === owners.length) index = 0;
    }
    if (steps === owners.length && node !== NO_NODE) this.#visit(node);
    return true;
  }

  /** Selects or defers the node. Returns true when the walk is complete. */
  #visit(node: number): boolean {
    const { racks, replicas, requiredRacks } = this.#targets;
    if (this.#nodeVisited[node] === this.#runs) return false;
    this.#nodeVisited[node] = this.#runs;
    const rack = racks[node]!;
    if (this.#rackVisited[rack] !== this.#runs) {
      this.#rackVisited[rack] = this.#runs;
      this.#racksVisited++;
      this.taken[this.count++] = node;
    } else if (this.#racksVisited < requiredRacks) {
      this.#deferred[this.#deferredCount++] = node;
      return false;
    } else this.taken[this.count++] = node;
    if (this.#racksVisited < requiredRacks) return false;
    for (let k = 0; k < this.#deferredCount && this.count < replicas; k++) {
      this.taken[this.count++] = this.#deferred[k]!;
    }
    this.#deferredCount = 0;
    return this.count === replicas;
  }
}
