// Nodes that have lost their disks rebuild their data from the other replicas. The marker file
// WHOLE means that a store has all its data. In a rebuild event, `isCertain` means that the replica
// is known to have all acknowledged writes.

import { expect, test } from "vitest";
import type { NodeEvent } from "../../../../cluster/node-parts.ts";
import type { RebuildEvent } from "../../../../cluster/repair/events.ts";
import {
  bytes,
  runInCluster,
  type SmallCluster,
  toSortedTexts,
} from "../../replication/small-cluster.ts";

const KEYS = Array.from({ length: 40 }, (_, i) => `key ${i}`);
const antiEntropy = { intervalMs: 1e6, longestWriteMs: 2000 };
const readOne = { consistency: { count: 1 } };

function collectFinishedRebuilds(events: RebuildEvent[]): (event: NodeEvent) => void {
  return (event) => {
    if (event.kind === "rebuild" && event.phase === "done") events.push(event);
  };
}

/** After this time, the nodes no longer report that they are founding a new cluster. */
const FOUNDING_OVER_MS = 4000;

async function writeAll(cluster: SmallCluster): Promise<void> {
  const client = cluster.client({ timeoutMs: 5000 });
  for (const key of KEYS) await client.put("data", bytes(key), bytes(`of ${key}`));
  client.close();
}

function loseDisk(cluster: SmallCluster, node: string): void {
  cluster.world.machines.get(node)!.loseDisk();
  cluster.world.machines.get(node)!.start();
}

test("the replicas of a new cluster become complete within 500 ms", async () => {
  const events: RebuildEvent[] = [];
  const onEvent = collectFinishedRebuilds(events);
  await runInCluster({ nodes: { dc1: 5 }, antiEntropy, onEvent }, async () => {});
  expect(events.length).toBe(5);
  for (const event of events) {
    expect(event).toMatchObject({ keys: 0, isCertain: true });
    expect(event.atMs).toBeLessThan(500);
  }
});

test("a node that lost its disk leaves reads to other replicas until it is rebuilt", async () => {
  const events: RebuildEvent[] = [];
  const onEvent = collectFinishedRebuilds(events);
  await runInCluster({ nodes: { dc1: 3 }, antiEntropy, onEvent }, async (cluster) => {
    await writeAll(cluster);
    await cluster.sleep(FOUNDING_OVER_MS);
    events.length = 0;
    const startMs = cluster.world.nowMs;
    loseDisk(cluster, "n2");
    await cluster.sleep(20);
    const client = cluster.client({ at: "n2", timeoutMs: 5000 });
    for (const key of KEYS) {
      const { values, answeredBy } = await client.get("data", bytes(key), readOne);
      expect(toSortedTexts(values)).toEqual([`of ${key}`]);
      expect(answeredBy.primaries).not.toContain("n2");
    }
    expect(events).toEqual([]);
    await cluster.sleep(3000);
    expect(events).toMatchObject([{ keys: KEYS.length, isCertain: true }]);
    expect(events[0]!.atMs - startMs).toBeGreaterThan(antiEntropy.longestWriteMs);
    for (const key of KEYS) expect(await cluster.readStored("n2", key)).toEqual([`of ${key}`]);
    const { answeredBy } = await client.get("data", bytes(KEYS[0]!), readOne);
    expect(answeredBy.primaries).toContain("n2");
    client.close();
  });
});

