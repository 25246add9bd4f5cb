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
  // The metrics of the runs with graceful stops and with kills. `epochsTaken` counts the new actor
  // epochs in version vectors, which a node starts when it may have lost writes.
  const { stopped, killed } = rollingRestart.computeMetrics!(measures.counts!);
  expect(stopped).toMatchObject({ availability: 1, epochsTaken: 0 });
  expect(killed).toMatchObject({ availability: 1 });
  // As a control, killing the nodes instead does cause new epochs and repairs.
  expect((killed as { epochsTaken: number }).epochsTaken).toBeGreaterThan(10);
  expect((killed as { repair: { keys: number } }).repair.keys).toBeGreaterThan(5);
});

/**
 * The bugs: a node starts a new actor epoch after a clean shutdown; a node stops without draining.
 */
const BUGS = ["clean-stop-forgotten", "stop-undrained"].slice(0, isNightly ? 2 : 1);

test.each(BUGS)("the planted bug %s is caught", async (planted) => {
  const { violations } = await runScenario(rollingRestart, {
    seeds: [1],
    minutes: MINUTES,
    planted,
  });
  // The "order" checker verifies that graceful shutdowns cause no new epochs and almost no repairs.
  expect(violations.map(({ checker }) => checker)).toEqual(["order"]);
});
