// Anti-entropy on full cluster nodes: replicas converge without read repair or hinted handoff.

import { describe, expect, test } from "vitest";
import type { NodeEvent } from "../../../cluster/node-parts.ts";
import type { AntiEntropyEvent } from "../../../cluster/repair/events.ts";
import { bytes, runInCluster, type SmallCluster } from "../replication/small-cluster.ts";

const KEYS = Array.from({ length: 60 }, (_, i) => `key ${i}`);
const antiEntropy = { intervalMs: 4000, confirmMs: 300 };

function collectComparisons(events: AntiEntropyEvent[]): (event: NodeEvent) => void {
  return (event) => {
    if (event.kind === "exchange" || event.kind === "pull") events.push(event);
  };
}

async function writeAll(cluster: SmallCluster): Promise<void> {
  const client = cluster.client({ timeoutMs: 5000 });
  for (const key of KEYS) await client.put("data", bytes(key), bytes(`of ${key}`));
  client.close();
}

async function countHeldKeys(cluster: SmallCluster, node: string): Promise<number> {
  let copies = 0;
  for (const key of KEYS) {
    const held = await cluster.readStored(node, key);
    if (held.length > 0) expect(held).toEqual([`of ${key}`]);
    copies += held.length;
  }
  return copies;
}

describe.each(["memory", "hashlog", "lsm"])("nodes on the %s engine", (engine) => {
  test("restore the data of a lost disk, and then have nothing more to repair", async () => {
    const events: AntiEntropyEvent[] = [];
    const onEvent = collectComparisons(events);
    await runInCluster({ engine, nodes: { dc1: 3 }, antiEntropy, onEvent }, async (cluster) => {
      await writeAll(cluster);
      expect(await countHeldKeys(cluster, "n2")).toBe(KEYS.length);
      cluster.world.machines.get("n2")!.loseDisk();
      events.length = 0;
      cluster.world.machines.get("n2")!.start();
      await cluster.sleep(15_000);
      expect(events.some(({ kind, keysFetched }) => kind === "pull" && keysFetched > 0)).toBe(true);
      expect(await countHeldKeys(cluster, "n2")).toBe(KEYS.length);
      events.length = 0;
      await cluster.sleep(10_000);
      expect(events.length).toBeGreaterThan(10);
      expect(events.filter(({ end }) => end !== "equal")).toEqual([]);
    });
  });
});

test("a clean restart keeps the index, so nothing is rebuilt", async () => {
  const events: AntiEntropyEvent[] = [];
  const onEvent = collectComparisons(events);
  await runInCluster({ nodes: { dc1: 3 }, antiEntropy, onEvent }, async (cluster) => {
    await writeAll(cluster);
    const machine = cluster.world.machines.get("n1")!;
    await cluster.nodes.get("n1")!.stop();
    const names = [...machine.disk.files().keys()];
    expect(names).toContain("/node/keyspaces/data/index/TREES");
    machine.kill();
    events.length = 0;
    machine.start();
    await cluster.sleep(9000);
    expect(events.length).toBeGreaterThan(10);
    expect(events.filter(({ end }) => end !== "equal")).toEqual([]);
  });
});
