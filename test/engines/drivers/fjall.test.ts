import fs from "node:fs";
import path from "node:path";
import { describe, expect, onTestFinished, test } from "vitest";
import { DRIVER_SOURCES_DIR } from "../../../engines/drivers/catalog.ts";
import type { EngineOptions, ScanOptions } from "../../../engines/engine.ts";
import { openEngine } from "../../../engines/registry.ts";
import { newDir } from "../../bench/cli/new-dir.ts";

test.each(["fjall", "redb"])("the driver of %s states the version that it locks", (name) => {
  const read = (file: string) => {
    return fs.readFileSync(path.join(DRIVER_SOURCES_DIR, "rust", file), "utf8");
  };
  const { version } = JSON.parse(read(`${name}/src/description.json`));
  expect(read("Cargo.lock")).toContain(`name = "${name}"\nversion = "${version}"`);
});

async function open(settings: EngineOptions["settings"] = {}) {
  const engine = await openEngine("fjall", { dir: newDir(), durability: "os", settings });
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
