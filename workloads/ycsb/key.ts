// Writes YCSB's keys: "user", then the decimal number, padded with zeros on the left.
//
// The digits are written right-aligned into one buffer, four at a time from a table, and preceded
// by the prefix. A key is a view that ends at the end of the buffer.
//
//  I1. Every key writes all twenty digit positions, so no digits of the previous key remain.
//  I2. The bytes before digits and prefix are always "0". Keys include them only if `zeroPadding`
//  exceeds 20, and then all have the same length.

import { hashNumber, highHalf } from "../generators/scatter.ts";

const DIGITS = 20;
const PREFIX = "user";
const PREFIX_WORD = 0x75736572;
const CODE_ZERO = 48;

/** The ASCII digits of 0 to 9999 as big-endian words. */
const FOUR_DIGITS = new Uint32Array(10_000);
for (let i = 0; i < 10_000; i++) {
  const text = String(i).padStart(4, "0");
  FOUR_DIGITS[i] = Buffer.from(text, "latin1").readUInt32BE(0);
}

/** Largest `zeroPadding`, which gives the longest key that engines accept. */
export const ZERO_PADDING_MAX = 65_535 - PREFIX.length;

export interface KeyOptions {
  /** Whether keys contain |FNV-1a-64(key number)| (`insertorder=hashed`) or the number itself. */
  readonly hashed: boolean;
  /** Minimum number of digits, 0 to ZERO_PADDING_MAX. */
  readonly zeroPadding: number;
}

export class KeyWriter {
  private readonly hashed: boolean;
  private readonly zeroPadding: number;
  private readonly view: DataView;
  private readonly end: number;
  private readonly pair = new Int32Array(2);
  /** Views of keys, indexed by number of digits. */
  private readonly views: Uint8Array[] = [];

  constructor(options: KeyOptions) {
    this.hashed = options.hashed;
    this.zeroPadding = Math.max(1, options.zeroPadding);
    const digitsMax = Math.max(DIGITS, this.zeroPadding);
    const bytes = new Uint8Array(PREFIX.length + digitsMax).fill(CODE_ZERO);
    this.end = bytes.length;
    this.view = new DataView(bytes.buffer);
    const digitsMin = this.zeroPadding;
    for (let digits = 0; digits <= digitsMax; digits++) {
      const start = this.end - Math.max(digits, digitsMin) - PREFIX.length;
      this.views.push(bytes.subarray(start));
    }
  }

  /** Returns the key of a number from 0 to 2^53 - 1: a view, valid until the next call. */
  write(keyNumber: number): Uint8Array {
    const high = highHalf(keyNumber);
    if (!this.hashed) return this.writePair(high, keyNumber | 0);
    hashNumber(high, keyNumber | 0, this.pair);
    return this.writePair(this.pair[0]!, this.pair[1]!);
  }

  /**
   * Writes the key for a 64-bit number given as two 32-bit halves. The number must be non-negative
   * or -2^63, which YCSB also prints as negative.
   */
  writePair(high: number, low: number): Uint8Array {
    if (high < 0) return Buffer.from(`${PREFIX}-9223372036854775808`, "latin1");
    // Splits the number into units of 10^8 and the rest: 2^48 = 2814749 * 10^8 + 76710656, 2^32 =
    // 42 * 10^8 + 94967296. Both sums stay below 2^53. Adding a half before multiplying by 10^-8
    // keeps the product further from an integer than its rounding error, so the quotients are
    // exact.
    const upper = high >>> 16;
    const lower = high & 0xffff;
    const rest = upper * 76_710_656 + lower * 94_967_296 + (low >>> 0);
    const carry = ((rest + 0.5) * 1e-8) | 0;
    const digits0To7 = (rest - carry * 100_000_000) | 0;
    const quotient = upper * 2_814_749 + lower * 42 + carry;
    const digits16To19 = ((quotient + 0.5) * 1e-8) | 0;
    const digits8To15 = (quotient - digits16To19 * 100_000_000) | 0;

    const end = this.end;
    const view = this.view;
    const middle = (digits8To15 / 10_000) | 0;
    const bottom = (digits0To7 / 10_000) | 0;
    view.setUint32(end - 20, FOUR_DIGITS[digits16To19]!);
    view.setUint32(end - 16, FOUR_DIGITS[middle]!);
    view.setUint32(end - 12, FOUR_DIGITS[digits8To15 - middle * 10_000]!);
    view.setUint32(end - 8, FOUR_DIGITS[bottom]!);
    view.setUint32(end - 4, FOUR_DIGITS[digits0To7 - bottom * 10_000]!);

    let digits: number;
    if (digits16To19 !== 0) digits = 16 + countDigits(digits16To19);
    else if (digits8To15 !== 0) digits = 8 + countDigits(digits8To15);
    else digits = countDigits(digits0To7);
    if (digits < this.zeroPadding) digits = this.zeroPadding;
    view.setUint32(end - digits - 4, PREFIX_WORD);
    return this.views[digits]!;
  }
}

/** Number of decimal digits of an integer below 10^8; 1 for 0. */
function countDigits(value: number): number {
  if (value < 10_000) return value < 100 ? (value < 10 ? 1 : 2) : value < 1000 ? 3 : 4;
  return value < 1_000_000 ? (value < 100_000 ? 5 : 6) : value < 10_000_000 ? 7 : 8;
}
