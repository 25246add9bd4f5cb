// Tests that a lost node of a local cluster is replaced by following what the commands print.

import fs from "node:fs";
import os from "node:os";
import path from "node:path";
import { afterEach, beforeEach, expect, test, vi } from "vitest";
import {
  addNodes,
  findNodePid,
  readNodeList,
} from "../../../../../bench/stores/cluster/process-cluster.ts";
import { clusterDown, clusterUp, stopAllClusters } from "../../../../support/cluster.ts";
import { cli } from "../../run-cli.ts";
import { expectKeys, POLLING, paste, writeKeys } from "./operator.ts";

vi.setConfig({ testTimeout: 240_000 });

let dir = "";

beforeEach(() => {
  dir = fs.mkdtempSync(path.join(os.tmpdir(), "ringbench-lost-"));
});

afterEach(async () => {
  await stopAllClusters();
  fs.rmSync(dir, { recursive: true, force: true });
});

const runInFolder = (...args: string[]) => cli("cluster", ...args, "--dir", dir);
const listRunning = () => readNodeList(dir).flatMap(({ id }) => (findNodePid(dir, id) ? id : []));

/** Kills a node, and removes its folder or a subfolder of it. */
async function loseNode(id: string, subfolder = ""): Promise<void> {
  process.kill(findNodePid(dir, id)!, "SIGKILL");
  await expect.poll(() => findNodePid(dir, id), POLLING).toBeUndefined();
  fs.rmSync(path.join(dir, id, subfolder), { recursive: true });
}

