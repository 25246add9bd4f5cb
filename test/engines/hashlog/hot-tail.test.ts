// The hot tail is the most recent part of the log, which is kept in memory. A value that has not
// been written to the file yet is overwritten there in place. This must affect only the number of
// bytes written: not snapshots, not the state after a failed write, and not recovery from a crash
// during a write, which still yields a prefix of the writes.

import { describe, expect, it } from "vitest";
import { WriteBatch } from "../../../engines/batch.ts";
import type { Durability, Engine } from "../../../engines/engine.ts";
import { hashlogModule } from "../../../engines/hashlog/hashlog.ts";
import { FaultyFileSystem } from "../support/faulty-filesystem.ts";
import {
  bytes,
  createXorshift,
  getSmallFileSettings,
  inTempDir,
  open,
  readContents,
  text,
} from "../support/stores.ts";

const settings = getSmallFileSettings(hashlogModule);
const makeValue = (step: number) => `${step}`.padStart(60, ".");
const formatState = (model: Map<string, string>) => JSON.stringify([...model].sort());

describe("the hot tail of the log", () => {
  it("overwrites only unwritten records in place, at durability memory", async () => {
    await inTempDir(async (dir) => {
      const engine = await open(hashlogModule, dir, { durability: "memory", settings });
      await engine.put(bytes("hot"), bytes(makeValue(0)));
      const before = engine.stats().diskBytes!;
      for (let step = 1; step <= 1000; step++)
        await engine.put(bytes("hot"), bytes(makeValue(step)));
      expect(engine.stats().diskBytes).toBe(before);
      expect(text(await engine.get(bytes("hot")))).toBe(makeValue(1000));
      await engine.put(bytes("hot"), bytes("of another length"));
      expect(engine.stats().diskBytes).toBeGreaterThan(before);
      await engine.flush();
      const flushed = engine.stats().diskBytes!;
      await engine.put(bytes("hot"), bytes("of another LENGTH"));
      expect(
        engine.stats().diskBytes,
        "a record in the file must not be overwritten",
      ).toBeGreaterThan(flushed);
      await engine.close();
      const reopened = await open(hashlogModule, dir, { settings });
      expect([...(await readContents(reopened))]).toEqual([["hot", "of another LENGTH"]]);
      await reopened.close();
    });
  });

  it.each<[Durability, "one" | "tick"]>([
    ["os", "one"],
    ["sync", "one"],
  ])("appends every ungrouped put at durability %s", async (durability, writeGrouping) => {
    await inTempDir(async (dir) => {
      const engine = await open(hashlogModule, dir, { durability, writeGrouping, settings });
      await engine.put(bytes("hot"), bytes(makeValue(0)));
      const before = engine.stats().diskBytes!;
      await engine.put(bytes("hot"), bytes(makeValue(1)));
      expect(engine.stats().diskBytes).toBeGreaterThan(before + 60);
      await engine.close();
    });
  });

  it("does not overwrite a value that a snapshot can see", async () => {
    await inTempDir(async (dir) => {
      const engine = await open(hashlogModule, dir, { durability: "memory", settings });
      for (let i = 0; i < 100; i++) await engine.put(bytes(`key${i}`), bytes(makeValue(i)));
      const snapshot = engine.snapshot();
      for (let i = 0; i < 100; i++) await engine.put(bytes(`key${i}`), bytes(makeValue(1000 + i)));
      for (let i = 0; i < 100; i++) {
        expect(text(await engine.get(bytes(`key${i}`), snapshot))).toBe(makeValue(i));
        expect(text(await engine.get(bytes(`key${i}`)))).toBe(makeValue(1000 + i));
      }
      snapshot.close();
      await engine.close();
    });
  });

  it.each<Durability>(["memory", "os", "group"])(
    "recovers a prefix of the writes after a kill during a write, at durability %s",
    async (durability) => {
      const { operations } = await runWithKill(durability, Number.POSITIVE_INFINITY, 0);
      let torn = 0;
      for (let at = 4; at <= operations; at++) {
        torn += (await runWithKill(durability, at, (at % 10) / 10)).torn;
      }
      expect(operations).toBeGreaterThan(20);
      expect(torn, "the number of torn writes").toBeGreaterThan(0);
    },
  );

  it("undoes in-place overwrites when their write group fails", async () => {
    for (let failAt = 4; failAt < 40; failAt++) {
      await inTempDir(async (dir) => {
        const fault = { failAt, code: "ENOSPC", partial: 0.5, only: "write" };
        const fileSystem = new FaultyFileSystem(fault);
        const options = { settings, fileSystem, writeGrouping: "tick" } as const;
        const engine = await open(hashlogModule, dir, options);
        const random = createXorshift(failAt);
        const model = new Map<string, string>();
        for (let step = 0; step < 200; step += 8) {
          const keys = Array.from({ length: 8 }, () => `key${random(3)}`);
          const group = keys.map((key, i) => engine.put(bytes(key), bytes(makeValue(step + i))));
          for (const [i, result] of (await Promise.allSettled(group)).entries()) {
            if (result.status === "fulfilled") model.set(keys[i]!, makeValue(step + i));
          }
          expect(formatState(await readContents(engine)), `write ${failAt}, step ${step}`).toBe(
            formatState(model),
          );
        }
        await engine.close();
        const reopened = await open(hashlogModule, dir, { settings });
        expect(formatState(await readContents(reopened)), `write ${failAt}`).toBe(
          formatState(model),
        );
        await reopened.close();
      });
    }
  });

  it("serves recent writes from memory, and older ones from the files", async () => {
    await inTempDir(async (dir) => {
      const cacheBytes = 512 * 1024;
      const large = { segmentSizeBytes: 1024 * 1024 };
      const engine = await open(hashlogModule, dir, { settings: large, cacheBytes });
      const count = 8000;
      for (let i = 0; i < count; i++) await engine.put(bytes(`key${i}`), bytes(makeValue(i)));
      const countHits = async (from: number, to: number) => {
        const before = engine.stats().cacheHits!;
        for (let i = from; i < to; i++) {
          expect(text(await engine.get(bytes(`key${i}`)))).toBe(makeValue(i));
        }
        return engine.stats().cacheHits! - before;
      };
      expect(await countHits(count - 2000, count)).toBe(2000);
      expect(await countHits(0, 2000)).toBe(0);
      expect(engine.stats().memoryBytes!.tail).toBeLessThanOrEqual(cacheBytes + 128 * 1024);
      await engine.compact();
      expect(
        await countHits(count - 2000, count),
        "records that a merge moved are not in the tail",
      ).toBe(0);
      expect(engine.stats().memoryBytes!.tail).toBeLessThanOrEqual(2 * 128 * 1024);
      expect((await readContents(engine)).size).toBe(count);
      await engine.close();
    });
  });

  it("serves records that merges moved from memory, while the cache has free space", async () => {
    await inTempDir(async (dir) => {
      const count = 8000;
      const cacheBytes = 8 * 1024 * 1024;
      const segments = { segmentSizeBytes: 256 * 1024 };
      const engine = await open(hashlogModule, dir, { settings: segments, cacheBytes });
      const countMisses = async (round: number) => {
        const before = engine.stats().cacheMisses!;
        for (let i = 0; i < count; i++) {
          expect(text(await engine.get(bytes(`key${i}`)))).toBe(makeValue(round * count + i));
        }
        return engine.stats().cacheMisses! - before;
      };
      for (let i = 0; i < 4 * count; i++)
        await engine.put(bytes(`key${i % count}`), bytes(makeValue(i)));
      expect(engine.stats().bytesWritten!.merge).toBeGreaterThan(0);
      expect(await countMisses(3)).toBe(0);
      await engine.compact();
      expect(await countMisses(3), "after a compaction").toBe(0);
      // New writes need the space, so they evict the moved records.
      const extraKeys = 100_000;
      for (let i = 0; i < extraKeys; i++) await engine.put(bytes(`more${i}`), bytes(makeValue(i)));
      expect(engine.stats().memoryBytes!.tail).toBeLessThanOrEqual(cacheBytes + 1024 * 1024);
      expect(await countMisses(3)).toBe(count);
      await engine.close();
    });
  });
});

