// What a node reports about repairs: to operators, and to the timelines and judges of a simulation.

import type { NodeId } from "../runtime.ts";
import type { Partition } from "./key-index.ts";
import type { Wholeness } from "./repair-messages.ts";

/** The nodes that receive missing versions: both, the asking one, or the other (comparison.ts). */
export type Direction = "exchange" | "pull" | "give";

/**
 * How a comparison ended. Nothing has to be undone after any end, and the next comparison finds
 * what was left.
 *
 * - `equal`: the nodes have the same, as far as hashes of 48 bits can tell.
 * - `repaired`: everything that differed was copied.
 * - `partly`: some of it was not, since there was too much, or keys could not be read or stored.
 * - `other-plan`: the nodes have different rings or replica rules.
 * - `not-ready`: an index or a tree is still being built, or was rebuilt meanwhile.
 * - `timeout`: the other node did not answer.
 * - `failed`: an engine could not read or write.
 * - `stopped`: this node stops.
 */
export type EndReason =
  | "equal"
  | "repaired"
  | "partly"
  | "other-plan"
  | "not-ready"
  | "timeout"
  | "failed"
  | "stopped";

/** The counters of comparisons. */
export interface ComparisonCounts {
  /** Keys whose hashes the other node listed, since a sum above them differed. */
  keysCompared: number;
  /** Keys that still differed when they were looked at again. */
  keysDiffering: number;
  /** Keys whose versions were merged here, whether that changed anything or not. */
  keysFetched: number;
  /** Keys whose versions were merged by the other node. */
  keysPushed: number;
  /** Keys that one of the nodes could not read or store. */
  keysFailed: number;
  /** Requests and answers that find differences. */
  treeBytes: number;
  /** Requests and answers that carry versions. */
  dataBytes: number;
}

export interface ComparisonReport extends Readonly<ComparisonCounts> {
  readonly keyspace: string;
  readonly peer: NodeId;
  readonly partition: Partition;
  readonly end: EndReason;
  /** The last reported state of the other node; undefined if it did not answer. */
  readonly theirs: Wholeness | undefined;
  readonly durationMs: number;
}

export function zeroCounts(): ComparisonCounts {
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

/** A replica lacks data, and copies it from others. */
export interface RebuildEvent {
  readonly kind: "rebuild";
  readonly atMs: number;
  readonly keyspace: string;
  readonly phase: "begin" | "done";
  /** Keys copied since the rebuild began, or since the store was opened again. */
  readonly keys: number;
  readonly bytes: number;
  /** Reads left to other replicas since the store was opened. */
  readonly readsRefused: number;
  /**
   * False at `done` when so many other replicas had lost data too that acknowledged writes may be
   * gone. Always true for a new cluster.
   */
  readonly isCertain: boolean;
}

/** An engine found that its files differ from what it wrote. */
interface DamageEvent {
  readonly kind: "damage";
  readonly atMs: number;
  /** The keyspace, or "hints", "plan". */
  readonly store: string;
  /** Names the file and the offset. */
  readonly message: string;
}

/** An empty store has replaced a damaged one, which stays in its folder. */
interface SetAsideEvent {
  readonly kind: "store-set-aside";
  readonly atMs: number;
  readonly store: string;
  readonly dir: string;
}

/** All readable records of a damaged store were merged into its successor. */
export interface SalvageEvent {
  readonly kind: "salvage";
  readonly atMs: number;
  readonly keyspace: string;
  readonly dir: string;
  readonly keys: number;
}

/** A store was read from end to end. */
export interface ScrubEvent {
  readonly kind: "scrub";
  readonly atMs: number;
  readonly keyspace: string;
  readonly records: number;
  readonly bytes: number;
  /** Keys, or ranges of keys, that are damaged. */
  readonly findings: number;
}

export type StoreHealthEvent =
  | RebuildEvent
  | DamageEvent
  | SetAsideEvent
  | SalvageEvent
  | ScrubEvent;

export type ReapingEvent =
  /** All nodes have removed the tombstones of so many keys since the last such event. */
  | {
      readonly kind: "tombstones-reaped";
      readonly atMs: number;
      readonly keyspace: string;
      readonly keys: number;
    }
  /** No tombstone is removed while these members are down. Reported when the members change. */
  | {
      readonly kind: "reaping-stopped";
      readonly atMs: number;
      readonly missing: readonly NodeId[];
      /** Deleted keys that wait here. */
      readonly keys: number;
    };

/** This node has removed keys of a partition that it no longer holds. */
export interface GivenBackEvent {
  readonly kind: "given-back";
  readonly atMs: number;
  readonly keyspace: string;
  readonly partition: Partition;
  readonly keys: number;
}
