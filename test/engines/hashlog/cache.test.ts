// Reads fill the cache of the hash log, which shares its budget with the tail of the log.

import fs from "node:fs";
import path from "node:path";
import { describe, expect, it } from "vitest";
import type { Engine } from "../../../engines/engine.ts";
import { hashlogModule } from "../../../engines/hashlog/hashlog.ts";
import { bytes, createXorshift, inTempDir, open, readContents, text } from "../support/stores.ts";

const KEY_COUNT = 10_000;
const MIB = 1024 * 1024;
const makeKey = (i: number) => bytes(`key${(i * 7919) % KEY_COUNT}`);
const makeValue = (i: number) => `value ${i};`.padEnd(300, ".");

async function load(engine: Engine): Promise<void> {
  for (let i = 0; i < KEY_COUNT; i++) await engine.put(makeKey(i), bytes(makeValue(i)));
}

function withReopenedStore(cacheBytes: number, run: (engine: Engine, dir: string) => unknown) {
  return inTempDir(async (dir) => {
    const loaded = await open(hashlogModule, dir);
    await load(loaded);
    await loaded.close();
    const engine = await open(hashlogModule, dir, { cacheBytes });
    try {
      await run(engine, dir);
    } finally {
      await engine.close();
    }
  });
}

/** Gets the records `from` to `to`, and returns how many came from a file. */
function countMisses(engine: Engine, from: number, to: number): number {
  const before = engine.stats().cacheMisses!;
  for (let i = from; i < to; i++) {
    if (text(engine.get(makeKey(i)) as Uint8Array) !== makeValue(i)) throw new Error(`record ${i}`);
  }
  return engine.stats().cacheMisses! - before;
}

describe("the cache of the hash log", () => {
  it("is empty after opening, and a cold get reads only its own record", () =>
    withReopenedStore(16 * MIB, (engine) => {
      expect(engine.stats().memoryBytes!.values).toBe(0);
      expect(countMisses(engine, 0, KEY_COUNT)).toBe(KEY_COUNT);
      expect(engine.stats().bytesRead!.get).toBeLessThan(KEY_COUNT * 330);
      expect(countMisses(engine, 0, KEY_COUNT)).toBe(0);
    }));

  it("is filled by scans, and keeps its values when their records move", () =>
    withReopenedStore(16 * MIB, async (engine) => {
      const contents = await readContents(engine);
      const { scan } = engine.stats().bytesRead!;
      expect(await readContents(engine)).toEqual(contents);
      expect(engine.stats().bytesRead!.scan).toBe(scan);
      await engine.compact();
      expect(countMisses(engine, 0, KEY_COUNT)).toBe(0);
    }));

  it("gives popular values the memory of a full tail, and takes it back for writes", () =>
    withReopenedStore(2 * MIB, async (engine) => {
      await load(engine);
      for (let round = 0; round < 400; round++) countMisses(engine, 0, 500);
      expect(countMisses(engine, 0, 500)).toBe(0);
      const { tail, values } = engine.stats().memoryBytes!;
      expect(tail! + values!).toBeLessThanOrEqual(2 * MIB);
      for (let round = 0; round < 3; round++) await load(engine);
      expect(engine.stats().memoryBytes!.values).toBe(0);
    }));

  it("keeps recently written values that are being read, despite scans and other gets", () =>
    withReopenedStore(2 * MIB, async (engine) => {
      await load(engine);
      for (let round = 0; round < 5; round++) {
        await readContents(engine);
        for (let from = 0; from < 5000; from += 1000) {
          countMisses(engine, from, from + 1000);
          expect(countMisses(engine, KEY_COUNT - 2000, KEY_COUNT)).toBe(0);
        }
      }
    }));

  it("stays empty for uniform reads of ten times its size, and fills when reads repeat", () =>
    withReopenedStore(400 * 1024, (engine) => {
      const random = createXorshift(1);
      const getRandomly = (keyCount: number, count: number) => {
        for (let i = 0; i < count; i++) void engine.get(makeKey(random(keyCount)));
      };
      getRandomly(KEY_COUNT, 50_000);
      expect(engine.stats().memoryBytes!.values).toBe(0);
      getRandomly(300, 10_000);
      expect(countMisses(engine, 0, 300)).toBe(0);
    }));

  it("works without a limit", () =>
    withReopenedStore(Number.POSITIVE_INFINITY, (engine) => {
      countMisses(engine, 0, 500);
      expect(countMisses(engine, 0, 500)).toBe(0);
    }));

  it("never holds a damaged value", () =>
    withReopenedStore(16 * MIB, async (engine, dir) => {
      const file = path.join(dir, "000001.log");
      const content = fs.readFileSync(file);
      content[content.indexOf("value 5;")] = 0;
      fs.writeFileSync(file, content);
      const cursor = engine.scan();
      const drain = () => {
        while (cursor.next());
      };
      expect(drain).toThrow(/failed verification/);
      expect(drain, "a cursor must not continue after the lost batch").toThrow();
      for (let attempt = 0; attempt < 2; attempt++) {
        await expect(readContents(engine)).rejects.toMatchObject({ code: "ENGINE_CORRUPTION" });
        expect(() => engine.get(makeKey(5))).toThrow(/failed verification/);
      }
    }));

  it("drops a value that is written after the index was rebuilt", () =>
    withReopenedStore(16 * MIB, async (engine) => {
      countMisses(engine, 0, 10);
      const { index } = engine.stats().memoryBytes!;
      for (let i = 10; i < KEY_COUNT; i++) await engine.delete(makeKey(i));
      await engine.compact();
      expect(engine.stats().memoryBytes!.index).toBeLessThan(index! / 2);
      countMisses(engine, 0, 10);
      await engine.put(makeKey(3), bytes("new"));
      expect(text(await engine.get(makeKey(3)))).toBe("new");
    }));
});
