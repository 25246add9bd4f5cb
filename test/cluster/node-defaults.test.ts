// Tests that a node in a program is as safe without options as a node process.

import fs from "node:fs";
import os from "node:os";
import path from "node:path";
import { expect, onTestFinished, test } from "vitest";
import { systemTimer } from "../../bench/measure/time/timer.ts";
import { createRealRuntime } from "../../bench/stores/cluster/real-runtime.ts";
import { createKeyspace } from "../../cluster/keyspace.ts";
import { ClusterNode } from "../../cluster/node.ts";
import type { NodeParts } from "../../cluster/node-parts.ts";
import { LocalNetwork } from "../../cluster/transport/local.ts";
import { openEngine } from "../../engines/registry.ts";
import { systemClock } from "../../engines/storage/machine.ts";
import { Random } from "../../workloads/random.ts";
import { bytes, runInCluster, toSortedTexts } from "./replication/small-cluster.ts";
import { getCachedRing } from "./replication/small-ring.ts";

const DEFAULT_NODES = { nodes: { dc1: 3 }, usesNodeDefaults: true };
const REBUILD_MS = 15_000;

test("after a disk is lost, a read at QUORUM fails until it can return the write", async () => {
  await runInCluster(DEFAULT_NODES, async (cluster) => {
    const [n1, n2, n3] = ["n1", "n2", "n3"].map((id) => cluster.world.machines.get(id)!);
    await cluster.sleep(4000);
    n3!.stop();
    cluster.setBelievedUp("n3", false);
    const client = cluster.client({ at: "n2" });
    await client.put("data", bytes("key"), bytes("value"));
    n1!.stop();
    cluster.setBelievedUp("n1", false);
    n2!.loseDisk();
    await cluster.sleep(4000);
    await Promise.all([cluster.restart("n2"), cluster.restart("n3")]);
    await cluster.sleep(REBUILD_MS);
    const read = () => client.get("data", bytes("key"));
    await expect(read()).rejects.toMatchObject({ code: "CLUSTER_QUORUM" });
    await cluster.restart("n1");
    await cluster.sleep(REBUILD_MS);
    expect(await cluster.readStored("n2", "key")).toEqual(["value"]);
    expect(toSortedTexts((await read()).values)).toEqual(["value"]);
    client.close();
  });
});

test("nodes that ran without anti-entropy keep their data, and repair each other", async () => {
  let overrides: Partial<NodeParts> = { antiEntropy: false };
  await runInCluster({ ...DEFAULT_NODES, getNodeOverrides: () => overrides }, async (cluster) => {
    const client = cluster.client();
    await client.put("data", bytes("key"), bytes("value"), { consistency: { level: "ALL" } });
    await cluster.loseKey("n3", "key");
    for (const machine of cluster.world.machines.values()) machine.stop();
    await cluster.sleep(4000);
    overrides = {};
    await Promise.all(["n1", "n2", "n3"].map((id) => cluster.restart(id)));
    await cluster.sleep(REBUILD_MS);
    expect(await cluster.readStored("n3", "key")).toEqual(["value"]);
    const { values } = await client.get("data", bytes("key"), { consistency: { level: "ALL" } });
    expect(toSortedTexts(values)).toEqual(["value"]);
    client.close();
  });
});

function createProgram(count: number) {
  const dir = fs.mkdtempSync(path.join(os.tmpdir(), "ringbench-node-defaults-"));
  onTestFinished(() => fs.rmSync(dir, { recursive: true }));
  const network = new LocalNetwork(systemTimer);
  const real = { clock: systemClock, timer: systemTimer };
  const ids = Array.from({ length: count }, (_, i) => `n${i + 1}`);
  const members = ids.map((id) => ({ id, dc: "dc1", rack: id, capacity: 1 }));
  const replicas = { dc1: count };
  const ring = getCachedRing(members, { replicas }, new Random(1));
  const keyspaces = [createKeyspace({ name: "data", replicas })];
  return ids.map((id) => ({
    runtime: createRealRuntime(id, network.networkOf(id), real),
    parts: { ring, keyspaces, dir: path.join(dir, id) },
  }));
}

const openSqlite: NodeParts["openEngine"] = (_name, durability, dir) =>
  openEngine("sqlite", { dir, durability });

test.each([
  ["the default engine", {}],
  ["an engine without durability memory", { engine: "sqlite" }],
  ["a callback that opens such an engine", { openEngine: openSqlite }],
])("a new cluster serves reads as soon as it has started, with %s", async (_name, engine) => {
  const nodes = createProgram(2).map(({ runtime, parts }) => {
    return new ClusterNode(runtime, { ...parts, ...engine });
  });
  try {
    await Promise.all(nodes.map((node) => node.start()));
    expect(nodes.map((node) => node.keyspaceRepairs.length)).toEqual([1, 1]);
    expect(nodes.flatMap((node) => node.lacking)).toEqual([]);
  } finally {
    await Promise.all(nodes.map((node) => node.stop()));
  }
});
