// The counters and the check of replicas, on node processes.

import fs from "node:fs";
import os from "node:os";
import path from "node:path";
import { expect, onTestFinished, test } from "vitest";
import { systemTimer as timer } from "../../../bench/measure/time/timer.ts";
import { connectCluster } from "../../../bench/stores/cluster/connect-cluster.ts";
import { MemoryGroups } from "../../../bench/system/process/memory-group.ts";
import { ObservedProcesses } from "../../../bench/targets/observed-processes.ts";
import { TemporaryCluster } from "../../../bench/targets/temporary-cluster.ts";

const KEYS = ["a", "b", "c"].map((key) => Buffer.from(key));

test("a node without hints and anti-entropy is behind until reads repair it", async () => {
  const dir = fs.mkdtempSync(path.join(os.tmpdir(), "ringbench-observed-"));
  const keyspaces = [{ name: "data", replicas: { dc1: 2 }, durability: "os" as const }];
  const settings = { engine: "memory", engineSettings: {}, cacheBytes: 1 << 20, wanMs: 0 };
  const layout = { ...settings, nodes: { dc1: 2 }, keyspaces, hints: false, antiEntropy: false };
  const deps = { timer, meters: undefined, groups: new MemoryGroups(undefined) };
  const cluster = await TemporaryCluster.start(dir, layout, deps);
  const observed = new ObservedProcesses(cluster, "data");
  onTestFinished(async () => {
    await cluster.close();
    fs.rmSync(dir, { recursive: true });
  });
  const { client, close } = await connectCluster(cluster.addresses.join());
  onTestFinished(close);
  await cluster.stopNode("n2", "SIGTERM");
  expect(observed.listRunning()).toEqual(["n1"]);
  expect(await observed.read("n2")).toBeUndefined();
  const isN2Up = async () => {
    return (await observed.read("n1"))?.activity.members.find(({ id }) => id === "n2")?.isUp;
  };
  await expect.poll(isN2Up, { timeout: 60_000 }).toBe(false);
  for (const key of KEYS) await client.put("data", key, key, { consistency: { level: "ONE" } });
  await cluster.restoreAll();

  const check = (waits: boolean, { signal } = new AbortController()) =>
    observed.check!("n2", { waits, skippedNodes: [], signal });
  await expect.poll(() => check(false), { timeout: 60_000 }).toMatchObject({ isComplete: true });
  expect(await check(false)).toEqual({ keysBehind: 3, isComplete: true });
  const controller = new AbortController();
  const aborted = check(true, controller);
  const waiting = check(true);
  controller.abort();
  expect(await aborted).toMatchObject({ isComplete: false });
  await expect.poll(isN2Up, { timeout: 60_000 }).toBe(true);
  for (const key of KEYS) await client.get("data", key, { consistency: { level: "ALL" } });
  expect(await waiting).toEqual({ keysBehind: 0, isComplete: true });
  const { activity } = (await observed.read("n2"))!;
  expect(activity).toMatchObject({ storesHints: false, antiEntropyRepairs: 0 });
  expect(activity.members).toContainEqual(expect.objectContaining({ id: "n2", readRepairs: 3 }));
}, 180_000);
