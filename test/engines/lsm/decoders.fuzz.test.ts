// Fuzzes the decoders of tables and blocks. A corrupted table must never return a wrong value, and
// any block that repair recognises as an entry block must be decodable as one.

import assert from "node:assert";
import { expect, test } from "vitest";
import { EntryKind, LookupResult } from "../../../engines/lsm/table/block.ts";
import { isEntryBlock } from "../../../engines/lsm/table/block-search.ts";
import { buildBloomFilter } from "../../../engines/lsm/table/bloom.ts";
import { EntryRun } from "../../../engines/lsm/table/entry-run.ts";
import { EntrySource, TableFeeder } from "../../../engines/lsm/table/entry-source.ts";
import { TableSeeker } from "../../../engines/lsm/table/table.ts";
import {
  BlockReader,
  getTablePath,
  readTableMetadata,
} from "../../../engines/lsm/table/table-file.ts";
import { getValueFilePath } from "../../../engines/lsm/table/value-file.ts";
import { ValueFiles, ValueReader } from "../../../engines/lsm/table/value-reader.ts";
import { compareRanges } from "../../../engines/storage/keys.ts";
import { hashKey } from "../../../engines/storage/record.ts";
import { Random } from "../../../workloads/random.ts";
import { FUZZ_INPUTS, fuzz } from "../../support/fuzz.ts";
import { MemoryFileSystem } from "../support/memory-filesystem.ts";
import { bytes } from "../support/stores.ts";
import { STORE_DIR } from "../support/tiny-store.ts";
import { type Entry, openTable, PLAIN_TABLE, put, tombstone, writeTable } from "./entries.ts";

const ID = 7;
const PATH = getTablePath(STORE_DIR, ID);
const ENTRIES: readonly Entry[] = Array.from({ length: 24 }, (_, i) => {
  const key = bytes(`key${String.fromCharCode(97 + i)}${"-".repeat(i % 5)}`);
  return i % 6 === 5 ? tombstone(key, i + 1) : put(key, i + 1, bytes(`${i}`.repeat(i)));
});

const TABLES = [false, true].map((compress) => {
  const fileSystem = new MemoryFileSystem();
  writeTable(fileSystem, ID, ENTRIES, { ...PLAIN_TABLE, compress });
  return fileSystem.readFileSync(PATH);
});

test("a corrupted table is rejected, or returns the original value", () => {
  let inputCount = 0;
  fuzz({
    samples: TABLES,
    rejectionCodes: ["ENGINE_CORRUPTION"],
    accepts(input) {
      const fileSystem = new MemoryFileSystem(new Map([[PATH, input]]));
      const metadata = readTableMetadata(fileSystem.openSync(PATH, "read"), ID);
      const { key, isDelete, value } = ENTRIES[inputCount++ % ENTRIES.length]!;
      const seeker = new TableSeeker();
      const found = openTable(fileSystem, metadata).get(key, hashKey(key), ENTRIES.length, seeker);
      assert.strictEqual(found, isDelete ? LookupResult.tombstone : LookupResult.value);
      const { valueStart, valueLength } = seeker.inBlock;
      const read = seeker.block.subarray(valueStart, valueStart + valueLength);
      assert.strictEqual(Buffer.compare(read, value), 0, "a wrong value was returned");
      return true;
    },
  });
});

test("a corrupted value file is rejected, or returns the original value", () => {
  const large = ENTRIES.filter(({ isDelete, value }) => !isDelete && value.length >= 8);
  const fileSystem = new MemoryFileSystem();
  const options = { ...PLAIN_TABLE, largeValueBytes: 8 };
  const { valueUses } = writeTable(fileSystem, ID, ENTRIES, options);
  const file = getValueFilePath(STORE_DIR, ID);
  const pointers = readPointers(fileSystem.readFileSync(PATH));
  expect(pointers).toHaveLength(large.length);
  let inputCount = 0;
  fuzz({
    samples: [fileSystem.readFileSync(file)],
    rejectionCodes: ["ENGINE_CORRUPTION"],
    accepts(input) {
      const damaged = new MemoryFileSystem(new Map([[file, input]]));
      const files = new ValueFiles(
        () => damaged.openSync(file, "read"),
        () => {},
      );
      files.hold(valueUses);
      const reader = new ValueReader(files.getFile, inputCount % 2 === 0);
      const at = inputCount++ % large.length;
      const { key, value } = large[at]!;
      const found = files.get(pointers[at]!, 0, key.length);
      assert.strictEqual(Buffer.compare(found, value), 0, "a wrong value was returned");
      reader.read(pointers[at]!, 0, key.length);
      const { bytes: read, start, length } = reader;
      assert.strictEqual(Buffer.compare(read.subarray(start, start + length), value), 0);
      return true;
    },
  });
});

