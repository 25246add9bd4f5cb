import fs from "node:fs";
import os from "node:os";
import path from "node:path";
import { afterEach, beforeEach, describe, expect, test, vi } from "vitest";
import { startLocalEtcd } from "../../../../../bench/addons/databases/etcd/local.ts";
import type { ServedStore } from "../../../../../bench/addons/databases/served-store.ts";
import type {
  LocalOptions,
  LocalServers,
} from "../../../../../bench/addons/databases/servers/local-servers.ts";
import { parseStoreAddress } from "../../../../../bench/addons/databases/store-kinds.ts";
import { systemTimer } from "../../../../../bench/measure/time/timer.ts";
import { systemClock } from "../../../../../engines/storage/machine.ts";
import { hasProgram } from "../../../../skips/skips.ts";
import { pause } from "../../../../support/pause.ts";

// Tests the etcd members that ringbench starts locally. `cut` partitions a member from the others,
// which requires the option `canCut`, and `recover` undoes kills, pauses and partitions. `promote`
// makes a member the leader. The option `keeps` preserves the data after closing.

const KEY = btoa("key");

let parent = "";
const cleanups: (() => Promise<void>)[] = [];

beforeEach(() => {
  parent = fs.mkdtempSync(path.join(os.tmpdir(), "ringbench-etcd-"));
});

afterEach(async () => {
  for (const close of cleanups.splice(0)) await close();
  fs.rmSync(parent, { recursive: true, force: true });
});

async function start(options: Partial<LocalOptions>): Promise<LocalServers> {
  const systemTime = { clock: systemClock, timer: systemTimer };
  const dir = path.join(parent, "data");
  const shape = { nodes: 3, replicas: 0, durability: "group", ...options } as const;
  const servers = await startLocalEtcd(dir, shape, systemTime);
  cleanups.push(() => servers.close());
  return servers;
}

async function connect(address: string, read: string): Promise<ServedStore> {
  const { kind, url } = await parseStoreAddress(address);
  const use = { space: "case", read, write: "quorum", clients: 3, scans: false };
  const store = await kind.connect(url, use);
  cleanups.unshift(() => store.close());
  return store;
}

/** Retries, because other tests may hold the ports for a while. */
async function startWhenPortsAreFree(): Promise<LocalServers> {
  for (;;) {
    try {
      return await start({});
    } catch (error) {
      if (!/some are in use/.test(String(error))) throw error;
      await pause();
    }
  }
}

/** Calls the JSON API, which every member serves, on the first member in the address. */
async function callKv(address: string, call: string, request: object) {
  const url = `${address.replace("etcd:", "http:").split(",")[0]}/v3/kv/${call}`;
  const response = await fetch(url, { method: "POST", body: JSON.stringify(request) });
  expect(response.status).toBe(200);
  return (await response.json()) as { readonly kvs?: readonly { readonly value: string }[] };
}

const put = (address: string, value: string) => {
  return callKv(address, "put", { key: KEY, value: btoa(value) });
};
const get = async (address: string, serializable = false) => {
  const { kvs = [] } = await callKv(address, "range", { key: KEY, serializable });
  return kvs.map(({ value }) => atob(value)).join();
};

describe.skipIf(!hasProgram(process.env, ["etcd"]))("local etcd servers (needs etcd)", () => {
  test("two of three members keep serving, but a single member cannot lead", async () => {
    const servers = await start({});
    expect(servers.names).toEqual(["etcd-1", "etcd-2", "etcd-3"]);
    const first = servers.address;
    await put(first, "before");
    await servers.kill("etcd-1");
    await servers.promote("etcd-2");
    expect(servers.address).not.toBe(first);
    expect(await get(servers.address)).toBe("before");
    await put(servers.address, "after");
    await servers.pause("etcd-3");
    await expect(servers.promote("etcd-2")).rejects.toMatchObject({ code: "STORE_UNREACHABLE" });
    await servers.recover();
    expect(await get(first, true)).toBe("after");
    await servers.close();
    expect(fs.readdirSync(parent)).toEqual([]);
  });

  test("a partitioned member falls behind, and catches up when reconnected", async () => {
    const servers = await start({ canCut: true });
    const first = servers.address;
    await put(first, "before");
    await servers.cut("etcd-1");
    await servers.promote("etcd-3");
    await put(servers.address, "after");
    expect(await get(first, true)).toBe("before");
    await servers.recover();
    expect(await get(first, true)).toBe("after");
  });

  test("a partitioned member returns stale values only to serializable reads", async () => {
    const servers = await start({ canCut: true });
    const serializable = await connect(servers.address, "serializable");
    const linearizable = await connect(servers.address, "linearizable");
    const write = (value: number) =>
      serializable.clients[0]!.put(Buffer.from("k"), Buffer.from([value]));
    const read = async ({ clients }: ServedStore, member: number) => {
      return (await clients[member]!.get(Buffer.from("k"))).values[0]?.[0];
    };
    await write(1);
    await servers.recover();
    await servers.cut("etcd-3");
    await write(2);
    expect([
      await read(serializable, 0),
      await read(serializable, 1),
      await read(serializable, 2),
    ]).toEqual([2, 2, 1]);
    // etcd times out after seven seconds, which a busy machine may exceed.
    const late = read(linearizable, 2).catch(({ code }) => code);
    await servers.heal("etcd-3");
    expect([2, "STORE_TIMEOUT"]).toContain(await late);
  });

  test("clients of a killed member fail over to another member", async () => {
    const servers = await start({});
    const store = await connect(servers.address, "linearizable");
    await store.clients[0]!.put(Buffer.from("k"), Buffer.from("v"));
    await servers.kill("etcd-1");
    // Requests in flight are lost, and the remaining members need a moment to elect a leader.
    const found = await vi.waitFor(() => store.clients[0]!.get(Buffer.from("k")), {
      timeout: 600_000,
    });
    expect(found.values).toEqual([Buffer.from("v")]);
  });

  test("kept data is served again after a restart, on the same ports", async () => {
    const first = await start({ keeps: true, canCut: true });
    await put(first.address, "kept");
    await first.close();
    const second = await startWhenPortsAreFree();
    expect(second.address).toBe(first.address);
    expect(await get(second.address)).toBe("kept");
  });
});
