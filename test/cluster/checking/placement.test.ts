// Tests the placement checker on valid rings, and on each kind of invalid ring. The properties P1
// to P4 are defined in placement-checks.ts. `JudgedRing` and `JudgedList` are the
// checker's inputs: a ring, and the preference list of one vnode.

import { describe, expect, test } from "vitest";
import type { JudgedList, JudgedRing } from "../../../cluster/checking/placement.ts";
import { checkAgreement, checkLists, checkMovement, checkOwnership } from "./placement-checks.ts";

const NODES = ["a", "b", "c", "d"].map((id, i) => {
  return { id, capacity: 1, rack: i % 2 === 0 ? "left" : "right", dc: "x" };
});

function createValidRing(change: Partial<JudgedRing> = {}): JudgedRing {
  const tokens = [2 ** 29 - 1, 2 ** 30 - 1, 2 ** 31 - 1, 2 ** 32 - 1];
  const ring = { epoch: 3, nodes: NODES, tokens, owners: [0, 1, 2, 3], ...change };
  const lookup = (position: number) => {
    return Math.max(
      0,
      Array.from(ring.tokens).findIndex((token) => token >= position),
    );
  };
  return { lookup, ...ring };
}

const LISTS = [
  ["a", "b"],
  ["b", "c"],
  ["c", "d"],
  ["d", "a"],
];
const createListLookup = (
  lists: readonly (readonly string[])[],
  missing: JudgedList["missing"] = [],
) => {
  return (vnode: number): JudgedList => ({ nodes: lists[vnode]!, missing });
};

describe("P1, ownership", () => {
  test("holds for a valid ring", () => {
    expect(checkOwnership(createValidRing())).toEqual([]);
    expect(checkOwnership(createValidRing({ tokens: [7], owners: [1] }))).toEqual([]);
  });

  test.each<[string, Partial<JudgedRing>]>([
    ["a ring without vnodes", { tokens: [], owners: [] }],
    ["a duplicate token", { tokens: [1, 1, 2, 3] }],
    ["tokens out of order", { tokens: [9, 8, 10, 11] }],
    ["a token outside the ring", { tokens: [1, 2, 3, 2 ** 32] }],
    ["a token that is not an integer", { tokens: [1, 2.5, 3, 4] }],
    ["an owner that does not exist", { owners: [0, 1, 2, 4] }],
    ["fewer owners than tokens", { owners: [0, 1, 2] }],
    ["a duplicate node id", { nodes: [...NODES.slice(0, 3), NODES[0]!] }],
    [
      "a lookup that is off by one at tokens",
      { lookup: (p) => createValidRing().lookup((p + 1) % 2 ** 32) },
    ],
    ["a lookup that never wraps around", { tokens: [1, 2, 3, 4], lookup: (p) => (p > 4 ? 3 : 0) }],
  ])("is violated by %s", (_, change) => {
    const problems = checkOwnership(createValidRing(change));
    expect(problems.length).toBeGreaterThan(0);
    expect(new Set(problems.map(({ property }) => property))).toEqual(new Set(["P1"]));
  });
});

describe("P2, preference lists", () => {
  test("holds for valid lists", () => {
    expect(checkLists(createValidRing(), { x: 2 }, createListLookup(LISTS))).toEqual([]);
    const listsOfAllNodes = [..."abcd"].map((_, i) => [..."abcd".slice(i), ..."abcd".slice(0, i)]);
    const missing = [{ dc: "x", replicas: 1 }];
    expect(
      checkLists(createValidRing(), { x: 5 }, createListLookup(listsOfAllNodes, missing)),
    ).toEqual([]);
  });

  test.each<[string, readonly string[], JudgedList["missing"]]>([
    ["a duplicate node", ["a", "a"], []],
    ["nodes of one rack when two racks exist", ["a", "c"], []],
    ["too few nodes", ["a"], []],
    ["too many nodes", ["a", "b", "c"], []],
    ["an unknown node", ["a", "z"], []],
    ["a first node that is not the owner", ["b", "a"], []],
    ["a false report of missing replicas", ["a", "b"], [{ dc: "x", replicas: 1 }]],
  ])("is violated by %s", (_, list, missing) => {
    const problems = checkLists(createValidRing(), { x: 2 }, (vnode) => {
      return vnode === 0 ? { nodes: list, missing } : { nodes: LISTS[vnode]!, missing: [] };
    });
    expect(problems.length).toBeGreaterThan(0);
    for (const problem of problems) expect(problem).toMatchObject({ property: "P2" });
    for (const { message } of problems) expect(message).toContain("vnode 0");
  });

  test("requires lists to report the missing replicas of a data centre without nodes", () => {
    expect(checkLists(createValidRing(), { x: 2, y: 1 }, createListLookup(LISTS))).toHaveLength(4);
    const reportingMissing = createListLookup(LISTS, [{ dc: "y", replicas: 1 }]);
    expect(checkLists(createValidRing(), { x: 2, y: 1 }, reportingMissing)).toEqual([]);
  });
});

describe("P3, movement", () => {
  const even = { tokens: [2 ** 30 - 1, 2 ** 31 - 1, 3 * 2 ** 30 - 1, 2 ** 32 - 1] };
  const fourNodeRing = createValidRing({ ...even, epoch: 1 });
  const threeNodes = NODES.slice(0, 3);

  test("holds if only the ranges of a leaving node move", () => {
    const after = createValidRing({ ...even, nodes: threeNodes, owners: [0, 1, 2, 0] });
    expect(checkMovement(fourNodeRing, after, 0)).toEqual([]);
  });

  test("is violated if two other ranges move needlessly, beyond the allowed slack", () => {
    const after = createValidRing({ ...even, nodes: threeNodes, owners: [1, 0, 2, 0] });
    expect(checkMovement(fourNodeRing, after, 0.1)).toMatchObject([{ property: "P3" }]);
    expect(checkMovement(fourNodeRing, after, 0.5)).toEqual([]);
  });

  test("counts all movement, even if the rings have different tokens", () => {
    const finer = createValidRing({
      tokens: [2 ** 29 - 1, ...even.tokens],
      owners: [1, 0, 1, 2, 3],
    });
    expect(checkMovement(fourNodeRing, finer, 0.1249)).toHaveLength(1);
    expect(checkMovement(fourNodeRing, finer, 0.125)).toEqual([]);
  });
});

describe("P4, agreement", () => {
  const lists = createListLookup(LISTS);

  test("holds for equal rings, and does not apply to different epochs", () => {
    expect(checkAgreement(createValidRing(), lists, createValidRing(), lists)).toEqual([]);
    const other = createValidRing({ epoch: 4, owners: [3, 2, 1, 0] });
    expect(checkAgreement(createValidRing(), lists, other, lists)).toEqual([]);
  });

  test.each<[string, JudgedRing, (vnode: number) => JudgedList]>([
    ["different tokens", createValidRing({ tokens: [1, 2, 3, 4] }), lists],
    ["a different owner", createValidRing({ owners: [0, 1, 2, 0] }), lists],
    [
      "a different preference list",
      createValidRing(),
      createListLookup([["a", "d"], ...LISTS.slice(1)]),
    ],
  ])("is violated by %s", (_, ring, getList) => {
    expect(checkAgreement(createValidRing(), lists, ring, getList)).toMatchObject([
      { property: "P4" },
    ]);
  });
});