/** Returns the value pointers of a table, in key order. */
function readPointers(content: Uint8Array): Uint8Array[] {
  const fileSystem = new MemoryFileSystem(new Map([[PATH, content]]));
  const metadata = readTableMetadata(fileSystem.openSync(PATH, "read"), ID);
  const options = { reverse: false, start: undefined, aheadBytesMax: 4096, onRead: () => {} };
  const feeder = new TableFeeder([openTable(fileSystem, metadata)], options);
  const found: Uint8Array[] = [];
  for (const source = new EntrySource(feeder, false, undefined); !source.done; source.advance()) {
    const { run, kind, valueStart, valueLength } = source;
    if (kind === EntryKind.pointer)
      found.push(run.values.slice(valueStart, valueStart + valueLength));
  }
  return found;
}

function readIndexBlocks(): Uint8Array[] {
  return TABLES.map((content) => {
    const fileSystem = new MemoryFileSystem(new Map([[PATH, content]]));
    const file = fileSystem.openSync(PATH, "read");
    const { indexOffset, indexLength } = readTableMetadata(file, ID);
    return new BlockReader(file, ID).read(indexOffset, indexLength);
  });
}

/** The Bloom filter of a table with a single key. */
const FILTER =
  "0008000000000000000000000000000000000000000000010000000000000000" +
  "0000000000000040000000000000080001000010000000000000000001000000";

/**
 * Returns whether `isEntryBlock` accepts the block, and if so asserts that its entries are valid.
 */
function checkEntryBlock(block: Uint8Array): boolean {
  if (!isEntryBlock(block)) return false;
  const run = new EntryRun();
  run.decode(block, 1);
  for (let i = 0; i < run.count; i++) {
    assert(
      run.valueStarts[i]! + run.valueLengths[i]! <= block.length,
      "a value extends beyond the block",
    );
    if (i === 0) continue;
    const last = run.keyStart(i - 1);
    const lastLength = run.keyLength(i - 1);
    const start = run.keyStart(i);
    const length = run.keyLength(i);
    const order = compareRanges(run.keys, last, lastLength, run.keys, start, length);
    assert(
      order < 0 || (order === 0 && run.sequences[i - 1]! > run.sequences[i]!),
      "the entries are out of order",
    );
  }
  return true;
}

test("any bytes that isEntryBlock accepts decode to ordered entries", () => {
  fuzz({ samples: readIndexBlocks(), rejectionCodes: [], accepts: checkEntryBlock });
});

test.each([
  ["a filter whose zero bytes look like entries", FILTER],
  [
    "a key whose shared prefix is longer than the previous key",
    "000004008101000402006b65796c5003010200714503010200757fffffff380301020078180000000001000000",
  ],
])("isEntryBlock rejects %s", (_, hex) => {
  expect(isEntryBlock(Buffer.from(hex, "hex"))).toBe(false);
});

test("isEntryBlock rejects random Bloom filters", () => {
  for (let seed = 0; seed < FUZZ_INPUTS; seed++) {
    const random = new Random(seed);
    const hashes = Uint32Array.from({ length: 1 + random.nextBelow(4) }, () => random.nextInt32());
    const filter = buildBloomFilter(hashes, 10);
    if (isEntryBlock(filter)) expect.fail(`seed ${seed}: ${Buffer.from(filter).toString("hex")}`);
  }
});
