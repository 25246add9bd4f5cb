// Goal: a node of Cassandra or ScyllaDB promises what its makers say of its settings, and a node
// that does not tell them promises nothing. local-cassandra.test.ts asks real nodes, and kills one.

import { expect, test } from "vitest";
import { describeCommitLog } from "../../../../bench/stores/served/cassandra-log.ts";
import { findWeakestLog } from "../../../../bench/stores/served/server-log.ts";

test.each([
  ["Cassandra", "batch", "QUORUM", "group"],
  ["Cassandra", "group", "QUORUM", "group"],
  ["Cassandra", "periodic", "QUORUM", "memory"],
  ["Cassandra", undefined, "QUORUM", "memory"],
  // A transaction is written to the log as any other record.
  ["Cassandra", "periodic", "LWT", "memory"],
  ["Cassandra", "batch", "ANY", "memory"],
  ["ScyllaDB", "batch", "QUORUM", "group"],
  ["ScyllaDB", "periodic", "QUORUM", "memory"],
  ["ScyllaDB", "periodic", "LWT", "group"],
  ["ScyllaDB", undefined, "LWT", "group"],
  ["ScyllaDB", "batch", "ANY", "memory"],
])("%s with commitlog_sync %s and writes at %s promises %s", (name, sync, write, durability) => {
  expect(describeCommitLog({ isScylla: name === "ScyllaDB", sync, write })).toMatchObject({
    durability,
  });
});

test("the weakest of several nodes counts, and all are named", () => {
  const logs = ["group", "periodic", "periodic"].map((sync) => {
    return describeCommitLog({ isScylla: false, sync, write: "QUORUM" });
  });
  const log = "commitlog_sync group or commitlog_sync periodic; the weakest counts";
  expect(findWeakestLog(logs)).toEqual({ durability: "memory", log });
  const both = { durability: "memory", log: "commitlog_sync periodic" };
  expect(findWeakestLog(logs.slice(1))).toEqual(both);
});
