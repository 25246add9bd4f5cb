// Two nodes compare a partition and repair the differences: in both directions (an exchange), or
// only by copying from the peer (a pull). A report's `end` is the outcome: "partly" means that some
// differences remain, and "other-plan" that the nodes have different rings or replication rules.

import { describe, expect, test } from "vitest";
import { splitIntoPartitions } from "../../../cluster/repair/index/key-index.ts";
import { findDifferingOffsets } from "../../../cluster/repair/index/version-index.ts";
import {
  decodeRepairMessage,
  encodeRepairMessage,
} from "../../../cluster/repair/repair-messages.ts";
import { positionOf } from "../../../cluster/ring/position.ts";
import { EngineError } from "../../../engines/errors.ts";
import { Random } from "../../../workloads/random.ts";
import { createCollidingKey } from "./colliding-key.ts";
import { expectIndexMatchesData } from "./index-state.ts";
import {
  bytes,
  type EntropyNode,
  exchangeAll,
  type NetworkOptions,
  SmallNetwork,
} from "./small-network.ts";

const ENGINES = ["memory", "lsm", "hashlog"];

async function openTwoNodes(
  options: NetworkOptions,
): Promise<[SmallNetwork, EntropyNode, EntropyNode]> {
  const network = new SmallNetwork(options);
  const a = await network.open("a");
  const b = await network.open("b");
  await network.waitUntilReady(a);
  await network.waitUntilReady(b);
  return [network, a, b];
}

/** Opens two nodes that keep all keys in one partition. */
function openTwoNodesWithOnePartition(options: NetworkOptions): ReturnType<typeof openTwoNodes> {
  return openTwoNodes({ tokens: [0], ...options });
}

/** Writes and deletes at either node. A quarter of the writes do not reach the other node. */
async function writeDivergently(a: EntropyNode, b: EntropyNode, random: Random, count: number) {
  for (let i = 0; i < count; i++) {
    const key = `k${random.nextBelow(count)}`;
    const [at, other] = random.nextBelow(2) === 0 ? [a, b] : [b, a];
    await at.put(key, random.nextBelow(6) === 0 ? undefined : `v${i}`);
    const set = await at.read(bytes(key));
    if (random.nextBelow(4) > 0) await other.merge(bytes(key), set!);
  }
}

describe.each(ENGINES)("two replicas on the %s engine", (engine) => {
  test("converge over an unreliable network, and then transfer nothing more", async () => {
    for (let seed = 1; seed <= 3; seed++) {
      const networkFaults = { loss: 0.2, duplication: 0.2, delayMaxMs: 1500 };
      const policy = (["dvv", "vector-clock", "lww"] as const)[seed % 3]!;
      const [network, a, b] = await openTwoNodes({ seed, engine, policy, ...networkFaults });
      await writeDivergently(a, b, new Random(seed), 300);
      await network.waitUntilReady(a);
      await network.waitUntilReady(b);
      let rounds = 0;
      while (
        JSON.stringify([...(await a.readContents())]) !==
        JSON.stringify([...(await b.readContents())])
      ) {
        await exchangeAll(network, rounds % 2 === 0 ? a : b, rounds % 2 === 0 ? "b" : "a");
        expect(++rounds, `seed ${seed}`).toBeLessThan(8);
      }
      expect(rounds).toBeGreaterThan(0);
      await expectIndexMatchesData(a, `seed ${seed}, a`);
      await expectIndexMatchesData(b, `seed ${seed}, b`);
      // Duplicated messages may still be in flight.
      await network.runUntil(network.sleep(5000));
      const merges = a.merges + b.merges;
      for (const event of await exchangeAll(network, a, "b")) {
        expect(["equal", "timeout"], `seed ${seed}`).toContain(event.end);
        expect(event.keysCompared + event.keysFetched + event.keysPushed).toBe(0);
      }
      expect(a.merges + b.merges, `seed ${seed}: a second round transfers 0 keys`).toBe(merges);
    }
  });
});

