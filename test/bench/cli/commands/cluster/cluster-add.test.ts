// Tests `cluster add`, `cluster down` and other commands on a local cluster in a folder.

import fs from "node:fs";
import os from "node:os";
import path from "node:path";
import { afterEach, beforeEach, expect, test } from "vitest";
import { findNodePid, readNodeList } from "../../../../../bench/stores/cluster/process-cluster.ts";
import { engineNames, loadEngine } from "../../../../../engines/registry.ts";
import { clusterDown, clusterUp, stopAllClusters } from "../../../../support/cluster.ts";
import { cli } from "../../run-cli.ts";

let tempDir = "";
let dir = "";

beforeEach(() => {
  tempDir = fs.mkdtempSync(path.join(os.tmpdir(), "ringbench-add-"));
  dir = path.join(tempDir, "data");
});

afterEach(async () => {
  await stopAllClusters();
  fs.rmSync(tempDir, { recursive: true, force: true });
});

const runClusterAdd = (...args: string[]) => cli("cluster", "add", "--dir", dir, ...args);

test("an added node owns part of the ring, and stops with the other nodes", async () => {
  const { nodes, ended } = await clusterUp(dir, "--nodes", "2", "--n", "2");
  const { address } = nodes[0]!;
  expect(await cli("put", "k", "v", "--cluster", address)).toMatchObject({ exit: 0 });

  const added = await runClusterAdd("--json");
  expect(added, added.err).toMatchObject({ exit: 0 });
  const node = JSON.parse(added.out);
  expect(node).toMatchObject({ id: "n3", dc: "dc1", pid: findNodePid(dir, "n3") });
  expect(added.err).toMatch(/moving .*% of the ring/);
  const status = JSON.parse((await cli("cluster", "status", "--cluster", address, "--json")).out);
  expect(status).toMatchObject({ step: "stable", cluster: node.cluster });
  expect(status.members.map(({ id }: { id: string }) => id).sort()).toEqual(["n1", "n2", "n3"]);
  expect(await cli("get", "k", "--cluster", node.address)).toMatchObject({ out: "v\n" });

  // Requests take the folder in place of addresses.
  expect(await cli("put", "other", "w", "--dir", dir)).toMatchObject({ exit: 0 });
  expect(await cli("delete", "k", "--dir", dir)).toMatchObject({ exit: 0 });
  expect(await cli("get", "other", "--dir", dir)).toMatchObject({ exit: 0, out: "w\n" });
  expect(await cli("scan", "--dir", dir)).toMatchObject({ exit: 0, out: "other\tw\n" });
  expect(await cli("get", "k", "--dir", dir, "--cluster", address)).toMatchObject({
    exit: 64,
    err: expect.stringContaining("use only one of them"),
  });

  // A node that the cluster rejects leaves no files behind.
  const refused = await runClusterAdd("--dc", "elsewhere");
  expect(refused).toMatchObject({ exit: 70, out: "" });
  expect(refused.err).toContain("CLUSTER_CHANGE: n4 is in data centre elsewhere");
  expect(readNodeList(dir).map(({ id }) => id)).toEqual(["n1", "n2", "n3"]);
  expect(fs.existsSync(path.join(dir, "n4"))).toBe(false);

  // A copy of the folder is not linked to the processes, so `cluster down` on the copy fails and
  // lists the nodes that are still running.
  const moved = path.join(tempDir, "moved");
  fs.cpSync(dir, moved, { recursive: true });
  const downFromCopy = await cli("cluster", "down", "--dir", moved);
  expect(downFromCopy).toMatchObject({ exit: 64 });
  for (const { id, address: nodeAddress } of readNodeList(dir))
    expect(downFromCopy.err).toContain(`${id} at ${nodeAddress}`);

  const downResult = await clusterDown(dir);
  expect(downResult).toMatchObject({ exit: 0, out: expect.stringContaining("are down") });
  expect(readNodeList(dir).filter(({ id }) => findNodePid(dir, id) !== undefined)).toEqual([]);
  // `cluster up`, which monitors the nodes, did not mistake a joining node for one that exited.
  expect((await ended).err).not.toContain("has exited");
});

test("cluster add fails without a running cluster, or with an invalid capacity", async () => {
  expect((await runClusterAdd()).err).toContain("contains no cluster");
  await clusterUp(dir, "--nodes", "1");
  await clusterDown(dir);
  const stopped = await runClusterAdd();
  expect(stopped).toMatchObject({ exit: 64 });
  expect(stopped.err).toMatch(/no node in .* is running.*cluster up --dir/);
  expect((await cli("get", "k", "--dir", dir)).err).toMatch(/no node in .* is running.*up --dir/);
  expect((await runClusterAdd("--capacity", "much")).err).toContain(
    '--capacity "much" is not a number',
  );
});

test("without checkpoints, cluster snapshot suggests steps that copy the data", async () => {
  const { address } = await clusterUp(dir, "--nodes", "1", "--engine", "leveldb");
  await cli("put", "k", "v", "--cluster", address);
  const { exit, err } = await cli("cluster", "snapshot", "s", "--cluster", address);
  expect(exit).toBe(64);
  expect(err).toContain("engine leveldb has no checkpoints");
  expect(err).toContain(`\`ringbench cluster down --dir ${dir}\`, copy the folder ${dir}`);
  expect((await cli("cluster", "snapshot", "a/b", "--dir", dir)).err).not.toContain("down");

  await clusterDown(dir);
  const copy = path.join(tempDir, "copy");
  fs.cpSync(dir, copy, { recursive: true });
  fs.rmSync(path.join(dir, "n1", "data"), { recursive: true });
  await clusterUp(copy);
  expect(await cli("get", "k", "--dir", copy)).toMatchObject({ out: "v\n" });
});

test("the help of cluster snapshot names the engines that have checkpoints", async () => {
  const { out } = await cli("cluster", "snapshot", "--help");
  const named = /checkpoints: ([^.]*)\./.exec(out)?.[1]?.split(/, | or /);
  const engines = await Promise.allSettled(engineNames().map((name) => loadEngine(name)));
  // An engine without binaries for this platform does not load.
  for (const engine of engines.flatMap((it) => (it.status === "fulfilled" ? [it.value] : [])))
    expect(named?.includes(engine.name), engine.name).toBe(engine.supports.checkpoint);
});
