// Goal: a table returns its entries by key and by range, in both directions, for every block size.
// Method: random entries checked against a linear search, and one test for each edge case.

import { describe, expect, it } from "vitest";
import { BlockCache } from "../../../../engines/lsm/cache/block-cache.ts";
import { runJob } from "../../../../engines/lsm/compaction/compaction.ts";
import { LookupResult } from "../../../../engines/lsm/table/block.ts";
import { EntryRun } from "../../../../engines/lsm/table/entry-run.ts";
import {
  type Bound,
  EntrySource,
  TableFeeder,
} from "../../../../engines/lsm/table/entry-source.ts";
import { type Table, TableSeeker } from "../../../../engines/lsm/table/table.ts";
import {
  BlockReader,
  encodeFooter,
  getTablePath,
  readTableMetadata,
} from "../../../../engines/lsm/table/table-file.ts";
import type { TableOptions } from "../../../../engines/lsm/table/table-writer.ts";
import { hashKey } from "../../../../engines/storage/record.ts";
import { MemoryFileSystem } from "../../support/memory-filesystem.ts";
import { bytes, createXorshift } from "../../support/stores.ts";
import { STORE_DIR } from "../../support/tiny-store.ts";
import {
  type Entry,
  formatTestEntry,
  openTable,
  PLAIN_TABLE,
  put,
  randomEntries,
  randomKey,
  readGroups,
  writeTable,
} from "../entries.ts";

function createTable(entries: readonly Entry[], options: TableOptions = PLAIN_TABLE): Table {
  const fileSystem = new MemoryFileSystem();
  const metadata = writeTable(fileSystem, 7, entries, options);
  const file = fileSystem.openSync(getTablePath(STORE_DIR, 7), "read");
  expect(readTableMetadata(file, 7), "the stored metadata equals the writer's").toEqual(metadata);
  return openTable(fileSystem, metadata);
}

/** Like the function above, but the table is read from its unpacked in-memory image. */
function createUnpackedTable(entries: readonly Entry[], options?: TableOptions): Table {
  const fileSystem = new MemoryFileSystem();
  const metadata = writeTable(fileSystem, 7, entries, options);
  const table = openTable(fileSystem, metadata, new BlockCache(2 ** 30));
  const steps = runJob({ kind: "unpack", dir: STORE_DIR, tableId: 7 }, fileSystem);
  let step = steps.next();
  while (step.done !== true) step = steps.next();
  table.installImage(step.value.image!);
  // Once the index and the filter are loaded, the table no longer needs its file.
  table.loadIndexAndFilter();
  table.file.closeSync();
  return table;
}

function expectGet(table: Table, entries: readonly Entry[], key: Uint8Array, sequence: number) {
  const what = `${Buffer.from(key).toString("hex")} as of ${sequence}`;
  const expected = entries.find(
    (entry) => Buffer.compare(entry.key, key) === 0 && entry.sequence <= sequence,
  );
  if (!table.covers(key)) {
    expect(expected, `${what} must be outside the table's key range`).toBeUndefined();
    return;
  }
  const seeker = new TableSeeker();
  const found = table.get(key, hashKey(key), sequence, seeker);
  if (expected === undefined) expect(found, what).toBe(LookupResult.notFound);
  else {
    expect(found, what).toBe(expected.isDelete ? LookupResult.tombstone : LookupResult.value);
    const { valueStart, valueLength } = seeker.inBlock;
    const value = seeker.block.subarray(valueStart, valueStart + valueLength);
    expect(Buffer.compare(value, expected.value), what).toBe(0);
  }
}

/** Returns `key@sequence` for each entry from `start` onwards, in the given direction. */
function scanTables(tables: readonly Table[], reverse: boolean, start: Bound): string[] {
  const options = { reverse, start, aheadBytesMax: 1024, onRead: () => {} };
  const source = new EntrySource(new TableFeeder(tables, options), reverse, start, new EntryRun());
  const seen: string[] = [];
  for (; !source.done; source.advance()) {
    const key = source.run.keys.subarray(source.keyStart, source.keyStart + source.keyLength);
    seen.push(`${Buffer.from(key).toString("hex")}@${source.sequence}`);
  }
  return seen;
}

