// Tests that the adapters use their stores as the makers advise. All checks are counts or sizes.

import crypto from "node:crypto";
import fs from "node:fs";
import { DatabaseSync } from "node:sqlite";
import { afterEach, expect, test, vi } from "vitest";
import { WriteBatch } from "../../../engines/batch.ts";
import type { Engine } from "../../../engines/engine.ts";
import { readCompactionDebtBytes } from "../../../engines/native/rocksdb.ts";
import { loadEngine, openEngine } from "../../../engines/registry.ts";
import { testWithEngine } from "../../skips/engine-test.ts";
import { inTempDir } from "../support/stores.ts";

const GIB = 2 ** 30;
const RECORDS = 1000;

afterEach(() => vi.restoreAllMocks());

function makeKey(i: number): Buffer {
  return Buffer.from(String((i * 7919) % 100_003).padStart(16, "0"));
}

/** The value compresses to half, since LevelDB caches only the blocks that it has decompressed. */
function makeValue(i: number, bytes: number): Buffer {
  const half = crypto.hash("shake128", String(i), { outputEncoding: "buffer", outputLength: 500 });
  return Buffer.alloc(bytes, half.subarray(0, bytes / 2));
}

async function fill(engine: Engine, valueBytes: number): Promise<void> {
  for (let i = 0; i < RECORDS; i++) await engine.put(makeKey(i), makeValue(i, valueBytes));
}

async function expectFilled(engine: Engine, valueBytes: number): Promise<void> {
  for (let i = 0; i < RECORDS; i++) {
    expect(makeValue(i, valueBytes).equals((await engine.get(makeKey(i)))!)).toBe(true);
  }
}

async function scanFrom(engine: Engine, i: number): Promise<void> {
  const cursor = engine.scan({ gte: makeKey(i), limit: 10 + (i % 2) * 200 });
  await cursor.next();
  await cursor.close();
}

function hasRowid(dir: string): boolean {
  const database = new DatabaseSync(`${dir}/data/store.sqlite`);
  const { wr } = database.prepare("PRAGMA table_list(records)").get()!;
  database.close();
  return wr === 0;
}

test.each([
  [100, false],
  [400, true],
  [1000, true],
])("sqlite stores values of %i bytes compactly, with rowid: %s", async (valueBytes, expected) => {
  await inTempDir(async (dir) => {
    // Neither an empty first session nor a small first record decides the kind of table.
    await (await openEngine("sqlite", { dir })).close();
    const engine = await openEngine("sqlite", { dir });
    await engine.put(makeKey(0), makeValue(0, 2));
    await fill(engine, valueBytes);
    await expectFilled(engine, valueBytes);
    await engine.close();
    expect(hasRowid(dir)).toBe(expected);
    const { size } = fs.statSync(`${dir}/data/store.sqlite`);
    expect(size / RECORDS).toBeLessThan(1.6 * (16 + valueBytes));
  });
});

test("sqlite keeps a batch and earlier snapshots intact while it changes its table", async () => {
  await inTempDir(async (dir) => {
    const engine = await openEngine("sqlite", { dir });
    await engine.put(makeKey(0), makeValue(0, 2));
    const snapshot = engine.snapshot();
    const cursor = engine.scan();
    engine.snapshot().close();
    const batch = new WriteBatch();
    for (let i = 0; i < RECORDS; i++) batch.put(makeKey(i), makeValue(i, 1000));
    await engine.batch(batch);
    expect(await engine.get(makeKey(0), snapshot)).toHaveLength(2);
    expect((await cursor.next())?.count).toBe(1);
    expect(await engine.get(makeKey(0), engine.snapshot())).toHaveLength(1000);
    await expectFilled(engine, 1000);
    await engine.close();
    expect(hasRowid(dir)).toBe(true);
  });
});

test("sqlite never copies the table of a store that had records when it was opened", async () => {
  await inTempDir(async (dir) => {
    for (const valueBytes of [100, 1000]) {
      const engine = await openEngine("sqlite", { dir });
      await fill(engine, valueBytes);
      await expectFilled(engine, valueBytes);
      await engine.close();
    }
    expect(hasRowid(dir)).toBe(false);
  });
});

