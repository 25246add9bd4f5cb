import fs from "node:fs";
import os from "node:os";
import path from "node:path";
import { afterAll, beforeAll, describe, expect, test } from "vitest";
import { redisClusterKind } from "../../../../../bench/addons/databases/redis/cluster.ts";
import { startRedisCluster } from "../../../../../bench/addons/databases/redis/local-cluster.ts";
import { redisKind } from "../../../../../bench/addons/databases/redis/redis.ts";
import type { StoreUse } from "../../../../../bench/addons/databases/served-store.ts";
import type { LocalServers } from "../../../../../bench/addons/databases/servers/local-servers.ts";
import { systemTimer } from "../../../../../bench/measure/time/timer.ts";
import { systemClock } from "../../../../../engines/storage/machine.ts";
import { hasProgram } from "../../../../skips/skips.ts";
import { reservePort } from "../../../../support/free-port.ts";
import { startServer, stopServers } from "../../../../support/server-process.ts";
import { defineStoreTests } from "../store-cases.ts";

/** The default connection options: the key space, and the read and write consistency levels. */
const USE: StoreUse = { space: "case", read: "primary", write: "async", clients: 1, scans: false };

/**
 * Sends a command to one server as an ordinary client. `server` is a port, or an address with a
 * login: `NAME:PASSWORD@127.0.0.1:PORT`.
 */
async function sendCommand(server: number | string, ...args: readonly string[]): Promise<unknown> {
  const { createClient } = await import("redis");
  const at = typeof server === "number" ? `127.0.0.1:${server}` : server;
  const client = createClient({ url: `redis://${at}` });
  await client.connect();
  try {
    return await client.sendCommand(args);
  } finally {
    client.destroy();
  }
}

