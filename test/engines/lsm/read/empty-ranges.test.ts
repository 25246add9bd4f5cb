// Checks that scans jump over deletes that earlier scans have found, and still miss no record.

import { expect, test } from "vitest";
import { WriteBatch } from "../../../../engines/batch.ts";
import type { Cursor, Engine } from "../../../../engines/engine.ts";
import { DELETES_SKIPPED_MAX } from "../../../../engines/lsm/compaction/compaction-plan.ts";
import { MemoryFileSystem } from "../../support/memory-filesystem.ts";
import { bytes, createXorshift, text } from "../../support/stores.ts";
import { openTinyLsm } from "../tiny-levels.ts";

const KEYS = 2000;

const formatKey = (i: number) => `key${String(i).padStart(4, "0")}`;
const makeKey = (i: number) => bytes(formatKey(i));

async function openFilled(fileSystem = new MemoryFileSystem(), durability: "os" | "group" = "os") {
  const settings = { tableBytes: 65_536, levelBaseBytes: 65_536 };
  const engine = await openTinyLsm(fileSystem, { durability, settings });
  for (let i = 0; i < KEYS; i++) await engine.put(makeKey(i), bytes("value"));
  await engine.compact();
  return engine;
}

/** Reads synchronously, so that no commit happens meanwhile. */
function readKeys(cursor: Cursor): string[] {
  const keys: string[] = [];
  for (let chunk = cursor.next(); chunk !== undefined; chunk = cursor.next()) {
    if (chunk instanceof Promise) throw new Error("a scan of lsm must be synchronous");
    for (let i = 0; i < chunk.count; i++) keys.push(text(chunk.key(i))!);
  }
  return keys;
}

/** With a limit of 1, a scan from a live key would not open a cursor (first-record.ts). */
const peek = (engine: Engine, from: number) => {
  return readKeys(engine.scan({ gte: makeKey(from), limit: 2 }))[0];
};

test("a second scan does not read the blocks of the deleted records", async () => {
  const engine = await openFilled();
  for (let i = 0; i < 1500; i++) await engine.delete(makeKey(i));
  const measureScan = () => {
    const before = engine.stats().bytesRead!.scan!;
    expect(peek(engine, 3)).toBe(formatKey(1500));
    return engine.stats().bytesRead!.scan! - before;
  };
  const firstBytes = measureScan();
  expect(measureScan()).toBeLessThan(firstBytes / 20);
  await engine.close();
});

test("the range of a scan with an exclusive bound does not hide that key", async () => {
  const engine = await openFilled();
  for (let i = 1; i < 50; i++) await engine.delete(makeKey(i));
  expect(readKeys(engine.scan({ gt: makeKey(0), limit: 1 }))).toEqual([formatKey(50)]);
  expect(peek(engine, 0)).toBe(formatKey(0));
  await engine.close();
});

test("a scan finds the keys of deletes that were rolled back", async () => {
  const fileSystem = new MemoryFileSystem();
  const engine = await openFilled(fileSystem, "group");
  const deleted = Array.from({ length: 50 }, (_, i) => engine.delete(makeKey(i)));
  expect(peek(engine, 0)).toBe(formatKey(50));
  fileSystem.disk.failAt(1, { only: "write" });
  await expect(Promise.all(deleted)).rejects.toMatchObject({ code: "ENGINE_IO" });
  expect(peek(engine, 0)).toBe(formatKey(0));
  await engine.close();
});

test("a scan whose own flush rolls the deletes back does not hide their keys", async () => {
  const fileSystem = new MemoryFileSystem();
  const settings = { memtableBytes: 2 ** 24, tableBytes: 2 ** 24, levelBaseBytes: 2 ** 26 };
  const options = { durability: "group", cacheBytes: 2 ** 26, settings } as const;
  const engine = await openTinyLsm(fileSystem, options);
  const puts = new WriteBatch();
  const deletes = new WriteBatch();
  const keys = Array.from({ length: DELETES_SKIPPED_MAX + 1 }, (_, i) => `key${1e6 + i}`);
  for (const key of keys) puts.put(bytes(key), bytes("value"));
  for (const key of keys.slice(0, -1)) deletes.delete(bytes(key));
  await engine.batch(puts);
  const deleted = engine.batch(deletes);
  fileSystem.disk.failAt(1, { only: "write" });
  expect(readKeys(engine.scan({ limit: 2 }))).toEqual(keys.slice(-1));
  await expect(deleted).rejects.toMatchObject({ code: "ENGINE_IO" });
  expect(readKeys(engine.scan({ limit: 2 }))).toEqual(keys.slice(0, 2));
  await engine.close();
});

test.each([1, 2, 3])("the scans of several queues equal a model's (seed %i)", async (seed) => {
  const random = createXorshift(seed);
  const engine = await openFilled();
  const isLive = new Array<boolean>(KEYS).fill(true);
  const heads = [0, 400, 800, 1200, 1600];
  const listLive = (from: number, limit: number) => {
    const numbers = isLive.flatMap((live, i) => (live && i >= from ? [i] : []));
    return numbers.slice(0, limit).map(formatKey);
  };
  const delayed: { cursor: Cursor; expected: string[] }[] = [];
  for (let step = 0; step < 600; step++) {
    const queue = random(heads.length);
    for (let count = random(20); count > 0; count--) {
      heads[queue] = (heads[queue]! + 1) % KEYS;
      isLive[heads[queue]] = false;
      await engine.delete(makeKey(heads[queue]));
    }
    const from = Math.max(0, heads[queue]! - random(80));
    const limit = 1 + random(3);
    const isExclusive = random(5) === 0;
    const options = { [isExclusive ? "gt" : "gte"]: makeKey(from), limit };
    const expected = listLive(isExclusive ? from + 1 : from, limit);
    // Such a cursor is read after later writes, and must neither use nor spoil their ranges.
    if (random(4) === 0) delayed.push({ cursor: engine.scan(options), expected });
    else expect(readKeys(engine.scan(options)), `step ${step}`).toEqual(expected);
    if (random(4) > 0) continue;
    const revived = Math.min(KEYS - 1, from + random(40));
    isLive[revived] = true;
    const key = makeKey(revived);
    const value = bytes("again");
    await (step % 2 ? engine.put(key, value) : engine.batch(new WriteBatch().put(key, value)));
    for (const it of delayed.splice(0)) expect(readKeys(it.cursor)).toEqual(it.expected);
    expect(readKeys(engine.scan({ gte: makeKey(from), limit }))).toEqual(listLive(from, limit));
  }
  await engine.close();
});
