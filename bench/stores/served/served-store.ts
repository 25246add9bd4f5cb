// What each kind of store that people run must offer, and the safety of what is in it already.
//
// Invariants:
//  I1. A run writes only into its space, whose keys or tables all carry the name of ringbench.
//  I2. A space that holds anything, and is not marked as made by ringbench, is refused.

import type { Durability } from "../../../engines/engine.ts";
import { wallClockMs } from "../../../engines/storage/machine.ts";
import type { StorePromise } from "../../../reports/model/result.ts";
import type { StoreClient } from "../../measure/store-client.ts";
import { StoreError } from "../../system/store-error.ts";

/** The parameter of an address that has its other servers: HOST:PORT,HOST:PORT. */
export const MEMBERS = "members";

/** A kind of store: one file for each. */
export interface ServedKind {
  /** As in reports: redis. */
  readonly name: string;
  /** What an address begins with, without the colon. */
  readonly schemes: readonly string[];
  /** Levels of consistency by the store's own names; the first is the default. */
  readonly reads: readonly string[];
  readonly writes: readonly string[];
  /**
   * Whether an address may name several servers, as in mine://A:1,B:2. The URL is that of the first,
   * and its parameter `members` has the others.
   */
  readonly members?: true;
  /** Rejects with StoreError. */
  connect(address: URL, use: StoreUse): Promise<ServedStore>;
}

/** What a run wants of the store. */
export interface StoreUse {
  /** The name of its space: letters, digits and "-". */
  readonly space: string;
  readonly read: string;
  readonly write: string;
  /** Logical clients, which may have a request each at the same time. */
  readonly clients: number;
  /** Whether the workload scans, which some stores need an index for. */
  readonly scans: boolean;
  /** Connects also while there are too few replicas for the levels, as after a fault. */
  readonly isHurt?: boolean;
}

/** Who has written into the space. */
export type SpaceOwner = "nobody" | "ringbench" | "somebody else";

/** The records of ringbench in a store. */
export interface ServedSpace {
  owner(): Promise<SpaceOwner>;
  /** Marks the space as made by ringbench. */
  claim(): Promise<void>;
  /** Whether the records can be scanned; some stores need an index for it from the load on. */
  hasOrder(): Promise<boolean>;
  /** Removes the space with all that is in it. */
  clear(): Promise<void>;
  /** Closes the store. */
  close(): Promise<void>;
}

export interface ServedStore extends ServedSpace {
  /** Logical clients are shared out over these. */
  readonly clients: readonly StoreClient[];
  /** As the server says it: "Redis 7.0.15". */
  readonly version: string;
  /** Servers that hold a record when all is well. */
  readonly copies: number;
  /** All servers, where not each of them holds every record. Default: `copies`. */
  readonly servers?: number;
  /** What an acknowledged write survives on each replica, as the server is configured. */
  readonly durability: Durability;
  /** For the rows: what the levels promise, and what is not as it looks. */
  readonly notes: readonly string[];
  /** Those of the notes that change what the figures are worth; the terminal has them too. */
  readonly warnings?: readonly string[];
  /** What the makers promise for these levels. */
  readonly promise: StorePromise;
  /** Whether they also promise that no fault loses an acknowledged write. Default: false. */
  readonly keepsWrites?: boolean;
  /** Whether its clients find out themselves who takes over from a server. Default: false. */
  readonly findsPrimaries?: boolean;
}

let lastSpace = 0;

/** Runs at the same time, also of other machines, write into spaces of their own. */
export function newSpace(): string {
  return `run-${wallClockMs().toString(36)}-${process.pid}-${++lastSpace}`;
}

export interface SpaceEntry extends Pick<StoreUse, "space" | "scans"> {
  /** The address, for messages. */
  readonly place: string;
  /** Whether there may be no records yet. */
  readonly isNew: boolean;
}

/**
 * Makes sure that the run may write into its space, and marks it. Rejects with STORE_FOREIGN, and
 * with STORE_EMPTY when records must be there and are not.
 */
export async function enterSpace(
  store: ServedStore,
  { space, scans, place, isNew }: SpaceEntry,
): Promise<void> {
  const owner = await store.owner();
  if (owner === "somebody else")
    throw foreign(space, place, "remove them, or use another database");
  if (owner === "ringbench") {
    if (isNew || !scans || (await store.hasOrder())) return;
    const cure = "load them with the workload that scans";
    throw new StoreError("STORE_UNSUPPORTED", `the records at ${place} have no order: ${cure}`);
  }
  if (!isNew) {
    const cure = "load first (ringbench ycsb load --store ...)";
    throw new StoreError("STORE_EMPTY", `${place} has no records of ringbench: ${cure}`);
  }
  await store.claim();
}

/**
 * Removes what ringbench wrote into the space, and resolves with whether there was anything.
 * Rejects with STORE_FOREIGN when somebody else wrote it.
 */
export async function clearSpace(
  store: ServedStore,
  { space, place }: Pick<SpaceEntry, "space" | "place">,
): Promise<boolean> {
  const owner = await store.owner();
  if (owner === "somebody else") throw foreign(space, place, "remove them yourself");
  if (owner === "ringbench") await store.clear();
  return owner === "ringbench";
}

function foreign(space: string, place: string, cure: string): StoreError {
  const what = `${place} has keys under ringbench:${space} that ringbench did not write`;
  return new StoreError("STORE_FOREIGN", `${what}: ${cure}`);
}
