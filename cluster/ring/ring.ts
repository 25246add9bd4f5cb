// The consistent-hash ring assigns positions from 0 to 2^32 - 1 to nodes. A vnode ends at its
// token, inclusive, and starts after the previous token; the first vnode also has the positions
// after the last token. In other words, tokens are points on a circle, and a key belongs to the
// next point clockwise. Equal partitions are evenly spaced tokens.
//
//  I1. Tokens are strictly ascending, so each position belongs to exactly one vnode.
//  I2. Each vnode has one owner, an index into `nodes`, which are sorted by id.
//  I3. A ring is immutable; each epoch has its own.

import assert from "node:assert";
import { checkNodes, type RingNode } from "./nodes.ts";
import { RING_POSITIONS } from "./position.ts";

/** The strategy that placed the tokens. */
export type StrategyName = "fixed-partitions" | "random-tokens";

interface RingFields {
  /** The version number of the ring: a positive integer that grows with each change. */
  readonly epoch: number;
  readonly strategy: StrategyName;
  readonly nodes: readonly RingNode[];
  readonly tokens: Uint32Array;
  /** The owner of each vnode, as an index into `nodes` sorted by id. */
  readonly owners: Uint16Array;
}

export class Ring implements RingFields {
  readonly epoch: number;
  readonly strategy: StrategyName;
  readonly nodes: readonly RingNode[];
  readonly tokens: Uint32Array;
  readonly owners: Uint16Array;
  /** A lookup table: for each prefix of leading position bits, the number of tokens before it. */
  readonly #tokensBefore: Uint32Array;
  readonly #bucketShift: number;

  /** @throws RingError `RING_NODES` */
  constructor(fields: RingFields) {
    const { epoch, strategy, nodes, tokens, owners } = fields;
    assert(Number.isSafeInteger(epoch) && epoch >= 1, "the epoch must be a positive integer");
    assert(
      tokens.length > 0 && tokens.length === owners.length,
      "I2: each vnode must have one owner",
    );
    this.epoch = epoch;
    this.strategy = strategy;
    this.nodes = checkNodes(nodes);
    this.tokens = tokens.slice();
    this.owners = owners.slice();
    for (let vnode = 0; vnode < tokens.length; vnode++) {
      assert(vnode === 0 || tokens[vnode]! > tokens[vnode - 1]!, "I1: tokens must be ascending");
      assert(owners[vnode]! < nodes.length, "I2: owner index is out of range");
    }
    const bits = Math.min(20, Math.max(1, Math.ceil(Math.log2(tokens.length))));
    this.#bucketShift = 32 - bits;
    this.#tokensBefore = new Uint32Array(2 ** bits + 1);
    let vnode = 0;
    for (let bucket = 0; bucket <= 2 ** bits; bucket++) {
      while (vnode < tokens.length && tokens[vnode]! < bucket * 2 ** this.#bucketShift) vnode++;
      this.#tokensBefore[bucket] = vnode;
    }
  }

  /** Returns the vnode of a position, from 0 to `tokens.length` - 1. */
  lookup(position: number): number {
    assert(position >>> 0 === position, "a position must be an integer from 0 to 2^32 - 1");
    const { tokens } = this;
    const bucket = position >>> this.#bucketShift;
    let low = this.#tokensBefore[bucket]!;
    let high = this.#tokensBefore[bucket + 1]!;
    while (low < high) {
      const middle = (low + high) >>> 1;
      if (tokens[middle]! < position) low = middle + 1;
      else high = middle;
    }
    return low === tokens.length ? 0 : low;
  }

  ownerOf(vnode: number): RingNode {
    return this.nodes[this.owners[vnode]!]!;
  }

  /** Returns the number of positions in a vnode, from 1 to 2^32. */
  sizeOf(vnode: number): number {
    const last = this.tokens.length - 1;
    if (vnode > 0) return this.tokens[vnode]! - this.tokens[vnode - 1]!;
    return this.tokens[0]! - this.tokens[last]! + RING_POSITIONS;
  }
}
