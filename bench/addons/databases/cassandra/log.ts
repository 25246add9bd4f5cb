// Derives the durability of a Cassandra or ScyllaDB node from the commit log settings that it
// reports. The rules follow the vendors' documentation:
//
//  - With `batch` or `group`, no write is acknowledged before the log is flushed to disk. With
//    `periodic`, the log is synced every 10 seconds.
//    https://github.com/apache/cassandra/blob/cassandra-5.0/conf/cassandra.yaml
//    https://github.com/scylladb/scylladb/blob/master/conf/scylla.yaml
//  - With `periodic`, even a killed process may lose writes. See
//    src/java/org/apache/cassandra/db/commitlog/AbstractCommitLogService.java in Cassandra 5.0.
//  - Hints are flushed every 10 seconds (`hints_flush_period` in cassandra.yaml).
//  - In ScyllaDB, a lightweight transaction reaches the device before it completes, in all modes.
//    https://docs.scylladb.com/manual/master/kb/lwt-differences.html

import { type ServerLog, UNKNOWN_LOG } from "../server-log.ts";
import { LWT_LEVEL } from "./levels.ts";

interface CommitLogSettings {
  readonly isScylla: boolean;
  /** The consistency level of the writes. */
  readonly write: string;
  /** The `commitlog_sync` setting, or undefined if the node does not report it. */
  readonly sync: string | undefined;
}

export function describeCommitLog({ isScylla, write, sync }: CommitLogSettings): ServerLog {
  if (write === "ANY")
    return {
      durability: "memory",
      log: "ANY may acknowledge a write that exists only as a hint in memory",
    };
  if (isScylla && write === LWT_LEVEL) return { durability: "group", log: "synced for LWT" };
  if (sync === undefined) return UNKNOWN_LOG;
  const waitsForSync = sync === "batch" || sync === "group";
  return { durability: waitsForSync ? "group" : "memory", log: `commitlog_sync ${sync}` };
}
