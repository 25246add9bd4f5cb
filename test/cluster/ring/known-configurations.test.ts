// Configurations that are known from riak_core to be hard, or to have failed there: its
// known_hard_tests, the location tests of its claim modules, and its two regressions (riak_core's
// docs/claim-fixes.md). A Riak location is a rack here. A violation is a node or rack that occurs
// twice among n consecutive partitions. Violations are recounted window by window, as riak_core
// counts them.

import { describe, expect, test } from "vitest";
import { fixedPartitions } from "../../../cluster/ring/fixed-partitions.ts";
import type { RingNode } from "../../../cluster/ring/nodes.ts";
import { plan } from "../../../cluster/ring/plan.ts";
import type { Ring } from "../../../cluster/ring/ring.ts";
import { Random } from "../../../workloads/random.ts";
import { countVnodes, createEvenRing, createRacks, listOwners } from "./clusters.ts";

/**
 * `around` has 2n - 1 labels (node or rack names). Counts how often the middle label occurs again,
 * summed over all windows of n consecutive labels that contain the middle one.
 */
function countCollisions(around: readonly unknown[], n: number): number {
  const middle = around[n - 1];
  let count = 0;
  for (let start = 0; start < n; start++) {
    for (let i = start; i < start + n; i++) if (i !== n - 1 && around[i] === middle) count++;
  }
  return count;
}

function countViolations(labels: readonly string[], n: number): number {
  const at = (i: number) => labels[(i + labels.length) % labels.length];
  let sum = 0;
  labels.forEach((_, i) => {
    sum += countCollisions(
      Array.from({ length: 2 * n - 1 }, (_, k) => at(i - n + 1 + k)),
      n,
    );
  });
  return sum;
}

function listRacksInRingOrder(ring: Ring, dc = "a"): string[] {
  const nodes = new Map(ring.nodes.map((node) => [node.id, node]));
  return listOwners(ring).flatMap((id) => (nodes.get(id)!.dc === dc ? nodes.get(id)!.rack : []));
}

function planFresh(size: number, nodes: readonly RingNode[], n: number, racksApart = n) {
  const rules = { replicas: { a: n }, racksApart: { a: racksApart } };
  return plan(undefined, nodes, rules, fixedPartitions(size), new Random(1));
}

test("the violation count matches the published example", () => {
  expect(countCollisions([1, 0, 1, 1, 1], 3)).toBe(4);
});

test("the planner's violation count matches this file's reference count", () => {
  const random = new Random(5);
  for (let round = 0; round < 50; round++) {
    const nodes = createRacks([2, 1, 2]);
    const owners = Array.from({ length: 16 }, () => nodes[random.nextBelow(5)]!.id);
    const ring = createEvenRing(nodes, owners);
    const rules = { replicas: { a: 3 }, racksApart: { a: 3 } };
    const { node, rack } = fixedPartitions(16).violations(ring, rules);
    expect([rack, node]).toEqual([
      countViolations(listRacksInRingOrder(ring), 3),
      countViolations(listOwners(ring), 3),
    ]);
  }
});

// Columns: ring size, nodes in each rack, n, and the maximum number of rack violations. No case may
// have a node violation.
const HARD_CASES: [number, number[], number, number][] = [
  [16, [4, 3, 3, 2], 3, 0],
  [32, [3, 2, 1, 4, 3], 3, 0],
  [32, [5, 6, 5, 1, 1], 3, 0],
  [128, [1, 1, 1, 1, 1, 1], 5, 0],
  [16, [4, 4, 4, 3], 4, 0],
  [16, [4, 4, 3, 3], 4, 0],
  [16, [4, 3, 3, 3], 4, 0],
  [32, [4, 3, 3, 3], 4, 0],
  [32, [2, 2, 2, 2, 2], 4, 2],
  [16, [2, 2, 1, 2, 2], 4, 0],
  [16, [2, 2, 4, 2], 4, 0],
  [16, [3, 2, 2, 2], 4, 0],
  [32, [3, 2, 2, 2], 4, 8],
  [32, [3, 3, 3, 1, 1], 4, 16],
  [16, [1, 3, 2, 1, 1, 1], 4, 4],
  [64, [2, 2, 1, 2, 2, 2], 5, 0],
  [256, [6, 5, 2], 2, 0],
  [64, [3, 3, 3, 2, 1], 4, 4],
  [32, [3, 3, 3, 3, 1], 4, 4],
  [512, [4, 4, 4, 4, 1], 4, 4],
  // The remaining case has 48 partitions, which is not a power of two; it is tested below.
];

const LOCATION_CASES: [number, number[], number, number][] = [
  ...[64, 128, 256, 512, 1024].flatMap((size): [number, number[], number, number][] => [
    [size, [2, 2, 2, 2, 2], 4, 4],
    [size, [2, 2, 2, 2], 4, 4],
  ]),
  ...[64, 256, 512, 1024, 2048].map((size): [number, number[], number, number] => {
    return [size, [4, 3, 3, 3], 3, 3];
  }),
  [64, [4, 3, 3, 3], 4, 3],
  [64, [2, 1, 1, 2], 4, 3],
  [64, [1, 1, 2, 1, 1], 3, 3],
  [64, [1, 1, 1, 1, 1, 1], 5, 5],
  [64, [2, 1, 1, 1], 2, 2],
];

