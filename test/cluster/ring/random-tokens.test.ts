// The random-tokens strategy: balance and data movement. Balance is checked against the bound of
// Cassandra's token allocator tests, 1 + c * s / (tokens * replicas). There, c is 4 for equal
// weights and 8 for weights of 25 to 175 %, and s is 1.5 with racks, otherwise 1.

import { describe, expect, test } from "vitest";
import { fixedPartitions } from "../../../cluster/ring/fixed-partitions.ts";
import type { RingNode } from "../../../cluster/ring/nodes.ts";
import { movedShare, plan } from "../../../cluster/ring/plan.ts";
import { PreferenceLists } from "../../../cluster/ring/preference-list.ts";
import { randomTokens } from "../../../cluster/ring/random-tokens.ts";
import { Random } from "../../../workloads/random.ts";
import { checkLists, checkOwnership } from "../checking/placement-checks.ts";
import { countVnodes, createRacks, createWeightedNodes } from "./clusters.ts";

const isNightly = process.env.RINGBENCH_NIGHTLY === "1";
const TOKENS = isNightly ? [1, 4, 16, 64] : [1, 4, 16];
const NODES = 40;

interface Cluster {
  readonly name: string;
  /** The product c * s in the bound. */
  readonly slack: number;
  createNode(i: number, random: Random): RingNode;
}

const CLUSTERS: Cluster[] = [
  {
    name: "equal nodes",
    slack: 4,
    createNode: (i) => ({ id: `n${i}`, capacity: 1, rack: `r${i}`, dc: "a" }),
  },
  {
    name: "weights of 25 to 175 %",
    slack: 8,
    createNode: (i, random) => {
      return { id: `n${i}`, capacity: 0.25 + 1.5 * random.nextDouble(), rack: `r${i}`, dc: "a" };
    },
  },
  {
    name: "five racks",
    slack: 6,
    createNode: (i) => ({ id: `n${i}`, capacity: 1, rack: `r${i % 5}`, dc: "a" }),
  },
];

describe.each(CLUSTERS)("$name", ({ slack, createNode }) => {
  test.each(TOKENS)("%i tokens per node stay within the bound, also after resizing", (tokens) => {
    const random = new Random(tokens);
    const strategy = randomTokens(tokens);
    const rules = { replicas: { a: 3 } };
    const bound = 1 + slack / (tokens * 3);
    let nodes = Array.from({ length: NODES }, (_, i) => createNode(i, random));
    const first = plan(undefined, nodes, rules, strategy, random.split("first"));
    expect(first.imbalance.replicas.heaviest).toBeLessThanOrEqual(bound);
    nodes = nodes.filter((_, i) => i % 10 !== 7);
    const smaller = plan(first.ring, nodes, rules, strategy, random.split("loss"));
    for (let i = 0; i < NODES / 10; i++) nodes.push(createNode(NODES + i * 10 + 7, random));
    const again = plan(smaller.ring, nodes, rules, strategy, random.split("growth"));
    expect(again.imbalance.replicas.heaviest).toBeLessThanOrEqual(bound);
    for (const { ring } of [first, smaller, again]) {
      const lists = new PreferenceLists(ring, rules.replicas);
      expect(checkOwnership(ring)).toEqual([]);
      expect(checkLists(ring, rules.replicas, (vnode) => lists.at(vnode))).toEqual([]);
    }
  });
});

test("a ring that grows one node at a time stays near the bound", () => {
  const strategy = randomTokens(16);
  const rules = { replicas: { a: 3 } };
  let last = plan(undefined, createWeightedNodes([1]), rules, strategy, new Random(1));
  const heaviest: number[] = [];
  for (let count = 2; count <= 24; count++) {
    last = plan(
      last.ring,
      createWeightedNodes(Array(count).fill(1)),
      rules,
      strategy,
      new Random(count),
    );
    heaviest.push(last.imbalance.replicas.heaviest);
  }
  // Cassandra's bound is for adding all nodes at once. Incremental growth sometimes exceeds it
  // slightly, so this test uses c = 5 instead of 4.
  expect(Math.max(...heaviest)).toBeLessThanOrEqual(1 + 5 / (16 * 3));
});

