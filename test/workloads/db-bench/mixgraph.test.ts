import { describe, expect, test } from "vitest";
import { DbBenchWorkload } from "../../../workloads/db-bench/db-bench-workload.ts";
import {
  drawMixgraphKind,
  drawMixgraphScanLength,
  drawMixgraphValueBytes,
  MixgraphKeys,
} from "../../../workloads/db-bench/mixgraph.ts";
import { Random } from "../../../workloads/random.ts";
import { OperationKind } from "../../../workloads/workload.ts";
import { computeChiSquarePValue } from "../generators/chi-square.ts";
import { decodeLatin1, takeClientOperations } from "../operation.ts";
import { hashBigInt } from "../ycsb/big-fnv.ts";

const DRAWS = 300_000;

function countDraws(next: () => number, cells: number, draws = DRAWS): number[] {
  const counts = new Array<number>(cells).fill(0);
  for (let i = 0; i < draws; i++) {
    const cell = next();
    counts[cell] = counts[cell]! + 1;
  }
  return counts;
}

/**
 * Returns the hotness of range x (1-based): an independent implementation of the two-term
 * exponential in Cao et al., FAST 2020.
 */
function computeHotness(x: number): number {
  return 14.18 * Math.exp(-2.917 * x) + 0.0164 * Math.exp(-0.08082 * x);
}

describe("key ranges", () => {
  test("are accessed according to the two-term exponential distribution", () => {
    const random = new Random(11);
    const keys = new MixgraphKeys(3000, new Random(5));
    expect(keys.rangeSize).toBe(100);
    const counts = countDraws(() => Math.floor(keys.next(random) / 100), 30);
    // As in db_bench, weights are scaled so that the coldest range has an integer weight of 1.
    const amplify = Math.floor(1 / computeHotness(30)) + 1;
    const shares = Array.from({ length: 30 }, (_, i) =>
      Math.floor(amplify * computeHotness(i + 1)),
    );
    const sum = shares.reduce((total, share) => total + share, 0);
    // Ranges are shuffled, so cold ranges with equal weights cannot be distinguished. Ranges of the
    // same weight are pooled into one cell. The cells' counts differ widely, so sorting by count
    // identifies them.
    const sorted = [...counts].sort((a, b) => b - a);
    const cells = [...new Set(shares)].map((share) => {
      const same = shares.filter((each) => each === share).length;
      const observed = sorted.splice(0, same).reduce((total, count) => total + count, 0);
      return { probability: (same * share) / sum, observed };
    });
    const p = computeChiSquarePValue(
      cells.map(({ observed }) => observed),
      cells.map(({ probability }) => probability),
    );
    expect(p).toBeGreaterThan(1e-4);
    expect(cells[0]!.probability).toBeCloseTo(0.807, 2);
  });

  test("are shuffled deterministically by the seed", () => {
    const hottest = (seed: number) => {
      const keys = new MixgraphKeys(300, new Random(seed));
      const random = new Random(1);
      const counts = countDraws(() => Math.floor(keys.next(random) / 10), 30, 2000);
      return counts.indexOf(Math.max(...counts));
    };
    const hottestRanges = [1, 2, 3, 4, 5, 6].map(hottest);
    expect(new Set(hottestRanges).size).toBeGreaterThan(2);
    expect(hottestRanges).toEqual([1, 2, 3, 4, 5, 6].map(hottest));
  });

  test("yield only valid key numbers, even with fewer records than ranges", () => {
    for (const records of [1, 2, 29, 30, 31, 1000]) {
      const keys = new MixgraphKeys(records, new Random(3));
      const random = new Random(4);
      for (let i = 0; i < 2000; i++) {
        const key = keys.next(random);
        expect(Number.isInteger(key) && key >= 0 && key < records, `${records}: ${key}`).toBe(true);
      }
    }
  });
});

test("a key within its range follows the power law of its hashed rank", () => {
  const size = 400;
  const keys = new MixgraphKeys(30 * size, new Random(7));
  const random = new Random(8);
  const counts = countDraws(() => keys.next(random) % size, size);
  const probabilities = new Array<number>(size).fill(0);
  for (let i = 0; i < size; i++) {
    const rank = Math.ceil((i / size / 0.002312) ** (1 / 0.3467));
    const offset = Number(hashBigInt(BigInt(rank)) % BigInt(size));
    probabilities[offset] = probabilities[offset]! + 1 / size;
  }
  expect(computeChiSquarePValue(counts, probabilities)).toBeGreaterThan(1e-4);
});