describe("known_hard_tests", () => {
  test.each(HARD_CASES)(
    "%i partitions on racks %j, n %i: at most %i rack violations",
    (size, config, n, maxViolations) => {
      const { ring, violations } = planFresh(size, createRacks(config), n);
      expect(countViolations(listRacksInRingOrder(ring), n)).toBeLessThanOrEqual(maxViolations);
      expect(countViolations(listOwners(ring), n)).toBe(0);
      expect(violations).toMatchObject({
        rack: countViolations(listRacksInRingOrder(ring), n),
        node: 0,
        dc: 0,
      });
      expectBalanced(ring);
    },
  );

  test("48 of 64 partitions on racks [4,3,3,3], n 4: no violations", () => {
    const others = createRacks([1, 1], "b").map((node) => ({ ...node, capacity: 13 / 6 }));
    const nodes = [...createRacks([4, 3, 3, 3]), ...others];
    const { ring, violations } = planFresh(64, nodes, 4);
    expect(listRacksInRingOrder(ring)).toHaveLength(48);
    expect(countViolations(listRacksInRingOrder(ring), 4)).toBe(0);
    expect(violations).toMatchObject({ rack: 0, node: 0 });
  });
});

describe("riak_core's location tests have no violations, including at the wrap-around", () => {
  test.each(LOCATION_CASES)(
    "%i partitions on racks %j, n %i, %i distinct racks required",
    (size, config, n, locations) => {
      const { ring, violations } = planFresh(size, createRacks(config), n, locations);
      expect(countViolations(listRacksInRingOrder(ring), locations)).toBe(0);
      expect(countViolations(listOwners(ring), n)).toBe(0);
      expect(violations).toEqual({ node: 0, rack: 0, dc: 0 });
      expectBalanced(ring);
    },
  );
});

test("configurations that meet riak_core's solvability condition have no violations", () => {
  const rounds = process.env.RINGBENCH_NIGHTLY === "1" ? 200 : 25;
  const random = new Random(11);
  let tried = 0;
  for (let round = 0; round < rounds; round++) {
    const size = 64 << random.nextBelow(3);
    const n = 2 + random.nextBelow(4);
    // The condition: at least n + 2 racks whose sizes differ by at most one, and fewer than size /
    // 2 nodes.
    const locations = n + 2 + random.nextBelow(4);
    const base = 1 + random.nextBelow(Math.ceil(size / 2 / locations) - 1);
    const config = Array.from({ length: locations }, () => base + random.nextBelow(2));
    const nodes = config.reduce((a, b) => a + b, 0);
    if (nodes >= size / 2) continue;
    // That is not sufficient on its own: a rack can own at most one of every n partitions.
    if (Math.floor(size / nodes) * Math.max(...config) > Math.floor(size / n)) continue;
    tried++;
    const { violations } = planFresh(size, createRacks(config), n);
    expect(violations, `${size} partitions on ${config}, n ${n}`).toMatchObject({
      rack: 0,
      node: 0,
    });
  }
  expect(tried).toBeGreaterThan(rounds / 2);
});

test("an unsolvable configuration gives a balanced ring, and reports rack violations", () => {
  const { ring, violations } = planFresh(16, createRacks([1, 5]), 2);
  expectBalanced(ring);
  expect(countViolations(listOwners(ring), 2)).toBe(0);
  expect(violations.rack).toBe(countViolations(listRacksInRingOrder(ring), 2));
  expect(violations.rack).toBeGreaterThan(0);
});

test("5 nodes on 16 partitions have no violation at the wrap-around", () => {
  const { ring } = planFresh(16, createRacks([1, 1, 1, 1, 1]), 3);
  expect(countViolations(listOwners(ring), 3)).toBe(0);
});

test("growing from 4 to 5 nodes on 32 partitions gives shares of 7, 7, 6, 6, 6", () => {
  const rules = { replicas: { a: 3 } };
  const strategy = fixedPartitions(32);
  const four = plan(undefined, createRacks([1, 1, 1, 1]), rules, strategy, new Random(1));
  const five = plan(four.ring, createRacks([1, 1, 1, 1, 1]), rules, strategy, new Random(2));
  expect(countVnodes(five.ring).sort()).toEqual([6, 6, 6, 7, 7]);
  expect(countViolations(listOwners(five.ring), 3)).toBe(0);
  expect(five.moves).toHaveLength(6);
});

function expectBalanced(ring: Ring): void {
  const counts = countVnodes(ring);
  expect(Math.max(...counts) - Math.min(...counts)).toBeLessThanOrEqual(1);
}
