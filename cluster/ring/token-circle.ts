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
import { NOBODY } from "./circle.ts";
import { RING_POSITIONS } from "./ring.ts";

export class TokenCircle {
  readonly tokens: number[];
  readonly owners: number[];
  readonly loads: Float64Array;
  readonly #targets: TokenTargets;
  /** Each node's current goal: its target load, or less while it is still receiving tokens. */
  readonly #aims: Float64Array;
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
    this.#aims = targets.due.slice();
    this.#walk = new TokenWalk(targets);
    this.#changes = new Float64Array(nodes);
    this.#slopes = new Float64Array(nodes);
    for (let i = 0; i < tokens.length; i++) {
      this.#walk.run(this.owners, i, NOBODY, 0);
      this.#change(this.#sizeOf(i));
    }
    this.#apply();
  }

  /** Returns the number of positions in range i, from 1 to 2^32. */
  widthOf(i: number): number {
    const before = i > 0 ? this.tokens[i - 1]! : this.tokens.at(-1)! - RING_POSITIONS;
    return this.tokens[i]! - before;
  }

  /** Sets the node's current goal to a fraction, from 0 to 1, of its target load. */
  aimAt(node: number, share: number): void {
    this.#aims[node] = this.#targets.due[node]! * share;
  }

  /**
   * Returns the best position at which to cut range i for `node`, and the gain in balance, which is
   * negative if the balance gets worse. The effect on earlier ranges is constant, and the effect on
   * range i is proportional to the part that is cut off, so the optimum is the vertex of a
   * parabola. Returns undefined if the range is too narrow.
   *
   * @param widthMin the minimum width of both parts, capped at half of the range
   */
  bestCut(i: number, node: number, widthMin: number): { token: number; gain: number } | undefined {
    const width = this.widthOf(i);
    if (width < 2) return undefined;
    this.#tryCut(i, 0, node, 1);
    const slopes = this.#slopes;
    this.#slopeNodes.length = 0;
    this.#walk.run(this.owners, i, node, 0);
    this.#addSlopes(1);
    this.#walk.run(this.owners, i, node, this.tokens.length);
    this.#addSlopes(-1);
    const { due } = this.#targets;
    let slope = 0;
    let bend = 0;
    for (const each of this.#slopeNodes) {
      const off = this.loads[each]! - this.#aims[each]! + this.#changes[each]!;
      slope += (slopes[each]! * off) / due[each]!;
      bend += slopes[each]! ** 2 / due[each]!;
    }
    const least = Math.max(1, Math.min(widthMin, Math.floor(width / 2)));
    const best = bend === 0 ? width / 2 : (-slope / bend) * RING_POSITIONS;
    const front = Math.max(least, Math.min(width - least, Math.round(best)));
    for (const each of this.#slopeNodes) {
      if (this.#changes[each] === 0) this.#touched.push(each);
      this.#changes[each] = this.#changes[each]! + slopes[each]! * (front / RING_POSITIONS);
      slopes[each] = 0;
    }
    const token = (this.tokens[i]! - (width - front) + RING_POSITIONS) % RING_POSITIONS;
    return { token, gain: this.#takeBack() };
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
    this.#tryCut(i, this.#frontOf(i, token), node, 1);
    this.#apply();
    // The first range wraps around, so a cut in it may lie after the last token.
    const at = i === 0 && token > this.tokens.at(-1)! ? this.tokens.length : i;
    this.tokens.splice(at, 0, token);
    this.owners.splice(at, 0, node);
    assert(at === 0 || this.tokens[at - 1]! < token, "I1: tokens must be ascending");
    return at;
  }

  /** Returns the gain in balance from removing token i, which must not be the only token. */
  gainOfRemoval(i: number): number {
    const token = this.tokens[i]!;
    const node = this.owners[i]!;
    this.#takeOut(i);
    const gain = this.#takeBack();
    this.tokens.splice(i, 0, token);
    this.owners.splice(i, 0, node);
    return gain;
  }

  remove(i: number): void {
    this.#takeOut(i);
    this.#apply();
  }

  /**
   * Returns the best position for token i between its neighbours. While the token moves, the walks
   * stay the same and the loads change linearly, so the optimum is the vertex of a parabola.
   *
   * @param widthMin the minimum width of both adjacent ranges, if they are that wide now
   */
  bestToken(i: number, widthMin: number): number {
    const { due } = this.#targets;
    const next = (i + 1) % this.tokens.length;
    if (next === i) return this.tokens[i]!;
    this.#walk.run(this.owners, i, NOBODY, 0);
    this.#change(1);
    this.#walk.run(this.owners, next, NOBODY, 0);
    this.#change(-1);
    let slope = 0;
    let bend = 0;
    for (const node of this.#touched) {
      const change = this.#changes[node]!;
      slope += (change * (this.loads[node]! - this.#aims[node]!)) / due[node]!;
      bend += (change * change) / due[node]!;
      this.#changes[node] = 0;
    }
    this.#touched.length = 0;
    if (bend === 0) return this.tokens[i]!;
    const back = Math.min(this.tokens[i]!, Math.max(0, this.widthOf(i) - widthMin));
    const room = Math.max(0, this.widthOf(next) - widthMin);
    const ahead = Math.min(RING_POSITIONS - 1 - this.tokens[i]!, room);
    const shift = Math.round((-slope / bend) * RING_POSITIONS);
    return this.tokens[i]! + Math.max(-back, Math.min(ahead, shift));
  }

  /** Moves token i to a position between its neighbours. */
  slide(i: number, token: number): void {
    const share = (token - this.tokens[i]!) / RING_POSITIONS;
    this.#walk.run(this.owners, i, NOBODY, 0);
    this.#change(share);
    this.#walk.run(this.owners, (i + 1) % this.tokens.length, NOBODY, 0);
    this.#change(-share);
    this.#apply();
    this.tokens[i] = token;
    assert(i === 0 || this.tokens[i - 1]! < token, "I1: tokens must be ascending");
    assert(
      i === this.tokens.length - 1 || token < this.tokens[i + 1]!,
      "I1: tokens must be ascending",
    );
  }

  #takeOut(i: number): void {
    const [token] = this.tokens.splice(i, 1);
    const [node] = this.owners.splice(i, 1);
    assert(this.tokens.length > 0, "the last token must not be removed");
    const next = i % this.tokens.length;
    this.#tryCut(next, this.#frontOf(next, token!), node!, -1);
  }

  /** Returns the number of positions that a cut at `token` splits off the front of range i. */
  #frontOf(i: number, token: number): number {
    const end = this.tokens[i]! >= token ? this.tokens[i]! : this.tokens[i]! + RING_POSITIONS;
    return this.widthOf(i) - (end - token);
  }

  /**
   * Records the load changes of cutting off the first `positions` of range i for `node`. With sign
   * -1, records the changes of undoing such a cut.
   */
  #tryCut(i: number, positions: number, node: number, sign: 1 | -1): void {
    const count = this.tokens.length;
    const front = positions / RING_POSITIONS;
    const back = this.#sizeOf(i) - front;
    this.#walk.run(this.owners, i, NOBODY, 0);
    this.#change(-sign * (front + back));
    this.#walk.run(this.owners, i, node, count);
    this.#change(sign * back);
    this.#walk.run(this.owners, i, node, 0);
    this.#change(sign * front);
    let start = i;
    for (let steps = 1; steps < count; steps++) {
      start = start === 0 ? count - 1 : start - 1;
      if (!this.#walk.run(this.owners, start, NOBODY, steps)) break;
      const size = this.#sizeOf(start);
      this.#change(-sign * size);
      this.#walk.run(this.owners, start, node, steps);
      this.#change(sign * size);
    }
  }

  #sizeOf(i: number): number {
    return this.widthOf(i) / RING_POSITIONS;
  }

  /** Adds `size` to the load changes of all nodes that the last walk selected. */
  #change(size: number): void {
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
    const { due } = this.#targets;
    let gain = 0;
    for (let i = 0; i < this.#touched.length; i++) {
      const node = this.#touched[i]!;
      const change = this.#changes[node]!;
      if (this.#touched.indexOf(node) !== i) continue;
      const off = this.loads[node]! - this.#aims[node]!;
      gain -= (change * (2 * off + change)) / due[node]!;
    }
    return gain;
  }

  #takeBack(): number {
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
  readonly racksWanted: number;
  /** The target load of each node; above 0. */
  readonly due: Float64Array;
  /** The weight of the first node of a walk; the other nodes have weight 1. */
  readonly firstWeight: number;
}

