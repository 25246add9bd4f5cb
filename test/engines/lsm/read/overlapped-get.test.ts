// Checks the gets of lsm that do not wait for the device, on a file system that says which reads
// would wait.

import { expect, test } from "vitest";
import type { Engine } from "../../../../engines/engine.ts";
import { canOverlapGets } from "../../../../engines/overlapped-get.ts";
import type { FileSystem } from "../../../../engines/storage/filesystem.ts";
import { ColdFileSystem } from "../../support/cold-filesystem.ts";
import { MemoryFileSystem } from "../../support/memory-filesystem.ts";
import { bytes, createXorshift, text } from "../../support/stores.ts";
import {
  drainBackgroundWork,
  expectFilesMatchManifest,
  listTableFiles,
  openTinyLsm,
  type Settings,
} from "../tiny-levels.ts";

const KEYS = 400;
const LAYOUTS: Settings[] = [{}, { largeValueBytes: 64 }, { tiered: true, filterBitsPerKey: 0 }];

const makeKey = (i: number) => bytes(`key${String(i).padStart(4, "0")}`);
const makeValue = (i: number, round = 0) => `${round}:${i}`.padEnd(300, ".");

async function openFilled(fileSystem: FileSystem, settings: Settings = {}): Promise<Engine> {
  // The cache has space for the indexes, and for few blocks.
  const engine = await openTinyLsm(fileSystem, { settings, cacheBytes: 2 * 64 * 1024 + 60_000 });
  for (let i = 0; i < KEYS; i++) await engine.put(makeKey(i), bytes(makeValue(i)));
  await engine.compact();
  return engine;
}

test.each(LAYOUTS)("all reads begin before the first one waits: %o", async (settings) => {
  const fileSystem = new ColdFileSystem();
  const engine = await openFilled(fileSystem, settings);
  const numbers = [0, 100, 200, 300];
  const key = makeKey(0);
  const pending = numbers.map((i) => {
    key.set(makeKey(i));
    return engine.getOverlapped!(key);
  });
  key.fill(0);
  expect(pending.map((it) => it instanceof Promise)).toEqual([true, true, true, true]);
  expect(fileSystem.deferredReads).toBe(4);
  expect((await Promise.all(pending)).map(text)).toEqual(numbers.map((i) => makeValue(i)));
  expect(fileSystem.deferredReads).toBe(settings.largeValueBytes === undefined ? 4 : 8);
  await engine.close();
});

test("get always returns a value, and so does getOverlapped if nothing would wait", async () => {
  const fileSystem = new ColdFileSystem();
  const engine = await openFilled(fileSystem);
  expect(engine.get(makeKey(1))).toEqual(bytes(makeValue(1)));
  await engine.put(makeKey(300), bytes("in the memtable"));
  expect(engine.getOverlapped!(makeKey(300))).toEqual(bytes("in the memtable"));
  expect(engine.getOverlapped!(bytes("absent"))).toBeUndefined();
  fileSystem.isCached = () => true;
  expect(engine.getOverlapped!(makeKey(200))).toEqual(bytes(makeValue(200)));
  await engine.close();
});

test("a single caller mostly waits, and callers that join it overlap again", async () => {
  const fileSystem = new ColdFileSystem();
  // Such a block does not fit into the cache.
  const blockBytes = 100_000;
  const tableBytes = 200_000;
  const settings = { blockBytes, tableBytes, levelBaseBytes: tableBytes, memtableBytes: 90_000 };
  const engine = await openFilled(fileSystem, settings);
  const countDeferred = async (callers: number) => {
    const before = fileSystem.deferredReads;
    const read = async () => {
      for (let i = 0; i < 3000 / callers; i++) await engine.getOverlapped!(makeKey(0));
    };
    await Promise.all(Array.from({ length: callers }, read));
    return fileSystem.deferredReads - before;
  };
  expect(await countDeferred(1)).toBeLessThan(150);
  expect(await countDeferred(2)).toBeGreaterThan(2700);
  await engine.close();
});

test("a simulated disk defers nothing", async () => {
  const engine = await openFilled(new MemoryFileSystem(), { largeValueBytes: 64 });
  expect(engine.getOverlapped!(makeKey(1))).toEqual(bytes(makeValue(1)));
  await engine.close();
});

