import { once } from "node:events";
import { expect, onTestFinished, test } from "vitest";
import { findPortsInUse } from "../../../bench/faults/free-ports.ts";
import { systemTimer } from "../../../bench/measure/time/timer.ts";
import { parsePort } from "../../../bench/stores/cluster/process-cluster.ts";
import { MemoryGroups } from "../../../bench/system/process/memory-group.ts";
import { TemporaryCluster } from "../../../bench/targets/temporary-cluster.ts";
import { newDir } from "../cli/new-dir.ts";

async function startOneNode(): Promise<TemporaryCluster> {
  const keyspaces = [{ name: "default", replicas: { dc1: 1 } }];
  const cluster = await TemporaryCluster.start(
    newDir(),
    { engine: "memory", nodes: { dc1: 1 }, cacheBytes: 8 * 2 ** 20, keyspaces },
    { timer: systemTimer, groups: new MemoryGroups(undefined), meters: undefined },
  );
  onTestFinished(() => cluster.close());
  return cluster;
}

test("a stopped node keeps its port, and only an unplanned exit is an error", async () => {
  const first = await startOneNode();
  await first.stopNode("n1", "SIGKILL");
  // The kernel closes the socket a little after the process has ceased to appear as a node.
  const ports = first.addresses.map(parsePort);
  await expect.poll(() => findPortsInUse(ports), { timeout: 30_000 }).toEqual([]);
  const second = await startOneNode();
  expect(second.addresses).not.toEqual(first.addresses);
  await first.startNode("n1");
  expect(first.runningNodes).toEqual(["n1"]);
  expect(first.exited.aborted, "a planned stop").toBe(false);

  // A node that was stopped once must be watched again after its restart.
  process.kill(first.processIds[0]!, "SIGTERM");
  await once(first.exited, "abort");
  expect(first.exited.reason.code).toBe("STORE_EXITED");
  expect(first.exited.reason.message).toMatch(/^node n1 exited with code \d+, .*its log ends with/);
});
