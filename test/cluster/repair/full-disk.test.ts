// A node whose disk is full rejects writes, while the other replicas continue to accept them.

import { expect, test } from "vitest";
import type { NodeEvent } from "../../../cluster/node-parts.ts";
import { NativeWriteError } from "../../../engines/errors.ts";
import { bytes, runInCluster, type SmallCluster } from "../replication/small-cluster.ts";

const KEYS = Array.from({ length: 40 }, (_, i) => `key ${i}`);
const antiEntropy = { intervalMs: 3000, confirmMs: 100, longestWriteMs: 1000 };

test("a node with a full disk rejects only writes, and recovers once space is freed", async () => {
  const events: NodeEvent[] = [];
  const options = { engine: "hashlog", nodes: { dc1: 3 }, antiEntropy };
  await runInCluster({ ...options, onEvent: (event) => events.push(event) }, async (cluster) => {
    const machine = cluster.world.machines.get("n2")!;
    // The disk stays full even after the node has removed the journal of its index.
    machine.disk.capacityBytes = 0;
    // Writes succeed even if the node with the full disk coordinates them.
    const client = cluster.client({ at: "n2", timeoutMs: 5000 });
    for (const key of KEYS) {
      const { answeredBy } = await client.put("data", bytes(key), bytes("v".repeat(500)));
      expect([...answeredBy.primaries].sort()).toEqual(["n1", "n3"]);
    }
    const before = await client.get("data", bytes(KEYS[0]!), { consistency: { count: 3 } });
    expect(before.values.length).toBe(1);
    machine.limitDisk(Number.POSITIVE_INFINITY);
    await cluster.sleep(3000);
    const all = { consistency: { count: 3 } };
    for (const key of KEYS) await client.put("data", bytes(key), bytes("w"), all);
    await cluster.sleep(10_000);
    for (const key of KEYS) expect(await cluster.readStored("n2", key)).toContain("w");
    expect(events.filter(({ kind }) => kind === "damage" || kind === "store-set-aside")).toEqual(
      [],
    );
    // All the failed writes are reported as one event.
    const errors = events.filter((event) => event.kind === "store-error");
    expect(
      errors.filter(({ store, code }) => store === "data" && code === "ENGINE_NO_SPACE"),
    ).toHaveLength(1);
    client.close();
  });
});

/** Makes one engine of n2 refuse all writes from now on, as a native store does after a failure. */
function stopEngine({ engines }: SmallCluster, dir: string): void {
  const engine = [...engines].find(([name]) => name.startsWith(`n2 /node/${dir}`))![1];
  const refuse = (): never => {
    throw new NativeWriteError("ENGINE_IO", "the store has stopped");
  };
  Object.assign(engine, { put: refuse, delete: refuse, batch: refuse, flush: refuse });
}

/** Expects n2 to report its fault for as long as its disk is full, and no longer. */
async function expectRecovery(cluster: SmallCluster): Promise<void> {
  const machine = cluster.world.machines.get("n2")!;
  const findFailure = () => cluster.nodes.get("n2")!.findProblems().writeFailure;
  expect(findFailure()).toBe("it has yet to reopen a store that failed");
  machine.disk.capacityBytes = 0;
  await cluster.sleep(20_000);
  expect(findFailure()).toBe("its disk is full");
  machine.limitDisk(Number.POSITIVE_INFINITY);
  await cluster.sleep(2000);
  expect(findFailure()).toBe("");
}

test("a store of hints that has stopped is reopened, and takes hints again", () =>
  runInCluster({ engine: "hashlog", nodes: { dc1: 3 } }, async (cluster) => {
    const client = cluster.client({ at: "n2" });
    stopEngine(cluster, "hints");
    cluster.kill("n3");
    await client.put("data", bytes("during"), bytes("v"));
    await expectRecovery(cluster);
    await client.put("data", bytes("after"), bytes("v"));
    await cluster.restart("n3");
    await cluster.sleep(15_000);
    expect(await cluster.readStored("n3", "after")).toEqual(["v"]);
  }));

test("a store of votes on the ring that has stopped is reopened, and votes again", () =>
  runInCluster({ engine: "hashlog", nodes: { dc1: 3 }, antiEntropy }, async (cluster) => {
    await cluster.sleep(5000);
    stopEngine(cluster, "plan/register");
    // Without n3, the change needs the vote of n2.
    cluster.kill("n3");
    const change = () =>
      cluster.nodes.get("n1")!.beginChange(({ ring, voters }) => ({ ring, voters, gone: [] }));
    const first = change().catch(() => {});
    await cluster.sleep(500);
    await expectRecovery(cluster);
    await first;
    await change();
  }));
