// The durability that a server's write-ahead log settings give an acknowledged write.

import { DURABILITIES, type Durability } from "../../../engines/engine.ts";

export interface ServerLog {
  readonly durability: Durability;
  /** The log settings from which `durability` was derived, for the notes of a result row. */
  readonly log: string;
}

/** A server that does not expose its settings may have no log at all. */
export const UNKNOWN_LOG: ServerLog = {
  durability: "memory",
  log: "unknown, assumed to be disabled",
};

/**
 * Returns the weakest durability among the servers. Each record is stored on only some of them,
 * which may include the weakest.
 */
export function findWeakestLog(servers: readonly ServerLog[]): ServerLog {
  const weakest = Math.min(...servers.map((server) => DURABILITIES.indexOf(server.durability)));
  const logs = [...new Set(servers.map(({ log }) => log))].sort();
  const log = `${logs.join(" or ")}${logs.length > 1 ? "; the weakest setting applies" : ""}`;
  return { durability: DURABILITIES[weakest]!, log };
}
