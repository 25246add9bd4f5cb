import { describe, expect, test } from "vitest";
import { ClusterError } from "../../../cluster/errors.ts";
import { createKeyspace, type KeyspaceSettings } from "../../../cluster/keyspace.ts";
import type { RefusedEvent } from "../../../cluster/membership/events.ts";
import { Admission } from "../../../cluster/ownership/admission.ts";
import {
  decodeOwnership,
  foundingOwnership,
  type Ownership,
} from "../../../cluster/ownership/ownership.ts";
import { encodeOwnershipMessage } from "../../../cluster/ownership/ownership-messages.ts";
import type { Ring } from "../../../cluster/ring/ring.ts";
import { Random } from "../../../workloads/random.ts";
import { createVirtualTime, type VirtualTime } from "../membership/virtual-time.ts";
import { createEvenRing, createRacks } from "../ring/clusters.ts";

const NODES = createRacks([1, 1]).map((node, i) => ({ ...node, id: `n${i + 1}` }));
const RING = createEvenRing(NODES, ["n1", "n2"]);
/**
 * Returns a cluster's initial ownership. Its founding id (`founding`) is a checksum of the initial
 * ring, which distinguishes clusters with the same name. Clients send the id 0.
 */
const createOwnership = (ring: Ring, cluster = "here"): Ownership =>
  foundingOwnership(cluster, ring, ["n1"]);
const createDataKeyspace = (settings: Partial<KeyspaceSettings> = {}) =>
  createKeyspace({ name: "data", replicas: { a: 2 }, ...settings });

interface TestNodeOptions {
  readonly cluster?: string;
  readonly ring?: Ring;
  readonly keyspaces?: readonly ReturnType<typeof createDataKeyspace>[];
  readonly seeds?: readonly string[];
}

/** A network of nodes that run only the admission protocol. Messages arrive after 1 ms. */
class TestNetwork {
  readonly time: VirtualTime = createVirtualTime();
  readonly nodes = new Map<string, TestNode>();

  addNode(node: string, options: TestNodeOptions = {}): TestNode {
    const testNode = new TestNode(this, node, options);
    this.nodes.set(node, testNode);
    return testNode;
  }
}

class TestNode {
  readonly admission: Admission;
  readonly refused: RefusedEvent[] = [];
  readonly rejections: ClusterError[] = [];
  readonly received: string[] = [];
  current: Ownership | undefined;

  constructor(network: TestNetwork, node: string, options: TestNodeOptions) {
    const { cluster = "here", ring, keyspaces = [createDataKeyspace()], seeds = [] } = options;
    this.current = ring && createOwnership(ring, cluster);
    const { clock, timers } = network.time;
    this.admission = new Admission({
      runtime: { nodeId: node, clock, timers, random: new Random(1) },
      cluster,
      keyspaces,
      seeds,
      current: () => this.current,
      send: (to, payload) => {
        timers.after(1, () => network.nodes.get(to)?.admission.receive(node, payload));
      },
      onMessage: (from, message) => {
        this.received.push(`${message.kind} from ${from}`);
        if (message.kind === "welcome") this.current ??= decodeOwnership(message.text);
      },
      onRefused: (event) => this.refused.push(event),
      onRejected: (error) => this.rejections.push(error),
    });
  }

  /**
   * Requests admission. The returned `status` changes from "waiting" to either "admitted" or the
   * code and message of the error.
   */
  requestAdmission(nodes: readonly string[] = []): { status: string } {
    const result = { status: "waiting" };
    this.admission.requestAdmission(nodes).then(
      () => {
        result.status = "admitted";
      },
      (error: ClusterError) => {
        result.status = `${error.code}: ${error.message}`;
      },
    );
    return result;
  }
}

describe("a new node", () => {
  test("retries its seeds until one admits it and sends it the ring", async () => {
    const network = new TestNetwork();
    const testNode = network.addNode("n3", { seeds: ["n3", "n1"] });
    const attempt = testNode.requestAdmission();
    await network.time.pass(5000);
    expect(attempt.status).toBe("waiting");
    network.addNode("n1", { ring: RING });
    await network.time.pass(300);
    expect(attempt.status).toBe("admitted");
    expect(testNode.current).toEqual(createOwnership(RING));
    expect(testNode.refused).toEqual([]);
  });

  test("fails after a timeout if no seed responds, and at once if it has no seeds", async () => {
    const network = new TestNetwork();
    const attempt = network.addNode("n3", { seeds: ["n1"] }).requestAdmission();
    await network.time.pass(31_000);
    expect(attempt.status).toContain("CLUSTER_TIMEOUT: no response from the seeds n1; start one");
    const withoutSeeds = network.addNode("n4", { seeds: ["n4"] }).requestAdmission();
    await network.time.pass(1);
    expect(withoutSeeds.status).toContain("CLUSTER_SETTINGS: a new node requires an initial ring");
  });

  test("with a ring starts alone if no node responds, and may be refused later", async () => {
    const network = new TestNetwork();
    const testNode = network.addNode("n2", { ring: createEvenRing(NODES, ["n2", "n1"]) });
    const attempt = testNode.requestAdmission(["n1", "n2"]);
    await network.time.pass(1300);
    expect(attempt.status).toBe("admitted");
    network.addNode("n1", { ring: RING });
    await network.time.pass(300);
    expect(testNode.rejections).toHaveLength(1);
    expect(testNode.rejections[0]!.message).toContain(
      "refused by n1: it belongs to another cluster",
    );
  });

  test("is admitted if one seed refuses it but another welcomes it", async () => {
    const network = new TestNetwork();
    network.addNode("n1", { ring: RING, cluster: "there" });
    const testNode = network.addNode("n3", { seeds: ["n1", "n2"] });
    const attempt = testNode.requestAdmission();
    await network.time.pass(600);
    expect([attempt.status, testNode.refused.length]).toEqual(["waiting", 1]);
    network.addNode("n2", { ring: RING });
    await network.time.pass(300);
    expect(attempt.status).toBe("admitted");
    await network.time.pass(5000);
    expect(testNode.rejections).toEqual([]);
  });

  test("fails its pending admission when it is stopped", async () => {
    const network = new TestNetwork();
    const testNode = network.addNode("n3", { seeds: ["n1"] });
    const attempt = testNode.requestAdmission();
    testNode.admission.stop();
    await network.time.pass(1);
    expect(attempt.status).toContain("CLUSTER_CLOSED");
  });
});

