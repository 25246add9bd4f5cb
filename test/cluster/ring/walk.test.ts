// Checks the ring walk that builds preference lists against test vectors of other systems:
// Voldemort's routing, Riak's fallback nodes, and Cassandra's placements. The Cassandra cases are
// compared with a second algorithm that handles each data centre separately.

import { describe, expect, test } from "vitest";
import type { ReplicationRule, RingNode } from "../../../cluster/ring/nodes.ts";
import { activeList, fallbacksOf, PreferenceLists } from "../../../cluster/ring/preference-list.ts";
import { Ring } from "../../../cluster/ring/ring.ts";
import { Random } from "../../../workloads/random.ts";
import { createEvenRing, createRacks } from "./clusters.ts";

const QUERIES = process.env.RINGBENCH_NIGHTLY === "1" ? 1000 : 50;

interface Token {
  readonly token: number;
  readonly node: RingNode;
}

function createRingFromTokens(tokens: readonly Token[]): Ring {
  const sorted = [...tokens].sort((a, b) => a.token - b.token);
  const nodes = [...new Set(sorted.map(({ node }) => node))];
  const ids = nodes.map(({ id }) => id).sort();
  return new Ring({
    epoch: 1,
    strategy: "random-tokens",
    nodes,
    tokens: Uint32Array.from(sorted, ({ token }) => token),
    owners: Uint16Array.from(sorted, ({ node }) => ids.indexOf(node.id)),
  });
}

/**
 * The reference algorithm for one data centre. It takes the nodes in ring order: the first of each
 * rack, and then the rest. With more replicas than racks, its result may differ from the walk in
 * order only.
 */
function placeByReference(
  sorted: readonly Token[],
  rule: ReplicationRule,
  position: number,
  dc: string,
) {
  const local = sorted.filter(({ node }) => node.dc === dc);
  const around = [
    ...local.filter(({ token }) => token >= position),
    ...local.filter(({ token }) => token < position),
  ];
  const nodes = new Set(around.map(({ node }) => node));
  const first = new Map<string, RingNode>();
  for (const node of nodes) if (!first.has(node.rack)) first.set(node.rack, node);
  const others = [...nodes].filter((node) => first.get(node.rack) !== node);
  return [...first.values(), ...others].slice(0, rule[dc] ?? 0).map(({ id }) => id);
}

function expectMatchesReference(
  ring: Ring,
  lists: PreferenceLists,
  tokens: readonly Token[],
  position: number,
): void {
  const { nodes } = lists.of(position);
  const dcById = new Map(ring.nodes.map(({ id, dc }) => [id, dc]));
  const sorted = [...tokens].sort((a, b) => a.token - b.token);
  expect(new Set(nodes).size).toBe(nodes.length);
  for (const dc of new Set(dcById.values())) {
    const actual = nodes.filter((id) => dcById.get(id) === dc);
    const expected = placeByReference(sorted, lists.rule, position, dc);
    expect([...actual].sort(), `${dc} at ${position}`).toEqual([...expected].sort());
    expect(actual[0]).toBe(expected[0]);
  }
}

describe("Voldemort: ConsistentRoutingStrategyTest", () => {
  const partitions = [
    [2, 7, 14],
    [1, 10, 13],
    [3, 5, 17],
    [0, 11, 16],
    [6, 9, 15],
    [4, 8, 12],
  ];
  const nodes = createRacks([6]);
  const owners = Array.from({ length: 18 }, (_, partition) => {
    return nodes[partitions.findIndex((owned) => owned.includes(partition))]!.id;
  });
  const ring = createEvenRing(nodes, owners);

  test.each([
    [0, 1, [3]],
    [14, 1, [0]],
    [4, 1, [5]],
    [0, 3, [3, 1, 0]],
    [14, 3, [0, 4, 3]],
    [4, 3, [5, 2, 4]],
    [16, 3, [3, 2, 1]],
  ])("partition %i with %i replicas is placed on nodes %j", (partition, replicas, expected) => {
    const lists = new PreferenceLists(ring, { a: replicas });
    expect(lists.at(partition).nodes).toEqual(expected.map((node) => nodes[node]!.id));
  });
});

