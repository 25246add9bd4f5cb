// Compares the lower bound of a placement's score with the best of all placements, on rings that
// are small enough for an exhaustive search. A `Circle` is a placement of partitions (slots) on
// nodes. Its score counts the moved slots, and the conflicts: repeats of a node within `nodeWindow`
// consecutive slots, or of a rack within `rackWindow`.

import { expect, test } from "vitest";
import {
  Circle,
  type CircleConstraints,
  computeScoreLowerBound,
  isBetterScore,
  NO_NODE,
} from "../../../cluster/ring/circle.ts";
import { Random } from "../../../workloads/random.ts";

const NODES = 3;

/** Draws count limits around an actual placement, so that at least one placement satisfies them. */
function drawConstraints(random: Random): CircleConstraints {
  const size = 3 + random.nextBelow(5);
  const counts = new Int32Array(NODES);
  for (let slot = 0; slot < size; slot++) counts[random.nextBelow(NODES)]!++;
  const isInitialPlacement = random.nextBelow(2) === 0;
  return {
    racks: Int32Array.from(counts, () => random.nextBelow(2)),
    minCounts: counts.map((count) => Math.max(0, count - random.nextBelow(2))),
    maxCounts: counts.map((count) => count + random.nextBelow(2)),
    previousOwners: Int32Array.from({ length: size }, () => {
      return isInitialPlacement ? NO_NODE : random.nextBelow(NODES + 1) - 1;
    }),
    nodeWindow: 1 + random.nextBelow(4),
    rackWindow: 1 + random.nextBelow(4),
  };
}

/** Returns the fewest conflicts and the fewest moves of all placements within the limits. */
function findBestScore(constraints: CircleConstraints) {
  const size = constraints.previousOwners.length;
  const best = { conflicts: Number.POSITIVE_INFINITY, moves: Number.POSITIVE_INFINITY };
  for (let number = 0; number < NODES ** size; number++) {
    const owners = Int32Array.from({ length: size }, (_, i) => {
      return Math.floor(number / NODES ** i) % NODES;
    });
    const circle = new Circle(constraints, owners);
    const isWithin = (count: number, node: number) =>
      count >= constraints.minCounts[node]! && count <= constraints.maxCounts[node]!;
    if (!circle.counts.every(isWithin)) continue;
    const { conflicts, moves } = circle.computeScore();
    best.conflicts = Math.min(best.conflicts, conflicts);
    best.moves = Math.min(best.moves, moves);
  }
  return best;
}

test("no placement beats the lower bound, and in most cases one reaches it", () => {
  let reached = 0;
  for (let seed = 1; seed <= 60; seed++) {
    const constraints = drawConstraints(new Random(seed));
    const bound = computeScoreLowerBound(constraints);
    const best = findBestScore(constraints);
    const label = `seed ${seed}: bound ${JSON.stringify(bound)}, best ${JSON.stringify(best)}`;
    expect(bound.conflicts, label).toBeLessThanOrEqual(best.conflicts);
    expect(bound.moves, label).toBeLessThanOrEqual(best.moves);
    if (!isBetterScore(bound, best)) reached++;
  }
  expect(reached).toBeGreaterThan(30);
});