test("the operation mix is 83 % gets, 14 % puts and 3 % scans", () => {
  const random = new Random(2);
  const counts = countDraws(() => drawMixgraphKind(random), 6);
  const probabilities = new Array<number>(6).fill(0);
  probabilities[OperationKind.read] = 0.83;
  probabilities[OperationKind.update] = 0.14;
  probabilities[OperationKind.scan] = 0.03;
  expect(computeChiSquarePValue(counts, probabilities)).toBeGreaterThan(1e-4);
});

/** Returns P(X <= x) for the generalized Pareto distribution with theta = 0. */
function paretoCdf(x: number, k: number, sigma: number): number {
  return x <= 0 ? 0 : 1 - (1 + (k * x) / sigma) ** (-1 / k);
}

/**
 * Returns the probabilities of ceil(X) modulo `max`, indexed from 0 to `max`. With `keepsMax`, the
 * value `max` itself does not wrap to 0.
 */
function computeWrappedPareto(k: number, sigma: number, max: number, keepsMax: boolean): number[] {
  const probabilities = new Array<number>(max + 1).fill(0);
  const upTo = 4e6;
  for (let x = 1; x <= upTo; x++) {
    const cell = x < max || (keepsMax && x === max) ? x : x % max;
    probabilities[cell] =
      probabilities[cell]! + paretoCdf(x, k, sigma) - paretoCdf(x - 1, k, sigma);
  }
  // The modulus spreads the remaining tail evenly.
  const rest = 1 - paretoCdf(upTo, k, sigma);
  for (let cell = 0; cell < max; cell++) probabilities[cell] = probabilities[cell]! + rest / max;
  return probabilities;
}

test("value sizes follow the generalized Pareto distribution", () => {
  const random = new Random(21);
  const counts = countDraws(() => drawMixgraphValueBytes(random), 1025);
  expect(
    computeChiSquarePValue(counts, computeWrappedPareto(0.2615, 25.45, 1024, true)),
  ).toBeGreaterThan(1e-4);
  const mean = counts.reduce((sum, count, size) => sum + count * size, 0) / DRAWS;
  // The distribution's mean is sigma / (1 - k) = 34.5, and rounding up adds about 0.5.
  expect(mean).toBeGreaterThan(33.5);
  expect(mean).toBeLessThan(36);
});

test("scan lengths follow the generalized Pareto distribution, modulo 10,000", () => {
  const random = new Random(22);
  const counts = countDraws(() => drawMixgraphScanLength(random), 10_001);
  const probabilities = computeWrappedPareto(2.517, 14.236, 10_000, false);
  // A scan length of 0 is raised to 1.
  probabilities[1] = probabilities[1]! + probabilities[0]!;
  probabilities[0] = 0;
  expect(computeChiSquarePValue(counts, probabilities)).toBeGreaterThan(1e-4);
});

describe("the workload", () => {
  const workload = (seed = 1) =>
    new DbBenchWorkload({ benchmark: "mixgraph", records: 9000, operations: 100, seed });

  test("only puts carry a value, the values vary, and only scans have a length", () => {
    const operations = takeClientOperations(workload().runClient(0, 1), 5000);
    const values = new Set<string>();
    for (const { kind, value, scanLength, key } of operations) {
      expect(key).toHaveLength(16);
      if (kind !== OperationKind.update) expect(value).toHaveLength(0);
      else values.add(decodeLatin1(value));
      expect(scanLength > 0).toBe(kind === OperationKind.scan);
    }
    expect(values.size).toBeGreaterThan(200);
  });

  test("is deterministic per seed and client, and clients share the hot keys", () => {
    const stream = (seed: number, client: number) =>
      takeClientOperations(workload(seed).runClient(client, 2), 300).map(({ kind, keyNumber }) => [
        kind,
        keyNumber,
      ]);
    expect(stream(1, 0)).toEqual(stream(1, 0));
    expect(stream(1, 0)).not.toEqual(stream(1, 1));
    const hottest = (client: number) => {
      const shared = workload().runClient(client, 2);
      const ranges = takeClientOperations(shared, 2000).map(({ keyNumber }) =>
        Math.floor(keyNumber / 300),
      );
      const counts = countDraws(() => ranges.pop()!, 30, 2000);
      return counts.indexOf(Math.max(...counts));
    };
    expect(hottest(0)).toBe(hottest(1));
  });
});
