// Checks what lsm rewrites when keys are inserted at one end and deleted at the other.

import { expect, test } from "vitest";
import type { Engine } from "../../../../engines/engine.ts";
import { DELETES_SKIPPED_MAX } from "../../../../engines/lsm/compaction/compaction-plan.ts";
import { MemoryFileSystem } from "../../support/memory-filesystem.ts";
import { bytes, createXorshift, readContents, text } from "../../support/stores.ts";
import {
  drainBackgroundWork,
  expectFilesMatchManifest,
  listTableFiles,
  openTinyLsm,
  type Settings,
} from "../tiny-levels.ts";

const KIB = 1024;
const ONE_LEVEL = { blockBytes: 1024, tableBytes: 32 * KIB, levelBaseBytes: 4096 * KIB };
const RECORDS = 10_000;

const makeKey = (i: number) => bytes(`key${String(i).padStart(6, "0")}`);
const makeValue = (i: number) => bytes(`${i}`.padEnd(100, "."));

async function openQueue(settings: Settings, cacheBytes = 1024 * KIB) {
  const fileSystem = new MemoryFileSystem();
  const events: string[] = [];
  const engine = await openTinyLsm(fileSystem, {
    cacheBytes,
    settings,
    onEvent: ({ kind }) => events.push(kind),
  });
  for (let i = 0; i < RECORDS; i++) await engine.put(makeKey(i), makeValue(i));
  await engine.compact();
  events.length = 0;
  return { fileSystem, engine, events };
}

async function peek(engine: Engine, from: number): Promise<string | undefined> {
  const cursor = engine.scan({ gte: makeKey(from), limit: 2 });
  // A cursor of the current state would jump over the deletes (empty-ranges.ts).
  await engine.put(makeKey(RECORDS), makeValue(0));
  const first = text((await cursor.next())!.key(0));
  await cursor.close();
  return first;
}

test("compactions leave the middle of a queue alone", async () => {
  const { fileSystem, engine, events } = await openQueue(ONE_LEVEL);
  const before = listTableFiles(fileSystem);
  const moved = 2000;
  for (let i = 0; i < moved; i++) {
    await engine.put(makeKey(RECORDS + i), makeValue(RECORDS + i));
    await engine.delete(makeKey(i));
  }
  await drainBackgroundWork();
  expect(events).toContain("compaction");
  const left = listTableFiles(fileSystem).filter((path) => before.includes(path));
  expect(left.length / before.length).toBeGreaterThan(0.7);
  const keys = Array.from({ length: RECORDS }, (_, i) => text(makeKey(moved + i)));
  expect([...(await readContents(engine)).keys()]).toEqual(keys);
  await engine.close();
  expectFilesMatchManifest(fileSystem, "after the compactions");
});

test("a queue of several levels frees the space of its consumed records", async () => {
  const settings = { ...ONE_LEVEL, levelBaseBytes: 256 * KIB, compress: false };
  const { engine } = await openQueue(settings);
  const liveBytes = engine.stats().diskBytes!;
  for (let i = 0; i < 2 * RECORDS; i++) {
    await engine.put(makeKey(RECORDS + i), makeValue(RECORDS + i));
    await engine.delete(makeKey(i));
    if (i % 1000 !== 999) continue;
    await drainBackgroundWork();
    expect(engine.stats().diskBytes! / liveBytes, `after ${i} deletes`).toBeLessThan(1.5);
  }
  await engine.close();
});

test.each<Settings>([
  ONE_LEVEL,
  { ...ONE_LEVEL, levelBaseBytes: 128 * KIB },
  { ...ONE_LEVEL, compaction: "lazy-leveled" },
  { ...ONE_LEVEL, tableBytes: 4 * KIB, largeValueBytes: 64 },
])("writes to a few narrow ranges are all kept (seed 3): %o", async (settings) => {
  const random = createXorshift(3);
  const { fileSystem, engine } = await openQueue(settings);
  const model = await readContents(engine);
  for (let round = 0; round < 25; round++) {
    const snapshot = engine.snapshot();
    const oldKey = makeKey(random(RECORDS));
    const oldValue = model.get(text(oldKey)!);
    const centres = Array.from({ length: 1 + random(6) }, () => random(RECORDS + 500));
    for (let write = 0; write < 600; write++) {
      const near = text(makeKey(centres[random(centres.length)]! + random(100)))!;
      const key = random(3) === 0 ? `${near}-${random(9)}` : near;
      const value = random(3) === 0 ? undefined : `${round}`.padEnd(200, "-");
      if (value === undefined) model.delete(key);
      else model.set(key, value);
      await (value ? engine.put(bytes(key), bytes(value)) : engine.delete(bytes(key)));
    }
    expect(text(await engine.get(oldKey, snapshot))).toBe(oldValue);
    snapshot.close();
  }
  await drainBackgroundWork();
  const expected = [...model].sort(([left], [right]) => (left < right ? -1 : 1));
  expect([...(await readContents(engine))]).toEqual(expected);
  expect((await engine.verify()).problems).toEqual([]);
  await engine.close();
  expectFilesMatchManifest(fileSystem, "after the compactions");
});

test.each([
  ["follows the head causes no flush", 100, false],
  ["starts at the first key ever causes one", RECORDS, true],
])("a consumer that %s", async (_, behind, isFlushed) => {
  const settings = { ...ONE_LEVEL, memtableBytes: 1024 * KIB };
  const { engine, events } = await openQueue(settings, 8192 * KIB);
  for (let head = 1; head <= (2 * DELETES_SKIPPED_MAX) / 100; head++) {
    await engine.delete(makeKey(head - 1));
    expect(await peek(engine, Math.max(0, head - behind))).toBe(text(makeKey(head)));
  }
  expect(events.includes("flush")).toBe(isFlushed);
  await engine.close();
});
