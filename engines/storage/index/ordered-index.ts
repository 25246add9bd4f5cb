// The ids of an index in the order of their keys, in a list of leaves with at most LEAF_MAX ids.
//
// The first scan builds it by sorting, and insertions maintain it from then on, so a store that is
// never scanned has no overhead. A delete leaves its id in place. A scan that skips many such ids
// removes them.
//
// Invariants:
//  I1. Keys ascend strictly within a leaf and from leaf to leaf; no leaf stays empty.
//  I2. `changes` grows with every insertion and removal, so that a cursor can detect that its
//      position is stale.
//  I3. A shortcut is either zero, or was stored for the id in the same slot.

import assert from "node:assert";
import { sum } from "../../sum.ts";
import type { KeySource } from "../keys.ts";
import { sortIdsByKey } from "./sort-keys.ts";

export const LEAF_MAX = 512;
const LEAF_FILL = 384;
/** A full leaf only moves ids to a neighbour that has at least this many free slots. */
const LEAF_SPARE_MIN = 64;

/** The number of 32-bit words in a shortcut. */
export const SHORTCUT_WORDS = 2;

export interface Leaf {
  readonly ids: Uint32Array;
  count: number;
  /** For each slot, a shortcut from the id to its value. The engine defines and checks them. */
  shortcuts: Uint32Array | undefined;
}

function createLeaf(ids: ArrayLike<number> = []): Leaf {
  const leaf = { ids: new Uint32Array(LEAF_MAX), count: ids.length, shortcuts: undefined };
  leaf.ids.set(ids);
  return leaf;
}

/** A position between two ids: before index `at` of the leaf with index `leaf`. */
export interface OrderedPosition {
  leaf: number;
  at: number;
}

export class OrderedIndex {
  readonly #entries: KeySource;
  readonly #leaves: Leaf[] = [];
  #changes = 0;
  #hasRemoved = false;

  /** @param ids the ids of all entries, in any order */
  constructor(entries: KeySource, ids: Uint32Array) {
    this.#entries = entries;
    const count = ids.length;
    const sorted = sortIdsByKey(entries, ids);
    for (let from = 0; from < count; from += LEAF_FILL) {
      this.#leaves.push(createLeaf(sorted.subarray(from, Math.min(count, from + LEAF_FILL))));
    }
  }

  get changes(): number {
    return this.#changes;
  }

