// Regression tests for bugs that other LSM stores have had (LevelDB issues 178, 200 and 320), and
// for past bugs of this engine. Each test is the shortest sequence of operations that reproduces
// the bug.

import { describe, expect, it } from "vitest";
import type { Engine } from "../../../engines/engine.ts";
import { MemoryFileSystem } from "../support/memory-filesystem.ts";
import { bytes, readContents, text } from "../support/stores.ts";
import { drainBackgroundWork, openTinyLsm, readTableLevels } from "./tiny-levels.ts";

const key = (i: number) => bytes(`key${String(i).padStart(4, "0")}`);
const LONG_VALUE = new Uint8Array(2000).fill(0x76);

async function scanKeys(engine: Engine, options: Parameters<Engine["scan"]>[0]): Promise<string[]> {
  const cursor = engine.scan(options);
  const seen: string[] = [];
  for (let chunk = await cursor.next(); chunk !== undefined; chunk = await cursor.next()) {
    for (let i = 0; i < chunk.count; i++) seen.push(text(chunk.key(i))!);
  }
  await cursor.close();
  return seen;
}

describe("lsm does not", () => {
  it("resurrect deleted keys in a manual compaction (LevelDB 178)", async () => {
    const engine = await openTinyLsm(new MemoryFileSystem());
    for (let i = 0; i < 300; i++) await engine.put(key(i), LONG_VALUE);
    await engine.compact();
    for (let i = 0; i < 300; i++) await engine.put(key(i), LONG_VALUE);
    for (let i = 0; i < 200; i++) await engine.delete(key(i));
    for (let round = 0; round < 3; round++) {
      await engine.compact();
      expect((await readContents(engine)).size).toBe(100);
      expect(await engine.get(key(0))).toBeUndefined();
      await engine.put(bytes(`another${round}`), LONG_VALUE);
      await engine.delete(bytes(`another${round}`));
    }
    await engine.close();
  });

  it("split a key's versions across tables, even if snapshots keep many of them", async () => {
    const fileSystem = new MemoryFileSystem();
    const engine = await openTinyLsm(fileSystem);
    const snapshots = Array.from({ length: 40 }, () => {
      engine.put(key(5), LONG_VALUE);
      return engine.snapshot();
    });
    await engine.put(key(4), LONG_VALUE);
    await engine.put(key(6), LONG_VALUE);
    await engine.compact();
    expect(
      readTableLevels(fileSystem).size,
      "tables are 4 KiB, except the one with that key",
    ).toBeLessThan(5);
    await engine.delete(key(5));
    await engine.compact();
    expect(await engine.get(key(5))).toBeUndefined();
    expect(await engine.get(key(5), snapshots[0])).toEqual(LONG_VALUE);
    expect((await readContents(engine)).size).toBe(2);
    await engine.close();
  });

  it("skip a key in a reverse scan across memtable and tables (LevelDB 200)", async () => {
    const engine = await openTinyLsm(new MemoryFileSystem());
    await engine.put(bytes("1"), bytes("b"));
    await engine.put(bytes("2"), bytes("c"));
    await engine.put(bytes("3"), bytes("d"));
    await engine.compact();
    await engine.put(bytes("2"), bytes("e"));
    await engine.delete(bytes("3"));
    expect(await scanKeys(engine, { gte: bytes("2") })).toEqual(["2"]);
    expect(await scanKeys(engine, { lte: bytes("2"), reverse: true })).toEqual(["2", "1"]);
    expect(await scanKeys(engine, { lt: bytes("2"), reverse: true })).toEqual(["1"]);
    expect(await scanKeys(engine, { gt: bytes("1") })).toEqual(["2"]);
    expect(await scanKeys(engine, { reverse: true })).toEqual(["2", "1"]);
    await engine.close();
  });

  it("lose keys in a loop of puts, deletes and snapshots (LevelDB 320)", async () => {
    const engine = await openTinyLsm(new MemoryFileSystem());
    const model = new Map<string, string>();
    for (let round = 0; round < 4000; round++) {
      const name = text(key((round * 7919) % 300))!;
      if (round % 3 === 2) {
        model.delete(name);
        await engine.delete(bytes(name));
      } else {
        const value = `${round}${"v".repeat(round % 400)}`;
        model.set(name, value);
        await engine.put(bytes(name), bytes(value));
      }
      if (round % 97 === 0) engine.snapshot().close();
      if (round % 500 !== 0) continue;
      for (let i = 0; i < 300; i++) {
        const keyText = text(key(i))!;
        expect(text(await engine.get(bytes(keyText))), `round ${round}`).toBe(model.get(keyText));
      }
    }
    expect(await readContents(engine)).toEqual(new Map([...model].sort()));
    await engine.close();
  });

  it("drop a tombstone that hides a deeper value outside the key range of level 0", async () => {
    const fileSystem = new MemoryFileSystem();
    const engine = await openTinyLsm(fileSystem);
    for (let i = 0; i < 60; i++) await engine.put(key(i), LONG_VALUE);
    await engine.compact();
    expect(Math.min(...readTableLevels(fileSystem).values())).toBeGreaterThan(1);
    // Push a tombstone down to level 1, then flush many tables whose keys are far from it.
    await engine.delete(key(1));
    for (let round = 0; round < 40; round++) {
      for (let i = 50; i < 60; i++) {
        await engine.put(key(i), LONG_VALUE);
        await engine.put(key(i - round), LONG_VALUE.subarray(0, 10));
        await engine.delete(key(1));
      }
      await drainBackgroundWork();
      expect(await engine.get(key(1)), `round ${round}`).toBeUndefined();
      expect((await scanKeys(engine, { lt: key(3) })).includes("key0001")).toBe(false);
    }
    await engine.close();
  });

  it("resurrect deleted keys after switching from leveled to tiered", async () => {
    const fileSystem = new MemoryFileSystem();
    const leveled = await openTinyLsm(fileSystem);
    for (let i = 0; i < 60; i++) await leveled.put(key(i), LONG_VALUE);
    await leveled.compact();
    await leveled.close();
    const engine = await openTinyLsm(fileSystem, { settings: { tiered: true } });
    for (let i = 0; i < 30; i++) await engine.delete(key(i));
    for (let round = 0; round < 300; round++) await engine.put(key(50 + (round % 10)), LONG_VALUE);
    await drainBackgroundWork();
    expect((await readContents(engine)).size).toBe(30);
    await engine.compact();
    expect((await readContents(engine)).size).toBe(30);
    await engine.close();
  });

  it("treat a write after reopening as older than the data in tables", async () => {
    const fileSystem = new MemoryFileSystem();
    const first = await openTinyLsm(fileSystem);
    // The snapshot makes the table keep its sequence numbers, and the log is empty at close.
    first.snapshot();
    for (let i = 0; i < 50; i++) await first.put(key(i % 5), bytes(`old${i}`));
    await first.compact();
    await first.close();
    const engine = await openTinyLsm(fileSystem);
    const snapshot = engine.snapshot();
    for (let i = 0; i < 5; i++) await engine.put(key(i), bytes("new"));
    await engine.compact();
    expect([...(await readContents(engine)).values()]).toEqual(["new", "new", "new", "new", "new"]);
    expect(text(await engine.get(key(4), snapshot))).toBe("old49");
    await engine.close();
  });

  it("flush an empty memtable", async () => {
    const fileSystem = new MemoryFileSystem();
    await (await openTinyLsm(fileSystem)).close();
    for (const durability of ["group", "sync", "os"] as const) {
      const engine = await openTinyLsm(fileSystem, { durability });
      await engine.compact();
      await engine.close();
    }
    expect(readTableLevels(fileSystem).size).toBe(0);
  });
});
