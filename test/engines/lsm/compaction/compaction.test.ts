// Checks that flushes and compactions keep exactly the entries that a reader may still see, and
// drop a tombstone only where no older data can exist. The jobs run to completion on random
// entries, and are compared with a brute-force definition (entries.ts). A job's `groups` are its
// inputs, newest first, and `older` has the key ranges of the other tables that may hold older
// data.

import { describe, expect, it, vi } from "vitest";
import { runJob } from "../../../../engines/lsm/compaction/compaction.ts";
import type {
  CompactionJob,
  FlushJob,
  Job,
  JobResult,
  KeyRange,
} from "../../../../engines/lsm/compaction/job.ts";
import { LogImage } from "../../../../engines/lsm/memtable.ts";
import {
  encodeFooter,
  encodeStoredBlock,
  encodeTableMetadata,
  getTablePath,
  type TableMetadata,
} from "../../../../engines/lsm/table/table-file.ts";
import type { FileSystem } from "../../../../engines/storage/filesystem.ts";
import { LOG_HEADER_BYTES } from "../../../../engines/storage/log/log-file.ts";
import { encodeRecord, RecordKind } from "../../../../engines/storage/record.ts";
import { MemoryFileSystem } from "../../support/memory-filesystem.ts";
import { bytes, createXorshift } from "../../support/stores.ts";
import { STORE_DIR } from "../../support/tiny-store.ts";
import {
  byKeyThenNewest,
  computeKeptEntries,
  type Entry,
  formatTestEntry,
  openTable,
  PLAIN_TABLE,
  put,
  randomEntries,
  readGroups,
  tombstone,
  writeTable,
} from "../entries.ts";

const OUTPUT_IDS = Array.from({ length: 60 }, (_, i) => 900 + i);

function runToEnd(job: Job, fileSystem: FileSystem): JobResult {
  const steps = runJob(job, fileSystem);
  for (let step = steps.next(); ; step = steps.next()) if (step.done === true) return step.value;
}

function createCompactionJob(job: Partial<CompactionJob>): CompactionJob {
  return {
    kind: "compaction",
    dir: STORE_DIR,
    tableOptions: PLAIN_TABLE,
    snapshots: [],
    groups: [],
    older: [],
    outputIds: OUTPUT_IDS,
    tableBytes: Number.POSITIVE_INFINITY,
    garbageValueFiles: [],
    ...job,
  };
}

function readTableEntries(fileSystem: FileSystem, tables: readonly TableMetadata[]): Entry[] {
  const opened = tables.map((metadata) => openTable(fileSystem, metadata));
  const entries = readGroups([opened]);
  for (const table of opened) table.close();
  return entries;
}

/** Writes each group of entries as one table, newest first, and returns the compacted entries. */
function compactEntries(
  groups: readonly (readonly Entry[])[],
  job: Partial<CompactionJob> = {},
): Entry[] {
  const fileSystem = new MemoryFileSystem();
  const ids = groups.map((entries, i) => [writeTable(fileSystem, i + 1, entries).id]);
  const { tables } = runToEnd(createCompactionJob({ groups: ids, ...job }), fileSystem);
  return readTableEntries(fileSystem, tables);
}

function range(smallest: string, largest: string): KeyRange {
  return { smallest: bytes(smallest), largest: bytes(largest) };
}

function createFlushJob(entries: readonly Entry[], job: Partial<FlushJob> = {}): FlushJob {
  const image = LogImage.allocate(4 * 1024 * 1024);
  let end = LOG_HEADER_BYTES;
  for (const [i, { key, sequence, isDelete, value }] of entries.entries()) {
    const kind = isDelete ? RecordKind.delete : RecordKind.put;
    const { buffer } = image;
    end += encodeRecord(buffer, end, 1, end, kind, 0, sequence, key, value);
    const none = new Uint8Array(0);
    // A real log also contains sync marks between the records.
    if (i % 9 === 4)
      end += encodeRecord(buffer, end, 1, end, RecordKind.syncMark, 0, end, none, none);
  }
  return {
    kind: "flush",
    dir: STORE_DIR,
    tableOptions: PLAIN_TABLE,
    snapshots: [],
    tableId: 900,
    memory: image.buffer.bytes.buffer,
    endOffset: end,
    ...job,
  };
}

