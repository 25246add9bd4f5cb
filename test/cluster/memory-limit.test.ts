// Tests the limit on the memory held by requests in progress. It counts bytes, since a few large
// requests use as much memory as many small ones.

import { expect, test } from "vitest";
import { MemoryLimit, ReadAccount } from "../../cluster/replication/memory-limit.ts";
import { bytes, runInCluster, type SmallCluster } from "./replication/small-cluster.ts";

test("clients may use half of the limit, and the rest is reserved for other nodes", () => {
  const limit = new MemoryLimit(100);
  // The second argument is true for a write from a client.
  expect(limit.tryReserve(40, true)).toBe(true);
  expect(limit.tryReserve(11, true)).toBe(false);
  expect(limit.tryReserve(60, false)).toBe(true);
  expect(limit.tryReserve(1, false)).toBe(false);
  expect(limit.tryReserve(0, true)).toBe(true);
  limit.release(100);
  expect(limit.tryReserve(50, true)).toBe(true);
});

test("a node limits the bytes of concurrent writes, but admits one of any size", async () => {
  await runInCluster({ requestBytesMax: 4000 }, async (cluster) => {
    const at = cluster.listPrimaries("k")[0]!;
    const client = cluster.client({ at, attemptsMax: 1 });
    const putAll = async (count: number, valueBytes: number): Promise<string[]> => {
      const puts = Array.from({ length: count }, (_, i) =>
        client.put("data", bytes(`k${i}`), new Uint8Array(valueBytes)).then(
          () => "done",
          ({ code, fate }) => `${code} ${fate}`,
        ),
      );
      // The network may reorder the writes.
      return (await Promise.all(puts)).sort();
    };
    // The fate "not-done" means that the write certainly had no effect.
    const refused = "CLUSTER_OVERLOADED not-done";
    expect(await putAll(4, 900)).toEqual([refused, refused, "done", "done"]);
    expect(await putAll(2, 5000)).toEqual([refused, "done"]);
    expect(await putAll(2, 900)).toEqual(["done", "done"]);
  });
});

test("only one read at a time may exceed the limit, and it keeps no write of a node out", () => {
  const limit = new MemoryLimit(200);
  const large = new ReadAccount(limit);
  const small = new ReadAccount(limit);
  expect([small.tryHold(10), large.tryHold(95), large.tryHold(500)]).toEqual([true, true, true]);
  expect(small.tryHold(1)).toBe(false);
  expect(limit.tryReserve(1, true)).toBe(false);
  expect([limit.tryReserve(50, false), limit.tryReserve(50, false)]).toEqual([true, true]);
  large.close();
  expect(small.tryHold(1)).toBe(true);
});

const KEYS = Array.from({ length: 8 }, (_, i) => bytes(`k${i}`));
const SMALL_NODES = { nodes: { dc1: 3 }, requestBytesMax: 4000 };

async function loadAtFirstNode(cluster: SmallCluster) {
  const client = cluster.client({ at: "n1" });
  const consistency = { level: "ALL" } as const;
  for (const key of KEYS) await client.put("data", key, new Uint8Array(900), { consistency });
  return client;
}

test.each(["get", "getMany", "scanPage"] as const)(
  "the values that %s has read count against the limit until it ends",
  async (method) => {
    await runInCluster(SMALL_NODES, async (cluster) => {
      const client = await loadAtFirstNode(cluster);
      const read = (key: Uint8Array): Promise<unknown> => {
        if (method === "get") return client.get("data", key);
        if (method === "getMany") return client.getMany("data", [key]);
        return client.scanPage("data", { from: key, pageKeys: 1 });
      };
      const readAll = async (keys: readonly Uint8Array[]): Promise<string[]> => {
        const outcomes = await Promise.allSettled(keys.map(read));
        return outcomes.map((it) => (it.status === "fulfilled" ? "done" : it.reason.code));
      };
      // Each read holds its local value while it waits for the other replicas.
      for (const node of ["n2", "n3"]) cluster.silence(node, true);
      const refused = (await readAll(KEYS)).filter((code) => code === "CLUSTER_OVERLOADED");
      expect(refused).toHaveLength(KEYS.length - 3);
      for (const node of ["n2", "n3"]) cluster.silence(node, false);
      await cluster.sleep(2000);
      expect(await readAll(KEYS.slice(0, 1))).toEqual(["done"]);
    });
  },
);

test("a single multi-get or scan may be larger than the limit", async () => {
  await runInCluster(SMALL_NODES, async (cluster) => {
    const client = await loadAtFirstNode(cluster);
    for (const read of [() => client.getMany("data", KEYS), () => client.scanPage("data", {})]) {
      const { entries } = await read();
      expect(entries.map(({ values }) => values[0]?.length)).toEqual(KEYS.map(() => 900));
      await cluster.sleep(100);
    }
  });
});

test("answered reads give up their memory, although a replica is silent", async () => {
  await runInCluster(SMALL_NODES, async (cluster) => {
    const client = await loadAtFirstNode(cluster);
    cluster.silence("n3", true);
    for (const key of KEYS) {
      expect((await client.get("data", key)).values).toHaveLength(1);
      await cluster.sleep(25);
    }
  });
});