test.each([
  [1, []],
  [2, []],
  [1, ["LOCK", "lost+found", "MANIFEST.tmp"]],
])(
  "a WHOLE marker without data is not trusted (%i restarts, leftover files %j)",
  async (restarts, leftoverFiles) => {
    const events: RebuildEvent[] = [];
    const onEvent = collectFinishedRebuilds(events);
    await runInCluster({ nodes: { dc1: 3 }, antiEntropy, onEvent }, async (cluster) => {
      await writeAll(cluster);
      await cluster.sleep(FOUNDING_OVER_MS);
      events.length = 0;
      const machine = cluster.world.machines.get("n2")!;
      machine.kill();
      const files = machine.disk.mount();
      const store = "/node/keyspaces/data";
      for (const name of files.listSync(`${store}/data`)) files.removeSync(`${store}/data/${name}`);
      for (const name of leftoverFiles)
        files.openSync(`${store}/data/${name}`, "create").closeSync();
      expect(files.existsSync(`${store}/WHOLE`)).toBe(true);
      machine.disk.kill();
      // With the other replicas down, n2 cannot copy any data yet. Its first start creates the
      // files of an empty engine, which a second start must not mistake for the lost data.
      for (const node of ["n1", "n3"]) cluster.setBelievedUp(node, false);
      for (let start = 0; start < restarts; start++) {
        if (start > 0) machine.kill();
        machine.start();
        await cluster.sleep(200);
      }
      for (const node of ["n1", "n3"]) cluster.setBelievedUp(node, true);
      const client = cluster.client({ at: "n2", timeoutMs: 5000 });
      const { values, answeredBy } = await client.get("data", bytes(KEYS[0]!), readOne);
      client.close();
      expect(answeredBy.primaries).not.toContain("n2");
      expect(toSortedTexts(values)).toEqual([`of ${KEYS[0]}`]);
      await cluster.sleep(4000);
      expect(events).toMatchObject([{ isCertain: true }]);
      for (const key of KEYS) expect(await cluster.readStored("n2", key)).toEqual([`of ${key}`]);
    });
  },
);

test("a rebuild finishes only after pulling from every replica that it needs", async () => {
  const events: RebuildEvent[] = [];
  const onEvent = collectFinishedRebuilds(events);
  await runInCluster({ nodes: { dc1: 3 }, antiEntropy, onEvent }, async (cluster) => {
    await writeAll(cluster);
    await cluster.sleep(FOUNDING_OVER_MS);
    events.length = 0;
    cluster.world.machines.get("n3")!.kill();
    cluster.setBelievedUp("n3", false);
    loseDisk(cluster, "n2");
    await cluster.sleep(10_000);
    expect(events).toEqual([]);
    const client = cluster.client({ timeoutMs: 500 });
    // A quorum read needs two of three replicas, but only one is up and complete.
    await expect(client.get("data", bytes(KEYS[0]!))).rejects.toMatchObject({
      code: "CLUSTER_QUORUM",
    });
    cluster.world.machines.get("n3")!.start();
    cluster.setBelievedUp("n3", true);
    await cluster.sleep(1000);
    expect(events.length).toBe(1);
    expect((await client.get("data", bytes(KEYS[0]!))).values.length).toBe(1);
    client.close();
  });
});

test("a majority of empty nodes starts serving although the rest do not respond", async () => {
  const events: RebuildEvent[] = [];
  const onEvent = collectFinishedRebuilds(events);
  await runInCluster({ nodes: { dc1: 3 }, antiEntropy, onEvent }, async (cluster) => {
    events.length = 0;
    cluster.world.machines.get("n3")!.kill();
    loseDisk(cluster, "n1");
    loseDisk(cluster, "n2");
    await cluster.sleep(9000);
    expect(events.length).toBe(2);
    cluster.setBelievedUp("n3", false);
    await writeAll(cluster);
  });
});

test("a client prefers other coordinators to a node while that rebuilds", async () => {
  await runInCluster({ nodes: { dc1: 3 }, antiEntropy }, async (cluster) => {
    await writeAll(cluster);
    await cluster.sleep(FOUNDING_OVER_MS);
    loseDisk(cluster, "n2");
    await cluster.sleep(20);
    const client = cluster.client();
    const countReadsAtN2 = async (): Promise<number> => {
      const coordinators: string[] = [];
      for (const key of KEYS) coordinators.push((await client.get("data", bytes(key))).coordinator);
      return coordinators.filter((node) => node === "n2").length;
    };
    expect(await countReadsAtN2()).toBeLessThanOrEqual(2);
    await cluster.sleep(4000);
    expect(await countReadsAtN2()).toBeGreaterThan(5);
    client.close();
  });
});
