// Goal: the durability reported for a Cassandra or ScyllaDB node matches the vendor's documentation
// of its settings, and is the weakest level if the node does not expose them.
// local.test.ts queries real nodes, and kills one.

import { expect, test } from "vitest";
import { describeCommitLog } from "../../../../../bench/addons/databases/cassandra/log.ts";
import { findWeakestLog } from "../../../../../bench/addons/databases/server-log.ts";

test.each([
  ["Cassandra", "batch", "QUORUM", "group"],
  ["Cassandra", "group", "QUORUM", "group"],
  ["Cassandra", "periodic", "QUORUM", "memory"],
  ["Cassandra", undefined, "QUORUM", "memory"],
  // A transaction is written to the commit log like any other write.
  ["Cassandra", "periodic", "LWT", "memory"],
  ["Cassandra", "batch", "ANY", "memory"],
  ["ScyllaDB", "batch", "QUORUM", "group"],
  ["ScyllaDB", "periodic", "QUORUM", "memory"],
  ["ScyllaDB", "periodic", "LWT", "group"],
  ["ScyllaDB", undefined, "LWT", "group"],
  ["ScyllaDB", "batch", "ANY", "memory"],
])(
  "%s with commitlog_sync %s and writes at %s has durability %s",
  (name, sync, write, durability) => {
    expect(describeCommitLog({ isScylla: name === "ScyllaDB", sync, write })).toMatchObject({
      durability,
    });
  },
);

test("the weakest node determines the durability, and all settings are listed", () => {
  const logs = ["group", "periodic", "periodic"].map((sync) => {
    return describeCommitLog({ isScylla: false, sync, write: "QUORUM" });
  });
  const log = "commitlog_sync group or commitlog_sync periodic; the weakest setting applies";
  expect(findWeakestLog(logs)).toEqual({ durability: "memory", log });
  const both = { durability: "memory", log: "commitlog_sync periodic" };
  expect(findWeakestLog(logs.slice(1))).toEqual(both);
});
