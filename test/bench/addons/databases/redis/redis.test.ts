import fs from "node:fs";
import os from "node:os";
import path from "node:path";
import { afterAll, beforeAll, describe, expect, test } from "vitest";
import { redisKind } from "../../../../../bench/addons/databases/redis/redis.ts";
import type { StoreUse } from "../../../../../bench/addons/databases/served-store.ts";
import { hasProgram } from "../../../../skips/skips.ts";
import { reservePort } from "../../../../support/free-port.ts";
import { startServer, stopServers } from "../../../../support/server-process.ts";
import { defineStoreTests } from "../store-cases.ts";

const USE: StoreUse = { space: "case", read: "primary", write: "async", clients: 1, scans: false };

/** Sends a command as an ordinary client of the server. */
async function sendCommand(port: number, ...args: readonly string[]): Promise<void> {
  const { createClient } = await import("redis");
  const client = createClient({ url: `redis://127.0.0.1:${port}` });
  await client.connect();
  await client.sendCommand(args);
  client.destroy();
}

describe.skipIf(!hasProgram(process.env, ["redis-server"]))(
  "the Redis store (needs redis-server)",
  () => {
    // Each server gets its own directory, so that it does not load another server's files.
    const parent = fs.mkdtempSync(path.join(os.tmpdir(), "ringbench-redis-"));
    afterAll(async () => {
      await stopServers();
      fs.rmSync(parent, { recursive: true, force: true });
    });
    let port = 0;
    let replicaPort = 0;
    const start = (serverPort: number, ...more: string[]) => {
      const dir = fs.mkdtempSync(path.join(parent, "server-"));
      const baseArgs = ["--bind", "127.0.0.1", "--save", "", "--appendonly", "no", "--dir", dir];
      return startServer(
        "redis-server",
        ["--port", `${serverPort}`, ...baseArgs, ...more],
        serverPort,
      );
    };
    const connect = (use: Partial<StoreUse> = {}, at = port) => {
      return redisKind.connect(new URL(`redis://127.0.0.1:${at}`), { ...USE, ...use });
    };

    beforeAll(async () => {
      port = await reservePort();
      await start(port);
    });

    defineStoreTests({
      connect,
      writeForeignData: async (space) => {
        const other = await connect({ space });
        await other.clients[0]!.put(new Uint8Array([1]), new Uint8Array([1]));
        await other.close();
      },
    });

    describe("with a replica", () => {
      beforeAll(async () => {
        replicaPort = await reservePort();
        await start(replicaPort, "--replicaof", `127.0.0.1 ${port}`);
        for (let copies = 1; copies < 2;) {
          const store = await connect();
          copies = store.copies;
          await store.close();
        }
      });

      test("a write with WAIT 1 is on the replica when it is acknowledged", async () => {
        const store = await connect({ read: "replica", write: "WAIT 1", clients: 4 });
        expect(store.clients).toHaveLength(4);
        for (let i = 0; i < 50; i++) {
          await store.clients[i % 4]!.put(new Uint8Array([1]), new Uint8Array([i]));
          const { values } = await store.clients[i % 4]!.get(new Uint8Array([1]));
          expect(values[0]![0]).toBe(i);
        }
        await store.clear();
        await store.close();
      });

      test("a replica's address and too few replicas are rejected on connect", async () => {
        await expect(connect({}, replicaPort)).rejects.toMatchObject({ code: "STORE_READ_ONLY" });
        await expect(connect({ write: "WAIT 2" })).rejects.toMatchObject({ code: "STORE_LEVEL" });
      });
    });

    test.each([
      ["no", "everysec", "no", "memory", "none"],
      ["yes", "everysec", "no", "memory", "appendfsync everysec, so writes may wait"],
      ["yes", "no", "no", "os", "appendfsync no"],
      ["yes", "always", "yes", "os", "appendfsync always, except during an AOF rewrite"],
      ["yes", "always", "no", "group", "appendfsync always"],
    ])(
      "appendonly %s, appendfsync %s, no-appendfsync-on-rewrite %s: %s",
      async (appendOnly, sync, noSyncOnRewrite, durability, log) => {
        const serverPort = await reservePort();
        const settings = ["--appendfsync", sync, "--no-appendfsync-on-rewrite", noSyncOnRewrite];
        await start(serverPort, "--appendonly", appendOnly, ...settings);
        const store = await connect({}, serverPort);
        expect(store.durability).toBe(durability);
        expect(store.notes.join()).toContain(`append-only file: ${log}`);
        await store.close();
        await sendCommand(serverPort, "ACL", "SETUSER", "default", "-config");
        const withoutConfig = await connect({}, serverPort);
        expect(withoutConfig.durability).toBe("memory");
        expect(withoutConfig.notes.join()).toContain("append-only file: unknown");
        await withoutConfig.close();
      },
    );

    test("foreign marker keys are detected, and an evicting server is rejected", async () => {
      const store = await connect({ space: "odd" });
      for (const [key, value] of [
        ["ringbench:odd", "mine"],
        ["ringbench:odd#keys", "mine"],
      ] as const) {
        await sendCommand(port, "SET", key, value);
        expect(await store.owner()).toBe("somebody else");
        await sendCommand(port, "DEL", key);
      }
      expect(await store.owner()).toBe("nobody");
      await store.close();
      await sendCommand(port, "CONFIG", "SET", "maxmemory", "100mb");
      await sendCommand(port, "CONFIG", "SET", "maxmemory-policy", "allkeys-lru");
      await expect(connect()).rejects.toMatchObject({
        code: "STORE_UNSUPPORTED",
        message: expect.stringContaining("allkeys-lru"),
      });
      await sendCommand(port, "CONFIG", "SET", "maxmemory", "0");
    });

    test("an unreachable address and a wrong password give one-line errors", async () => {
      const closedPort = await reservePort();
      await expect(connect({}, closedPort)).rejects.toMatchObject({
        code: "STORE_UNREACHABLE",
        message: expect.stringMatching(
          /^127\.0\.0\.1:\d+: no server is responding at this address;/,
        ),
      });
      const address = new URL(`redis://me:secret@127.0.0.1:${port}`);
      const refused = redisKind.connect(address, USE);
      await expect(refused).rejects.toMatchObject({ code: "STORE_PASSWORD" });
      await expect(refused).rejects.not.toMatchObject({ message: expect.stringMatching("secret") });
    });

    test("a missing password or a TLS mismatch gives an error with advice", async () => {
      const serverPort = await reservePort();
      await start(serverPort, "--requirepass", "secret");
      await expect(connect({}, serverPort)).rejects.toMatchObject({
        code: "STORE_PASSWORD",
        message: expect.stringContaining(
          "the server requires a password; use redis://:PASSWORD@HOST:PORT,",
        ),
      });
      const withTls = redisKind.connect(new URL(`rediss://127.0.0.1:${port}`), USE);
      await expect(withTls).rejects.toMatchObject({
        code: "STORE_UNREACHABLE",
        message: expect.stringContaining("redis:// without"),
      });
    });
  },
);
