import { describe, expect, test } from "vitest";
import { ClusterError, type ClusterErrorCode } from "../../../cluster/errors.ts";
import { createKeyspace } from "../../../cluster/keyspace.ts";
import { foundingOwnership } from "../../../cluster/ownership/ownership.ts";
import { positionOf } from "../../../cluster/ring/position.ts";
import { PreferenceLists } from "../../../cluster/ring/preference-list.ts";
import { encodeUtf8, FakeCluster, KV, planTestRing, trackPromise } from "./fake-cluster.ts";

// In these tests, `cluster.asked` lists the requests that the fake nodes have received, in order.
const KEY = encodeUtf8("key");
const VALUE = encodeUtf8("value");

describe("the choice of coordinator", () => {
  test("rotates among the replicas of the key", async () => {
    const nodes = ["n1", "n2", "n3", "n4", "n5", "n6"].map((id) => ({ id }));
    const cluster = new FakeCluster(nodes);
    const lists = new PreferenceLists(cluster.ring, KV.replicas);
    const counts = new Map<string, number>();
    for (let i = 0; i < 600; i++) {
      const key = encodeUtf8(`key ${i}`);
      void cluster.client.get("kv", key).catch(() => {});
      await cluster.settle();
      const { node } = cluster.asked.at(-1)!;
      expect(lists.of(positionOf(key)).nodes).toContain(node);
      counts.set(node, (counts.get(node) ?? 0) + 1);
      cluster.asked.at(-1)!.respond();
    }
    for (const { id } of nodes) expect(counts.get(id)).toBeGreaterThan(60);
  });

  test("prefers local replicas, and uses remote ones after trying all local ones", async () => {
    const keyspace = createKeyspace({ name: "kv", replicas: { east: 2, west: 2 } });
    const nodes = ["e1", "e2", "e3", "w1", "w2", "w3"].map((id) => {
      return { id, dc: id.startsWith("e") ? "east" : "west" };
    });
    const options = { keyspaces: [keyspace], dc: "west", attemptTimeoutMs: 50, attemptsMax: 6 };
    const cluster = new FakeCluster(nodes, options);
    const listContactedDcs = async (level: "QUORUM" | "LOCAL_QUORUM"): Promise<string> => {
      cluster.asked.length = 0;
      const get = trackPromise(cluster.client.get("kv", KEY, { consistency: { level } }));
      await cluster.advance(400);
      cluster.asked[0]!.respond();
      await cluster.settle();
      expect(get.value).toBeDefined();
      return cluster.asked.map(({ node }) => node[0]).join("");
    };
    expect(await listContactedDcs("QUORUM")).toBe("wweeww");
    expect(await listContactedDcs("LOCAL_QUORUM")).toBe("wwwwww");
  });

  test('uses every node if the route is "any"', async () => {
    const nodes = ["n1", "n2", "n3", "n4", "n5"].map((id) => ({ id }));
    const cluster = new FakeCluster(nodes, { route: "any" });
    for (let i = 0; i < 5; i++) void cluster.client.get("kv", KEY);
    await cluster.settle();
    expect(new Set(cluster.asked.map(({ node }) => node)).size).toBe(5);
  });
});

describe("invalid input is rejected before anything is sent", () => {
  const longKey = new Uint8Array(KV.keyBytesMax + 1);
  const smallValueKeyspace = createKeyspace({ name: "kv", replicas: { dc1: 3 }, valueBytesMax: 3 });

  const invalidRequests: [string, ClusterErrorCode, (cluster: FakeCluster) => Promise<unknown>][] =
    [
      ["W greater than N", "CLUSTER_SETTINGS", ({ client }) => put(client, { count: 4 })],
      ["R of 0", "CLUSTER_SETTINGS", ({ client }) => get(client, { count: 0 })],
      ["ANY for a read", "CLUSTER_SETTINGS", ({ client }) => get(client, { level: "ANY" })],
      ["both a level and a count", "CLUSTER_SETTINGS", ({ client }) => put(client, levelAndCount)],
      [
        "a timeout of 0",
        "CLUSTER_SETTINGS",
        ({ client }) => client.get("kv", KEY, { timeoutMs: 0 }),
      ],
      ["an unknown keyspace", "CLUSTER_KEYSPACE", ({ client }) => client.get("vk", KEY)],
      ["an oversized key", "CLUSTER_LIMIT", ({ client }) => client.get("kv", longKey)],
      [
        "an oversized key in getMany",
        "CLUSTER_LIMIT",
        ({ client }) => client.getMany("kv", [KEY, longKey]),
      ],
      ["an oversized value", "CLUSTER_LIMIT", ({ client }) => client.put("kv", KEY, VALUE)],
      [
        "a cas on a keyspace that is not linearizable",
        "CLUSTER_KEYSPACE",
        ({ client }) => client.compareAndSet("kv", KEY, KEY, KEY),
      ],
      [
        "a page size of 0",
        "CLUSTER_SETTINGS",
        ({ client }) => client.scanPage("kv", { pageKeys: 0 }),
      ],
    ];
  const levelAndCount = { level: "ONE", count: 1 } as const;
  type Client = FakeCluster["client"];
  const put = (client: Client, consistency: object) =>
    client.put("kv", KEY, encodeUtf8("v"), { consistency });
  const get = (client: Client, consistency: object) => client.get("kv", KEY, { consistency });

  test.each(invalidRequests)("rejects %s with %s", async (_label, code, sendRequest) => {
    const cluster = new FakeCluster(undefined, { keyspaces: [smallValueKeyspace] });
    const error = await sendRequest(cluster).catch((thrown: unknown) => thrown);
    expect(error).toBeInstanceOf(ClusterError);
    expect(error).toMatchObject({ code, fate: "not-done" });
    await cluster.advance(10_000);
    expect(cluster.asked).toHaveLength(0);
    expect(cluster.timers).toBe(0);
  });

  test("rejects a consistency level for a linearizable keyspace", async () => {
    const keyspace = createKeyspace({ ...KV, conflicts: "linearizable" });
    const { client } = new FakeCluster(undefined, { keyspaces: [keyspace] });
    const got = client.get("kv", KEY, { consistency: { level: "ONE" } });
    await expect(got).rejects.toMatchObject({ code: "CLUSTER_SETTINGS" });
  });

  test.each([
    [{ dc: "nowhere" }, /no node is in data centre "nowhere"; available data centres: dc1/],
    [{ timeoutMs: -1 }, /timeoutMs must be .*, got -1/],
    [{ attemptTimeoutMs: Number.NaN }, /attemptTimeoutMs must be .*, got NaN/],
    [{ attemptsMax: 17 }, /attemptsMax must be an integer from 1 to 16, got 17/],
    [{ backoffMs: 0 }, /backoffMs must be .*, got 0/],
  ])("rejects the client options %j", (options, message) => {
    expect(() => new FakeCluster(undefined, options)).toThrow(message);
  });

  test("rejects a ring without the client's data centre, and keeps the old ring", async () => {
    const cluster = new FakeCluster(undefined, { dc: "dc1" });
    const moved = createKeyspace({ name: "kv", replicas: { dc2: 1 } });
    const other = foundingOwnership("any", planTestRing([{ id: "m1", dc: "dc2" }], moved), []);
    expect(() => cluster.client.useOwnership(other)).toThrow(/dc1/);
    void cluster.client.get("kv", KEY);
    await cluster.settle();
    expect(cluster.asked).toHaveLength(1);
  });
});
