// Tombstones are removed from all nodes, and only when all nodes agree.

import { describe, expect, test } from "vitest";
import type { NodeEvent } from "../../../cluster/node-parts.ts";
import type { ReapingEvent } from "../../../cluster/repair/events.ts";
import { ended } from "../client/fake-cluster.ts";
import { bytes, inCluster, type SmallCluster } from "../replication/small-cluster.ts";

const GRACE_MS = 4000;
const antiEntropy = { graceMs: GRACE_MS, intervalMs: 3000, confirmMs: 100 };

/** Returns the nodes that hold any version of the key, including a tombstone. */
async function holdersOf(cluster: SmallCluster, key: string): Promise<string[]> {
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
  await inCluster({ antiEntropy, onEvent }, async (cluster) => {
    const client = cluster.client();
    for (let i = 0; i < 20; i++) {
      await client.put("data", bytes(`k${i}`), bytes("v"));
      const { context } = await client.get("data", bytes(`k${i}`));
      if (i > 0) await client.delete("data", bytes(`k${i}`), { context: context! });
    }
    await cluster.sleep(GRACE_MS);
    expect(await holdersOf(cluster, "k7")).toHaveLength(3);
    await cluster.sleep(GRACE_MS);
    for (let i = 1; i < 20; i++) expect(await holdersOf(cluster, `k${i}`), `k${i}`).toEqual([]);
    expect(await cluster.held(cluster.primariesOf("k0")[0]!, "k0")).toEqual(["v"]);
  });
  expect(events.every(({ kind }) => kind === "tombstones-reaped")).toBe(true);
  expect(events.reduce((sum, { keys }) => sum + keys, 0)).toBe(19);
});

test("a write is rejected if its retries could outlast a tombstone", async () => {
  const short = { ...antiEntropy, graceMs: 1000 };
  await inCluster({ antiEntropy: short }, async (cluster) => {
    const at = cluster.primariesOf("k")[0]!;
    const times = { timeoutMs: 6000, attemptTimeoutMs: 5000, attemptsMax: 2 };
    const patient = cluster.client({ at, ...times });
    const refused = { code: "CLUSTER_SETTINGS", fate: "not-done" };
    await expect(patient.put("data", bytes("k"), bytes("v"))).rejects.toMatchObject(refused);

    // The response to the first attempt is lost. If the write were accepted, its retry would
    // resurrect the deleted key.
    const answers = cluster.world.network.link(at, "client1");
    answers.oneWayCuts++;
    const late = ended(patient.put("data", bytes("k"), bytes("late")));
    await cluster.sleep(100);
    const client = cluster.client({ timeoutMs: 500 });
    const { context } = await client.get("data", bytes("k"));
    await client.delete("data", bytes("k"), context === undefined ? {} : { context });
    await cluster.sleep(4000);
    expect(await holdersOf(cluster, "k")).toEqual([]);
    answers.oneWayCuts--;
    await cluster.sleep(1500);
    expect(late.error).toMatchObject({ code: "CLUSTER_SETTINGS", fate: "unknown" });
    expect(await cluster.held(at, "k")).toEqual([]);
  });
});

/** A scenario in which a node is down during a delete, and then restarts. */
type Story = (cluster: SmallCluster) => Promise<void>;
type Quorum = "strict" | "sloppy";

/** Returns the first replica's values after the scenario. Without bugs, the key must vanish. */
async function told(
  [story, quorum]: readonly [Story, Quorum],
  planted: readonly string[],
  kinds: string[],
): Promise<string[]> {
  let held: string[] = [];
  const onEvent = ({ kind }: NodeEvent): number => kinds.push(kind);
  await inCluster({ antiEntropy, keyspace: { quorum }, onEvent, planted }, async (cluster) => {
    await story(cluster);
    await cluster.sleep(GRACE_MS);
    held = await cluster.held(cluster.primariesOf("k")[0]!, "k");
    if (planted.length > 0) return;
    await cluster.sleep(3 * GRACE_MS);
    expect(await holdersOf(cluster, "k")).toEqual([]);
  });
  return held;
}

async function put(cluster: SmallCluster, value?: string): Promise<void> {
  const client = cluster.client({ at: cluster.primariesOf("k")[0]! });
  const { context } = await client.get("data", bytes("k"));
  const how = { consistency: { count: 2 }, ...(context === undefined ? {} : { context }) };
  if (value === undefined) await client.delete("data", bytes("k"), how);
  else await client.put("data", bytes("k"), bytes(value), how);
}

const replicaAway: Story = async (cluster) => {
  await put(cluster, "v");
  await cluster.sleep(100);
  const away = cluster.primariesOf("k")[2]!;
  cluster.kill(away);
  await put(cluster);
  await cluster.sleep(4 * GRACE_MS);
  await cluster.restore(away);
};

const standInAway: Story = async (cluster) => {
  const replica = cluster.primariesOf("k")[2]!;
  cluster.kill(replica);
  await put(cluster, "v");
  await cluster.sleep(100);
  const standIn = (await holdersOf(cluster, "k")).find((it) => cluster.othersOf("k").includes(it))!;
  cluster.kill(standIn);
  await cluster.restore(replica);
  await put(cluster);
  await cluster.sleep(4 * GRACE_MS);
  await cluster.restore(standIn);
};

describe.each<[string, readonly [Story, Quorum], string[]]>([
  ["replica", [replicaAway, "strict"], ["reap-after-time", "reap-asks-who-is-up"]],
  ["fallback node", [standInAway, "sloppy"], ["reap-after-time", "reap-asks-replicas-alone"]],
])("a %s that was down for longer than the grace period", (_, story, bugs) => {
  test("does not resurrect the value, and the tombstone is then removed", async () => {
    const kinds: string[] = [];
    expect(await told(story, [], kinds)).not.toContain("v");
    expect(kinds).toContain("reaping-stopped");
    expect(kinds).toContain("tombstones-reaped");
  });

  test.each(bugs)("resurrects the value with the planted bug %s", async (bug) => {
    expect(await told(story, [bug], [])).toEqual(["v"]);
  });
});
