// The quorum requirement that each consistency level (as in Cassandra) or count (as in Riak)
// yields.

import { describe, expect, test } from "vitest";
import { ClusterError } from "../../../cluster/errors.ts";
import {
  type Consistency,
  type Contact,
  LEVELS,
  type Level,
} from "../../../cluster/replication/consistency.ts";
import { computeQuorumRequirement } from "../../../cluster/replication/quorum-count.ts";
import { Topology } from "../../../cluster/replication/topology.ts";
import { racksOf, ringOf } from "../ring/clusters.ts";
import { keyspaceOf, need, pending } from "./contacts.ts";

const nodes = [...racksOf([3], "a"), ...racksOf([3], "b"), ...racksOf([1], "c")];
const ids = nodes.map(({ id }) => id);
const ring = ringOf(nodes, [...ids, ids[0]!]);
const alone = new Topology(ring, keyspaceOf({ a: 1 }));
const two = new Topology(ring, keyspaceOf({ a: 2, b: 0 }));
const three = new Topology(ring, keyspaceOf({ a: 3 }));
/** Replicas in two data centres. */
const wide = new Topology(ring, keyspaceOf({ a: 3, b: 2 }));

interface Asked {
  readonly localDc?: string;
  readonly operation?: "read" | "write";
  readonly pending?: readonly Contact[];
}

function ask(topology: Topology, consistency: Consistency, asked: Asked = {}) {
  return computeQuorumRequirement(consistency, {
    topology,
    keyspace: topology.keyspace,
    localDc: "a",
    operation: "write",
    pending: [],
    ...asked,
  });
}

describe("the requirement of each level, without pending nodes", () => {
  const a = (count: number) => need(0, 0, [{ dc: "a", nodes: count }]);
  const each = need(0, 0, [
    { dc: "a", nodes: 2 },
    { dc: "b", nodes: 2 },
  ]);

  test.each([
    [alone, "ONE", need(1)],
    [alone, "QUORUM", need(1)],
    [alone, "ALL", need(1)],
    [two, "TWO", need(2)],
    [two, "QUORUM", need(2)],
    [two, "EACH_QUORUM", a(2)],
    [three, "ANY", need(0)],
    [three, "ONE", need(1)],
    [three, "TWO", need(2)],
    [three, "THREE", need(3)],
    [three, "QUORUM", need(2)],
    [three, "LOCAL_ONE", a(1)],
    [three, "LOCAL_QUORUM", a(2)],
    [three, "EACH_QUORUM", a(2)],
    [three, "ALL", need(3)],
    [wide, "QUORUM", need(3)],
    [wide, "LOCAL_QUORUM", a(2)],
    [wide, "EACH_QUORUM", each],
    [wide, "ALL", need(5)],
  ] as const)("%o %s", (topology, level, expected) => {
    expect(ask(topology, { level })).toEqual(expected);
    if (level === "ANY") return;
    expect(ask(topology, { level }, { operation: "read" })).toEqual(expected);
  });

  test("LOCAL levels count in the coordinator's data centre", () => {
    const inB = ask(wide, { level: "LOCAL_QUORUM" }, { localDc: "b" });
    expect(inB).toEqual(need(0, 0, [{ dc: "b", nodes: 2 }]));
    expect(ask(wide, { level: "LOCAL_QUORUM" })).toEqual(a(2));
  });

  test("the default level is QUORUM", () => {
    expect(ask(wide, {})).toEqual(need(3));
    expect(ask(wide, { primaries: 2 })).toEqual(need(3, 2));
  });
});

test("explicit counts of nodes and primaries are used as given, and both must be met", () => {
  expect(ask(three, { count: 1 })).toEqual(need(1));
  expect(ask(three, { count: 3, primaries: 0 })).toEqual(need(3));
  expect(ask(three, { count: 1, primaries: 3 })).toEqual(need(1, 3));
  expect(ask(three, { level: "LOCAL_ONE", primaries: 2 })).toEqual(
    need(0, 2, [{ dc: "a", nodes: 1 }]),
  );
});

