// A new cluster whose nodes are slow, or start at different times. A founder is a node that is
// empty because the cluster is new, and not because it lost its disk. In a rebuild event,
// `isCertain` means that the replica is known to have all acknowledged writes.

import { expect, test } from "vitest";
import type { NodeEvent } from "../../../../cluster/node-parts.ts";
import type { RebuildEvent } from "../../../../cluster/repair/events.ts";
import {
  describeQuorumTimeout,
  QuorumCount,
} from "../../../../cluster/replication/quorum-count.ts";
import { Status } from "../../../../cluster/wire/message.ts";
import {
  bytes,
  runInCluster,
  type SmallClusterOptions,
  toSortedTexts,
} from "../../replication/small-cluster.ts";

const antiEntropy = { intervalMs: 1e6 };
const ALL = { consistency: { level: "ALL" } } as const;

/**
 * Records finished rebuilds. A node in `slow` responds to requests, but considers all other nodes
 * down, so it sends no requests until it is removed from the set.
 */
function observeRebuilds(slow = new Set<string>()) {
  const done = new Map<string, RebuildEvent>();
  const getNodeOverrides: SmallClusterOptions["getNodeOverrides"] = (node) => ({
    liveness: { isUp: () => !slow.has(node), onChange: () => {} },
    onEvent: (event: NodeEvent) => {
      if (event.kind === "rebuild" && event.phase === "done") done.set(node, event);
    },
  });
  return { done, options: { nodes: { dc1: 3 }, antiEntropy, getNodeOverrides } };
}

test.each([
  { nodes: ["n3"], forMs: 4000 },
  { nodes: ["n2", "n3"], forMs: 11_000 },
])("$nodes still count as founders after a delay of $forMs ms", async ({ nodes, forMs }) => {
  const slow = new Set(nodes);
  const { done, options } = observeRebuilds(slow);
  await runInCluster(options, async (cluster) => {
    const client = cluster.client({ at: "n1" });
    await client.put("data", bytes("key"), bytes("value"));
    await cluster.sleep(forMs);
    expect(done.size).toBe(3 - nodes.length);
    for (const node of nodes) {
      slow.delete(node);
      await cluster.sleep(600);
      expect(done.get(node), node).toMatchObject({ isCertain: true });
    }
    expect(toSortedTexts((await client.get("data", bytes("key"), ALL)).values)).toEqual(["value"]);
    client.close();
  });
});

test("a slow founder that loses its disk still waits for in-flight writes", async () => {
  const slow = new Set(["n3"]);
  const { done, options } = observeRebuilds(slow);
  await runInCluster(options, async (cluster) => {
    await cluster.sleep(4000);
    slow.clear();
    cluster.world.machines.get("n3")!.loseDisk();
    cluster.world.machines.get("n3")!.start();
    await cluster.sleep(9900);
    expect(done.has("n3")).toBe(false);
    await cluster.sleep(1000);
    expect(done.has("n3")).toBe(true);
  });
});

test("nodes that start late and find no keys report no data loss", async () => {
  const { done, options } = observeRebuilds();
  const late = { nodes: { dc1: 3, dc2: 3 }, standBy: ["n5", "n6"] };
  await runInCluster({ ...options, ...late }, async (cluster) => {
    await cluster.sleep(20_000);
    expect(done.size).toBe(4);
    for (const node of late.standBy) cluster.world.machines.get(node)!.switchOn();
    await cluster.sleep(12_000);
    expect([...done.values()].map(({ isCertain }) => isCertain)).toEqual(Array(6).fill(true));
  });
});

test("losing two of three disks is not mistaken for a new cluster if copying is slow", async () => {
  const { done, options } = observeRebuilds();
  // `upkeepBytesPerSecond` limits background traffic, including the copying of keys.
  await runInCluster({ ...options, upkeepBytesPerSecond: 20_000 }, async (cluster) => {
    const client = cluster.client();
    for (let i = 0; i < 50; i++) await client.put("data", bytes(`${i}`), new Uint8Array(1000));
    client.close();
    await cluster.sleep(4000);
    done.clear();
    const startMs = cluster.world.nowMs;
    for (const node of ["n1", "n2"]) cluster.world.machines.get(node)!.loseDisk();
    for (const node of ["n1", "n2"]) cluster.world.machines.get(node)!.start();
    await cluster.sleep(30_000);
    expect(done.size).toBe(2);
    const [first] = done.values();
    expect(first!.isCertain).toBe(false);
    expect(first!.atMs - startMs).toBeGreaterThan(10_000);
  });
});

