// Hinted handoff on full cluster nodes, step by step.

import { describe, expect, it } from "vitest";
import type { NodeEvent } from "../../../cluster/node-parts.ts";
import {
  beginChange,
  completeRingChange,
  foundingOwnership,
  switchOver,
} from "../../../cluster/ownership/ownership.ts";
import {
  addHintCounters,
  type HintCounters,
  type HintsEvent,
  ZERO_HINT_COUNTERS,
} from "../../../cluster/replication/backlog.ts";
import { fixedPartitions } from "../../../cluster/ring/fixed-partitions.ts";
import { plan } from "../../../cluster/ring/plan.ts";
import { Random } from "../../../workloads/random.ts";
import { bytes, runInCluster, type SmallCluster, toSortedTexts } from "./small-cluster.ts";

const sloppy = { keyspace: { quorum: "sloppy" } } as const;
const ALL = { consistency: { level: "ALL" } } as const;

/** Sums the hint counters of all nodes. */
function sumHintCounters({ nodes }: SmallCluster): HintCounters {
  return [...nodes.values()]
    .map((node) => node.stats().hints)
    .reduce(addHintCounters, ZERO_HINT_COUNTERS);
}

/** Returns `count` keys for which the node is a primary. */
function findKeysOwnedBy(cluster: SmallCluster, node: string, count: number): string[] {
  const keys: string[] = [];
  for (let i = 0; keys.length < count; i++) {
    if (cluster.listPrimaries(`key ${i}`).includes(node)) keys.push(`key ${i}`);
  }
  return keys;
}

async function putAll(cluster: SmallCluster, keys: readonly string[]): Promise<void> {
  const client = cluster.client();
  for (const key of keys) await client.put("data", bytes(key), bytes(`of ${key}`), ALL);
}

/** Returns those of `keys` whose value the node holds. */
async function listHeldKeys(cluster: SmallCluster, node: string, keys: readonly string[]) {
  const held: string[] = [];
  for (const key of keys) {
    if ((await cluster.readStored(node, key)).includes(`of ${key}`)) held.push(key);
  }
  return held;
}

