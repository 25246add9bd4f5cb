import fs from "node:fs";
import path from "node:path";
import { describe, expect, onTestFinished, test } from "vitest";
import { DRIVER_SOURCES_DIR } from "../../../engines/drivers/catalog.ts";
import type { EngineOptions, ScanOptions } from "../../../engines/engine.ts";
import { loadEngine, openEngine } from "../../../engines/registry.ts";
import { newDir } from "../../bench/cli/new-dir.ts";
import { conformWith } from "./conform-with.ts";

test.each(["fjall", "redb"])("the driver of %s states the version that it locks", (name) => {
  const read = (file: string) => {
    return fs.readFileSync(path.join(DRIVER_SOURCES_DIR, "rust", file), "utf8");
  };
  const { version } = JSON.parse(read(`${name}/src/description.json`));
  expect(read("Cargo.lock")).toContain(`name = "${name}"\nversion = "${version}"`);
});

async function open(settings: EngineOptions["settings"] = {}, dir = newDir()) {
  const engine = await openEngine("fjall", { dir, durability: "os", settings });
  onTestFinished(() => engine.close());
  return engine;
}

describe.skipIf(!process.env.RINGBENCH_DRIVERS)("fjall (RINGBENCH_DRIVERS)", () => {
  test("the bounds of a scan may be longer than a key", async () => {
    const engine = await open();
    const key = Buffer.alloc(65_535, 7);
    await engine.put(key, Buffer.from("value"));
    const count = async (options: ScanOptions) => {
      const cursor = engine.scan(options);
      const records = (await cursor.next())?.count ?? 0;
      cursor.close();
      return records;
    };
    expect(await count({ gt: key })).toBe(0);
    expect(await count({ gte: key, lte: key })).toBe(1);
    expect(await count({ lte: key, reverse: true })).toBe(1);
    expect(await count({ gt: key, lt: Buffer.alloc(70_000, 7) })).toBe(0);
  });

  test("the debt is above 0 until a full memtable is a table, and then returns to 0", async () => {
    const engine = await open({ memtableBytes: 1024 * 1024 });
    expect(engine.stats().compactionDebtBytes).toBe(0);
    await engine.put(Buffer.from("key"), Buffer.alloc(32 * 1024 * 1024));
    const { compactionDebtBytes, levels } = engine.stats();
    const hasTable = levels!.some(({ files }) => files > 0);
    expect(compactionDebtBytes! > 0 || hasTable).toBe(true);
    await expect.poll(() => engine.stats().compactionDebtBytes, { timeout: 60_000 }).toBe(0);
  });

  test("the size on disk leaves out the unwritten part of the journal", async () => {
    expect((await open()).stats().diskBytes).toBeLessThan(8 * 1024 * 1024);
  });

  test("compression can be turned off", async () => {
    const measureTableBytes = async (compression: string) => {
      const engine = await open({ compression });
      await engine.put(Buffer.from("key"), Buffer.alloc(100_000));
      await engine.compact();
      return engine.stats().levels!.reduce((sum, { bytes }) => sum + bytes, 0);
    };
    expect(await measureTableBytes("lz4")).toBeLessThan(10_000);
    expect(await measureTableBytes("none")).toBeGreaterThan(100_000);
  });

  test("by default, a flush compresses nothing, as in fjall itself", async () => {
    const engine = await open({ memtableBytes: 1024 * 1024 });
    await engine.put(Buffer.from("key"), Buffer.alloc(2_000_000));
    const readTableBytes = () => engine.stats().levels!.reduce((sum, { bytes }) => sum + bytes, 0);
    await expect.poll(readTableBytes, { timeout: 60_000 }).toBeGreaterThan(0);
    expect(readTableBytes()).toBeGreaterThan(2_000_000);
  });
});

/** A value for each setting that is not its default, and what the export then has. */
const CHANGES = {
  memtableBytes: [1_000_000, ".max_memtable_size(1000000)"],
  tableBytes: [2_000_000, ".with_table_target_size(2000000)"],
  bloomBits: [7, "BitsPerKey(7.0)"],
  compression: ["none", "CompressionPolicy::new([fjall::CompressionType::None])"],
  journalCompression: [false, ".journal_compression(fjall::CompressionType::None)"],
  blockBytes: [8192, "BlockSizePolicy::new([8192])"],
  largeValueBytes: [500, ".separation_threshold(500)"],
  hashIndexPercent: [150, "HashRatioPolicy::new([1.5])"],
  expectHits: [true, ".expect_point_read_hits(true)"],
} as const;

