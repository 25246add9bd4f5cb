// The fixed-partitions strategy: shares proportional to capacity, replicas spread over racks and
// data centres, and deterministic plans. `plan` computes a ring from the previous one. Its
// `violations` count replicas that share a node or a rack, and replicas that a data centre has too
// few nodes for.

import { describe, expect, test } from "vitest";
import { encodeRing } from "../../../cluster/ring/encoding.ts";
import { fixedPartitions } from "../../../cluster/ring/fixed-partitions.ts";
import type { PlacementRules, RingNode } from "../../../cluster/ring/nodes.ts";
import { plan } from "../../../cluster/ring/plan.ts";
import { activeList, PreferenceLists } from "../../../cluster/ring/preference-list.ts";
import type { Ring } from "../../../cluster/ring/ring.ts";
import { Random } from "../../../workloads/random.ts";
import { checkLists, checkMovement, checkOwnership } from "../checking/placement-checks.ts";
import { countVnodes, createRacks, createWeightedNodes } from "./clusters.ts";

const SEEDS = process.env.RINGBENCH_NIGHTLY === "1" ? 30 : 6;
const THREE_REPLICAS: PlacementRules = { replicas: { a: 3 } };

function expectValidRing(ring: Ring, { replicas }: PlacementRules): void {
  const lists = new PreferenceLists(ring, replicas);
  expect(checkOwnership(ring)).toEqual([]);
  expect(checkLists(ring, replicas, (vnode) => lists.at(vnode))).toEqual([]);
}

describe("each node's share is proportional to its capacity", () => {
  // A node of mean capacity gets 256 partitions. `heaviest` and `lightest` are the highest and the
  // lowest ratio of a node's share to its target.
  test.each([
    [2048, [1, 1, 1, 1, 1, 1, 1, 1]],
    [2048, [0.25, 0.5, 0.75, 1, 1, 1.25, 1.5, 1.75]],
    [4096, [3, 1, 4, 1, 5, 9, 2, 6, 5, 3, 5, 8, 9, 7, 9, 3]],
  ])(
    "%i partitions on capacities %j: every share is within 5 % of its target",
    (size, capacities) => {
      const { ring, imbalance } = plan(
        ...[
          undefined,
          createWeightedNodes(capacities),
          THREE_REPLICAS,
          fixedPartitions(size),
          new Random(1),
        ],
      );
      const sum = capacities.reduce((a, b) => a + b, 0);
      countVnodes(ring).forEach((count, i) => {
        const target = (size * capacities[i]!) / sum;
        expect(Math.abs(count - target)).toBeLessThan(1);
        expect(Math.abs(count / target - 1)).toBeLessThan(0.05);
      });
      expect(imbalance.ownership.heaviest).toBeLessThan(1.05);
      expect(imbalance.ownership.lightest).toBeGreaterThan(0.95);
      expectValidRing(ring, THREE_REPLICAS);
    },
  );

  test("a node with over a third of the capacity gets its share, with violations", () => {
    const { ring, violations, imbalance } = plan(
      ...[
        undefined,
        createWeightedNodes([6, 1, 1, 1, 1]),
        THREE_REPLICAS,
        fixedPartitions(64),
        new Random(1),
      ],
    );
    expect(Math.max(...countVnodes(ring))).toBeGreaterThanOrEqual(38);
    expect(violations.node).toBeGreaterThan(0);
    // The node holds one replica of every key, less than its target of 3 * 0.6 = 1.8 replicas.
    expect(imbalance.replicas.lightest).toBeCloseTo(1 / 1.8);
    expectValidRing(ring, THREE_REPLICAS);
  });
});

test("with fewer nodes than replicas, every node holds a replica of every key", () => {
  const { imbalance, violations } = plan(
    ...[undefined, createWeightedNodes([1, 1]), THREE_REPLICAS, fixedPartitions(16), new Random(1)],
  );
  expect(imbalance.replicas).toEqual({ heaviest: 1, lightest: 1 });
  expect(violations).toEqual({ node: 0, rack: 0, dc: 1 });
});

