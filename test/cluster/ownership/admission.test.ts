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
import { createTime, type VirtualTime } from "../membership/virtual-time.ts";
import { racksOf, ringOf } from "../ring/clusters.ts";

const NODES = racksOf([1, 1]).map((node, i) => ({ ...node, id: `n${i + 1}` }));
const RING = ringOf(NODES, ["n1", "n2"]);
const found = (ring: Ring, cluster = "here"): Ownership => foundingOwnership(cluster, ring, ["n1"]);
const data = (settings: Partial<KeyspaceSettings> = {}) =>
  createKeyspace({ name: "data", replicas: { a: 2 }, ...settings });

interface DoorOptions {
  readonly cluster?: string;
  readonly ring?: Ring;
  readonly keyspaces?: readonly ReturnType<typeof data>[];
  readonly seeds?: readonly string[];
}

/** A network of nodes that run only the admission protocol. Messages arrive after 1 ms. */
class Street {
  readonly time: VirtualTime = createTime();
  readonly doors = new Map<string, Door>();

  open(node: string, options: DoorOptions = {}): Door {
    const door = new Door(this, node, options);
    this.doors.set(node, door);
    return door;
  }
}

class Door {
  readonly admission: Admission;
  readonly refused: RefusedEvent[] = [];
  readonly barred: ClusterError[] = [];
  readonly taken: string[] = [];
  current: Ownership | undefined;

  constructor(street: Street, node: string, options: DoorOptions) {
    const { cluster = "here", ring, keyspaces = [data()], seeds = [] } = options;
    this.current = ring && found(ring, cluster);
    const { clock, timers } = street.time;
    this.admission = new Admission({
      runtime: { nodeId: node, clock, timers, random: new Random(1) },
      cluster,
      keyspaces,
      seeds,
      current: () => this.current,
      send: (to, payload) => {
        timers.after(1, () => street.doors.get(to)?.admission.receive(node, payload));
      },
      onMessage: (from, message) => {
        this.taken.push(`${message.kind} from ${from}`);
        if (message.kind === "welcome") this.current ??= decodeOwnership(message.text);
      },
      onRefused: (event) => this.refused.push(event),
      onRejected: (error) => this.barred.push(error),
    });
  }

  /**
   * Requests admission. The returned `status` changes from "waiting" to either "admitted" or the
   * code and message of the error.
   */
  enter(nodes: readonly string[] = []): { end: string } {
    const result = { end: "waiting" };
    this.admission.requestAdmission(nodes).then(
      () => {
        result.end = "admitted";
      },
      (error: ClusterError) => {
        result.end = `${error.code}: ${error.message}`;
      },
    );
    return result;
  }
}

describe("a new node", () => {
  test("retries its seeds until one admits it and sends it the ring", async () => {
    const street = new Street();
    const door = street.open("n3", { seeds: ["n3", "n1"] });
    const entry = door.enter();
    await street.time.pass(5000);
    expect(entry.end).toBe("waiting");
    street.open("n1", { ring: RING });
    await street.time.pass(300);
    expect(entry.end).toBe("admitted");
    expect(door.current).toEqual(found(RING));
    expect(door.refused).toEqual([]);
  });

  test("fails after a timeout if no seed responds, and at once if it has no seeds", async () => {
    const street = new Street();
    const entry = street.open("n3", { seeds: ["n1"] }).enter();
    await street.time.pass(31_000);
    expect(entry.end).toContain("CLUSTER_TIMEOUT: no response from the seeds n1; start one");
    const nowhere = street.open("n4", { seeds: ["n4"] }).enter();
    await street.time.pass(1);
    expect(nowhere.end).toContain("CLUSTER_SETTINGS: a new node requires an initial ring");
  });

  test("with a ring starts alone if no node responds, and may be refused later", async () => {
    const street = new Street();
    const door = street.open("n2", { ring: ringOf(NODES, ["n2", "n1"]) });
    const entry = door.enter(["n1", "n2"]);
    await street.time.pass(1300);
    expect(entry.end).toBe("admitted");
    street.open("n1", { ring: RING });
    await street.time.pass(300);
    expect(door.barred).toHaveLength(1);
    expect(door.barred[0]!.message).toContain("refused by n1: it belongs to another cluster");
  });

  test("is admitted if one seed refuses it but another welcomes it", async () => {
    const street = new Street();
    street.open("n1", { ring: RING, cluster: "there" });
    const door = street.open("n3", { seeds: ["n1", "n2"] });
    const entry = door.enter();
    await street.time.pass(600);
    expect([entry.end, door.refused.length]).toEqual(["waiting", 1]);
    street.open("n2", { ring: RING });
    await street.time.pass(300);
    expect(entry.end).toBe("admitted");
    await street.time.pass(5000);
    expect(door.barred).toEqual([]);
  });

  test("fails its pending admission when it is stopped", async () => {
    const street = new Street();
    const door = street.open("n3", { seeds: ["n1"] });
    const entry = door.enter();
    door.admission.stop();
    await street.time.pass(1);
    expect(entry.end).toContain("CLUSTER_CLOSED");
  });
});