describe.skipIf(!hasProgram(process.env, ["redis-server"]))(
  "the Redis Cluster store (needs redis-server)",
  () => {
    const dir = fs.mkdtempSync(path.join(os.tmpdir(), "ringbench-redis-cluster-"));
    let servers: LocalServers | undefined;
    let port = 0;
    let primaries: number[] = [];
    let replicas: number[] = [];

    beforeAll(async () => {
      const systemTime = { clock: systemClock, timer: systemTimer };
      const shape = { nodes: 3, replicas: 1, durability: "os" } as const;
      servers = await startRedisCluster(path.join(dir, "data"), shape, systemTime);
      port = Number(new URL(servers.address).port);
      const nodes = String(await sendCommand(port, "CLUSTER", "NODES"));
      const findPorts = (role: string) => {
        return [...nodes.matchAll(RegExp(`:(\\d+)@\\S+ (?:myself,)?${role} `, "g"))].map(([, at]) =>
          Number(at),
        );
      };
      primaries = findPorts("master");
      replicas = findPorts("slave");
    });
    afterAll(async () => {
      await servers?.close();
      await stopServers();
      fs.rmSync(dir, { recursive: true, force: true });
    });
    const connect = (use: Partial<StoreUse> = {}, at = port) => {
      return redisClusterKind.connect(new URL(`redis-cluster://127.0.0.1:${at}`), {
        ...USE,
        ...use,
      });
    };

    defineStoreTests({
      connect,
      writeForeignData: async (space) => {
        const other = await connect({ space });
        await other.clients[0]!.put(new Uint8Array([1]), new Uint8Array([1]));
        await other.close();
      },
      hasScans: false,
    });

    test("records are spread over all primaries, and clear() removes them all", async () => {
      const store = await connect();
      expect(store).toMatchObject({ copies: 2, servers: 6, durability: "os" });
      expect(store.version).toMatch(/^Redis \d+\.\d+\.\d+$/);
      const keys = Array.from({ length: 300 }, (_, i) => Buffer.from(`user${i}`));
      await Promise.all(keys.map((key) => store.clients[0]!.put(key, key)));
      const sizes = () => Promise.all(primaries.map((each) => sendCommand(each, "DBSIZE")));
      const counts = (await sizes()) as number[];
      expect(counts.reduce((sum, count) => sum + count)).toBe(keys.length);
      expect(Math.min(...counts)).toBeGreaterThan(keys.length / 6);
      await store.clear();
      expect(await sizes()).toEqual([0, 0, 0]);
      await store.close();
    });

    test("a write with WAIT 1 is on the replica when it is acknowledged", async () => {
      const store = await connect({ read: "replica", write: "WAIT 1", clients: 4 });
      expect(store.clients).toHaveLength(4);
      for (let i = 0; i < 200; i++) {
        const client = store.clients[i % 4]!;
        const key = Buffer.from(`k${i % 50}`);
        await client.put(key, new Uint8Array([i]));
        expect((await client.get(key)).values[0]![0]).toBe(i);
        if (i % 10 !== 9) continue;
        await client.delete(key);
        expect((await client.get(key)).values).toEqual([]);
      }
      await store.clear();
      await store.close();
    });

    test("a key in a migrating slot goes to the importing node, with or without WAIT", async () => {
      const key = Buffer.from("k");
      const slot = `${await sendCommand(port, "CLUSTER", "KEYSLOT", "ringbench:case:k")}`;
      const ids = await Promise.all(primaries.map((each) => sendCommand(each, "CLUSTER", "MYID")));
      const slots = (await sendCommand(port, "CLUSTER", "SLOTS")) as [
        number,
        number,
        [string, number],
      ][];
      const [, , [, owner]] = slots.find(([from, to]) => from <= +slot && +slot <= to)!;
      const importer = primaries.find((each) => each !== owner)!;
      const getNodeId = (each: number) => `${ids[primaries.indexOf(each)]}`;
      await sendCommand(importer, "CLUSTER", "SETSLOT", slot, "IMPORTING", getNodeId(owner));
      await sendCommand(owner, "CLUSTER", "SETSLOT", slot, "MIGRATING", getNodeId(importer));
      for (const write of ["async", "WAIT 1"]) {
        const store = await connect({ write });
        const client = store.clients[0]!;
        await client.put(key, new Uint8Array([1]));
        expect((await client.get(key)).values).toHaveLength(1);
        expect(await sendCommand(importer, "DBSIZE")).toBe(1);
        expect(await client.compareAndSet!(key, new Uint8Array([1]), new Uint8Array([2]))).toBe(
          true,
        );
        await client.delete(key);
        expect(await sendCommand(importer, "DBSIZE")).toBe(0);
        await store.close();
      }
      for (const each of [importer, owner])
        await sendCommand(each, "CLUSTER", "SETSLOT", slot, "STABLE");
    });

    test("a write that does not reach the replica is not acknowledged", async () => {
      const store = await connect({ write: "WAIT 1" });
      const key = Buffer.from("k");
      await store.clients[0]!.put(key, key);
      // Wait until the replicas have acknowledged this write, so that only the next write blocks.
      for (const each of primaries) await sendCommand(each, "WAIT", "1", "0");
      for (const name of servers!.names.slice(primaries.length)) await servers!.pause(name);
      try {
        const written = store.clients[0]!.put(key, key);
        await expect(written).rejects.toMatchObject({ code: "STORE_REPLICAS" });
        await expect(connect({ read: "replica" })).rejects.toMatchObject({ code: "STORE_TIMEOUT" });
      } finally {
        await servers!.recover();
      }
      await store.clear();
      await store.close();
    });

    test("reads at level replica are sent only to replicas", async () => {
      const store = await connect({ read: "replica" });
      for (const each of primaries) await sendCommand(each, "CONFIG", "RESETSTAT");
      // If a key has a hash tag (the text in its first braces), the tag determines its slot.
      for (let i = 0; i < 20; i++) {
        for (const key of [
          `k${i}`,
          `{${i}}a`,
          `a{${i}}`,
          `{}${i}`,
          `{}{${i}}`,
          `}{${i}`,
          `{${i}`,
        ]) {
          await store.clients[0]!.get(Buffer.from(key));
        }
      }
      for (const each of primaries) {
        expect(String(await sendCommand(each, "INFO", "commandstats"))).not.toContain(
          "cmdstat_get:",
        );
      }
      await store.close();
    });

    test("scans and too few replicas are rejected on connect, with the reason", async () => {
      await expect(connect({ scans: true })).rejects.toMatchObject({
        code: "STORE_UNSUPPORTED",
        message: expect.stringMatching(/keys are not ordered .*; use a workload without scans/),
      });
      await expect(connect({ write: "WAIT 2" })).rejects.toMatchObject({ code: "STORE_LEVEL" });
    });

    test("one server that evicts or is less durable affects the entire cluster", async () => {
      const last = primaries.at(-1)!;
      await sendCommand(last, "CONFIG", "SET", "appendonly", "no");
      const store = await connect();
      expect(store.durability).toBe("memory");
      expect(store.notes.join()).toMatch(/: appendfsync no or none; the weakest setting applies/);
      await store.close();
      await sendCommand(last, "CONFIG", "SET", "maxmemory", "100mb");
      await sendCommand(last, "CONFIG", "SET", "maxmemory-policy", "allkeys-lru");
      await expect(connect()).rejects.toMatchObject({
        code: "STORE_UNSUPPORTED",
        message: expect.stringMatching(`${last} evicts keys .*allkeys-lru`),
      });
      await sendCommand(last, "CONFIG", "SET", "maxmemory", "0");
      await sendCommand(last, "CONFIG", "SET", "appendonly", "yes");
    });

    test("an address with the wrong scheme suggests redis:// or redis-cluster://", async () => {
      const standalonePort = await reservePort();
      const baseArgs = [
        "--bind",
        "127.0.0.1",
        "--save",
        "",
        "--dir",
        dir,
        "--port",
        `${standalonePort}`,
      ];
      await startServer("redis-server", baseArgs, standalonePort);
      await expect(connect({}, standalonePort)).rejects.toMatchObject({
        code: "STORE_ADDRESS",
        message: `127.0.0.1:${standalonePort} is not part of a Redis Cluster; use redis://127.0.0.1:${standalonePort}`,
      });
      const single = redisKind.connect(new URL(`redis://127.0.0.1:${port}`), USE);
      await expect(single).rejects.toMatchObject({
        code: "STORE_ADDRESS",
        message: `127.0.0.1:${port} is part of a Redis Cluster; use redis-cluster://127.0.0.1:${port}`,
      });
      await expect(connect({}, await reservePort())).rejects.toMatchObject({
        code: "STORE_UNREACHABLE",
      });
    });

    test("a cluster with unassigned hash slots is rejected", async () => {
      const standalonePort = await reservePort();
      const home = fs.mkdtempSync(path.join(dir, "alone-"));
      const cluster = ["--cluster-enabled", "yes", "--cluster-port", `${await reservePort()}`];
      const baseArgs = [
        "--bind",
        "127.0.0.1",
        "--save",
        "",
        "--dir",
        home,
        "--port",
        `${standalonePort}`,
      ];
      await startServer("redis-server", [...baseArgs, ...cluster], standalonePort);
      await sendCommand(standalonePort, "CLUSTER", "ADDSLOTSRANGE", "0", "99");
      await expect(connect({}, standalonePort)).rejects.toMatchObject({
        code: "STORE_UNREACHABLE",
        message: expect.stringContaining("some hash slots are not served by any server"),
      });
    });

    test("credentials are sent to every server, and never appear in an error", async () => {
      const all = [...primaries, ...replicas];
      for (const each of all)
        await sendCommand(each, "ACL", "SETUSER", "me", "on", ">p@ss", "~*", "+@all");
      for (const each of all) await sendCommand(each, "ACL", "SETUSER", "default", "-@all");
      const at = (login: string) => {
        return redisClusterKind.connect(new URL(`redis-cluster://${login}127.0.0.1:${port}`), USE);
      };
      const store = await at("me:p%40ss@");
      // Marks the key space as owned by ringbench.
      await store.claim();
      expect(await store.owner()).toBe("ringbench");
      await store.clear();
      await store.close();
      await expect(at("me:secret@")).rejects.toMatchObject({
        code: "STORE_PASSWORD",
        message: expect.not.stringMatching("secret"),
      });
      for (const each of all) {
        await sendCommand(`me:p%40ss@127.0.0.1:${each}`, "ACL", "SETUSER", "default", "+@all");
      }
    });
  },
);