test.each([false, true])(
  "a node that has copied keys does not count as a founder (restart: %s)",
  async (restarts) => {
    const { done, options } = observeRebuilds();
    await runInCluster(options, async (cluster) => {
      const { machines } = cluster.world;
      const client = cluster.client();
      await client.put("data", bytes("key"), bytes("value"));
      client.close();
      await cluster.sleep(4000);
      done.clear();
      cluster.kill("n2");
      machines.get("n3")!.loseDisk();
      machines.get("n3")!.start();
      await cluster.sleep(8000);
      machines.get("n1")!.loseDisk();
      if (restarts) {
        machines.get("n3")!.kill();
        machines.get("n3")!.start();
      }
      machines.get("n1")!.start();
      await cluster.sleep(30_000);
      expect([...done.keys()], "some writes may exist only on n2").toEqual([]);
      await cluster.restart("n2");
      await cluster.sleep(30_000);
      expect(done.size).toBe(2);
      expect([...done.values()][0]).toMatchObject({ isCertain: false });
      expect(await cluster.readStored("n1", "key")).toEqual(["value"]);
    });
  },
);

test("a node whose data folder was emptied does not found a cluster with a new node", async () => {
  const { done, options } = observeRebuilds();
  await runInCluster(options, async (cluster) => {
    await cluster.sleep(4000);
    done.clear();
    cluster.kill("n2");
    const emptied = cluster.world.machines.get("n1")!;
    emptied.kill();
    const files = emptied.disk.mount();
    const dir = "/node/keyspaces/data/data";
    for (const name of files.listSync(dir)) files.removeSync(`${dir}/${name}`);
    emptied.disk.kill();
    cluster.world.machines.get("n3")!.loseDisk();
    cluster.world.machines.get("n3")!.start();
    emptied.start();
    await cluster.sleep(30_000);
    expect([...done.keys()], "only n2 has the data").toEqual([]);
  });
});

test.each([2, 3, 4])(
  "a client timeout after %i attempts mentions the rebuild",
  async (attempts) => {
    await runInCluster(observeRebuilds().options, async (cluster) => {
      await cluster.sleep(4000);
      // The other nodes have not yet noticed that n2 is down.
      cluster.world.machines.get("n2")!.kill();
      cluster.world.machines.get("n3")!.loseDisk();
      cluster.world.machines.get("n3")!.start();
      await cluster.sleep(100);
      for (const key of ["a", "b", "c", "d"]) {
        const client = cluster.client({ timeoutMs: 5000, attemptsMax: attempts });
        await expect(client.get("data", bytes(key))).rejects.toMatchObject({
          code: "CLUSTER_TIMEOUT",
          message: expect.stringContaining("n3 is still rebuilding"),
        });
        client.close();
      }
    });
  },
);

test.each(["n1", "n3"])("errors of %s name the replica that is still rebuilding", async (at) => {
  await runInCluster(observeRebuilds().options, async (cluster) => {
    await cluster.sleep(4000);
    cluster.world.machines.get("n3")!.loseDisk();
    cluster.world.machines.get("n3")!.start();
    await cluster.sleep(100);
    const client = cluster.client({ at });
    const error = {
      code: "CLUSTER_QUORUM",
      message: expect.stringContaining("n3 is still rebuilding"),
    };
    await expect(client.get("data", bytes("key"), ALL)).rejects.toMatchObject(error);
    await expect(client.scanPage("data", {}, ALL)).rejects.toMatchObject(error);
    client.close();
  });
});

test("a timeout names the replica that is still rebuilding", () => {
  const contacts = ["n1", "n2", "n3"].map((node) => ({ node, dc: "a", role: "primary" }) as const);
  const count = new QuorumCount({ nodes: 2, primaries: 0, perDc: [] }, contacts);
  count.fail(2, Status.rebuilding);
  expect(describeQuorumTimeout(count.cloneWithFailures())).toContain("n3 is still rebuilding");
});
