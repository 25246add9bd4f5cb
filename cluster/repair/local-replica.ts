// The interface to this node's replica of one keyspace. Both sides of an anti-entropy comparison
// use it: the side that sends requests and the side that responds.

import type { Cursor, MaybePromise, ScanOptions } from "../../engines/engine.ts";
import { EngineError } from "../../engines/errors.ts";
import { hashKey } from "../../engines/storage/record.ts";
import type { ReplicationRule } from "../ring/nodes.ts";
import type { NodeId, Runtime } from "../runtime.ts";
import { VersioningError } from "../versioning/errors.ts";
import type { Partition, Span } from "./index/key-index.ts";
import type { VersionIndex } from "./index/version-index.ts";
import type { CompletenessState, FoundVersions, PlanId } from "./repair-messages.ts";
import type { Witness } from "./tombstones/witness.ts";

export interface VersionStore {
  /** Returns the encoded versions of a key, or undefined if it has none. Throws EngineError. */
  read(key: Uint8Array): MaybePromise<Uint8Array | undefined>;
  /**
   * Merges versions into the store and updates the index. Throws EngineError and VersioningError.
   */
  merge(key: Uint8Array, versions: Uint8Array, onChange?: () => void): MaybePromise<void>;
  /** Iterates over the records in key order. */
  scan(options: ScanOptions): Cursor;
  /** Returns the versions in a record, as a view. Throws VERSION_STATE. */
  extractVersions(record: Uint8Array): Uint8Array;
}

export interface LocalReplica {
  readonly runtime: Runtime;
  readonly keyspace: string;
  readonly store: VersionStore;
  readonly index: VersionIndex;
  /** Returns the current ring epoch and replication rule, which both sides must share. */
  readonly getPlanId: () => PlanId;
  /** Returns whether the replica has all its data. If omitted, the replica counts as complete. */
  readonly getCompleteness?: () => CompletenessState;
  /** Called for each key that a comparison has changed in this replica. */
  readonly onKeyRepaired?: (() => void) | undefined;
  /** Called when a request shows that its sender is `founding` a new cluster (rebuild.ts). */
  readonly onFounder?: (node: NodeId) => void;
  /**
   * Confirms and removes tombstones for their garbage collection (reaper.ts). If undefined, this
   * node confirms no tombstones, which prevents their removal on all nodes.
   */
  readonly witness?: Pick<Witness, "survey" | "drop">;
}

export interface KeyVersions {
  readonly key: Uint8Array;
  readonly versions: Uint8Array;
}

/** Hashes the replication rule of a keyspace. The order of its data centres does not matter. */
export function hashReplicationRule(rule: ReplicationRule): number {
  const text = JSON.stringify(Object.entries(rule).sort(([a], [b]) => (a < b ? -1 : 1)));
  return hashKey(new TextEncoder().encode(text));
}

/**
 * Returns the span from `start` that has about `keys` of the partition's `totalKeys` keys, whose
 * positions are uniform. An engine would read far ahead in a scan without such an end.
 */
export function estimateSpan(
  { size }: Partition,
  start: number,
  keys: number,
  totalKeys: number,
): Span {
  return { start, end: Math.min(size, start + Math.ceil((size * keys) / Math.max(1, totalKeys))) };
}

/** Returns the versions of a key, or the reason why there are none. */
export async function findVersions(store: VersionStore, key: Uint8Array): Promise<FoundVersions> {
  try {
    return (await store.read(key)) ?? "absent";
  } catch (error) {
    if (!(error instanceof EngineError) && !(error instanceof VersioningError)) throw error;
    return "unreadable";
  }
}

interface MergeTarget extends Pick<LocalReplica, "runtime" | "onKeyRepaired"> {
  readonly store: Pick<VersionStore, "merge">;
}

/** Merges all entries concurrently, so that they can share an fsync. Returns how many failed. */
export async function mergeAll(
  { runtime, store, onKeyRepaired }: MergeTarget,
  entries: readonly KeyVersions[],
): Promise<number> {
  let failed = 0;
  const countFailure = (error: unknown): void => {
    if (!(error instanceof EngineError) && !(error instanceof VersioningError)) throw error;
    runtime.probes.mark("a repair could not be stored");
    failed++;
  };
  const pendingMerges: Promise<void>[] = [];
  for (const { key, versions } of entries) {
    try {
      const merged = store.merge(key, versions, onKeyRepaired);
      if (merged !== undefined) pendingMerges.push(merged.catch(countFailure));
    } catch (error) {
      countFailure(error);
    }
  }
  await Promise.all(pendingMerges);
  return failed;
}
