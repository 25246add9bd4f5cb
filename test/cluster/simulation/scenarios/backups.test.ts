// An operator puts back copies and snapshots in any order, while a client checks every key.

import { expect, test } from "vitest";
import { backupsScenario } from "../../../../cluster/simulation/scenarios/backups.ts";
import { isNightly, runScenario, upTo } from "../run-scenario.ts";

test("nothing is lost or resurrected", async () => {
  // In seed 81 a former member gives up its store while it is joining again.
  const seeds = isNightly ? upTo(200) : [...upTo(3), 81];
  const { violations, measures } = await runScenario(backupsScenario, { seeds, minutes: 1.5 });
  expect(violations).toEqual([]);
  for (const count of Object.values(measures.counts!)) expect(count).toBeGreaterThan(0);
});

test.each([
  { planted: "engine-files-unchecked", seed: 3 },
  { planted: "ancestry-withheld", seed: 19 },
  { planted: "older-store-salvaged", seed: 7 },
  { planted: "snapshot-unprepared", seed: 4 },
])("the ledger catches $planted", async ({ planted, seed }) => {
  const options = { seeds: [seed], minutes: 1.5, planted };
  const { violations } = await runScenario(backupsScenario, options);
  expect(violations.map(({ checker }) => checker)).toContain("ledger");
});
