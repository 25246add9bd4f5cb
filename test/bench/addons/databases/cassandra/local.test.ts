import fs from "node:fs";
import os from "node:os";
import path from "node:path";
import { afterEach, beforeEach, describe, expect, test, vi } from "vitest";
import { cassandraKind } from "../../../../../bench/addons/databases/cassandra/cassandra.ts";
import { startLocalCassandra } from "../../../../../bench/addons/databases/cassandra/local.ts";
import type { ServedStore } from "../../../../../bench/addons/databases/served-store.ts";
import type { LocalServers } from "../../../../../bench/addons/databases/servers/local-servers.ts";
import { systemTimer } from "../../../../../bench/measure/time/timer.ts";
import { systemClock } from "../../../../../engines/storage/machine.ts";

// Tests the Cassandra nodes that ringbench starts locally. A store's `claim()` creates its key
// space and marks it as owned by ringbench. `recover()` brings the killed nodes back.

const SYSTEM_TIME = { clock: systemClock, timer: systemTimer };
const KEY = new Uint8Array([1]);

let parent = "";
const cleanups: (() => Promise<void>)[] = [];

beforeEach(() => {
  parent = fs.mkdtempSync(path.join(os.tmpdir(), "ringbench-cassandra-"));
});

afterEach(async () => {
  vi.unstubAllEnvs();
  for (const close of cleanups.splice(0).reverse()) await close();
  fs.rmSync(parent, { recursive: true, force: true });
});

const start = (
  options: Partial<Parameters<typeof startLocalCassandra>[1]> = {},
): Promise<LocalServers> => {
  const shape = { nodes: 3, replicas: 0, durability: "group", ...options } as const;
  return startLocalCassandra(path.join(parent, "data"), shape, SYSTEM_TIME);
};

describe("without a Cassandra installation", () => {
  test("the error explains how to install it, and no files are created", async () => {
    vi.stubEnv("CASSANDRA_HOME", undefined);
    vi.stubEnv("XDG_CACHE_HOME", parent);
    await expect(start()).rejects.toMatchObject({
      code: "STORE_PROGRAM",
      message: expect.stringMatching(/^Cassandra is not installed: .* --download to fetch/),
    });
    vi.stubEnv("PATH", parent);
    await expect(start({ downloads: true })).rejects.toMatchObject({
      code: "STORE_PROGRAM",
      message: "cannot download Cassandra: Maven (mvn) is not installed",
    });
    fs.rmdirSync(path.join(parent, "ringbench"));
    vi.stubEnv("CASSANDRA_HOME", parent);
    await expect(start()).rejects.toMatchObject({
      code: "STORE_PROGRAM",
      message: expect.stringMatching(
        /^no Cassandra installation found .*: set it to the folder that contains .* lib folder$/,
      ),
    });
    expect(fs.readdirSync(parent)).toEqual([]);
  });
});

describe.skipIf(!process.env.CASSANDRA_HOME)("with CASSANDRA_HOME", () => {
  test("a node started with durability os keeps its last write when killed", async () => {
    const use = { space: "case", read: "ONE", write: "ONE", clients: 1, scans: false };
    const connect = async (servers: LocalServers): Promise<ServedStore> => {
      const store = await cassandraKind.connect(new URL(servers.address), use);
      cleanups.push(() => store.close());
      return store;
    };
    const servers = await start({ nodes: 1, durability: "os" });
    cleanups.push(() => servers.close());
    const store = await connect(servers);
    expect(store).toMatchObject({ durability: "group" });
    await store.claim();
    await store.clients[0]!.put(KEY, KEY);
    await servers.kill("cassandra-1");
    await servers.restart("cassandra-1");
    expect((await (await connect(servers)).clients[0]!.get(KEY)).values).toHaveLength(1);
    await servers.close();
    const memoryServers = await start({ nodes: 1, durability: "memory" });
    cleanups.push(() => memoryServers.close());
    expect(await connect(memoryServers)).toMatchObject({ durability: "memory" });
  });

  test("a node that missed a write returns a stale value at ONE, not at QUORUM", async () => {
    const servers = await start();
    cleanups.push(() => servers.close());
    const connect = async (read: string): Promise<ServedStore> => {
      const use = { space: "case", read, write: "QUORUM", clients: 1, scans: false };
      const store = await cassandraKind.connect(new URL(servers.address), use);
      cleanups.push(() => store.close());
      return store;
    };
    const put = ({ clients }: ServedStore, value: number) => {
      return clients[0]!.put(KEY, new Uint8Array([value]));
    };
    const get = async ({ clients }: ServedStore) => (await clients[0]!.get(KEY)).values[0]?.[0];
    const before = await connect("ALL");
    expect(before).toMatchObject({ copies: 3, durability: "group" });
    await before.claim();
    await put(before, 1);
    // A read at ALL repairs the replicas that do not have the write yet.
    expect(await get(before)).toBe(1);
    await servers.kill("cassandra-1");
    // The clients fail over to the other nodes. Requests in flight to the first node may be lost.
    await vi.waitFor(() => put(before, 2), { timeout: 600_000 });
    await servers.kill("cassandra-2");
    await servers.kill("cassandra-3");
    await servers.restart("cassandra-1");
    expect(await get(await connect("ONE"))).toBe(1);
    for (const level of ["QUORUM", "SERIAL"]) {
      await expect(get(await connect(level))).rejects.toMatchObject({ code: "STORE_REPLICAS" });
    }
    await servers.recover();
    expect(await get(await connect("QUORUM"))).toBe(2);
    await expect(servers.promote("cassandra-1")).rejects.toMatchObject({
      code: "STORE_UNSUPPORTED",
    });
    await servers.close();
    expect(fs.readdirSync(parent)).toEqual([]);
  });
});