function expectScan(tables: readonly Table[], entries: readonly Entry[], start: Bound) {
  for (const reverse of [false, true]) {
    const sign = reverse ? -1 : 1;
    const expected = entries.filter(({ key }) => {
      const order = sign * Buffer.compare(key, start.key);
      return order > 0 || (order === 0 && start.inclusive);
    });
    if (reverse) expected.reverse();
    const names = expected.map((e) => `${Buffer.from(e.key).toString("hex")}@${e.sequence}`);
    const { key, inclusive } = start;
    const what =
      `${reverse ? "back" : "forward"} from ` + `${Buffer.from(key).toString("hex")} ${inclusive}`;
    expect(scanTables(tables, reverse, start), what).toEqual(names);
  }
}

/** Reads the keys of each block from the file. */
function readBlockKeys(table: Table): Uint8Array[][] {
  const { offsets, blockCount } = table.loadIndexAndFilter().index;
  const reader = new BlockReader(table.file, table.metadata.id);
  return Array.from({ length: blockCount }, (_, i) => {
    const run = new EntryRun();
    run.decode(reader.read(offsets[i]!, offsets[i + 1]! - offsets[i]!), 0);
    return Array.from({ length: run.count }, (_, at) =>
      run.keys.slice(run.keyStart(at), run.keyEnds[at]!),
    );
  });
}

