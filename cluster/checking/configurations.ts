// The configurations that a linearizability search has visited. A configuration is the set of
// linearized operations together with the object's state.
//
//   slots: an open-addressing hash table of (hash, offset of the record) pairs; offset 0 is empty
//   arena: records of 32-bit words: the state, the word ranges of the two sets, and those words
//
// The two sets hold the linearized operations: those that must be linearized ("required"), and
// those of unknown outcome ("optional"). Equal hashes are confirmed by comparing the records. Using
// two growable arrays avoids a Set's limit of 2^24 entries.

const LOAD_FACTOR_MAX = 0.7;
const HEADER_WORDS = 5;

export class ConfigurationMemo {
  #slots = new Int32Array(2 * 1024);
  #arena = new Int32Array(4096);
  #used = 1;
  #size = 0;

  get size(): number {
    return this.#size;
  }

  /** The memory used by records, in 32-bit words. */
  get words(): number {
    return this.#used;
  }

  /** Adds a configuration. Returns false if it was already present. */
  add(required: OperationSet, optional: OperationSet, state: number): boolean {
    const hash = mixHash(mixHash(required.hash ^ Math.imul(state, 0x9e3779b1)) ^ optional.hash);
    const mask = this.#slots.length / 2 - 1;
    let slot = hash & mask;
    for (;;) {
      const offset = this.#slots[2 * slot + 1]!;
      if (offset === 0) break;
      if (this.#slots[2 * slot] === hash && this.#equals(offset, required, optional, state)) {
        return false;
      }
      slot = (slot + 1) & mask;
    }
    this.#slots[2 * slot] = hash;
    this.#slots[2 * slot + 1] = this.#store(required, optional, state);
    this.#size++;
    if (this.#size > (mask + 1) * LOAD_FACTOR_MAX) this.#grow();
    return true;
  }

  #store(required: OperationSet, optional: OperationSet, state: number): number {
    const offset = this.#used;
    const needed = HEADER_WORDS + countActiveWords(required) + countActiveWords(optional);
    if (offset + needed > this.#arena.length) {
      const arena = new Int32Array(Math.max(2 * this.#arena.length, offset + needed));
      arena.set(this.#arena);
      this.#arena = arena;
    }
    const arena = this.#arena;
    arena[offset] = state;
    arena[offset + 1] = required.low;
    arena[offset + 2] = required.high;
    arena[offset + 3] = optional.low;
    arena[offset + 4] = optional.high;
    let at = offset + HEADER_WORDS;
    for (let word = required.low; word <= required.high; word++) {
      arena[at++] = required.words[word]!;
    }
    for (let word = optional.low; word <= optional.high; word++) {
      arena[at++] = optional.words[word]!;
    }
    this.#used = at;
    return offset;
  }

  #equals(offset: number, required: OperationSet, optional: OperationSet, state: number): boolean {
    const arena = this.#arena;
    if (arena[offset] !== state) return false;
    if (arena[offset + 1] !== required.low || arena[offset + 2] !== required.high) return false;
    if (arena[offset + 3] !== optional.low || arena[offset + 4] !== optional.high) return false;
    let at = offset + HEADER_WORDS;
    for (let word = required.low; word <= required.high; word++) {
      if (arena[at++] !== required.words[word]) return false;
    }
    for (let word = optional.low; word <= optional.high; word++) {
      if (arena[at++] !== optional.words[word]) return false;
    }
    return true;
  }

  #grow(): void {
    const old = this.#slots;
    const slots = new Int32Array(2 * old.length);
    const mask = slots.length / 2 - 1;
    for (let at = 0; at < old.length; at += 2) {
      if (old[at + 1] === 0) continue;
      let slot = old[at]! & mask;
      while (slots[2 * slot + 1] !== 0) slot = (slot + 1) & mask;
      slots[2 * slot] = old[at]!;
      slots[2 * slot + 1] = old[at + 1]!;
    }
    this.#slots = slots;
  }
}

/** Counts the words from `low` to `high`; 0 for an empty and for a full set. */
function countActiveWords({ low, high }: OperationSet): number {
  return Math.max(0, high - low + 1);
}

// A bit set of operations, with a hash and the range of 32-bit words that are neither all ones nor
// all zeros.
//
// Invariants:
//  I1. Words below `low` are all ones, and word `low` is not, if it exists.
//  I2. Words above `high` are all zeros, and word `high` is not, if it exists.
// So equal sets have equal `low`, `high` and words in between. That range is short, because earlier
// operations are all linearized and later operations have not begun.

export class OperationSet {
  readonly words: Int32Array;
  low = 0;
  high = -1;
  /** Depends only on the members, not on the order of insertion. */
  hash = 0;

  /** Members are 0 <= i < size. */
  constructor(size: number) {
    // One extra bit, so that the last word is never all ones.
    this.words = new Int32Array((size >>> 5) + 1);
  }

  has(i: number): boolean {
    return (this.words[i >>> 5]! & (1 << (i & 31))) !== 0;
  }

  /** Adds an operation that is not in the set. */
  add(i: number): void {
    const { words } = this;
    const word = i >>> 5;
    words[word]! |= 1 << (i & 31);
    this.hash ^= mixHash(i);
    if (word > this.high) this.high = word;
    while (words[this.low] === -1) this.low++;
  }

  /** Removes an operation that is in the set. */
  remove(i: number): void {
    const { words } = this;
    const word = i >>> 5;
    words[word]! &= ~(1 << (i & 31));
    this.hash ^= mixHash(i);
    if (word < this.low) this.low = word;
    while (this.high >= 0 && words[this.high] === 0) this.high--;
  }
}

/** The finalizer of MurmurHash3, which gives similar values very different hashes. */
function mixHash(value: number): number {
  let bits = Math.imul((value + 1) ^ ((value + 1) >>> 16), 0x85ebca6b);
  bits = Math.imul(bits ^ (bits >>> 13), 0xc2b2ae35);
  return bits ^ (bits >>> 16);
}
