// Tombstones are removed from all nodes, and only when all nodes agree.

import { describe, expect, test } from "vitest";
import type { NodeEvent } from "../../../../cluster/node-parts.ts";
import type { ReapingEvent } from "../../../../cluster/repair/events.ts";
import { trackPromise } from "../../client/fake-cluster.ts";
import { bytes, runInCluster, type SmallCluster } from "../../replication/small-cluster.ts";

const GRACE_MS = 4000;
const antiEntropy = { graceMs: GRACE_MS, intervalMs: 3000, confirmMs: 100 };

/** Returns the nodes that hold any version of the key, including a tombstone. */
async function listHolders(cluster: SmallCluster, key: string): Promise<string[]> {
  const holders: string[] = [];
  for (const [id, node] of cluster.nodes) {
    if ((await node.held("data", bytes(key))) !== undefined) holders.push(id);
  }
  return holders.sort();
}

test("a tombstone is removed after the grace period, and not before", async () => {
  const events: ReapingEvent[] = [];
  const onEvent = (event: NodeEvent): void => {
    if (event.kind === "tombstones-reaped" || event.kind === "reaping-stopped") events.push(event);
  };
  await runInCluster({ antiEntropy, onEvent }, async (cluster) => {
    const client = cluster.client();
    for (let i = 0; i < 20; i++) {
      await client.put("data", bytes(`k${i}`), bytes("v"));
      const { context } = await client.get("data", bytes(`k${i}`));
      if (i > 0) await client.delete("data", bytes(`k${i}`), { context: context! });
    }
    await cluster.sleep(GRACE_MS);
    expect(await listHolders(cluster, "k7")).toHaveLength(3);
    await cluster.sleep(GRACE_MS);
    for (let i = 1; i < 20; i++) expect(await listHolders(cluster, `k${i}`), `k${i}`).toEqual([]);
    expect(await cluster.readStored(cluster.listPrimaries("k0")[0]!, "k0")).toEqual(["v"]);
  });
  expect(events.every(({ kind }) => kind === "tombstones-reaped")).toBe(true);
  expect(events.reduce((sum, { keys }) => sum + keys, 0)).toBe(19);
});

test("a write is rejected if its retries could outlast a tombstone", async () => {
  const short = { ...antiEntropy, graceMs: 1000 };
  await runInCluster({ antiEntropy: short }, async (cluster) => {
    const at = cluster.listPrimaries("k")[0]!;
    const times = { timeoutMs: 6000, attemptTimeoutMs: 5000, attemptsMax: 2 };
    const slowClient = cluster.client({ at, ...times });
    const refused = { code: "CLUSTER_SETTINGS", fate: "not-done" };
    await expect(slowClient.put("data", bytes("k"), bytes("v"))).rejects.toMatchObject(refused);

    // The response to the first attempt is lost. If the write were accepted, its retry would
    // resurrect the deleted key.
    const responseLink = cluster.world.network.link(at, "client1");
    responseLink.oneWayCuts++;
    const late = trackPromise(slowClient.put("data", bytes("k"), bytes("late")));
    await cluster.sleep(100);
    const client = cluster.client({ timeoutMs: 500 });
    const { context } = await client.get("data", bytes("k"));
    await client.delete("data", bytes("k"), context === undefined ? {} : { context });
    await cluster.sleep(4000);
    expect(await listHolders(cluster, "k")).toEqual([]);
    responseLink.oneWayCuts--;
    await cluster.sleep(1500);
    expect(late.error).toMatchObject({ code: "CLUSTER_SETTINGS", fate: "unknown" });
    expect(await cluster.readStored(at, "k")).toEqual([]);
  });
});

/** A scenario in which a node is down during a delete, and then restarts. */
type Scenario = (cluster: SmallCluster) => Promise<void>;
type Quorum = "strict" | "sloppy";

/** Returns the first replica's values after the scenario. Without bugs, the key must vanish. */
async function runScenario(
  [scenario, quorum]: readonly [Scenario, Quorum],
  planted: readonly string[],
  kinds: string[],
): Promise<string[]> {
  let held: string[] = [];
  const onEvent = ({ kind }: NodeEvent): number => kinds.push(kind);
  await runInCluster({ antiEntropy, keyspace: { quorum }, onEvent, planted }, async (cluster) => {
    await scenario(cluster);
    await cluster.sleep(GRACE_MS);
    held = await cluster.readStored(cluster.listPrimaries("k")[0]!, "k");
    if (planted.length > 0) return;
    await cluster.sleep(3 * GRACE_MS);
    expect(await listHolders(cluster, "k")).toEqual([]);
  });
  return held;
}

async function put(cluster: SmallCluster, value?: string): Promise<void> {
  const client = cluster.client({ at: cluster.listPrimaries("k")[0]! });
  const { context } = await client.get("data", bytes("k"));
  const writeOptions = { consistency: { count: 2 }, ...(context === undefined ? {} : { context }) };
  if (value === undefined) await client.delete("data", bytes("k"), writeOptions);
  else await client.put("data", bytes("k"), bytes(value), writeOptions);
}

const replicaDown: Scenario = async (cluster) => {
  await put(cluster, "v");
  await cluster.sleep(100);
  const downNode = cluster.listPrimaries("k")[2]!;
  cluster.kill(downNode);
  await put(cluster);
  await cluster.sleep(4 * GRACE_MS);
  await cluster.restart(downNode);
};

const fallbackDown: Scenario = async (cluster) => {
  const replica = cluster.listPrimaries("k")[2]!;
  cluster.kill(replica);
  await put(cluster, "v");
  await cluster.sleep(100);
  const fallback = (await listHolders(cluster, "k")).find((node) =>
    cluster.listNonPrimaries("k").includes(node),
  )!;
  cluster.kill(fallback);
  await cluster.restart(replica);
  await put(cluster);
  await cluster.sleep(4 * GRACE_MS);
  await cluster.restart(fallback);
};

// With the planted bugs, the reaper removes a tombstone after consulting no node (reap-after-time),
// only the nodes that are up (reap-asks-who-is-up), or only the primary replicas
// (reap-asks-replicas-alone).
describe.each<[string, readonly [Scenario, Quorum], string[]]>([
  ["replica", [replicaDown, "strict"], ["reap-after-time", "reap-asks-who-is-up"]],
  ["fallback node", [fallbackDown, "sloppy"], ["reap-after-time", "reap-asks-replicas-alone"]],
])("a %s that was down for longer than the grace period", (_, scenario, bugs) => {
  test("does not resurrect the value, and the tombstone is then removed", async () => {
    const kinds: string[] = [];
    expect(await runScenario(scenario, [], kinds)).not.toContain("v");
    expect(kinds).toContain("reaping-stopped");
    expect(kinds).toContain("tombstones-reaped");
  });

  test.each(bugs)("resurrects the value with the planted bug %s", async (bug) => {
    expect(await runScenario(scenario, [bug], [])).toEqual(["v"]);
  });
});
