// An in-memory model of an LSM tree as the compaction planner sees it. Its tables have keys and
// versions but no data, so a flush or a merge takes microseconds. The model executes a plan the way
// the store does (compaction.ts), and then looks up every merged key to verify the result.
//
// An entry is encoded as a number: twice the sequence number of its write, plus 1 for a put. The
// newest version of a key is therefore the largest number.

import { MemoryDisk } from "../../storage/memory-disk/memory-disk.ts";
import { BlockCache } from "../cache/block-cache.ts";
import type { CompactionPlan, PlanPart } from "../compaction/compaction-plan.ts";
import { createTableCounters, Table } from "../table/table.ts";
import { type LeveledTable, TreeVersion } from "../version.ts";

/** The simulated sizes of keys and records. They do not affect how entries are merged. */
export interface KeyTreeSizes {
  /** The length of a key; at least 2. */
  readonly keyBytes: number;
  /** The size of a put. Must be a multiple of 10, because a delete takes a tenth of it. */
  readonly putBytes: number;
}

/** The number of entries after which a merge starts a new output table. */
const TABLE_ENTRIES = 20;

export interface KeyWrite {
  /** An integer from 0 to 65,535. */
  readonly key: number;
  readonly isDelete: boolean;
}

/** Maps each key to its entry, in ascending key order. */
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
  /** Cache of encoded keys, indexed by key number. */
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
    const table = this.#write(sortByKey(fresh), this.sequence);
    this.version = this.version.applyEdit(new Set(), [{ level: 0, table }]);
  }

  /** Executes a plan as the store would. Describes the first incorrect read afterwards, if any. */
  executePlan(plan: CompactionPlan): string | undefined {
    const inputs = plan.groups.flat();
    const keys = new Set<number>();
    for (const table of inputs) for (const key of this.#entries.get(table)!.keys()) keys.add(key);
    // Parts split by key range produce the same tree as a single merge of all inputs. Other parts
    // must be merged separately, because unrelated tables lie between them.
    const isByRange = plan.parts?.[0]?.range !== undefined;
    const parts = isByRange ? [plan] : (plan.parts ?? [plan]);
    for (const part of parts) this.#merge(plan, part);
    for (const key of keys) {
      const problem = this.#checkRead(key);
      if (problem !== undefined) return problem;
    }
    return undefined;
  }

  #merge({ isMove, toLevel, splits, older }: CompactionPlan, { groups }: PlanPart): void {
    const inputs = groups.flat();
    const outputs = isMove ? inputs : this.#mergeTables(inputs, older.flat(), splits);
    const placed: LeveledTable[] = outputs.map((table) => ({ level: toLevel, table }));
    this.version = this.version.applyEdit(new Set(inputs), placed);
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
      const isObsoleteDelete =
        isDelete(entry) && !older.some((table) => table.covers(this.#encodeKey(key)));
      if (isObsoleteDelete) merged.delete(key);
    }
    const entries = [...sortByKey(merged)];
    const newest = Math.max(...inputs.map(({ metadata }) => metadata.maxSequence));
    const size = splits ? TABLE_ENTRIES : Math.max(1, entries.length);
    return Array.from({ length: Math.ceil(entries.length / size) }, (_, i) =>
      this.#write(new Map(entries.slice(i * size, (i + 1) * size)), newest),
    );
  }

  #write(entries: Entries, maxSequence: number): Table {
    const keys = [...entries.keys()];
    const deleteCount = [...entries.values()].filter(isDelete).length;
    const metadata = {
      ...PLACEHOLDER_METADATA,
      id: ++this.#lastId,
      sizeBytes: (this.#putBytes / 10) * (10 * keys.length - 9 * deleteCount),
      keyCount: keys.length,
      entryCount: keys.length,
      deleteCount,
      maxSequence,
      smallest: this.#encodeKey(keys[0]!),
      largest: this.#encodeKey(keys.at(-1)!),
    };
    const table = new Table(NO_FILE, metadata, NO_CACHE, createTableCounters());
    this.#entries.set(table, entries);
    return table;
  }

  /** Looks up the key and describes the problem if the result is not its newest version. */
  #checkRead(key: number): string | undefined {
    const newest = this.#newest.get(key)!;
    const found = this.#find(key);
    if (found === newest || (found === undefined && isDelete(newest))) return undefined;
    if (found === undefined || isDelete(found)) return `key ${key} was lost`;
    return (
      `key ${key} ` +
      `${isDelete(newest) ? "reappeared after it was deleted" : "has a stale value"}`
    );
  }

  /** Encodes a key as a 16-bit number, left-padded with `PREFIX` bytes to the key length. */
  #encodeKey(key: number): Uint8Array {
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
      const table = this.version.findTable(i + 1, this.#encodeKey(key));
      const found = table && this.#entries.get(table)!.get(key);
      if (found !== undefined) return found;
    }
    return undefined;
  }
}

function isDelete(entry: number): boolean {
  return entry % 2 === 0;
}

function sortByKey(entries: Entries): Entries {
  const keys = Uint16Array.from(entries.keys()).sort();
  const ascending = new Map<number, number>();
  for (const key of keys) ascending.set(key, entries.get(key)!);
  return ascending;
}

const PREFIX = "k".charCodeAt(0);
/** Encoded keys shared by all trees, indexed by key length and then by key number. */
const KEYS: Uint8Array[][] = [];

// Placeholders for the parts of a table that the planner never reads.

const NO_FILE = new MemoryDisk().mount().openSync("/none", "create");
const NO_CACHE = new BlockCache(0);
const PLACEHOLDER_METADATA = {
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
