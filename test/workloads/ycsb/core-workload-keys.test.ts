// Compares the key distributions of the core workload with those of YCSB.

import { describe, expect, test } from "vitest";
import { OperationKind } from "../../../workloads/workload.ts";
import type { CoreWorkload } from "../../../workloads/ycsb/core-workload.ts";
import { computeChiSquarePValue } from "../generators/chi-square.ts";
import {
  computeExponentialDistribution,
  computeHotspotDistribution,
  computeYcsbZipfianDistribution,
  computeZipfDistribution,
} from "../generators/exact-distributions.ts";
import { createBlankOperation, takeClientOperations } from "../operation.ts";
import { createPresetWorkload, createTestCoreWorkload } from "./core.ts";

const ALPHA = 1e-4;

function countKeys(workload: CoreWorkload, draws: number, cells: number): number[] {
  const client = workload.runClient(0, 1);
  const filled = createBlankOperation();
  const counts = new Array<number>(cells).fill(0);
  for (let i = 0; i < draws; i++) {
    client.next(filled);
    counts[filled.keyNumber] = counts[filled.keyNumber]! + 1;
  }
  return counts;
}

describe("request distributions", () => {
  const READS = ["readproportion=1", "updateproportion=0"];
  const N = 1000;

  test("zipfian scrambles over N + 1 keys as YCSB does, but never requests key N", () => {
    const workload = createTestCoreWorkload(...READS, "requestdistribution=zipfian");
    const counts = countKeys(workload, 300_000, N + 1);
    expect(counts[N]).toBe(0);
    const order = counts.map((_, key) => key).sort((a, b) => counts[b]! - counts[a]!);
    expect(order.slice(0, 4)).toEqual([144, 610, 213, 679]);
    expect(counts[144]! / 300_000).toBeCloseTo(0.03857, 2.5);
  });

  test("zipfian keeps its hottest key while inserts grow the range", () => {
    const mix = ["readproportion=0.5", "updateproportion=0", "insertproportion=0.5"];
    const workload = createTestCoreWorkload(...mix, "requestdistribution=zipfian");
    const client = workload.runClient(0, 1);
    const filled = createBlankOperation();
    const halves = [new Map<number, number>(), new Map<number, number>()];
    for (let i = 0; i < 40_000; i++) {
      client.next(filled);
      if (filled.kind === OperationKind.insert) {
        if (i < 1000 || filled.keyNumber < 2000) workload.acknowledge(filled.keyNumber);
        continue;
      }
      const half = halves[i < 20_000 ? 0 : 1]!;
      half.set(filled.keyNumber, (half.get(filled.keyNumber) ?? 0) + 1);
    }
    const hottest = halves.map((half) => [...half].sort((a, b) => b[1] - a[1])[0]![0]);
    expect(hottest[0]).toBe(hottest[1]);
  });

  test("uniform, hotspot and sequential follow their distributions", () => {
    const uniform = countKeys(
      createTestCoreWorkload(...READS, "requestdistribution=uniform"),
      200_000,
      N,
    );
    expect(computeChiSquarePValue(uniform, new Array(N).fill(1 / N))).toBeGreaterThan(ALPHA);
    const hotspot = countKeys(
      createTestCoreWorkload(...READS, "requestdistribution=hotspot"),
      200_000,
      N,
    );
    expect(computeChiSquarePValue(hotspot, computeHotspotDistribution(N))).toBeGreaterThan(ALPHA);
    const workload = createTestCoreWorkload(
      ...READS,
      "requestdistribution=sequential",
      "insertstart=990",
    );
    const a = workload.runClient(0, 2);
    const b = workload.runClient(1, 2);
    const keys = Array.from(
      { length: 12 },
      (_, i) => takeClientOperations(i % 2 === 0 ? a : b, 1)[0]!.keyNumber,
    );
    expect(keys).toEqual([990, 991, 992, 993, 994, 995, 996, 997, 998, 999, 990, 991]);
  });

  test("exponential counts back from the last key, and redraws negative keys", () => {
    const counts = countKeys(
      createTestCoreWorkload(...READS, "requestdistribution=exponential"),
      300_000,
      N,
    );
    const probabilities = computeExponentialDistribution(N).slice(0, N).reverse();
    const massInRange = probabilities.reduce((sum, probability) => sum + probability, 0);
    expect(massInRange).toBeCloseTo(0.9697, 4);
    expect(counts[0]).toBeGreaterThan(0);
    expect(
      computeChiSquarePValue(
        counts,
        probabilities.map((probability) => probability / massInRange),
      ),
    ).toBeGreaterThan(ALPHA);
  });

  test("latest favours the newest acknowledged insert, and reads no pending one", () => {
    const counts = countKeys(
      createTestCoreWorkload(...READS, "requestdistribution=latest"),
      300_000,
      N,
    );
    const probabilities = [0, ...computeYcsbZipfianDistribution(N - 1, 0.99).reverse()];
    expect(computeChiSquarePValue(counts, probabilities)).toBeGreaterThan(ALPHA);

    const workload = createPresetWorkload("workloadd", "ringbench.seed=1");
    const client = workload.runClient(0, 1);
    const filled = createBlankOperation();
    const unacknowledged = new Set<number>();
    let newest = N - 1;
    let readsOfNewest = 0;
    for (let i = 0; i < 20_000; i++) {
      client.next(filled);
      if (filled.kind === OperationKind.insert) {
        unacknowledged.add(filled.keyNumber);
        // Acknowledge late and in reverse, ten at a time.
        if (unacknowledged.size < 10) continue;
        newest = Math.max(...unacknowledged);
        for (const key of [...unacknowledged].reverse()) workload.acknowledge(key);
        unacknowledged.clear();
      } else {
        expect(unacknowledged.has(filled.keyNumber)).toBe(false);
        if (filled.keyNumber === newest) readsOfNewest++;
      }
    }
    expect(readsOfNewest / 19_000).toBeCloseTo(0.122, 1.7);
  });

  test("truezipf follows the exact Zipf distribution over the existing keys", () => {
    for (const theta of [0.99, 1.3]) {
      const settings = ["requestdistribution=zipfian", "ringbench.truezipf=true"];
      const workload = createTestCoreWorkload(
        ...READS,
        ...settings,
        `ringbench.zipfian.theta=${theta}`,
      );
      const counts = countKeys(workload, 300_000, N);
      expect(counts).toHaveLength(N);
      const keysByCount = counts.map((_, key) => key).sort((a, b) => counts[b]! - counts[a]!);
      expect(keysByCount.slice(0, 5)).not.toEqual([0, 1, 2, 3, 4]);
      const byRank = keysByCount.slice(0, 20).map((key) => counts[key]!);
      const probabilities = computeZipfDistribution(N, theta);
      byRank.forEach((count, rank) => {
        expect(count / 300_000 / probabilities[rank]!).toBeGreaterThan(0.93);
        expect(count / 300_000 / probabilities[rank]!).toBeLessThan(1.07);
      });
    }
  });

  test("latest uses the exact Zipf distribution if theta is at least 1", () => {
    const settings = ["requestdistribution=latest", "ringbench.zipfian.theta=1.5"];
    const counts = countKeys(createTestCoreWorkload(...READS, ...settings), 200_000, N);
    const probabilities = [0, ...computeZipfDistribution(N - 1, 1.5).reverse()];
    expect(computeChiSquarePValue(counts, probabilities)).toBeGreaterThan(ALPHA);
  });
});