test("sqlite does not compile a scan again for each limit that is bound", async () => {
  const prepare = vi.spyOn(DatabaseSync.prototype, "prepare");
  await inTempDir(async (dir) => {
    const engine = await openEngine("sqlite", { dir });
    await fill(engine, 100);
    for (const i of [0, 1]) await scanFrom(engine, i);
    // SQLite calls the authorizer only while it compiles. 21 is SQLITE_SELECT.
    let compiled = 0;
    for (const database of new Set(prepare.mock.contexts as DatabaseSync[])) {
      database.setAuthorizer((action) => {
        if (action === 21) compiled++;
        return 0;
      });
    }
    // A new authorizer expires all statements once.
    for (const i of [0, 1]) await scanFrom(engine, i);
    compiled = 0;
    for (let i = 0; i < 20; i++) await scanFrom(engine, i);
    expect(compiled).toBe(0);
    await engine.close();
  });
});

for (const [name, cacheBytes] of [
  ["rocksdb", GIB / 32],
  ["leveldb", GIB / 32],
  ["leveldb", 8 * GIB],
  ["leveldb", 16 * GIB],
] as const) {
  testWithEngine(name, `scans of ${name} fill a cache of ${cacheBytes} bytes`, async () => {
    await inTempDir(async (dir) => {
      const loading = await openEngine(name, { dir });
      await fill(loading, 1000);
      await loading.close();
      const engine = await openEngine(name, { dir, cacheBytes });
      for (let i = 0; i < 100; i++) await scanFrom(engine, i);
      const { cache, cacheAndMemtables } = engine.stats().memoryBytes!;
      await engine.close();
      expect(cache ?? cacheAndMemtables).toBeGreaterThan(500 * RECORDS);
    });
  });
}

testWithEngine(
  "leveldb",
  "leveldb's memtable does not shrink to the minimum in a cache of 16 GiB",
  async () => {
    await inTempDir(async (dir) => {
      const engine = await openEngine("leveldb", { dir, cacheBytes: 16 * GIB });
      await fill(engine, 1000);
      await engine.close();
      expect(fs.readdirSync(`${dir}/data`).filter((name) => name.endsWith(".ldb"))).toEqual([]);
    });
  },
);

for (const [settings, expected] of [
  [{}, "kNoCompression"],
  [{ walCompression: true }, "kZSTD"],
] as const) {
  const title = `rocksdb with ${JSON.stringify(settings)} trains no dictionary`;
  testWithEngine("rocksdb", `${title}, and its log has ${expected}`, async () => {
    await inTempDir(async (dir) => {
      await (await openEngine("rocksdb", { dir, settings })).close();
      const name = fs.readdirSync(`${dir}/data`).findLast((each) => each.startsWith("OPTIONS"));
      const options = fs.readFileSync(`${dir}/data/${name}`, "utf8");
      expect(options).toContain(`wal_compression=${expected}`);
      expect(options).toMatch(/compression_per_level=.*kZSTD/);
      expect(options).not.toMatch(/max_dict_bytes=[1-9]/);
    });
  });
}

test("rocksdb reports a compaction debt for as long as background work is due or running", () => {
  const read = (properties: Record<string, number>) =>
    readCompactionDebtBytes((name) => properties[name] ?? 0);
  expect(read({})).toBe(0);
  expect(read({ "estimate-pending-compaction-bytes": 500, "compaction-pending": 1 })).toBe(500);
  expect(read({ "compaction-pending": 1 })).toBe(1);
  expect(read({ "num-running-compactions": 2 })).toBe(1);
  expect(read({ "mem-table-flush-pending": 1 })).toBe(1);
  expect(read({ "num-running-flushes": 1 })).toBe(1);
});

test.each(["rocksdb", "leveldb", "sqlite"])("the version of %s names its adapter", async (name) => {
  expect((await loadEngine(name)).version()).toMatch(/(?:\d, adapter 2|not installed)$/);
});
