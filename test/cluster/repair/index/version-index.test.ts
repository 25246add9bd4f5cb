// The version index holds a hash of each key's versions for anti-entropy. The index and its hash
// trees must match the data engine after random histories of writes, merges, removals, tree growth,
// failed commits, clean stops and crashes.

import { describe, expect, test } from "vitest";
import { splitIntoPartitions } from "../../../../cluster/repair/index/key-index.ts";
import type { Durability } from "../../../../engines/engine.ts";
import { EngineError } from "../../../../engines/errors.ts";
import { MemoryDisk } from "../../../../engines/storage/memory-disk/memory-disk.ts";
import { Random } from "../../../../workloads/random.ts";
import { expectIndexMatchesData } from "../index-state.ts";
import { bytes, type EntropyNode, SmallNetwork } from "../small-network.ts";

const ENGINES = ["memory", "lsm", "hashlog"];

/** Runs concurrent random writes, deletes and removals, and returns how many of them failed. */
async function writeRandomly(node: EntropyNode, random: Random, count: number): Promise<number> {
  const writes = Array.from({ length: count }, () => {
    const key = `k${random.nextBelow(400)}`;
    const kind = random.nextBelow(8);
    if (kind === 0) return node.remove(key);
    return kind === 1 ? node.put(key) : node.put(key, `v${random.nextBelow(1000)}`);
  });
  const results = await node.network.runUntil(Promise.allSettled(writes));
  return results.filter(({ status }) => status === "rejected").length;
}

async function openReadyNode(
  seed: number,
  engine: string,
  options: { durability?: Durability; planted?: string } = {},
): Promise<EntropyNode> {
  const network = new SmallNetwork({ seed, engine, ...options });
  const node = await network.open("a");
  await network.waitUntilReady(node);
  return node;
}

describe.each(ENGINES)("the version index on the %s engine", (engine) => {
  test("matches the data after random histories", async () => {
    for (let seed = 1; seed <= 4; seed++) {
      const node = await openReadyNode(seed, engine);
      const random = new Random(seed);
      for (let round = 0; round < 6; round++) {
        await writeRandomly(node, random, 150);
        await node.network.waitUntilReady(node);
        await expectIndexMatchesData(node, `${engine}, seed ${seed}, round ${round}`);
      }
      // With 400 keys in 4 partitions the trees have grown; removing the keys shrinks them.
      for (let i = 0; i < 400; i++) await node.remove(`k${i}`);
      await node.network.waitUntilReady(node);
      await expectIndexMatchesData(node, `${engine}, seed ${seed}, at the end`);
      expect(node.index.keys).toBe(0);
      for (const partition of node.index.partitions)
        expect(node.index.treeOf(partition)!.level).toBe(0);
    }
  });

  test("stays correct when writes fail after they became visible", async () => {
    let failed = 0;
    for (let seed = 1; seed <= 4; seed++) {
      const node = await openReadyNode(seed, engine, { durability: "group" });
      const random = new Random(seed);
      for (let round = 0; round < 8; round++) {
        // While the disk is full, commits fail and their visible writes are rolled back. Some
        // commits still fit into the log.
        const isFull = round % 2 === 1;
        if (isFull) node.disk.capacityBytes = 0;
        failed += await writeRandomly(node, random, isFull ? 200 : 40);
        node.disk.capacityBytes = Number.POSITIVE_INFINITY;
        await node.network.waitUntilReady(node);
        await expectIndexMatchesData(node, `${engine}, seed ${seed}, round ${round}`);
      }
    }
    expect(failed).toBeGreaterThan(100);
  });

  test("is reused after a clean stop or a kill, and rebuilt after a power loss", async () => {
    const network = new SmallNetwork({ seed: 5, engine, durability: "group" });
    const disk = new MemoryDisk();
    let node = await network.open("a", disk);
    await network.waitUntilReady(node);
    await writeRandomly(node, new Random(5), 300);
    await network.runUntil(node.stop());
    node = await network.open("a", disk);
    expect(node.index.isReady).toBe(true);
    await expectIndexMatchesData(node, "after a clean stop");
    await writeRandomly(node, new Random(6), 100);
    disk.kill();
    node = await network.open("a", disk);
    expect(node.index.isReady).toBe(true);
    await writeRandomly(node, new Random(7), 100);
    await network.waitUntilReady(node);
    await expectIndexMatchesData(node, "after a kill");
    disk.losePower(new Random(8));
    node = await network.open("a", disk);
    expect(node.index.isReady).toBe(false);
    await network.waitUntilReady(node);
    await expectIndexMatchesData(node, "after a power loss");
  });

  test("is built from existing data during concurrent writes", async () => {
    const network = new SmallNetwork({ seed: 9, engine });
    const disk = new MemoryDisk();
    let node = await network.open("a", disk);
    for (let i = 0; i < 2500; i++) await node.put(`old${i}`, "v");
    for (let i = 0; i < 400; i++) await node.put(`k${i}`, "v");
    disk.kill();
    node = await network.open("a", disk);
    const random = new Random(9);
    let rounds = 0;
    for (; !node.index.isReady && rounds < 500; rounds++) await writeRandomly(node, random, 20);
    expect(rounds).toBeGreaterThan(3);
    await network.waitUntilReady(node);
    await expectIndexMatchesData(node, "built during writes");
  });

  test("builds trees for new partitions, and keeps those of unchanged ones", async () => {
    const node = await openReadyNode(3, engine);
    await writeRandomly(node, new Random(3), 300);
    await node.network.waitUntilReady(node);
    const kept = node.index.partitions[3]!;
    const tree = node.index.treeOf(kept);
    const tokens = [1000, 2 ** 29, 2 ** 30, 2 ** 31, 3 * 2 ** 30, 2 ** 32 - 5];
    node.index.setPartitions(splitIntoPartitions({ tokens: Uint32Array.from(tokens) }));
    expect(node.index.treeOf(kept)).toBe(tree);
    await writeRandomly(node, new Random(4), 100);
    await node.network.waitUntilReady(node);
    await expectIndexMatchesData(node, "after the partitions changed");
  });
});