describe("hints", () => {
  it("are delivered after their holders restart (riak_test gh_riak_core_154)", async () => {
    const events: HintsEvent[] = [];
    const onEvent = (event: NodeEvent): void => {
      if (event.kind === "hints") events.push(event);
    };
    // `upkeepBytesPerSecond` limits the bandwidth of maintenance, which includes hint delivery.
    const slow = { ...sloppy, upkeepBytesPerSecond: 600, onEvent };
    await runInCluster(slow, async (cluster) => {
      const keys = findKeysOwnedBy(cluster, "n1", 150);
      cluster.setBelievedUp("n1", false);
      await putAll(cluster, keys);
      expect(sumHintCounters(cluster)).toMatchObject({ stored: 150, pending: 150, refused: 0 });
      cluster.setBelievedUp("n1", true);
      await cluster.sleep(800);
      const before = await listHeldKeys(cluster, "n1", keys);
      expect(before.length).toBeGreaterThan(10);
      expect(before.length).toBeLessThan(75);
      for (const id of ["n2", "n3", "n4", "n5"]) {
        cluster.world.machines.get(id)!.losePower();
        cluster.world.machines.get(id)!.recover();
      }
      await cluster.sleep(12_000);
      expect(await listHeldKeys(cluster, "n1", keys)).toEqual(keys);
      expect(sumHintCounters(cluster)).toMatchObject({ pending: 0, bytes: 0, expired: 0 });
      const reportedDeliveries = events.reduce((sum, { delivered }) => sum + delivered, 0);
      expect(reportedDeliveries).toBeGreaterThan(50);
    });
  });

  it("are delivered in the order in which they were stored", async () => {
    await runInCluster({ ...sloppy, upkeepBytesPerSecond: 1500 }, async (cluster) => {
      const keys = findKeysOwnedBy(cluster, "n1", 60);
      cluster.setBelievedUp("n1", false);
      await putAll(cluster, keys);
      cluster.setBelievedUp("n1", true);
      await cluster.sleep(500);
      const held = await listHeldKeys(cluster, "n1", keys);
      expect(held.length).toBeGreaterThan(5);
      // Two nodes hold the hints, and each delivers its own in order.
      expect(keys.indexOf(held.at(-1)!)).toBeLessThan(held.length + 30);
    });
  });

  it("are rejected over the limit, which counts as a failed write on the fallback", async () => {
    const refusals: HintsEvent[] = [];
    const onEvent = (event: NodeEvent): void => {
      if (event.kind === "hints" && event.refused > 0) refusals.push(event);
    };
    await runInCluster({ ...sloppy, hints: { countMax: 3 }, onEvent }, async (cluster) => {
      const keys = findKeysOwnedBy(cluster, "n1", 20);
      cluster.setBelievedUp("n1", false);
      const client = cluster.client();
      let refused = 0;
      for (const key of keys) {
        const put = client.put("data", bytes(key), bytes("a"), ALL);
        await put.catch((error: unknown) => {
          expect(error).toMatchObject({ code: "CLUSTER_QUORUM" });
          refused++;
        });
      }
      // A failed write may also leave hints for replicas that are up but had not responded yet.
      // Wait until those hints have been delivered.
      await cluster.sleep(1500);
      const { pending, refused: counted } = sumHintCounters(cluster);
      expect(pending).toBeLessThanOrEqual(3 * 4);
      expect(refused).toBeGreaterThanOrEqual(20 - pending);
      expect(counted).toBeGreaterThanOrEqual(refused);
      // A hint that is already stored can be replaced, even at the limit.
      const [first] = keys;
      await client.put("data", bytes(first!), bytes("b"), ALL);
      expect(sumHintCounters(cluster)).toMatchObject({ superseded: 1, pending });
      // A quorum of two primaries is enough, so this write does not depend on a fallback.
      await client.put("data", bytes(keys.at(-1)!), bytes("b"));
      await cluster.sleep(1500);
      expect(refusals.reduce((sum, event) => sum + event.refused, 0)).toBe(
        sumHintCounters(cluster).refused,
      );
      expect(refusals.map(({ node }) => node)).toContain("n1");
    });
  });

  it("do not resurrect a value that was deleted while they were pending", async () => {
    await runInCluster(sloppy, async (cluster) => {
      const [first] = cluster.listPrimaries("k");
      cluster.setBelievedUp(first!, false);
      const client = cluster.client();
      const { answeredBy } = await client.put("data", bytes("k"), bytes("a"), ALL);
      const hintHolder = answeredBy.fallbacks[0]!;
      // The holder of the hint is down while the primary returns and receives the delete.
      cluster.world.machines.get(hintHolder)!.losePower();
      cluster.setBelievedUp(hintHolder, false);
      cluster.setBelievedUp(first!, true);
      const { context } = await client.get("data", bytes("k"));
      await client.delete("data", bytes("k"), { ...ALL, context: context! });
      cluster.world.machines.get(hintHolder)!.recover();
      cluster.setBelievedUp(hintHolder, true);
      await cluster.sleep(3000);
      expect(sumHintCounters(cluster)).toMatchObject({ pending: 0, delivered: 1 });
      // A tombstone has an empty value.
      expect(await cluster.readStored(first!, "k")).toEqual([""]);
      expect(toSortedTexts((await client.get("data", bytes("k"), ALL)).values)).toEqual([]);
    });
  });

  it("leave no copy on the fallback node after delivery", async () => {
    await runInCluster(sloppy, async (cluster) => {
      const keys = findKeysOwnedBy(cluster, "n1", 30);
      cluster.setBelievedUp("n1", false);
      await putAll(cluster, keys);
      cluster.setBelievedUp("n1", true);
      await cluster.sleep(3000);
      for (const id of cluster.nodes.keys()) {
        const ownedKeys = keys.filter((key) => cluster.listPrimaries(key).includes(id));
        expect(await listHeldKeys(cluster, id, keys), id).toEqual(ownedKeys);
      }
      // A later write on the fallback node gets a new version, and becomes a sibling.
      const [key] = keys;
      const [first, second, third] = cluster.listPrimaries(key!);
      const [other] = cluster.listNonPrimaries(key!);
      for (const node of [first!, second!, third!]) cluster.setBelievedUp(node, false);
      await cluster.client({ at: other! }).put("data", bytes(key!), bytes("later"));
      for (const node of [first!, second!, third!]) cluster.setBelievedUp(node, true);
      await cluster.sleep(3000);
      expect(await cluster.readStored(first!, key!)).toEqual(["later", `of ${key}`]);
    });
  });

  it("go to the other owners when they expire, and reach the target from there", async () => {
    // `confirmMs` is how long a difference must persist before anti-entropy repairs it.
    const antiEntropy = { intervalMs: 600_000, confirmMs: 100 };
    const options = { ...sloppy, antiEntropy, hints: { windowMs: 3000 } };
    await runInCluster(options, async (cluster) => {
      const [first, second, third] = cluster.listPrimaries("k");
      for (const node of [first!, second!, third!]) cluster.setBelievedUp(node, false);
      cluster.silence(first!, true);
      // Only fallback nodes have the value.
      await cluster.client().put("data", bytes("k"), bytes("a"));
      await cluster.sleep(5000);
      // All owners are down, so the expired hints cannot be handed to any of them.
      expect(sumHintCounters(cluster)).toMatchObject({ pending: 3, expired: 0 });
      for (const node of cluster.listPrimaries("k").slice(1)) cluster.setBelievedUp(node, true);
      await cluster.sleep(2000);
      expect(sumHintCounters(cluster).pending).toBe(0);
      expect(sumHintCounters(cluster).expired).toBeGreaterThan(0);
      expect(await cluster.readStored(second!, "k")).toEqual(["a"]);
      expect(await cluster.readStored(third!, "k")).toEqual(["a"]);
      expect(await cluster.readStored(first!, "k")).toEqual([]);
      cluster.silence(first!, false);
      cluster.setBelievedUp(first!, true);
      await cluster.sleep(10_000);
      expect(await cluster.readStored(first!, "k")).toEqual(["a"]);
    });
  });

  it("for a node that left the ring are delivered to the key's current owners", async () => {
    const options = { ...sloppy, antiEntropy: { intervalMs: 600_000, confirmMs: 100 } };
    await runInCluster(options, async (cluster) => {
      const [key] = findKeysOwnedBy(cluster, "n5", 1);
      const primaries = cluster.listPrimaries(key!);
      for (const node of primaries) cluster.setBelievedUp(node, false);
      await cluster.client().put("data", bytes(key!), bytes("a"));
      // Replace the initial ring with one without n5, which is declared permanently lost (`gone`).
      const founding = foundingOwnership("ringbench", cluster.ring, ["n1", "n2", "n3"]);
      const rules = { replicas: cluster.keyspace.replicas };
      const remainingNodes = cluster.ringNodes.slice(0, 4);
      const { ring } = plan(
        cluster.ring,
        remainingNodes,
        rules,
        fixedPartitions(16),
        new Random(2),
      );
      const change = { ring, voters: ["n1", "n2", "n3"], gone: ["n5"] };
      const last = completeRingChange(switchOver(beginChange(founding, change)));
      for (const node of cluster.nodes.values()) node.learn(last);
      for (const node of primaries) if (node !== "n5") cluster.setBelievedUp(node, true);
      await cluster.sleep(4000);
      expect(sumHintCounters(cluster)).toMatchObject({ pending: 0 });
      expect(sumHintCounters(cluster).superseded).toBeGreaterThan(0);
      const holders: string[] = [];
      for (const id of cluster.nodes.keys()) {
        if ((await cluster.readStored(id, key!)).length > 0) holders.push(id);
      }
      expect(holders).toHaveLength(3);
      expect(holders).not.toContain("n5");
    });
  });
});
