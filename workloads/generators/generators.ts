// YCSB's integer generators. The Zipfian generators are in zipfian.ts.

import { WorkloadError } from "../errors.ts";
import { quoteInput } from "../nearest.ts";
import type { Random } from "../random.ts";
import { type Lane, ONLY_LANE } from "../workload.ts";

/** Draws integers from a distribution. */
export interface IntegerGenerator {
  next(): number;
}

/** Draws ranks from a range that may grow between draws; rank 0 is the most frequent. */
export interface RankGenerator {
  /** Draws a rank, 0 <= rank < count; `count` is at least 1. */
  nextRank(count: number): number;
}

/** Draws every integer of a range with equal probability. */
export class Uniform implements IntegerGenerator {
  private readonly random: Random;
  private readonly min: number;
  private readonly items: number;

  /** The range is min <= x <= max. */
  constructor(random: Random, min: number, max: number) {
    this.random = random;
    this.min = min;
    this.items = max - min + 1;
  }

  next(): number {
    return this.min + this.random.nextBelow(this.items);
  }
}

/** Returns the integers of a range in order, wrapping around at the end. */
export class Sequential implements IntegerGenerator {
  private readonly min: number;
  private readonly items: number;
  private readonly stride: number;
  private counter: number;

  /** The sequence is min, min + 1, ... max, min, ...; several lanes share it round-robin. */
  constructor(min: number, max: number, lane: Lane = ONLY_LANE) {
    this.min = min;
    this.items = max - min + 1;
    this.stride = lane.count;
    this.counter = lane.index % this.items;
  }

  next(): number {
    const value = this.min + this.counter;
    this.counter = (this.counter + this.stride) % this.items;
    return value;
  }
}

/** Chooses among a few integers by weight, in the given order. */
export class Discrete implements IntegerGenerator {
  private readonly random: Random;
  private readonly values: number[] = [];
  /** Cumulative probabilities of the values, up to 1. */
  private readonly cumulative: number[] = [];

  /** @param entries at least one with a weight above 0. */
  constructor(random: Random, entries: readonly Weighted[]) {
    this.random = random;
    const sum = entries.reduce((total, entry) => total + entry.weight, 0);
    if (!(sum > 0)) throw new RangeError("at least one weight must be above 0");
    let end = 0;
    for (const { value, weight } of entries) {
      if (weight <= 0) continue;
      end += weight / sum;
      this.values.push(value);
      this.cumulative.push(end);
    }
  }

  next(): number {
    const last = this.values.length - 1;
    if (last === 0) return this.values[0]!;
    const draw = this.random.nextDouble();
    let i = 0;
    // If rounding leaves the cumulative sum below 1, draws above it go to the last value.
    while (i < last && draw >= this.cumulative[i]!) i++;
    return this.values[i]!;
  }
}

interface Weighted {
  readonly value: number;
  /** Weight relative to the sum of weights; entries of weight 0 are never drawn. */
  readonly weight: number;
}

/** YCSB's exponential generator: `percentile` percent of the draws are below `range`. */
export class Exponential implements IntegerGenerator {
  private readonly random: Random;
  private readonly mean: number;

  /** @param percentile above 0, below 100. @param range above 0. */
  constructor(random: Random, percentile: number, range: number) {
    this.random = random;
    this.mean = -range / Math.log(1 - percentile / 100);
  }

  /** Returns a non-negative integer, or Infinity with probability 2^-53. */
  next(): number {
    return Math.floor(-Math.log(this.random.nextDouble()) * this.mean);
  }
}

/** YCSB's hotspot generator: most draws hit the first keys of the range, uniformly. */
export class Hotspot implements IntegerGenerator {
  private readonly random: Random;
  private readonly min: number;
  private readonly hotItems: number;
  private readonly coldItems: number;
  private readonly operationFraction: number;

  constructor(random: Random, options: HotspotOptions) {
    this.random = random;
    this.min = options.min;
    this.hotItems = Math.floor(options.items * options.dataFraction);
    this.coldItems = options.items - this.hotItems;
    // If the hot or the cold set is empty, YCSB divides by zero. Here, all draws go to the
    // non-empty set.
    if (this.hotItems === 0) this.operationFraction = 0;
    else if (this.coldItems === 0) this.operationFraction = 1;
    else this.operationFraction = options.operationFraction;
  }

  next(): number {
    if (this.random.nextDouble() < this.operationFraction) {
      return this.min + this.random.nextBelow(this.hotItems);
    }
    return this.min + this.hotItems + this.random.nextBelow(this.coldItems);
  }
}

