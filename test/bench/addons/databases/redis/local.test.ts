import { spawn } from "node:child_process";
import { once } from "node:events";
import fs from "node:fs";
import os from "node:os";
import path from "node:path";
import { afterEach, beforeEach, describe, expect, test } from "vitest";
import { startLocalRedis } from "../../../../../bench/addons/databases/redis/local.ts";
import { redisKind } from "../../../../../bench/addons/databases/redis/redis.ts";
import type { ServedStore, StoreUse } from "../../../../../bench/addons/databases/served-store.ts";
import type {
  LocalOptions,
  LocalServers,
} from "../../../../../bench/addons/databases/servers/local-servers.ts";
import { systemTimer } from "../../../../../bench/measure/time/timer.ts";
import { systemClock } from "../../../../../engines/storage/machine.ts";
import { hasProgram } from "../../../../skips/skips.ts";
import { isPortOpen, watchListener } from "../../../../support/free-port.ts";

// Tests the Redis servers that ringbench starts locally. `cut` partitions a server from the others,
// which requires the option `canCut`, and `recover` undoes kills, pauses and partitions. The option
// `keeps` preserves the data after closing. STORE_FOREIGN means that the directory contains data
// that does not belong to these servers.

const SYSTEM_TIME = { clock: systemClock, timer: systemTimer };
const KEY = new Uint8Array([1]);
const SOURCES = new URL("../../../../../", import.meta.url).href;

let parent = "";
let dir = "";
const cleanups: (() => Promise<void>)[] = [];

beforeEach(() => {
  parent = fs.mkdtempSync(path.join(os.tmpdir(), "ringbench-servers-"));
  dir = path.join(parent, "data");
});

afterEach(async () => {
  for (const close of cleanups.splice(0).reverse()) await close();
  fs.rmSync(parent, { recursive: true, force: true });
});

async function start(options: Partial<LocalOptions>): Promise<LocalServers> {
  const shape = { nodes: 1, replicas: 0, durability: "os", ...options } as const;
  const servers = await startLocalRedis(dir, shape, SYSTEM_TIME);
  cleanups.push(() => servers.close());
  return servers;
}

async function connect(address: string, overrides: Partial<StoreUse> = {}): Promise<ServedStore> {
  const use = { space: "case", read: "primary", write: "async", clients: 1, scans: false };
  const store = await redisKind.connect(new URL(address), { ...use, ...overrides });
  cleanups.push(() => store.close());
  return store;
}

const getPort = ({ address }: LocalServers) => Number(new URL(address).port);
const put = ({ clients }: ServedStore, value: number) => {
  return clients[0]!.put(KEY, new Uint8Array([value]));
};
const get = async ({ clients }: ServedStore) => (await clients[0]!.get(KEY)).values[0]?.[0];

