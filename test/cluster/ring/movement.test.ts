// How much data moves when a cluster changes: riak_core's scenario (typical_scenarios_tests) on
// rings of five sizes, and single changes compared with the minimum that must move.

import { describe, expect, test } from "vitest";
import { checkMovement } from "../../../cluster/checking/placement.ts";
import { fixedPartitions } from "../../../cluster/ring/fixed-partitions.ts";
import { idealShare, movedShare, plan, type RingPlan } from "../../../cluster/ring/plan.ts";
import { randomTokens } from "../../../cluster/ring/random-tokens.ts";
import type { RingNode } from "../../../cluster/ring/ring.ts";
import { RIAK_MOVES, RIAK_STEPS } from "../../../scripts/riak-claim.ts";
import { Random } from "../../../workloads/random.ts";
import { ownersOf, racksOf, weighted } from "./clusters.ts";

const SEEDS = process.env.RINGBENCH_NIGHTLY === "1" ? [1, 2, 3, 4, 5, 6, 7, 8] : [1];
const sum = (numbers: readonly number[]) => numbers.reduce((a, b) => a + b, 0);

describe("growing from one node to sixteen, with 4 replicas", () => {
  // The total number of moves over all steps must not exceed that of riak_core.
  test.each(RIAK_MOVES)(
    "%i partitions: no violation, and no more moves than riak_core",
    (size, most) => {
      for (const seed of SEEDS) {
        const random = new Random(seed);
        let last: RingPlan | undefined;
        const moves = RIAK_STEPS.map((config, step) => {
          const rules = { replicas: { a: 4 } };
          const strategy = fixedPartitions(size);
          const next = plan(last?.ring, racksOf(config), rules, strategy, random.split(step));
          if (step > 0) expect(next.violations, `seed ${seed}`).toMatchObject({ node: 0, rack: 0 });
          const owners = last === undefined ? ownersOf(next.ring) : ownersOf(last.ring);
          const changed = ownersOf(next.ring).filter((id, i) => id !== owners[i]).length;
          expect(next.moves.length).toBe(changed);
          last = next;
          return changed;
        });
        expect(sum(moves), `seed ${seed}: ${moves}`).toBeLessThanOrEqual(sum(most));
      }
    },
  );
});

const nine = weighted([1, 1, 1, 1, 1, 1, 1, 1, 1]);
const CHANGES: [string, RingNode[], RingNode[]][] = [
  ["a node joins", nine, [...nine, { ...nine[0]!, id: "b", rack: "b" }]],
  ["a node leaves", nine, nine.slice(1)],
  ["a node is replaced", nine, [{ ...nine[0]!, id: "b" }, ...nine.slice(1)]],
  ["a node's capacity doubles", nine, [{ ...nine[0]!, capacity: 2 }, ...nine.slice(1)]],
  ["a node's capacity halves", nine, [{ ...nine[0]!, capacity: 0.5 }, ...nine.slice(1)]],
  ["three nodes join", nine, weighted(Array(12).fill(1))],
  ["nothing changes", nine, nine],
];
const STRATEGIES = [fixedPartitions(1024), randomTokens(64)];

test("shrinking to as many nodes as replicas, and growing again, moves the minimum", () => {
  const rules = { replicas: { a: 3 } };
  const strategy = fixedPartitions(128);
  const four = weighted([1, 1, 1, 1]);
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
    const first = plan(undefined, nine, rules, strategy, new Random(3));
    const next = plan(first.ring, nine.slice(2), rules, strategy, new Random(4));
    for (const { first: start, last, from, to } of next.moves) {
      for (const position of [start, last]) {
        expect(first.ring.ownerOf(first.ring.lookup(position)).id).toBe(from);
        expect(next.ring.ownerOf(next.ring.lookup(position)).id).toBe(to);
      }
    }
  });
});
