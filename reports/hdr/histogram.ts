// An implementation of HdrHistogram. The relative error is fixed over the whole range, recording
// costs one index calculation and one addition, and the statistics equal those of the Java library.

import assert from "node:assert/strict";
import type { Latency } from "../model/result.ts";
import { HistogramError } from "./errors.ts";
import { Layout, MAX_VALUE } from "./layout.ts";

const bits = new DataView(new ArrayBuffer(8));

/** The next smaller double, for a finite value above 0. */
function nextDown(value: number): number {
  bits.setFloat64(0, value);
  const low = bits.getUint32(4);
  bits.setUint32(4, low - 1);
  if (low === 0) bits.setUint32(0, bits.getUint32(0) - 1);
  return bits.getFloat64(0);
}

/**
 * Returns the number of values at or below a percentile. As in Java, the percentile is first
 * reduced by one unit in the last place (ulp).
 */
function countAtPercentile(percentile: number, total: number): number {
  if (Number.isNaN(percentile)) throw new HistogramError("HDR_RANGE", "the percentile is NaN");
  const requested = percentile <= 0 ? 0 : nextDown(Math.min(percentile, 101));
  return Math.max(1, Math.ceil((Math.min(requested, 100) * total) / 100));
}

/** Larger than any index: the finest layout has fewer than 2^23 cells. */
const NO_INDEX = 0x3fffffff;

const NANOSECONDS_PER_HOUR = 3.6e12;

interface HistogramOptions {
  /** A positive integer; the default is 1. Smaller values share a cell with 0. */
  readonly lowestDiscernibleValue?: number;
  /**
   * At least twice the lowest value, and at most 2^53 - 1. The default is one hour in nanoseconds.
   */
  readonly highestTrackableValue?: number;
  /** 0 to 5, inclusive; the default is 3, an error below 0.1 %. */
  readonly significantDigits?: number;
}

/** A non-empty cell with the values from `lowestValue` to `highestValue`, inclusive. */
interface RecordedCell {
  readonly lowestValue: number;
  readonly highestValue: number;
  readonly count: number;
}

/**
 * A histogram of integers from 0 to 2^53 - 1 in any unit, usually nanoseconds. Reported values are
 * the bounds or midpoints of cells, with an error of at most one part in 10^digits. The range grows
 * as needed, and memory use grows with the largest value.
 *
 * Invariants:
 * I1. The total count is the sum of the counts, and at most 2^53 - 1: every count is exact.
 * I2. `minIndex` and `maxIndex` are the first and the last non-empty cell. When all are empty,
 * `maxIndex` is -1 and `minIndex` beyond every cell.
 * I3. Cells at and beyond `counts.length` are empty. The array grows up to `cellCount`, which
 * covers the highest trackable value.
 */
export class Histogram {
  readonly layout: Layout;
  #highestTrackableValue: number;
  #cellCount: number;
  #counts = new Float64Array(0);
  #totalCount = 0;
  #minIndex = NO_INDEX;
  #maxIndex = -1;

  // Copies of the layout's fields, which keep `record` fast.
  readonly #unitMagnitude: number;
  readonly #halfMagnitude: number;
  /**
   * Values below this limit need only 32-bit arithmetic. It is 0 if bucket 0 alone needs more than
   * 31 bits.
   */
  readonly #narrowLimit: number;
  /** The sub-bucket mask and the leading-zero count of bucket 0, for that 32-bit arithmetic. */
  readonly #narrowMask: number;
  readonly #narrowZeros: number;

  /** @throws HistogramError HDR_OPTION when a setting is out of its range. */
  constructor(options: HistogramOptions = {}) {
    const lowest = options.lowestDiscernibleValue ?? 1;
    const layout = new Layout(lowest, options.significantDigits ?? 3);
    const highest = options.highestTrackableValue ?? Math.max(NANOSECONDS_PER_HOUR, 2 * lowest);
    if (!Number.isSafeInteger(highest) || highest < 2 * lowest) {
      throw new HistogramError(
        "HDR_OPTION",
        `the highest trackable value must be an integer of at least ${2 * lowest} (twice the ` +
          `lowest discernible value), got ${highest}`,
      );
    }
    this.layout = layout;
    this.#highestTrackableValue = highest;
    this.#cellCount = layout.countCellsNeeded(highest);
    this.#unitMagnitude = layout.unitMagnitude;
    this.#halfMagnitude = layout.subBucketHalfMagnitude;
    const bucketBits = layout.unitMagnitude + layout.subBucketHalfMagnitude + 1;
    const narrow = bucketBits <= 31;
    this.#narrowLimit = narrow ? 2 ** 31 : 0;
    this.#narrowMask = narrow ? (layout.subBucketCount - 1) << layout.unitMagnitude : 0;
    this.#narrowZeros = 32 - bucketBits;
  }