test("the load of a failed node is spread over many fallback nodes", () => {
  const rules: PlacementRules = { replicas: { a: 3 } };
  const { ring } = plan(
    ...[undefined, createRacks([2, 2, 2, 2, 2, 2]), rules, fixedPartitions(256), new Random(1)],
  );
  const lists = new PreferenceLists(ring, rules.replicas);
  for (const { id: failed } of ring.nodes) {
    const fallbacks = new Set<string>();
    for (let vnode = 0; vnode < 256; vnode++) {
      const { replicas } = activeList(ring, vnode, lists.at(vnode), (node) => node !== failed);
      for (const { node, standsInFor } of replicas) if (standsInFor) fallbacks.add(node);
    }
    expect(fallbacks.size, failed).toBeGreaterThan(6);
  }
});

describe("data centres", () => {
  // If a data centre had exactly as many racks as replicas, its number of partitions would have to
  // be a multiple of that count to avoid violations.
  const nodes = [
    ...createRacks([2, 2, 2, 1]),
    ...createRacks([1, 1, 1, 2], "b"),
    ...createRacks([3], "c"),
  ];
  const rules: PlacementRules = { replicas: { a: 3, b: 2, c: 1 } };

  test("each place their replicas in distinct racks, with an even load", () => {
    const { ring, violations, imbalance } = plan(
      ...[undefined, nodes, rules, fixedPartitions(1024), new Random(1)],
    );
    expect(violations).toEqual({ node: 0, rack: 0, dc: 0 });
    expect(imbalance.replicas.heaviest).toBeLessThan(1.05);
    expect(imbalance.replicas.lightest).toBeGreaterThan(0.95);
    expectValidRing(ring, rules);
  });

  test("all give partitions to a node that joins one of them, and little else moves", () => {
    const strategy = fixedPartitions(1024);
    const first = plan(undefined, nodes, rules, strategy, new Random(1));
    const joined = [...nodes, { id: "new", capacity: 1, rack: "rack1", dc: "b" }];
    const next = plan(first.ring, joined, rules, strategy, new Random(2));
    expect(checkMovement(first.ring, next.ring, 0.01)).toEqual([]);
    expect(next.violations).toMatchObject({ node: 0, rack: 0, dc: 0 });
    expect(new Set(next.moves.map(({ from }) => from[0]))).toEqual(new Set(["a", "b", "c"]));
    expectValidRing(next.ring, rules);
  });

  test("are reported while they have too few nodes, and can be added later", () => {
    const strategy = fixedPartitions(256);
    const first = plan(undefined, createRacks([2, 2, 2, 1]), rules, strategy, new Random(1));
    expect(first.violations.dc).toBe(3);
    const next = plan(first.ring, nodes, rules, strategy, new Random(2));
    expect(next.violations).toMatchObject({ node: 0, rack: 0, dc: 0 });
    expect(checkMovement(first.ring, next.ring, 0.02)).toEqual([]);
    expectValidRing(next.ring, rules);
  });

  test("may use the same rack names without a conflict", () => {
    const same = [...createRacks([1, 1]), ...createRacks([1, 1], "b")];
    const both: PlacementRules = { replicas: { a: 2, b: 2 } };
    const { ring, violations } = plan(
      ...[undefined, same, both, fixedPartitions(64), new Random(1)],
    );
    expect(violations.rack).toBe(0);
    expectValidRing(ring, both);
  });
});

test("random clusters have valid preference lists and proportional shares", () => {
  for (let seed = 1; seed <= SEEDS; seed++) {
    const random = new Random(seed);
    const strategy = fixedPartitions(64);
    let current: Ring | undefined;
    let nodes: RingNode[] = [];
    for (let step = 0; step < 4; step++) {
      nodes = nodes.filter(() => random.nextDouble() < 0.8);
      for (let i = random.nextBelow(5) + 1; i > 0; i--) {
        const dc = "abc"[random.nextBelow(3)]!;
        const rack = `r${random.nextBelow(4)}`;
        nodes.push({ id: `${step}-${i}`, capacity: 1 + random.nextBelow(4), rack, dc });
      }
      const rules = { replicas: { a: random.nextBelow(5), b: 2 } };
      const { ring } = plan(current, nodes, rules, strategy, random.split(step));
      expectValidRing(ring, rules);
      const sum = nodes.reduce((total, { capacity }) => total + capacity, 0);
      countVnodes(ring).forEach((count, i) => {
        const target = (64 * ring.nodes[i]!.capacity) / sum;
        expect(Math.abs(count - target), `seed ${seed}, step ${step}`).toBeLessThan(1 + 1e-6);
      });
      current = ring;
    }
  }
});

