// Tests complete nodes that join an existing cluster. They are configured with seeds, but not with
// a ring.

import { describe, expect, test } from "vitest";
import { createKeyspace } from "../../../cluster/keyspace.ts";
import type { NodeEvent, NodeParts } from "../../../cluster/node-parts.ts";
import {
  bytes,
  runInCluster,
  type SmallCluster,
  toSortedTexts,
} from "../replication/small-cluster.ts";

const OPTIONS = {
  nodes: { dc1: 4 },
  members: 3,
  seeds: ["n2", "n3"],
  antiEntropy: { intervalMs: 2000, confirmMs: 100 },
  membership: { profile: "local" },
} as const;
const ALL = { consistency: { level: "ALL" } } as const;

test("a node with only seeds serves requests, joins, and can later restart alone", async () => {
  await runInCluster(OPTIONS, async (cluster) => {
    const node = (): ReturnType<typeof cluster.nodes.get> => cluster.nodes.get("n4");
    const client = cluster.client({ at: "n4", attemptsMax: 4 });
    await client.put("data", bytes("k"), bytes("a"), ALL);
    expect(await cluster.readStored("n4", "k")).toEqual([]);
    await node()!.changeRing({ join: [cluster.ringNodes[3]!], leave: ["n1"] });
    for (let i = 0; i < 40 && node()!.ownership.epoch < 4; i++) await cluster.sleep(250);
    expect(await cluster.readStored("n4", "k")).toEqual(["a"]);
    for (const id of ["n1", "n2", "n3", "n4"]) cluster.world.machines.get(id)!.kill();
    cluster.world.machines.get("n4")!.start();
    await cluster.sleep(100);
    const newClient = cluster.client({ at: "n4", attemptsMax: 4 });
    const readOne = { consistency: { count: 1 } };
    expect(toSortedTexts((await newClient.get("data", bytes("k"), readOne)).values)).toEqual(["a"]);
  });
});

describe("a node is refused, and serves no requests", () => {
  /**
   * Restarts n4 on an empty disk. Returns the errors that stopped it, and the refusals that any
   * node reported.
   */
  async function restartAndCollectRefusals(
    overrides: Partial<NodeParts>,
    prepare: (cluster: SmallCluster) => void = () => {},
  ): Promise<{ errors: string[]; events: Set<string> }> {
    const events = new Set<string>();
    const onEvent = (event: NodeEvent): void => {
      if (event.kind === "refused") events.add(`${event.node} by ${event.by}: ${event.reason}`);
    };
    let errors: string[] = [];
    let isRestarted = false;
    const getNodeOverrides = (node: string): Partial<NodeParts> =>
      isRestarted && node === "n4" ? overrides : {};
    await runInCluster({ ...OPTIONS, onEvent, getNodeOverrides }, async (cluster) => {
      const machine = cluster.world.machines.get("n4")!;
      machine.loseDisk();
      isRestarted = true;
      prepare(cluster);
      machine.start();
      await cluster.sleep(3000);
      errors = cluster.world.errors.splice(0).map(({ message }) => message);
      const request = cluster.client({ at: "n4" }).get("data", bytes("k"));
      await expect(request).rejects.toMatchObject({
        code: expect.stringMatching(/CLUSTER_(TIMEOUT|CLOSED)/),
      });
    });
    return { errors, events };
  }

  test("if its keyspaces differ, which both sides report", async () => {
    const keyspaces = [createKeyspace({ name: "data", replicas: { dc1: 2 } })];
    const { errors, events } = await restartAndCollectRefusals({ keyspaces });
    expect(errors).toHaveLength(1);
    expect(errors[0]).toContain("its keyspace data has replicas dc1 2, not dc1 3");
    expect([...events].sort()).toEqual(["n4 by n2: keyspaces", "n4 by n3: keyspaces"]);
  });

  test("if its clock is far off", async () => {
    const { errors, events } = await restartAndCollectRefusals({}, (cluster) => {
      cluster.world.machines.get("n4")!.wallClock.jump(600_000_000);
    });
    expect(errors).toHaveLength(1);
    expect(errors[0]).toMatch(/the other node's clock is \d+ ms behind this node's clock/);
    expect(events).toContain("n4 by n2: clock");
  });
});