describe("a node is refused, and both sides report the reason", () => {
  const fourPartitionRing = createEvenRing(NODES, ["n1", "n2", "n1", "n2"]);
  const otherRing = createEvenRing(NODES, ["n2", "n1"]);
  test.each<[string, TestNodeOptions, string]>([
    ["cluster", { cluster: "there" }, "it belongs to cluster there, not here: use the same"],
    [
      "ring",
      { ring: fourPartitionRing },
      "its ring has 4 fixed partitions, not 2 fixed partitions: start it",
    ],
    [
      "founding",
      { ring: otherRing },
      "it belongs to another cluster with the same name, created with",
    ],
    [
      "keyspaces",
      { keyspaces: [] },
      "it has no keyspace data: configure it with the cluster's keyspaces",
    ],
    [
      "keyspaces",
      { keyspaces: [createDataKeyspace({ replicas: { a: 1, b: 0 } })] },
      "its keyspace data has replicas a 1, not a 2: configure it with the cluster's keyspaces",
    ],
    [
      "keyspaces",
      { keyspaces: [createDataKeyspace({ quorum: "sloppy" })], ring: RING },
      "its keyspace data has quorum sloppy, not strict",
    ],
  ])("if it is incompatible (reason: %s)", async (reason, options, text) => {
    const network = new TestNetwork();
    const inside = network.addNode("n1", { ring: RING });
    const outside = network.addNode("n2", { seeds: ["n1"], ...options });
    const attempt = outside.requestAdmission();
    await network.time.pass(10);
    expect(attempt.status).toContain(`CLUSTER_REFUSED: the node was refused by n1: ${text}`);
    const event = { kind: "refused", node: "n2", by: "n1", reason };
    const message = expect.stringContaining(`n2 was refused by n1: ${text}`);
    expect(outside.refused).toEqual([{ ...event, atMs: 2, message }]);
    expect(inside.refused).toEqual([{ ...event, atMs: 1, message }]);
    expect(inside.received).toEqual([]);
  });

  test("but not for having an additional keyspace", async () => {
    const network = new TestNetwork();
    network.addNode("n1", { ring: RING });
    const extra = createKeyspace({ name: "more", replicas: { a: 1 } });
    const attempt = network
      .addNode("n2", { seeds: ["n1"], keyspaces: [createDataKeyspace(), extra] })
      .requestAdmission();
    await network.time.pass(10);
    expect(attempt.status).toBe("admitted");
  });
});

test("messages from a cluster with another founding id are dropped, but not a client's", () => {
  const network = new TestNetwork();
  const inside = network.addNode("n1", { ring: RING });
  const ask = { kind: "ask", cluster: "here", epoch: 1 } as const;
  inside.admission.receive("x", encodeOwnershipMessage({ ...ask, founding: 7 }));
  inside.admission.receive("x", encodeOwnershipMessage({ ...ask, founding: 7 }));
  expect(inside.refused.map(({ reason }) => reason)).toEqual(["founding"]);
  inside.admission.receive("client", encodeOwnershipMessage({ ...ask, founding: 0 }));
  expect(inside.received).toEqual(["ask from client"]);
});

test("malformed messages are rejected", () => {
  const { admission } = new TestNetwork().addNode("n1", { ring: RING });
  const header = { cluster: "here", founding: 0 };
  const intact = encodeOwnershipMessage({
    ...header,
    kind: "refused",
    reason: "ring",
    text: "why",
  });
  const greeting = encodeOwnershipMessage({ ...header, kind: "greet", text: '{"node":"x"}' });
  const malformed = [intact.subarray(0, -1), new Uint8Array([9]), new Uint8Array(), greeting];
  for (const bytes of malformed) expect(() => admission.receive("x", bytes)).toThrow(ClusterError);
});
