// Keys and values for the conformance cases, and the seeded generator that selects them.

const ENCODER = new TextEncoder();

export function encodeText(value: string): Uint8Array {
  return ENCODER.encode(value);
}

export function makeBytes(...values: number[]): Uint8Array {
  return Uint8Array.from(values);
}

/** Returns `length` pseudo-random bytes that are determined by `seed`. */
export function makePattern(seed: number, length: number): Uint8Array {
  const out = new Uint8Array(length);
  let state = (seed * 2_654_435_761 + 1) >>> 0;
  for (let i = 0; i < length; i++) {
    state = (Math.imul(state, 1_664_525) + 1_013_904_223) >>> 0;
    out[i] = state >>> 24;
  }
  return out;
}

/**
 * Returns keys that stores often mishandle, in bytewise order: the empty key, zeros and 0xFF,
 * prefixes of each other, bytes on both sides of the sign bit, and pairs that become equal when
 * decoded as UTF-8.
 */
export function listEdgeCaseKeys(minBytes: number, maxBytes: number): Uint8Array[] {
  const keys = [
    makeBytes(),
    makeBytes(0),
    makeBytes(0, 0),
    makeBytes(0, 0xff),
    makeBytes(1),
    encodeText("a"),
    encodeText("a\0"),
    encodeText("a\0\0"),
    encodeText("aa"),
    encodeText("ab"),
    encodeText("abc"),
    encodeText("abcd"),
    encodeText("b"),
    makeBytes(0x7f),
    makeBytes(0x80),
    makeBytes(0x81),
    makeBytes(0xc0),
    makeBytes(0xc1),
    makeBytes(0xef, 0xbf, 0xbd),
    makeBytes(0xfe),
    makeBytes(0xfe, 0xff),
    makeBytes(0xff),
    makeBytes(0xff, 0),
    makeBytes(0xff, 0xff),
    makeBytes(0xff, 0xff, 0xff),
    new Uint8Array(300).fill(0xff),
  ];
  return keys
    .filter((key) => key.length >= minBytes && key.length <= maxBytes)
    .sort(Buffer.compare);
}

// A small seeded random generator (mulberry32), so that a failed case can be reproduced.

export class CaseRandom {
  #state: number;

  constructor(seed: number) {
    this.#state = seed >>> 0;
  }

  /** A 32-bit unsigned integer. */
  next(): number {
    this.#state = (this.#state + 0x6d2b79f5) >>> 0;
    let mixed = Math.imul(this.#state ^ (this.#state >>> 15), this.#state | 1);
    mixed ^= mixed + Math.imul(mixed ^ (mixed >>> 7), mixed | 61);
    return (mixed ^ (mixed >>> 14)) >>> 0;
  }

  /** An integer in [0, bound). */
  below(bound: number): number {
    return this.next() % bound;
  }

  /** A random item of a non-empty array. */
  pick<T>(items: readonly T[]): T {
    return items[this.below(items.length)]!;
  }

  bytes(length: number): Uint8Array {
    const out = new Uint8Array(length);
    for (let i = 0; i < length; i++) out[i] = this.next() & 0xff;
    return out;
  }
}
