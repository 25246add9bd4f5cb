import fs from "node:fs";
import os from "node:os";
import path from "node:path";
import { afterEach, beforeEach, describe, expect, test, vi } from "vitest";
import { redisClusterKind } from "../../../../../bench/addons/databases/redis/cluster.ts";
import {
  sendRedisCommand,
  startLocalRedis,
} from "../../../../../bench/addons/databases/redis/local.ts";
import { startRedisCluster } from "../../../../../bench/addons/databases/redis/local-cluster.ts";
import type { ServedStore, StoreUse } from "../../../../../bench/addons/databases/served-store.ts";
import type { LocalServers } from "../../../../../bench/addons/databases/servers/local-servers.ts";
import { findNamespaceProblem } from "../../../../../bench/addons/databases/servers/network.ts";
import { LOCAL_KINDS } from "../../../../../bench/addons/databases/start-local.ts";
import { systemTimer } from "../../../../../bench/measure/time/timer.ts";
import { systemClock } from "../../../../../engines/storage/machine.ts";
import { hasProgram } from "../../../../skips/skips.ts";
import { watchListener } from "../../../../support/free-port.ts";

// Tests the Redis Cluster that ringbench starts locally. `cut` partitions a server from the others,
// which requires the option `canCut`, and `recover` undoes kills, pauses and partitions. The option
// `keeps` preserves the data after closing.

const SYSTEM_TIME = { clock: systemClock, timer: systemTimer };
/** Enough keys for every primary to own some. */
const KEYS = Array.from({ length: 50 }, (_, i) => Buffer.from(`user${i}`));
const WAIT_OPTIONS = { timeout: 600_000, interval: 20 };

let parent = "";
let dir = "";
const cleanups: (() => Promise<void>)[] = [];

beforeEach(() => {
  parent = fs.mkdtempSync(path.join(os.tmpdir(), "ringbench-cluster-"));
  dir = path.join(parent, "data");
});

afterEach(async () => {
  for (const close of cleanups.splice(0).reverse()) await close();
  fs.rmSync(parent, { recursive: true, force: true });
});

async function start(shape: {
  replicas: number;
  keeps?: boolean;
  canCut?: boolean;
}): Promise<LocalServers> {
  const servers = await startRedisCluster(
    dir,
    { nodes: 3, durability: "os", ...shape },
    SYSTEM_TIME,
  );
  cleanups.push(() => servers.close());
  return servers;
}

async function connect(address: string, overrides: Partial<StoreUse> = {}): Promise<ServedStore> {
  const use = { space: "case", read: "primary", write: "async", clients: 1, scans: false };
  const store = await redisClusterKind.connect(new URL(address), { ...use, ...overrides });
  cleanups.push(() => store.close());
  return store;
}

/** Writes every key, retrying each write until it succeeds. */
async function putAll({ clients }: ServedStore, value: number): Promise<void> {
  for (const key of KEYS) {
    await vi.waitFor(() => clients[0]!.put(key, new Uint8Array([value])), WAIT_OPTIONS);
  }
}

/** Returns the distinct values of all keys. */
async function getAll({ clients }: ServedStore): Promise<(number | undefined)[]> {
  const found = await Promise.all(KEYS.map((key) => clients[0]!.getFromAll(key)));
  return [...new Set(found.map(({ values }) => values[0]?.[0]))];
}

