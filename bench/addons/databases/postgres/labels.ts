// Derives the durability and consistency labels of a PostgreSQL run from the server's settings,
// following the PostgreSQL documentation: what a commit waits for (synchronous_commit), what can be
// lost without syncs (fsync), and which standbys a commit waits for (synchronous_standby_names).
// See https://www.postgresql.org/docs/current/runtime-config-wal.html.

import type { ServedStore, StoreUse } from "../served-store.ts";

export interface PostgresServerInfo {
  readonly version: string;
  /** Whether `fsync` is on. */
  readonly syncs: boolean;
  readonly standbys: number;
  /** The number of synchronous standbys, which are the ones that a commit may wait for. */
  readonly synchronous: number;
  /** The number of synchronous standbys that must confirm a commit. */
  readonly waitsFor: number;
  /** The number of additional connections that the server would accept. */
  readonly freeConnections: number;
}

interface PostgresUse extends Pick<StoreUse, "read" | "write"> {
  /** The number of replicas listed in the address. */
  readonly replicas: number;
  /**
   * Whether the driver sends a request before the previous response has arrived. `pg` can do so
   * from version 8.23 on (https://node-postgres.com/features/pipelining).
   */
  readonly pipelines: boolean;
}

export type Labels = Required<
  Pick<ServedStore, "durability" | "promise" | "keepsWrites" | "notes" | "warnings" | "copies">
>;

export function computePostgresLabels(info: PostgresServerInfo, use: PostgresUse): Labels {
  const { read, write, pipelines } = use;
  const { standbys, syncs } = info;
  // Whether every acknowledged write survives a failover.
  const keepsWrites = isOnEveryStandby(info, use);
  const isFresh = read === "primary" || (keepsWrites && write === "remote_apply");
  const readGuarantee = isFresh ? "never stale unless a failover occurs" : "may be stale";
  const warnings = [
    ...(syncs ? [] : [NO_FSYNC_WARNING]),
    ...(pipelines ? [] : [OLD_DRIVER_WARNING]),
  ];
  return {
    copies: 1 + standbys,
    durability: write === "off" ? "memory" : syncs ? "group" : "os",
    // The consistency guarantee for reads.
    promise: isFresh ? "fresh until failover" : "eventual",
    keepsWrites,
    notes: [
      `reads from the ${read}: ${readGuarantee}`,
      `synchronous_commit ${write}${describeWriteLoss(write, standbys, keepsWrites)}`,
      ...warnings,
    ],
    warnings,
  };
}

const NO_FSYNC_WARNING =
  "the server runs with fsync=off, so a machine crash may corrupt the entire database";
const OLD_DRIVER_WARNING =
  "this version of pg does not pipeline requests; run npm install pg@8.23 for full throughput";

/**
 * Returns whether every standby, and thus any that might be promoted, has every acknowledged write.
 * With "ANY 1 (*)", this holds for one standby but not for two.
 */
function isOnEveryStandby(
  { standbys, waitsFor }: PostgresServerInfo,
  { write, replicas }: PostgresUse,
): boolean {
  if (write === "local" || write === "off") return false;
  // A replica that is listed in the address but is not yet connected may connect later.
  return waitsFor > 0 && waitsFor >= Math.max(standbys, replicas);
}

function describeWriteLoss(write: string, standbys: number, keepsWrites: boolean): string {
  if (write === "off") return ": a crash loses the most recent writes";
  if (keepsWrites) return ": a promoted standby has every acknowledged write";
  return standbys === 0 ? "" : ": a promoted standby may be missing the most recent writes";
}
