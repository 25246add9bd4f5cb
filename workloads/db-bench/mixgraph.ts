// Mixgraph: gets, puts and short scans as observed in Facebook's stores. The model is from Cao,
// Dong, Vemuri and Du, "Characterizing, Modeling, and Benchmarking RocksDB Key-Value Workloads at
// Facebook", FAST 2020, section 7, with the parameters of its Prefix_dist workload. The steps
// follow db_bench's mixgraph.
//
// The distributions:
//  1. Key range. The keys are divided into n equal ranges. The probability of the x-th hottest
//     range (x from 1 to n) is proportional to p(x) = a e^(bx) + c e^(dx). As in db_bench, the
//     weights are integers: floor(m p(x)), with m = floor(1 / p(n)) + 1. The seed shuffles the
//     ranges over the key space.
//  2. Key within its range. u is uniform over the multiples of 1/size in [0, 1), and s = ceil((u /
//     a')^(1 / b')), so that P(s <= x) = a' x^b' and a few values of s are hot. A hash of s selects
//     the key, which scatters the hot keys.
//  3. Operation kind: get, put or scan, in fixed proportions.
//  4. Value sizes and scan lengths: the generalised Pareto distribution with theta 0, ceil(sigma
//     (v^-k - 1) / k), with v uniform in (0, 1]. Sizes above their `max` are reduced modulo `max`.
//     Lengths are always reduced modulo `max`, and are at least 1.
//
// db_bench derives all four from one random number. Here each has its own draw, so that the size of
// a value does not depend on its key. db_bench's sinusoidal query rate is not modelled here; the
// rate is set by the open-loop load model.

import { hashNumber, moduloPair } from "../generators/scatter.ts";
import type { Random } from "../random.ts";
import { OperationKind } from "../workload.ts";

/** p(x) = a e^(bx) + c e^(dx), over `ranges` ranges. */
export const MIXGRAPH_RANGE_DISTRIBUTION = {
  ranges: 30,
  a: 14.18,
  b: -2.917,
  c: 0.0164,
  d: -0.08082,
} as const;

/** P(s <= x) = a x^b. */
export const MIXGRAPH_KEY_DISTRIBUTION = { a: 0.002312, b: 0.3467 } as const;

/** The parameters of the generalised Pareto distribution with theta 0, and its upper limit. */
export const MIXGRAPH_VALUE_DISTRIBUTION = { k: 0.2615, sigma: 25.45, max: 1024 } as const;
export const MIXGRAPH_SCAN_DISTRIBUTION = { k: 2.517, sigma: 14.236, max: 10_000 } as const;

/** The fraction of operations of each kind. */
export const MIXGRAPH_PROPORTIONS = { get: 0.83, put: 0.14, scan: 0.03 } as const;

interface ParetoParameters {
  readonly k: number;
  readonly sigma: number;
}

/** Returns the (1 - v) quantile of the generalised Pareto distribution, rounded up; 0 < v <= 1. */
function computeParetoQuantile(parameters: ParetoParameters, v: number): number {
  return Math.ceil((parameters.sigma * (v ** -parameters.k - 1)) / parameters.k);
}

/** Returns the integer weights of the key ranges, hottest first (item 1 in the file header). */
function computeRangeWeights(): number[] {
  const { ranges, a, b, c, d } = MIXGRAPH_RANGE_DISTRIBUTION;
  const probability = (x: number) => a * Math.exp(b * x) + c * Math.exp(d * x);
  const amplify = Math.floor(1 / probability(ranges)) + 1;
  return Array.from({ length: ranges }, (_, i) => Math.floor(amplify * probability(i + 1)));
}

/** Draws keys; all clients share the hot ones. Fewer than 30 records form a single range. */
export class MixgraphKeys {
  /**
   * The number of keys per range. As in db_bench, keys left over after the last range are never
   * requested.
   */
  readonly rangeSize: number;
  /** A lookup table in which each range appears as many times as its weight. */
  private readonly rangeTable: Uint8Array;
  private readonly hash = new Int32Array(2);

  /** @param records 1 to 2^52. @param random is used only to shuffle the ranges. */
  constructor(records: number, random: Random) {
    const weights = computeRangeWeights();
    const ranges = records < weights.length ? 1 : weights.length;
    this.rangeSize = Math.floor(records / ranges);
    const rangeOrder = Array.from({ length: ranges }, (_, i) => i);
    for (let i = ranges - 1; i > 0; i--) {
      const other = random.nextBelow(i + 1);
      const range = rangeOrder[i]!;
      rangeOrder[i] = rangeOrder[other]!;
      rangeOrder[other] = range;
    }
    this.rangeTable = Uint8Array.from(
      rangeOrder.flatMap((range, i) => Array(weights[i]!).fill(range)),
    );
  }

  /** Draws a key number, 0 <= number < records. */
  next(random: Random): number {
    const size = this.rangeSize;
    const range = this.rangeTable[random.nextBelow(this.rangeTable.length)]!;
    const { a, b } = MIXGRAPH_KEY_DISTRIBUTION;
    const u = random.nextBelow(size) / size;
    // `scattered` is at most 4e7, so its high 32 bits are 0.
    const scattered = Math.ceil((u / a) ** (1 / b));
    hashNumber(0, scattered, this.hash);
    return range * size + moduloPair(this.hash[0]!, this.hash[1]!, size);
  }
}

/** The kinds of operation that mixgraph issues, with their shares. */
export const MIXGRAPH_WEIGHTS = [
  { value: OperationKind.read, weight: MIXGRAPH_PROPORTIONS.get },
  { value: OperationKind.update, weight: MIXGRAPH_PROPORTIONS.put },
  { value: OperationKind.scan, weight: 1 - MIXGRAPH_PROPORTIONS.get - MIXGRAPH_PROPORTIONS.put },
];

/** Draws the kind of the next operation from `MIXGRAPH_WEIGHTS`. */
export function drawMixgraphKind(random: Random): OperationKind {
  const draw = random.nextDouble();
  if (draw < MIXGRAPH_PROPORTIONS.get) return OperationKind.read;
  if (draw < MIXGRAPH_PROPORTIONS.get + MIXGRAPH_PROPORTIONS.put) return OperationKind.update;
  return OperationKind.scan;
}

/** Draws the size of a value: 0 to `MIXGRAPH_VALUE_DISTRIBUTION.max`, inclusive. */
export function drawMixgraphValueBytes(random: Random): number {
  const size = computeParetoQuantile(MIXGRAPH_VALUE_DISTRIBUTION, 1 - random.nextDouble());
  return size > MIXGRAPH_VALUE_DISTRIBUTION.max ? size % MIXGRAPH_VALUE_DISTRIBUTION.max : size;
}

/** Draws the number of records of a scan: 1 to `MIXGRAPH_SCAN_DISTRIBUTION.max` - 1. */
export function drawMixgraphScanLength(random: Random): number {
  return Math.max(
    1,
    computeParetoQuantile(MIXGRAPH_SCAN_DISTRIBUTION, 1 - random.nextDouble()) %
      MIXGRAPH_SCAN_DISTRIBUTION.max,
  );
}