class TokenWalk {
  /** The nodes that the last run selected, in the first `count` entries. */
  readonly taken: Int32Array;
  count = 0;
  readonly #targets: TokenTargets;
  /** The number of the last run that visited each node or rack. */
  readonly #nodeMet: Int32Array;
  readonly #rackMet: Int32Array;
  readonly #aside: Int32Array;
  #asideCount = 0;
  #racksMet = 0;
  #runs = 0;

  constructor(targets: TokenTargets) {
    const nodes = targets.racks.length;
    this.#targets = targets;
    this.taken = new Int32Array(targets.replicas);
    this.#nodeMet = new Int32Array(nodes);
    this.#rackMet = new Int32Array(nodes);
    this.#aside = new Int32Array(nodes);
  }

  /**
   * Selects the replicas of range i. If `node` is not NO_NODE, it is visited after `steps` tokens,
   * as if it had a token there. Returns whether the walk got that far.
   */
  run(owners: readonly number[], i: number, node: number, steps: number): boolean {
    this.#runs++;
    this.count = 0;
    this.#racksMet = 0;
    this.#asideCount = 0;
    let at = i;
    for (let step = 0; step < owners.length; step++) {
      if (step === steps && node !== NOBODY && this.#meet(node)) return true;
      if (this.#meet(owners[at]!)) return step >= steps;
      if (++at === owners.length) at = 0;
    }
    if (steps === owners.length && node !== NOBODY) this.#meet(node);
    return true;
  }

  /** Selects or defers the node. Returns true when the walk is complete. */
  #meet(node: number): boolean {
    const { racks, replicas, racksWanted } = this.#targets;
    if (this.#nodeMet[node] === this.#runs) return false;
    this.#nodeMet[node] = this.#runs;
    const rack = racks[node]!;
    if (this.#rackMet[rack] !== this.#runs) {
      this.#rackMet[rack] = this.#runs;
      this.#racksMet++;
      this.taken[this.count++] = node;
    } else if (this.#racksMet < racksWanted) {
      this.#aside[this.#asideCount++] = node;
      return false;
    } else this.taken[this.count++] = node;
    if (this.#racksMet < racksWanted) return false;
    for (let k = 0; k < this.#asideCount && this.count < replicas; k++) {
      this.taken[this.count++] = this.#aside[k]!;
    }
    this.#asideCount = 0;
    return this.count === replicas;
  }
}