describe("a node is refused, and both sides report the reason", () => {
  const wide = ringOf(NODES, ["n1", "n2", "n1", "n2"]);
  const other = ringOf(NODES, ["n2", "n1"]);
  test.each<[string, DoorOptions, string]>([
    ["cluster", { cluster: "there" }, "it belongs to cluster there, not here: use the same"],
    ["ring", { ring: wide }, "its ring has 4 fixed partitions, not 2 fixed partitions: start it"],
    ["founding", { ring: other }, "it belongs to another cluster with the same name, created with"],
    [
      "keyspaces",
      { keyspaces: [] },
      "it has no keyspace data: configure it with the cluster's keyspaces",
    ],
    [
      "keyspaces",
      { keyspaces: [data({ replicas: { a: 1, b: 0 } })] },
      "its keyspace data has replicas a 1, not a 2: configure it with the cluster's keyspaces",
    ],
    [
      "keyspaces",
      { keyspaces: [data({ quorum: "sloppy" })], ring: RING },
      "its keyspace data has quorum sloppy, not strict",
    ],
  ])("if it differs in its %s", async (reason, options, text) => {
    const street = new Street();
    const inside = street.open("n1", { ring: RING });
    const outside = street.open("n2", { seeds: ["n1"], ...options });
    const entry = outside.enter();
    await street.time.pass(10);
    expect(entry.end).toContain(`CLUSTER_REFUSED: the node was refused by n1: ${text}`);
    const event = { kind: "refused", node: "n2", by: "n1", reason };
    const message = expect.stringContaining(`n2 was refused by n1: ${text}`);
    expect(outside.refused).toEqual([{ ...event, atMs: 2, message }]);
    expect(inside.refused).toEqual([{ ...event, atMs: 1, message }]);
    expect(inside.taken).toEqual([]);
  });

  test("but not for having an additional keyspace", async () => {
    const street = new Street();
    street.open("n1", { ring: RING });
    const more = createKeyspace({ name: "more", replicas: { a: 1 } });
    const entry = street.open("n2", { seeds: ["n1"], keyspaces: [data(), more] }).enter();
    await street.time.pass(10);
    expect(entry.end).toBe("admitted");
  });
});

test("messages from a cluster with another founding id are dropped, but not a client's", () => {
  const street = new Street();
  const inside = street.open("n1", { ring: RING });
  const ask = { kind: "ask", cluster: "here", epoch: 1 } as const;
  inside.admission.receive("x", encodeOwnershipMessage({ ...ask, founding: 7 }));
  inside.admission.receive("x", encodeOwnershipMessage({ ...ask, founding: 7 }));
  expect(inside.refused.map(({ reason }) => reason)).toEqual(["founding"]);
  inside.admission.receive("client", encodeOwnershipMessage({ ...ask, founding: 0 }));
  expect(inside.taken).toEqual(["ask from client"]);
});

test("malformed messages are rejected", () => {
  const { admission } = new Street().open("n1", { ring: RING });
  const head = { cluster: "here", founding: 0 };
  const whole = encodeOwnershipMessage({ ...head, kind: "refused", reason: "ring", text: "why" });
  const greeting = encodeOwnershipMessage({ ...head, kind: "greet", text: '{"node":"x"}' });
  const cut = [whole.subarray(0, -1), new Uint8Array([9]), new Uint8Array(), greeting];
  for (const bytes of cut) expect(() => admission.receive("x", bytes)).toThrow(ClusterError);
});
