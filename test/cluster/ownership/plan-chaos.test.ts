// Simulates operators who change the ring concurrently, under faults, and checks the ownership (the
// ring, its epoch and the step of any change) that each node adopts.

import { expect, test } from "vitest";
import { isNightly, upTo } from "../simulation/run-scenario.ts";
import { runPlanChaos } from "./plan-world.ts";

const CHAOS_MS = 15_000;

test("epochs are unique, steps wait for all members, and every change finishes", async () => {
  const totals = { changes: 0, abandoned: 0, refused: 0 };
  for (const seed of upTo(isNightly ? 300 : 5)) {
    const { violations, changes, abandoned, refused } = await runPlanChaos(seed, CHAOS_MS);
    expect(violations.map((violation) => `seed ${seed}: ${violation}`)).toEqual([]);
    totals.changes += changes;
    totals.abandoned += abandoned;
    totals.refused += refused.CLUSTER_CHANGE ?? 0;
  }
  expect(totals.changes).toBeGreaterThan(5);
  expect(totals.abandoned).toBeGreaterThan(0);
  expect(totals.refused).toBeGreaterThan(5);
});

test.each([
  // With this bug, a step of a ring change ends before all members have learnt of it.
  ["step-before-all-know", /^step \d+ ended while n\d was still at epoch \d+$/],
  // With this bug, a majority of only the old voters is accepted, so the new voters never receive
  // the ownership on which they must vote.
  ["consensus-one-majority", /^no ring change could be started after the faults ended$/],
])("the injected bug %s is detected", async (planted, expected) => {
  let violations: readonly string[] = [];
  // Except in nightly runs, the search starts at the first seed that is known to expose the bug.
  for (let seed = isNightly ? 1 : 2; seed < 500 && violations.length === 0; seed++) {
    ({ violations } = await runPlanChaos(seed, CHAOS_MS, planted));
  }
  expect(violations[0]).toMatch(expected);
});
