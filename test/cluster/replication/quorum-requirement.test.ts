// The quorum requirement that each consistency level (as in Cassandra) or count (as in Riak)
// yields. `createQuorum` takes the required number of nodes, of primaries, and of nodes per data
// centre.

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
import { createEvenRing, createRacks } from "../ring/clusters.ts";
import { createPending, createQuorum, createUsersKeyspace } from "./contacts.ts";

const nodes = [...createRacks([3], "a"), ...createRacks([3], "b"), ...createRacks([1], "c")];
const ids = nodes.map(({ id }) => id);
const ring = createEvenRing(nodes, [...ids, ids[0]!]);
const oneReplica = new Topology(ring, createUsersKeyspace({ a: 1 }));
const twoReplicas = new Topology(ring, createUsersKeyspace({ a: 2, b: 0 }));
const threeReplicas = new Topology(ring, createUsersKeyspace({ a: 3 }));
/** Replicas in two data centres. */
const twoCentres = new Topology(ring, createUsersKeyspace({ a: 3, b: 2 }));

interface RequestOverrides {
  readonly localDc?: string;
  readonly operation?: "read" | "write";
  readonly pending?: readonly Contact[];
}

function getRequirement(
  topology: Topology,
  consistency: Consistency,
  overrides: RequestOverrides = {},
) {
  return computeQuorumRequirement(consistency, {
    topology,
    keyspace: topology.keyspace,
    localDc: "a",
    operation: "write",
    pending: [],
    ...overrides,
  });
}

describe("the requirement of each level, without pending nodes", () => {
  const inCentreA = (count: number) => createQuorum(0, 0, [{ dc: "a", nodes: count }]);
  const twoPerCentre = createQuorum(0, 0, [
    { dc: "a", nodes: 2 },
    { dc: "b", nodes: 2 },
  ]);

  test.each([
    [oneReplica, "ONE", createQuorum(1)],
    [oneReplica, "QUORUM", createQuorum(1)],
    [oneReplica, "ALL", createQuorum(1)],
    [twoReplicas, "TWO", createQuorum(2)],
    [twoReplicas, "QUORUM", createQuorum(2)],
    [twoReplicas, "EACH_QUORUM", inCentreA(2)],
    [threeReplicas, "ANY", createQuorum(0)],
    [threeReplicas, "ONE", createQuorum(1)],
    [threeReplicas, "TWO", createQuorum(2)],
    [threeReplicas, "THREE", createQuorum(3)],
    [threeReplicas, "QUORUM", createQuorum(2)],
    [threeReplicas, "LOCAL_ONE", inCentreA(1)],
    [threeReplicas, "LOCAL_QUORUM", inCentreA(2)],
    [threeReplicas, "EACH_QUORUM", inCentreA(2)],
    [threeReplicas, "ALL", createQuorum(3)],
    [twoCentres, "QUORUM", createQuorum(3)],
    [twoCentres, "LOCAL_QUORUM", inCentreA(2)],
    [twoCentres, "EACH_QUORUM", twoPerCentre],
    [twoCentres, "ALL", createQuorum(5)],
  ] as const)("%o %s", (topology, level, expected) => {
    expect(getRequirement(topology, { level })).toEqual(expected);
    if (level === "ANY") return;
    expect(getRequirement(topology, { level }, { operation: "read" })).toEqual(expected);
  });

  test("LOCAL levels count in the coordinator's data centre", () => {
    const inB = getRequirement(twoCentres, { level: "LOCAL_QUORUM" }, { localDc: "b" });
    expect(inB).toEqual(createQuorum(0, 0, [{ dc: "b", nodes: 2 }]));
    expect(getRequirement(twoCentres, { level: "LOCAL_QUORUM" })).toEqual(inCentreA(2));
  });

  test("the default level is QUORUM", () => {
    expect(getRequirement(twoCentres, {})).toEqual(createQuorum(3));
    expect(getRequirement(twoCentres, { primaries: 2 })).toEqual(createQuorum(3, 2));
  });
});

test("explicit counts of nodes and primaries are used as given, and both must be met", () => {
  expect(getRequirement(threeReplicas, { count: 1 })).toEqual(createQuorum(1));
  expect(getRequirement(threeReplicas, { count: 3, primaries: 0 })).toEqual(createQuorum(3));
  expect(getRequirement(threeReplicas, { count: 1, primaries: 3 })).toEqual(createQuorum(1, 3));
  expect(getRequirement(threeReplicas, { level: "LOCAL_ONE", primaries: 2 })).toEqual(
    createQuorum(0, 2, [{ dc: "a", nodes: 1 }]),
  );
});

