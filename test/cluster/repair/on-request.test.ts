// Nodes with neither hints nor automatic anti-entropy: nothing repairs a replica by itself, and
// everything that an operator requests still works.

import { expect, test } from "vitest";
import type { NodeEvent } from "../../../cluster/node-parts.ts";
import { bytes, runInCluster, type SmallCluster } from "../replication/small-cluster.ts";

const antiEntropy = {
  isAutomatic: false,
  intervalMs: 2000,
  confirmMs: 100,
  graceMs: 4000,
  longestWriteMs: 1000,
};
const OPTIONS = {
  nodes: { dc1: 5 },
  members: 4,
  antiEntropy,
  getNodeOverrides: () => ({ storesHints: false }),
};
const KEYS = Array.from({ length: 40 }, (_, i) => `k${i}`);

/** Writes or deletes every key while the node is down, and then starts the node again. */
async function writeWithout(cluster: SmallCluster, absent: string, isDelete = false) {
  cluster.kill(absent);
  const client = cluster.client();
  for (const key of KEYS) {
    const { context } = await client.get("data", bytes(key));
    if (isDelete) await client.delete("data", bytes(key), { context });
    else await client.put("data", bytes(key), bytes(key), { context });
  }
  client.close();
  await cluster.restart(absent);
}

/** Counts the copies of each key on these nodes, without a read that would repair them. */
function countCopies(cluster: SmallCluster, ids: readonly string[]): Promise<number[]> {
  const count = async (key: string) => {
    const held = await Promise.all(ids.map((id) => cluster.readStored(id, key)));
    return held.filter((values) => values.includes(key)).length;
  };
  return Promise.all(KEYS.map(count));
}

const MEMBERS = ["n1", "n2", "n3", "n4"];
const ALL_COPIES = KEYS.map(() => 3);

test("a node that returns stays behind until a repair is requested, which runs once", async () => {
  const events: NodeEvent[] = [];
  const countComparisons = () => events.filter(({ kind }) => kind === "exchange").length;
  await runInCluster({ ...OPTIONS, onEvent: (event) => events.push(event) }, async (cluster) => {
    await writeWithout(cluster, "n2");
    await cluster.sleep(10_000);
    expect(countComparisons()).toBe(0);
    expect(Math.max(...(await countCopies(cluster, ["n2"])))).toBe(0);
    cluster.nodes.get("n2")!.repair();
    await cluster.sleep(20_000);
    expect(await countCopies(cluster, MEMBERS)).toEqual(ALL_COPIES);
    events.length = 0;
    await cluster.sleep(10_000);
    expect(countComparisons()).toBe(0);
  });
});

test.each([
  { when: "after", copies: 3 },
  { when: "before", copies: 2 },
])("a repair covers a replica only if it fails $when the request", async ({ when, copies }) => {
  await runInCluster(OPTIONS, async (cluster) => {
    await writeWithout(cluster, "n2");
    if (when === "before") cluster.kill("n2");
    for (const id of ["n1", "n3", "n4"]) cluster.nodes.get(id)!.repair();
    if (when === "after") cluster.kill("n2");
    await cluster.sleep(20_000);
    await cluster.restart("n2");
    await cluster.sleep(30_000);
    expect(Math.min(...(await countCopies(cluster, MEMBERS)))).toBe(copies);
  });
});

test("expired hints start no comparison", async () => {
  const events: NodeEvent[] = [];
  const onEvent = (event: NodeEvent) => events.push(event);
  await runInCluster({ antiEntropy, hints: { windowMs: 500 }, onEvent }, async (cluster) => {
    const [holder, absent] = cluster.listPrimaries("k") as string[];
    cluster.setBelievedUp(absent!, false);
    await cluster.client({ at: holder! }).put("data", bytes("k"), bytes("v"));
    await cluster.sleep(5000);
    cluster.setBelievedUp(absent!, true);
    await cluster.sleep(5000);
    expect(cluster.nodes.get(holder!)!.stats().hints.expired).toBe(1);
    expect(events.filter(({ kind }) => kind === "exchange")).toEqual([]);
  });
});

test.each([
  { name: "a join", members: [...MEMBERS, "n5"], change: { join: ["n5"] } },
  { name: "a leave", members: ["n1", "n2", "n4"], change: { leave: ["n3"] } },
  { name: "a replacement", members: ["n1", "n2", "n4", "n5"], change: { gone: ["n3"] } },
])("$name keeps a quorum of each write that a replica missed", async ({ members, change }) => {
  await runInCluster(OPTIONS, async (cluster) => {
    await writeWithout(cluster, "n2");
    const node = cluster.nodes.get("n1")!;
    const by = cluster.ringNodes[4]!;
    if (change.gone) cluster.kill("n3");
    await node.changeRing({
      ...change,
      join: change.join ? [by] : [],
      replace: change.gone ? [{ old: "n3", by }] : [],
    });
    await cluster.sleep(20_000);
    expect(node.ownership).toMatchObject({ step: "stable", epoch: 4 });
    expect(Math.min(...(await countCopies(cluster, members)))).toBeGreaterThanOrEqual(2);
  });
});

test("a node rebuilds a lost disk", async () => {
  await runInCluster(OPTIONS, async (cluster) => {
    await writeWithout(cluster, "n2");
    const before = await countCopies(cluster, ["n3"]);
    cluster.world.machines.get("n3")!.loseDisk();
    await cluster.restart("n3");
    await cluster.sleep(20_000);
    expect(cluster.nodes.get("n3")!.stats().lacking).toEqual([]);
    expect(await countCopies(cluster, ["n3"])).toEqual(before);
  });
});

test("tombstones stay while a replica has missed the delete, and go after a repair", async () => {
  await runInCluster(OPTIONS, async (cluster) => {
    await writeWithout(cluster, "n5");
    await writeWithout(cluster, "n2", true);
    await cluster.sleep(20_000);
    const missed = KEYS.filter((key) => cluster.listPrimaries(key).includes("n2"));
    expect(cluster.sumStored().records).toBe(3 * missed.length);
    cluster.nodes.get("n2")!.repair();
    await cluster.sleep(30_000);
    expect(cluster.sumStored().records).toBe(0);
  });
});