describe("Riak: four_node_test, except that no node is used twice", () => {
  const nodes = createRacks([4]).map((node, i) => ({ ...node, id: "abcd"[i]! }));
  const ring = createEvenRing(nodes, [..."abcdabcd"]);
  const list = new PreferenceLists(ring, { a: 3 }).at(0);

  test.each([
    ["", ["a", "b", "c"], [], []],
    ["a", ["b", "c"], ["d for a"], []],
    ["ab", ["c"], ["d for a"], ["b"]],
    ["cd", ["a", "b"], [], ["c"]],
    ["abcd", [], [], ["a", "b", "c"]],
  ])(
    'chooses replicas and fallbacks when the nodes "%s" are down',
    (down, up, fallbacks, unfilled) => {
      const active = activeList(ring, 0, list, (node) => !down.includes(node));
      const described = active.replicas.map(({ node, standsInFor }) => {
        return standsInFor === undefined ? node : `${node} for ${standsInFor}`;
      });
      expect(described).toEqual([...up, ...fallbacks]);
      expect(active.unfilled).toEqual(unfilled);
    },
  );

  test("a node in another data centre is never used as a fallback", () => {
    const both = [...createRacks([2]), ...createRacks([2], "b")];
    const ring = createEvenRing(both, ["a0-0", "b0-0", "a0-1", "b0-1"]);
    const list = new PreferenceLists(ring, { a: 1, b: 2 }).at(0);
    expect(fallbacksOf(ring, 0, list)).toEqual(["a0-1"]);
    const active = activeList(ring, 0, list, (node) => node !== "b0-0");
    expect(active).toEqual({
      replicas: [{ node: "a0-0" }, { node: "b0-1" }],
      unfilled: ["b0-0"],
    });
  });
});

describe("Cassandra: NetworkTopologyStrategyTest", () => {
  const node = (id: string, dc: string, rack: string): RingNode => ({ id, capacity: 1, rack, dc });

  test("(a) three data centres and six replicas match the reference", () => {
    const tokens = Object.entries({
      dc1: ["123", "234", "345", "90A"],
      dc2: ["789", "890", "ABC"],
      dc3: ["456", "567", "0AB"],
    }).flatMap(([dc, texts]) =>
      texts.map((text) => ({ token: Number.parseInt(text, 16), node: node(text, dc, "r") })),
    );
    const ring = createRingFromTokens(tokens);
    for (const rule of [
      { dc1: 3, dc2: 2, dc3: 1 },
      { dc1: 3, dc2: 3, dc3: 0 },
    ]) {
      const lists = new PreferenceLists(ring, rule);
      expect(lists.of(0x123).nodes[0]).toBe("123");
      expect(new Set(lists.of(0x123).nodes).size).toBe(6);
      for (const { token } of tokens) expectMatchesReference(ring, lists, tokens, token);
    }
  });

  test("(b) 896 nodes in 14 racks with 14 replicas match the reference", () => {
    const racks = { dc0: 2, dc1: 4, dc2: 8 };
    const tokens: Token[] = [];
    for (const [dc, [name, count]] of Object.entries(racks).entries()) {
      for (let rack = 1; rack <= count; rack++) {
        for (let end = 1; end <= 64; end++) {
          const id = `10.${dc}.${rack}.${end}`;
          tokens.push({ token: (end << 16) + (rack << 8) + dc, node: node(id, name, `r${rack}`) });
        }
      }
    }
    const ring = createRingFromTokens(tokens);
    const lists = new PreferenceLists(ring, { dc0: 2, dc1: 6, dc2: 6 });
    for (const position of [0x123456, 0x200000, 0x000402, 0xffffff, 0x400200]) {
      expect(new Set(lists.of(position).nodes).size).toBe(14);
      expectMatchesReference(ring, lists, tokens, position);
    }
  });

  test("(c) 100 nodes of 64 tokens in five data centres match the reference", () => {
    const counts = [1, 3, 5, 5, 5];
    const rule = Object.fromEntries(counts.map((replicas, dc) => [`dc${dc}`, replicas]));
    for (let seed = 1; seed <= 10; seed++) {
      const random = new Random(seed);
      const racksOfDc = counts.map((replicas) => 1 + random.nextBelow(3 * replicas - 1));
      const nodes = Array.from({ length: 100 }, (_, i) => {
        const dc = random.nextBelow(counts.length);
        return node(`n${i}`, `dc${dc}`, `r${random.nextBelow(racksOfDc[dc]!)}`);
      });
      const drawn = new Set<number>();
      while (drawn.size < 6400) drawn.add(random.nextBelow(2 ** 32));
      const tokens = [...drawn].map((token, i) => ({ token, node: nodes[i % 100]! }));
      // Each query sorts the tokens, which is fast if they are in order already.
      tokens.sort((a, b) => a.token - b.token);
      const ring = createRingFromTokens(tokens);
      const lists = new PreferenceLists(ring, rule);
      for (let query = 0; query < QUERIES; query++) {
        expectMatchesReference(ring, lists, tokens, random.nextBelow(2 ** 32));
      }
    }
  });
});

test("missing replicas are reported per data centre, and no node is listed twice", () => {
  const ring = createEvenRing(
    [...createRacks([2]), ...createRacks([1], "b")],
    ["a0-0", "b0-0", "a0-1", "a0-0"],
  );
  const lists = new PreferenceLists(ring, { a: 3, b: 1, c: 2 });
  for (let vnode = 0; vnode < 4; vnode++) {
    const { nodes, missing } = lists.at(vnode);
    expect([...nodes].sort()).toEqual(["a0-0", "a0-1", "b0-0"]);
    expect(missing).toEqual([
      { dc: "a", replicas: 1 },
      { dc: "c", replicas: 2 },
    ]);
  }
  expect(lists.at(0)).toBe(lists.at(0));
});
