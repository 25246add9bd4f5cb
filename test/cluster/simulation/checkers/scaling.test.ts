// The judges of an autoscaler, on days that are made up.

import { describe, expect, test } from "vitest";
import { createAutoscale } from "../../../../cluster/ownership/autoscale-settings.ts";
import { fixedPartitions } from "../../../../cluster/ring/fixed-partitions.ts";
import { plan } from "../../../../cluster/ring/plan.ts";
import type { Ring } from "../../../../cluster/ring/ring.ts";
import {
  checkAutoscaling,
  type ObservedPlan,
} from "../../../../cluster/simulation/checkers/scaling.ts";
import { Random } from "../../../../workloads/random.ts";

const PER_NODE = 100;
const settings = createAutoscale({
  min: 2,
  max: 9,
  requestsPerSecond: PER_NODE,
  intervalMs: 500,
  smoothingMs: 3000,
  coolDownMs: 6000,
});
const EVERY_MS = 500;

const rings = new Map<number, Ring>();
function ringOf(nodes: number): Ring {
  const known = rings.get(nodes);
  if (known !== undefined) return known;
  const members = Array.from({ length: nodes }, (_, i) => {
    return { id: `n${i + 1}`, capacity: 1, rack: `r${i + 1}`, dc: "dc1" };
  });
  const rules = { replicas: { dc1: 2 } };
  const { ring } = plan(undefined, members, rules, fixedPartitions(32), new Random(1));
  rings.set(nodes, ring);
  return ring;
}

/** Sizes of the ring by the time from which they hold, and how many nodes are needed. */
function broken(sizes: readonly (readonly [number, number])[], needed: (atMs: number) => number) {
  const plans: ObservedPlan[] = sizes.flatMap(([atMs, nodes], epoch) => [
    ...(atMs === 0 ? [] : [{ atMs, epoch, step: "transfer" as const, ring: ringOf(nodes) }]),
    { atMs, epoch, step: "stable" as const, ring: ringOf(nodes) },
  ]);
  const samples = Array.from({ length: 120 }, (_, i) => {
    const atMs = (i + 1) * EVERY_MS;
    const nodes = sizes.findLast(([fromMs]) => fromMs <= atMs)![1];
    const requests = (needed(atMs) * PER_NODE * EVERY_MS) / 1000;
    return { atMs, nodes, requests, hasRestart: false };
  });
  const verdicts = checkAutoscaling({ settings, plans, samples, conflictingEpochs: new Set() });
  return verdicts.filter((it) => it.violations.length > 0).map(({ checker }) => checker);
}

describe("a day", () => {
  test("that is followed soon, up and down, is as it should be", () => {
    const sizes = [
      [0, 2],
      [14_000, 6],
      [48_000, 3],
    ] as const;
    expect(broken(sizes, (atMs) => (atMs > 5000 && atMs < 30_000 ? 6 : 2.5))).toEqual([]);
  });

  test("that is followed one node at a time, and never in time, is too small", () => {
    const sizes = [0, 1, 2, 3, 4].map((step) => [step * 13_000, 3 + step] as const);
    expect(broken(sizes, () => 8)).toEqual(["demand"]);
  });

  test("with twice the nodes that are needed, from morning to night, is too large", () => {
    expect(broken([[0, 8]], () => 4)).toEqual(["demand"]);
  });

  test("in which a node goes and another comes at once flaps", () => {
    const sizes = [
      [0, 3],
      [30_000, 2],
      [30_100, 3],
    ] as const;
    // And the ring was too small while there were two.
    expect(broken(sizes, () => 2.8)).toEqual(["flapping", "demand"]);
  });

  test("in which a node comes and goes within the cool-down flaps", () => {
    const sizes = [
      [0, 3],
      [30_000, 4],
      [34_000, 3],
    ] as const;
    expect(broken(sizes, () => 2.8)).toEqual(["flapping"]);
  });

  test("with more nodes than are allowed is out of bounds", () => {
    expect(broken([[0, 10]], () => 10)).toEqual(["bounds"]);
  });
});
