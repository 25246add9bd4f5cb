// Test helpers for lsm entries, tables and merges, and a brute-force model of the expected results.

import { BlockCache } from "../../../engines/lsm/cache/block-cache.ts";
import { EntryKind } from "../../../engines/lsm/table/block.ts";
import { EntryRun } from "../../../engines/lsm/table/entry-run.ts";
import {
  EntrySource,
  MergedSources,
  TableFeeder,
} from "../../../engines/lsm/table/entry-source.ts";
import { createTableCounters, Table } from "../../../engines/lsm/table/table.ts";
import { getTablePath, type TableMetadata } from "../../../engines/lsm/table/table-file.ts";
import { type TableOptions, TableWriter } from "../../../engines/lsm/table/table-writer.ts";
import { ValueOutput } from "../../../engines/lsm/table/value-file.ts";
import type { FileSystem } from "../../../engines/storage/filesystem.ts";
import { STORE_DIR } from "../support/tiny-store.ts";

export interface Entry {
  readonly key: Uint8Array;
  /** The sequence number; 0 means that the entry is older than every snapshot. */
  readonly sequence: number;
  readonly isDelete: boolean;
  readonly value: Uint8Array;
}

const NO_VALUE = new Uint8Array(0);

export const PLAIN_TABLE: TableOptions = { blockBytes: 128, filterBitsPerKey: 10, compress: false };

export function put(key: Uint8Array, sequence: number, value: Uint8Array): Entry {
  return { key, sequence, isDelete: false, value };
}

export function tombstone(key: Uint8Array, sequence: number): Entry {
  return { key, sequence, isDelete: true, value: NO_VALUE };
}

/** The order of a table: keys ascending, and the newest version of a key first. */
export function byKeyThenNewest(left: Entry, right: Entry): number {
  return Buffer.compare(left.key, right.key) || right.sequence - left.sequence;
}

/** Formats an entry as text, for comparisons and failure messages. */
export function formatTestEntry({ key, sequence, isDelete, value }: Entry): string {
  const hex = Buffer.from(key).toString("hex");
  return `${hex}@${sequence}${isDelete ? " deleted" : `=${Buffer.from(value).toString("hex")}`}`;
}

/**
 * Returns a random key from a small alphabet with shared prefixes, including 0xff and the empty
 * key.
 */
export function randomKey(random: (below: number) => number): Uint8Array {
  const tail = Uint8Array.from({ length: random(5) }, () => [0, 1, 0x61, 0xfe, 0xff][random(5)]!);
  const prefix = new Uint8Array([0, 0, 3, 150][random(4)]!).fill(0x6b);
  return Uint8Array.from([...prefix, ...tail]);
}

function randomValue(random: (below: number) => number): Uint8Array {
  const length = random(30) === 0 ? 20_000 : [0, 1, 7, 40, 63, 64, 300][random(7)]!;
  return new Uint8Array(length).fill(random(256));
}

/** Returns sorted random entries, with unique sequence numbers that start at `from`. */
export function randomEntries(
  random: (below: number) => number,
  count: number,
  from: number,
): Entry[] {
  const entries = Array.from({ length: count }, (_, i) => {
    const key = randomKey(random);
    return random(4) === 0 ? tombstone(key, from + i) : put(key, from + i, randomValue(random));
  });
  return entries.sort(byKeyThenNewest);
}

/** Writes a table with the given sorted entries. A sequence number of 0 is stored as 0. */
export function writeTable(
  fileSystem: FileSystem,
  id: number,
  entries: readonly Entry[],
  options: TableOptions = PLAIN_TABLE,
): TableMetadata {
  const sequences = entries.map(({ sequence }) => sequence).filter((sequence) => sequence > 0);
  const base = sequences.length === 0 ? 1 : Math.min(...sequences);
  fileSystem.makeDirSync(STORE_DIR);
  const file = fileSystem.openSync(getTablePath(STORE_DIR, id), "create");
  const values = new ValueOutput(fileSystem, STORE_DIR, id);
  const writer = new TableWriter(file, id, base, base, options, values);
  for (const { key, sequence, isDelete, value } of entries) {
    const isNewKey = writer.isNewKey(key, 0, key.length);
    const { length } = value;
    const isOld = sequence === 0;
    const kind = isDelete ? EntryKind.delete : EntryKind.value;
    writer.add(isNewKey, key, 0, key.length, sequence, isOld, kind, value, 0, length);
  }
  const metadata = writer.finish();
  file.closeSync();
  return metadata;
}

export function openTable(
  fileSystem: FileSystem,
  metadata: TableMetadata,
  cache = new BlockCache(1024 * 1024),
  counters = createTableCounters(),
): Table {
  const file = fileSystem.openSync(getTablePath(STORE_DIR, metadata.id), "read");
  return new Table(file, metadata, cache, counters);
}

/**
 * Merges all entries of the groups of tables. Each group is in key order; the newest comes first.
 */
export function readGroups(groups: readonly (readonly Table[])[], reverse = false): Entry[] {
  const options = { reverse, start: undefined, aheadBytesMax: 4096, onRead: () => {} };
  const sources = groups.map(
    (group) => new EntrySource(new TableFeeder(group, options), reverse, undefined, new EntryRun()),
  );
  const merged = new MergedSources(sources, reverse);
  const entries: Entry[] = [];
  for (let source = merged.top; source !== undefined; source = merged.top) {
    const { run, keyStart, keyLength, sequence, isDelete, valueStart, valueLength } = source;
    const key = run.keys.slice(keyStart, keyStart + keyLength);
    const value = run.values.slice(valueStart, valueStart + valueLength);
    entries.push({ key, sequence, isDelete, value });
    merged.advance();
  }
  return entries;
}

/**
 * Returns the entries that a flush or a compaction must keep: the newest version of each key, and
 * the newest that each snapshot can see. `mayHoldOlder` returns whether an older version of a key
 * may exist elsewhere. If none can, the oldest kept version gets sequence number 0, or is dropped
 * if it is a tombstone. For a flush, `mayHoldOlder` is undefined.
 */
export function computeKeptEntries(
  entries: readonly Entry[],
  snapshots: readonly number[],
  mayHoldOlder: ((key: Uint8Array) => boolean) | undefined,
): Entry[] {
  const sorted = [...entries].sort(byKeyThenNewest);
  const kept: Entry[] = [];
  for (let from = 0; from < sorted.length;) {
    const { key } = sorted[from]!;
    let to = from;
    while (to < sorted.length && Buffer.compare(sorted[to]!.key, key) === 0) to++;
    const versions = sorted.slice(from, to);
    from = to;
    const seen = new Set([versions[0]!]);
    for (const snapshot of snapshots) {
      const visible = versions.find(({ sequence }) => sequence <= snapshot);
      if (visible !== undefined) seen.add(visible);
    }
    const keptVersions = versions.filter((version) => seen.has(version));
    const oldest = keptVersions.at(-1)!;
    const isSeenByAll = oldest.sequence <= (snapshots[0] ?? Number.POSITIVE_INFINITY);
    if (mayHoldOlder !== undefined && isSeenByAll) {
      if (oldest.sequence === 0 || !mayHoldOlder(key)) {
        keptVersions.pop();
        if (!oldest.isDelete) keptVersions.push({ ...oldest, sequence: 0 });
      }
    }
    kept.push(...keptVersions);
  }
  return kept;
}