describe.skipIf(!hasProgram(process.env, ["redis-server"]))(
  "local Redis servers (needs redis-server)",
  () => {
    test("replicas receive writes, and closing leaves no servers or files", async () => {
      const servers = await start({ replicas: 2, durability: "group" });
      expect(servers.names).toEqual(["redis-1", "redis-2", "redis-3"]);
      const store = await connect(servers.address, { read: "replica", write: "WAIT 2" });
      expect(store).toMatchObject({ copies: 3, durability: "group" });
      await put(store, 7);
      expect(await get(store)).toBe(7);
      const { gone: listenerClosed } = await watchListener(getPort(servers));
      await servers.close();
      await listenerClosed;
      expect(fs.readdirSync(parent)).toEqual([]);
    });

    test("a killed server restarts with its data", async () => {
      const servers = await start({ replicas: 1 });
      await put(await connect(servers.address), 7);
      await servers.kill("redis-1");
      await expect(connect(servers.address)).rejects.toMatchObject({ code: "STORE_UNREACHABLE" });
      await servers.restart("redis-1");
      expect(await get(await connect(servers.address))).toBe(7);
      await servers.restart("redis-1");
      await servers.recover();
      expect(await get(await connect(servers.address, { read: "replica" }))).toBe(7);
    });

    test("a paused server responds only after it resumes", async () => {
      const servers = await start({ replicas: 0 });
      const store = await connect(servers.address);
      await servers.pause("redis-1");
      const events: string[] = [];
      const read = get(store).then(() => events.push("response"));
      // A running server would respond long before these connections have been opened.
      for (let i = 0; i < 50; i++) await isPortOpen(getPort(servers));
      events.push("resume");
      await servers.resume("redis-1");
      await read;
      expect(events).toEqual(["resume", "response"]);
    });

    test("a partitioned replica falls behind, and catches up when reconnected", async () => {
      const servers = await start({ replicas: 1, canCut: true });
      const store = await connect(servers.address, { read: "replica" });
      await put(store, 1);
      await servers.recover();
      await servers.cut("redis-2");
      await put(store, 2);
      expect(await get(store)).toBe(1);
      await servers.heal("redis-2");
      await servers.recover();
      expect(await get(store)).toBe(2);
    });

    test("after a promotion, writes to the partitioned old primary are lost", async () => {
      const servers = await start({ replicas: 2, canCut: true });
      const before = await connect(servers.address);
      await servers.cut("redis-1");
      await servers.promote("redis-2");
      await put(before, 1);
      const after = await connect(servers.address);
      expect(await get(after)).toBeUndefined();
      await put(after, 2);
      await servers.kill("redis-3");
      await servers.recover();
      expect(await get(before)).toBe(2);
      expect(await connect(servers.address, { read: "replica" })).toMatchObject({ copies: 3 });
      await servers.kill("redis-1");
      await expect(servers.promote("redis-1")).rejects.toMatchObject({ code: "STORE_UNREACHABLE" });
    });

    test("no server, not even a paused one, outlives its killed parent process", async () => {
      const script = `
      import { startLocalRedis } from "${SOURCES}bench/addons/databases/redis/local.ts";
      import { systemTimer as timer } from "${SOURCES}bench/measure/time/timer.ts";
      import { systemClock as clock } from "${SOURCES}engines/storage/machine.ts";
      const shape = { nodes: 1, replicas: 1, durability: "os" };
      const servers = await startLocalRedis(process.argv[1], shape, { clock, timer });
      const ports = [new URL(servers.address).port];
      await servers.promote("redis-2");
      ports.push(new URL(servers.address).port);
      await servers.pause("redis-1");
      console.log(JSON.stringify(ports));`;
      const args = ["--input-type=module", "--eval", script, dir];
      const child = spawn(process.execPath, args, { stdio: ["ignore", "pipe", "inherit"] });
      const line = await new Promise((resolve) => child.stdout.once("data", resolve));
      const ports: string[] = JSON.parse(String(line));
      const servers = await Promise.all(ports.map((port) => watchListener(Number(port))));
      const exited = once(child, "exit");
      child.kill("SIGKILL");
      await exited;
      for (const { gone: listenerClosed } of servers) await listenerClosed;
      // The directory is no longer locked either.
      await start({ replicas: 1 });
    });

    test("kept data is served again after a restart, and is not deleted", async () => {
      const first = await start({ replicas: 0, keeps: true });
      await put(await connect(first.address), 7);
      await first.close();
      const second = await start({ replicas: 0 });
      expect(await get(await connect(second.address))).toBe(7);
      await expect(start({ replicas: 0 })).rejects.toMatchObject({ code: "ENGINE_LOCKED" });
      await second.close();
      expect(fs.readdirSync(dir)).toContain("redis-1");
      await expect(start({ replicas: 1 })).rejects.toMatchObject({
        code: "STORE_FOREIGN",
        message: expect.stringMatching(
          /contains the data of other servers \(redis-1\); start the same servers, or/,
        ),
      });
    });

    test("a directory with unrelated files is rejected and left unchanged", async () => {
      fs.writeFileSync(path.join(parent, "letter"), "dear");
      dir = parent;
      await expect(start({ replicas: 0 })).rejects.toMatchObject({ code: "STORE_FOREIGN" });
      expect(fs.readdirSync(parent)).toEqual(["letter"]);
    });
  },
);

test("a missing redis-server program gives a one-line error", async () => {
  const { PATH } = process.env;
  process.env.PATH = parent;
  try {
    await expect(start({ replicas: 0 })).rejects.toMatchObject({
      code: "STORE_PROGRAM",
      message: expect.stringMatching(/^redis-1 exited during startup: .*redis-server: not found$/),
    });
  } finally {
    process.env.PATH = PATH;
  }
  expect(fs.readdirSync(parent)).toEqual([]);
});