async function writeRandomly(
  engine: Engine,
  random: (below: number) => number,
  number: number,
  model: Map<string, string>,
): Promise<void> {
  const key = `key${random(6)}`;
  if (random(12) === 0) {
    model.delete(key);
    await engine.delete(bytes(key));
  } else if (random(8) === 0) {
    model.set(key, makeValue(number)).set("both", makeValue(number));
    const batch = new WriteBatch().put(bytes(key), bytes(makeValue(number)));
    await engine.batch(batch.put(bytes("both"), bytes(makeValue(number))));
  } else {
    model.set(key, makeValue(number));
    await engine.put(bytes(key), bytes(makeValue(number)));
  }
}

/** Kills the run at file operation `crashAt`, after the fraction `partial` of it was written. */
async function runWithKill(
  durability: Durability,
  crashAt: number,
  partial: number,
): Promise<{ operations: number; torn: number }> {
  return await inTempDir(async (dir) => {
    const fileSystem = new FaultyFileSystem({ crashAt, partial });
    const states = [formatState(new Map())];
    let acknowledged = 0;
    const random = createXorshift(5);
    const model = new Map<string, string>();
    const options = { durability, settings, fileSystem, writeGrouping: "tick" } as const;
    try {
      const engine = await open(hashlogModule, dir, options);
      for (let number = 0; number < 240; number += 12) {
        const group: Promise<void>[] = [];
        for (let i = 0; i < 12; i++) {
          group.push(writeRandomly(engine, random, number + i, model));
          states.push(formatState(model));
        }
        await Promise.all(group);
        acknowledged = states.length - 1;
        if (durability === "memory" && number % 60 === 48) await engine.flush();
      }
      await engine.close();
    } catch (error) {
      if (!fileSystem.crashed) throw error;
    }
    fileSystem.simulateExit();
    const label =
      `${durability}, killed at operation ${crashAt}, with ` + `${partial} of it written, seed 5`;
    const engine = await open(hashlogModule, dir, { durability, settings });
    const found = states.lastIndexOf(formatState(await readContents(engine)));
    expect(found, `${label}: the state must be a prefix of the writes`).toBeGreaterThanOrEqual(0);
    const guaranteed = durability === "memory" ? 0 : acknowledged;
    expect(
      found,
      `${label}: the state must include all acknowledged writes`,
    ).toBeGreaterThanOrEqual(guaranteed);
    const torn = Number(Number(engine.stats().recovery!.tornBytes) > 0);
    await engine.close();
    return { operations: fileSystem.operations, torn };
  });
}
