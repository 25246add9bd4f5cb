// Named checks of anti-entropy. For each check, planted.test.ts has a planted bug that fails it. An
// exchange repairs two replicas in both directions, and a pull only copies from the peer.

import { expect } from "vitest";
import { MemoryDisk } from "../../../engines/storage/memory-disk/memory-disk.ts";
import { Random } from "../../../workloads/random.ts";
import { expectIndexMatchesData } from "./index-state.ts";
import { bytes, type EntropyNode, exchangeAll, SmallNetwork } from "./small-network.ts";

type Check = (seed: number, planted?: string) => Promise<void>;

async function openTwoNodes(seed: number, planted: string | undefined, options: object = {}) {
  const plantedOption = planted === undefined ? {} : { planted };
  const network = new SmallNetwork({ seed, ...plantedOption, ...options });
  const a = await network.open("a");
  const b = await network.open("b");
  await network.waitUntilReady(a);
  await network.waitUntilReady(b);
  return { network, a, b };
}

async function copy(from: EntropyNode, to: EntropyNode, key: string): Promise<void> {
  await to.merge(bytes(key), (await from.read(bytes(key)))!);
}

/** Runs `count` concurrent writes and deletes on random keys, drawn from `keys` different keys. */
async function writeConcurrently(node: EntropyNode, random: Random, count: number, keys: number) {
  const writes = Array.from({ length: count }, () => {
    const key = `k${random.nextBelow(keys)}`;
    const kind = random.nextBelow(8);
    return kind === 0 ? node.put(key) : node.put(key, `v${random.nextBelow(1000)}`);
  });
  await node.network.runUntil(Promise.allSettled(writes));
}

export const CHECKS: Readonly<Record<string, Check>> = {
  "the index matches the data": async (seed, planted) => {
    const { network, a } = await openTwoNodes(seed, planted, { durability: "group" });
    const random = new Random(seed);
    for (let round = 0; round < 8; round++) {
      if (round % 3 === 2) a.disk.capacityBytes = 0;
      await writeConcurrently(a, random, 60, 60);
      a.disk.capacityBytes = Number.POSITIVE_INFINITY;
      await network.waitUntilReady(a);
      await expectIndexMatchesData(a, `seed ${seed}, round ${round}`);
    }
  },

  "trees grow correctly during writes": async (seed, planted) => {
    const { network, a } = await openTwoNodes(seed, planted, { tokens: [0] });
    const random = new Random(seed);
    for (let round = 0; round < 30; round++) await writeConcurrently(a, random, 40, 3000);
    await network.waitUntilReady(a);
    await network.runUntil(network.sleep(1000));
    expect(a.index.treeOf(network.partitions[0]!)!.level).toBeGreaterThan(4);
    await expectIndexMatchesData(a, `seed ${seed}`);
  },

  "an index is built correctly during writes": async (seed, planted) => {
    const plantedOption = planted === undefined ? {} : { planted };
    const network = new SmallNetwork({ seed, ...plantedOption });
    const disk = new MemoryDisk();
    const before = await network.open("a", disk);
    for (let i = 0; i < 3000; i++) await before.put(`k${i}`, "v");
    disk.kill();
    const node = await network.open("a", disk);
    const random = new Random(seed);
    while (!node.index.isReady) await writeConcurrently(node, random, 40, 3000);
    await network.waitUntilReady(node);
    await expectIndexMatchesData(node, `seed ${seed}`);
  },

  "replicas converge": async (seed, planted) => {
    const { network, a, b } = await openTwoNodes(seed, planted, { tokens: [0] });
    const random = new Random(seed);
    for (let i = 0; i < 300; i++) {
      await a.put(`k${i}`, `v${i}`);
      if (random.nextBelow(4) > 0) await copy(a, b, `k${i}`);
    }
    // Deletes that only one replica has, and keys that exist only as tombstones.
    for (let i = 0; i < 300; i += 7) await b.put(`k${i}`);
    for (let i = 0; i < 20; i++) await a.put(`deleted${i}`);
    for (let round = 0; round < 2; round++) await exchangeAll(network, a, "b");
    expect(await a.readContents()).toEqual(await b.readContents());
  },

  "a second round transfers nothing": async (seed, planted) => {
    const { network, a, b } = await openTwoNodes(seed, planted);
    for (let i = 0; i < 200; i++) await (i % 2 === 0 ? a : b).put(`k${i}`, "v");
    await exchangeAll(network, a, "b");
    await network.runUntil(network.sleep(5000));
    const merges = a.merges + b.merges;
    const events = await exchangeAll(network, b, "a");
    expect(events.map(({ end }) => end)).toEqual(events.map(() => "equal"));
    expect(a.merges + b.merges).toBe(merges);
  },

  "in-flight writes are not repaired": async (seed, planted) => {
    const { network, a, b } = await openTwoNodes(seed, planted);
    for (let i = 0; i < 100; i++) {
      await a.put(`k${i}`, "v");
      network.scheduler.schedule(1_000_000, () => network.watch(copy(a, b, `k${i}`)));
    }
    await exchangeAll(network, a, "b");
    await network.runUntil(network.sleep(5000));
    expect(b.merges).toBe(100);
  },

  "trees of different depth list only the leaves that differ": async (seed, planted) => {
    const { network, a, b } = await openTwoNodes(seed, planted, { tokens: [0] });
    for (let i = 0; i < 200; i++) {
      await a.put(`k${i}`, "v");
      await copy(a, b, `k${i}`);
    }
    for (let i = 0; i < 600; i++) await a.put(`gone${i}`, "v");
    await network.runUntil(network.sleep(1000));
    for (let i = 0; i < 600; i++) await a.remove(`gone${i}`);
    await network.waitUntilReady(a);
    await a.put("k7", "w");
    const levels = [a, b].map((node) => node.index.treeOf(network.partitions[0]!)!.level);
    expect(levels[0]).toBeGreaterThan(levels[1]!);
    const [event] = await exchangeAll(network, a, "b");
    expect(event!.keysCompared).toBeLessThan(50);
    expect(await a.readContents()).toEqual(await b.readContents());
  },

  "a pull copies every key": async (seed, planted) => {
    const { network, a, b } = await openTwoNodes(seed, planted, { tokens: [0] });
    for (let i = 0; i < 700; i++) await b.put(`k${i}`, i % 9 === 0 ? undefined : "v");
    await network.waitUntilReady(b);
    await network.runUntil(a.entropy.compare("pull", "b", network.partitions[0]!));
    expect(await a.readContents()).toEqual(await b.readContents());
  },
};