test("an index whose engine fails is rebuilt once the engine works again", async () => {
  const node = await openReadyNode(4, "memory");
  // Write so few keys that no tree grows, because growth would also rebuild the tree.
  await writeRandomly(node, new Random(4), 25);
  const put = node.indexEngine.put.bind(node.indexEngine);
  node.indexEngine.put = () => {
    throw new EngineError("ENGINE_NO_SPACE", "the disk is full");
  };
  await writeRandomly(node, new Random(5), 25);
  expect(node.index.isReady).toBe(false);
  node.indexEngine.put = put;
  await node.network.waitUntilReady(node);
  await expectIndexMatchesData(node, "after a failure of its engine");
});

test("an index on an engine with delayed writes still matches the data", async () => {
  for (let seed = 1; seed <= 4; seed++) {
    const network = new SmallNetwork({ seed, isIndexDelayed: true, durability: "group" });
    const disk = new MemoryDisk();
    let node = await network.open("a", disk);
    await network.waitUntilReady(node);
    const random = new Random(seed);
    for (let round = 0; round < 10; round++) {
      if (round % 4 === 3) disk.capacityBytes = 0;
      const writes = writeRandomly(node, random, 80);
      await network.runUntil(network.sleep(random.nextBelow(30)));
      await writes;
      disk.capacityBytes = Number.POSITIVE_INFINITY;
    }
    // The engine of the index may also have failed, in which case the index is rebuilt.
    await network.waitUntilReady(node);
    await network.runUntil(network.sleep(1000));
    await network.waitUntilReady(node);
    await expectIndexMatchesData(node, `seed ${seed}`);
    const stopped = network.runUntil(node.stop());
    await stopped;
    node = await network.open("a", disk);
    await network.waitUntilReady(node);
    await expectIndexMatchesData(node, `seed ${seed}, after a stop`);
  }
});

test("if partitions change while trees are built, the final trees are correct", async () => {
  for (let seed = 1; seed <= 3; seed++) {
    const node = await openReadyNode(seed, "memory");
    for (let i = 0; i < 2000; i++) await node.put(`many${i}`, "v");
    const random = new Random(seed);
    for (let plan = 0; plan < 6; plan++) {
      const tokens = Array.from({ length: 1 + random.nextBelow(5) }, () =>
        random.nextBelow(2 ** 32),
      );
      node.index.setPartitions(splitIntoPartitions({ tokens: Uint32Array.from(tokens) }));
      await node.network.runUntil(node.network.sleep(random.nextBelow(3)));
      await writeRandomly(node, random, 20);
    }
    await node.network.waitUntilReady(node);
    await expectIndexMatchesData(node, `seed ${seed}`);
  }
});

describe("a write that races with the report of a failed write", () => {
  test("updates the trees from the index entry, not from the record it replaced", async () => {
    const node = await openReadyNode(6, "memory");
    const [first, second] = await createTwoRecords(node);
    const key = bytes("k");
    let fail = (): void => {};
    const failing = new Promise<void>((_, reject) => {
      fail = () => reject(new EngineError("ENGINE_NO_SPACE", "the disk is full"));
    });
    // `stored` notifies the index of a write: the key, the old and new record, and the pending
    // commit.
    node.index.storing(key, undefined, first);
    node.index.stored(failing);
    // The engine has rolled back the first write, so the next write finds no record. The index has
    // not been notified of the failure yet.
    await node.data.put(key, second);
    node.index.storing(key, undefined, second);
    node.index.stored(undefined);
    fail();
    await node.network.runUntil(node.network.sleep(10));
    await node.network.waitUntilReady(node);
    await expectIndexMatchesData(node, "after the failure was reported");
  });

  test("is noticed by a concurrent lookup of the dirty key", async () => {
    const node = await openReadyNode(7, "memory");
    const [first, second] = await createTwoRecords(node);
    const key = bytes("k");
    await node.data.put(key, first);
    node.index.storing(key, undefined, first);
    node.index.stored(undefined);
    const get = node.data.get.bind(node.data);
    node.data.get = async (requestedKey) => {
      const found = await get(requestedKey);
      await node.network.sleep(100);
      return found;
    };
    // Marks the key as dirty, so that the index reads its record again.
    node.index.doubt(key);
    await node.network.runUntil(node.network.sleep(50));
    await node.data.put(key, second);
    node.index.storing(key, first, second);
    node.index.stored(undefined);
    expect(node.index.isReady).toBe(false);
    await node.network.runUntil(node.network.sleep(500));
    node.data.get = get;
    await expectIndexMatchesData(node, "after the dirty key was corrected");
  });
});

/** Returns the records of two successive writes to one key. */
async function createTwoRecords(node: EntropyNode): Promise<[Uint8Array, Uint8Array]> {
  const created: Uint8Array[] = [];
  for (const value of ["one", "two"]) {
    await node.put("other", value);
    created.push((await node.data.get(bytes("other")))!);
  }
  return [created[0]!, created[1]!];
}