describe.skipIf(!hasProgram(process.env, ["redis-server"]))(
  "a local Redis Cluster (needs redis-server)",
  () => {
    test("a replica replaces a killed primary, transparently to clients", async () => {
      const servers = await start({ replicas: 1 });
      expect(servers.names).toEqual([1, 2, 3, 4, 5, 6].map((i) => `redis-${i}`));
      const first = servers.address;
      const store = await connect(first, { write: "WAIT 1" });
      await putAll(store, 1);
      await servers.kill("redis-1");
      expect(servers.address).not.toBe(first);
      // All keys are readable, including those of the killed primary.
      await vi.waitFor(async () => expect(await getAll(store)).toEqual([1]), WAIT_OPTIONS);
      const { gone: listenerClosed } = await watchListener(Number(new URL(servers.address).port));
      await servers.recover();
      await putAll(store, 2);
      expect(await getAll(await connect(servers.address, { read: "replica" }))).toEqual([2]);
      await servers.close();
      await listenerClosed;
      expect(fs.readdirSync(parent)).toEqual([]);
    });

    test("a paused primary becomes a replica of the server that replaced it", async () => {
      const servers = await start({ replicas: 1 });
      await putAll(await connect(servers.address, { write: "WAIT 1" }), 1);
      await servers.pause("redis-2");
      await servers.promote("redis-5");
      await expect(servers.promote("redis-2")).rejects.toMatchObject({ code: "STORE_UNREACHABLE" });
      await servers.recover();
      const store = await connect(servers.address, { write: "WAIT 1" });
      expect(store.copies).toBe(2);
      expect(await getAll(store)).toEqual([1]);
      // Promoting a server that is already a primary changes nothing.
      await servers.promote("redis-5");
      await putAll(store, 2);
      expect(await getAll(store)).toEqual([2]);
    });

    test.skipIf(findNamespaceProblem() !== undefined)(
      "with network namespaces: writes that a partitioned primary acknowledges are lost",
      async () => {
        const servers = await start({ replicas: 1, canCut: true });
        const store = await connect(servers.address, { write: "WAIT 1" });
        await putAll(store, 1);
        const createSender = (address: string) => {
          const { hostname, port } = new URL(address);
          return (command: string) => sendRedisCommand(Number(port), command, hostname);
        };
        const send = createSender(servers.address);
        // Otherwise, on a busy machine, the primary could detect the partition before it receives
        // the write.
        expect(await send("CONFIG SET cluster-node-timeout 3600000")).toMatch(/^\+OK/);
        await servers.cut("redis-1");
        expect(await send("SET late 1\r\nWAIT 1 10")).toMatch(/^\+OK\r\n:0/);
        expect(await send("CONFIG SET cluster-node-timeout 1000")).toMatch(/^\+OK/);
        await vi.waitFor(async () => {
          expect(await send("CLUSTER INFO")).toMatch(/^cluster_state:fail/m);
        }, WAIT_OPTIONS);
        const sendToOther = createSender(servers.address);
        await vi.waitFor(async () => {
          expect(await sendToOther("CLUSTER NODES")).toMatch(/^\S+ [\d.]+\.4:\S+ master/m);
        }, WAIT_OPTIONS);
        await servers.recover();
        await vi.waitFor(async () => expect(await send("ROLE")).toMatch(/slave/), WAIT_OPTIONS);
        expect(await send("READONLY\r\nGET late")).toMatch(/^\+OK\r\n\$-1/);
        expect(await getAll(store)).toEqual([1]);
        await servers.close();
        expect(Object.keys(os.networkInterfaces()).join()).not.toMatch(/ringbench/);
      },
    );

    test("kept data is served again after a restart, on the same ports", async () => {
      const first = await start({ replicas: 0, keeps: true });
      await putAll(await connect(first.address), 7);
      await first.restart("redis-3");
      await first.close();
      const second = await start({ replicas: 0 });
      expect(second.address).toBe(first.address);
      expect(await getAll(await connect(second.address))).toEqual([7]);
      await second.close();
      // A standalone primary with two replicas would use the same server names, but must not open
      // the cluster's data.
      const standalone = { nodes: 1, replicas: 2, durability: "os" } as const;
      await expect(startLocalRedis(dir, standalone, SYSTEM_TIME)).rejects.toMatchObject({
        code: "STORE_FOREIGN",
        message: expect.stringMatching(
          /redis-3, a cluster of 3 primaries\); start the same servers, or/,
        ),
      });
    });
  },
);

test.each([
  [
    { nodes: 2, replicas: 1 },
    /^2 redis nodes cannot form a majority .*; use 1 node, or at least 3$/,
  ],
  [{ nodes: 4, replicas: 2 }, /^a local redis cluster supports at most 10 servers, got 12$/],
])("a cluster of %j is rejected, with the reason", async (shape, reason) => {
  const started = LOCAL_KINDS.redis.start(dir, { ...shape, durability: "os" }, SYSTEM_TIME);
  await expect(started).rejects.toMatchObject({
    code: "STORE_UNSUPPORTED",
    message: expect.stringMatching(reason),
  });
  expect(fs.readdirSync(parent)).toEqual([]);
});
