// A write that has become two versions stays overwritten, however late the second version shows up,
// and its request id does not stay forever. All keyspaces have the default settings.

import { expect, it } from "vitest";
import type { ClusterClient } from "../../../cluster/client.ts";
import type { NodeId } from "../../../cluster/runtime.ts";
import { createPolicy } from "../../../cluster/versioning/policy.ts";
import { trackPromise } from "../client/fake-cluster.ts";
import { bytes, runInCluster, type SmallCluster, toSortedTexts } from "./small-cluster.ts";

const KEY = bytes("k");
const ALL = { consistency: { level: "ALL" } } as const;
const GRACE_MS = 20_000;
const OPTIONS = { antiEntropy: { graceMs: GRACE_MS } };
const RETRYING = { timeoutMs: 5000, attemptTimeoutMs: 2000, attemptsMax: 2 };
/** The default of `requestMemory`. */
const IDS_ALWAYS_KEPT = 3;

async function overwrite(client: ClusterClient, times: number): Promise<void> {
  for (let i = 0; i < times; i++) {
    const { context } = await client.get("data", KEY);
    await client.put("data", KEY, bytes(`v${i}`), { context });
  }
}

async function readValues(cluster: SmallCluster): Promise<string[]> {
  return toSortedTexts((await cluster.client().get("data", KEY, ALL)).values);
}

/** Returns the number of request ids that the node retains for its own versions of the key. */
async function countOwnIds(cluster: SmallCluster, node: NodeId): Promise<number> {
  const stored = await cluster.nodes.get(node)!.held("data", KEY);
  const { entries } = createPolicy("dvv").decode(stored!);
  return entries.filter((entry) => entry.node === node).flatMap(({ slots }) => slots).length;
}

function cutLinks(
  cluster: SmallCluster,
  from: NodeId,
  to: readonly NodeId[],
  change: 1 | -1,
): void {
  for (const node of to) cluster.world.network.link(from, node).oneWayCuts += change;
}

/**
 * Writes through a node that is no replica. The first replica stores each write, but none of its
 * messages arrive, and it is killed. The coordinator then has the second replica create the
 * version again.
 */
async function leaveOrphans(cluster: SmallCluster, count: number): Promise<NodeId> {
  const [first] = cluster.listPrimaries("k");
  const others = [...cluster.nodes.keys()].filter((node) => node !== first);
  cutLinks(cluster, first!, others, 1);
  const client = cluster.client({ at: cluster.listNonPrimaries("k")[0]! });
  const values = Array.from({ length: count }, (_, i) => `orphan${i}`);
  const puts = Promise.all(values.map((value) => client.put("data", KEY, bytes(value))));
  await cluster.sleep(100);
  expect(await cluster.readStored(first!, "k")).toEqual(values.toSorted());
  cluster.kill(first!);
  cutLinks(cluster, first!, others, -1);
  await puts;
  // This write would tell the replicas that the earlier ones were not duplicated.
  await overwrite(client, 1);
  return first!;
}

it.each([
  { planted: [], isRevived: false },
  { planted: ["retries-forgotten"], isRevived: true },
  { planted: ["retries-expire"], isRevived: true },
])("a returning node revives a deleted key with the bugs $planted: $isRevived", async (test) => {
  // A hint would hold an old copy of the key, which still has the ids.
  await runInCluster({ ...OPTIONS, storesHints: false, planted: test.planted }, async (cluster) => {
    const absent = await leaveOrphans(cluster, 10);
    const client = cluster.client({ at: cluster.listPrimaries("k")[1]! });
    for (let round = 0; round < 3; round++) {
      await overwrite(client, 20);
      await cluster.sleep(GRACE_MS + 1000);
    }
    await client.delete("data", KEY);
    await cluster.restart(absent);
    expect((await readValues(cluster)).length > 0).toBe(test.isRevived);
  });
});

it("the ids of repeated writes are dropped once all members have been read", async () => {
  await runInCluster(OPTIONS, async (cluster) => {
    const absent = await leaveOrphans(cluster, 10);
    const second = cluster.listPrimaries("k")[1]!;
    const client = cluster.client({ at: second });
    await overwrite(client, 50);
    expect(await countOwnIds(cluster, second)).toBeGreaterThan(10);
    // The ids of the other writes go, although they are newer.
    expect(await countOwnIds(cluster, second)).toBeLessThanOrEqual(11 + IDS_ALWAYS_KEPT);
    await cluster.restart(absent);
    await cluster.sleep(GRACE_MS + 1000);
    await overwrite(client, 5);
    expect(await countOwnIds(cluster, second)).toBeLessThanOrEqual(3 + IDS_ALWAYS_KEPT);
    expect(await readValues(cluster)).toEqual(["v4"]);
  });
});

it("the ids of a node that has crashed are dropped by the other replicas", async () => {
  await runInCluster(OPTIONS, async (cluster) => {
    const absent = await leaveOrphans(cluster, 20);
    const [, second, third] = cluster.listPrimaries("k");
    cluster.kill(second!);
    await cluster.restart(second!);
    const client = cluster.client({ at: third! });
    await overwrite(client, 5);
    expect(await countOwnIds(cluster, second!)).toBeGreaterThan(20);
    await cluster.restart(absent);
    await cluster.sleep(GRACE_MS + 1000);
    await overwrite(client, 5);
    expect(await countOwnIds(cluster, second!)).toBe(IDS_ALWAYS_KEPT);
    expect(await readValues(cluster)).toEqual(["v4"]);
  });
});

it.each(["dvv", "lww"] as const)(
  "%s: the retry of a write that has succeeded does not undo a later delete",
  async (conflicts) => {
    await runInCluster({ ...OPTIONS, keyspace: { conflicts } }, async (cluster) => {
      const [replica] = cluster.listPrimaries("k");
      const late = cluster.client({ at: replica!, ...RETRYING });
      cutLinks(cluster, replica!, ["client1"], 1);
      const retried = trackPromise(late.put("data", KEY, bytes("late")));
      await cluster.sleep(100);
      const client = cluster.client({ at: replica! });
      await overwrite(client, 20);
      await client.delete("data", KEY);
      cutLinks(cluster, replica!, ["client1"], -1);
      await cluster.sleep(3000);
      expect(retried.value).toMatchObject({ attempts: 2 });
      expect(await readValues(cluster)).toEqual([]);
    });
  },
);

it.each(["a replica", "another node"])(
  "writes through %s that were not retried leave no ids, even from clients that write once",
  async (through) => {
    await runInCluster(OPTIONS, async (cluster) => {
      const [replica] = cluster.listPrimaries("k");
      const at = through === "a replica" ? replica! : cluster.listNonPrimaries("k")[0]!;
      for (let i = 0; i < 20; i++) {
        const client = cluster.client({ at });
        await overwrite(client, 1);
        client.close();
      }
      await overwrite(cluster.client({ at }), 20);
      expect(await countOwnIds(cluster, replica!)).toBe(IDS_ALWAYS_KEPT);
    });
  },
);
