// How much data moves when a cluster changes: riak_core's scenario (typical_scenarios_tests) on
// rings of five sizes, and single changes compared with the minimum that must move.

import { describe, expect, test } from "vitest";
import { fixedPartitions } from "../../../cluster/ring/fixed-partitions.ts";
import type { RingNode } from "../../../cluster/ring/nodes.ts";
import { idealShare, movedShare, plan, type RingPlan } from "../../../cluster/ring/plan.ts";
import { randomTokens } from "../../../cluster/ring/random-tokens.ts";
import { RIAK_MOVES, RIAK_STEPS } from "../../../scripts/riak-claim.ts";
import { Random } from "../../../workloads/random.ts";
import { checkMovement } from "../checking/placement-checks.ts";
import { createRacks, createWeightedNodes, listOwners } from "./clusters.ts";

const SEEDS = process.env.RINGBENCH_NIGHTLY === "1" ? [1, 2, 3, 4, 5, 6, 7, 8] : [1];
const sum = (numbers: readonly number[]) => numbers.reduce((a, b) => a + b, 0);

describe("growing from one node to sixteen, with 4 replicas", () => {
  // The total number of moves over all steps must not exceed that of riak_core.
  test.each(RIAK_MOVES)(
    "%i partitions: no violation, and no more moves than riak_core",
    (size, riakMoves) => {
      for (const seed of SEEDS) {
        const random = new Random(seed);
        let last: RingPlan | undefined;
        const moves = RIAK_STEPS.map((config, step) => {
          const rules = { replicas: { a: 4 } };
          const strategy = fixedPartitions(size);
          const next = plan(last?.ring, createRacks(config), rules, strategy, random.split(step));
          if (step > 0) expect(next.violations, `seed ${seed}`).toMatchObject({ node: 0, rack: 0 });
          const owners = last === undefined ? listOwners(next.ring) : listOwners(last.ring);
          const changed = listOwners(next.ring).filter((id, i) => id !== owners[i]).length;
          expect(next.moves.length).toBe(changed);
          last = next;
          return changed;
        });
        expect(sum(moves), `seed ${seed}: ${moves}`).toBeLessThanOrEqual(sum(riakMoves));
      }
    },
  );
});

const nineNodes = createWeightedNodes([1, 1, 1, 1, 1, 1, 1, 1, 1]);
const CHANGES: [string, RingNode[], RingNode[]][] = [
  ["a node joins", nineNodes, [...nineNodes, { ...nineNodes[0]!, id: "b", rack: "b" }]],
  ["a node leaves", nineNodes, nineNodes.slice(1)],
  ["a node is replaced", nineNodes, [{ ...nineNodes[0]!, id: "b" }, ...nineNodes.slice(1)]],
  [
    "a node's capacity doubles",
    nineNodes,
    [{ ...nineNodes[0]!, capacity: 2 }, ...nineNodes.slice(1)],
  ],
  [
    "a node's capacity halves",
    nineNodes,
    [{ ...nineNodes[0]!, capacity: 0.5 }, ...nineNodes.slice(1)],
  ],
  ["three nodes join", nineNodes, createWeightedNodes(Array(12).fill(1))],
  ["nothing changes", nineNodes, nineNodes],
];
const STRATEGIES = [fixedPartitions(1024), randomTokens(64)];

test("shrinking to as many nodes as replicas, and growing again, moves the minimum", () => {
  const rules = { replicas: { a: 3 } };
  const strategy = fixedPartitions(128);
  const four = createWeightedNodes([1, 1, 1, 1]);
  for (const seed of [1, 2, 3]) {
    const random = new Random(seed);
    const first = plan(undefined, four, rules, strategy, random.split("first"));
    const three = plan(first.ring, four.slice(0, 3), rules, strategy, random.split("three"));
    expect(movedShare(three.moves), `seed ${seed}`).toBe(0.25);
    expect(three.violations).toMatchObject({ node: 0, rack: 0 });
    const again = plan(three.ring, four, rules, strategy, random.split("again"));
    expect(movedShare(again.moves), `seed ${seed}`).toBeLessThan(0.3);
    expect(again.violations).toMatchObject({ node: 0, rack: 0 });
  }
});

describe.each(STRATEGIES)("$name", (strategy) => {
  test.each(CHANGES)("when %s, close to the minimum of data moves", (_, before, after) => {
    const rules = { replicas: { a: 3 } };
    const first = plan(undefined, before, rules, strategy, new Random(3));
    const next = plan(first.ring, after, rules, strategy, new Random(4));
    expect(checkMovement(first.ring, next.ring, 0.01)).toEqual([]);
    const gained = idealShare(first.ring.nodes, next.ring.nodes);
    expect(movedShare(next.moves)).toBeLessThanOrEqual(gained * 1.25 + 0.01);
    expect(next.ring.epoch).toBe(before === after ? 1 : 2);
    if (before === after) expect(next.ring).toBe(first.ring);
  });

  test("each move names the previous and the new owner of its range", () => {
    const rules = { replicas: { a: 3 } };
    const first = plan(undefined, nineNodes, rules, strategy, new Random(3));
    const next = plan(first.ring, nineNodes.slice(2), rules, strategy, new Random(4));
    for (const { first: start, last, from, to } of next.moves) {
      for (const position of [start, last]) {
        expect(first.ring.ownerOf(first.ring.lookup(position)).id).toBe(from);
        expect(next.ring.ownerOf(next.ring.lookup(position)).id).toBe(to);
      }
    }
  });
});
