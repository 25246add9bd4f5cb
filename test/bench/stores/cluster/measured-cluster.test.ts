import { describe, expect, test } from "vitest";
import {
  checkQuorums,
  computeQuorumNeedInCentre,
  countAwaitedReplicas,
  countDurableLosses,
  countTolerableLosses,
  createMeasuredKeyspace,
  formatClusterLabel,
  formatClusterNote,
  type MeasuredCluster,
  quorumsAlwaysOverlap,
} from "../../../../bench/stores/cluster/measured-cluster.ts";
import { ClusterError } from "../../../../cluster/errors.ts";
import { LEVELS, type Level } from "../../../../cluster/replication/consistency.ts";
import type { Durability } from "../../../../engines/engine.ts";
import { CLUSTER } from "../clusters.ts";

const check = (cluster: MeasuredCluster, durability: Durability) => {
  checkQuorums(createMeasuredKeyspace("data", cluster, durability), cluster);
};

describe("the configuration of a benchmarked cluster", () => {
  const quorum = { level: "QUORUM" } as const;
  test.each<[Partial<MeasuredCluster>, string]>([
    [{}, "memory x3 n3 r2 w2"],
    [{ nodes: { dc1: 5 }, read: { count: 1 }, write: { count: 3 } }, "memory x5 n3 r1 w3"],
    [{ read: quorum, write: quorum }, "memory x3 n3 QUORUM"],
    [{ read: { level: "ONE" }, write: { level: "ALL" } }, "memory x3 n3 rONE wALL"],
    [{ conflicts: "lww", fanOut: "r" }, "memory x3 n3 r2 w2 lww fan-out r"],
    [{ repair: "blocking" }, "memory x3 n3 r2 w2 repair blocking"],
    [{ conflicts: "linearizable" }, "memory x3 n3 linearizable"],
  ])("with %j is labelled %s", (changes, label) => {
    expect(formatClusterLabel("memory", { ...CLUSTER, ...changes })).toBe(label);
  });

  test("has a note that describes its entire configuration", () => {
    expect(formatClusterNote("lsm", CLUSTER)).toBe(
      "a cluster of 3 nodes in this process, each on lsm: N 3, R 2, W 2, reads " +
        "sent to all, repair background, conflicts dvv; each replica acknowledges " +
        "a write at the row's durability level",
    );
  });

  test.each<[Partial<MeasuredCluster>, RegExp]>([
    [{ read: { count: 4 } }, /R 4 exceeds N 3/],
    [{ write: { count: 0 } }, /W 0/],
    [{ read: { level: "ANY" } }, /ANY/],
    [{ nodes: { dc1: 2 }, replicas: { dc1: 2 }, write: { level: "THREE" } }, /THREE/],
    [{ conflicts: "linearizable" }, /durability/],
  ])("with %j is rejected, and the error names the setting", (changes, message) => {
    const validate = () => check({ ...CLUSTER, ...changes }, "os");
    expect(validate).toThrow(ClusterError);
    expect(validate).toThrow(message);
  });

  test("with valid settings is accepted", () => {
    check(CLUSTER, "memory");
    check({ ...CLUSTER, write: { level: "ANY" } }, "os");
    check({ ...CLUSTER, conflicts: "linearizable" }, "group");
  });
});

const THREE_CENTRES = { replicas: { eu: 3, us: 3, ap: 3 } };

test.each<[Level, number, number, number]>([
  ["ONE", 1, 8, 2],
  ["TWO", 2, 7, 2],
  ["THREE", 3, 6, 2],
  ["QUORUM", 5, 4, 1],
  ["LOCAL_ONE", 1, 2, 2],
  ["LOCAL_QUORUM", 2, 1, 2],
  ["EACH_QUORUM", 6, 1, 0],
  ["ALL", 9, 0, 0],
])("%s on 3 x 3 replicas awaits %i, and tolerates losing %i nodes or %i centres", (...given) => {
  const [level, count, nodes, centres] = given;
  expect(countAwaitedReplicas(THREE_CENTRES, { level }, "read")).toBe(count);
  expect(countAwaitedReplicas(THREE_CENTRES, { level }, "write")).toBe(count);
  expect(countTolerableLosses(THREE_CENTRES, { level })).toEqual({ nodes, centres });
});

