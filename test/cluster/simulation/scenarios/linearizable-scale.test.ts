// Ring changes replace the voters of a linearizable keyspace while faults are injected.

import { expect, test } from "vitest";
import { linearizableScale } from "../../../../cluster/simulation/scenarios/linearizable-scale.ts";
import { isNightly, runScenario, upTo } from "../run-scenario.ts";

test("every key stays linearizable, and every ring change finishes", async () => {
  const seeds = upTo(isNightly ? 200 : 1);
  const options = { seeds, minutes: isNightly ? 0.5 : 0.2 };
  const { violations, measures, marks } = await runScenario(linearizableScale, options);
  expect(violations).toEqual([]);
  // Coverage marks count how often a code path was reached; this one counts completed ring changes.
  expect(marks["a change of the ring came to its end"]).toBe(2 * seeds.length);
  for (const mark of linearizableScale.marks!) expect(marks[mark], mark).toBeGreaterThan(0);
  const results = measures.counts!.linearizable as Record<string, number>;
  expect(results).toMatchObject({ linearizable: results.histories, unknown: 0 });
});

// Each bug, with the first seed known to expose it. Outside the nightly run, the search starts
// there.
const BUGS = [
  // The new voters decide alone before the existing keys were copied to them.
  ["consensus-unread-keys", 1],
  // Former voters keep voting according to the old ring.
  ["former-voters-vote", 6],
  // During a ring change, a majority of only the old or only the new voters is accepted.
  ["consensus-one-majority", 1],
  // The new voters decide without the old ones from the first step of a ring change.
  ["consensus-next-alone", 1],
] as const;

test.each(BUGS.slice(0, isNightly ? 4 : 2))("the bug %s is caught", async (planted, first) => {
  for (let seed = isNightly ? 1 : first; seed < 500; seed++) {
    const options = { seeds: [seed], minutes: 0.2, planted };
    const { violations } = await runScenario(linearizableScale, options);
    if (violations.some(({ checker }) => checker === "linearizability")) return;
  }
  expect.fail("no seed exposes the bug");
});
