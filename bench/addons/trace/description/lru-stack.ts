// Simulates LRU caches of all sizes at once: a cache of size c holds the keys that lie entirely
// within the top c of one stack (Mattson et al., 1970). Keys have weights, and can be removed.
//
// Removing a key must not lift the keys below it, since a cache does not get back what it has
// evicted. So the key leaves a gap, which stands for free space:
//
//  1. A key that is removed, or moved to the top, becomes a gap of its weight.
//  2. A key that is put on top uses up its weight from the highest gaps. A cache that contains
//     those gaps thus evicts nothing, and a smaller one does.

import { ensureIndex } from "../../../../workloads/traces/growing-arrays.ts";

/** The tree sums blocks of 32 slots, so it is small enough for the processor's cache. */
const BLOCK_BITS = 5;

/**
 *  I1. Each `put` takes the next slot, from 1 on, so a higher slot is higher in the stack.
 *  I2. `tree` is a Fenwick tree over the sums of `weights` per block, and `total` is their sum.
 *  I3. `gaps` is a max-heap of the slots that have a weight but no key.
 */
export class LruStack {
  /** The slot of each key, or 0. */
  private readonly slots: Uint32Array;
  private readonly weights: Uint32Array;
  private readonly tree: Float64Array;
  private gaps = new Uint32Array(64);
  private gapCount = 0;
  private topSlot = 0;
  private total = 0;

  /** @param putsMax the maximum number of calls of `put` before the next `clear` */
  constructor(keyCount: number, putsMax: number) {
    this.slots = new Uint32Array(keyCount);
    this.weights = new Uint32Array(putsMax + 1);
    this.tree = new Float64Array((putsMax >>> BLOCK_BITS) + 2);
  }

  clear(): void {
    this.slots.fill(0);
    this.weights.fill(0, 0, this.topSlot + 1);
    this.tree.fill(0);
    this.gapCount = 0;
    this.topSlot = 0;
    this.total = 0;
  }

  /** Returns 0 if the key is not in the stack. */
  getWeight(key: number): number {
    return this.weights[this.slots[key]!]!;
  }

  /** Returns the size of the smallest cache that holds the key, or 0 if none does. */
  findDepth(key: number): number {
    const slot = this.slots[key]!;
    if (slot === 0) return 0;
    const { tree, weights } = this;
    const block = slot >>> BLOCK_BITS;
    let below = 0;
    for (let i = block; i > 0; i -= i & -i) below += tree[i]!;
    for (let i = block << BLOCK_BITS; i < slot; i++) below += weights[i]!;
    return this.total - below;
  }

  /** Makes the key the most recently used one. The weight is a whole number from 1 to 2^32 - 1. */
  put(key: number, weight: number): void {
    this.remove(key);
    for (let needed = weight; needed > 0 && this.gapCount > 0;) {
      const gap = this.gaps[0]!;
      const taken = Math.min(needed, this.weights[gap]!);
      this.addWeight(gap, -taken);
      if (this.weights[gap] === 0) this.popGap();
      needed -= taken;
    }
    this.slots[key] = ++this.topSlot;
    this.addWeight(this.topSlot, weight);
  }

  /** Does nothing if the key is not in the stack. */
  remove(key: number): void {
    const slot = this.slots[key]!;
    if (slot === 0) return;
    this.slots[key] = 0;
    if (this.gapCount === this.gaps.length) this.gaps = ensureIndex(this.gaps, this.gapCount);
    const { gaps } = this;
    let at = this.gapCount++;
    for (; at > 0 && gaps[(at - 1) >> 1]! < slot; at = (at - 1) >> 1) {
      gaps[at] = gaps[(at - 1) >> 1]!;
    }
    gaps[at] = slot;
  }

  private popGap(): void {
    const { gaps } = this;
    const count = --this.gapCount;
    const last = gaps[count]!;
    let at = 0;
    for (let child = 1; child < count; child = 2 * at + 1) {
      if (child + 1 < count && gaps[child + 1]! > gaps[child]!) child++;
      if (gaps[child]! < last) break;
      gaps[at] = gaps[child]!;
      at = child;
    }
    gaps[at] = last;
  }

  private addWeight(slot: number, change: number): void {
    const { tree } = this;
    this.weights[slot]! += change;
    this.total += change;
    for (let i = (slot >>> BLOCK_BITS) + 1; i < tree.length; i += i & -i) tree[i]! += change;
  }
}