describe("pending nodes", () => {
  const coming = [pending("x", "a"), pending("y", "b"), pending("z", "a")];

  test("raise the node count of writes, but not PW or level ANY", () => {
    const raised = (consistency: Consistency) => ask(wide, consistency, { pending: coming });
    expect(raised({ level: "ONE" })).toEqual(need(4));
    expect(raised({ level: "QUORUM" })).toEqual(need(6));
    expect(raised({ level: "ALL" })).toEqual(need(8));
    expect(raised({ count: 2, primaries: 2 })).toEqual(need(5, 2));
    // PW 2 must also hold on the next ring, so the three pending nodes are added to 2, not to 1.
    expect(raised({ count: 1, primaries: 2 })).toEqual(need(5, 2));
    expect(raised({ level: "ANY" })).toEqual(need(0));
    expect(raised({ level: "LOCAL_ONE" })).toEqual(need(0, 0, [{ dc: "a", nodes: 3 }]));
    expect(raised({ level: "LOCAL_QUORUM" })).toEqual(need(0, 0, [{ dc: "a", nodes: 4 }]));
    expect(raised({ level: "EACH_QUORUM" })).toEqual(
      need(0, 0, [
        { dc: "a", nodes: 4 },
        { dc: "b", nodes: 3 },
      ]),
    );
  });

  test("do not affect reads, or later writes without pending nodes", () => {
    for (const level of LEVELS.filter((one) => one !== "ANY")) {
      const plain = ask(wide, { level }, { operation: "read" });
      expect(ask(wide, { level }, { operation: "read", pending: coming })).toEqual(plain);
      expect(ask(wide, { level })).toEqual(plain);
    }
  });
});

test("a plain level or count always returns the same cached object", () => {
  for (const consistency of [{}, { level: "QUORUM" }, { level: "EACH_QUORUM" }, { count: 2 }]) {
    const first = ask(wide, consistency as Consistency);
    expect(ask(wide, consistency as Consistency, { operation: "read" })).toBe(first);
  }
});

describe("an impossible requirement is rejected with advice", () => {
  const read = { operation: "read" } as const;
  test.each<[Topology, Consistency, Asked, string]>([
    [three, { count: 4 }, {}, 'W 4 exceeds N 3 of keyspace "users": use an integer from 1 to 3'],
    [three, { count: 4 }, read, "R 4 exceeds N 3"],
    [three, { count: 0 }, {}, "W 0 is not a valid count for the 3 replicas"],
    [three, { count: -1 }, read, "R -1 is not a valid count"],
    [three, { count: 1.5 }, {}, "W 1.5 is not a valid count"],
    [three, { count: Number.NaN }, {}, "W NaN is not a valid count"],
    [three, { primaries: 4 }, {}, "PW 4 exceeds N 3 of keyspace"],
    [three, { primaries: -1 }, read, "PR -1 is not a valid count for the 3 replicas"],
    [three, { count: 1, primaries: 1.5 }, {}, "use an integer from 0 to 3"],
    [two, { level: "THREE" }, {}, "level THREE requires 3 replicas, but N is 2 in keyspace"],
    [alone, { level: "TWO" }, read, "level TWO requires 2 replicas, but N is 1"],
    [
      wide,
      { level: "LOCAL_ONE" },
      { localDc: "c" },
      'level LOCAL_ONE cannot be met in data centre "c", where',
    ],
    [
      two,
      { level: "LOCAL_QUORUM" },
      { localDc: "b" },
      "has no replicas: connect to a node in a, or",
    ],
    [
      three,
      { level: "ANY" },
      read,
      "level ANY is valid only for writes; use ONE or higher for a read",
    ],
    [three, { level: "SOME" as Level }, {}, 'unknown level "SOME"; use one of ANY, ONE'],
    [
      three,
      { level: "ONE", count: 2 },
      {},
      "level ONE cannot be combined with W 2; use only one of them",
    ],
  ])("%o %o %o", (topology, consistency, asked, message) => {
    // Call twice, to check that a rejected requirement is not cached.
    for (let i = 0; i < 2; i++) {
      try {
        ask(topology, consistency, asked);
        expect.unreachable("the requirement was accepted");
      } catch (error) {
        expect(error).toBeInstanceOf(ClusterError);
        expect((error as ClusterError).code).toBe("CLUSTER_SETTINGS");
        expect((error as ClusterError).message).toContain(message);
      }
    }
  });

  test("a topology of a different keyspace fails an assertion", () => {
    const of = { localDc: "a", operation: "read", pending: [] } as const;
    expect(() =>
      computeQuorumRequirement({}, { ...of, topology: two, keyspace: three.keyspace }),
    ).toThrow("the topology must belong to the keyspace");
  });
});
