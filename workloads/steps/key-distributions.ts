// The key distributions of the built-in workloads, as functions for the steps of a workload file.

import { Exponential, Hotspot } from "../generators/generators.ts";
import { Permutation } from "../generators/scatter.ts";
import { TrueZipf } from "../generators/zipfian.ts";
import type { Random } from "../random.ts";
import { describeValue } from "./definition.ts";
import type { KeyDistributions } from "./public.ts";

// These are the defaults of YCSB's core workload.
const THETA = 0.99;
const HOT_DATA_FRACTION = 0.2;
const HOT_DRAW_FRACTION = 0.8;
const EXPONENTIAL_PERCENTILE = 95;
const EXPONENTIAL_FRACTION = 0.8571428571;

const COUNT_MAX = 2 ** 52;

/** The position of `sequential`. */
export interface Sequence {
  next: number;
  /** The number of load generators, which share the sequence round-robin. */
  readonly stride: number;
}

/** The functions throw RangeError for an invalid argument. */
export function createKeyDistributions(
  random: Random,
  records: number,
  sequence: Sequence,
): KeyDistributions {
  const zipfByTheta = new Map<number, TrueZipf>();
  let scattered: { readonly count: number; readonly permutation: Permutation } | undefined;
  const drawRank = (count: number, theta: number): number => {
    checkCount(count);
    if (!zipfByTheta.has(theta)) zipfByTheta.set(theta, new TrueZipf(random, count, theta));
    return zipfByTheta.get(theta)!.nextRank(count);
  };
  return {
    uniform: (count = records) => random.nextBelow(checkCount(count)),
    zipfian: (count = records, theta = THETA) => {
      const rank = drawRank(count, theta);
      if (scattered?.count !== count) scattered = { count, permutation: new Permutation(count) };
      return scattered.permutation.at(rank);
    },
    latest: (count = records, theta = THETA) => count - 1 - drawRank(count, theta),
    hotspot: (count = records, dataFraction = HOT_DATA_FRACTION, draws = HOT_DRAW_FRACTION) => {
      return new Hotspot(random, {
        min: 0,
        items: checkCount(count),
        dataFraction: checkFraction("dataFraction", dataFraction),
        operationFraction: checkFraction("drawFraction", draws),
      }).next();
    },
    exponential: (count = records, dataFraction = EXPONENTIAL_FRACTION) => {
      const range = checkCount(count) * checkFraction("dataFraction", dataFraction);
      const distances = new Exponential(random, EXPONENTIAL_PERCENTILE, range);
      for (;;) {
        const distance = distances.next();
        if (distance < count) return count - 1 - distance;
      }
    },
    sequential: (count = records) => {
      const keyNumber = sequence.next % checkCount(count);
      sequence.next += sequence.stride;
      return keyNumber;
    },
  };
}

function checkCount(count: number): number {
  if (Number.isInteger(count) && count >= 1 && count <= COUNT_MAX) return count;
  throw new RangeError(`count must be an integer from 1 to 2^52, got ${describeValue(count)}`);
}

function checkFraction(name: string, value: number): number {
  if (value >= 0 && value <= 1) return value;
  throw new RangeError(`${name} must be from 0 to 1, got ${describeValue(value)}`);
}