test("the printed commands replace a lost node, with every key intact", async () => {
  const { address } = await clusterUp(dir, "--engine", "lsm");
  await writeKeys(address);
  expect(await runInFolder("repair")).toMatchObject({
    exit: 0,
    out: expect.stringMatching(/n3 has started .* with n1, n2/),
  });
  await loseNode("n1", "data");

  const status = await cli("cluster", "status", "--cluster", address);
  expect(status.exit, status.err).toBe(0);
  expect(status.out).toContain("DEGRADED, 2 of 3 nodes up");
  expect(status.out).not.toContain("stable");
  expect(status.out).toMatch(/^id +state .* ring share +stored +hints\nn1 +DOWN .* 3\d\.\d % /m);
  expect(status.out).toMatch(/^n3 +up .*B +\d+$/m);
  expect(JSON.parse((await runInFolder("status", "--json")).out)).toMatchObject({ step: "stable" });
  const repair = await cli("cluster", "repair", "--cluster", address);
  expect(repair.exit).toBe(2);
  expect(repair.out).toContain('skipped 128 partitions of keyspace "data" between n2 and n1');
  expect(await runInFolder("snapshot", "s")).toMatchObject({
    exit: 2,
    out: expect.stringContaining("skipped n1"),
  });

  // Every wrong attempt leads to the same command, and leaves no node behind.
  for (const args of ["add", "replace n1", "replace n1 n4 --gone", "leave n1 --gone", "abandon"]) {
    const { exit, err } = await runInFolder(...args.split(" "));
    expect(exit, args).toBe(70);
    expect(err).toContain(`\`ringbench cluster replace n1 --gone --dir ${dir}\``);
  }
  const preview = (await runInFolder("replace", "n1", "--gone", "--dry-run")).out;
  expect(preview).toContain("would replace n1 with n4, which would be started\n");
  expect(preview).toMatch(/^would move [\d.]+ % of the ring$/m);
  expect(listRunning()).toEqual(["n2", "n3"]);

  await paste(status, "replace");
  expect(await runInFolder("replace", "n1", "--gone")).toMatchObject({
    exit: 0,
    out: expect.stringContaining("n1 has already been replaced by n4"),
  });
  // Neither a wrong name nor another successor is reported as done.
  for (const args of ["n9", "n1 n2"]) {
    expect(await runInFolder("replace", ...args.split(" "), "--gone")).toMatchObject({
      exit: 64,
      err: expect.stringMatching(/is not in the ring.*`ringbench cluster status --dir/),
    });
  }
  expect(listRunning()).toEqual(["n2", "n3", "n4"]);
  const healed = await cli("cluster", "status", "--wait", "--cluster", address);
  expect(healed.out).toMatch(/: 3 of 3 nodes up.*\nring version 2, ownership epoch 4/);
  const ring = await runInFolder("ring");
  expect(JSON.parse(ring.out).epoch).toBe(2);
  expect(ring.err).toMatch(/ring version 2.*ownership epoch 4/);

  await clusterDown(dir);
  const again = await clusterUp(dir);
  expect(listRunning()).toEqual(["n2", "n3", "n4"]);
  // A read of several replicas would hide keys that the new node lacks.
  for (const id of ["n2", "n3"]) await loseNode(id, "data");
  await vi.waitFor(() => expectKeys(again.address, "ONE"), POLLING);
});

test("a node without a folder is replaced after a restart, with a join stuck on it", async () => {
  const { address } = await clusterUp(dir);
  await writeKeys(address);
  await loseNode("n1");
  await addNodes(dir, 1, { dc: "dc1", racks: [] }, {});
  expect((await cli("cluster", "join", "n4", "--cluster", address)).err).toContain("waits for n1");
  const joining = new RegExp(`^n4 +joining +${readNodeList(dir)[3]!.address} +dc1 `, "m");
  await expect.poll(async () => (await runInFolder("status")).out, POLLING).toContain("transfer");
  const { out } = await runInFolder("status");
  expect(out).toMatch(joining);
  expect(out).toContain("2 of 3 nodes up, 1 joining");
  expect(JSON.parse((await runInFolder("status", "--json")).out)).toMatchObject({
    members: [{ id: "n1" }, { id: "n2" }, { id: "n3" }],
    joining: [{ id: "n4" }],
  });
  await clusterDown(dir);
  const { err } = await clusterUp(dir);
  expect((await runInFolder("start", "n1")).err).toContain("cluster replace n1 --gone");
  expect((await paste({ err }, "replace")).err).toContain("abandoning");
  expect(listRunning()).toEqual(["n2", "n3", "n4"]);
  await runInFolder("status", "--wait");
  await expectKeys(address);
});

test("--gone refuses a live node, and successors restart without their seeds", async () => {
  await writeKeys((await clusterUp(dir, "--nodes", "2")).address);
  const refused = await runInFolder("replace", "n1", "--gone", "--force");
  expect(refused).toMatchObject({ exit: 70, err: expect.stringContaining("still responds") });
  expect(listRunning()).toEqual(["n1", "n2"]);
  await paste(refused, "replace");
  await runInFolder("replace", "n2");
  expect(listRunning()).toEqual(["n3", "n4"]);
  await clusterDown(dir);
  expect((await runInFolder("status")).err).toContain(`cluster up --dir ${dir}`);
  await expectKeys((await clusterUp(dir)).address);
  expect(listRunning()).toEqual(["n3", "n4"]);

  await runInFolder("leave", "n3", "--force");
  // No node has taken the place of n3, so success would be untrue.
  expect(await runInFolder("replace", "n3", "--gone")).toMatchObject({
    exit: 64,
    err: expect.stringContaining(`\`ringbench cluster add --dir ${dir}\``),
  });
  await clusterDown(dir);
  await expectKeys((await clusterUp(dir)).address, "ONE");
  expect(listRunning()).toEqual(["n4"]);
});

test("two lost nodes are removed together", async () => {
  const { address } = await clusterUp(dir, "--nodes", "5", "--n", "5");
  await writeKeys(address);
  for (const id of ["n1", "n5"]) await loseNode(id);
  expect((await runInFolder("replace", "n1", "--gone")).err).toContain("leave n1 n5 --gone");
  await paste(await runInFolder("leave", "n1", "n5", "--gone"), "leave");
  await runInFolder("status", "--wait");
  await expectKeys(address, "QUORUM");
});

test("without a majority of the voters, no command suggests a ring change", async () => {
  const { address } = await clusterUp(dir);
  await cli("put", "key", "value", "--consistency", "ALL", "--cluster", address);
  for (const id of ["n1", "n2"]) await loseNode(id);
  for (const args of ["status", "leave n1 n2 --gone --force"]) {
    const { out, err } = await runInFolder(...args.split(" "));
    expect(out + err).toContain("until a majority of n1, n2, n3 is up");
    expect(out + err).not.toContain("--gone");
  }
  const read = await cli("get", "key", "--consistency", "ONE", "--cluster", address);
  expect(read.out).toContain("value");
});

test("the commands say what is true of a linearizable keyspace too", async () => {
  const { address } = await clusterUp(dir, "--conflicts", "linearizable", "--durability", "group");
  await writeKeys(address);
  await loseNode("n1");
  const repair = await cli("cluster", "repair", "--cluster", address);
  expect(repair).toMatchObject({ exit: 2, out: expect.stringContaining("n1, which is down") });
  expect((await paste(repair, "replace")).err).not.toContain("lost its disk");
});
