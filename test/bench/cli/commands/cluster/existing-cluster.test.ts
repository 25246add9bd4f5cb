// Tests what the flags of `cluster up` do to an existing folder. No node starts here.

import fs from "node:fs";
import os from "node:os";
import path from "node:path";
import { expect, onTestFinished, test } from "vitest";
import {
  type ClusterRequest,
  markDurabilityChosen,
  updateCluster,
} from "../../../../../bench/cli/commands/cluster/existing-cluster.ts";
import { readNodeConfig } from "../../../../../bench/stores/cluster/node-settings.ts";
import {
  createClusterFolder,
  type ProcessClusterLayout,
  readNodeList,
  writeNodes,
} from "../../../../../bench/stores/cluster/process-cluster.ts";
import { reservePort } from "../../../../support/free-port.ts";
import { cli } from "../../run-cli.ts";

const IDS = ["n1", "n2", "n3"];
const AUTOSCALE = { min: 3, max: 6, requestsPerSecond: 500 };

/** Creates a folder as earlier releases did without flags. */
async function createFolder(layout: Partial<ProcessClusterLayout> = {}): Promise<string> {
  const dir = fs.mkdtempSync(path.join(os.tmpdir(), "ringbench-existing-"));
  onTestFinished(() => fs.rmSync(dir, { recursive: true }));
  await createClusterFolder(dir, {
    cluster: "ringbench",
    engine: "lsm",
    cacheBytes: 64 << 20,
    keyspaces: [{ name: "data", replicas: { dc1: 3 }, durability: "os", conflicts: "dvv" }],
    nodes: { dc1: 3 },
    replicaCalls: "stream",
    delayMs: 0,
    port: await reservePort(),
    ...layout,
  });
  return dir;
}

const readFiles = (dir: string) =>
  IDS.map((id) => fs.readFileSync(path.join(dir, id, "node.yaml"), "utf8"));
const readDurabilities = (dir: string) =>
  IDS.map((id) => readNodeConfig(dir, id).keyspaces[0]!.durability);

test("the default of earlier releases is raised once, and a chosen level stays", async () => {
  const dir = await createFolder();
  fs.appendFileSync(path.join(dir, "n2", "node.yaml"), "# my note\n");
  expect(await updateCluster(dir, {})).toEqual([expect.stringContaining("from os")]);
  expect(readDurabilities(dir)).toEqual(["group", "group", "group"]);
  expect(readFiles(dir)[1]).toContain("# my note");
  await updateCluster(dir, { durability: "os" });
  expect(await updateCluster(dir, { nodeCount: 3 })).toEqual([]);
  expect(readDurabilities(dir)).toEqual(["os", "os", "os"]);
});

test("--durability os keeps the level of an earlier release for later starts", async () => {
  const dir = await createFolder();
  expect(await updateCluster(dir, { durability: "os" })).toEqual([]);
  await updateCluster(dir, {});
  expect(readDurabilities(dir)).toEqual(["os", "os", "os"]);
});

test.each<[ClusterRequest, Partial<ProcessClusterLayout>, object]>([
  [{ durability: "sync" }, {}, { keyspaces: [{ durability: "sync" }] }],
  [{ replicaCalls: "unary" }, {}, { replicaCalls: "unary" }],
  [{ nodeCacheBytes: 1 << 25 }, {}, { nodeCacheBytes: 1 << 25 }],
  [{ cacheBytes: 1 << 24 }, {}, { cacheBytes: 1 << 24 }],
  [{ autoscale: AUTOSCALE }, {}, { autoscale: AUTOSCALE }],
  [
    { autoscale: { min: 3, max: 9, requestsPerSecond: 20_000 } },
    { autoscale: AUTOSCALE },
    { autoscale: { ...AUTOSCALE, max: 9 } },
  ],
  [{ nodeRequests: 7 }, { autoscale: AUTOSCALE }, { autoscale: { max: 6, requestsPerSecond: 7 } }],
])("%j is saved for every node", async (request, layout, expected) => {
  const dir = await createFolder(layout);
  markDurabilityChosen(dir);
  expect(await updateCluster(dir, request)).toEqual([expect.stringContaining("saved")]);
  for (const id of IDS) expect(readNodeConfig(dir, id)).toMatchObject(expected);
  expect(await updateCluster(dir, request)).toEqual([]);
});

test("--cache-bytes replaces --node-cache-bytes, and the settings derived from it", async () => {
  const cacheBytes = 1 << 22;
  const dir = await createFolder({ engine: "memory", nodeCacheBytes: 1 << 28 });
  await updateCluster(dir, { cacheBytes });
  const fresh = readNodeConfig(await createFolder({ engine: "memory", cacheBytes }), "n1");
  const { nodeCacheBytes, engineSettings } = readNodeConfig(dir, "n1");
  expect([nodeCacheBytes, engineSettings]).toEqual([undefined, fresh.engineSettings]);
});

test.each([
  [["--nodes", "5"], "has --nodes 3, not 5"],
  [["--dc", "eu:2,us:1"], "has --dc dc1:3, not eu:2,us:1"],
  [["--n", "2"], "has --n 3, not 2"],
  [["--engine", "hashlog"], "has --engine lsm, not hashlog"],
  [["--engine", "lsm compress=off"], "has the default of compress, not"],
  [["--conflicts", "lww"], "has --conflicts dvv, not lww"],
  [["--delay-ms", "5"], "has --delay-ms 0, not 5"],
  [["--wan", "5ms"], "has one data centre"],
  [["--node-requests", "9"], "has no --autoscale"],
  [["--autoscale", "6..3"], "max must be"],
])("%j is refused, and nothing changes", async (flags, message) => {
  const dir = await createFolder();
  const before = readFiles(dir);
  const outcome = await cli("cluster", "up", "--dir", dir, "--cache-bytes", "8MiB", ...flags);
  expect(outcome).toMatchObject({ exit: 64, err: expect.stringContaining(message) });
  expect(readFiles(dir)).toEqual(before);
});

test("a level that the engine lacks is refused, and nothing changes", async () => {
  const dir = await createFolder({ engine: "sqlite" });
  const before = readFiles(dir);
  await expect(updateCluster(dir, { durability: "memory" })).rejects.toThrow("does not support");
  expect(readFiles(dir)).toEqual(before);
});

test("the flags that created a cluster fit it after its autoscaler has added a node", async () => {
  const dir = await createFolder({ autoscale: AUTOSCALE });
  writeNodes(dir, [...readNodeList(dir), { id: "n4", address: "127.0.0.1:1", dc: "dc1" }]);
  const request = { nodeCount: 3, centres: { dc1: 3 }, n: 3, conflicts: "dvv", delayMs: 0 };
  const others = { engine: { engine: "lsm" }, durability: "os", autoscale: AUTOSCALE } as const;
  expect(await updateCluster(dir, { ...request, ...others })).toEqual([]);
});