describe("an exchange", () => {
  test("does not repair writes that are still in flight", async () => {
    const [network, a, b] = await openTwoNodes({ seed: 3 });
    for (let i = 0; i < 400; i++) {
      await a.put(`k${i}`, "v");
      const set = await a.read(bytes(`k${i}`));
      // The other replica receives the write one second later.
      network.scheduler.schedule(1_000_000, () => network.watch(b.merge(bytes(`k${i}`), set!)));
    }
    const events = await exchangeAll(network, a, "b");
    expect(b.merges).toBe(400);
    expect(events.reduce((sum, { keysDiffering }) => sum + keysDiffering, 0)).toBe(0);
    expect(events[0]!.keysCompared + events[0]!.treeBytes).toBeGreaterThan(300);
  });

  test("of trees of different depth lists only the leaves that differ", async () => {
    const [network, a, b] = await openTwoNodes({ seed: 4, tokens: [0] });
    for (let i = 0; i < 2000; i++) {
      await a.put(`k${i}`, "v");
      await b.merge(bytes(`k${i}`), (await a.read(bytes(`k${i}`)))!);
    }
    // Deepen a's tree by adding and removing keys, so that the same keys give two depths.
    for (let i = 0; i < 2500; i++) await a.put(`gone${i}`, "v");
    await network.waitUntilReady(a);
    await network.runUntil(network.sleep(1000));
    for (let i = 0; i < 2500; i++) await a.remove(`gone${i}`);
    await network.waitUntilReady(a);
    const [partition] = network.partitions;
    const levels = [a, b].map((node) => node.index.treeOf(partition!)!.level);
    expect(levels[0]).not.toBe(levels[1]);
    await a.put("k7", "w");
    await b.put("k9", "w");
    for (const [from, to] of [[a, "b"] as const, [b, "a"] as const]) {
      const report = await network.runUntil(from.entropy.compare("exchange", to, partition!));
      expect(report.end).toBe(from === a ? "repaired" : "equal");
      expect(report.keysDiffering).toBe(from === a ? 2 : 0);
      expect(report.keysCompared).toBeLessThan(100);
    }
    expect(await a.readContents()).toEqual(await b.readContents());
  });

  test("ends cleanly on a timeout, a different ring, an unready index or a stop", async () => {
    const [network, a, b] = await openTwoNodes({ seed: 5, delayMaxMs: 1 });
    const [partition] = network.partitions;
    await a.put("k1", "v");
    const other = await network.runUntil(a.entropy.compare("exchange", "nobody", partition!));
    expect(other).toMatchObject({ end: "timeout", keysFetched: 0 });
    b.index.setPartitions(splitIntoPartitions({ tokens: Uint32Array.of(5, 2 ** 31) }));
    await network.waitUntilReady(b);
    expect(await network.runUntil(a.entropy.compare("exchange", "b", partition!))).toMatchObject({
      end: "other-plan",
    });
    b.index.setPartitions(network.partitions);
    await network.waitUntilReady(b);
    const get = b.data.get.bind(b.data);
    b.data.get = () => {
      throw new EngineError("ENGINE_IO", "the disk is not responding");
    };
    // Mark the key as dirty. The index is not ready until it has read the key again.
    b.index.doubt(bytes("k1"));
    expect(await network.runUntil(a.entropy.compare("exchange", "b", partition!))).toMatchObject({
      end: "not-ready",
    });
    b.data.get = get;
    await network.waitUntilReady(b);
    const ended = a.entropy.compare("exchange", "b", partition!);
    a.entropy.stop();
    expect(await network.runUntil(ended)).toMatchObject({ end: "stopped" });
    expect(b.merges).toBe(0);
  });

  test("transfers many keys and large values, and continues after a key fails", async () => {
    const [network, a, b] = await openTwoNodes({ seed: 6, tokens: [0] });
    const big = "x".repeat(300_000);
    await a.put("big1", big);
    await b.put("big2", big);
    for (let i = 0; i < 1500; i++) await (i % 2 === 0 ? a : b).put(`k${i}`, `v${i}`);
    await a.put("poor", "v");
    const merge = b.merge.bind(b);
    b.merge = (key, set) => {
      if (Buffer.from(key).toString() !== "poor") return merge(key, set);
      throw new EngineError("ENGINE_NO_SPACE", "the disk is full");
    };
    await network.waitUntilReady(a);
    await network.waitUntilReady(b);
    const [partition] = network.partitions;
    const report = await network.runUntil(a.entropy.compare("exchange", "b", partition!));
    expect(report).toMatchObject({ end: "partly", keysFailed: 1, keysDiffering: 1503 });
    expect(report).toMatchObject({ keysFetched: 751, keysPushed: 751 });
    b.merge = merge;
    expect(await network.runUntil(a.entropy.compare("exchange", "b", partition!))).toMatchObject({
      end: "repaired",
      keysDiffering: 1,
      keysPushed: 1,
    });
    expect(await a.readContents()).toEqual(await b.readContents());
  });

  test("between a small and a large replica splits long responses into pages", async () => {
    const [network, a, b] = await openTwoNodes({ seed: 9, tokens: [0] });
    const createLongKey = (i: number): string => `k${i}${"-".repeat(300)}`;
    for (let i = 0; i < 4500; i++) await b.put(createLongKey(i), "v");
    for (let i = 0; i < 10; i++)
      await a.merge(bytes(createLongKey(i)), (await b.read(bytes(createLongKey(i))))!);
    await network.waitUntilReady(b);
    await network.runUntil(network.sleep(1000));
    const [partition] = network.partitions;
    expect(a.index.treeOf(partition!)!.level).toBe(0);
    const report = await network.runUntil(a.entropy.compare("exchange", "b", partition!));
    expect(report).toMatchObject({ end: "repaired", keysFetched: 4490, keysPushed: 0 });
    expect(await a.readContents()).toEqual(await b.readContents());
  });

  test("never splits a response between keys with the same ring position", async () => {
    const [network, a, b] = await openTwoNodes({ seed: 10, tokens: [0] });
    for (let i = 0; i < 4200; i++) {
      const key = Buffer.from(createCollidingKey(i)).toString("latin1");
      await a.change(Buffer.from(key, "latin1"), (stored) => stored ?? createRecord(a, i));
      if (i % 500 !== 0) await b.merge(Buffer.from(key, "latin1"), createRecord(a, i).subarray(1));
    }
    await network.waitUntilReady(a);
    await network.waitUntilReady(b);
    const [partition] = network.partitions;
    const report = await network.runUntil(b.entropy.compare("exchange", "a", partition!));
    expect(report).toMatchObject({ end: "repaired", keysDiffering: 9, keysCompared: 4200 });
    expect(await a.readContents()).toEqual(await b.readContents());
  });

  test("ignores a response from a node that it did not query", async () => {
    const [network, a, b] = await openTwoNodes({ seed: 11 });
    for (let i = 0; i < 50; i++) await b.put(`k${i}`, "v");
    await network.waitUntilReady(b);
    const [partition] = network.partitions;
    const send = network.send.bind(network);
    network.send = (from, to, payload) => {
      const request = decodeRepairMessage(payload);
      if (from === "a" && request.kind === "sums") {
        // A third node responds first, claiming that the partition is empty and that it is missing
        // no data ("whole").
        const response = encodeRepairMessage({
          kind: "sumsAnswer",
          number: request.number,
          level: 0,
          keys: 0,
          sums: [0],
          completeness: "whole",
        });
        a.entropy.receive("c", response);
      }
      send(from, to, payload);
    };
    const report = await network.runUntil(a.entropy.compare("exchange", "b", partition!));
    expect(report.end).toBe("repaired");
  });

  test("waits for a peer that has exhausted its byte budget", async () => {
    const [network, a, b] = await openTwoNodes({ seed: 12, tokens: [0] });
    await b.put("k1", "v");
    // Overdraw the budget by five seconds' worth of bytes.
    b.budget.charge(6e9);
    const report = await network.runUntil(
      a.entropy.compare("exchange", "b", network.partitions[0]!),
    );
    expect(report.end).toBe("repaired");
    expect(report.durationMs).toBeGreaterThan(4900 + 2000);
  });

  test("is throttled by the byte budget, and still completes", async () => {
    const [network, a, b] = await openTwoNodes({ seed: 7, tokens: [0], bytesPerSecond: 20_000 });
    for (let i = 0; i < 300; i++) await a.put(`k${i}`, "v".repeat(1000));
    await network.waitUntilReady(a);
    const [partition] = network.partitions;
    const report = await network.runUntil(a.entropy.compare("exchange", "b", partition!));
    expect(report.end).toBe("repaired");
    // The initial burst is not throttled. Both nodes count the bytes they send and receive.
    const minMs = ((report.treeBytes + report.dataBytes - 2 * 20_000) / 20_000) * 1000;
    expect(report.durationMs).toBeGreaterThan(Math.max(5000, minMs * 0.8));
    expect(await a.readContents()).toEqual(await b.readContents());
  });
});

