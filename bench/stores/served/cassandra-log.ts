// Derives the durability of a Cassandra or ScyllaDB node from the commit log settings that it
// reports. docs/reference/stores.md cites the vendor documentation on which this is
// based.

import { LWT_LEVEL } from "./cassandra-levels.ts";
import { type ServerLog, UNKNOWN_LOG } from "./server-log.ts";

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
