// The scenario that combines all kinds of faults with all recovery mechanisms.

import { expect, test } from "vitest";
import { everything } from "../../../../cluster/simulation/scenarios/everything.ts";
import { isNightly, runScenario, upTo } from "../run-scenario.ts";

/** `seed` is the first one that exposes the bug. */
async function expectCaught(planted: string, seed: number): Promise<void> {
  const { violations } = await runScenario(everything, { seeds: [seed], minutes: 0.5, planted });
  expect(violations).not.toEqual([]);
}

// A node takes over a partition without fetching its keys.
test("the planted bug transfer-from-none is caught", () => expectCaught("transfer-from-none", 1));

// Each run takes seconds, so only the first bug is tested outside the nightly run.
test.skipIf(!isNightly)("the planted bug ack-before-durable is caught (nightly)", () =>
  expectCaught("ack-before-durable", 13),
);

test("no guarantee is violated while the ring changes and disks are lost", async () => {
  const seeds = upTo(isNightly ? 300 : 2);
  const { violations, faultsByKind, marks, used } = await runScenario(everything, {
    seeds,
    minutes: isNightly ? 1 : 0.25,
  });
  expect(violations).toEqual([]);
  expect(faultsByKind["membership-change"]).toBe(2 * seeds.length);
  // `used` has the highest value that any seed reached for each fault limit.
  expect(used.membershipChanges).toBe(2);
  // Every code path that the scenario lists as a coverage mark was reached.
  for (const mark of everything.marks!) expect(marks[mark], mark).toBeGreaterThan(0);
});