describe("data movement", () => {
  const strategy = randomTokens(16);
  const rules = { replicas: { a: 3 } };
  const nodes = createRacks([3, 3, 3]);
  const { ring } = plan(undefined, nodes, rules, strategy, new Random(1));

  test("when a node joins, data moves only to that node, from many others", () => {
    const joined = [...nodes, { id: "new", capacity: 1, rack: "rack0", dc: "a" }];
    const { moves } = plan(ring, joined, rules, strategy, new Random(2));
    expect(new Set(moves.map(({ to }) => to))).toEqual(new Set(["new"]));
    expect(new Set(moves.map(({ from }) => from)).size).toBeGreaterThan(5);
  });

  test("when a node leaves, only its data moves, to several other nodes", () => {
    const { moves } = plan(ring, nodes.slice(1), rules, strategy, new Random(2));
    expect(new Set(moves.map(({ from }) => from))).toEqual(new Set([nodes[0]!.id]));
    expect(new Set(moves.map(({ to }) => to)).size).toBeGreaterThan(2);
  });

  test("a node of the same rack and capacity inherits the tokens of one that left", () => {
    const replaced = [{ ...nodes[0]!, id: "z" }, ...nodes.slice(1)];
    const next = plan(ring, replaced, rules, strategy, new Random(2));
    expect(next.ring.tokens).toEqual(ring.tokens);
    expect(new Set(next.moves.map(({ from, to }) => `${from} ${to}`))).toEqual(
      new Set([`${nodes[0]!.id} z`]),
    );
    expect(movedShare(next.moves)).toBeCloseTo(1 / 9, 2);
  });

  test("a change of capacity adds or removes tokens of that node only", () => {
    const index = ring.nodes.findIndex(({ id }) => id === nodes[0]!.id);
    for (const [capacity, count] of [
      [2, 32],
      [0.5, 8],
    ]) {
      const changed = [{ ...nodes[0]!, capacity: capacity! }, ...nodes.slice(1)];
      const next = plan(ring, changed, rules, strategy, new Random(2));
      const counts = countVnodes(ring);
      counts[index] = count!;
      expect(countVnodes(next.ring)).toEqual(counts);
      for (const { from, to } of next.moves) expect([from, to]).toContain(nodes[0]!.id);
    }
  });
});

test("nodes with unchanged capacity keep their tokens, regardless of rounding", () => {
  const strategy = randomTokens(4);
  const rules = { replicas: { a: 3 } };
  const before = createWeightedNodes([0.9, 1.1, 0.63, 1.37, 0.62, 1.38]);
  const first = plan(undefined, before, rules, strategy, new Random(1));
  const next = plan(first.ring, before.slice(1), rules, strategy, new Random(2));
  expect(countVnodes(next.ring)).toEqual(countVnodes(first.ring).slice(1));
});

describe("many racks and data centres", () => {
  test("with as many racks as replicas, a rack's only node is in every preference list", () => {
    const strategy = randomTokens(16);
    const rules = { replicas: { a: 3, b: 1 } };
    const two = [...createRacks([3, 3]), ...createRacks([2], "b")];
    const first = plan(undefined, two, rules, strategy, new Random(1));
    const three = [...createRacks([3, 3, 1]), ...createRacks([2], "b")];
    const next = plan(first.ring, three, rules, strategy, new Random(2));
    const lists = new PreferenceLists(next.ring, rules.replicas);
    expect(checkLists(next.ring, rules.replicas, (vnode) => lists.at(vnode))).toEqual([]);
    for (let vnode = 0; vnode < next.ring.tokens.length; vnode++) {
      expect(lists.at(vnode).nodes).toContain("a2-0");
    }
  });

  test("tokens are unique across data centres, and too few nodes are reported", () => {
    const nodes = [...createRacks([2, 2]), ...createRacks([1], "b")];
    const rules = { replicas: { a: 2, b: 3 } };
    const { ring, violations } = plan(undefined, nodes, rules, randomTokens(256), new Random(1));
    expect(new Set(ring.tokens).size).toBe(5 * 256);
    expect(violations).toEqual({ node: 0, rack: 0, dc: 2 });
  });
});

test.each([0, 1.5, 4097])("rejects %f tokens per node", (tokens) => {
  expect(() => randomTokens(tokens)).toThrow(expect.objectContaining({ code: "RING_OPTIONS" }));
});

test("rejects a different strategy for an existing ring", () => {
  const rules = { replicas: { a: 3 } };
  const { ring } = plan(undefined, createRacks([4]), rules, randomTokens(4), new Random(1));
  expect(() => plan(ring, createRacks([4]), rules, fixedPartitions(16), new Random(1))).toThrow(
    expect.objectContaining({ code: "RING_OPTIONS" }),
  );
});
