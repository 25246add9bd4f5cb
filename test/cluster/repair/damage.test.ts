// Recovery from bit rot on the disk of a node. The event "store-set-aside" means that a corrupt
// store was replaced by an empty one. The marker file WHOLE means that a store has all its data.

import { describe, expect, test } from "vitest";
import type { NodeEvent } from "../../../cluster/node-parts.ts";
import { Random } from "../../../workloads/random.ts";
import {
  bytes,
  runInCluster,
  type SmallCluster,
  toSortedTexts,
} from "../replication/small-cluster.ts";
import { isNightly } from "../simulation/run-scenario.ts";

const KEYS = Array.from({ length: 60 }, (_, i) => `key ${i}`);
const antiEntropy = { intervalMs: 1e6, longestWriteMs: 1000 };
const readOne = { consistency: { count: 1 } };
const getExpectedValue = (key: string): string => `${key} ${"v".repeat(2000)}`;

async function writeAll(cluster: SmallCluster): Promise<void> {
  const client = cluster.client({ timeoutMs: 5000 });
  for (const key of KEYS) await client.put("data", bytes(key), bytes(getExpectedValue(key)));
  client.close();
  // Wait until the nodes no longer report that they are founding a new cluster.
  await cluster.sleep(4000);
}

/** Reads every key through one node, which queries other replicas when it must. */
async function expectAllReadable(cluster: SmallCluster, node: string): Promise<void> {
  const client = cluster.client({ at: node, timeoutMs: 5000 });
  for (const key of KEYS) {
    const { values } = await client.get("data", bytes(key), readOne);
    expect(toSortedTexts(values)).toEqual([getExpectedValue(key)]);
  }
  client.close();
}

function listRecoveryEvents(events: readonly NodeEvent[]): string[] {
  const relevant = events.filter(({ kind }) =>
    ["damage", "store-set-aside", "rebuild"].includes(kind),
  );
  return relevant.map((event) => (event.kind === "rebuild" ? event.phase : event.kind));
}

describe.each(isNightly ? ["hashlog", "lsm", "memory"] : ["lsm"])(
  "a corrupt %s store",
  (engine) => {
    test("is detected at startup, and rebuilt from other replicas", async () => {
      const events: NodeEvent[] = [];
      const options = { engine, nodes: { dc1: 3 }, antiEntropy };
      await runInCluster(
        { ...options, onEvent: (event) => events.push(event) },
        async (cluster) => {
          await writeAll(cluster);
          const machine = cluster.world.machines.get("n2")!;
          machine.kill();
          machine.disk.rot(new Random(1), 200, "/keyspaces/data/data/");
          events.length = 0;
          machine.start();
          await cluster.sleep(20);
          await expectAllReadable(cluster, "n2");
          await cluster.sleep(3000);
          expect(listRecoveryEvents(events)).toEqual([
            "damage",
            "store-set-aside",
            "begin",
            "done",
          ]);
          for (const key of KEYS)
            expect(await cluster.readStored("n2", key)).toEqual([getExpectedValue(key)]);
          const names = [...machine.disk.files().keys()];
          expect(names).toContain("/node/keyspaces/data/DAMAGED");
          expect(names).toContain("/node/keyspaces/data~2/WHOLE");
          // The next restart opens the new store and finds no corruption.
          events.length = 0;
          machine.kill();
          machine.start();
          await cluster.sleep(500);
          expect(listRecoveryEvents(events)).toEqual([]);
          await expectAllReadable(cluster, "n2");
        },
      );
    });
  },
);

/**
 * Corrupts a different third of the keys on each of three nodes. Every store is corrupt, but every
 * key has an intact copy.
 */
async function damageAll(cluster: SmallCluster): Promise<void> {
  const nodes = [...cluster.world.machines.values()];
  for (const machine of nodes) machine.kill();
  for (const [i, { disk }] of nodes.entries()) {
    for (const [file, content] of disk.files()) {
      if (!file.includes("/keyspaces/data/data/")) continue;
      for (const key of KEYS.filter((_, at) => at % nodes.length === i)) {
        const offset = Buffer.from(content).indexOf(getExpectedValue(key));
        if (offset >= 0) disk.flip(file, offset, 0);
      }
    }
  }
  for (const machine of nodes) machine.start();
}

describe.each(isNightly ? ["hashlog", "lsm", "memory"] : ["hashlog"])(
  "when all %s stores are corrupt at once",
  (engine) => {
    const options = { engine, nodes: { dc1: 3 }, antiEntropy };

    test("a key that is intact on any disk is preserved", async () => {
      const events: NodeEvent[] = [];
      await runInCluster(
        { ...options, onEvent: (event) => events.push(event) },
        async (cluster) => {
          await writeAll(cluster);
          events.length = 0;
          await damageAll(cluster);
          await cluster.sleep(8000);
          expect(
            listRecoveryEvents(events).filter((kind) => kind === "store-set-aside"),
          ).toHaveLength(3);
          expect(listRecoveryEvents(events).filter((kind) => kind === "done")).toHaveLength(3);
          for (const node of ["n1", "n2", "n3"]) {
            for (const key of KEYS)
              expect(await cluster.readStored(node, key)).toEqual([getExpectedValue(key)]);
          }
        },
      );
    });

    test("all keys are lost with a planted bug that skips salvage", async () => {
      const planted = ["sound-keys-given-up"];
      await runInCluster({ ...options, planted }, async (cluster) => {
        await writeAll(cluster);
        await damageAll(cluster);
        await cluster.sleep(8000);
        for (const key of KEYS) expect(await cluster.readStored("n1", key)).toEqual([]);
      });
    });
  },
);

