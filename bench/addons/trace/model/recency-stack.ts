// An LRU stack that finds the depth of an item, and the item at a depth, in O(log n). Its memory
// depends on the number of items only, not on the number of accesses.
//
//  I1. Each accessed item has a stamp from 1 on; a later access has a larger stamp. Others have 0.
//  I2. Bit s of `bits` is set exactly if an item has the stamp s; `owners[s]` is that item.
//  I3. `tree` is a Fenwick tree of the number of set bits in each word of `bits`.

/** Most items that are looked up are recent, so this many words are searched without the tree. */
const RECENT_WORDS = 6;

export class RecencyStack {
  /** The stamp of each item (I1). Stamps change in `touch`, but keep their order. */
  readonly stamps: Uint32Array;
  /** The number of items that were accessed. */
  size = 0;
  readonly #owners: Uint32Array;
  readonly #bits: Int32Array;
  readonly #tree: Int32Array;
  #nextStamp = 1;

  constructor(itemCount: number) {
    const words = Math.ceil((1.5 * itemCount) / 32) + 64;
    this.stamps = new Uint32Array(itemCount);
    this.#owners = new Uint32Array(32 * words);
    this.#bits = new Int32Array(words);
    this.#tree = new Int32Array(words + 1);
  }

  /** Returns the number of items that were accessed after this one, or -1 if it never was. */
  findDepth(item: number): number {
    const stamp = this.stamps[item]!;
    if (stamp === 0) return -1;
    const topWord = (this.#nextStamp - 1) >>> 5;
    if (topWord - (stamp >>> 5) < RECENT_WORDS) {
      let depth = countBits(this.#bits[stamp >>> 5]! >>> (stamp & 31)) - 1;
      for (let word = topWord; word > stamp >>> 5; word--) depth += countBits(this.#bits[word]!);
      return depth;
    }
    const tree = this.#tree;
    let count = countBits(this.#bits[stamp >>> 5]! << (31 - (stamp & 31)));
    for (let i = stamp >>> 5; i > 0; i -= i & -i) count += tree[i]!;
    return this.size - count;
  }

  /** Returns the item at a depth from 0 to `size` - 1. */
  findItem(depth: number): number {
    const topWord = (this.#nextStamp - 1) >>> 5;
    if (depth < 16 * RECENT_WORDS) {
      for (let word = topWord, rest = depth; word > topWord - RECENT_WORDS; word--) {
        let bits = this.#bits[word]!;
        rest -= countBits(bits);
        if (rest >= 0) continue;
        for (rest += countBits(bits); rest > 0; rest--) bits ^= 1 << (31 - Math.clz32(bits));
        return this.#owners[32 * word + 31 - Math.clz32(bits)]!;
      }
    }
    const tree = this.#tree;
    let olderCount = this.size - 1 - depth;
    let word = 0;
    for (let step = 1 << (31 - Math.clz32(tree.length)); step > 0; step >>= 1) {
      if (word + step >= tree.length || tree[word + step]! > olderCount) continue;
      word += step;
      olderCount -= tree[word]!;
    }
    let bits = this.#bits[word]!;
    for (; olderCount > 0; olderCount--) bits &= bits - 1;
    return this.#owners[32 * word + 31 - Math.clz32(bits & -bits)]!;
  }

  /** Moves an item to depth 0. */
  touch(item: number): void {
    if (this.#nextStamp === this.#owners.length) this.#renumber();
    const old = this.stamps[item]!;
    if (old === 0) this.size++;
    else this.#flip(old, -1);
    const stamp = this.#nextStamp++;
    this.stamps[item] = stamp;
    this.#owners[stamp] = item;
    this.#flip(stamp, 1);
  }

  #flip(stamp: number, change: number): void {
    const tree = this.#tree;
    this.#bits[stamp >>> 5]! ^= 1 << (stamp & 31);
    for (let i = (stamp >>> 5) + 1; i < tree.length; i += i & -i) tree[i]! += change;
  }

  /** Closes the gaps between the stamps. */
  #renumber(): void {
    const bits = this.#bits;
    const tree = this.#tree;
    const owners = this.#owners;
    let next = 1;
    for (let stamp = 1; stamp < owners.length; stamp++) {
      if ((bits[stamp >>> 5]! & (1 << (stamp & 31))) === 0) continue;
      owners[next] = owners[stamp]!;
      this.stamps[owners[next]!] = next++;
    }
    this.#nextStamp = next;
    bits.fill(0).fill(-1, 0, next >>> 5);
    bits[next >>> 5] = ~(-1 << (next & 31));
    bits[0]! &= ~1;
    tree.fill(0);
    for (let i = 1; i < tree.length; i++) {
      tree[i]! += countBits(bits[i - 1]!);
      const parent = i + (i & -i);
      if (parent < tree.length) tree[parent]! += tree[i]!;
    }
  }
}

function countBits(word: number): number {
  const pairs = word - ((word >>> 1) & 0x55555555);
  const nibbles = (pairs & 0x33333333) + ((pairs >>> 2) & 0x33333333);
  return Math.imul((nibbles + (nibbles >>> 4)) & 0x0f0f0f0f, 0x01010101) >>> 24;
}
