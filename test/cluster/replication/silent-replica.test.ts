// A replica that does not respond, and that has not been detected as down yet.

import { expect, it } from "vitest";
import { SLOTS } from "../../../cluster/replication/request-table.ts";
import { bytes, runInCluster } from "./small-cluster.ts";

it("finished reads that still wait for a silent replica do not block new reads", async () => {
  await runInCluster({ nodes: { dc1: 3 } }, async (cluster) => {
    const { network } = cluster.world;
    for (const other of ["n1", "n2"]) network.link("n3", other).oneWayCuts++;
    const client = cluster.client({ at: "n1", timeoutMs: 60_000, attemptTimeoutMs: 60_000 });
    const keys = Array.from({ length: 1000 }, (_, i) => bytes(`k${i}`));
    // Send more reads than a node has request slots, long before the first of them times out.
    for (let sentReads = 0; sentReads < SLOTS; sentReads += keys.length) {
      const { entries } = await client.getMany("data", keys);
      expect(entries.filter(({ error }) => error !== undefined)).toEqual([]);
    }
    expect(cluster.world.nowMs).toBeLessThan(30_000);
  });
});
