// A version is an immutable list of the store's tables; each flush or compaction creates a new
// version. A reader holds a reference to its version, which keeps the files alive.
//
// Invariants:
//  I1. The tables of level 0 are ordered newest first; each is entirely newer than the next.
//  I2. The tables of any other level are in ascending key order, and do not overlap.
//  I3. Every version in use holds one reference to each of its tables.

import assert from "node:assert";
import { compareKeys } from "../storage/keys.ts";
import type { Table } from "./table/table.ts";
import { getTableFormat } from "./table/table-file.ts";

/** The maximum number of levels, level 0 included. */
export const LEVELS_MAX = 7;

/** The size of a value file, and how many of its bytes the tables of a version point to. */
export interface ValueFileUsage {
  readonly fileBytes: number;
  liveBytes: number;
}

export type Levels = readonly (readonly Table[])[];

export interface LeveledTable {
  readonly level: number;
  readonly table: Table;
}

interface SortedRun {
  readonly tables: readonly Table[];
  readonly sizeBytes: number;
}

export class TreeVersion {
  readonly levels: Levels;
  #references = 0;
  readonly #onObsolete: (table: Table) => void;
  #valueFiles: ReadonlyMap<number, ValueFileUsage> | undefined;
  #singleVersionSequence: number | undefined;
  #sortedRuns: readonly SortedRun[] | undefined;
  #entryCount: number | undefined;

  /** `onObsolete` is called for a table once neither the current nor any held version lists it. */
  constructor(levels: Levels, onObsolete: (table: Table) => void) {
    this.levels = levels;
    this.#onObsolete = onObsolete;
    for (const [level, tables] of levels.entries()) {
      for (let i = 1; i < tables.length; i++) {
        const before = tables[i - 1]!.metadata;
        const { metadata } = tables[i]!;
        if (level === 0)
          assert(
            before.maxSequence >= metadata.maxSequence,
            "I1: level 0 tables must be ordered newest first",
          );
        else
          assert(
            compareKeys(before.largest, metadata.smallest) < 0,
            "I2: the tables of a level must be sorted and must not overlap",
          );
      }
    }
  }

  static empty(onObsolete: (table: Table) => void): TreeVersion {
    return new TreeVersion(
      Array.from({ length: LEVELS_MAX }, () => []),
      onObsolete,
    );
  }

  /** Returns a version without the removed tables and with the added ones. */
  applyEdit(removed: ReadonlySet<Table>, added: readonly LeveledTable[]): TreeVersion {
    const levels = this.levels.map((tables, level) => {
      const kept = tables.filter((table) => !removed.has(table));
      const fresh = added.filter((entry) => entry.level === level).map(({ table }) => table);
      if (fresh.length === 0) return kept;
      return [...fresh, ...kept].sort(level === 0 ? compareByRecency : compareByKey);
    });
    return new TreeVersion(levels, this.#onObsolete);
  }

  /** Returns a version with only these tables. Holding it keeps no other table on disk. */
  select(tables: readonly Table[]): TreeVersion {
    const levels = this.levels.map((level) => level.filter((table) => tables.includes(table)));
    return new TreeVersion(levels, this.#onObsolete);
  }

  hold(): this {
    if (this.#references++ === 0) for (const table of this.tables()) table.references++;
    return this;
  }

  release(): void {
    assert(this.#references > 0, "I3: a version must not be released more often than it was held");
    if (--this.#references > 0) return;
    for (const table of this.tables()) {
      table.references--;
      if (table.references === 0 && table.isObsolete) this.#onObsolete(table);
    }
  }

  tables(): Table[] {
    return this.levels.flat();
  }

  /** Each table of level 0, and then each deeper level that has tables. */
  get sortedRuns(): readonly SortedRun[] {
    this.#sortedRuns ??= [...this.levels[0]!.map((table) => [table]), ...this.levels.slice(1)]
      .filter((tables) => tables.length > 0)
      .map((tables) => {
        const sizeBytes = tables.reduce((sum, { metadata }) => sum + metadata.sizeBytes, 0);
        return { tables, sizeBytes };
      });
    return this.#sortedRuns;
  }

  get entryCount(): number {
    this.#entryCount ??= this.tables().reduce((sum, { metadata }) => sum + metadata.entryCount, 0);
    return this.#entryCount;
  }

  /**
   * The lowest snapshot sequence number at which a scan sees every entry and exactly one version of
   * each key per table. Infinite if any table has several versions of a key.
   */
  get singleVersionSequence(): number {
    this.#singleVersionSequence ??= this.tables().reduce((sequence, { metadata }) => {
      const isSingle = metadata.entryCount === metadata.keyCount;
      return isSingle ? Math.max(sequence, metadata.maxSequence) : Number.POSITIVE_INFINITY;
    }, 0);
    return this.#singleVersionSequence;
  }

  /** The value files that the tables point to, by id. */
  get valueFiles(): ReadonlyMap<number, ValueFileUsage> {
    if (this.#valueFiles !== undefined) return this.#valueFiles;
    const found = new Map<number, ValueFileUsage>();
    for (const { id, fileBytes, liveBytes } of this.tables().flatMap((t) => t.metadata.valueUses)) {
      const known = found.get(id);
      if (known === undefined) found.set(id, { fileBytes, liveBytes });
      else known.liveBytes += liveBytes;
    }
    this.#valueFiles = found;
    return found;
  }

  /** The minimum format version of a store that contains these tables. */
  get format(): number {
    return this.tables().reduce(
      (highest, { metadata }) => Math.max(highest, getTableFormat(metadata)),
      1,
    );
  }

  /** Returns the table that covers the key in the given level (1 or deeper), if any. */
  findTable(level: number, key: Uint8Array): Table | undefined {
    const tables = this.levels[level]!;
    const table = tables[findTableIndex(tables, key)];
    return table !== undefined && compareKeys(table.metadata.smallest, key) <= 0
      ? table
      : undefined;
  }

  /** Returns the tables in the given level (1 or deeper) that overlap the inclusive key range. */
  findOverlapping(level: number, smallest: Uint8Array, largest: Uint8Array): Table[] {
    const tables = this.levels[level]!;
    const first = findTableIndex(tables, smallest);
    let end = first;
    while (end < tables.length && compareKeys(tables[end]!.metadata.smallest, largest) <= 0) end++;
    return tables.slice(first, end);
  }

  sumLevelBytes(level: number): number {
    return this.levels[level]!.reduce((sum, { metadata }) => sum + metadata.sizeBytes, 0);
  }
}

/**
 * Returns the index of the first table whose largest key is not below `key` (binary search, I2).
 */
export function findTableIndex(tables: readonly Table[], key: Uint8Array): number {
  let low = 0;
  let high = tables.length;
  while (low < high) {
    const middle = (low + high) >>> 1;
    if (compareKeys(tables[middle]!.metadata.largest, key) < 0) low = middle + 1;
    else high = middle;
  }
  return low;
}

function compareByRecency(left: Table, right: Table): number {
  return right.metadata.maxSequence - left.metadata.maxSequence;
}

function compareByKey(left: Table, right: Table): number {
  return compareKeys(left.metadata.smallest, right.metadata.smallest);
}