describe("a flush", () => {
  it("keeps each key's newest version and those that snapshots see, even tombstones", () => {
    for (let seed = 1; seed <= 20; seed++) {
      const random = createXorshift(seed);
      const entries = randomEntries(random, 1 + random(200), 5000);
      entries.sort((left, right) => left.sequence - right.sequence);
      const snapshots = Array.from({ length: random(4) }, () => 4990 + random(220));
      snapshots.sort((left, right) => left - right);
      const fileSystem = new MemoryFileSystem();
      fileSystem.makeDirSync(STORE_DIR);
      const { tables } = runToEnd(createFlushJob(entries, { snapshots }), fileSystem);
      expect(tables).toHaveLength(1);
      const expected = computeKeptEntries(entries, snapshots, undefined);
      const found = readTableEntries(fileSystem, tables);
      expect(found.map(formatTestEntry), `seed ${seed}, snapshots ${snapshots}`).toEqual(
        expected.map(formatTestEntry),
      );
    }
  });
});

describe("a compaction", () => {
  it("keeps exactly the visible entries, for random groups, snapshots and older tables", () => {
    let dropped = 0;
    let zeroed = 0;
    for (let seed = 1; seed <= 40; seed++) {
      const random = createXorshift(seed);
      const groups = Array.from({ length: 1 + random(4) }, (_, i) =>
        randomEntries(random, 1 + random(80), 10_000 - i * 1000),
      );
      const snapshots = Array.from({ length: random(3) }, () => 6900 + random(3300));
      snapshots.sort((left, right) => left - right);
      const cut = randomEntries(random, 2, 1).map(({ key }) => key);
      const older = random(2) === 0 ? [] : [[], [{ smallest: cut[0]!, largest: cut[1]! }]];
      const mayHold = (key: Uint8Array) =>
        older.length > 0 && Buffer.compare(key, cut[0]!) >= 0 && Buffer.compare(key, cut[1]!) <= 0;
      const all = groups.flat();
      const expected = computeKeptEntries(all, snapshots, mayHold);
      const found = compactEntries(groups, { snapshots, older });
      expect(found.map(formatTestEntry), `seed ${seed}, snapshots ${snapshots}`).toEqual(
        expected.map(formatTestEntry),
      );
      dropped += all.length - expected.length;
      zeroed += expected.filter(({ sequence }) => sequence === 0).length;
    }
    expect(dropped).toBeGreaterThan(500);
    expect(zeroed).toBeGreaterThan(100);
  });

  it("treats an entry with a zeroed sequence number as the oldest when merged again", () => {
    for (let seed = 1; seed <= 20; seed++) {
      const random = createXorshift(seed);
      const first = randomEntries(random, 80, 100);
      const below = computeKeptEntries(first, [], () => false);
      if (below.length === 0) continue;
      const second = randomEntries(random, 60, 500);
      const snapshots = [350 + random(50), 500 + random(80)];
      const found = compactEntries([second, below], { snapshots });
      const expected = computeKeptEntries([...second, ...below], snapshots, () => false);
      expect(found.map(formatTestEntry), `seed ${seed}`).toEqual(expected.map(formatTestEntry));
    }
  });

  it("drops a tombstone only if no list of older tables covers its key", () => {
    const deletes = ["a", "c", "f", "k"].map((key, i) => tombstone(bytes(key), 50 + i));
    const older = [[range("a", "b"), range("e", "g")], [], [range("j", "z")]];
    expect(
      compactEntries([deletes], { older }).map(({ key }) => formatTestEntry(put(key, 1, key))),
    ).toEqual(["a", "f", "k"].map((key) => formatTestEntry(put(bytes(key), 1, bytes(key)))));
    expect(compactEntries([deletes], { older: [[range("0", "9")]] })).toEqual([]);
    expect(compactEntries([deletes], { older, snapshots: [10] })).toHaveLength(4);
  });

  it("does not resurrect a deleted key when levels are merged one at a time", () => {
    // The tombstone stays while the put that it hides may be below it; then both are dropped.
    const hidden = [put(bytes("k"), 1, bytes("old"))];
    const deletion = [tombstone(bytes("k"), 2)];
    const upper = compactEntries([deletion], { older: [[range("k", "k")]] });
    expect(upper.map(formatTestEntry)).toEqual(deletion.map(formatTestEntry));
    expect(compactEntries([upper, hidden])).toEqual([]);
  });

  it("splits output tables by size, but never between two versions of a key", () => {
    const random = createXorshift(6);
    const entries = randomEntries(random, 600, 1);
    const fileSystem = new MemoryFileSystem();
    const groups = [[writeTable(fileSystem, 1, entries).id]];
    const snapshots = Array.from({ length: 600 }, (_, i) => i);
    const tableBytes = 3000;
    const { tables } = runToEnd(createCompactionJob({ groups, snapshots, tableBytes }), fileSystem);
    expect(tables.length).toBeGreaterThan(5);
    for (const [i, { smallest, sizeBytes }] of tables.entries()) {
      if (i > 0) expect(Buffer.compare(tables[i - 1]!.largest, smallest)).toBeLessThan(0);
      if (i < tables.length - 1) expect(sizeBytes).toBeGreaterThan(tableBytes);
    }
    expect(readTableEntries(fileSystem, tables).map(formatTestEntry)).toEqual(
      entries.map(formatTestEntry),
    );
    const withFewIds = runToEnd(
      createCompactionJob({ groups, snapshots, tableBytes, outputIds: [800, 801] }),
      fileSystem,
    );
    expect(
      withFewIds.tables.map(({ id }) => id),
      "when the ids run out, the last table grows",
    ).toEqual([800, 801]);
    expect(readTableEntries(fileSystem, withFewIds.tables)).toHaveLength(600);
  });

  it("writes no table when no entry survives", () => {
    const fileSystem = new MemoryFileSystem();
    const { id } = writeTable(fileSystem, 1, [tombstone(bytes("a"), 5), tombstone(bytes("b"), 6)]);
    const { tables } = runToEnd(createCompactionJob({ groups: [[id]] }), fileSystem);
    expect(tables).toEqual([]);
    expect(fileSystem.listSync(STORE_DIR)).toEqual(["000001.sst"]);
  });

  it("keeps the maxSequence of its inputs, so that the order of runs is preserved", () => {
    const fileSystem = new MemoryFileSystem();
    const newer = writeTable(fileSystem, 1, [
      put(bytes("a"), 8, bytes("v")),
      tombstone(bytes("b"), 9),
    ]);
    const older = writeTable(fileSystem, 2, [put(bytes("b"), 3, bytes("v"))]);
    const groups = [[newer.id], [older.id]];
    const { tables } = runToEnd(createCompactionJob({ groups }), fileSystem);
    expect(tables.map(({ maxSequence }) => maxSequence)).toEqual([9]);
  });

  it("fails when an input has fewer entries than its metadata states", () => {
    const fileSystem = new MemoryFileSystem();
    const metadata = writeTable(fileSystem, 1, randomEntries(createXorshift(2), 50, 1));
    const path = getTablePath(STORE_DIR, 1);
    const content = fileSystem.readFileSync(path);
    const tailOffset = metadata.indexOffset + metadata.indexLength;
    const tail = encodeTableMetadata({ ...metadata, entryCount: 51 });
    const stored = encodeStoredBlock(tail, 1, tailOffset, false);
    const parts = [
      content.subarray(0, tailOffset),
      stored,
      encodeFooter(tailOffset, stored.length),
    ];
    const changed = new MemoryFileSystem(new Map([[path, Buffer.concat(parts)]]));
    expect(() => runToEnd(createCompactionJob({ groups: [[1]] }), changed)).toThrow(/51 entries/);
    expect(changed.listSync(STORE_DIR)).toEqual(["000001.sst"]);
  });

  it("fails when an input is corrupted, and leaves no output files", () => {
    const fileSystem = new MemoryFileSystem();
    const all = randomEntries(createXorshift(2), 50, 1);
    const { id } = writeTable(fileSystem, 1, all);
    const job = createCompactionJob({ groups: [[id]], tableBytes: 500 });
    const files = fileSystem.files();
    const sst = [...files.keys()][0]!;
    const content = files.get(sst)!;
    for (let cut = 0; cut < content.length; cut += 37) {
      const damaged = new MemoryFileSystem(new Map([[sst, content.subarray(0, cut)]]));
      expect(() => runToEnd(job, damaged)).toThrow(/damaged at offset/);
      expect(damaged.listSync(STORE_DIR), "no output files may remain").toEqual(["000001.sst"]);
    }
    for (let at = 0; at < content.length - 16; at += 29) {
      const flipped = content.slice();
      flipped[at] = flipped[at]! ^ 4;
      const damaged = new MemoryFileSystem(new Map([[sst, flipped]]));
      try {
        const found = readTableEntries(damaged, runToEnd(job, damaged).tables);
        // A compaction does not read the filters, so corruption there goes unnoticed.
        expect(found.map(formatTestEntry)).toEqual(
          computeKeptEntries(all, [], () => false).map(formatTestEntry),
        );
      } catch (thrown) {
        expect(thrown).toMatchObject({ code: "ENGINE_CORRUPTION", file: sst });
        expect(damaged.listSync(STORE_DIR)).toEqual(["000001.sst"]);
      }
    }
  });

  it("preserves the key, value, sequence and order of all entries, compressed or not", () => {
    const left = randomEntries(createXorshift(20), 300, 2 ** 40);
    const right = randomEntries(createXorshift(21), 300, 2 ** 33);
    const snapshots = [...left, ...right].map(({ sequence }) => sequence).sort((a, b) => a - b);
    for (const compress of [false, true]) {
      const tableOptions = { blockBytes: 512, filterBitsPerKey: 0, compress };
      const older = [[{ smallest: new Uint8Array(0), largest: new Uint8Array(200).fill(0xff) }]];
      const found = compactEntries([left, right], { tableOptions, snapshots, older });
      const expected = [...left, ...right].sort(byKeyThenNewest);
      expect(found.map(formatTestEntry)).toEqual(expected.map(formatTestEntry));
    }
  });
});

