// Tests that no command on a copy of a cluster's folder reaches the original.

import fs from "node:fs";
import path from "node:path";
import { expect, onTestFinished, test } from "vitest";
import { findNodePid } from "../../../../../bench/stores/cluster/process-cluster.ts";
import { clusterUp, reserveClusterPorts, stopAllClusters } from "../../../../support/cluster.ts";
import { newDir } from "../../new-dir.ts";
import { cli } from "../../run-cli.ts";
import { POLLING, paste } from "./operator.ts";

test("a copy of a running cluster is refused until it has ports of its own", async () => {
  const root = fs.realpathSync(newDir());
  onTestFinished(stopAllClusters);
  // The names differ only in letters that are not ASCII.
  const live = path.join(root, "данные");
  const copy = path.join(root, "копия");
  const run = (dir: string, args: string) => cli(...args.split(" "), "--dir", dir);
  const { page } = await clusterUp(live, "--nodes", "2");
  await run(live, "put price 10");
  await run(live, "cluster snapshot monday");
  await run(live, "put price 20");

  process.kill(findNodePid(live, "n2")!);
  await expect.poll(() => findNodePid(live, "n2"), POLLING).toBeUndefined();
  fs.cpSync(live, copy, { recursive: true });

  const requests = ["put price 999", "get price", "get price --replicas", "scan", "delete price"];
  const subcommands = ["status", "status --wait 0s", "snapshot s", "repair", "leave n2", "add"];
  for (const args of [...requests, ...subcommands.map((each) => `cluster ${each}`)]) {
    const { exit, err } = await run(copy, args);
    expect(exit, args).not.toBe(0);
    expect(err, args).toContain(`no node in ${copy} is running: those at its addresses run in`);
  }
  // The port of n2 is free, and n1 of the original would take the copy's n2 for its own.
  for (const { err } of [
    await run(copy, "cluster start n2"),
    await cli("node", "--config", path.join(copy, "n2", "node.yaml")),
    await clusterUp(copy),
  ]) {
    expect(err).toMatch(/CLUSTER_SETTINGS: .* the cluster that runs in .* --port PORT`/);
  }
  expect((await run(copy, "cluster down")).err).toContain("were not started from this folder");
  expect(await run(copy, "cluster restore monday")).toMatchObject({ exit: 0 });

  const port = String(await reserveClusterPorts());
  const moved = await clusterUp(copy, "--port", port, "--no-page");
  expect(moved.exit, moved.err).toBeUndefined();
  expect((await run(copy, "cluster status")).out).not.toContain(page);
  expect((await run(copy, "get price")).out).toBe("10\n");
  expect(await run(copy, "put price 999 --consistency ALL")).toMatchObject({ exit: 0 });
  const link = path.join(root, "link");
  fs.symlinkSync(live, link);
  await paste(await run(link, "cluster status"), "start");
  await run(link, "cluster status --wait");
  expect((await run(link, "get price --consistency ALL")).out).toBe("20\n");
});
