// A day of traffic on a cluster that adds and removes nodes by itself. The checkers:
//  - "plans": all nodes have the same ring for each ring epoch.
//  - "bounds": the number of nodes stays between the minimum and the maximum.
//  - "flapping": no change of size is reversed too soon.
//  - "demand": the number of nodes follows the load.

import { expect, test } from "vitest";
import { autoscale } from "../../../../cluster/simulation/scenarios/autoscale.ts";
import { isNightly, runScenario, upTo } from "../run-scenario.ts";

/** Outside the nightly run: one short simulated day with two replicas, which runs quickly. */
const QUICK_RUN = { seeds: [3], minutes: 0.4 };

test("the number of nodes follows demand, and no write is lost", async () => {
  const options = isNightly ? { seeds: upTo(200), minutes: 1 } : QUICK_RUN;
  const { violations, measures, checked } = await runScenario(autoscale, options);
  expect(violations).toEqual([]);
  for (const checker of ["plans", "bounds", "flapping", "demand"]) {
    expect(checked[checker], checker).toBeGreaterThan(0);
  }
  const metrics = autoscale.computeMetrics!(measures.counts!);
  // The actual and the required number of nodes, by time of day: h00 is midnight and h12 is noon.
  const { nodes, needed } = metrics as { readonly [name: string]: Record<string, number> };
  expect(nodes!.h12! - nodes!.h00!).toBeGreaterThan(2);
  expect(needed!.h00).toBeLessThan(2);
  expect(metrics.additions).toBeGreaterThan(0);
  expect(metrics.removals).toBeGreaterThan(0);
  // The data that was moved, divided by the minimum that had to move.
  expect(metrics.movedAgainstIdeal).toBeGreaterThan(0.9);
  expect(metrics.movedAgainstIdeal).toBeLessThan(1.2);
});

test.runIf(isNightly)("nightly: each epoch has one ring even if all voters autoscale", async () => {
  const refused: string[] = [];
  const { violations } = await runScenario(autoscale, {
    seeds: upTo(50),
    minutes: 1,
    planted: "autoscale-all-decide",
    onSeed: (_seed, { timeline = [] }) => {
      for (const { kind, detail } of timeline) if (kind === "scaling-failed") refused.push(detail);
    },
  });
  expect(violations).toEqual([]);
  expect(refused.join("\n")).toContain("another ring change was decided first");
});

async function isCaught(bug: string, checker: string, minutes: number): Promise<boolean> {
  // Outside the nightly run, start at a seed that is known to expose the bug.
  for (let seed = isNightly ? 1 : 3; seed < 100; seed++) {
    const { violations } = await runScenario(autoscale, { seeds: [seed], minutes, planted: bug });
    if (violations.some((violation) => violation.checker === checker)) return true;
  }
  return false;
}

test.each([["autoscale-ignores-minimum", "bounds", 0.2]])(
  "the planted bug %s is caught by the %s checker",
  async (bug, checker, minutes) => {
    expect(await isCaught(bug, checker, minutes)).toBe(true);
  },
);

// These bugs need longer simulated days.
test.runIf(isNightly).each([
  // Nodes are stopped before other nodes hold their data.
  ["autoscale-ends-at-once", "lost-writes", 0.4],
  ["autoscale-no-hysteresis", "flapping", 0.4],
  // Only the load of the deciding node counts.
  ["autoscale-sees-itself", "demand", 0.8],
  // Every voter changes the ring, without a compare-and-set.
  ["two-scalers-act", "plans", 0.4],
])("nightly: the planted bug %s is caught by the %s checker", async (bug, checker, minutes) => {
  expect(await isCaught(bug, checker, minutes)).toBe(true);
});