describe("memory allocation", () => {
  /** Counts the byte arrays of at least 1 KiB that `run` allocates, with `new` or with `slice`. */
  function countAllocations(run: () => void): number {
    const slices = vi.spyOn(Uint8Array.prototype, "slice");
    const lengths: unknown[] = [];
    const counted = new Proxy(Uint8Array, {
      construct(target, args) {
        lengths.push(args[0]);
        return Reflect.construct(target, args);
      },
    });
    vi.stubGlobal("Uint8Array", counted);
    try {
      run();
      lengths.push(...slices.mock.results.map(({ value }) => value.length));
    } finally {
      vi.unstubAllGlobals();
      slices.mockRestore();
    }
    return lengths.filter((length) => typeof length === "number" && length >= 1024).length;
  }

  it.each([false, true])("a compaction reuses its buffers; compress: %s", (compress) => {
    const random = createXorshift(3);
    const tableOptions = { ...PLAIN_TABLE, blockBytes: 4096, compress };
    const entries = Array.from({ length: 4000 }, (_, i) => {
      const half = Array.from({ length: 500 }, () => String.fromCharCode(32 + random(95))).join("");
      return put(bytes(`${10_000 + i}`), i + 1, bytes(half + half));
    });
    const fileSystem = new MemoryFileSystem();
    const { blockCount } = writeTable(fileSystem, 1, entries, tableOptions);
    const job = createCompactionJob({ groups: [[1]], tableOptions });
    expect(countAllocations(() => runToEnd(job, fileSystem))).toBeLessThan(blockCount / 10);
  });
});
