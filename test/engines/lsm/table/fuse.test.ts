// A binary fuse filter with fingerprints of `width` bits has no false negatives, and a
// false-positive rate of 1 in 2^width. A folder with fuse filters gets a format version that older
// releases reject.

import { describe, expect, it, test } from "vitest";
import { lsmModule } from "../../../../engines/lsm/lsm.ts";
import { openFilter } from "../../../../engines/lsm/table/filter.ts";
import { buildFuse, computeFuseWidth, FuseFilter } from "../../../../engines/lsm/table/fuse.ts";
import { getTablePath, readTableMetadata } from "../../../../engines/lsm/table/table-file.ts";
import { hashKey } from "../../../../engines/storage/record.ts";
import { MemoryFileSystem } from "../../support/memory-filesystem.ts";
import { bytes, open, text } from "../../support/stores.ts";
import { STORE_DIR } from "../../support/tiny-store.ts";
import { openTable, put, writeTable } from "../entries.ts";

const ABSENT_KEYS = 300_000;

function hashKeys(prefix: string, count: number): Uint32Array {
  return Uint32Array.from({ length: count }, (_, i) => hashKey(Buffer.from(`${prefix}${i}`)));
}

describe("a fuse filter", () => {
  const present = hashKeys("key", 100_000);
  const absent = hashKeys("other", ABSENT_KEYS);

  it.each([1, 2, 3, 7, 100, 5000, 30_000])("of %i keys has no false negatives", (count) => {
    const hashes = hashKeys("key", count);
    for (let bits = 2; bits <= 18; bits++) {
      const filter = new FuseFilter(buildFuse(hashes.slice(), bits), computeFuseWidth(bits));
      const lost = hashes.find((hash) => !filter.mayContain(hash));
      if (lost !== undefined)
        expect.fail(`false negative for hash ${lost} at ${bits} bits per key`);
    }
  });

  it.each([
    [2, 1],
    [5, 4],
    [10, 8],
    [14, 12],
    [64, 16],
  ])(
    "at %i bits per key has %i-bit fingerprints, and the matching false-positive rate",
    (bits, width) => {
      const built = buildFuse(present.slice(), bits);
      expect(computeFuseWidth(bits)).toBe(width);
      expect((built.length * 8) / present.length).toBeLessThan(1.2 * width);
      const filter = new FuseFilter(built, width);
      const positives = absent.filter((hash) => filter.mayContain(hash)).length;
      // Allows four standard deviations, plus the roughly 1 in 100,000 keys whose hashes collide.
      const expected = ABSENT_KEYS / 2 ** width;
      expect(Math.abs(positives - expected)).toBeLessThan(4 * Math.sqrt(expected) + 30);
    },
  );

  it("accepts duplicate hashes, and is empty for no keys or zero bits", () => {
    const built = buildFuse(Uint32Array.of(5, 7, 5, 5, 0xffff_ffff, 7), 10);
    const filter = new FuseFilter(built, computeFuseWidth(10));
    expect([5, 7, 0xffff_ffff].every((hash) => filter.mayContain(hash))).toBe(true);
    expect(buildFuse(new Uint32Array(0), 10)).toHaveLength(0);
    expect(buildFuse(Uint32Array.of(1), 0)).toHaveLength(0);
  });

  it("of many keys is split into partitions", () => {
    // Evenly spaced hashes avoid the cost of creating the keys.
    const hashes = Uint32Array.from({ length: 2_200_000 }, (_, i) => i * 1952);
    const built = buildFuse(hashes, 3);
    expect(built.subarray(0, 4)).toEqual(Uint8Array.of(3, 0, 0, 0));
    const filter = new FuseFilter(built, computeFuseWidth(3));
    for (const hash of hashes)
      if (!filter.mayContain(hash)) expect.fail(`false negative for hash ${hash}`);
  });
});

const FUSE = { filter: "fuse", filterBitsPerKey: 10, blockBytes: 64, compress: false } as const;

test("a table records its filter kind, and a filter of unknown kind is ignored", () => {
  const fileSystem = new MemoryFileSystem();
  const entries = Array.from({ length: 50 }, (_, i) => put(bytes(`k${10 + i}`), 1, bytes("v")));
  const { id } = writeTable(fileSystem, 3, entries, FUSE);
  const metadata = readTableMetadata(fileSystem.openSync(getTablePath(STORE_DIR, id), "read"), id);
  expect(metadata).toMatchObject({ filterKind: 1, filterProbes: 8 });
  const { filter } = openTable(fileSystem, metadata).loadIndexAndFilter();
  expect(filter?.mayContain(hashKey(bytes("k10")))).toBe(true);
  const absent = Array.from({ length: 100 }, (_, i) => hashKey(bytes(`absent${i}`)));
  expect(absent.filter((hash) => filter!.mayContain(hash)).length).toBeLessThan(10);
  expect(
    openTable(fileSystem, { ...metadata, filterKind: 7 }).loadIndexAndFilter().filter,
  ).toBeUndefined();
  expect(openFilter({ ...metadata, filterLength: 0 }, new Uint8Array(0))).toBeUndefined();
});

test("a folder gets format 3 with its first fuse filter, and keeps it", async () => {
  const fileSystem = new MemoryFileSystem();
  const readMarker = () => text(fileSystem.readFileSync(`${STORE_DIR}/ENGINE`));
  const write = async (settings: object) => {
    const engine = await open(lsmModule, STORE_DIR, { fileSystem, settings: { ...settings } });
    for (let i = 0; i < 100; i++) await engine.put(bytes(`key${i}`), bytes(`value${i}`));
    await engine.compact();
    await engine.close();
  };
  await write({});
  expect(readMarker()).toMatch(/^ringbench-engine lsm 1\n/);
  await write({ filter: "fuse" });
  expect(readMarker()).toMatch(/^ringbench-engine lsm 3\n/);
  // The format stays 3 even after all tables have Bloom filters again, or value files.
  await write({ filter: "bloom", largeValueBytes: 64 });
  expect(readMarker()).toMatch(/^ringbench-engine lsm 3\n/);
  const engine = await open(lsmModule, STORE_DIR, { fileSystem });
  expect(text((await engine.get(bytes("key42")))!)).toBe("value42");
  await engine.close();
  const opening = open(lsmModule, STORE_DIR, { fileSystem, settings: { filter: "cuckoo" } });
  await expect(opening).rejects.toThrow("must be bloom or fuse, got cuckoo");
});
