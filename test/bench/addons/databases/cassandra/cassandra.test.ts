import { Client, policies } from "cassandra-driver";
import { describe, expect, test } from "vitest";
import { cassandraKind } from "../../../../../bench/addons/databases/cassandra/cassandra.ts";
import type { StoreUse } from "../../../../../bench/addons/databases/served-store.ts";
import { reservePort } from "../../../../support/free-port.ts";
import { defineStoreTests } from "../store-cases.ts";

/** The default connection options: the key space, and the read and write consistency levels. */
const USE: StoreUse = {
  space: "case",
  read: "LOCAL_QUORUM",
  write: "LOCAL_QUORUM",
  clients: 1,
  scans: false,
};
const NODE = process.env.RINGBENCH_CASSANDRA;

describe("without a node", () => {
  const connect = async (address: string, use: Partial<StoreUse> = {}) => {
    return cassandraKind.connect(new URL(address), { ...USE, ...use });
  };

  test("a workload with scans is rejected before connecting", async () => {
    await expect(connect("cassandra://127.0.0.1:1", { scans: true })).rejects.toMatchObject({
      code: "STORE_UNSUPPORTED",
      message: expect.stringMatching(/^127\.0\.0\.1:1: Cassandra orders keys by their hash/),
    });
  });

  test("an unreachable address gives a one-line error without the password", async () => {
    const port = await reservePort();
    await expect(connect(`cassandra://me:secret@127.0.0.1:${port}`)).rejects.toMatchObject({
      code: "STORE_UNREACHABLE",
      message: expect.stringMatching(/^127\.0\.0\.1:\d+: cannot connect;/),
    });
  });

  test("a password with an invalid % escape is not shown in the error", async () => {
    const connecting = connect("cassandra://me:50%secret@127.0.0.1:1");
    await expect(connecting).rejects.toMatchObject({ code: "STORE_ADDRESS" });
    await expect(connecting).rejects.not.toMatchObject({
      message: expect.stringMatching("secret"),
    });
  });
});

describe.skipIf(!NODE)("with the node at RINGBENCH_CASSANDRA", () => {
  const connect = (use: Partial<StoreUse> = {}) => {
    return cassandraKind.connect(new URL(NODE!), { ...USE, ...use });
  };

  defineStoreTests({
    connect,
    hasScans: false,
    writeForeignData: async (space) => {
      const loadBalancing = new policies.loadBalancing.RoundRobinPolicy();
      const other = new Client({
        contactPoints: [new URL(NODE!).host],
        policies: { loadBalancing },
      });
      const replication = "{'class': 'SimpleStrategy', 'replication_factor': 1}";
      await other.execute(`CREATE KEYSPACE ringbench_${space} WITH replication = ${replication}`);
      await other.shutdown();
    },
  });

  test("transactions create, replace and delete records, also concurrently", async () => {
    const store = await connect({ read: "SERIAL", write: "LWT" });
    // Creates the key space, and marks it as owned by ringbench.
    await store.claim();
    const client = store.clients[0]!;
    const key = new Uint8Array([1]);
    const put = (value: number) => client.put(key, new Uint8Array([value]));
    await Promise.all([put(1), put(2), put(3), client.delete(key)]);
    await put(4);
    expect((await client.get(key)).values.map((value) => [...value])).toEqual([[4]]);
    await client.delete(key);
    await client.delete(key);
    expect((await client.get(key)).values).toEqual([]);
    await store.clear();
    await store.close();
  });

  test("the store reports its version, commit log setting and consistency", async () => {
    const store = await connect();
    expect(store.version).toMatch(/^(Cassandra|ScyllaDB) \d+\.\d+/);
    expect(store.notes.join()).toMatch(/commitlog_sync (periodic|batch|group)/);
    // `promise` is the consistency guarantee: "fresh" means that reads see all acknowledged writes.
    expect(store.promise).toBe("fresh");
    await store.close();
  });

  test("a level that needs more replicas than exist is rejected on connect", async () => {
    const store = await connect();
    const { copies } = store;
    await store.close();
    if (copies < 3) {
      await expect(connect({ write: "THREE" })).rejects.toMatchObject({ code: "STORE_LEVEL" });
    }
  });
});