  get lowestDiscernibleValue(): number {
    return this.layout.lowestDiscernibleValue;
  }

  get significantDigits(): number {
    return this.layout.significantDigits;
  }

  /** The requested value, or the end of the range once it has grown. */
  get highestTrackableValue(): number {
    return this.#highestTrackableValue;
  }

  /** Number of cells of the range, empty ones included. */
  get cellCount(): number {
    return this.#cellCount;
  }

  get bucketCount(): number {
    return this.layout.countBucketsNeeded(this.#highestTrackableValue);
  }

  get totalCount(): number {
    return this.#totalCount;
  }

  /** Index of the first cell with a count; beyond every cell when empty. */
  get minIndex(): number {
    return this.#minIndex;
  }

  /** Index of the last cell with a count; -1 when empty. */
  get maxIndex(): number {
    return this.#maxIndex;
  }

  /**
   * The count of each cell, at least up to `maxIndex`. This is the internal array rather than a
   * copy, because loops over it dominate the time to build a report. It may be replaced when the
   * histogram grows.
   */
  get counts(): ArrayLike<number> {
    return this.#counts;
  }

  /**
   * Records one occurrence of a value. Allocates only when the range grows.
   *
   * @param value from 0 to 2^53 - 1; any fractional part is dropped.
   * @throws HistogramError HDR_RANGE if the value is negative, NaN or too large.
   */
  record(value: number): void {
    let index: number;
    if (value < this.#narrowLimit && value >= 0) {
      const bucket = this.#narrowZeros - Math.clz32(value | this.#narrowMask);
      index = (bucket << this.#halfMagnitude) + (value >>> (bucket + this.#unitMagnitude));
    } else {
      index = this.layout.indexOf(value);
    }
    if (index >= this.#counts.length) this.#growToCover(index);
    const counts = this.#counts;
    counts[index] = counts[index]! + 1;
    this.#totalCount++;
    if (index > this.#maxIndex) this.#maxIndex = index;
    if (index < this.#minIndex) this.#minIndex = index;
  }

  /**
   * Adds `count` to the count of a value.
   *
   * @throws HistogramError HDR_RANGE like `record`, and also if `count` is not a non-negative
   *   integer or the total would exceed 2^53 - 1. The histogram is then left unchanged.
   */
  recordCount(value: number, count: number): void {
    this.addToCell(this.layout.indexOf(value), count);
  }

  /** Like `recordCount`, but takes the index of a cell instead of a value. */
  addToCell(index: number, count: number): void {
    if (!Number.isSafeInteger(count) || count < 0 || this.#totalCount + count > MAX_VALUE) {
      throw new HistogramError(
        "HDR_RANGE",
        `cannot add count ${count} to a total of ${this.#totalCount}: the count must be a ` +
          `non-negative integer and the sum at most ${MAX_VALUE}`,
      );
    }
    if (count === 0) return;
    if (index >= this.#counts.length) this.#growToCover(index);
    this.#counts[index] = this.#counts[index]! + count;
    this.#totalCount += count;
    if (index > this.#maxIndex) this.#maxIndex = index;
    if (index < this.#minIndex) this.#minIndex = index;
  }

  /**
   * Adds all counts of another histogram. Where the layouts differ, each cell is added at its
   * lowest value.
   *
   * @throws HistogramError HDR_RANGE if the totals exceed 2^53 - 1. The histogram is then left
   *   unchanged.
   */
  add(other: Histogram): void {
    if (other.#maxIndex < 0) return;
    const otherLayout = other.layout;
    // Looking the index up by value covers equal and different layouts.
    const lastIndex = this.layout.indexOf(otherLayout.valueAt(other.#maxIndex));
    if (this.#totalCount + other.#totalCount > MAX_VALUE) {
      throw new HistogramError("HDR_RANGE", `the sum of the counts exceeds ${MAX_VALUE}`);
    }
    if (lastIndex >= this.#counts.length) this.#growToCover(lastIndex);
    const counts = this.#counts;
    const hasSameLayout = this.layout.hasSameCells(otherLayout);
    for (let i = other.#minIndex; i <= other.#maxIndex; i++) {
      const count = other.#counts[i]!;
      if (count === 0) continue;
      const index = hasSameLayout ? i : this.layout.indexOf(otherLayout.valueAt(i));
      counts[index] = counts[index]! + count;
    }
    const firstIndex = this.layout.indexOf(otherLayout.valueAt(other.#minIndex));
    this.#minIndex = Math.min(this.#minIndex, firstIndex);
    this.#maxIndex = Math.max(this.#maxIndex, lastIndex);
    this.#totalCount += other.#totalCount;
  }

  /** Clears all counts, but keeps the range and the allocated memory. */
  reset(): void {
    if (this.#maxIndex >= 0) this.#counts.fill(0, this.#minIndex, this.#maxIndex + 1);
    this.#totalCount = 0;
    this.#minIndex = NO_INDEX;
    this.#maxIndex = -1;
  }

  /** Grows the array to include a cell (invariant I3 above). */
  #growToCover(index: number): void {
    if (index >= this.#cellCount) {
      this.#cellCount = this.layout.countCellsNeeded(this.layout.valueAt(index));
      this.#highestTrackableValue = this.layout.highestAt(this.#cellCount - 1);
    }
    const needed = this.layout.countCellsNeeded(this.layout.valueAt(index));
    const length = Math.min(this.#cellCount, Math.max(needed, 2 * this.#counts.length));
    assert(index < length, "invariant I3 violated: the counts array does not cover the cell");
    const counts = new Float64Array(length);
    counts.set(this.#counts);
    this.#counts = counts;
  }

  copy(): Histogram {
    const clone = new Histogram({
      lowestDiscernibleValue: this.lowestDiscernibleValue,
      highestTrackableValue: this.highestTrackableValue,
      significantDigits: this.significantDigits,
    });
    clone.add(this);
    return clone;
  }

  /** The lowest value of the first non-empty cell; 0 when empty. */
  get min(): number {
    return this.maxIndex < 0 ? 0 : this.layout.valueAt(this.minIndex);
  }

  /** The highest value of the last non-empty cell, inclusive; 0 when empty. */
  get max(): number {
    return this.maxIndex < 0 ? 0 : this.layout.highestAt(this.maxIndex);
  }

  /** The mean, with each value taken as the midpoint of its cell; 0 when empty. */
  get mean(): number {
    if (this.totalCount === 0) return 0;
    const { counts, layout, maxIndex } = this;
    let sum = 0;
    for (let i = this.minIndex; i <= maxIndex; i++) {
      const count = counts[i]!;
      if (count !== 0) sum += layout.medianAt(i) * count;
    }
    return sum / this.totalCount;
  }

  /** The population standard deviation, computed from the cell midpoints; 0 when empty. */
  get standardDeviation(): number {
    if (this.totalCount === 0) return 0;
    const { counts, layout, maxIndex, mean } = this;
    let sum = 0;
    for (let i = this.minIndex; i <= maxIndex; i++) {
      const count = counts[i]!;
      if (count === 0) continue;
      const deviation = layout.medianAt(i) - mean;
      sum += deviation * deviation * count;
    }
    return Math.sqrt(sum / this.totalCount);
  }

  /**
   * The highest value of the cell that contains the percentile (for percentile 0, the lowest value
   * of the first cell); 0 when empty.
   *
   * @param percentile 0 to 100, inclusive; other values are clamped.
   */
  valueAtPercentile(percentile: number): number {
    return this.valuesAtPercentiles([percentile])[0]!;
  }

  /**
   * Computes several percentiles in one pass.
   *
   * @param percentiles in ascending order.
   */
  valuesAtPercentiles(percentiles: readonly number[]): number[] {
    if (this.totalCount === 0) return percentiles.map(() => 0);
    const { counts } = this;
    let index = this.minIndex;
    let cumulativeCount = counts[index]!;
    const values: number[] = [];
    // A callback would keep the running count in a heap cell, which makes the scan much slower.
    for (const percentile of percentiles) {
      const targetCount = countAtPercentile(percentile, this.totalCount);
      while (cumulativeCount < targetCount) cumulativeCount += counts[++index]!;
      assert(
        index <= this.maxIndex,
        "invariant I1 violated: the counts sum to less than the total",
      );
      values.push(percentile === 0 ? this.layout.valueAt(index) : this.layout.highestAt(index));
    }
    return values;
  }

  /** The non-empty cells, from the lowest. */
  *recordedCells(): Generator<RecordedCell, void, undefined> {
    const { counts, layout, maxIndex } = this;
    for (let i = this.minIndex; i <= maxIndex; i++) {
      const count = counts[i]!;
      if (count === 0) continue;
      yield { lowestValue: layout.valueAt(i), highestValue: layout.highestAt(i), count };
    }
  }

  /**
   * The mean, percentiles and maximum that a result stores, in the recorded unit; all 0 when empty.
   */
  summary(): Latency {
    const [p50, p95, p99, p999] = this.valuesAtPercentiles([50, 95, 99, 99.9]);
    return { mean: this.mean, p50: p50!, p95: p95!, p99: p99!, p999: p999!, max: this.max };
  }
}