describe("a table", () => {
  it.each([
    { blockBytes: 64, filterBitsPerKey: 0, compress: false },
    { blockBytes: 256, filterBitsPerKey: 10, compress: true },
    { blockBytes: 4096, filterBitsPerKey: 10, compress: true },
    { blockBytes: 256, filterBitsPerKey: 10, compress: true, isUnpacked: true },
  ])("returns random entries by key and by range: %o", ({ isUnpacked = false, ...options }) => {
    for (let seed = 1; seed <= 12; seed++) {
      const random = createXorshift(seed);
      const entries = randomEntries(random, 1 + random(250), 1000);
      const table = isUnpacked
        ? createUnpackedTable(entries, options)
        : createTable(entries, options);
      expect(readGroups([[table]]).map(formatTestEntry), `seed ${seed}`).toEqual(
        entries.map(formatTestEntry),
      );
      const backward = readGroups([[table]], true).map(formatTestEntry);
      expect(backward, `seed ${seed}`).toEqual(entries.map(formatTestEntry).reverse());
      const keys = [
        ...entries.map(({ key }) => key),
        ...Array.from({ length: 40 }, () => randomKey(random)),
      ];
      for (const key of keys) {
        expectGet(table, entries, key, Number.POSITIVE_INFINITY);
        expectGet(table, entries, key, 999 + random(250));
        if (random(8) === 0) expectScan([table], entries, { key, inclusive: random(2) === 0 });
      }
    }
  });

  it("keeps all versions of a key in one block, which the index finds", () => {
    const random = createXorshift(3);
    const entries = randomEntries(random, 400, 1);
    const table = createTable(entries, { blockBytes: 64, filterBitsPerKey: 0, compress: false });
    const blocks = readBlockKeys(table);
    expect(blocks.length).toBeGreaterThan(20);
    const { index } = table.loadIndexAndFilter();
    for (const [i, keys] of blocks.entries()) {
      const before = blocks[i - 1]?.at(-1);
      if (before !== undefined) expect(Buffer.compare(before, keys[0]!)).toBeLessThan(0);
      for (const key of keys) expect(index.findBlock(key)).toBe(i);
    }
  });

  it("distinguishes keys across blocks that differ only in trailing zeros and ones", () => {
    const keys = [0, 1, 2, 3, 4, 5, 6, 7, 8, 9].flatMap((zeros) => [
      Uint8Array.from([0x61, ...new Uint8Array(zeros)]),
      Uint8Array.from([0x61, ...new Uint8Array(zeros), 1]),
    ]);
    keys.sort(Buffer.compare);
    const entries = keys.map((key, i) => put(key, i + 1, new Uint8Array(64).fill(i)));
    const table = createTable(entries, { blockBytes: 64, filterBitsPerKey: 10, compress: false });
    expect(table.metadata.blockCount).toBe(keys.length);
    for (const key of keys) {
      expectGet(table, entries, key, Number.POSITIVE_INFINITY);
      expectScan([table], entries, { key, inclusive: true });
      expectScan([table], entries, { key, inclusive: false });
    }
  });

  it("can hold a single entry, with an empty, short or maximum-length key", () => {
    for (const key of [new Uint8Array(0), bytes("k"), new Uint8Array(65_535).fill(0xff)]) {
      const entries = [put(key, 2 ** 40, new Uint8Array(0))];
      for (const table of [createTable(entries), createUnpackedTable(entries)]) {
        expectGet(table, entries, key, Number.POSITIVE_INFINITY);
        expectGet(table, entries, key, 2 ** 40 - 1);
        expectScan([table], entries, { key, inclusive: true });
        expectScan([table], entries, { key: bytes("j"), inclusive: true });
      }
    }
  });

  it("holds values larger than a block or the write buffer, and 64 KiB keys", () => {
    const long = (last: number) => new Uint8Array(65_535).fill(1).fill(last, 65_534);
    const entries = [
      put(bytes("\0"), 1, new Uint8Array(300_000).fill(5)),
      put(long(2), 2, new Uint8Array(4 * 1024 * 1024).fill(6)),
      put(long(3), 3, bytes("small")),
      put(long(4), 4, new Uint8Array(0)),
    ];
    for (const compress of [false, true]) {
      const options = { blockBytes: 4096, filterBitsPerKey: 10, compress };
      const table = compress
        ? createUnpackedTable(entries, options)
        : createTable(entries, options);
      expect(readGroups([[table]]).map(({ value }) => value.length)).toEqual(
        entries.map(({ value }) => value.length),
      );
      for (const { key } of entries) expectGet(table, entries, key, Number.POSITIVE_INFINITY);
      expectScan([table], entries, { key: long(3), inclusive: false });
    }
  });

  it("is scanned together with adjacent tables as one sorted run", () => {
    const fileSystem = new MemoryFileSystem();
    const entries = randomEntries(createXorshift(4), 300, 1);
    const cuts = entries.flatMap(({ key }, i) => {
      const isNew = i > 0 && Buffer.compare(entries[i - 1]!.key, key) !== 0;
      return isNew && i % 5 === 0 ? [i] : [];
    });
    const parts = [0, ...cuts].map((from, i) => entries.slice(from, cuts[i] ?? entries.length));
    const tables = parts.map((part, i) =>
      openTable(fileSystem, writeTable(fileSystem, i + 1, part)),
    );
    expect(tables.length).toBeGreaterThan(10);
    for (const { key } of entries) {
      expectScan(tables, entries, { key, inclusive: true });
      expectScan(tables, entries, { key: Uint8Array.from([...key, 0]), inclusive: true });
    }
  });

  it("reports its counts, sizes and bounds in its metadata", () => {
    const entries = randomEntries(createXorshift(8), 100, 500);
    const { metadata } = createTable(entries);
    expect(metadata.entryCount).toBe(100);
    expect(metadata.deleteCount).toBe(entries.filter(({ isDelete }) => isDelete).length);
    expect(metadata.keyBytes).toBe(entries.reduce((sum, { key }) => sum + key.length, 0));
    expect(metadata.valueBytes).toBe(entries.reduce((sum, { value }) => sum + value.length, 0));
    expect([metadata.minSequence, metadata.maxSequence]).toEqual([500, 599]);
    expect(metadata.smallest).toEqual(entries[0]!.key);
    expect(metadata.largest).toEqual(entries.at(-1)!.key);
  });

  it("never gets a footer whose offset was truncated to 32 bits", () => {
    let footer: Uint8Array;
    try {
      footer = encodeFooter(2 ** 32 + 5, 100);
    } catch (error) {
      expect((error as Error).name).toMatch(/AssertionError|EngineError/);
      return;
    }
    expect(footer, "the footer must not encode a truncated offset").not.toEqual(
      encodeFooter(5, 100),
    );
  });
});
