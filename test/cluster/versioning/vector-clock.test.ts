// The test vectors of Voldemort's VectorClockTest and ReadRepairerTest. `clock(1, 1, 2)` is a clock
// with two events of node 1 and one of node 2. An epoch is an incarnation number of a node.

import * as fc from "fast-check";
import { describe, expect, it } from "vitest";
import {
  compareActors,
  getActorCounter,
  type VectorClock,
} from "../../../cluster/versioning/dvv-set.ts";
import { type Repair, repairs } from "../../../cluster/versioning/repair-plan.ts";
import { compareClocks, mergeClocks } from "../../../cluster/versioning/vector-clock.ts";
import { clock } from "./notation.ts";

describe("vector clocks", () => {
  it.each([
    [clock(), clock(), "equal"],
    [clock(1, 1, 2), clock(1, 1, 2, 3), "before"],
    [clock(1), clock(2), "concurrent"],
    [clock(1, 1, 2), clock(1, 1, 3), "concurrent"],
    [clock(1, 2, 3, 3), clock(1, 1, 2, 3), "concurrent"],
    [clock(2, 2), clock(1, 2, 2, 3), "before"],
    [clock(1, 2, 2, 3), clock(2, 2), "after"],
  ])("compares %j with %j: %s", (a, b, order) => {
    expect(compareClocks(a, b)).toBe(order);
  });

  it("merges two clocks by taking the maximum of each counter", () => {
    expect(mergeClocks(clock(1, 1, 1, 2, 3, 5), clock(1, 2, 2, 4))).toEqual(
      clock(1, 1, 1, 2, 2, 3, 4, 5),
    );
    expect(mergeClocks(clock(2, 3, 5), clock(1, 2, 2, 4, 7))).toEqual(clock(1, 2, 2, 3, 4, 5, 7));
  });

  it("keeps counters above 32767", () => {
    const high = [{ node: "1", epoch: 0, counter: 32_768 }];
    expect(mergeClocks(high, clock(2))).toEqual([...high, ...clock(2)]);
    expect(getActorCounter(mergeClocks(clock(1), high), high[0]!)).toBe(32_768);
  });

  it("distinguishes the epochs of one node", () => {
    const first = { node: "a", epoch: 1, counter: 5 };
    const second = { node: "a", epoch: 2, counter: 1 };
    expect(compareClocks([first], [second])).toBe("concurrent");
    expect(mergeClocks([second], [first])).toEqual([first, second]);
    expect(compareActors(first, { node: "b", epoch: 0 })).toBeLessThan(0);
  });

  // Two events of one actor with the same parent get the same clock, so an actor must create its
  // events serially.
  it("cannot distinguish two events with the same counter", () => {
    expect(compareClocks(clock(1, 1), clock(1, 1))).toBe("equal");
  });
});

type Replies = Readonly<Record<number, readonly VectorClock[]>>;

const a = clock(1, 2, 2, 3);
const b = clock(1, 2, 3, 3);
const createRepairs = (nodes: readonly number[], versions: readonly VectorClock[]) =>
  nodes.flatMap((node) => versions.map((version): [number, VectorClock] => [node, version]));

/**
 * Each case: a title, the clocks that each node returned, and the expected [node, clock] repairs.
 */
const cases: readonly (readonly [string, Replies, readonly (readonly [number, VectorClock])[]])[] =
  [
    ["all replicas are equal", { 1: [clock(1, 2)], 2: [clock(1, 2)], 3: [clock(1, 2)] }, []],
    ["no replica has a version", { 1: [], 2: [] }, []],
    [
      "one of three replicas is stale",
      { 1: [clock(1, 2)], 2: [clock(1, 2)], 3: [clock(1)] },
      [[3, clock(1, 2)]],
    ],
    ["one of two replicas is stale", { 1: [clock(1)], 2: [clock(1, 1)] }, [[1, clock(1, 1)]]],
    [
      "all versions are concurrent",
      { 1: [clock(1)], 2: [clock(2)], 3: [clock(3)] },
      [
        ...createRepairs([1], [clock(2), clock(3)]),
        ...createRepairs([2], [clock(1), clock(3)]),
        ...createRepairs([3], [clock(1), clock(2)]),
      ],
    ],
    [
      "one version dominates two concurrent ones",
      { 1: [clock(1, 1, 2, 2)], 2: [clock(1)], 3: [clock(2)] },
      createRepairs([2, 3], [clock(1, 1, 2, 2)]),
    ],
    [
      "one clock is empty, and one dominates the others",
      { 1: [clock()], 2: [clock(1)], 3: [clock(1)], 4: [clock(1, 1)] },
      createRepairs([1, 2, 3], [clock(1, 1)]),
    ],
    [
      "one clock is empty, two are concurrent, and one dominates them",
      { 1: [clock()], 2: [clock(1)], 3: [clock(2)], 4: [clock(1, 1, 2, 2)] },
      createRepairs([1, 2, 3], [clock(1, 1, 2, 2)]),
    ],
    [
      "a version has concurrent ancestors",
      { 1: [clock(3, 3)], 2: [clock(1, 2)], 3: [clock(1, 3, 3)] },
      [
        [1, clock(1, 3, 3)],
        [1, clock(1, 2)],
        [2, clock(1, 3, 3)],
        [3, clock(1, 2)],
      ],
    ],
    [
      "two concurrent versions dominate several older ones",
      {
        1: [clock(1, 3)],
        2: [clock(1, 2)],
        3: [clock(2, 2)],
        4: [a],
        5: [b],
        6: [clock(3, 3)],
      },
      [...createRepairs([1, 2, 3, 6], [a, b]), [4, b], [5, a]],
    ],
    [
      "two nodes both hold the same two concurrent versions",
      { 1: [clock(1), clock(2)], 2: [clock(2), clock(1)] },
      [],
    ],
  ];

function formatRepairs(plan: readonly Repair<VectorClock>[]): string[] {
  return plan.map(({ node, version }) => `${node}: ${JSON.stringify(version)}`).sort();
}

describe("read repair", () => {
  it.each(cases)("plans the expected repairs when %s", async (_name, replies, expected) => {
    const single = Object.entries(replies).flatMap(([node, versions]) =>
      versions.length === 0 ? [{ node, versions }] : versions.map((v) => ({ node, versions: [v] })),
    );
    const texts = formatRepairs(
      expected.map(([node, version]) => ({ node: String(node), version })),
    );
    await fc.assert(
      fc.property(fc.shuffledSubarray(single, { minLength: single.length }), (shuffled) => {
        expect(formatRepairs(repairs(shuffled, compareClocks))).toEqual(texts);
      }),
      { numRuns: 50 },
    );
  });
});
