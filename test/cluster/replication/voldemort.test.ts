// Voldemort's tests of hinted handoff, ported to this cluster under their original names. No put
// may be lost while nodes are down.

import { describe, expect, test } from "vitest";
import type { ClusterPlan } from "../../../cluster/simulation/cluster/plan.ts";
import { hintsScenario } from "../../../cluster/simulation/scenarios/hints.ts";
import { drawPlan } from "../../../cluster/simulation/simulate.ts";
import { Random } from "../../../workloads/random.ts";
import { isNightly, runScenario } from "../simulation/run-scenario.ts";
import { bytes, runInCluster } from "./small-cluster.ts";

const MINUTES = isNightly ? 1 : 0.05;

/** Describes the configuration that a seed draws: data centres, N in each, R and W. */
function describeConfiguration(seed: number): string {
  const plan = drawPlan(hintsScenario, new Random(seed), MINUTES) as ClusterPlan;
  const { keyspace, requestSettings } = plan.shape;
  const centres = Object.values(keyspace.replicas);
  return (
    `${centres.length} x N ${centres[0]}, R ${requestSettings.read.count}, W ` +
    `${requestSettings.write.count}`
  );
}

/** Returns the first seed that draws each of the 18 configurations. */
function findSeedPerConfiguration(): Map<string, number> {
  const seeds = new Map<string, number>();
  for (let seed = 1; seeds.size < 18; seed++) {
    const configuration = describeConfiguration(seed);
    if (!seeds.has(configuration)) seeds.set(configuration, seed);
  }
  return seeds;
}

describe("LongHintedHandoffTest", () => {
  const seeds = [...findSeedPerConfiguration()];
  // Outside the nightly run, test only every sixth configuration.
  test.each(seeds.filter((_, i) => isNightly || i % 6 === 0))(
    "%s: no put is lost while nodes are down, are slow or lose their disks",
    async (_, seed) => {
      const options = { seeds: [seed], minutes: MINUTES };
      const { violations, operations } = await runScenario(hintsScenario, options);
      expect(violations).toEqual([]);
      expect(operations).toBeGreaterThan(20);
    },
  );
});

const CONFIGURATIONS = [
  ...([
    [1, 1],
    [2, 1],
    [2, 2],
    [3, 1],
  ] as const),
  ...([
    [3, 2],
    [3, 3],
    [4, 2],
  ] as const),
].flatMap(([n, w]) => [1, 3].map((centres) => ({ n, w, centres })));

describe("HintedHandoffSendHintTest", () => {
  test.each(isNightly ? CONFIGURATIONS : CONFIGURATIONS.filter((_, i) => i % 4 === 3))(
    "9 nodes in $centres data centres, 4 down, N $n, W $w: all hints are delivered on recovery",
    async ({ n, w, centres }) => {
      const nodes = Object.fromEntries(
        Array.from({ length: centres }, (_, i) => [`dc${i + 1}`, 9 / centres]),
      );
      // A data centre cannot have more replicas than nodes.
      const replicasPerCentre = Math.min(n, 9 / centres);
      const replicas = Object.fromEntries(Object.keys(nodes).map((dc) => [dc, replicasPerCentre]));
      const keyspace = { quorum: "sloppy", replicas } as const;
      await runInCluster({ nodes, keyspace }, async (cluster) => {
        const down = ["n1", "n4", "n7", "n8"];
        for (const node of down) cluster.setBelievedUp(node, false);
        const keys = Array.from({ length: 40 }, (_, i) => `key ${i}`);
        const client = cluster.client();
        const consistency = { count: w };
        for (const key of keys) await client.put("data", bytes(key), bytes(key), { consistency });
        for (const node of down) cluster.setBelievedUp(node, true);
        await cluster.sleep(5000);
        for (const key of keys) {
          for (const node of cluster.listPrimaries(key)) {
            expect(await cluster.readStored(node, key), `${key} on ${node}`).toEqual([key]);
          }
        }
        const counters = [...cluster.nodes.values()].map((node) => node.stats().hints);
        expect(counters.reduce((sum, { stored }) => sum + stored, 0)).toBeGreaterThan(10);
        expect(counters.reduce((sum, { pending }) => sum + pending, 0)).toBe(0);
      });
    },
  );
});
