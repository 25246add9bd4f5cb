// The ring changes three times while faults are injected and clients send requests.

import { describe, expect, test } from "vitest";
import type { ClusterPlan } from "../../../../cluster/simulation/cluster/plan.ts";
import { scaleIn, scaleOut } from "../../../../cluster/simulation/scenarios/scale.ts";
import { drawPlan } from "../../../../cluster/simulation/simulate.ts";
import { Random } from "../../../../workloads/random.ts";
import { isNightly, runScenario, upTo } from "../run-scenario.ts";

// Outside the nightly run, each scenario uses one seed in which a change is abandoned.
describe.each([
  [scaleOut, 6],
  [scaleIn, 6],
])("$name", (scenario, seed) => {
  test("loses no write, and every ring change finishes", async () => {
    const options = isNightly
      ? { seeds: upTo(200), minutes: 0.5 }
      : { seeds: [seed], minutes: 0.2 };
    const { violations, measures, marks } = await runScenario(scenario, options);
    expect(violations).toEqual([]);
    expect(measures.counts?.changes).toBeGreaterThan(0);
    // `keysTaken` counts the keys that were transferred to new owners.
    expect(measures.counts?.keysTaken).toBeGreaterThan(0);
    // Every code path that the scenario lists as a coverage mark was reached.
    for (const mark of scenario.marks!) expect(marks[mark], mark).toBeGreaterThan(0);
  });
});

test("with lww, no clock jumps far enough for replicas to reject its writes", () => {
  let jumps = 0;
  for (const seed of upTo(40)) {
    const { shape, faults } = drawPlan(scaleOut, new Random(seed), 1) as ClusterPlan;
    if (shape.keyspace.conflicts !== "lww") continue;
    const skewMsByNode = new Map<string, number>();
    for (const fault of faults) {
      if (fault.kind !== "clock-jump") continue;
      jumps++;
      const skewMs = (skewMsByNode.get(fault.node) ?? 0) + fault.byMs;
      skewMsByNode.set(fault.node, skewMs);
      // Replicas accept a skew of 10 s between two clocks, and clocks start up to 500 ms apart.
      expect(Math.abs(skewMs), `seed ${seed}`).toBeLessThan(4500);
    }
  }
  expect(jumps).toBeGreaterThan(0);
});

// Each bug, its checker, and the first seed known to expose it. The "regular" checker enforces
// regular-register semantics, and "changes" requires every ring change to finish. Outside the
// nightly run, the `everything` scenario covers some of these bugs.
const BUGS = [
  // A step of a ring change ends before all members have learnt of it.
  ["step-before-all-know", "regular", 3],
  // A transfer does not wait for a replica that is down.
  ["transfer-without-the-dead", "regular", 15],
  // A node takes over a partition without fetching its keys.
  ["transfer-from-none", "regular", 2],
  ["transfer-not-resumed", "changes", 1],
] as const;

test.runIf(isNightly).each(BUGS)(
  "nightly: %s is caught",
  async (planted, expectedChecker, first) => {
    for (let seed = first; seed < 500; seed++) {
      const options = { seeds: [seed], minutes: 0.2, planted };
      const { violations } = await runScenario(scaleOut, options);
      if (violations.some(({ checker }) => checker === expectedChecker)) return;
    }
    expect.fail("no seed exposes the bug");
  },
);
