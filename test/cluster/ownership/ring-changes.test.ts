// Ring changes as an operator requests them, on full cluster nodes. A change has the steps
// "transfer" (keys are copied), "switch" (the new ring takes over) and "stable". A node that is
// declared "gone" is permanently lost with its data, so the change does not wait for it.

import { expect, test } from "vitest";
import type { ClusterNode } from "../../../cluster/node.ts";
import {
  bytes,
  runInCluster,
  type SmallCluster,
  toSortedTexts,
} from "../replication/small-cluster.ts";

const antiEntropy = { intervalMs: 2000, confirmMs: 100 };
const OPTIONS = { nodes: { dc1: 5 }, members: 4, antiEntropy };

function getNode(cluster: SmallCluster, id: string): ClusterNode {
  return cluster.nodes.get(id)!;
}

function matchChangeError(message: string): object {
  return { code: "CLUSTER_CHANGE", message: expect.stringContaining(message) };
}

test("a dry run reports the data that would move, and changes nothing", async () => {
  await runInCluster(OPTIONS, async (cluster) => {
    const node = getNode(cluster, "n2");
    const request = { join: [cluster.ringNodes[4]!] };
    const preview = await node.changeRing(request, { dryRun: true });
    // `idealShare` is the smallest fraction of the ring that must change owner.
    expect(preview).toMatchObject({ idealShare: 1 / 5, losses: [] });
    expect(preview.nodes).toHaveLength(5);
    await cluster.sleep(2000);
    expect(node.ownership.epoch).toBe(1);
    expect(await node.changeRing(request)).toEqual(preview);
    expect(node.ownership).toMatchObject({ epoch: 2, step: "transfer" });
    const another = node.changeRing({ leave: ["n1"] }, { dryRun: true });
    await expect(another).rejects.toMatchObject(matchChangeError("already in progress"));
  });
});

test("a joining node must respond, and a node declared gone must not", async () => {
  await runInCluster(OPTIONS, async (cluster) => {
    const node = getNode(cluster, "n2");
    cluster.world.machines.get("n5")!.kill();
    const joining = node.changeRing({ join: [cluster.ringNodes[4]!] });
    await expect(joining).rejects.toMatchObject(
      matchChangeError("n5 does not respond; start it first"),
    );
    const losing = node.changeRing({ gone: ["n3"] });
    await expect(losing).rejects.toMatchObject(
      matchChangeError("cannot declare n3 gone, because it still responds"),
    );
    expect(node.ownership.epoch).toBe(1);
  });
});

test("a change is rejected if a node cannot take over keys; the error names it", async () => {
  await runInCluster({ ...OPTIONS, withoutAntiEntropy: "n3" }, async (cluster) => {
    const joining = getNode(cluster, "n2").changeRing({ join: [cluster.ringNodes[4]!] });
    await expect(joining).rejects.toMatchObject(matchChangeError("n3 blocks all ring changes"));
    const own = getNode(cluster, "n3").changeRing({ join: [cluster.ringNodes[4]!] });
    await expect(own).rejects.toMatchObject(matchChangeError("remove `antiEntropy: false`"));
  });
});

test("a member that dies during the switch step can be declared gone", async () => {
  await runInCluster(OPTIONS, async (cluster) => {
    const node = getNode(cluster, "n2");
    await node.changeRing({ join: [cluster.ringNodes[4]!] });
    const early = node.declareGone(["n4"]);
    await expect(early).rejects.toMatchObject(
      matchChangeError("cannot declare n4 gone, because it still responds"),
    );
    for (let i = 0; i < 500 && node.ownership.step !== "switch"; i++) await cluster.sleep(10);
    for (const dead of ["n4", "n5"]) cluster.kill(dead);
    await cluster.sleep(3000);
    const waitsFor = ["n4", "n5"].map((id) => ({ node: id, why: "silent" }));
    expect(await node.changeStatus()).toMatchObject({ step: "switch", waitsFor });
    await expect(node.abandonChange()).rejects.toMatchObject(
      matchChangeError("can no longer be abandoned"),
    );
    await node.declareGone(["n4"]);
    // Declaring two nodes gone one at a time risks the same data as declaring both at once.
    const other = node.declareGone(["n5"]);
    await expect(other).rejects.toMatchObject(
      matchChangeError("removing n4, n5 may lose acknowledged writes"),
    );
    await node.declareGone(["n5"], { force: true });
    await cluster.sleep(3000);
    expect(node.ownership).toMatchObject({ step: "stable", epoch: 6 });
    await node.changeRing({ gone: ["n4", "n5"], force: true });
    await expect(node.declareGone(["n1"])).rejects.toMatchObject({ code: "CLUSTER_CHANGE" });
  });
});

