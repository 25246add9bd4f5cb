// The index on engines that lack snapshots, or that show a write only when it is committed.

import { expect, test } from "vitest";
import { ByteBudget } from "../../../cluster/repair/pacing.ts";
import { Scrub } from "../../../cluster/repair/scrub.ts";
import type { Engine } from "../../../engines/engine.ts";
import { expectIndexMatchesData } from "./index-state.ts";
import { bytes, type EntropyNode, SmallNetwork } from "./small-network.ts";

/** Writes a key, which the data engine shows only 100 ms after the index has learnt of it. */
async function beginHiddenWrite({ data, network }: EntropyNode, key: string): Promise<void> {
  const put = data.put.bind(data);
  const begun = Promise.withResolvers<void>();
  Object.defineProperty(data, "showsWrites", { value: false });
  data.put = (...record) => {
    begun.resolve();
    return network.sleep(100).then(() => put(...record));
  };
  network.watch(network.nodes.get("a")!.put(key, "new"));
  await begun.promise;
}

async function openNode(
  keys: number,
  network = new SmallNetwork({ seed: 1 }),
): Promise<EntropyNode> {
  const node = await network.open("a");
  for (let i = 0; i < keys; i++) await node.put(`k${i}`, "old");
  await network.waitUntilReady(node);
  return node;
}

async function expectSettledIndex(node: EntropyNode): Promise<void> {
  await node.network.runUntil(node.network.sleep(1000));
  await node.network.waitUntilReady(node);
  await expectIndexMatchesData(node, "at the end");
}

test("a build of the index includes a write that was not yet visible", async () => {
  const { network, disk } = await openNode(2500);
  disk.kill();
  const node = await network.open("a", disk);
  await beginHiddenWrite(node, "k999");
  await expectSettledIndex(node);
});

test("a dirty key is not corrected to the record that a pending write replaces", async () => {
  const node = await openNode(5);
  await beginHiddenWrite(node, "k1");
  node.index.doubt(bytes("k1"));
  await expectSettledIndex(node);
});

test("the scrub does not take a pending write for damage", async () => {
  const node = await openNode(5);
  await beginHiddenWrite(node, "k1");
  const { runtime, data, index, network } = node;
  const budget = new ByteBudget(runtime, { bytesPerSecond: 1e9 });
  const scrub = new Scrub({ runtime, data, index, budget, check: () => {}, onFinding: () => {} });
  expect(await network.runUntil(scrub.round())).toMatchObject({ records: 5, findings: 0 });
});

test("trees that grow during writes are exact without snapshots or isolated scans", async () => {
  const wrapEngine = (engine: Engine, store: string): Engine => {
    if (store === "data") return engine;
    const scan = engine.scan.bind(engine);
    engine.scan = (options) => {
      const late = network.sleep(5).then(() => scan(options));
      return { next: async () => (await late).next(), close: async () => (await late).close() };
    };
    engine.snapshot = () => expect.unreachable();
    const value = { ...engine.supports, snapshot: false, scanIsolation: false };
    return Object.defineProperty(engine, "supports", { value });
  };
  const network = new SmallNetwork({ seed: 1, wrapEngine, isIndexDelayed: true });
  const node = await openNode(0, network);
  const [partition] = node.index.partitions;
  for (let i = 0; i < 1500; i++) {
    await node.put(`k${i % 2 === 0 ? i : i % 7}`, "v");
    if (i % 15 === 0) network.watch(node.index.list(partition!, [partition!.all]));
    await network.runUntil(network.sleep(2));
  }
  // The tree has grown although there was no moment without a pending put.
  expect(node.index.treeOf(partition!)!.level).toBeGreaterThan(1);
  await expectSettledIndex(node);
});
