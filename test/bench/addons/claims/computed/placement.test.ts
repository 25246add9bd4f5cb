// Compares the placement metrics with the formula for random tokens, and checks that they expose an
// unbalanced ring. `spread` is the relative standard deviation of the nodes' shares of the keys,
// and `efficiency` is the mean share divided by the largest.

import { describe, expect, test } from "vitest";
import { groupIntoCells } from "../../../../../bench/addons/claims/cells.ts";
import { computePlacement } from "../../../../../bench/addons/claims/computed/placement.ts";
import { evaluateClaims } from "../../../../../bench/addons/claims/evaluate-claims.ts";
import { fixedPartitions } from "../../../../../cluster/ring/fixed-partitions.ts";
import type { RingStrategy } from "../../../../../cluster/ring/strategy.ts";
import type { Row } from "../../../../../reports/model/result.ts";
import { Random } from "../../../../../workloads/random.ts";

const NODES = 100;
const SIZES = { nodes: NODES, rings: 20 };

test.each([1, 4, 16])("the spread of %i random tokens per node matches the formula", (tokens) => {
  const settings = { ...SIZES, strategy: "plain-random", tokens } as const;
  const { spread } = computePlacement(settings, new Random(1));
  const expected = Math.sqrt((NODES - 1) / (NODES * tokens + 1));
  // The tolerance is three standard deviations of the mean of 20 rings.
  expect(Math.abs(spread / expected - 1)).toBeLessThan(0.07);
});

test.each(["random-tokens", "fixed-partitions"] as const)(
  "%s distributes keys evenly",
  (strategy) => {
    // With 8 tokens and 64 nodes, every node has the same number of partitions.
    const settings = { strategy, nodes: 64, tokens: 8, rings: 1 };
    const { spread, efficiency } = computePlacement(settings, new Random(1));
    expect(spread).toBeLessThan(1e-6);
    expect(efficiency).toBeGreaterThan(0.999);
  },
);

describe("a claim about a placement", () => {
  const balanced = fixedPartitions(512);
  /** A faulty strategy that assigns the second node's partitions to the first node. */
  const unbalanced: RingStrategy = {
    ...balanced,
    place: (...args) => {
      const { tokens, owners } = balanced.place(...args);
      return { tokens, owners: owners.map((owner) => (owner === 1 ? 0 : owner)) };
    },
  };

  test.each([
    ["holds", balanced],
    ["fails", unbalanced],
  ])('"efficiency > 90 %" %s, depending on whether the ring is balanced', (verdict, strategy) => {
    const rows = [1, 2].map((run) => {
      const settings = { strategy: "fixed-partitions", nodes: 64, tokens: 8, rings: 1 } as const;
      const metrics = computePlacement(settings, new Random(run), strategy);
      return {
        engine: "computed",
        benchmark: "placement",
        target: "computed",
        run,
        // A row stores its computed metrics in `figures`.
        figures: metrics,
      };
    });
    const cells = groupIntoCells(rows as unknown as Row[]);
    const [evaluated] = evaluateClaims([{ claim: "efficiency > 90 %" }], cells);
    expect(evaluated!.verdict).toBe(verdict);
  });
});
