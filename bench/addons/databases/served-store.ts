// The interface that an adapter for an external database server (a "served" store) must implement,
// and the checks that protect the data already in that database. A "space" is the key prefix or
// table that holds the records of a run.
//
// Invariants:
//  I1. A run writes only to its space, whose keys or tables all have "ringbench" in their names.
//  I2. A non-empty space that is not marked as created by ringbench is rejected.

import type { Durability } from "../../../engines/engine.ts";
import type { StorePromise } from "../../../reports/model/result.ts";
import type { StoreClient } from "../../measure/store-client.ts";
import { StoreError } from "../../system/store-error.ts";

/** The address parameter that lists the additional servers, as HOST:PORT,HOST:PORT. */
export const MEMBERS_PARAMETER = "members";

/** Returns the URL of each server of an address. Only the first has the credentials. */
export function listMembers(address: URL): URL[] {
  const others = address.searchParams.get(MEMBERS_PARAMETER)?.split(",") ?? [];
  return [address, ...others.map((host) => new URL(`${address.protocol}//${host}`))];
}

/** The value of a space's marker key, or the comment of its table, if ringbench owns it (I2). */
export const OWNER_MARK = "made by ringbench";

/** The adapter for one kind of store. Each adapter is in its own file. */
export interface ServedKind {
  /** The name shown in reports, such as "redis". */
  readonly name: string;
  /** The URL schemes of this store's addresses, without the colon. */
  readonly schemes: readonly string[];
  /**
   * The consistency levels for reads and writes, in the store's own terms. The first in each list
   * is the default.
   */
  readonly reads: readonly string[];
  readonly writes: readonly string[];
  /**
   * Whether an address may list several servers, as in mine://A:1,B:2. `connect` receives the URL
   * of the first server, with the other servers in its `members` parameter.
   */
  readonly members?: true;
  /** Rejects with StoreError. */
  connect(address: URL, use: StoreUse): Promise<ServedStore>;
}

/** How a run will use the store. */
export interface StoreUse {
  /** The name of the run's space, made of letters, digits and "-". */
  readonly space: string;
  /** The consistency levels for reads and writes, from `ServedKind.reads` and `writes`. */
  readonly read: string;
  readonly write: string;
  /** The number of logical clients, each of which may have one request in flight. */
  readonly clients: number;
  /** Whether the workload scans. Some stores need an index for scans. */
  readonly scans: boolean;
  /**
   * Whether the store may be degraded, as after a fault. If true, `connect` succeeds even if there
   * are too few replicas for the consistency levels.
   */
  readonly isHurt?: boolean;
}

/**
 * The owner of a space: "nobody" if it is unused, "somebody else" if it holds data that ringbench
 * did not write.
 */
export type SpaceOwner = "nobody" | "ringbench" | "somebody else";

/** The part of a store that holds ringbench's records. */
export interface ServedSpace {
  owner(): Promise<SpaceOwner>;
  /** Marks the space as created by ringbench. */
  claim(): Promise<void>;
  /**
   * Whether the records can be scanned. Some stores need an index that is built during the load
   * phase.
   */
  hasOrder(): Promise<boolean>;
  /** Removes the space and all of its records. */
  clear(): Promise<void>;
  /** Closes the store. */
  close(): Promise<void>;
}

export interface ServedStore extends ServedSpace {
  /** The logical clients are distributed over these clients. */
  readonly clients: readonly StoreClient[];
  /** The product and version that the server reports, such as "Redis 7.0.15". */
  readonly version: string;
  /** The number of servers that hold each record when all servers are healthy. */
  readonly copies: number;
  /** Those copies by data centre, if the store has data centres. */
  readonly replication?: Readonly<Record<string, number>>;
  /** The total number of servers, if not every server holds every record. Default: `copies`. */
  readonly servers?: number;
  /** The durability of an acknowledged write on each replica, given the server's configuration. */
  readonly durability: Durability;
  /** Notes for the result rows: the guarantees of the consistency levels, and any caveats. */
  readonly notes: readonly string[];
  /**
   * The subset of `notes` that affects the validity of the results. These are also printed to the
   * terminal.
   */
  readonly warnings?: readonly string[];
  /** The consistency guarantee that the vendor documents for these levels. */
  readonly promise: StorePromise;
  /**
   * Whether the vendor also guarantees that no fault loses an acknowledged write. Default: false.
   */
  readonly keepsWrites?: boolean;
  /** Whether the clients discover the new primary on their own after a failover. Default: false. */
  readonly findsPrimaries?: boolean;
}

export interface ClaimSpaceOptions extends Pick<StoreUse, "space" | "scans"> {
  /** The address of the store, for error messages. */
  readonly endpoint: string;
  /** Whether the space is allowed to be empty, because the run loads the records itself. */
  readonly isNew: boolean;
}

/**
 * Checks that the run may write to its space, and marks the space as ringbench's. Rejects with
 * STORE_FOREIGN if the space holds foreign data, and with STORE_EMPTY if required records are
 * missing.
 */
export async function claimSpace(
  store: ServedStore,
  { space, scans, endpoint, isNew }: ClaimSpaceOptions,
): Promise<void> {
  const owner = await store.owner();
  if (owner === "somebody else")
    throw createForeignDataError(space, endpoint, "remove them, or use another database");
  if (owner === "ringbench") {
    if (isNew || !scans || (await store.hasOrder())) return;
    const advice = "load them with a workload that includes scans";
    throw new StoreError(
      "STORE_UNSUPPORTED",
      `the records at ${endpoint} were loaded without a scan index; ${advice}`,
    );
  }
  if (!isNew) {
    const advice = "load them first with `ringbench ycsb load --store ...`";
    throw new StoreError("STORE_EMPTY", `${endpoint} has no ringbench records; ${advice}`);
  }
  await store.claim();
}

/**
 * Removes the data that ringbench wrote to the space, and resolves to whether there was any.
 * Rejects with STORE_FOREIGN if the space holds foreign data.
 */
export async function clearSpace(
  store: Pick<ServedSpace, "owner" | "clear">,
  { space, endpoint }: Pick<ClaimSpaceOptions, "space" | "endpoint">,
): Promise<boolean> {
  const owner = await store.owner();
  if (owner === "somebody else")
    throw createForeignDataError(space, endpoint, "remove them manually");
  if (owner === "ringbench") await store.clear();
  return owner === "ringbench";
}

function createForeignDataError(space: string, endpoint: string, advice: string): StoreError {
  const problem = `${endpoint} has keys under ringbench:${space} that ringbench did not write`;
  return new StoreError("STORE_FOREIGN", `${problem}; ${advice}`);
}