test("three replicas converge through pairwise exchanges", async () => {
  const network = new SmallNetwork({ seed: 8, loss: 0.1, duplication: 0.1 });
  const nodes = [await network.open("a"), await network.open("b"), await network.open("c")];
  for (const node of nodes) await network.waitUntilReady(node);
  const random = new Random(8);
  for (let i = 0; i < 400; i++) {
    await nodes[random.nextBelow(3)]!.put(`k${random.nextBelow(300)}`, `v${i}`);
  }
  for (const node of nodes) await network.waitUntilReady(node);
  for (const [from, to] of [
    [0, 1],
    [1, 2],
    [2, 0],
    [0, 1],
  ] as const) {
    await exchangeAll(network, nodes[from]!, nodes[to]!.id);
  }
  const contents = await Promise.all(nodes.map((node) => node.readContents()));
  expect(contents[1]).toEqual(contents[0]);
  expect(contents[2]).toEqual(contents[0]);
  const merges = nodes.reduce((sum, node) => sum + node.merges, 0);
  for (const from of nodes) {
    for (const to of nodes) if (from !== to) await exchangeAll(network, from, to.id);
  }
  expect(nodes.reduce((sum, node) => sum + node.merges, 0)).toBe(merges);
});

function createRecord(node: EntropyNode, i: number): Uint8Array {
  const written = node.policy.update(undefined, {
    request: { client: 1, number: i },
    actor: { node: "n1", epoch: 1 + i },
    nowWallMs: 1,
    value: bytes("v"),
  });
  if (written.outcome === "refused") throw new Error("refused");
  return new Uint8Array([0, ...node.policy.encode(written.set)]);
}