  get memoryBytes(): number {
    return sum(this.#leaves, (leaf) => leaf.ids.byteLength + (leaf.shortcuts?.byteLength ?? 0));
  }

  /** Makes all cursors seek again, because another ordered index has replaced this one. */
  invalidate(): void {
    this.#changes++;
  }

  /** Adds the id of a new key. */
  insert(id: number): void {
    this.#changes++;
    if (this.#leaves.length === 0) this.#leaves.push(createLeaf());
    const entries = this.#entries;
    const last = this.#leaves.length - 1;
    let at = 0;
    for (let high = last; at < high;) {
      const middle = (at + high) >>> 1;
      const { ids, count } = this.#leaves[middle]!;
      if (entries.compareEntries(ids[count - 1]!, id) < 0) at = middle + 1;
      else high = middle;
    }
    let leaf = this.#leaves[at]!;
    if (leaf.count === LEAF_MAX) {
      const isAppend = at === last && entries.compareEntries(leaf.ids[LEAF_MAX - 1]!, id) < 0;
      // Keys that arrive in order fill each leaf completely.
      if (isAppend) this.#leaves.push(createLeaf());
      else this.#redistributeOrSplit(at);
      if (entries.compareEntries(leaf.ids[leaf.count - 1]!, id) < 0) leaf = this.#leaves[at + 1]!;
    }
    let from = 0;
    let to = leaf.count;
    while (from < to) {
      const middle = (from + to) >>> 1;
      if (entries.compareEntries(leaf.ids[middle]!, id) < 0) from = middle + 1;
      else to = middle;
    }
    leaf.ids.copyWithin(from + 1, from, leaf.count);
    leaf.ids[from] = id;
    const word = from * SHORTCUT_WORDS;
    leaf.shortcuts
      ?.copyWithin(word + SHORTCUT_WORDS, word, leaf.count * SHORTCUT_WORDS)
      .fill(0, word, word + SHORTCUT_WORDS);
    leaf.count++;
  }

  /** Adds the id of a key that is written again after a delete, if `removeFromLeaf` removed it. */
  restore(id: number, key: Uint8Array): void {
    if (this.#hasRemoved && this.forward(this.seek(key, false)) !== id) this.insert(id);
  }

  /** Removes the matching ids from the leaf with this index. */
  removeFromLeaf(at: number, matches: (id: number) => boolean): void {
    this.#changes++;
    this.#hasRemoved = true;
    const { ids, count } = this.#leaves[at]!;
    const kept = ids.subarray(0, count).filter((id) => !matches(id));
    if (kept.length === 0) this.#leaves.splice(at, 1);
    else this.#leaves[at] = createLeaf(kept);
  }

  /** Returns the position of the first id whose key is >= `key`, or > `key` with `after`. */
  seek(key: Uint8Array, after: boolean): OrderedPosition {
    const low = this.#findLeaf(key, after);
    if (low === this.#leaves.length) return { leaf: low, at: 0 };
    const leaf = this.#leaves[low]!;
    let from = 0;
    let to = leaf.count - 1;
    while (from < to) {
      const middle = (from + to) >>> 1;
      if (this.#sortsBefore(leaf.ids[middle]!, key, after)) from = middle + 1;
      else to = middle;
    }
    return { leaf: low, at: from };
  }

  /**
   * Returns the index of the first leaf whose last key is >= `key` (> `key` with `after`), or the
   * number of leaves if there is none.
   */
  #findLeaf(key: Uint8Array, after: boolean): number {
    let low = 0;
    let high = this.#leaves.length;
    while (low < high) {
      const middle = (low + high) >>> 1;
      const leaf = this.#leaves[middle]!;
      if (this.#sortsBefore(leaf.ids[leaf.count - 1]!, key, after)) low = middle + 1;
      else high = middle;
    }
    return low;
  }

  #sortsBefore(id: number, key: Uint8Array, after: boolean): boolean {
    const order = this.#entries.compareKey(id, key);
    return order < 0 || (after && order === 0);
  }

  first(): OrderedPosition {
    return { leaf: 0, at: 0 };
  }

  /** Returns the position after the last id. */
  end(): OrderedPosition {
    return { leaf: this.#leaves.length, at: 0 };
  }

  /**
   * Returns the leaf that holds the next id in the given direction, and moves a position at the
   * edge of another leaf into it. Returns undefined at the end.
   */
  enterLeaf(position: OrderedPosition, reverse: boolean): Leaf | undefined {
    if (reverse && position.at === 0) {
      if (position.leaf === 0) return undefined;
      position.at = this.#leaves[--position.leaf]!.count;
    } else if (!reverse && position.at === this.#leaves[position.leaf]?.count) {
      position.leaf++;
      position.at = 0;
    }
    return this.#leaves[position.leaf];
  }

  /** Returns the id at the position, and advances it; 0 at the end. */
  forward(position: OrderedPosition): number {
    const leaf = this.#leaves[position.leaf];
    if (leaf === undefined) return 0;
    assert(position.at < leaf.count, "I1: a cursor position must be inside its index leaf");
    const id = leaf.ids[position.at]!;
    if (++position.at === leaf.count) {
      position.leaf++;
      position.at = 0;
    }
    return id;
  }

  /** Returns the id before the position, and moves it back; 0 at the start. */
  backward(position: OrderedPosition): number {
    if (position.at === 0) {
      if (position.leaf === 0) return 0;
      position.leaf--;
      position.at = this.#leaves[position.leaf]!.count;
    }
    return this.#leaves[position.leaf]!.ids[--position.at]!;
  }

  /**
   * Frees space in a full leaf, either by moving ids into half of the right neighbour's free slots,
   * or by splitting the leaf in two. So most leaves are at least two thirds full (as in a B*-tree;
   * Comer, Computing Surveys 1979).
   */
  #redistributeOrSplit(at: number): void {
    const leaf = this.#leaves[at]!;
    const next = this.#leaves[at + 1];
    const spare = next === undefined ? 0 : LEAF_MAX - next.count;
    if (next !== undefined && spare >= LEAF_SPARE_MIN) {
      const moved = spare >>> 1;
      next.ids.copyWithin(moved, 0, next.count);
      next.ids.set(leaf.ids.subarray(LEAF_MAX - moved));
      next.count += moved;
      next.shortcuts?.fill(0);
      leaf.count -= moved;
      return;
    }
    const half = leaf.count >>> 1;
    const right = createLeaf(leaf.ids.subarray(half, leaf.count));
    leaf.count = half;
    this.#leaves.splice(at + 1, 0, right);
    assert(leaf.count > 0 && right.count > 0, "I1: an index leaf must not be empty after a split");
  }
}
