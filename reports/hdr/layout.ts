// HdrHistogram's mapping of values to cells (AbstractHistogram.java).
//
// 1. The lowest discernible value, rounded down to a power of two, is the unit: 2^unitMagnitude.
// 2. Bucket 0 holds subBucketCount cells of one unit, enough for 2 * 10^digits of them, rounded up
//    to a power of two. A further bucket b holds subBucketCount / 2 cells of 2^b units: its lower
//    half is already covered, twice as finely, by the buckets before it.
// 3. The index of a cell is therefore b * subBucketCount / 2 + (value / (2^b units)).
//
// Values are integers from 0 to 2^53 - 1, kept in doubles. Division by a power of two is exact, so
// no step needs a BigInt. Fractions are dropped. Numbers known to fit in 32 bits are truncated with
// `| 0`, because `Math.floor` caused repeated deoptimization on this path.

import { HistogramError } from "./errors.ts";

/** The largest value that a cell can stand for, inclusive. */
export const MAX_VALUE = Number.MAX_SAFE_INTEGER;

const TWO_POW_32 = 4294967296;

/** 2^0 to 2^53, inclusive. */
const POWERS_OF_TWO = Array.from({ length: 54 }, (_, exponent) => 2 ** exponent);

/** Number of bits of an integer from 0 to 2^53 - 1; 0 for 0. */
function bitLength(value: number): number {
  const high = (value / TWO_POW_32) | 0;
  return high > 0 ? 64 - Math.clz32(high) : 32 - Math.clz32(value | 0);
}

export class Layout {
  /** The requested value, not yet rounded down to a power of two. */
  readonly lowestDiscernibleValue: number;
  /** 0 to 5, inclusive. */
  readonly significantDigits: number;
  /** log2 of the unit. */
  readonly unitMagnitude: number;
  readonly subBucketCount: number;
  /** log2 of subBucketCount / 2. */
  readonly subBucketHalfMagnitude: number;

  /**
   * @throws HistogramError HDR_OPTION if the digits are not from 0 to 5, the lowest value is not a
   *         positive integer, or the two together need more than 53 bits.
   */
  constructor(lowestDiscernibleValue: number, significantDigits: number) {
    if (!Number.isInteger(significantDigits) || significantDigits < 0 || significantDigits > 5) {
      throw new HistogramError(
        "HDR_OPTION",
        `the number of significant digits must be an integer from 0 to 5, got ${significantDigits}`,
      );
    }
    if (!Number.isSafeInteger(lowestDiscernibleValue) || lowestDiscernibleValue < 1) {
      throw new HistogramError(
        "HDR_OPTION",
        `the lowest discernible value must be a positive integer, got ${lowestDiscernibleValue}`,
      );
    }
    const subBucketMagnitude = bitLength(2 * 10 ** significantDigits - 1);
    this.lowestDiscernibleValue = lowestDiscernibleValue;
    this.significantDigits = significantDigits;
    this.unitMagnitude = bitLength(lowestDiscernibleValue) - 1;
    this.subBucketHalfMagnitude = subBucketMagnitude - 1;
    this.subBucketCount = 1 << subBucketMagnitude;
    if (this.unitMagnitude + subBucketMagnitude > 53) {
      throw new HistogramError(
        "HDR_OPTION",
        `${significantDigits} significant digits with a lowest discernible value of ` +
          `${lowestDiscernibleValue} need more than 53 bits`,
      );
    }
  }

  /** Whether equal indices mean equal cells in both layouts. */
  hasSameCells(other: Layout): boolean {
    return (
      this.unitMagnitude === other.unitMagnitude && this.subBucketCount === other.subBucketCount
    );
  }

  /**
   * Returns the index of a value's cell. @throws HistogramError HDR_RANGE unless 0 to MAX_VALUE.
   */
  indexOf(value: number): number {
    if (!(value >= 0 && value <= MAX_VALUE)) {
      throw new HistogramError(
        "HDR_RANGE",
        `the value must be from 0 to ${MAX_VALUE}, got ${value}`,
      );
    }
    const bits = this.unitMagnitude + this.subBucketHalfMagnitude + 1;
    const bucket = Math.max(0, bitLength(value) - bits);
    const subBucket = (value / POWERS_OF_TWO[bucket + this.unitMagnitude]!) | 0;
    return (bucket << this.subBucketHalfMagnitude) + subBucket;
  }

  /** The lowest value of a cell. The index is not checked. */
  valueAt(index: number): number {
    const bucket = this.#bucketAt(index);
    const subBucket = index - (bucket << this.subBucketHalfMagnitude);
    return subBucket * POWERS_OF_TWO[bucket + this.unitMagnitude]!;
  }

  /** Number of values that a cell stands for. The index is not checked. */
  sizeAt(index: number): number {
    return POWERS_OF_TWO[this.#bucketAt(index) + this.unitMagnitude]!;
  }

  /** The highest value of a cell, inclusive. The index is not checked. */
  highestAt(index: number): number {
    return this.valueAt(index) + this.sizeAt(index) - 1;
  }

  /** The midpoint of a cell, rounded up, which is used to compute means. */
  medianAt(index: number): number {
    return this.valueAt(index) + Math.floor(this.sizeAt(index) / 2);
  }

  /** Number of buckets needed for a value of at most MAX_VALUE; at least 1. */
  countBucketsNeeded(value: number): number {
    return Math.max(1, bitLength(value) - this.unitMagnitude - this.subBucketHalfMagnitude);
  }

  /** The number of cells needed for a value, rounded up to complete buckets. */
  countCellsNeeded(value: number): number {
    return (this.countBucketsNeeded(value) + 1) << this.subBucketHalfMagnitude;
  }

  #bucketAt(index: number): number {
    return Math.max(0, (index >> this.subBucketHalfMagnitude) - 1);
  }
}