test("the generated colliding keys all have the same ring position", () => {
  const positions = new Set(
    Array.from({ length: 100 }, (_, i) => positionOf(createCollidingKey(i))),
  );
  expect(positions.size).toBe(1);
});

test("hashes at the same offset are compared in order; each offset is reported once", () => {
  const createEntries = (offsets: number[], hashes: number[]) =>
    offsets.map((offset, i) => ({ offset, hash: hashes[i]! }));
  const a = createEntries([1, 1, 4, 6, 6, 9], [5, 6, 7, 8, 9, 1]);
  const b = createEntries([1, 1, 3, 4, 6, 8, 9], [5, 6, 7, 8, 8, 2, 1]);
  expect(findDifferingOffsets(a, b)).toEqual([3, 4, 6, 8]);
  expect(findDifferingOffsets(b, a)).toEqual([3, 4, 6, 8]);
  expect(findDifferingOffsets(a, a)).toEqual([]);
});

async function fill(node: EntropyNode, count: number): Promise<void> {
  for (let i = 0; i < count; i++) {
    await node.put(`k${i}`, i % 10 === 0 ? undefined : "v".repeat(i % 300));
  }
  await node.network.waitUntilReady(node);
}

describe.each(["memory", "lsm", "hashlog"])("a pull on the %s engine", (engine) => {
  test("copies every key to an empty node", async () => {
    const [network, a, b] = await openTwoNodesWithOnePartition({
      seed: 1,
      engine,
      loss: 0.1,
      duplication: 0.1,
    });
    await fill(b, 3000);
    const [partition] = network.partitions;
    const report = await network.runUntil(a.entropy.compare("pull", "b", partition!));
    expect(report).toMatchObject({ end: "repaired", keysFetched: 3000, keysPushed: 0 });
    expect(await a.readContents()).toEqual(await b.readContents());
    const again = await network.runUntil(a.entropy.compare("pull", "b", partition!));
    expect(again).toMatchObject({ end: "equal", keysFetched: 0, dataBytes: 0 });
  });
});

