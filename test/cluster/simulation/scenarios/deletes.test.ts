// Deleted keys stay deleted and their tombstones are eventually removed. The checkers catch the
// planted bugs.

import { expect, test } from "vitest";
import { deletes } from "../../../../cluster/simulation/scenarios/deletes.ts";
import { drawPlan } from "../../../../cluster/simulation/simulate.ts";
import { dropFullDisksAtStartup } from "../../../../cluster/simulation/world/nemesis.ts";
import { Random } from "../../../../workloads/random.ts";
import { isNightly, runScenario, upTo } from "../run-scenario.ts";

const SHORT_MINUTES = 0.1;

/**
 * For each bug, a seed in which it loses acknowledged writes within a 15-second run. To reap is to
 * purge tombstones.
 */
const SEED_BY_BUG: Readonly<Record<string, number>> = {
  "give-back-unasked": 24, // A node drops versions without checking that their owners have them.
  "old-members-keep-all": 29, // A node that rejoins the ring keeps its old data.
  "reap-after-time": 12, // Tombstones are purged after a fixed time.
  "reap-asks-replicas-alone": 12, // The reaper does not query fallback nodes.
  "reap-asks-who-is-up": 17, // The reaper does not wait for nodes that are down.
  "reap-at-once": 63, // The reaper does not wait for messages in flight.
  "reap-whatever-is-there": 1, // The reaper also purges writes that followed the delete.
};

test("no deleted key is resurrected, and no tombstone remains after an idle period", async () => {
  const options = isNightly
    ? { seeds: upTo(200), minutes: 0.3 }
    : { seeds: [7], minutes: SHORT_MINUTES };
  const { violations, measures } = await runScenario(deletes, options);
  expect(violations).toEqual([]);
  // `keysForgotten` counts the keys whose tombstones were purged.
  expect(measures.counts?.keysForgotten).toBeGreaterThan(0);
});

test("a full-disk fault never overlaps with the startup of its node", () => {
  let full = 0;
  for (const seed of upTo(40)) {
    const { faults } = drawPlan(deletes, new Random(seed), 1);
    expect(dropFullDisksAtStartup(faults), `seed ${seed}`).toEqual(faults);
    full += faults.filter(({ kind }) => kind === "full-disk").length;
  }
  expect(full).toBeGreaterThan(0);
});

test("a bug that removes a new write along with the tombstone is caught", async () => {
  const planted = "reap-whatever-is-there";
  const { violations } = await runScenario(deletes, {
    seeds: [7],
    minutes: SHORT_MINUTES,
    planted,
  });
  expect(violations.map(({ checker }) => checker)).toContain("lost-writes");
});

test.runIf(isNightly).each(Object.entries(SEED_BY_BUG))(
  "nightly: the planted bug %s is caught",
  async (planted, seed) => {
    const { violations } = await runScenario(deletes, { seeds: [seed], minutes: 0.25, planted });
    expect(violations.map(({ checker }) => checker)).toContain("lost-writes");
  },
);
