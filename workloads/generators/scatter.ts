// Scatters popular key numbers over the key space: with YCSB's hash, which may collide, or with a
// permutation, which never does.

const OFFSET_HIGH = 0xcbf29ce4 | 0;
const OFFSET_LOW = 0x84222325 | 0;
const PRIME_LOW = 0x1b3;
const TWO_POW_32 = 2 ** 32;

/** Largest divisor for which (remainder * 2^32 + low) is exact in a double. */
const DIVISOR_MAX_ONE_STEP = 2 ** 21;

/** Largest divisor for which (remainder * 2^16 + half of low) is exact in a double. */
const DIVISOR_MAX_TWO_STEPS = 2 ** 37;

/**
 * FNV-1a over the eight octets of a number, as YCSB hashes key numbers (Utils.hash): the least
 * significant octet first, xor, then multiply by 0x100000001B3 modulo 2^64.
 *
 * A 64-bit hash is two 32-bit halves here. The prime is 2^40 + 0x1B3, so one multiplication is
 *   (high, low) * prime = (high * 0x1B3 + carry(low * 0x1B3) + (low << 8), low * 0x1B3), with the
 *   carry computed from 16-bit pieces. All steps use 32-bit integer arithmetic.
 *
 * Stores |FNV-1a-64(number)| in `pair`: `pair[0]` is the high half, `pair[1]` the low half, both
 * signed 32-bit integers. As with Java's Math.abs, -2^63 stays negative.
 *
 * The number is passed as two 32-bit halves, signed or not, since passing a large double would
 * allocate an object.
 */
export function hashNumber(numberHigh: number, numberLow: number, pair: Int32Array): void {
  let high = OFFSET_HIGH;
  let low = OFFSET_LOW;
  let octets = numberLow;
  // The carries are computed in parallel with the products instead of before them, which shortens
  // the loop's dependency chain.
  for (let i = 0; i < 4; i++) {
    low ^= octets & 0xff;
    octets >>>= 8;
    const carry = ((low >>> 16) * PRIME_LOW + (((low & 0xffff) * PRIME_LOW) >>> 16)) >>> 16;
    high = (Math.imul(high, PRIME_LOW) + carry + (low << 8)) | 0;
    low = Math.imul(low, PRIME_LOW);
  }
  octets = numberHigh;
  for (let i = 0; i < 4; i++) {
    low ^= octets & 0xff;
    octets >>>= 8;
    const carry = ((low >>> 16) * PRIME_LOW + (((low & 0xffff) * PRIME_LOW) >>> 16)) >>> 16;
    high = (Math.imul(high, PRIME_LOW) + carry + (low << 8)) | 0;
    low = Math.imul(low, PRIME_LOW);
  }
  if (high < 0) {
    low = -low | 0;
    high = low === 0 ? -high | 0 : ~high;
  }
  pair[0] = high;
  pair[1] = low;
}

/** Returns the high 32 bits of an integer from 0 to 2^53 - 1; `| 0` gives the low 32 bits. */
export function highHalf(number: number): number {
  return number < TWO_POW_32 ? 0 : Math.floor(number / TWO_POW_32) | 0;
}

/**
 * Computes (high * 2^32 + low) modulo `divisor` exactly. The halves may be signed and are read as
 * unsigned; `divisor` is an integer, 1 <= divisor < 2^53.
 */
export function moduloPair(high: number, low: number, divisor: number): number {
  if (divisor <= DIVISOR_MAX_ONE_STEP) {
    return remainder(((high >>> 0) % divisor) * TWO_POW_32 + (low >>> 0), divisor);
  }
  if (divisor <= DIVISOR_MAX_TWO_STEPS) {
    const top = (high >>> 0) % divisor;
    const upper = remainder(top * 0x10000 + (low >>> 16), divisor);
    return remainder(upper * 0x10000 + (low & 0xffff), divisor);
  }
  let rest = high >>> 0;
  for (let bit = 31; bit >= 0; bit--) {
    // Doubles the remainder modulo `divisor` without exceeding 2^53.
    rest = rest >= divisor - rest ? rest - (divisor - rest) : rest + rest;
    rest += (low >>> bit) & 1;
    if (rest === divisor) rest = 0;
  }
  return rest;
}

/**
 * x modulo divisor for integers, x below 2^53, by a division, which is faster than the
 * floating-point `%`. It is exact: the quotient is at least 1 / divisor below the next integer, and
 * its rounding error is smaller than that.
 */
function remainder(x: number, divisor: number): number {
  return x - Math.floor(x / divisor) * divisor;
}

const ROUNDS = 4;
const ROUND_KEYS = [0x9e3779b9 | 0, 0x7f4a7c15, 0x85ebca6b | 0, 0x2c1b3c6d] as const;

/**
 * A fixed permutation of 0 .. n-1, used to assign keys to ranks or to shuffle an order.
 *
 *  1. A Feistel network of `ROUNDS` rounds permutes the integers of 2b bits, the smallest even
 *     number of bits that n needs: (left, right) becomes (right, left xor f(right)) in each round.
 *  2. A result of n or more is permuted again until it is below n (cycle walking; Black and
 *     Rogaway, "Ciphers with arbitrary finite domains", CT-RSA 2002). This happens for at most
 *     three in four inputs.
 */
export class Permutation {
  private readonly items: number;
  private readonly halfBits: number;
  private readonly halfSize: number;
  private readonly halfMask: number;

  /** @param items 1 to 2^52. */
  constructor(items: number) {
    if (!(items >= 1 && items <= 2 ** 52))
      throw new RangeError(`items must be from 1 to 2^52, got ${items}`);
    this.items = items;
    this.halfBits = Math.max(1, Math.ceil(Math.log2(items) / 2));
    this.halfSize = 2 ** this.halfBits;
    this.halfMask = this.halfSize - 1;
  }

  /** The image of `index`, 0 <= index < items; it is different for every index. */
  at(index: number): number {
    let value = index;
    do {
      let left = Math.floor(value / this.halfSize);
      let right = value - left * this.halfSize;
      for (let round = 0; round < ROUNDS; round++) {
        let mixed = Math.imul(right ^ ROUND_KEYS[round]!, 0x2c1b3c6d);
        mixed ^= mixed >>> 15;
        mixed = Math.imul(mixed, 0x297a2d39);
        mixed ^= mixed >>> 13;
        const swapped = left ^ (mixed & this.halfMask);
        left = right;
        right = swapped;
      }
      value = left * this.halfSize + right;
    } while (value >= this.items);
    return value;
  }
}
