// What is deleted stays deleted, and is forgotten in the end; the judges see the mistakes that
// there are on purpose.

import { expect, test } from "vitest";
import { deletes } from "../../../../cluster/simulation/scenarios/deletes.ts";
import { drawPlan } from "../../../../cluster/simulation/simulate.ts";
import { dropFullDisksAtStartup } from "../../../../cluster/simulation/world/nemesis.ts";
import { Random } from "../../../../workloads/random.ts";
import { isNightly, runScenario, upTo } from "../run-scenario.ts";

const SHORT = 0.1;

/** By bug, a seed of a quarter of a minute in which acknowledged writes are lost by it. */
const FOUND: Readonly<Record<string, number>> = {
  "give-back-unasked": 23,
  "old-members-keep-all": 29,
  "reap-after-time": 4,
  "reap-asks-replicas-alone": 12,
  "reap-asks-who-is-up": 4,
  "reap-at-once": 2,
  "reap-whatever-is-there": 1,
};

test("nothing comes back, and after a quiet spell no tombstone is left", async () => {
  const options = isNightly ? { seeds: upTo(200), minutes: 0.3 } : { seeds: [7], minutes: SHORT };
  const { violations, measures } = await runScenario(deletes, options);
  expect(violations).toEqual([]);
  expect(measures.counts?.keysForgotten).toBeGreaterThan(0);
});

test("a node that starts has room on its disk, also where a disk is full", () => {
  let full = 0;
  for (const seed of upTo(40)) {
    const { faults } = drawPlan(deletes, new Random(seed), 1);
    expect(dropFullDisksAtStartup(faults), `seed ${seed}`).toEqual(faults);
    full += faults.filter(({ kind }) => kind === "full-disk").length;
  }
  expect(full).toBeGreaterThan(0);
});

test("what is written over a delete that goes is missed", async () => {
  const planted = "reap-whatever-is-there";
  const { violations } = await runScenario(deletes, { seeds: [7], minutes: SHORT, planted });
  expect(violations.map(({ checker }) => checker)).toContain("lost-writes");
});

test.runIf(isNightly).each(Object.entries(FOUND))(
  "nightly: %s is caught",
  async (planted, seed) => {
    const { violations } = await runScenario(deletes, { seeds: [seed], minutes: 0.25, planted });
    expect(violations.map(({ checker }) => checker)).toContain("lost-writes");
  },
);
