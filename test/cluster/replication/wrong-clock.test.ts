// The clock of a node jumps and is corrected, in a keyspace with last-write-wins.

import { expect, test } from "vitest";
import { PLAN_KEYSPACE } from "../../../cluster/ownership/plan-register.ts";
import { decodeContext } from "../../../cluster/versioning/codec.ts";
import { decodeMessage, encodeMessage } from "../../../cluster/wire/codec.ts";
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
  // The nodes compare their clocks at each full second.
  await cluster.sleep(500);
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

const BEHIND_US = -50e6;

/** Stores a version that n2 lacks, so that only its timestamp can order the next write of n2. */
async function writeWithoutN2(cluster: SmallCluster): Promise<void> {
  cluster.failingWrites.add("n2");
  await put(cluster, "n1", "earlier", 2);
  await cluster.sleep(100);
  cluster.failingWrites.clear();
}

/** Restarts n2 with a clock that is behind, and returns how long it takes to serve. */
async function restartBehind(cluster: SmallCluster, node = "n2"): Promise<number> {
  const machine = cluster.world.machines.get(node)!;
  const stopped = cluster.nodes.get(node);
  machine.kill();
  jump(cluster, node, BEHIND_US);
  machine.recover();
  while (cluster.nodes.get(node) === stopped) await cluster.sleep(1);
  const startMs = cluster.world.nowMs;
  while (cluster.nodes.get(node)!.coordinator === undefined) await cluster.sleep(1);
  return cluster.world.nowMs - startMs;
}

test.each([100, 400, 700])("a node that starts behind at %i ms loses no write", (atMs) =>
  runInCluster(OPTIONS, async (cluster) => {
    await cluster.sleep(atMs);
    await writeWithoutN2(cluster);
    expect(await restartBehind(cluster)).toBeLessThan(500);
    await put(cluster, "n2", "later", 2);
    expect(await get(cluster, "n1")).toEqual(["later"]);
  }),
);

test("a node that is behind, and got no time at its start, acknowledges no write that loses", () =>
  runInCluster(OPTIONS, async (cluster) => {
    await writeWithoutN2(cluster);
    const { network } = cluster.world;
    const send = network.send.bind(network);
    network.send = (from, to, datagram) => {
      if (decodeMessage(datagram).kind !== Kind.clock) send(from, to, datagram);
    };
    expect(await restartBehind(cluster)).toBeLessThan(1000);
    await cluster.sleep(300);
    network.send = send;
    await expect(put(cluster, "n2", "refused", 2)).rejects.toMatchObject({ code: "CLUSTER_CLOCK" });
    await put(cluster, "n2", "later", 2);
    expect(await get(cluster, "n1")).toEqual(["later"]);
  }));

test("silent peers delay a start by a second at most, and do not stop writes", () =>
  runInCluster(OPTIONS, async (cluster) => {
    for (const node of ["n1", "n3"]) cluster.kill(node);
    // The wait for their stamps runs meanwhile.
    expect(await restartBehind(cluster)).toBeLessThan(1100);
    await put(cluster, "n2", "v", 1);
  }));

test("a single node starts at once, and writes whatever its clock does", () =>
  runInCluster(
    { ...OPTIONS, nodes: { dc1: 1 }, keyspace: { conflicts: "lww", replicas: { dc1: 1 } } },
    async (cluster) => {
      expect(await restartBehind(cluster, "n1")).toBeLessThan(100);
      await put(cluster, "n1", "earlier", 1);
      jump(cluster, "n1", BEHIND_US);
      await put(cluster, "n1", "later", 1);
      expect(await cluster.readStored("n1", "k")).toEqual(["later"]);
    },
  ));

test("a node knows that its clock is behind before it joins the ring", () =>
  runInCluster({ ...OPTIONS, nodes: { dc1: 4 }, members: 3 }, async (cluster) => {
    jump(cluster, "n4", BEHIND_US);
    await cluster.sleep(10_000);
    expect(cluster.nodes.get("n4")!.findProblems().wrongClocks).toMatchObject([{ id: "n4" }]);
  }));

test.each([-10.9e6, BEHIND_US])("a write right after a jump of %i us is not lost", (byUs) =>
  runInCluster(OPTIONS, async (cluster) => {
    await cluster.sleep(1500);
    await writeWithoutN2(cluster);
    jump(cluster, "n2", byUs);
    await put(cluster, "n2", "later", 2);
    expect(await get(cluster, "n1")).toEqual(["later"]);
  }),
);

test("right after a jump back, a replica does not prefer its old version to a new one", () =>
  runInCluster(OPTIONS, async (cluster) => {
    for (const node of ["n1", "n3"]) cluster.failingWrites.add(node);
    await put(cluster, "n2", "earlier", 1);
    await cluster.sleep(60_500);
    cluster.failingWrites.clear();
    jump(cluster, "n2", BEHIND_US);
    await put(cluster, "n1", "later", 3);
    expect(await cluster.readStored("n2", "k")).toEqual(["later"]);
  }));

test.each([2, 3])("one of %i nodes notices a jump back while the others are down", (count) =>
  runInCluster(
    { ...OPTIONS, nodes: { dc1: count }, keyspace: { conflicts: "lww", replicas: { dc1: count } } },
    async (cluster) => {
      await cluster.sleep(1500);
      for (const node of cluster.nodes.keys()) if (node !== "n2") cluster.kill(node);
      await cluster.sleep(10_000);
      jump(cluster, "n2", BEHIND_US);
      await expect(put(cluster, "n2", "v", 1)).rejects.toMatchObject({ code: "CLUSTER_CLOCK" });
      jump(cluster, "n2", -BEHIND_US);
      await cluster.sleep(1100);
      await put(cluster, "n2", "v", 1);
    },
  ),
);

test("of two nodes, one writes again when the other is switched off for its fast clock", () =>
  runInCluster(
    { ...OPTIONS, nodes: { dc1: 2 }, keyspace: { conflicts: "lww", replicas: { dc1: 2 } } },
    async (cluster) => {
      jump(cluster, "n1", HOURS_US);
      await cluster.sleep(2500);
      cluster.kill("n1");
      await cluster.sleep(5000);
      await put(cluster, "n2", "v", 1);
    },
  ));
