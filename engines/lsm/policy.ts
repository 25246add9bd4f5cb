// The compaction policy interface. A policy decides which tables of an `lsm` store are merged next,
// and into which level. The store does the rest: it adds the overlapping tables of the target
// level, performs the merge, and decides which old versions and tombstones can be dropped. Tables
// that overlap nothing are moved without being rewritten.
//
// Rules:
//  P1. A plan selects distinct tables from one level of the given tree, and writes to that level or
//      a deeper one.
//  P2. The level 0 tables of a plan are adjacent in age. If they move down, the plan also includes
//      all older level 0 tables that overlap them.
//  P3. Without new writes, the policy eventually stops returning plans.
//  P4. When the policy returns no plan, level 0 has at most `runs` tables.

/** A table as plain data. Its keys are copies, which are reused across calls to the policy. */
export interface PolicyTable {
  readonly id: number;
  readonly bytes: number;
  readonly keys: number;
  /** The number of entries that are tombstones. */
  readonly deletes: number;
  /** The first key. */
  readonly smallest: Uint8Array;
  /** The last key. */
  readonly largest: Uint8Array;
  /** The number of writes between this table's newest entry and the newest entry of any table. */
  readonly age: number;
}

/** The tables of a store, and the `lsm` settings that are relevant to a policy. */
export interface PolicyTree {
  /**
   * The seven levels. In level 0, each table is a sorted run, newest first. Every other level is a
   * single run: its tables are in ascending key order and do not overlap.
   */
  readonly levels: readonly (readonly PolicyTable[])[];
  /** How many times larger a level may be than the one above. */
  readonly sizeRatio: number;
  /** The approximate size of a new table in level 0, before compression. */
  readonly memtableBytes: number;
  /** The number of tables in level 0, or of runs of similar size, that makes a merge worthwhile. */
  readonly level0Trigger: number;
  /** The maximum size of level 1. */
  readonly levelBaseBytes: number;
}

export interface CompactionChoice {
  /** The ids of the tables to merge. */
  readonly tables: readonly number[];
  /** The level that the merged tables are written to. */
  readonly toLevel: number;
}

export interface CompactionPolicy {
  readonly name: string;
  /**
   * The maximum number of tables in level 0 when no compaction is due, from 1 to 20. Writes slow
   * down when level 0 has more tables than this (and at least 12), and stop at twice the slowdown
   * threshold.
   */
  readonly runs: number;
  /**
   * Whether all tables stay in level 0, even when `compact()` merges everything. If true,
   * `spacePercentMax` has no effect. Default: false.
   */
  readonly onlyRuns?: boolean;
  /**
   * Returns the tables to merge next, or undefined if no compaction is due. It is called on the
   * writer thread after each flush and each merge, so it should take less than a millisecond.
   */
  plan(tree: PolicyTree): CompactionChoice | undefined;
  /** Estimates the bytes that await compaction, for `stats()`. Default: the next plan's size. */
  debtBytes?(tree: PolicyTree): number;
}
