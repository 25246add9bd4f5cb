// Models sizes by popularity. An item is a key, or a value from when it is loaded or written until
// its key gets another size. Its weight is the number of operations that transfer it.
//
//  1. Items are ranked by popularity, and cut into tiers at fixed shares of the total weight.
//  2. A tier keeps, for each power of two, the weighted mean of its sizes and their weight.
//  3. Generated items are ranked and cut in the same way, and share out the sizes of their tier by
//     weight. So the bytes come out right even if the generated popularity is not the trace's.

import type { Random } from "../../../../workloads/random.ts";
import { UNKNOWN } from "../../../../workloads/traces/operation-trace.ts";

/** Pairs of a size, or UNKNOWN, and its weight. */
export type SizeHistogram = [size: number, weight: number][];

const TIER_ENDS = [1 / 64, 1 / 16, 1 / 4, 1 / 2, 3 / 4, 1];
export const TIER_COUNT = TIER_ENDS.length;
/** An unknown size, 0, and the powers of two up to 2^30. */
export const SIZE_BINS = 33;
const RANKS = 64 * 32;

/** Returns a rank below RANKS, lower for more reads, and among equal reads for more writes. */
export function toRank(reads: number, writes: number): number {
  const octave = 32 - Math.clz32(reads);
  const halfOctave = 2 * octave + (octave < 2 ? 0 : (reads >>> (octave - 2)) & 1);
  return RANKS - 1 - (32 * halfOctave + 32 - Math.clz32(writes));
}

/** Steps 1 and 2. */
export class SizeCounter {
  readonly #weights = new Float64Array(RANKS * SIZE_BINS);
  readonly #bytes = new Float64Array(RANKS * SIZE_BINS);
  #total = 0;

  add(rank: number, size: number, weight: number): void {
    const cell = rank * SIZE_BINS + (size === UNKNOWN ? 0 : 33 - Math.clz32(size));
    this.#weights[cell]! += weight;
    this.#bytes[cell]! += weight * size;
    this.#total += weight;
  }

  /** Returns the histogram of each tier, or none if nothing was added. */
  toTiers(): SizeHistogram[] {
    if (this.#total === 0) return [];
    const ends = TIER_ENDS.map((share) => share * this.#total);
    return ends.map((end, tier) => this.#summarize(ends[tier - 1] ?? 0, end));
  }

  /** Returns the histogram of all items. */
  toHistogram(): SizeHistogram {
    return this.#summarize(0, this.#total);
  }

  #summarize(from: number, to: number): SizeHistogram {
    const weights = new Float64Array(SIZE_BINS);
    const bytes = new Float64Array(SIZE_BINS);
    for (let rank = 0, start = 0; start < to; rank++) {
      const row = this.#weights.subarray(rank * SIZE_BINS, (rank + 1) * SIZE_BINS);
      const weight = row.reduce((sum, each) => sum + each, 0);
      const overlap = Math.min(to, start + weight) - Math.max(from, start);
      start += weight;
      for (let bin = 0; overlap > 0 && bin < SIZE_BINS; bin++) {
        weights[bin]! += (row[bin]! * overlap) / weight;
        bytes[bin]! += (this.#bytes[rank * SIZE_BINS + bin]! * overlap) / weight;
      }
    }
    return [...weights].flatMap((weight, bin): SizeHistogram => {
      return weight === 0
        ? []
        : [[Math.round(bytes[bin]! / weight), Number(weight.toPrecision(3))]];
    });
  }
}

/** Draws sizes without replacement, so that a rare, huge size is neither lost nor multiplied. */
export class SizeUrn {
  readonly #sizes: number[];
  readonly #remaining: Float64Array;

  /** @param totalWeight the sum of the weights of all draws */
  constructor(histogram: SizeHistogram, totalWeight: number) {
    const total = histogram.reduce((sum, [, weight]) => sum + weight, 0);
    this.#sizes = histogram.map(([size]) => size);
    this.#remaining = Float64Array.from(histogram, ([, weight]) => (weight / total) * totalWeight);
  }

  draw(weight: number, random: Random): number {
    const remaining = this.#remaining;
    const needed = weight - 0.5;
    let sum = 0;
    let chosen = 0;
    for (let i = 0; i < remaining.length; i++) {
      if (remaining[i]! >= needed) sum += remaining[i]!;
      if (remaining[i]! > remaining[chosen]!) chosen = i;
    }
    for (let i = 0, rest = random.nextDouble() * sum; sum > 0 && rest >= 0; i++) {
      if (i === remaining.length) break;
      if (remaining[i]! < needed) continue;
      rest -= remaining[i]!;
      chosen = i;
    }
    remaining[chosen]! -= weight;
    return this.#sizes[chosen]!;
  }
}

/** Step 3. Returns the size of each item; UNKNOWN for a weight of 0, or if there are no tiers. */
export function assignSizes(
  tiers: readonly SizeHistogram[],
  ranks: Uint16Array,
  weights: Uint32Array,
  random: Random,
): Int32Array {
  const sizes = new Int32Array(ranks.length).fill(UNKNOWN);
  if (tiers.length === 0) return sizes;
  const starts = new Uint32Array(RANKS + 1);
  let total = 0;
  for (let item = 0; item < ranks.length; item++) {
    starts[ranks[item]! + 1]!++;
    total += weights[item]!;
  }
  for (let rank = 0; rank < RANKS; rank++) starts[rank + 1]! += starts[rank]!;
  // Items of one rank are shuffled, or else their sizes would depend on their order.
  const order = new Uint32Array(ranks.length);
  const ends = starts.slice();
  for (let item = 0; item < ranks.length; item++) {
    const rank = ranks[item]!;
    const end = ends[rank]!++;
    const other = starts[rank]! + random.nextBelow(end - starts[rank]! + 1);
    order[end] = order[other]!;
    order[other] = item;
  }
  const urns = tiers.map((histogram, tier) => {
    return new SizeUrn(histogram, (TIER_ENDS[tier]! - (TIER_ENDS[tier - 1] ?? 0)) * total);
  });
  for (let i = 0, tier = 0, start = 0; i < order.length; i++) {
    const weight = weights[order[i]!]!;
    if (weight === 0) continue;
    while (start + weight / 2 > TIER_ENDS[tier]! * total) tier++;
    sizes[order[i]!] = urns[tier]!.draw(weight, random);
    start += weight;
  }
  return sizes;
}
