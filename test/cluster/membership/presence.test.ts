// Tests complete nodes that use membership to detect which nodes are up.

import { expect, test } from "vitest";
import type { ClusterError } from "../../../cluster/errors.ts";
import { Presence } from "../../../cluster/membership/presence.ts";
import type { NodeEvent } from "../../../cluster/node-parts.ts";
import { Probes } from "../../../cluster/simulation/world/probes.ts";
import { MemoryDisk } from "../../../engines/storage/memory-disk/memory-disk.ts";
import { Random } from "../../../workloads/random.ts";
import { bytes, runInCluster, toSortedTexts } from "../replication/small-cluster.ts";
import { CLUSTER, createMemberDatagram, NO_META } from "./member-harness.ts";
import { createVirtualTime } from "./virtual-time.ts";

const ALL = { consistency: { level: "ALL" } } as const;

/** Each row's time is ample for all nodes to detect a failure. Phi accrual has no suspect state. */
test.each([
  ["swim", 15_000, ["joined", "suspect", "dead", "alive"]],
  ["phi", 60_000, ["joined", "dead", "alive"]],
] as const)("with %s, requests skip a dead node until it restarts", async (...row) => {
  const [detector, detectionMs, expected] = row;
  const events: NodeEvent[] = [];
  const onEvent = (event: NodeEvent): number => events.push(event);
  const options = {
    nodes: { dc1: 3 },
    membership: { profile: "local", detector },
    onEvent,
  } as const;
  await runInCluster(options, async (cluster) => {
    const client = cluster.client({ at: "n1" });
    await client.put("data", bytes("k"), bytes("a"), ALL);
    cluster.world.machines.get("n3")!.kill();
    await cluster.sleep(detectionMs);
    const refused = client.put("data", bytes("k"), bytes("b"), ALL);
    await expect(refused).rejects.toMatchObject({ code: "CLUSTER_UNAVAILABLE" });
    expect(toSortedTexts((await client.get("data", bytes("k"))).values)).toEqual(["a"]);
    cluster.world.machines.get("n3")!.start();
    await cluster.sleep(detectionMs);
    await client.put("data", bytes("k"), bytes("b"), ALL);
    const kinds = new Set(events.map(({ kind }) => kind));
    for (const kind of expected) expect(kinds).toContain(kind);
  });
});

test("of two processes with the same name, the one that started later is rejected", async () => {
  for (const isLater of [true, false]) {
    const { clock, timers, pass } = createVirtualTime();
    const probes = new Probes(new Random(1));
    const rejections: string[] = [];
    const presence = new Presence({
      runtime: {
        nodeId: "me",
        timers,
        random: new Random(1),
        probes,
        files: new MemoryDisk().mount(),
        clock: { nowMs: clock.nowMs, wallMs: () => 1e12 },
      },
      cluster: CLUSTER,
      dir: "/data",
      seeds: [],
      nodes: () => ["me"],
      epoch: () => 1,
      send: () => {},
      onEvent: () => {},
      onEpoch: () => {},
      onRejected: ({ code, message }) => rejections.push(`${code}: ${message}`),
    });
    await presence.start();
    // The boot id of the other process. A process that started later has a higher id.
    const boot = isLater ? 1 : Number.MAX_SAFE_INTEGER;
    for (const incarnation of [10, 20, 30]) {
      const fields = { node: "me", incarnation, boot, meta: NO_META };
      presence.receive("x", createMemberDatagram(1, { kind: "alive", ...fields }));
    }
    await pass(2000);
    const text =
      "CLUSTER_REFUSED: me was refused by me: another process is already using this node name";
    expect(rejections.map((rejection) => rejection.slice(0, text.length))).toEqual(
      isLater ? [text] : [],
    );
    presence.stop();
  }
});

test("a node that was never discovered counts as down after a grace period", async () => {
  await runInCluster({ nodes: { dc1: 3 }, membership: { profile: "local" } }, async (cluster) => {
    for (const node of ["n1", "n2", "n3"]) cluster.world.machines.get(node)!.kill();
    cluster.world.machines.get("n1")!.start();
    const client = cluster.client({ at: "n1" });
    const tryPut = (): Promise<string> =>
      client.put("data", bytes("k"), bytes("a"), ALL).then(
        () => "done",
        (error: ClusterError) => error.code,
      );
    await cluster.sleep(100);
    expect(await tryPut()).toBe("CLUSTER_TIMEOUT");
    await cluster.sleep(15_000);
    expect(await tryPut()).toBe("CLUSTER_UNAVAILABLE");
  });
});
