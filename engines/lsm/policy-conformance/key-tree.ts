// A tree of tables as the planner sees them, with keys and versions, but without bytes: a flush or
// a merge takes microseconds. It follows a plan as the store does (compaction.ts), and looks up
// each key that was merged.
//
// An entry is a number: twice the sequence of its write, and one more if that was a put. So the
// newest of several versions is the largest.

import { MemoryDisk } from "../../storage/memory-disk.ts";
import type { CompactionPlan, PlanPart } from "../compaction-plan.ts";
import { BlockCache, noTableCounters, Table } from "../table.ts";
import { type Placed, TreeVersion } from "../version.ts";

/** How large the keys and records are, which changes no merge. */
export interface KeyTreeSizes {
  /** From 2 on. */
  readonly keyBytes: number;
  /** A multiple of 10: a delete takes a tenth. */
  readonly putBytes: number;
}

/** The number of entries with which a merge ends a table. */
const TABLE_ENTRIES = 20;

export interface KeyWrite {
  /** An integer from 0 to 65,535. */
  readonly key: number;
  readonly isDelete: boolean;
}

/** The entry of each key, with ascending keys. */
type Entries = ReadonlyMap<number, number>;

export class KeyTree {
  version = TreeVersion.empty(() => {});
  /** The number of writes so far. */
  sequence = 0;
  #lastId = 0;
  readonly #entries = new Map<Table, Entries>();
  /** The newest entry of each key that was written. */
  readonly #newest = new Map<number, number>();
  readonly #putBytes: number;
  readonly #keyBytes: number;
  /** The keys as bytes, made once. */
  readonly #keys: Uint8Array[];

  constructor({ keyBytes, putBytes }: KeyTreeSizes) {
    this.#putBytes = putBytes;
    this.#keyBytes = keyBytes;
    KEYS[keyBytes] ??= [];
    this.#keys = KEYS[keyBytes];
  }

  /** Adds a table with these writes to level 0. */
  flush(writes: readonly KeyWrite[]): void {
    const fresh = new Map<number, number>();
    for (const { key, isDelete } of writes) {
      fresh.set(key, 2 * ++this.sequence + (isDelete ? 0 : 1));
    }
    for (const [key, entry] of fresh) this.#newest.set(key, entry);
    const table = this.#write(sorted(fresh), this.sequence);
    this.version = this.version.edited(new Set(), [{ level: 0, table }]);
  }

  /** Does what the store does with a plan. Returns what a read gets wrong then, if anything. */
  follow(plan: CompactionPlan): string | undefined {
    const inputs = plan.groups.flat();
    const keys = new Set<number>();
    for (const table of inputs) for (const key of this.#entries.get(table)!.keys()) keys.add(key);
    // Parts by range of keys end in the same tree as one merge of all; others have tables between.
    const isByRange = plan.parts?.[0]?.range !== undefined;
    const parts = isByRange ? [plan] : (plan.parts ?? [plan]);
    for (const part of parts) this.#merge(plan, part);
    for (const key of keys) {
      const problem = this.#misread(key);
      if (problem !== undefined) return problem;
    }
    return undefined;
  }

  #merge({ isMove, toLevel, splits, older }: CompactionPlan, { groups }: PlanPart): void {
    const inputs = groups.flat();
    const outputs = isMove ? inputs : this.#mergeTables(inputs, older.flat(), splits);
    const placed: Placed[] = outputs.map((table) => ({ level: toLevel, table }));
    this.version = this.version.edited(new Set(inputs), placed);
    if (!isMove) for (const table of inputs) this.#entries.delete(table);
  }

  #mergeTables(inputs: readonly Table[], older: readonly Table[], splits: boolean): Table[] {
    const merged = new Map<number, number>();
    for (const table of inputs) {
      for (const [key, entry] of this.#entries.get(table)!) {
        merged.set(key, Math.max(merged.get(key) ?? 0, entry));
      }
    }
    for (const [key, entry] of merged) {
      const hidesNothing =
        isDelete(entry) && !older.some((table) => table.covers(this.#bytesOf(key)));
      if (hidesNothing) merged.delete(key);
    }
    const entries = [...sorted(merged)];
    const newest = Math.max(...inputs.map(({ facts }) => facts.maxSequence));
    const size = splits ? TABLE_ENTRIES : Math.max(1, entries.length);
    return Array.from({ length: Math.ceil(entries.length / size) }, (_, i) =>
      this.#write(new Map(entries.slice(i * size, (i + 1) * size)), newest),
    );
  }

  #write(entries: Entries, maxSequence: number): Table {
    const keys = [...entries.keys()];
    const deleteCount = [...entries.values()].filter(isDelete).length;
    const facts = {
      ...NO_FACTS,
      id: ++this.#lastId,
      sizeBytes: (this.#putBytes / 10) * (10 * keys.length - 9 * deleteCount),
      keyCount: keys.length,
      entryCount: keys.length,
      deleteCount,
      maxSequence,
      smallest: this.#bytesOf(keys[0]!),
      largest: this.#bytesOf(keys.at(-1)!),
    };
    const table = new Table(NO_FILE, facts, NO_CACHE, noTableCounters());
    this.#entries.set(table, entries);
    return table;
  }

  /** Says what is wrong with the entry of the key that a read finds first, if anything. */
  #misread(key: number): string | undefined {
    const newest = this.#newest.get(key)!;
    const found = this.#find(key);
    if (found === newest || (found === undefined && isDelete(newest))) return undefined;
    if (found === undefined || isDelete(found)) return `key ${key} is lost`;
    return `key ${key} ${isDelete(newest) ? "was deleted, and is back" : "has an old value"}`;
  }

  /** The key at the end of as many equal bytes as its length needs. */
  #bytesOf(key: number): Uint8Array {
    const known = this.#keys[key];
    if (known !== undefined) return known;
    const bytes = new Uint8Array(this.#keyBytes).fill(PREFIX);
    new DataView(bytes.buffer).setUint16(bytes.length - 2, key);
    this.#keys[key] = bytes;
    return bytes;
  }

  #find(key: number): number | undefined {
    const [level0, ...deeper] = this.version.levels;
    for (const table of level0!) {
      const found = this.#entries.get(table)!.get(key);
      if (found !== undefined) return found;
    }
    for (const i of deeper.keys()) {
      const table = this.version.tableOf(i + 1, this.#bytesOf(key));
      const found = table && this.#entries.get(table)!.get(key);
      if (found !== undefined) return found;
    }
    return undefined;
  }
}

function isDelete(entry: number): boolean {
  return entry % 2 === 0;
}

function sorted(entries: Entries): Entries {
  const keys = Uint16Array.from(entries.keys()).sort();
  const ascending = new Map<number, number>();
  for (const key of keys) ascending.set(key, entries.get(key)!);
  return ascending;
}

const PREFIX = "k".charCodeAt(0);
/** Keys that were made before, by their length and then by their number. */
const KEYS: Uint8Array[][] = [];

// The planner looks at none of these parts of a table.

const NO_FILE = new MemoryDisk().mount().openSync("/none", "create");
const NO_CACHE = new BlockCache(0);
const NO_FACTS = {
  indexOffset: 0,
  indexLength: 0,
  filterOffset: 0,
  blockCount: 0,
  filterLength: 0,
  filterProbes: 0,
  filterKind: 0,
  keyBytes: 0,
  valueBytes: 0,
  baseSequence: 0,
  minSequence: 0,
  valueUses: [],
};
