// Disks are copied and put back, while clients write, delete and vote.

import { expect, test } from "vitest";
import { restoreScenario } from "../../../../cluster/simulation/scenarios/restore.ts";
import { isNightly, runScenario, upTo } from "../run-scenario.ts";

test("every restore is detected, and nothing is lost or resurrected", async () => {
  const options = isNightly ? { seeds: upTo(200), minutes: 0.5 } : { seeds: upTo(3), minutes: 0.3 };
  const { violations, measures } = await runScenario(restoreScenario, options);
  expect(violations).toEqual([]);
  const { restores, rollbacksDetected, keysForgotten } = measures.counts!;
  expect(Math.min(restores as number, rollbacksDetected as number)).toBeGreaterThan(0);
  expect(keysForgotten).toBeGreaterThan(0);
});

test.each([
  { seed: 1, by: "lost-writes" },
  { seed: 8, by: "linearizability" },
])("the planted bug is caught by $by", async ({ seed, by }) => {
  const options = { seeds: [seed], minutes: 0.3, planted: "rollback-unnoticed" };
  const { violations } = await runScenario(restoreScenario, options);
  expect(violations.map(({ checker }) => checker)).toContain(by);
});