interface HotspotOptions {
  readonly min: number;
  /** Size of the range, at least 1. */
  readonly items: number;
  /** The fraction of items that are hot, 0 to 1. The resulting item count is rounded down. */
  readonly dataFraction: number;
  /** The fraction of draws that hit hot items, 0 to 1. */
  readonly operationFraction: number;
}

/**
 * YCSB's skewed-latest generator: draws a rank and subtracts it from the newest acknowledged key.
 *
 * With `newest` as the newest key number, the rank is drawn from `newest` items, not `newest` + 1,
 * so key 0 is drawn only if it is the only key.
 */
export class Latest implements IntegerGenerator {
  private readonly basis: { readonly lastValue: number };
  private readonly ranks: RankGenerator;

  /** @param basis its `lastValue` is the newest key number, at least 0 */
  constructor(basis: { readonly lastValue: number }, ranks: RankGenerator) {
    this.basis = basis;
    this.ranks = ranks;
  }

  next(): number {
    const newest = this.basis.lastValue;
    return newest === 0 ? 0 : newest - this.ranks.nextRank(newest);
  }
}

/**
 * YCSB's histogram generator for field lengths, whose values are multiples of a block size.
 *
 * The file has a line `BlockSize<TAB>n`, followed by lines `bucket<TAB>count` for the buckets 0, 1,
 * 2, ... Two quirks of YCSB are kept, so that its files give the same distribution. First, bucket 0
 * is drawn as if its count were one higher, and the last bucket as if its count were one lower.
 * Second, the last bucket yields the same value as the bucket before it.
 */
export class HistogramGenerator implements IntegerGenerator {
  /** Largest value that can be drawn. */
  readonly max: number;
  private readonly random: Random;
  private readonly blockSize: number;
  private readonly counts: readonly number[];
  private readonly sum: number;

  constructor(random: Random, table: HistogramTable) {
    this.random = random;
    this.blockSize = table.blockSize;
    this.counts = table.counts;
    this.sum = table.counts.reduce((total, count) => total + count, 0);
    this.max = (table.counts.length - 1) * table.blockSize;
  }

  next(): number {
    let rest = this.random.nextBelow(this.sum);
    const last = this.counts.length - 1;
    for (let bucket = 0; bucket < last; bucket++) {
      rest -= this.counts[bucket]!;
      if (rest <= 0) return (bucket + 1) * this.blockSize;
    }
    return last * this.blockSize;
  }
}

export interface HistogramTable {
  /** Unit of the values, at least 1. */
  readonly blockSize: number;
  /** Relative frequency of each bucket; there is at least one. */
  readonly counts: readonly number[];
}

/**
 * Parses a histogram file. Throws WORKLOAD_PROPERTY_VALUE, with the line number, if it is
 * malformed.
 */
export function parseHistogram(text: string): HistogramTable {
  const lines = text.trimEnd().split(/[ \t]*(?:\r\n|\r|\n)/);
  const head = lines[0]?.split("\t") ?? [];
  if (head[0] !== "BlockSize")
    throw createMalformedError(1, "expected BlockSize, a tab and a number");
  const blockSize = parseInteger(head[1], 1, 1);
  const counts: number[] = [];
  for (let i = 1; i < lines.length; i++) {
    const [bucket, count] = lines[i]!.split("\t");
    if (parseInteger(bucket, i + 1, 0) !== counts.length) {
      throw createMalformedError(i + 1, `expected bucket ${counts.length}`);
    }
    counts.push(parseInteger(count, i + 1, 0));
  }
  const sum = counts.reduce((total, count) => total + count, 0);
  if (sum < 1)
    throw createMalformedError(lines.length, "at least one count must be greater than 0");
  return { blockSize, counts };
}

function parseInteger(text: string | undefined, line: number, min: number): number {
  const value = /^\d{1,15}$/.test(text ?? "") ? Number(text) : Number.NaN;
  if (!(value >= min)) {
    throw createMalformedError(
      line,
      `expected an integer of at least ${min}, got ${quoteInput(text ?? "")}`,
    );
  }
  return value;
}

function createMalformedError(line: number, problem: string): WorkloadError {
  const message = `fieldlengthhistogram: line ${line} of the file: ${problem}`;
  return new WorkloadError("WORKLOAD_PROPERTY_VALUE", message, "fieldlengthhistogram");
}
