// The repair events that a node reports, for operators and for a simulation's timelines and
// checkers.

import type { NodeId } from "../runtime.ts";
import type { Partition } from "./index/key-index.ts";
import type { CompletenessState } from "./repair-messages.ts";

/** Which node receives missing versions: both, the initiator, or the peer (comparison.ts). */
export type Direction = "exchange" | "pull" | "give";

/**
 * The outcome of a comparison. No outcome requires a rollback, and the next comparison finds any
 * remaining differences.
 *
 * - `equal`: the nodes have the same data, barring a collision of 48-bit hashes.
 * - `repaired`: all differences were copied.
 * - `partly`: some differences remain, because there were too many, or keys could not be read or
 *   stored.
 * - `other-plan`: the nodes have different rings or replication rules.
 * - `not-ready`: an index or a tree is still being built, or was rebuilt during the comparison; or
 *   one of the nodes was busy with another comparison of the partition, or with a pull.
 * - `timeout`: the peer did not respond.
 * - `failed`: an engine could not read or write.
 * - `stopped`: this node is stopping.
 */
export type EndReason =
  "equal" | "repaired" | "partly" | "other-plan" | "not-ready" | "timeout" | "failed" | "stopped";

/** The counters of comparisons. */
export interface ComparisonCounts {
  /** Keys whose hashes the peer listed, because a tree node above them differed. */
  keysCompared: number;
  /** Keys that still differed when they were checked again. */
  keysDiffering: number;
  /** Keys whose versions were merged locally, whether or not that changed anything. */
  keysFetched: number;
  /** Keys whose versions were merged by the peer. */
  keysPushed: number;
  /** Keys that one of the nodes could not read or store. */
  keysFailed: number;
  /** The bytes of the requests and responses that find differences. */
  treeBytes: number;
  /** The bytes of the requests and responses that carry versions. */
  dataBytes: number;
}

export interface ComparisonReport extends Readonly<ComparisonCounts> {
  readonly keyspace: string;
  readonly peer: NodeId;
  readonly partition: Partition;
  readonly end: EndReason;
  /** The completeness state that the peer last reported; undefined if it did not respond. */
  readonly theirs: CompletenessState | undefined;
  readonly durationMs: number;
}

export function createComparisonCounts(): ComparisonCounts {
  return {
    keysCompared: 0,
    keysDiffering: 0,
    keysFetched: 0,
    keysPushed: 0,
    keysFailed: 0,
    treeBytes: 0,
    dataBytes: 0,
  };
}

/** A comparison has ended. */
export interface AntiEntropyEvent extends ComparisonReport {
  readonly kind: Direction;
  readonly atMs: number;
}

/** A replica is missing data, and copies it from other replicas. */
export interface RebuildEvent {
  readonly kind: "rebuild";
  readonly atMs: number;
  readonly keyspace: string;
  readonly phase: "begin" | "done";
  /** Keys copied since the rebuild began, or since the store was reopened. */
  readonly keys: number;
  readonly bytes: number;
  /** Reads left to other replicas since the store was opened. */
  readonly readsRefused: number;
  /**
   * Whether the rebuilt replica is certain to have all acknowledged writes. False at `done` if too
   * many other replicas had also lost data. Always true for a new cluster.
   */
  readonly isCertain: boolean;
}

/** An engine found that its files differ from what it wrote. */
interface DamageEvent {
  readonly kind: "damage";
  readonly atMs: number;
  /** The name of a keyspace, or "hints", or "plan" for the votes on ring changes. */
  readonly store: string;
  /** Names the file and the offset. */
  readonly message: string;
}

/** A call of an engine failed. Each code is reported at most once a minute for each store. */
interface StoreErrorEvent {
  readonly kind: "store-error";
  readonly atMs: number;
  readonly store: string;
  /** The code of the EngineError. */
  readonly code: string;
  readonly message: string;
}

/** A store is older than a state that it has had, as after a restore (rollback/stamp.ts). */
interface RollbackEvent {
  readonly kind: "rollback";
  readonly atMs: number;
  readonly store: string;
  /** Says how the node knows, and what it does. */
  readonly message: string;
}

/** An empty store has replaced a damaged or outdated store, whose files are kept in `dir`. */
interface StoreReplacedEvent {
  readonly kind: "store-set-aside";
  readonly atMs: number;
  readonly store: string;
  readonly dir: string;
}

/** Records of a damaged or rolled-back store were merged into its replacement. */
export interface SalvageEvent {
  readonly kind: "salvage";
  readonly atMs: number;
  readonly keyspace: string;
  readonly dir: string;
  readonly keys: number;
}

/** A scrub has read a store from end to end to check for damage. */
export interface ScrubEvent {
  readonly kind: "scrub";
  readonly atMs: number;
  readonly keyspace: string;
  readonly records: number;
  readonly bytes: number;
  /** The number of damaged keys or key ranges. */
  readonly findings: number;
}

/** At its start, a store reopens, recovers or rebuilds its index. */
export type IndexStart =
  | { readonly outcome: "reopened" }
  /** After a kill, `keysRead` keys were read again. */
  | { readonly outcome: "recovered"; readonly keysRead: number }
  | { readonly outcome: "rebuilding"; readonly reason: string };

/** A store has opened its key index. */
export type IndexEvent = IndexStart & {
  readonly kind: "index";
  readonly atMs: number;
  readonly keyspace: string;
};

export type StoreHealthEvent =
  | IndexEvent
  | RebuildEvent
  | DamageEvent
  | StoreErrorEvent
  | RollbackEvent
  | StoreReplacedEvent
  | SalvageEvent
  | ScrubEvent;

export type ReapingEvent =
  /** The tombstones of `keys` keys were removed from all nodes since the last such event. */
  | {
      readonly kind: "tombstones-reaped";
      readonly atMs: number;
      readonly keyspace: string;
      readonly keys: number;
    }
  /**
   * No tombstone is removed while the `missing` members are down. Reported when that list changes.
   */
  | {
      readonly kind: "reaping-stopped";
      readonly atMs: number;
      readonly missing: readonly NodeId[];
      /** The number of tombstones on this node that are waiting to be removed. */
      readonly keys: number;
    };

/** This node has handed off and removed the keys of a partition that it no longer replicates. */
export interface PartitionHandedOffEvent {
  readonly kind: "given-back";
  readonly atMs: number;
  readonly keyspace: string;
  readonly partition: Partition;
  readonly keys: number;
}