test.each(["n3", "n4"])("voter %s can be declared gone while the voters change", async (lost) => {
  await runInCluster(OPTIONS, async (cluster) => {
    const node = getNode(cluster, "n2");
    await node.changeRing({ leave: ["n1"] });
    for (let i = 0; i < 500 && node.ownership.step !== "switch"; i++) await cluster.sleep(10);
    cluster.kill(lost);
    await node.declareGone([lost]);
    await cluster.sleep(3000);
    expect(node.ownership.step).toBe("stable");
  });
});

test("the status lists the nodes that a change waits for, excluding gone nodes", async () => {
  await runInCluster(OPTIONS, async (cluster) => {
    const node = getNode(cluster, "n2");
    expect(await node.changeStatus()).toMatchObject({ epoch: 1, step: "stable", waitsFor: [] });
    cluster.world.machines.get("n4")!.kill();
    cluster.setBelievedUp("n4", false);
    await node.changeRing({ join: [cluster.ringNodes[4]!] });
    await cluster.sleep(8000);
    const status = await node.changeStatus();
    expect(status).toMatchObject({ epoch: 2, step: "transfer" });
    expect(status.forMs).toBeGreaterThan(8000);
    // `says` is the node's own description of its remaining work: n5 is still copying its keys.
    expect(status.waitsFor).toEqual([
      { node: "n4", why: "silent" },
      {
        node: "n5",
        why: "busy",
        says: expect.stringMatching(/^it takes over keys .*\(\d+ % copied\)$/),
      },
    ]);
    await node.abandonChange();
    await node.changeRing({ replace: [{ old: "n4", by: { id: "n5" } }], gone: ["n4"] });
    await cluster.sleep(8000);
    expect(await node.changeStatus()).toMatchObject({ step: "stable", waitsFor: [] });
    const ids = node.ownership.ring.nodes.map(({ id }) => id);
    expect(ids).toEqual(["n1", "n2", "n3", "n5"]);
  });
});

test("a lost data centre can be removed with force, and the rest keep serving", async () => {
  const options = {
    nodes: { dc1: 3, dc2: 1 },
    keyspace: { replicas: { dc1: 3, dc2: 1 } },
    antiEntropy,
  };
  await runInCluster(options, async (cluster) => {
    const client = cluster.client({ at: "n1" });
    await client.put("data", bytes("k"), bytes("v"));
    cluster.kill("n4");
    const node = getNode(cluster, "n1");
    const unforced = node.changeRing({ gone: ["n4"] });
    await expect(unforced).rejects.toMatchObject(matchChangeError("requires 1 replica in dc2"));
    const { losses } = await node.changeRing({ gone: ["n4"], force: true });
    expect(losses).toHaveLength(1);
    for (let i = 0; i < 100 && node.ownership.step !== "stable"; i++) await cluster.sleep(200);
    expect(node.ownership.ring.nodes.map(({ id }) => id)).toEqual(["n1", "n2", "n3"]);
    const again = cluster.client({ at: "n2", attemptsMax: 4 });
    expect(toSortedTexts((await again.get("data", bytes("k"))).values)).toEqual(["v"]);
    await again.put("data", bytes("k2"), bytes("v"));
  });
});
