// No write takes a key's siblings beyond the limits, and a key beyond them can be repaired.

import { describe, expect, it } from "vitest";
import { bytes, runInCluster } from "./small-cluster.ts";

const KEY = bytes("k");
const MIB = 1024 * 1024;
const ALL = { consistency: { level: "ALL" } } as const;
const REFUSED = { code: "CLUSTER_SIBLINGS", fate: "not-done" };

describe.each(["dvv", "vector-clock"] as const)("%s", (conflicts) => {
  it.each([
    { limit: "count", valueBytes: 10, accepted: 5 },
    { limit: "size", valueBytes: MIB, accepted: 3 },
  ])("writes with an old context stop at the $limit limit", async ({ valueBytes, accepted }) => {
    await runInCluster({ keyspace: { conflicts, siblingsMax: 5 } }, async (cluster) => {
      const client = cluster.client();
      const value = new Uint8Array(valueBytes);
      await client.put("data", KEY, value, ALL);
      const old = { ...ALL, context: (await client.get("data", KEY)).context };
      for (let i = 0; i < accepted; i++) await client.put("data", KEY, value, old);
      await expect(client.put("data", KEY, value, old)).rejects.toMatchObject({
        ...REFUSED,
        message: expect.stringMatching(/has an outdated context.* 5 siblings of 3 MiB in total/),
      });
      await expect(client.put("data", KEY, value)).rejects.toMatchObject({
        ...REFUSED,
        message: expect.stringContaining("has no context"),
      });
      const { values, context } = await client.get("data", KEY);
      expect(values).toHaveLength(accepted);
      await client.put("data", KEY, value, { ...ALL, context });
      expect((await client.get("data", KEY)).values).toHaveLength(1);
    });
  });
});

it("a key that a merge took beyond the limit accepts writes that add no sibling", async () => {
  await runInCluster({ keyspace: { siblingsMax: 2 } }, async (cluster) => {
    const clients = cluster.listPrimaries("k").map((at) => cluster.client({ at }));
    const [client] = clients;
    await client!.put("data", KEY, bytes("first"), ALL);
    const { context } = await client!.get("data", KEY);
    // Each replica accepts its write before it hears of the others.
    const replicas = cluster.listPrimaries("k");
    for (const from of replicas) {
      for (const to of replicas) {
        cluster.world.network.link(from, to).cloggedUntilUs = 1000 * (cluster.world.nowMs + 100);
      }
    }
    await Promise.all(clients.map((it, i) => it.put("data", KEY, bytes(`v${i}`), ALL)));
    expect((await client!.get("data", KEY)).values).toHaveLength(4);
    await client!.put("data", KEY, bytes("second"), { ...ALL, context });
    await expect(client!.delete("data", KEY, { context })).rejects.toMatchObject(REFUSED);
    await client!.delete("data", KEY, ALL);
    expect((await client!.get("data", KEY)).values).toEqual([]);
  });
});

it("one value may exceed the size limit, even beside a tombstone", async () => {
  await runInCluster({}, async (cluster) => {
    const client = cluster.client();
    await client.put("data", KEY, bytes("small"), ALL);
    await client.delete("data", KEY, ALL);
    await client.put("data", KEY, new Uint8Array(4 * MIB), ALL);
    expect((await client.get("data", KEY)).values.map(({ length }) => length)).toEqual([4 * MIB]);
  });
});
