import { expect, test } from "vitest";
import type { Consistency } from "../../../cluster/replication/consistency.ts";
import { bytes, runInCluster, type SmallCluster } from "./small-cluster.ts";

const SLOPPY = { keyspace: { quorum: "sloppy" } } as const;
const WITHOUT_HINTS = { getNodeOverrides: () => ({ storesHints: false }) };

function put(cluster: SmallCluster, at: string, consistency: Consistency) {
  return cluster.client({ at }).put("data", bytes("k"), bytes("v"), { consistency });
}

async function listHolders(cluster: SmallCluster): Promise<string[]> {
  const ids = [...cluster.nodes.keys()].sort();
  const stored = await Promise.all(ids.map((id) => cluster.readStored(id, "k")));
  return ids.filter((_, i) => stored[i]!.length > 0);
}

function countStoredHints(cluster: SmallCluster): number {
  return [...cluster.nodes.values()].reduce((sum, node) => sum + node.stats().hints.stored, 0);
}

test.each(["down", "silent"])(
  "a replica that is %s gets no hint and no stand-in",
  async (state) => {
    await runInCluster({ ...SLOPPY, ...WITHOUT_HINTS }, async (cluster) => {
      const [absent, ...present] = cluster.listPrimaries("k");
      if (state === "down") cluster.setBelievedUp(absent!, false);
      else cluster.silence(absent!, true);
      await put(cluster, cluster.listNonPrimaries("k")[0]!, { level: "QUORUM" });
      await cluster.sleep(3000);
      expect(countStoredHints(cluster)).toBe(0);
      expect(await listHolders(cluster)).toEqual(present.toSorted());
    });
  },
);

test.each([
  { level: "QUORUM", quorum: "sloppy", down: 2, up: "1 of 2" },
  { level: "ANY", quorum: "sloppy", down: 3, up: "0 of 1" },
  { level: "ANY", quorum: "strict", down: 3, up: "0 of 1" },
] as const)("a $quorum write at $level needs replicas", async ({ level, quorum, down, up }) => {
  await runInCluster({ keyspace: { quorum }, ...WITHOUT_HINTS }, async (cluster) => {
    const at = cluster.listNonPrimaries("k")[0]!;
    for (const id of cluster.listPrimaries("k").slice(0, down)) cluster.setBelievedUp(id, false);
    await expect(put(cluster, at, { level })).rejects.toMatchObject({
      code: "CLUSTER_UNAVAILABLE",
      fate: "not-done",
      message: expect.stringContaining(`${up} nodes, and ${at} uses no stand-ins`),
    });
    expect(await listHolders(cluster)).toEqual([]);
    // A stand-in would report the key as absent, although it never receives any writes.
    const read = cluster.client({ at }).get("data", bytes("k"));
    await expect(read).rejects.toMatchObject({ code: "CLUSTER_UNAVAILABLE" });
  });
});

test("a node without hints refuses to stand in for a coordinator with hints", async () => {
  const getNodeOverrides = (node: string) => ({ storesHints: node === "n1" });
  await runInCluster({ ...SLOPPY, getNodeOverrides }, async (cluster) => {
    const keys = Array.from({ length: 20 }, (_, i) => `k${i}`);
    const key = keys.find((each) => cluster.listPrimaries(each).includes("n1"))!;
    for (const id of cluster.listPrimaries(key)) cluster.setBelievedUp(id, id === "n1");
    const standIns = cluster.listNonPrimaries(key);
    const written = cluster.client({ at: "n1" }).put("data", bytes(key), bytes("v"));
    await expect(written).rejects.toMatchObject({
      code: "CLUSTER_QUORUM",
      message: expect.stringContaining(`${standIns.join(", ")} refused to stand in`),
    });
    for (const id of standIns) expect(await cluster.readStored(id, key)).toEqual([]);
  });
});

test("hints from before the switch are still delivered", async () => {
  let storesHints = true;
  await runInCluster({ getNodeOverrides: () => ({ storesHints }) }, async (cluster) => {
    const [absent, holder] = cluster.listPrimaries("k") as string[];
    cluster.setBelievedUp(absent!, false);
    await put(cluster, holder!, { level: "QUORUM" });
    await cluster.sleep(100);
    storesHints = false;
    cluster.kill(holder!);
    await cluster.restart(holder!);
    expect(await cluster.readStored(absent!, "k")).toEqual([]);
    cluster.setBelievedUp(absent!, true);
    await cluster.sleep(3000);
    expect(await cluster.readStored(absent!, "k")).toEqual(["v"]);
  });
});
