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

/** Nodes that have a door and nothing else; what is sent arrives after a millisecond. */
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
        this.taken.push(`${message.kind} of ${from}`);
        if (message.kind === "welcome") this.current ??= decodeOwnership(message.text);
      },
      onRefused: (event) => this.refused.push(event),
      onRejected: (error) => this.barred.push(error),
    });
  }

  /** What came of it: "in", or the code and the message of the refusal. */
  enter(nodes: readonly string[] = []): { end: string } {
    const result = { end: "waits" };
    this.admission.requestAdmission(nodes).then(
      () => {
        result.end = "in";
      },
      (error: ClusterError) => {
        result.end = `${error.code}: ${error.message}`;
      },
    );
    return result;
  }
}

describe("a new node", () => {
  test("asks its seeds until one lets it in and tells it the ring", async () => {
    const street = new Street();
    const door = street.open("n3", { seeds: ["n3", "n1"] });
    const entry = door.enter();
    await street.time.pass(5000);
    expect(entry.end).toBe("waits");
    street.open("n1", { ring: RING });
    await street.time.pass(300);
    expect(entry.end).toBe("in");
    expect(door.current).toEqual(found(RING));
    expect(door.refused).toEqual([]);
  });

  test("gives up when no seed answers, and at once without one", async () => {
    const street = new Street();
    const entry = street.open("n3", { seeds: ["n1"] }).enter();
    await street.time.pass(31_000);
    expect(entry.end).toContain("CLUSTER_TIMEOUT: none of the seeds n1 answers: start one");
    const nowhere = street.open("n4", { seeds: ["n4"] }).enter();
    await street.time.pass(1);
    expect(nowhere.end).toContain("CLUSTER_SETTINGS: a new node needs a ring");
  });

  test("with a ring begins alone when nobody answers, and may be refused later", async () => {
    const street = new Street();
    const door = street.open("n2", { ring: ringOf(NODES, ["n2", "n1"]) });
    const entry = door.enter(["n1", "n2"]);
    await street.time.pass(1300);
    expect(entry.end).toBe("in");
    street.open("n1", { ring: RING });
    await street.time.pass(300);
    expect(door.barred).toHaveLength(1);
    expect(door.barred[0]!.message).toContain("refused by n1: it is of another cluster");
  });

  test("that one refuses and another welcomes is in", async () => {
    const street = new Street();
    street.open("n1", { ring: RING, cluster: "there" });
    const door = street.open("n3", { seeds: ["n1", "n2"] });
    const entry = door.enter();
    await street.time.pass(600);
    expect([entry.end, door.refused.length]).toEqual(["waits", 1]);
    street.open("n2", { ring: RING });
    await street.time.pass(300);
    expect(entry.end).toBe("in");
    await street.time.pass(5000);
    expect(door.barred).toEqual([]);
  });

  test("that is stopped stops asking", async () => {
    const street = new Street();
    const door = street.open("n3", { seeds: ["n1"] });
    const entry = door.enter();
    door.admission.stop();
    await street.time.pass(1);
    expect(entry.end).toContain("CLUSTER_CLOSED");
  });
});

describe("is refused, and both sides are told why", () => {
  const wide = ringOf(NODES, ["n1", "n2", "n1", "n2"]);
  const other = ringOf(NODES, ["n2", "n1"]);
  test.each<[string, DoorOptions, string]>([
    ["cluster", { cluster: "there" }, "it is of cluster there, not of here: give both the same"],
    ["ring", { ring: wide }, "its ring has 4 fixed partitions, not 2 fixed partitions: start it"],
    ["founding", { ring: other }, "it is of another cluster of this name, founded with"],
    ["keyspaces", { keyspaces: [] }, "it has no keyspace data: give it the keyspaces"],
    [
      "keyspaces",
      { keyspaces: [data({ replicas: { a: 1, b: 0 } })] },
      "its keyspace data has replicas a 1, not a 2: give it the keyspaces of the cluster",
    ],
    [
      "keyspaces",
      { keyspaces: [data({ quorum: "sloppy" })], ring: RING },
      "its keyspace data has quorum sloppy, not strict",
    ],
  ])("by %s", async (reason, options, text) => {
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

  test("but not for a keyspace more than the others have yet", async () => {
    const street = new Street();
    street.open("n1", { ring: RING });
    const more = createKeyspace({ name: "more", replicas: { a: 1 } });
    const entry = street.open("n2", { seeds: ["n1"], keyspaces: [data(), more] }).enter();
    await street.time.pass(10);
    expect(entry.end).toBe("in");
  });
});

test("I1: of a node of another founding nothing is taken, and a client has none", () => {
  const street = new Street();
  const inside = street.open("n1", { ring: RING });
  const ask = { kind: "ask", cluster: "here", epoch: 1 } as const;
  inside.admission.receive("x", encodeOwnershipMessage({ ...ask, founding: 7 }));
  inside.admission.receive("x", encodeOwnershipMessage({ ...ask, founding: 7 }));
  expect(inside.refused.map(({ reason }) => reason)).toEqual(["founding"]);
  inside.admission.receive("client", encodeOwnershipMessage({ ...ask, founding: 0 }));
  expect(inside.taken).toEqual(["ask of client"]);
});

test("bytes that are no message are refused", () => {
  const { admission } = new Street().open("n1", { ring: RING });
  const head = { cluster: "here", founding: 0 };
  const whole = encodeOwnershipMessage({ ...head, kind: "refused", reason: "ring", text: "why" });
  const greeting = encodeOwnershipMessage({ ...head, kind: "greet", text: '{"node":"x"}' });
  const cut = [whole.subarray(0, -1), new Uint8Array([9]), new Uint8Array(), greeting];
  for (const bytes of cut) expect(() => admission.receive("x", bytes)).toThrow(ClusterError);
});