test("uneven data centres give the worst case, and empty ones are not counted", () => {
  // Without eu, two of five replicas remain, which is not a majority.
  expect(countTolerableLosses({ replicas: { eu: 3, us: 1, ap: 1 } }, { level: "QUORUM" })).toEqual({
    nodes: 2,
    centres: 0,
  });
  expect(
    countTolerableLosses({ replicas: { eu: 3, us: 1, ap: 0 } }, { level: "LOCAL_QUORUM" }),
  ).toEqual({
    nodes: 0,
    centres: 1,
  });
});

describe("read and write quorums always overlap", () => {
  test.each<[Level, Level, boolean]>([
    ["QUORUM", "QUORUM", true],
    ["LOCAL_QUORUM", "EACH_QUORUM", true],
    ["EACH_QUORUM", "LOCAL_QUORUM", true],
    ["LOCAL_ONE", "ALL", true],
    ["LOCAL_QUORUM", "QUORUM", false],
    ["LOCAL_QUORUM", "LOCAL_QUORUM", false],
    ["LOCAL_ONE", "EACH_QUORUM", false],
  ])("for reads at %s and writes at %s: %s", (read, write, overlaps) => {
    expect(
      quorumsAlwaysOverlap(THREE_CENTRES, { read: { level: read }, write: { level: write } }),
    ).toBe(overlaps);
  });

  test("exactly if no read and write quorum are disjoint, from any data centre", () => {
    for (const replicas of [{ a: 3 }, { a: 2, b: 2 }, { a: 3, b: 1 }, { a: 1, b: 1, c: 2 }]) {
      const homes = Object.keys(replicas);
      const replicaCentres = Object.entries(replicas).flatMap(([dc, n]) =>
        Array<string>(n).fill(dc),
      );
      const sets = Array.from({ length: 2 ** replicaCentres.length }, (_, bits) => bits);
      const countReplicas = (set: number, dc?: string) => {
        return replicaCentres.filter(
          (centre, i) => (set >> i) % 2 === 1 && (dc ?? centre) === centre,
        ).length;
      };
      const listQuorums = (level: Level, operation: "read" | "write") => {
        return homes.flatMap((home) => {
          const { nodes, perDc } = computeQuorumNeedInCentre(replicas, home, { level }, operation);
          return sets.filter((set) => {
            return (
              countReplicas(set) >= nodes &&
              perDc.every((each) => countReplicas(set, each.dc) >= each.nodes)
            );
          });
        });
      };
      for (const read of LEVELS.filter((level) => level !== "ANY")) {
        for (const write of LEVELS) {
          const writeSets = listQuorums(write, "write");
          const overlaps = listQuorums(read, "read").every((readSet) =>
            writeSets.every((set) => readSet & set),
          );
          const quorum = { read: { level: read }, write: { level: write } };
          expect([replicas, read, write, quorumsAlwaysOverlap({ replicas }, quorum)]).toEqual([
            ...[replicas, read, write, overlaps],
          ]);
        }
      }
    }
  });
});

test.each<[Level, Record<string, number>, number, number]>([
  ["ANY", { a: 3 }, 0, 0],
  ["ONE", { a: 3, b: 3, c: 3 }, 0, 0],
  ["THREE", { a: 3, b: 3, c: 3 }, 2, 0],
  ["LOCAL_QUORUM", { a: 3, b: 3, c: 3 }, 1, 0],
  ["QUORUM", { a: 3, b: 3, c: 3 }, 4, 1],
  // A majority fits into the largest data centre.
  ["QUORUM", { a: 3, b: 1, c: 1 }, 2, 0],
  ["EACH_QUORUM", { a: 3, b: 3, c: 3 }, 5, 2],
  ["ALL", { a: 3, b: 3 }, 5, 1],
])(
  "writes at %s to %j survive the loss of %i replicas or %i data centres",
  (level, replicas, nodes, centres) => {
    expect(countDurableLosses({ replicas }, { level })).toEqual({ nodes, centres });
  },
);
