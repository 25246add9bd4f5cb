import fs from "node:fs";
import os from "node:os";
import path from "node:path";
import { afterEach, beforeEach, describe, expect, test, vi } from "vitest";
import { startLocalPostgres } from "../../../../../bench/addons/databases/postgres/local.ts";
import type { ServedStore } from "../../../../../bench/addons/databases/served-store.ts";
import type {
  LocalOptions,
  LocalServers,
} from "../../../../../bench/addons/databases/servers/local-servers.ts";
import { parseStoreAddress } from "../../../../../bench/addons/databases/store-kinds.ts";
import { systemTimer } from "../../../../../bench/measure/time/timer.ts";
import { systemClock } from "../../../../../engines/storage/machine.ts";
import { findPostgresFolder } from "../../../../skips/skips.ts";
import { isPortOpen } from "../../../../support/free-port.ts";

// Tests the PostgreSQL servers that ringbench starts locally. `cut` partitions a server from the
// others, which requires the option `canCut`, and `recover` undoes kills, pauses and partitions.
// The option `keeps` preserves the data after closing. A store's `claim()` creates its table, and
// `promise` is its consistency guarantee for reads.

const KEY = new Uint8Array([1]);
const IS_ROOT = process.getuid?.() === 0;

let parent = "";
const cleanups: (() => Promise<void>)[] = [];

beforeEach(() => {
  parent = fs.mkdtempSync(path.join(os.tmpdir(), "ringbench-postgres-"));
  // When the tests run as root, the servers run as another user.
  fs.chmodSync(parent, 0o711);
});

afterEach(async () => {
  for (const close of cleanups.splice(0).reverse()) await close();
  fs.rmSync(parent, { recursive: true, force: true });
});

async function start(replicas: number, options: Partial<LocalOptions> = {}): Promise<LocalServers> {
  const systemTime = { clock: systemClock, timer: systemTimer };
  const shape = { nodes: 1, replicas, durability: "group", ...options } as const;
  const servers = await startLocalPostgres(path.join(parent, "data"), shape, systemTime);
  cleanups.push(() => servers.close());
  return servers;
}

async function connect(address: string, write = "on", read = "primary"): Promise<ServedStore> {
  const { kind, url } = await parseStoreAddress(address);
  const use = { space: "case", read, write, clients: 2, scans: false };
  const store = await kind.connect(url, use);
  cleanups.push(() => store.close());
  return store;
}

const put = ({ clients }: ServedStore, value: number) => {
  return clients[0]!.put(KEY, new Uint8Array([value]));
};
const get = async ({ clients }: ServedStore, client = 0) => {
  return (await clients[client]!.get(KEY)).values[0]?.[0];
};

