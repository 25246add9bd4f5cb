// Tests real nodes that add and remove other nodes, in virtual time.

import { expect, test } from "vitest";
import { ClusterError } from "../../../cluster/errors.ts";
import type { NodeEvent } from "../../../cluster/node-parts.ts";
import type { AutoscaleEvent } from "../../../cluster/ownership/autoscale-decision.ts";
import type {
  AutoscaleSettings,
  Provider,
  Wish,
} from "../../../cluster/ownership/autoscale-settings.ts";
import type { NodeId } from "../../../cluster/runtime.ts";
import { bytes, runInCluster, type SmallCluster } from "../replication/small-cluster.ts";

const SETTINGS: AutoscaleSettings = {
  min: 3,
  max: 5,
  requestsPerSecond: 12,
  intervalMs: 250,
  smoothingMs: 1000,
  coolDownMs: 4000,
  graceMs: 3000,
};

interface AutoscaleFixture {
  readonly cluster: SmallCluster;
  readonly events: AutoscaleEvent[];
  readonly stopped: NodeId[];
  /** Returns the members of the ring, according to node n1. */
  getMembers(): readonly NodeId[];
  /** Sends sequential writes for `forMs`, with a pause of `pauseMs` after each. */
  sendWrites(forMs: number, pauseMs: number): Promise<void>;
}

const isAutoscaleEvent = (event: NodeEvent): event is AutoscaleEvent =>
  event.kind === "scaling" || event.kind === "machine" || event.kind === "scaling-failed";

/**
 * Runs the script on a cluster of three nodes, with three spare machines that the provider can
 * start.
 */
function runWithAutoscaler(
  settings: Partial<AutoscaleSettings>,
  provider: Partial<Provider>,
  script: (fixture: AutoscaleFixture) => Promise<void>,
): Promise<void> {
  const events: AutoscaleEvent[] = [];
  const stopped: NodeId[] = [];
  const standBy = ["n4", "n5", "n6"];
  const spare = [...standBy];
  let machines: SmallCluster["world"]["machines"] | undefined;
  const autoscale = {
    settings: { ...SETTINGS, ...settings },
    provider: {
      start: async (count: number, { dc }: Pick<Wish, "dc">) =>
        spare.splice(0, count).map((id) => {
          machines!.get(id)!.switchOn();
          return { id, capacity: 1, rack: id, dc };
        }),
      stop: async (node: NodeId) => {
        machines!.get(node)!.switchOff();
        stopped.push(node);
      },
      ...provider,
    },
  };
  const onEvent = (event: NodeEvent): void => {
    if (isAutoscaleEvent(event)) events.push(event);
  };
  const antiEntropy = { intervalMs: 2000, confirmMs: 100 };
  // With two replicas and one rack per node, small rings are planned quickly.
  const keyspace = { replicas: { dc1: 2 } };
  const shape = { nodes: { dc1: 6 }, members: 3, standBy, keyspace };
  const options = { ...shape, antiEntropy, autoscale, onEvent };
  return runInCluster(options, async (cluster) => {
    machines = cluster.world.machines;
    const client = cluster.client({ attemptsMax: 4 });
    const members = () => cluster.nodes.get("n1")!.ownership.ring.nodes.map(({ id }) => id);
    const sendWrites = async (forMs: number, pauseMs: number): Promise<void> => {
      const endMs = cluster.world.nowMs + forMs;
      for (let i = 0; cluster.world.nowMs < endMs; i++) {
        await client.put("data", bytes(`key ${i % 50}`), bytes("value")).catch((error) => {
          if (!(error instanceof ClusterError)) throw error;
        });
        await cluster.sleep(pauseMs);
      }
    };
    await script({ cluster, events, stopped, getMembers: members, sendWrites });
  });
}

test("nodes are added under load, and removed and stopped when the load drops", async () => {
  await runWithAutoscaler({}, {}, async ({ events, stopped, getMembers, sendWrites }) => {
    await sendWrites(9000, 40);
    expect(getMembers().length).toBeGreaterThan(3);
    const grown = getMembers();
    await sendWrites(25_000, 1000);
    expect(getMembers()).toHaveLength(3);
    expect(getMembers()).toContain("n1");
    const gone = grown.filter((node) => !getMembers().includes(node));
    expect(stopped).toEqual(expect.arrayContaining(gone));
    for (const node of stopped) {
      const steps = events.flatMap((event) =>
        event.kind === "machine" && event.node === node ? [event.step] : [],
      );
      expect(steps.slice(-2)).toEqual(["dismissed", "stopped"]);
    }
    const added = events.find((event) => event.kind === "scaling" && event.action === "add");
    expect(added).toMatchObject({ dc: "dc1", nodes: 3, epoch: 1, isDryRun: false });
    expect(added).toMatchObject({
      reason: expect.stringMatching(/^requests require \d nodes \(currently 3\)$/),
    });
  });
});

test("a dry run reports its decisions, but does not act on them", async () => {
  await runWithAutoscaler({ isDryRun: true }, {}, async ({ events, getMembers, sendWrites }) => {
    await sendWrites(5000, 40);
    expect(getMembers()).toEqual(["n1", "n2", "n3"]);
    const kinds = new Set(
      events.map((event) => (event.kind === "scaling" ? event.action : event.kind)),
    );
    expect(kinds).toEqual(new Set(["none", "add"]));
    expect(events.every((event) => event.kind !== "scaling" || event.isDryRun)).toBe(true);
  });
});

test("a provider failure is reported, and the request is retried", async () => {
  let startCalls = 0;
  const start = async (): Promise<never> => {
    startCalls++;
    throw new Error("no quota");
  };
  await runWithAutoscaler({}, { start }, async ({ events, getMembers, sendWrites }) => {
    await sendWrites(5000, 40);
    expect(getMembers()).toEqual(["n1", "n2", "n3"]);
    expect(startCalls).toBeGreaterThan(2);
    const message = "the machine provider failed: Error: no quota";
    expect(events).toContainEqual(expect.objectContaining({ kind: "scaling-failed", message }));
  });
});

test("skips a new node that never reports its load, or goes silent while joining", async () => {
  await runWithAutoscaler({}, {}, async ({ cluster, events, getMembers, sendWrites }) => {
    cluster.silence("n4", true);
    const { ownership } = cluster.nodes.get("n1")!;
    while (cluster.nodes.get("n1")!.ownership.step === "stable") await sendWrites(500, 40);
    expect(events).toContainEqual(expect.objectContaining({ node: "n4", step: "missing" }));
    cluster.silence("n5", true);
    await sendWrites(9000, 40);
    expect(getMembers()).toEqual(["n1", "n2", "n3", "n6"]);
    // There were two changes: the first was abandoned (2 epochs), and the second completed (3
    // epochs).
    expect(cluster.nodes.get("n1")!.ownership.epoch).toBe(ownership.epoch + 2 + 3);
  });
});
