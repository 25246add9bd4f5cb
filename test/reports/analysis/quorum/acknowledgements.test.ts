// Goal: the report never describes a store as safer than its durability and write levels make it.

import { expect, test } from "vitest";
import {
  describeWriteLossCondition,
  findQuorumOverlap,
} from "../../../../reports/analysis/quorum/acknowledgements.ts";
import type { ClusterSettings, Row } from "../../../../reports/model/result.ts";
import { makeRow } from "../../fixture.ts";
import { CLUSTER, makeRedisCluster } from "../../mixed-fixture.ts";

const { level: _, ...WITHOUT_LEVEL } = CLUSTER;

function createRow(cluster?: ClusterSettings, over: Partial<Row> = {}): Row {
  return makeRow({ intervals: 2, over: { ...(cluster && { cluster }), ...over } });
}

test("the durability level determines which failure loses writes", () => {
  const describeLoss = (durability: Row["durability"]) =>
    describeWriteLossCondition(createRow(undefined, { durability }));
  expect(
    ["memory", "os", "group", "sync"].map((each) => describeLoss(each as Row["durability"])),
  ).toEqual(["its process fails", "its machine fails", "its disk fails", "its disk fails"]);
  expect(describeWriteLossCondition(createRow(CLUSTER, { durability: "memory" }))).toBe(
    "2 processes fail at once",
  );
});

test.each<[string, ClusterSettings, string | undefined]>([
  ["W 1", { ...WITHOUT_LEVEL, r: 3, w: 1 }, "one machine fails"],
  ["W 3", { ...WITHOUT_LEVEL, r: 1, w: 3 }, "3 machines fail at once"],
  ["ONE", { ...CLUSTER, level: "ONE" }, "one machine fails"],
  ["ANY", { ...CLUSTER, level: "ANY" }, "one machine fails"],
  [
    "a linearizable keyspace",
    { ...WITHOUT_LEVEL, conflicts: "linearizable" },
    "2 machines fail at once",
  ],
  [
    "LOCAL_QUORUM in two data centres",
    { ...CLUSTER, n: 8, level: "LOCAL_QUORUM", replicas: { eu: 5, us: 3 } },
    "2 machines fail at once",
  ],
  [
    "LOCAL_QUORUM with unknown replica counts",
    { ...CLUSTER, n: 6, level: "LOCAL_QUORUM", centres: { eu: 3, us: 3 } },
    undefined,
  ],
  ["a standalone Redis", makeRedisCluster("async", 1), "its machine fails"],
  ["async", makeRedisCluster("async"), "its primary's machine fails, or a replica takes over"],
  [
    "WAIT, which is no guarantee in a failover",
    makeRedisCluster("WAIT 1"),
    "2 machines fail at once, or a replica that is missing those writes takes over",
  ],
  [
    "PostgreSQL",
    makeRedisCluster("on"),
    "its primary's machine fails, and no synchronous replica has those writes",
  ],
  ["etcd", makeRedisCluster("quorum", 5), "3 machines fail at once"],
  ["a level of a custom store", makeRedisCluster("eventually"), undefined],
])("describes which failure loses writes for %s", (_, cluster, expected) => {
  expect(describeWriteLossCondition(createRow(cluster))).toBe(expected);
});

test("quorum overlap is derived from named levels as well as from R and W", () => {
  expect(findQuorumOverlap(createRow(CLUSTER))).toBe("yes");
  expect(findQuorumOverlap(createRow({ ...CLUSTER, level: "ONE" }))).toBe("no");
  expect(findQuorumOverlap(createRow({ ...WITHOUT_LEVEL, r: 1, w: 2 }))).toBe("no");
  expect(findQuorumOverlap(createRow({ ...WITHOUT_LEVEL, r: 2, w: 2 }))).toBe("yes");
  expect(findQuorumOverlap(createRow(makeRedisCluster("async")))).toBeUndefined();
  expect(findQuorumOverlap(createRow())).toBeUndefined();
});