test("corruption found at run time causes no wrong read, and the store is replaced", async () => {
  const events: NodeEvent[] = [];
  const options = { engine: "hashlog", nodes: { dc1: 3 }, antiEntropy };
  await runInCluster({ ...options, onEvent: (event) => events.push(event) }, async (cluster) => {
    await writeAll(cluster);
    events.length = 0;
    const { disk } = cluster.world.machines.get("n2")!;
    disk.rot(new Random(1), 400, "/keyspaces/data/data/");
    await expectAllReadable(cluster, "n2");
    await cluster.sleep(3000);
    expect(listRecoveryEvents(events)).toEqual(["damage", "store-set-aside", "begin", "done"]);
    await expectAllReadable(cluster, "n2");
    for (const key of KEYS)
      expect(await cluster.readStored("n2", key)).toEqual([getExpectedValue(key)]);
  });
});

test("a corrupt index is rebuilt locally, without copying from other replicas", async () => {
  const events: NodeEvent[] = [];
  const options = { engine: "hashlog", nodes: { dc1: 3 }, antiEntropy };
  await runInCluster({ ...options, onEvent: (event) => events.push(event) }, async (cluster) => {
    await writeAll(cluster);
    const machine = cluster.world.machines.get("n2")!;
    await cluster.nodes.get("n2")!.stop();
    machine.kill();
    machine.disk.rot(new Random(1), 200, "/keyspaces/data/index/data/");
    events.length = 0;
    machine.start();
    await cluster.sleep(3000);
    expect(listRecoveryEvents(events)).toEqual([]);
    await expectAllReadable(cluster, "n2");
  });
});

test("a node with a corrupt hint store starts, and stores new hints", async () => {
  const events: NodeEvent[] = [];
  const options = { engine: "lsm", nodes: { dc1: 3 }, antiEntropy };
  await runInCluster({ ...options, onEvent: (event) => events.push(event) }, async (cluster) => {
    cluster.setBelievedUp("n3", false);
    await writeAll(cluster);
    await cluster.engines.get("n2 /node/hints/data")!.compact();
    const machine = cluster.world.machines.get("n2")!;
    machine.kill();
    const tables = [...machine.disk.files().keys()].filter((file) => /hints.*sst$/.test(file));
    expect(tables).not.toEqual([]);
    for (const file of tables) machine.disk.flip(file, 0, 0);
    events.length = 0;
    machine.start();
    await cluster.sleep(1500);
    expect(listRecoveryEvents(events)).toEqual(["damage", "store-set-aside"]);
    await expectAllReadable(cluster, "n2");
    const node = cluster.nodes.get("n2")!;
    const { pending } = node.stats().hints;
    const client = cluster.client({ at: "n2" });
    await client.put("data", bytes("a new key"), bytes("value"));
    client.close();
    expect(node.stats().hints.pending).toBe(pending + 1);
  });
});

test("keys that the scrub finds damaged are restored from other replicas", async () => {
  const events: NodeEvent[] = [];
  const scrubbed = { ...antiEntropy, scrub: { bytesPerSecond: 1e9, restMs: 500 } };
  const options = { nodes: { dc1: 3 }, antiEntropy: scrubbed };
  await runInCluster({ ...options, onEvent: (event) => events.push(event) }, async (cluster) => {
    await writeAll(cluster);
    const engine = cluster.engines.get("n2 /node/keyspaces/data/data")!;
    const older = (await engine.get(bytes("key 2")))!.slice();
    const client = cluster.client();
    const { context } = await client.get("data", bytes("key 2"));
    await client.put("data", bytes("key 2"), bytes("newer"), { context: context! });
    client.close();
    events.length = 0;
    await engine.put(bytes("key 0"), Buffer.from([0, 9, 9, 9]));
    await engine.delete(bytes("key 1"));
    await engine.put(bytes("key 2"), older);
    await cluster.sleep(4000);
    const found = events.flatMap((event) =>
      event.kind === "scrub" && event.findings > 0 ? [event] : [],
    );
    expect(found).toMatchObject([{ findings: 3, records: KEYS.length - 1 }]);
    expect(listRecoveryEvents(events).at(-1)).toBe("done");
    expect(listRecoveryEvents(events)).not.toContain("store-set-aside");
    expect(await cluster.readStored("n2", "key 0")).toEqual([getExpectedValue("key 0")]);
    expect(await cluster.readStored("n2", "key 1")).toEqual([getExpectedValue("key 1")]);
    expect(await cluster.readStored("n2", "key 2")).toEqual(["newer"]);
  });
});