describe("pending nodes", () => {
  const pendingNodes = [createPending("x", "a"), createPending("y", "b"), createPending("z", "a")];

  test("raise the node count of writes, but not PW or level ANY", () => {
    const getWithPending = (consistency: Consistency) =>
      getRequirement(twoCentres, consistency, { pending: pendingNodes });
    expect(getWithPending({ level: "ONE" })).toEqual(createQuorum(4));
    expect(getWithPending({ level: "QUORUM" })).toEqual(createQuorum(6));
    expect(getWithPending({ level: "ALL" })).toEqual(createQuorum(8));
    expect(getWithPending({ count: 2, primaries: 2 })).toEqual(createQuorum(5, 2));
    // PW 2 must also hold on the next ring, so the three pending nodes are added to 2, not to 1.
    expect(getWithPending({ count: 1, primaries: 2 })).toEqual(createQuorum(5, 2));
    expect(getWithPending({ level: "ANY" })).toEqual(createQuorum(0));
    expect(getWithPending({ level: "LOCAL_ONE" })).toEqual(
      createQuorum(0, 0, [{ dc: "a", nodes: 3 }]),
    );
    expect(getWithPending({ level: "LOCAL_QUORUM" })).toEqual(
      createQuorum(0, 0, [{ dc: "a", nodes: 4 }]),
    );
    expect(getWithPending({ level: "EACH_QUORUM" })).toEqual(
      createQuorum(0, 0, [
        { dc: "a", nodes: 4 },
        { dc: "b", nodes: 3 },
      ]),
    );
  });

  test("do not affect reads, or later writes without pending nodes", () => {
    for (const level of LEVELS.filter((name) => name !== "ANY")) {
      const plain = getRequirement(twoCentres, { level }, { operation: "read" });
      expect(
        getRequirement(twoCentres, { level }, { operation: "read", pending: pendingNodes }),
      ).toEqual(plain);
      expect(getRequirement(twoCentres, { level })).toEqual(plain);
    }
  });
});

test("a plain level or count always returns the same cached object", () => {
  for (const consistency of [{}, { level: "QUORUM" }, { level: "EACH_QUORUM" }, { count: 2 }]) {
    const first = getRequirement(twoCentres, consistency as Consistency);
    expect(getRequirement(twoCentres, consistency as Consistency, { operation: "read" })).toBe(
      first,
    );
  }
});

describe("an impossible requirement is rejected with advice", () => {
  const read = { operation: "read" } as const;
  test.each<[Topology, Consistency, RequestOverrides, string]>([
    [
      threeReplicas,
      { count: 4 },
      {},
      'W 4 exceeds N 3 of keyspace "users": use an integer from 1 to 3',
    ],
    [threeReplicas, { count: 4 }, read, "R 4 exceeds N 3"],
    [threeReplicas, { count: 0 }, {}, "W 0 is not a valid count for the 3 replicas"],
    [threeReplicas, { count: -1 }, read, "R -1 is not a valid count"],
    [threeReplicas, { count: 1.5 }, {}, "W 1.5 is not a valid count"],
    [threeReplicas, { count: Number.NaN }, {}, "W NaN is not a valid count"],
    [threeReplicas, { primaries: 4 }, {}, "PW 4 exceeds N 3 of keyspace"],
    [threeReplicas, { primaries: -1 }, read, "PR -1 is not a valid count for the 3 replicas"],
    [threeReplicas, { count: 1, primaries: 1.5 }, {}, "use an integer from 0 to 3"],
    [
      twoReplicas,
      { level: "THREE" },
      {},
      "level THREE requires 3 replicas, but N is 2 in keyspace",
    ],
    [oneReplica, { level: "TWO" }, read, "level TWO requires 2 replicas, but N is 1"],
    [
      twoCentres,
      { level: "LOCAL_ONE" },
      { localDc: "c" },
      'level LOCAL_ONE cannot be met in data centre "c", where',
    ],
    [
      twoReplicas,
      { level: "LOCAL_QUORUM" },
      { localDc: "b" },
      "has no replicas: connect to a node in a, or",
    ],
    [
      threeReplicas,
      { level: "ANY" },
      read,
      "level ANY is valid only for writes; use ONE or higher for a read",
    ],
    [threeReplicas, { level: "SOME" as Level }, {}, 'unknown level "SOME"; use one of ANY, ONE'],
    [
      threeReplicas,
      { level: "ONE", count: 2 },
      {},
      "level ONE cannot be combined with W 2; use only one of them",
    ],
  ])("%o %o %o", (topology, consistency, overrides, message) => {
    // Call twice, to check that a rejected requirement is not cached.
    for (let i = 0; i < 2; i++) {
      try {
        getRequirement(topology, consistency, overrides);
        expect.unreachable("the requirement was accepted");
      } catch (error) {
        expect(error).toBeInstanceOf(ClusterError);
        expect((error as ClusterError).code).toBe("CLUSTER_SETTINGS");
        expect((error as ClusterError).message).toContain(message);
      }
    }
  });

  test("a topology of a different keyspace fails an assertion", () => {
    const context = { localDc: "a", operation: "read", pending: [] } as const;
    expect(() =>
      computeQuorumRequirement(
        {},
        { ...context, topology: twoReplicas, keyspace: threeReplicas.keyspace },
      ),
    ).toThrow("the topology must belong to the keyspace");
  });
});