test.each(LAYOUTS)("a pending get outlives a compaction of its files: %o", async (settings) => {
  const fileSystem = new ColdFileSystem();
  const engine = await openFilled(fileSystem, settings);
  const before = listTableFiles(fileSystem);
  const pending = engine.getOverlapped!(makeKey(7));
  // Inline work needs only microtasks, so all of this happens before the get continues.
  for (let i = 0; i < KEYS; i++) await engine.delete(makeKey(i));
  await engine.compact();
  expect(listTableFiles(fileSystem)).toEqual(before);
  expect(text(await pending)).toBe(makeValue(7));
  expectFilesMatchManifest(fileSystem, "after the get");
  await engine.close();
});

test("close waits for a pending get", async () => {
  const engine = await openFilled(new ColdFileSystem(), { largeValueBytes: 64 });
  const pending = engine.getOverlapped!(makeKey(7));
  const closed = engine.close();
  expect(() => engine.getOverlapped!(makeKey(7))).toThrow(/is closed/);
  expect(text(await pending)).toBe(makeValue(7));
  await closed;
});

test("damage rejects a pending get, and releases its files", async () => {
  const fileSystem = new ColdFileSystem();
  const engine = await openFilled(fileSystem);
  const pending = engine.getOverlapped!(makeKey(0));
  for (let i = 0; i < KEYS; i++) await engine.delete(makeKey(i));
  await engine.compact();
  for (const path of listTableFiles(fileSystem)) {
    fileSystem.openSync(path, "write").writeSync(bytes("damage"), 0, 6, 10);
  }
  await expect(pending).rejects.toMatchObject({ code: "ENGINE_CORRUPTION" });
  expectFilesMatchManifest(fileSystem, "after the failed get");
  await engine.close();
});

test.each(LAYOUTS)("the statistics equal those of get: %o", async (settings) => {
  const measure = async (method: "get" | "getOverlapped") => {
    const engine = await openFilled(new ColdFileSystem(), settings);
    for (let i = 0; i < 2 * KEYS; i++) {
      await engine[method]!(i % 3 === 0 ? bytes(`key0${i}?`) : makeKey((i * 7) % KEYS));
    }
    const { cacheHits, cacheMisses, filterChecks, userBytesRead, bytesRead } = engine.stats();
    await engine.close();
    return { cacheHits, cacheMisses, filterChecks, userBytesRead, bytesRead };
  };
  expect(await measure("getOverlapped")).toEqual(await measure("get"));
});

test.each(LAYOUTS)("gets see the state at their call (seed 11): %o", async (settings) => {
  const random = createXorshift(11);
  const fileSystem = new ColdFileSystem();
  fileSystem.isCached = () => random(3) === 0;
  const engine = await openFilled(fileSystem, settings);
  const model: (string | undefined)[] = Array.from({ length: KEYS }, (_, i) => makeValue(i));
  for (let round = 1; round <= 30; round++) {
    const snapshot = engine.snapshot();
    const atSnapshot = [...model];
    const found: ReturnType<Engine["get"]>[] = [];
    const expected: typeof model = [];
    for (let step = 0; step < 100; step++) {
      const read = random(KEYS);
      const written = random(KEYS);
      const isOld = step % 2 === 0;
      found.push(engine.getOverlapped!(makeKey(read), isOld ? snapshot : undefined));
      expected.push((isOld ? atSnapshot : model)[read]);
      const value = random(5) === 0 ? undefined : makeValue(written, round);
      model[written] = value;
      if (value === undefined) await engine.delete(makeKey(written));
      else await engine.put(makeKey(written), bytes(value));
    }
    snapshot.close();
    await drainBackgroundWork();
    expect((await Promise.all(found)).map(text), `round ${round}`).toEqual(expected);
  }
  expect(fileSystem.deferredReads).toBeGreaterThan(500);
  await engine.close();
});

test("a wrapper that replaces only get is not bypassed", async () => {
  const engine = await openTinyLsm(new MemoryFileSystem());
  const get = () => undefined;
  const proxy = new Proxy(engine, {
    get: (target, name) => (name === "get" ? get : Reflect.get(target, name)),
  });
  const heir = Object.assign(Object.create(engine), { get });
  const literal = { get, getOverlapped: get } as unknown as Engine;
  const wrappers = [engine, literal, proxy, heir, { get } as unknown as Engine];
  expect(wrappers.map(canOverlapGets)).toEqual([true, true, false, false, false]);
  engine.get = get;
  expect(canOverlapGets(engine)).toBe(false);
  await engine.close();
});
