// The keys of one operation list: a fixed pool with skewed popularity, and near neighbours of those
// keys, which are mostly absent from the store.

import type { CaseRandom } from "../../../engines/conformance/bytes.ts";

/** The key lengths that all engines of a run accept, in bytes, inclusive. */
export interface KeyLimits {
  readonly minKeyBytes: number;
  readonly maxKeyBytes: number;
}

/** Bytes at which sort orders and text encodings tend to differ. */
const EDGE_CASE_BYTES = [0, 1, 0x2f, 0x61, 0x62, 0x7f, 0x80, 0xc3, 0xfe, 0xff];
const LONG_KEY_BYTES_MAX = 5000;
const PREFIXES = ["user", "user:", "user:profile:", "\u00ff\u00ff"].map((text) =>
  Uint8Array.from(Buffer.from(text, "latin1")),
);

export class KeyPool {
  readonly #random: CaseRandom;
  readonly #limits: KeyLimits;
  readonly #keys: Uint8Array[] = [];

  constructor(random: CaseRandom, limits: KeyLimits, count: number) {
    this.#random = random;
    this.#limits = limits;
    for (let i = 0; i < count; i++) this.#keys.push(this.#fitToLimits(this.#createKey(i)));
  }

  /** Picks a key from the pool. Cubing a uniform draw makes the first keys more likely. */
  pick(): Uint8Array {
    const draw = this.#random.below(1 << 16) / (1 << 16);
    return this.#keys[Math.floor(this.#keys.length * draw ** 3)]!;
  }

  /** Picks a pool key, or a neighbour: one byte longer or shorter, or with one bit flipped. */
  pickNearby(): Uint8Array {
    const key = this.pick();
    const choice = this.#random.below(8);
    if (choice === 0) return this.#fitToLimits(concat(key, [0]));
    if (choice === 1) return this.#fitToLimits(concat(key, [0xff]));
    if (choice === 2) return this.#fitToLimits(key.subarray(0, -1));
    if (choice === 3 && key.length > 0) {
      const flipped = key.slice();
      flipped[this.#random.below(key.length)]! ^= 1 << this.#random.below(8);
      return flipped;
    }
    return key;
  }

  #createKey(i: number): Uint8Array {
    const random = this.#random;
    const shape = random.below(100);
    if (shape < 25) return this.#createEdgeCaseKey(random.below(4));
    if (shape < 60) {
      const digits = String(random.below(1_000_000)).padStart(8, "0");
      return concat(random.pick(PREFIXES), Buffer.from(digits, "latin1"));
    }
    if (shape < 94) return random.bytes(1 + random.below(24));
    // Long keys that differ only in their last or their first byte.
    const long = new Uint8Array(random.below(LONG_KEY_BYTES_MAX)).fill(random.pick([0x61, 0xff]));
    return random.below(2) === 0 ? concat(long, [i & 0xff]) : concat([i & 0xff], long);
  }

  #createEdgeCaseKey(length: number): Uint8Array {
    const key = new Uint8Array(length);
    for (let i = 0; i < length; i++) key[i] = this.#random.pick(EDGE_CASE_BYTES);
    return key;
  }

  /** Pads a short key, or truncates a long one at the front so that distinct endings survive. */
  #fitToLimits(key: Uint8Array): Uint8Array {
    const { minKeyBytes, maxKeyBytes } = this.#limits;
    if (key.length < minKeyBytes) return concat(key, new Uint8Array(minKeyBytes - key.length));
    return key.length > maxKeyBytes ? key.slice(key.length - maxKeyBytes) : key;
  }
}

function concat(a: ArrayLike<number>, b: ArrayLike<number>): Uint8Array {
  const joined = new Uint8Array(a.length + b.length);
  joined.set(a);
  joined.set(b, a.length);
  return joined;
}
