// Derives the keys of a pattern from its key numbers.
//
//  I1. The bytes and the length of a key depend only on its number, not on the client or the time.
//  I2. Different numbers have different keys: the first eight bytes differ.

import { Permutation } from "../generators/scatter.ts";
import { KeyBuffer, type KeyShape, mixWord } from "../keys.ts";
import { SIZE_COUNT } from "./size-distribution.ts";

export interface PatternKeysOptions {
  readonly shape: KeyShape;
  /** The size of the range over which padded keys are scattered; undefined keeps their order. */
  readonly scattered: number | undefined;
  /** If present, the key numbers are dealt to so many prefixes in turn, and rise within each. */
  readonly prefixCount: number | undefined;
  /** `SIZE_COUNT` sizes of keys in ascending order, each at least 8 bytes. */
  readonly sizes: Float64Array;
}

/** 2^32 / golden ratio: multiplying by it spreads neighbouring numbers evenly over a table. */
const GOLDEN = 0x9e3779b9 | 0;
const TABLE_SHIFT = 32 - Math.log2(SIZE_COUNT);

/** Writes the keys of one client. Each key is valid until the next call. */
export class PatternKeys {
  readonly #isHashed: boolean;
  readonly #prefixCount: number;
  readonly #permutation: Permutation | undefined;
  readonly #sizes: Float64Array;
  readonly #buffer: KeyBuffer;
  readonly #views: (Uint8Array | undefined)[] = [];

  constructor({ shape, scattered, prefixCount, sizes }: PatternKeysOptions) {
    const range = shape === "padded" ? (prefixCount ?? scattered) : undefined;
    this.#isHashed = shape === "random";
    this.#prefixCount = prefixCount ?? 0;
    this.#permutation = range === undefined ? undefined : new Permutation(range);
    this.#sizes = sizes;
    this.#buffer = new KeyBuffer(sizes.at(-1)!, shape);
  }

  write(keyNumber: number): Uint8Array {
    let position = keyNumber;
    if (this.#prefixCount > 0) this.#writeWithPrefix(keyNumber);
    else if (this.#isHashed) this.#buffer.setHashed(keyNumber);
    else {
      if (this.#permutation !== undefined) position = this.#permutation.at(keyNumber);
      this.#buffer.set(position);
    }
    const size = this.#sizes[Math.imul(position | 0, GOLDEN) >>> TABLE_SHIFT]!;
    this.#views[size] ??= this.#buffer.bytes.subarray(0, size);
    return this.#views[size];
  }

  #writeWithPrefix(keyNumber: number): void {
    const sequence = Math.floor(keyNumber / this.#prefixCount);
    const owner = keyNumber - sequence * this.#prefixCount;
    const prefix = this.#isHashed ? mixWord(owner) : (this.#permutation?.at(owner) ?? owner);
    this.#buffer.setWords(prefix | 0, sequence | 0);
  }
}
