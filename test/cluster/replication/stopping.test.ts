// The graceful shutdown of a node.

import { expect, test } from "vitest";
import { bytes, runInCluster } from "./small-cluster.ts";

test("a stopping node finishes open requests, rejects new ones, and then exits", async () => {
  await runInCluster({ nodes: { dc1: 3 } }, async (cluster) => {
    const [first, other] = cluster.listPrimaries("k");
    const client = cluster.client({ at: first! });
    // The write needs all replicas, and one of them is slow.
    const all = { consistency: { level: "ALL" } } as const;
    cluster.world.network.addSlowness(other!, 100);
    const put = client.put("data", bytes("k"), bytes("v"), all);
    await cluster.sleep(5);
    let isStopped = false;
    const stopping = cluster.nodes
      .get(first!)!
      .stop()
      .then(() => {
        isStopped = true;
      });
    await cluster.sleep(5);
    await expect(client.get("data", bytes("k"))).rejects.toMatchObject({
      code: "CLUSTER_CLOSED",
      fate: "not-done",
    });
    expect(isStopped).toBe(false);
    expect((await put).answeredBy.primaries).toHaveLength(3);
    await stopping;
    await expect(client.get("data", bytes("k"))).rejects.toMatchObject({
      code: "CLUSTER_TIMEOUT",
    });
  });
});