describe("a plan", () => {
  const nodes = createRacks([3, 2, 2, 2]);
  const strategy = fixedPartitions(128);
  const planAndEncode = (members: readonly RingNode[], seed: number) =>
    encodeRing(plan(undefined, members, THREE_REPLICAS, strategy, new Random(seed)).ring);

  test("depends only on the seed and the set of nodes, not on their order", () => {
    expect(planAndEncode(nodes, 1)).toBe(planAndEncode([...nodes].reverse(), 1));
    expect(planAndEncode(nodes, 1)).not.toBe(planAndEncode(nodes, 2));
  });

  test("moves nothing if no improvement is possible, even with violations", () => {
    const unsolvable = createRacks([1, 5]);
    for (const cluster of [nodes, unsolvable]) {
      const first = plan(undefined, cluster, THREE_REPLICAS, strategy, new Random(1));
      const second = plan(first.ring, cluster, THREE_REPLICAS, strategy, new Random(2));
      expect(second.ring).toBe(first.ring);
      expect(second.moves).toEqual([]);
    }
  });

  test("for 1024 partitions on 24 nodes finishes without violations", () => {
    const many = createRacks([4, 4, 4, 4, 4, 4]);
    const first = plan(undefined, many, THREE_REPLICAS, fixedPartitions(1024), new Random(1));
    const next = plan(
      first.ring,
      many.slice(1),
      THREE_REPLICAS,
      fixedPartitions(1024),
      new Random(2),
    );
    expect(next.violations.node + next.violations.rack).toBe(0);
  });
});

describe("the planner rejects", () => {
  test.each([0, 3, 48, 131_072, 1.5, Number.NaN])("%f partitions", (partitions) => {
    expect(() => fixedPartitions(partitions)).toThrow(
      expect.objectContaining({ code: "RING_OPTIONS" }),
    );
  });

  test("a change in the number of partitions, and more nodes than partitions", () => {
    const { ring } = plan(
      ...[undefined, createRacks([3]), THREE_REPLICAS, fixedPartitions(8), new Random(1)],
    );
    const optionsError = expect.objectContaining({ code: "RING_OPTIONS" });
    expect(() =>
      plan(ring, createRacks([3]), THREE_REPLICAS, fixedPartitions(16), new Random(1)),
    ).toThrow(optionsError);
    expect(() =>
      plan(ring, createRacks([9]), THREE_REPLICAS, fixedPartitions(8), new Random(1)),
    ).toThrow(optionsError);
  });

  test.each([
    ["no entries", []],
    ["zero capacity", [{ id: "n", capacity: 0, rack: "r", dc: "a" }]],
    ["infinite capacity", [{ id: "n", capacity: Number.POSITIVE_INFINITY, rack: "r", dc: "a" }]],
    ["an empty id", [{ id: "", capacity: 1, rack: "r", dc: "a" }]],
    ["an empty rack", [{ id: "n", capacity: 1, rack: "", dc: "a" }]],
    ["a duplicate id", [...createRacks([1]), ...createRacks([1])]],
  ])("a node list with %s", (_, nodes) => {
    expect(() => plan(undefined, nodes, THREE_REPLICAS, fixedPartitions(8), new Random(1))).toThrow(
      expect.objectContaining({ code: "RING_NODES" }),
    );
  });

  test.each([-1, 1.5, 33])("%f replicas", (replicas) => {
    const rules = { replicas: { a: replicas } };
    expect(() =>
      plan(undefined, createRacks([1]), rules, fixedPartitions(8), new Random(1)),
    ).toThrow(expect.objectContaining({ code: "RING_RULES" }));
  });
});