describe.skipIf(!process.env.RINGBENCH_DRIVERS)("tuning fjall (RINGBENCH_DRIVERS)", () => {
  test("the export has every setting, and those of an existing store are its own", async () => {
    const changes = Object.entries(CHANGES);
    // `hiddenCompact` concerns a call, and no option of the store.
    const { hiddenCompact: _, ...specs } = (await loadEngine("fjall")).settings!(0);
    expect(Object.keys(specs)).toEqual(Object.keys(CHANGES));
    const dir = newDir();
    const first = await open(Object.fromEntries(changes.map(([n, [value]]) => [n, value])), dir);
    const { text } = first.exportSettings!()!;
    expect(text).toContain(`.cache_size(${32 * 2 ** 20 - 2_000_000})`);
    expect(text).not.toContain("The store existed");
    await first.close();
    const reopened = (await open({}, dir)).exportSettings!()!.text;
    expect(reopened).toContain("The store existed");
    for (const [name, [, code]] of changes) {
      expect(text).toContain(code);
      expect(reopened.includes(code), name).toBe(!/^(?:memtable|journal)/.test(name));
    }
  });

  test("compact deletes dead blobs, but not while a snapshot needs them", async () => {
    const dir = newDir();
    const engine = await open({ largeValueBytes: 1024, compression: "none" }, dir);
    const measureBlobBytes = () => {
      const files = fs.globSync(`${dir}/**/blobs/*`);
      return files.reduce((sum, file) => sum + fs.statSync(file).size, 0);
    };
    const key = Buffer.from("key");
    const old = Buffer.alloc(100_000, 1);
    await engine.put(key, old);
    await engine.compact();
    const snapshot = engine.snapshot();
    await engine.put(key, Buffer.alloc(10_000));
    await engine.compact();
    expect(await engine.get(key, snapshot)).toEqual(old);
    expect(measureBlobBytes()).toBeGreaterThan(110_000);
    snapshot.close();
    await engine.compact();
    expect(measureBlobBytes()).toBeLessThan(20_000);
  });

  test("a scan of keys reads no blobs", async () => {
    const dir = newDir();
    const engine = await open({ largeValueBytes: 1024 }, dir);
    await engine.put(Buffer.from("key"), Buffer.alloc(10_000));
    await engine.compact();
    for (const file of fs.globSync(`${dir}/**/blobs/*`)) fs.truncateSync(file);
    expect((await engine.scan({ keysOnly: true }).next())?.count).toBe(1);
    await expect(async () => engine.scan().next()).rejects.toThrow();
  });

  test("dead blobs in a file that is mostly alive are counted", async () => {
    const engine = await open({ largeValueBytes: 1024, compression: "none" });
    for (let i = 0; i < 10; i++) await engine.put(Buffer.from([i]), Buffer.alloc(10_000));
    await engine.compact();
    await engine.delete(Buffer.from([0]));
    await engine.compact();
    const { deadBytes, compactionDebtBytes } = engine.stats();
    expect(deadBytes).toBe(10_000);
    // They are no debt. The debt is 1 while a worker that the flush woke looks for work.
    expect(compactionDebtBytes).toBeOneOf([0, 1]);
    await expect.poll(() => engine.stats().compactionDebtBytes, { timeout: 60_000 }).toBe(0);
  });

  test("all profiles together survive kills and compactions", async () => {
    const profiles = (await loadEngine("fjall")).profiles!(2 ** 20);
    const all = Object.assign({}, ...profiles.map(({ settings }) => settings));
    // The cases mostly write short values.
    const settings = { ...all, largeValueBytes: 16 };
    const pattern = /^crash: kill -9 at os.*one client|^maintenance: compact keeps/;
    expect(await conformWith("fjall", settings, pattern)).toEqual({ count: 2, failed: [] });
  });
});