describe.skipIf(findPostgresFolder() === undefined)(
  "local PostgreSQL servers (needs PostgreSQL)",
  () => {
    test("servers with replicas support remote_apply, and leave no files on close", async () => {
      const servers = await start(2);
      expect(servers.names).toEqual(["postgres-1", "postgres-2", "postgres-3"]);
      const store = await connect(servers.address, "remote_apply");
      expect(store).toMatchObject({ copies: 3, durability: "group" });
      await store.claim();
      await put(store, 7);
      expect(await get(store)).toBe(7);
      await servers.close();
      expect(fs.readdirSync(parent)).toEqual([]);
    });

    test("the other servers follow a promoted replica; writes it missed are lost", async () => {
      const servers = await start(1, { canCut: true });
      const before = await connect(servers.address, "local");
      await before.claim();
      await put(before, 1);
      await servers.recover();
      await servers.cut("postgres-2");
      await put(before, 2);
      await servers.promote("postgres-2");
      const after = await connect(servers.address, "local");
      expect(await get(after)).toBe(1);
      await put(after, 3);
      await servers.recover();
      expect(await connect(servers.address)).toMatchObject({ copies: 2 });
      await servers.promote("postgres-1");
      expect(await get(await connect(servers.address))).toBe(3);
      await servers.pause("postgres-2");
      await expect(servers.promote("postgres-2")).rejects.toMatchObject({
        code: "STORE_UNREACHABLE",
      });
    });

    test("reads are spread over the replicas, and a partitioned replica is stale", async () => {
      const servers = await start(2, { canCut: true });
      const store = await connect(servers.address, "local", "replica");
      const primaryReader = await connect(servers.address, "local");
      expect([store.promise, primaryReader.promise]).toEqual(["eventual", "fresh until failover"]);
      await store.claim();
      await put(store, 1);
      await servers.recover();
      await servers.cut("postgres-3");
      await put(store, 2);
      // The connected replica receives the write eventually.
      await vi.waitFor(async () => expect(await get(store)).toBe(2), { timeout: 600_000 });
      expect([await get(store, 1), await get(primaryReader), await get(primaryReader, 1)]).toEqual([
        1, 2, 2,
      ]);
    });

    test("remote_apply guarantees fresh reads with one replica, but not with two", async () => {
      const withOneReplica = await start(1);
      const store = await connect(withOneReplica.address, "remote_apply", "replica");
      expect(store.promise).toBe("fresh until failover");
      await store.claim();
      for (let value = 0; value < 100; value++) {
        await put(store, value);
        expect(await get(store)).toBe(value);
      }
      await withOneReplica.close();
      const withTwoReplicas = await start(2);
      expect((await connect(withTwoReplicas.address, "remote_apply", "replica")).promise).toBe(
        "eventual",
      );
    });

    test("clients fail over to a promoted replica, and also read from it", async () => {
      const servers = await start(1);
      const store = await connect(servers.address, "local", "replica");
      await store.claim();
      await put(store, 1);
      await servers.recover();
      await servers.kill("postgres-1");
      // The first write may fail differently, because it is the one that detects the lost
      // connection.
      const expectUnreachable = () =>
        expect(put(store, 2)).rejects.toMatchObject({ code: "STORE_UNREACHABLE" });
      await vi.waitFor(expectUnreachable, { timeout: 600_000 });
      expect(await get(store)).toBe(1);
      await servers.promote("postgres-2");
      await vi.waitFor(() => put(store, 3), { timeout: 600_000 });
      expect(await get(store)).toBe(3);
    });

    test("data survives a kill, and also a close if the servers keep their data", async () => {
      const first = await start(0, { keeps: true });
      const store = await connect(first.address);
      await store.claim();
      await put(store, 7);
      await first.kill("postgres-1");
      await expect(connect(first.address)).rejects.toMatchObject({ code: "STORE_UNREACHABLE" });
      await first.restart("postgres-1");
      expect(await get(await connect(first.address))).toBe(7);
      await first.close();
      const second = await start(0);
      expect(await get(await connect(second.address))).toBe(7);
    });

    test("a paused server responds only after it resumes, even on open connections", async () => {
      const servers = await start(0);
      const store = await connect(servers.address);
      await store.claim();
      await servers.pause("postgres-1");
      const events: string[] = [];
      const read = get(store).then(() => events.push("response"));
      // A running server would respond long before these connections have been opened.
      for (let i = 0; i < 50; i++) await isPortOpen(Number(new URL(servers.address).port));
      events.push("resume");
      await servers.resume("postgres-1");
      await read;
      expect(events).toEqual(["resume", "response"]);
    });

    test.runIf(IS_ROOT)(
      "a directory that postgres cannot access is rejected (needs root)",
      async () => {
        fs.chmodSync(parent, 0o700);
        await expect(start(0)).rejects.toMatchObject({
          code: "STORE_PROGRAM",
          message: expect.stringMatching(
            /the user postgres cannot traverse .*; use a different directory/,
          ),
        });
        expect(fs.readdirSync(parent)).toEqual([]);
      },
    );
  },
);
