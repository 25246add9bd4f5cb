// A version is an immutable list of the store's tables; each flush or compaction creates a new
// version. A reader holds a reference to its version, which keeps the files alive.
//
// Invariants:
//  I1. The tables of level 0 are ordered newest first; each is entirely newer than the next.
//  I2. The tables of any other level are in ascending key order, and do not overlap.
//  I3. Every version in use holds one reference to each of its tables.

import assert from "node:assert";
import { compareKeys } from "../storage/keys.ts";
import type { Table } from "./table.ts";
import { tableFormat } from "./table-file.ts";

/** The maximum number of levels, level 0 included. */
export const LEVELS_MAX = 7;

/** The size of a value file, and how many of its bytes the tables of a version point to. */
export interface ValueFileShare {
  readonly fileBytes: number;
  liveBytes: number;
}

export type Levels = readonly (readonly Table[])[];

export interface Placed {
  readonly level: number;
  readonly table: Table;
}

export class TreeVersion {
  readonly levels: Levels;
  #references = 0;
  readonly #onObsolete: (table: Table) => void;
  #valueFiles: ReadonlyMap<number, ValueFileShare> | undefined;
  #singleFrom: number | undefined;

  /** `onObsolete` is called for a table once neither the current nor any held version lists it. */
  constructor(levels: Levels, onObsolete: (table: Table) => void) {
    this.levels = levels;
    this.#onObsolete = onObsolete;
    for (const [level, tables] of levels.entries()) {
      for (let i = 1; i < tables.length; i++) {
        const before = tables[i - 1]!.facts;
        const { facts } = tables[i]!;
        if (level === 0)
          assert(
            before.maxSequence >= facts.maxSequence,
            "I1: level 0 tables must be ordered newest first",
          );
        else
          assert(
            compareKeys(before.largest, facts.smallest) < 0,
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
  edited(removed: ReadonlySet<Table>, added: readonly Placed[]): TreeVersion {
    const levels = this.levels.map((tables, level) => {
      const kept = tables.filter((table) => !removed.has(table));
      const fresh = added.filter((each) => each.level === level).map(({ table }) => table);
      if (fresh.length === 0) return kept;
      return [...fresh, ...kept].sort(level === 0 ? byRecency : byKey);
    });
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

  /**
   * The lowest snapshot sequence number at which a scan sees every entry and exactly one version of
   * each key per table. Infinite if any table has several versions of a key.
   */
  get singleFrom(): number {
    this.#singleFrom ??= this.tables().reduce((sequence, { facts }) => {
      const isSingle = facts.entryCount === facts.keyCount;
      return isSingle ? Math.max(sequence, facts.maxSequence) : Number.POSITIVE_INFINITY;
    }, 0);
    return this.#singleFrom;
  }

  /** The value files that the tables point to, by id. */
  get valueFiles(): ReadonlyMap<number, ValueFileShare> {
    if (this.#valueFiles !== undefined) return this.#valueFiles;
    const found = new Map<number, ValueFileShare>();
    for (const { id, fileBytes, liveBytes } of this.tables().flatMap((t) => t.facts.valueUses)) {
      const known = found.get(id);
      if (known === undefined) found.set(id, { fileBytes, liveBytes });
      else known.liveBytes += liveBytes;
    }
    this.#valueFiles = found;
    return found;
  }

  /** The minimum format version of a store that contains these tables. */
  get format(): number {
    return this.tables().reduce((most, { facts }) => Math.max(most, tableFormat(facts)), 1);
  }

  /** Returns the table that covers the key in the given level (1 or deeper), if any. */
  tableOf(level: number, key: Uint8Array): Table | undefined {
    const tables = this.levels[level]!;
    const table = tables[placeOf(tables, key)];
    return table !== undefined && compareKeys(table.facts.smallest, key) <= 0 ? table : undefined;
  }

  /** Returns the tables in the given level (1 or deeper) that overlap the inclusive key range. */
  overlapping(level: number, smallest: Uint8Array, largest: Uint8Array): Table[] {
    const tables = this.levels[level]!;
    const first = placeOf(tables, smallest);
    let end = first;
    while (end < tables.length && compareKeys(tables[end]!.facts.smallest, largest) <= 0) end++;
    return tables.slice(first, end);
  }

  levelBytes(level: number): number {
    return this.levels[level]!.reduce((sum, { facts }) => sum + facts.sizeBytes, 0);
  }
}

/**
 * Returns the index of the first table whose largest key is not below `key` (binary search, I2).
 */
export function placeOf(tables: readonly Table[], key: Uint8Array): number {
  let low = 0;
  let high = tables.length;
  while (low < high) {
    const middle = (low + high) >>> 1;
    if (compareKeys(tables[middle]!.facts.largest, key) < 0) low = middle + 1;
    else high = middle;
  }
  return low;
}

function byRecency(left: Table, right: Table): number {
  return right.facts.maxSequence - left.facts.maxSequence;
}

function byKey(left: Table, right: Table): number {
  return compareKeys(left.facts.smallest, right.facts.smallest);
}