describe("a pull", () => {
  test("that was interrupted resumes by comparing again", async () => {
    const [network, a, b] = await openTwoNodesWithOnePartition({ seed: 2 });
    await fill(b, 3000);
    const [partition] = network.partitions;
    const send = network.send.bind(network);
    let responses = 0;
    network.send = (from, to, payload) => {
      // The first response has the tree sums, and the next eight are pages of keys.
      if (from === "b" && ++responses === 10) network.nodes.delete("b");
      else send(from, to, payload);
    };
    const interrupted = await network.runUntil(a.entropy.compare("pull", "b", partition!));
    network.send = send;
    expect(interrupted.end).toBe("timeout");
    expect(interrupted.keysFetched).toBeGreaterThan(200);
    network.nodes.set("b", b);
    await network.waitUntilReady(a);
    const rest = await network.runUntil(a.entropy.compare("pull", "b", partition!));
    expect(rest.end).toBe("repaired");
    expect(rest.keysFetched).toBe(3000 - interrupted.keysFetched);
    expect(await a.readContents()).toEqual(await b.readContents());
  });

  test("sends nothing, keeps local-only keys, and merges keys that both nodes have", async () => {
    const [network, a, b] = await openTwoNodesWithOnePartition({ seed: 3 });
    await fill(b, 100);
    for (let i = 50; i < 150; i++) await a.put(`k${i}`, "ours");
    await network.runUntil(a.entropy.compare("pull", "b", network.partitions[0]!));
    expect(b.merges).toBe(0);
    expect((await a.readContents()).size).toBe(150);
    // Keys that both nodes wrote now have both values, so a second pull fetches nothing.
    const before = a.merges;
    const merged = await a.readContents();
    await network.runUntil(a.entropy.compare("pull", "b", network.partitions[0]!));
    expect(await a.readContents()).toEqual(merged);
    expect(a.merges - before).toBe(0);
  });

  test("copies every key that existed at its start, despite concurrent writes", async () => {
    const [network, a, b] = await openTwoNodesWithOnePartition({ seed: 4, delayMaxMs: 30 });
    await fill(b, 1500);
    const before = await b.readContents();
    let isPullDone = false;
    const writes = (async () => {
      for (let i = 0; !isPullDone; i++) {
        await b.put(`k${i % 1500}`, `new${i}`);
        await network.sleep(1);
      }
    })();
    const report = await network.runUntil(a.entropy.compare("pull", "b", network.partitions[0]!));
    isPullDone = true;
    await network.runUntil(writes);
    expect(["equal", "repaired"]).toContain(report.end);
    const pulled = await a.readContents();
    for (const key of before.keys()) expect(pulled.has(key), key).toBe(true);
  });

  test("is reported as partial if the peer cannot read a key", async () => {
    const [network, a, b] = await openTwoNodesWithOnePartition({ seed: 5 });
    await fill(b, 200);
    const read = b.read.bind(b);
    b.read = (key) => {
      if (Buffer.from(key).toString() !== "k77") return read(key);
      throw new EngineError("ENGINE_CORRUPTION", "a block is damaged");
    };
    const report = await network.runUntil(a.entropy.compare("pull", "b", network.partitions[0]!));
    expect(report).toMatchObject({ end: "partly", keysFailed: 1, keysFetched: 199 });
    b.read = read;
    await network.runUntil(a.entropy.compare("pull", "b", network.partitions[0]!));
    expect(await a.readContents()).toEqual(await b.readContents());
  });
});
