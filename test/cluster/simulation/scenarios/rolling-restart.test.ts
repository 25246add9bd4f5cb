// All nodes are restarted, one after another.

import { expect, test } from "vitest";
import { rollingRestart } from "../../../../cluster/simulation/scenarios/rolling-restart.ts";
import { isNightly, runScenario, upTo } from "../run-scenario.ts";

const MINUTES = 0.1;

test("no request fails, and a graceful stop leaves little to repair", async () => {
  const seeds = upTo(isNightly ? 200 : 1);
  const { violations, measures, faultsByKind } = await runScenario(rollingRestart, {
    seeds,
    minutes: MINUTES,
  });
  expect(violations.map(({ seed, message }) => `seed ${seed}: ${message}`)).toEqual([]);
  expect(faultsByKind).toMatchObject({ restart: 5 * seeds.length, kill: 5 * seeds.length });
  const { stopped, killed } = rollingRestart.computeMetrics!(measures.counts!);
  expect(stopped).toMatchObject({ availability: 1, epochsTaken: 0 });
  expect(killed).toMatchObject({ availability: 1 });
  // As a control, killing the nodes instead does cause new epochs and repairs.
  expect((killed as { epochsTaken: number }).epochsTaken).toBeGreaterThan(10);
  expect((killed as { repair: { keys: number } }).repair.keys).toBeGreaterThan(5);
});

const BUGS = ["clean-stop-forgotten", "stop-undrained"].slice(0, isNightly ? 2 : 1);

test.each(BUGS)("the planted bug %s is caught", async (planted) => {
  const { violations } = await runScenario(rollingRestart, {
    seeds: [1],
    minutes: MINUTES,
    planted,
  });
  expect(violations.map(({ checker }) => checker)).toEqual(["order"]);
});
