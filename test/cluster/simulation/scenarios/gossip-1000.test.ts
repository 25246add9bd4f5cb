// The cost of gossip in a large cluster. The tests with 1000 members need RINGBENCH_NIGHTLY=1;
// those with 100 always run.

import { describe, expect, test } from "vitest";
import {
  measureColdStart,
  measureGossip,
} from "../../../../cluster/simulation/membership/gossip-cluster.ts";
import { gossip1000 } from "../../../../cluster/simulation/scenarios/gossip-1000.ts";
import { Random } from "../../../../workloads/random.ts";
import { isNightly, runScenario } from "../run-scenario.ts";

const CLUSTER = { members: 100, deaths: 10, detector: "swim", planted: undefined } as const;

describe("a cluster of 100 members", () => {
  test("with SWIM detects joins, metadata changes and deaths within the bounds", async () => {
    // The run continues for `afterMs` after the last crash. `joinMs` and `metaMs` are the times
    // until all members have seen a join and a metadata change. Idle traffic is per member per
    // second.
    const result = await measureGossip({ ...CLUSTER, random: new Random(5), afterMs: 30_000 });
    expect(result.joinMs).toBeLessThan(2000);
    expect(result.metaMs).toBeLessThan(2000);
    expect(result.firstSuspectMs).toBeLessThan(4000);
    expect(result.allDeadMaxMs).toBeLessThan(20_000);
    expect(result.falseDeaths).toBe(0);
    expect(result.idleMessages).toBeGreaterThan(1.9);
    expect(result.idleMessages).toBeLessThan(2.5);
  });

  test.runIf(isNightly)("nightly: with phi accrual is slower and costlier", async () => {
    const random = new Random(5);
    const result = await measureGossip({ ...CLUSTER, random, detector: "phi", afterMs: 60_000 });
    expect(result.joinMs).toBeLessThan(2000);
    expect(result.allDeadMaxMs).toBeGreaterThan(18_000);
    expect(result.allDeadMaxMs).toBeLessThan(37_000);
    expect(result.falseDeaths).toBe(0);
    expect(result.idleBytes).toBeGreaterThan(500);
  });

  test("that all start at once discover each other quickly", async () => {
    const result = await measureColdStart({ ...CLUSTER, random: new Random(5) });
    // The times until the member lists are 99 % complete (`mostMs`), and fully complete (`allMs`).
    expect(result.mostMs).toBeLessThan(10_000);
    expect(result.allMs).toBeLessThan(90_000);
  });

  test("spreads updates slowly if a bug gossips each of them only once", async () => {
    const planted = "rumours-once";
    const random = new Random(5);
    const result = await measureGossip({ ...CLUSTER, random, planted, afterMs: 1000 });
    expect(result.metaMs).toBeGreaterThan(5000);
  });
});

describe.skipIf(!isNightly)("the scenario gossip-1000 (nightly)", () => {
  test("passes all of its checks", async () => {
    const { violations, measures } = await runScenario(gossip1000, { seeds: [1, 2], minutes: 1 });
    expect(violations.map(({ message }) => message)).toEqual([]);
    console.info(JSON.stringify(gossip1000.computeMetrics!(measures.counts!), null, 2));
  });

  test.each(Object.keys(gossip1000.bugs))("catches the planted bug %s", async (name) => {
    const { violations } = await runScenario(gossip1000, {
      seeds: [1],
      minutes: 1,
      planted: name,
    });
    expect(violations.length).toBeGreaterThan(0);
  });
});
