// A hint may be the only copy of an acknowledged write. It must outlive both its target, which is
// declared gone, and the membership of its holder.

import { expect, test, vi } from "vitest";
import type { Liveness } from "../../../cluster/membership/events.ts";
import type { ClusterNode } from "../../../cluster/node.ts";
import { HintStore } from "../../../cluster/replication/hint-store.ts";
import {
  bytes,
  runInCluster,
  type SmallCluster,
  type SmallClusterOptions,
  toSortedTexts,
} from "../replication/small-cluster.ts";

const HOLDER = "n5";
const LOST = "n4";

/** HOLDER never reaches LOST, so it keeps its hints even while a transfer uses that node. */
const holderLiveness: Liveness = { isUp: (node) => node !== LOST, onChange: () => {} };

function createOptions(replicas: number): SmallClusterOptions {
  return {
    nodes: { dc1: 6 },
    members: 5,
    antiEntropy: { intervalMs: 2000, confirmMs: 100 },
    keyspace: { replicas: { dc1: replicas } },
    getNodeOverrides: (node) => (node === HOLDER ? { liveness: holderLiveness } : {}),
  };
}

function getOperator(cluster: SmallCluster): ClusterNode {
  return cluster.nodes.get("n1")!;
}

/** Writes keys at level ANY whose only copy is on HOLDER, with a hint for LOST alone. */
async function writeHintedKeys(cluster: SmallCluster): Promise<string[]> {
  const keys = Array.from({ length: 200 }, (_, i) => `k${i}`)
    .filter((key) => cluster.listPrimaries(key)[0] === LOST)
    .filter((key) => !cluster.listPrimaries(key).includes(HOLDER));
  expect(keys.length).toBeGreaterThan(3);
  using _isolated = vi.spyOn(holderLiveness, "isUp").mockReturnValue(false);
  // Hints for the other primaries are refused, as they are when their backlogs are full.
  using _full = refuseHintsFor(["n1", "n2", "n3"]);
  const client = cluster.client({ at: HOLDER });
  for (const key of keys)
    await client.put("data", bytes(key), bytes(key), { consistency: { level: "ANY" } });
  client.close();
  expect(cluster.nodes.get(HOLDER)!.stats().hints.pending).toBe(keys.length);
  return keys;
}

function refuseHintsFor(targets: readonly string[]): Disposable {
  const { admits } = HintStore.prototype;
  return vi.spyOn(HintStore.prototype, "admits").mockImplementation(function (
    this: HintStore,
    hint,
    copyBytes,
  ) {
    return !targets.includes(hint.target) && admits.call(this, hint, copyBytes);
  });
}

async function waitForStep(cluster: SmallCluster, step: string): Promise<void> {
  const node = getOperator(cluster);
  for (let i = 0; i < 2000 && node.ownership.step !== step; i++) await cluster.sleep(10);
  expect(node.ownership.step).toBe(step);
}

async function expectAllKeys(cluster: SmallCluster, keys: readonly string[]): Promise<void> {
  await cluster.sleep(5000);
  const client = cluster.client({ at: "n1", attemptsMax: 5 });
  for (const key of keys) {
    const { values } = await client.get("data", bytes(key), { consistency: { level: "ALL" } });
    expect(toSortedTexts(values)).toEqual([key]);
  }
  client.close();
}

test.each([3, 1])(
  "a node that leaves passes on its hints for a member that is declared gone, N = %i",
  async (replicas) => {
    await runInCluster(createOptions(replicas), async (cluster) => {
      const node = getOperator(cluster);
      const keys = await writeHintedKeys(cluster);
      await node.changeRing({ leave: [HOLDER] });
      await waitForStep(cluster, "switch");
      cluster.kill(LOST);
      const { waitsFor } = await node.changeStatus();
      expect(waitsFor.at(-1)).toMatchObject({ node: HOLDER, why: "busy" });
      await node.declareGone([LOST], { force: true });
      await waitForStep(cluster, "stable");
      cluster.kill(HOLDER);
      await node.changeRing({ gone: [LOST], force: true });
      await waitForStep(cluster, "stable");
      await expectAllKeys(cluster, keys);
    });
  },
);

test.each([
  { replicas: 3, change: "removed", leave: [HOLDER] },
  { replicas: 3, change: "removed", leave: [] },
  { replicas: 3, change: "replaced", leave: [] },
  { replicas: 1, change: "removed", leave: [HOLDER] },
  { replicas: 1, change: "removed", leave: [] },
  { replicas: 1, change: "replaced", leave: [] },
])(
  "hints for a lost member that is $change reach the new replicas, N = $replicas, leaving: $leave",
  async ({ replicas, change, leave }) => {
    await runInCluster(createOptions(replicas), async (cluster) => {
      cluster.kill(LOST);
      const keys = await writeHintedKeys(cluster);
      const replace = change === "replaced" ? [{ old: LOST, by: cluster.ringNodes[5]! }] : [];
      await getOperator(cluster).changeRing({ gone: [LOST], replace, leave, force: true });
      await waitForStep(cluster, "stable");
      for (const node of leave) cluster.kill(node);
      await expectAllKeys(cluster, keys);
    });
  },
);
