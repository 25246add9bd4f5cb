// The clock of a node jumps and is corrected, in a keyspace with last-write-wins.

import { expect, test } from "vitest";
import { PLAN_KEYSPACE } from "../../../cluster/ownership/plan-register.ts";
import { decodeContext } from "../../../cluster/versioning/codec.ts";
import { encodeMessage } from "../../../cluster/wire/codec.ts";
import { encodeAs, integer } from "../../../cluster/wire/description.ts";
import { Kind } from "../../../cluster/wire/message.ts";
import { bytes, runInCluster, type SmallCluster, toSortedTexts } from "./small-cluster.ts";

const HOURS_US = 2 * 3600e6;
const NODES = ["n1", "n2", "n3"];
const OPTIONS = {
  nodes: { dc1: 3 },
  keyspace: { conflicts: "lww" },
  consultsPeers: true,
  storesHints: false,
} as const;

const jump = (cluster: SmallCluster, node: string, byUs: number) =>
  cluster.world.machines.get(node)!.wallClock.jump(byUs);

function put(cluster: SmallCluster, at: string, value: string, count: number, key = "k") {
  return cluster.client({ at }).put("data", bytes(key), bytes(value), { consistency: { count } });
}

async function get(cluster: SmallCluster, at: string): Promise<string[]> {
  const options = { consistency: { count: 3 }, mode: { repair: "blocking" } } as const;
  return toSortedTexts((await cluster.client({ at }).get("data", bytes("k"), options)).values);
}

/** Leaves an acknowledged version from the future on n2 alone. */
async function writeFutureVersion(cluster: SmallCluster): Promise<void> {
  for (const node of ["n1", "n3"]) cluster.failingWrites.add(node);
  jump(cluster, "n2", HOURS_US);
  await put(cluster, "n2", "future", 1);
  jump(cluster, "n2", -HOURS_US);
  await cluster.sleep(2000);
  cluster.failingWrites.clear();
  expect(await cluster.readStored("n1", "k")).toEqual([]);
}

test.each([1, -1])("errors and status name a clock that is off by %i times two hours", (sign) =>
  runInCluster(OPTIONS, async (cluster) => {
    jump(cluster, "n2", sign * HOURS_US);
    await cluster.sleep(4500);
    const message = new RegExp(`clock of n2 is 7,(199|20[01]) s ${sign > 0 ? "ahead" : "behind"}`);
    await expect(put(cluster, "n2", "v", 3)).rejects.toMatchObject({
      code: "CLUSTER_CLOCK",
      message: expect.stringMatching(message),
    });
    for (const node of cluster.nodes.values()) {
      expect(node.findProblems().wrongClocks).toMatchObject([{ id: "n2" }]);
    }
    // Another replica creates the version.
    await put(cluster, "n2", "during", 2);
    expect(await get(cluster, "n1")).toEqual(["during"]);
    jump(cluster, "n2", -sign * HOURS_US);
    await cluster.sleep(1500);
    await put(cluster, "n2", "after", 3);
    expect(await get(cluster, "n1")).toEqual(["after"]);
    await cluster.sleep(3000);
    expect(cluster.nodes.get("n1")!.findProblems().wrongClocks).toEqual([]);
  }),
);

test("a version from the future is kept until it is overwritten, and spares other keys", () =>
  runInCluster(OPTIONS, async (cluster) => {
    await writeFutureVersion(cluster);
    expect(await get(cluster, "n1")).toEqual(["future"]);
    for (const node of NODES) {
      expect(await cluster.readStored(node, "k")).toEqual(["future"]);
      await put(cluster, node, `by ${node}`, 3, "other");
    }
    const { context } = await cluster.client().get("data", bytes("other"));
    expect(decodeContext(context!).timeMs).toBeLessThan(Date.UTC(2026, 0, 1, 0, 1));
    for (const node of NODES) {
      await put(cluster, node, `by ${node}`, 2);
      expect(await get(cluster, "n2")).toEqual([`by ${node}`]);
    }
  }));

test.each([true, false])("a write by a replica that lacks it wins (n2 is reached: %s)", (reached) =>
  runInCluster(OPTIONS, async (cluster) => {
    await writeFutureVersion(cluster);
    if (!reached) cluster.failingWrites.add("n2");
    await put(cluster, "n1", "later", 2);
    await cluster.sleep(100);
    cluster.failingWrites.clear();
    for (const node of NODES) expect(await get(cluster, node)).toEqual(["later"]);
    for (const node of NODES) expect(await cluster.readStored(node, "k")).toEqual(["later"]);
  }),
);

test("a write that arrives late does not replace a newer one above the future version", () =>
  runInCluster(OPTIONS, async (cluster) => {
    await writeFutureVersion(cluster);
    cluster.failingWrites.add("n2");
    await put(cluster, "n1", "earlier", 2);
    await cluster.sleep(2000);
    cluster.failingWrites.clear();
    await put(cluster, "n2", "latest", 3);
    for (const node of NODES) expect(await get(cluster, node)).toEqual(["latest"]);
  }));

test.each([100, 3000])(
  "a write %i ms after the jump wins, although the clock is wrong",
  (afterMs) =>
    runInCluster(OPTIONS, async (cluster) => {
      await cluster.sleep(1500);
      for (const node of ["n1", "n3"]) cluster.failingWrites.add(node);
      jump(cluster, "n2", HOURS_US);
      await put(cluster, "n2", "future", 1);
      await cluster.sleep(afterMs);
      cluster.failingWrites.clear();
      await put(cluster, "n1", "later", 3);
      jump(cluster, "n2", -HOURS_US);
      await cluster.sleep(3000);
      expect(await get(cluster, "n1")).toEqual(["later"]);
    }),
);

test("times that were queued while a node was paused do not make its clock look wrong", () =>
  runInCluster(OPTIONS, async (cluster) => {
    await cluster.sleep(2500);
    const payload = encodeAs(integer, Date.UTC(2026, 0, 1) - 20_000);
    const datagram = encodeMessage({ kind: Kind.clock, keyspace: PLAN_KEYSPACE, payload });
    for (const node of ["n1", "n3"]) cluster.world.network.send(node, "n2", datagram);
    await cluster.sleep(50);
    expect(cluster.nodes.get("n2")!.findProblems().wrongClocks).toEqual([]);
  }));
