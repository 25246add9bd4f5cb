// When a node trusts the index that it finds on disk at startup, and when it rebuilds the index.
// `doubt` marks a key as dirty: its index entry may not match its record. `release` saves the hash
// trees in the file TREES, and `claim` loads them and deletes that file.

import assert from "node:assert";
import { describe, expect, test } from "vitest";
import type { ClosedIndex } from "../../../../cluster/repair/index/folder.ts";
import { HashTree } from "../../../../cluster/repair/index/hash-trees.ts";
import { Partition } from "../../../../cluster/repair/index/key-index.ts";
import { EngineError } from "../../../../engines/errors.ts";
import { completeOptions } from "../../../../engines/options.ts";
import { loadEngine } from "../../../../engines/registry.ts";
import { MemoryDisk } from "../../../../engines/storage/memory-disk/memory-disk.ts";
import { fuzz } from "../../../support/fuzz.ts";
import { expectIndexMatchesData } from "../index-state.ts";
import { bytes, openIndexFolder, SmallNetwork } from "../small-network.ts";

test("an index that had a dirty key at shutdown is rebuilt", async () => {
  const network = new SmallNetwork({ seed: 8 });
  const disk = new MemoryDisk();
  let node = await network.open("a", disk);
  await network.waitUntilReady(node);
  await node.put("k1", "v");
  await node.put("k2", "v");
  const record = (await node.data.get(bytes("k2")))!;
  node.data.get = () => {
    throw new EngineError("ENGINE_IO", "the disk is not responding");
  };
  await node.data.put(bytes("k1"), record);
  node.index.doubt(bytes("k1"));
  await network.runUntil(node.stop());
  node = await network.open("a", disk);
  expect(node.index.isReady).toBe(false);
  await network.waitUntilReady(node);
  await expectIndexMatchesData(node, "after a shutdown with a dirty key");
});

test("a cleanly closed index is rebuilt if some or all of the data is missing", async () => {
  for (const removed of [3000, 1]) {
    const network = new SmallNetwork({ seed: 2 });
    const disk = new MemoryDisk();
    let node = await network.open("a", disk);
    await network.waitUntilReady(node);
    for (let i = 0; i < 100; i++) await node.put(`k${i}`, "v");
    await network.runUntil(node.stop());
    // Delete keys directly from the data engine, bypassing the index.
    const otherNode = await network.open("a", new MemoryDisk());
    const files = disk.mount();
    const options = completeOptions({ dir: "/data", fileSystem: files, durability: "os" });
    const data = await (await loadEngine("memory")).open(options);
    for (let i = 0; i < removed; i++) await data.delete(Buffer.from(`k${i}`));
    await data.close();
    disk.kill();
    await network.runUntil(otherNode.stop());
    node = await network.open("a", disk);
    expect(node.index.isReady).toBe(false);
    await network.waitUntilReady(node);
    await expectIndexMatchesData(node, "after keys were deleted externally");
  }
});

describe("the index folder", () => {
  test("returns the saved trees only once, and never returns corrupt trees", async () => {
    const network = new SmallNetwork({ seed: 2 });
    const disk = new MemoryDisk();
    const node = await network.open("a", disk);
    await network.waitUntilReady(node);
    for (let i = 0; i < 200; i++) await node.put(`k${i}`, "v");
    const keys = node.index.keys;
    await network.runUntil(node.stop());
    const files = disk.mount();
    const file = "/index/TREES";
    const intact = files.readFileSync(file).slice();
    const claim = (bytes: Uint8Array): number | undefined => {
      files.removeSync(file);
      const handle = files.openSync(file, "create");
      handle.writeSync(bytes, 0, bytes.length, 0);
      handle.closeSync();
      const trees = (openIndexFolder(files).claim() as ClosedIndex | undefined)?.trees;
      expect(files.existsSync(file)).toBe(false);
      return trees?.reduce((sum, tree) => sum + tree.keys, 0);
    };
    expect(claim(intact)).toBe(keys);
    expect(files.listSync("/index/data").length).toBeGreaterThan(1);
    for (let at = 0; at < intact.length; at++) {
      const damaged = intact.slice();
      damaged[at] = damaged[at]! ^ (1 << (at % 8));
      expect(claim(damaged), `byte ${at}`).toBeUndefined();
      expect(claim(intact.slice(0, at)), `truncated at ${at}`).toBeUndefined();
    }
    expect(files.listSync("/index/data").filter((name) => !name.startsWith("LOCK"))).toEqual([]);
    expect(openIndexFolder(files).claim()).toBeUndefined();
  });
});

test("a fuzzed TREES file is either rejected or decodes to the original trees", () => {
  const trees = [0, 2].map((level) =>
    HashTree.restore(new Partition(level, 2 ** 31), 40, new Float64Array(2 ** level).fill(2 ** 47)),
  );
  const disk = new MemoryDisk();
  const mount = disk.mount();
  mount.makeDirSync("/index");
  openIndexFolder(mount).release({ trees });
  fuzz({
    samples: [disk.files().get("/index/TREES")!],
    rejectionCodes: [],
    accepts(input) {
      const files = new MemoryDisk(new Map([["/index/TREES", input]])).mount();
      const found = (openIndexFolder(files).claim() as ClosedIndex | undefined)?.trees;
      if (found !== undefined) assert.deepStrictEqual(found.map(formatTree), trees.map(formatTree));
      return found !== undefined;
    },
  });
});

function formatTree(tree: HashTree): string {
  const leaves = Array.from({ length: 2 ** tree.level }, (_, leaf) => tree.leaf(leaf));
  return [tree.partition.after, tree.partition.to, tree.keys, ...leaves].join();
}
