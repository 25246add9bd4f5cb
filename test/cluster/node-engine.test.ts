// How a node adapts to the durability levels and the limits of its engine.

import fs from "node:fs";
import os from "node:os";
import path from "node:path";
import { expect, onTestFinished, test, vi } from "vitest";
import { connectCluster } from "../../bench/stores/cluster/connect-cluster.ts";
import { openNodeEngine } from "../../cluster/node-engine.ts";
import { WatchedEngine } from "../../cluster/repair/store-keeper.ts";
import type { Durability } from "../../engines/engine.ts";
import { completeOptions } from "../../engines/options.ts";
import { loadEngine } from "../../engines/registry.ts";
import { MemoryDisk } from "../../engines/storage/memory-disk/memory-disk.ts";
import { bytes, runInCluster } from "./replication/small-cluster.ts";
import { startSingleNode } from "./server/single-node.ts";

async function openWithLevels(levels: readonly Durability[], durability: Durability) {
  const memory = await loadEngine("memory");
  const open = vi.fn(memory.open);
  const module = { ...memory, open, supports: { ...memory.supports, durability: levels } };
  const options = completeOptions({ dir: "/a", fileSystem: new MemoryDisk().mount(), durability });
  const engine = await openNodeEngine(module, options);
  onTestFinished(() => engine.close());
  return { engine, options: open.mock.calls[0]![0] };
}

test("the next stronger level replaces a missing one, and only an index is scratch", async () => {
  const index = await openWithLevels(["sync", "os"], "memory");
  expect(index.options).toMatchObject({ durability: "os", scratch: true });
  const votes = await openWithLevels(["sync", "os"], "group");
  expect(votes.options).toMatchObject({ durability: "sync", scratch: false });
});

test("without a level that syncs, a vote is flushed before it is acknowledged", async () => {
  const { engine } = await openWithLevels(["os"], "group");
  const before = engine.stats().syncs!;
  await engine.put(bytes("k"), bytes("v"));
  expect(engine.stats().syncs).toBeGreaterThan(before);
});

test("a replica refuses and reports a key that is too long for its engine", async () => {
  const { engine } = await openWithLevels(["os"], "os");
  const codes: string[] = [];
  const watched = new WatchedEngine(engine, ({ code }) => codes.push(code));
  await watched.put(new Uint8Array(65_535), bytes("v"));
  expect(() => watched.put(new Uint8Array(65_536), bytes("v"))).toThrow(/65,?536/);
  expect(codes).toEqual(["ENGINE_LIMIT"]);
});

test("a scan continues after a page that ends at a key of the maximum length", async () => {
  await runInCluster({ nodes: { dc1: 3 }, keyspace: { keyBytesMax: 2 } }, async (cluster) => {
    const keys = [[1, 1], [1, 2], [1, 255], [2], [255, 255]];
    const client = cluster.client();
    for (const key of keys) await client.put("data", Uint8Array.from(key), bytes("v"));
    const found: number[][] = [];
    for await (const { entries } of client.scan("data", { pageKeys: 1 })) {
      found.push(...entries.map(({ key }) => [...key]));
    }
    expect(found).toEqual(keys);
    client.close();
  });
});

test("a value is accepted if it fits into the engine together with its version", async () => {
  await runInCluster({ nodes: { dc1: 3 }, maxValueBytes: 1000 }, async (cluster) => {
    const client = cluster.client();
    const put = (length: number) => client.put("data", bytes(`${length}`), new Uint8Array(length));
    await expect(put(1001)).rejects.toMatchObject({ code: "CLUSTER_LIMIT" });
    await expect(put(1000)).rejects.toMatchObject({ code: "CLUSTER_QUORUM" });
    await put(900);
    expect((await client.get("data", bytes("900"))).values).toEqual([new Uint8Array(900)]);
    client.close();
  });
});

function createTempDir(): string {
  const dir = fs.mkdtempSync(path.join(os.tmpdir(), "ringbench-node-"));
  onTestFinished(() => fs.rmSync(dir, { recursive: true }));
  return dir;
}

test("a node refuses an engine without persistence before it writes anything", async () => {
  const dir = createTempDir();
  await expect(startSingleNode(dir, { engine: "null" })).rejects.toThrow("require persistence");
  expect(fs.readdirSync(dir)).toEqual([]);
});

test("a scan returns intact records from an engine that reuses its Buffers", async () => {
  const node = await startSingleNode(createTempDir(), {
    engine: "./test/support/minimal-engine.ts",
  });
  onTestFinished(() => node.stop());
  const connection = await connectCluster(node.address, { timeoutMs: 30_000 });
  onTestFinished(() => connection.close());
  for (const key of "abc") await connection.client.put("data", bytes(key), bytes(key));
  await vi.waitUntil(() => node.node.stats().lacking.length === 0, { timeout: 300_000 });
  const { entries } = await connection.client.scanPage("data", {});
  expect(entries.map(({ key, values }) => Buffer.concat([key, ...values]).toString())).toEqual([
    "aa",
    "bb",
    "cc",
  ]);
});
