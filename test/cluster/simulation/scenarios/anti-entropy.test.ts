// Replicas that missed writes converge without any reads.

import { expect, test } from "vitest";
import { antiEntropy } from "../../../../cluster/simulation/scenarios/anti-entropy.ts";
import { isNightly, runScenario, upTo } from "../run-scenario.ts";

test("replicas converge within the time bound, and then transfer nothing more", async () => {
  const seeds = upTo(isNightly ? 100 : 2);
  const { violations, measures, marks } = await runScenario(antiEntropy, { seeds, minutes: 0.25 });
  expect(violations).toEqual([]);
  // `after.keys` counts the keys transferred after convergence, and `lackingCopies` the (key,
  // replica) pairs that were missing versions when the last node returned.
  expect(measures.counts).toMatchObject({ runs: seeds.length, after: { keys: 0 } });
  expect(measures.counts?.lackingCopies).toBeGreaterThan(0);
  // This coverage mark counts the anti-entropy exchanges that repaired a difference.
  expect(marks["a comparison repaired replicas"]).toBeGreaterThan(0);
  expect(marks["an index survived a kill"]).toBeGreaterThan(0);
});

test.each(Object.keys(antiEntropy.bugs))("the planted bug %s is caught", async (planted) => {
  const options = { seeds: [1], minutes: 0.25, planted };
  const { violations } = await runScenario(antiEntropy, options);
  expect(violations.length).toBeGreaterThan(0);
});
