// Goal: threads that share an lsm store read the same table images (tables that were unpacked, that
// is, decompressed into memory), stay within the cache limit, and drop an image when the owning
// thread does. Method: each thread counts its images.

import { once } from "node:events";
import { Worker } from "node:worker_threads";
import { expect, test } from "vitest";
import type { Engine, EngineHandle } from "../../../engines/engine.ts";
import { openEngine } from "../../../engines/registry.ts";
import { yieldToEventLoop } from "../../../engines/storage/machine.ts";
import { Random } from "../../../workloads/random.ts";
import { pause } from "../../support/pause.ts";
import { inTempDir } from "../support/stores.ts";
import type { FollowerData } from "./follower.ts";
import type { CountedData } from "./image-counter.ts";
import { createOrderedKey, valueAt } from "./value-at.ts";

const READER = new URL("./image-thread.ts", import.meta.url);
const FOLLOWER = new URL("./counted-follower.ts", import.meta.url);
const MEMTABLE_BYTES = 2 ** 18;
const KEYS = 8000;
const createKey = (i: number) => Buffer.from(`key${i}`);

/** Opens a store whose cache can hold `cacheBytes` of blocks or images. */
function openStore(dir: string, cacheBytes: number, blockBytes = 256): Promise<Engine> {
  const sizes = { memtableBytes: MEMTABLE_BYTES, tableBytes: 2 ** 16, levelBaseBytes: 2 ** 20 };
  const settings = { ...sizes, blockBytes };
  return openEngine("lsm", { dir, settings, cacheBytes: cacheBytes + 2 * MEMTABLE_BYTES });
}

async function fill(engine: Engine, from: number, to: number): Promise<void> {
  for (let i = from; i < to; i++) await engine.put(createOrderedKey(i), Buffer.from(valueAt(i, 0)));
}

/**
 * Lets background work and messages run until the condition holds. It does not spin, because the
 * other threads need the processor. The test's timeout bounds the wait.
 */
async function waitUntil(condition: () => boolean): Promise<void> {
  while (!condition()) await pause();
}

async function start(
  file: URL,
  data: CountedData & { readonly handle: EngineHandle },
): Promise<Worker> {
  const worker = new Worker(file, { workerData: data, trackUnmanagedFds: false });
  expect(await once(worker, "message")).toEqual(["open"]);
  return worker;
}

test("tables that one thread reads are unpacked for all threads, and dropped by all", async () => {
  await inTempDir(async (dir) => {
    const cacheBytes = 2 ** 21;
    const engine = await openStore(dir, cacheBytes);
    await fill(engine, 0, KEYS);
    await engine.compact();
    const images = new Int32Array(new SharedArrayBuffer(8));
    const handle = engine.share!();
    const [reader, idle] = await Promise.all(
      [0, 1].map((threadIndex) => start(READER, { images, threadIndex, handle })),
    );
    const readAll = async (keys: number): Promise<void> => {
      reader!.postMessage(keys);
      expect(await once(reader!, "message")).toEqual([0]);
    };
    const tables = engine.stats().levels!.reduce((sum, { files }) => sum + files, 0);
    expect(tables).toBeGreaterThan(1);
    await readAll(KEYS);
    await waitUntil(() => images[0] === tables && images[1] === tables);
    await readAll(KEYS);
    const { cacheMisses } = engine.stats();
    for (let i = 0; i < KEYS; i++) await engine.get(createOrderedKey(i));
    expect(engine.stats().cacheMisses, "the owner must not read from files").toBe(cacheMisses);
    expect(engine.stats().memoryBytes!.cache).toBeGreaterThan(KEYS * 60);
    expect(engine.stats().memoryBytes!.cache).toBeLessThanOrEqual(cacheBytes);

    // The first tables are not compacted away, because no later key falls in their range.
    await fill(engine, KEYS, 5 * KEYS);
    await waitUntil(() => images[0] === 0 && images[1] === 0);
    await readAll(5 * KEYS);
    expect(engine.stats().memoryBytes!.cache).toBeLessThanOrEqual(cacheBytes);
    for (const worker of [reader!, idle!]) {
      worker.postMessage(0);
      await once(worker, "exit");
    }
    await engine.close();
  });
});

test("reads are correct during compactions while images change and threads restart", async () => {
  await inTempDir(async (dir) => {
    const engine = await openStore(dir, 2 ** 24);
    // Two entries per key: the version of the last write that started, and that completed.
    const versions = new Int32Array(new SharedArrayBuffer(8 * KEYS));
    const stop = new Int32Array(new SharedArrayBuffer(4));
    const images = new Int32Array(new SharedArrayBuffer(8));
    const handle = engine.share!();
    const follow = (threadIndex: number, seed: number) => {
      const shared = { engine: "lsm", handle, keys: KEYS, seed, versions, stop };
      const data: FollowerData & CountedData = { ...shared, images, threadIndex };
      return start(FOLLOWER, data);
    };
    const random = new Random(1);
    const longLived = await follow(0, 100);
    for (let round = 0; round < 8; round++) {
      const shortLived = await follow(1, round);
      for (let step = 0; step < 10_000; step++) {
        const key = random.nextBelow(KEYS);
        const version = versions[2 * key]! + 1;
        Atomics.store(versions, 2 * key, version);
        const value = Buffer.from(valueAt(key, version));
        await (version % 2 === 1
          ? engine.delete(createKey(key))
          : engine.put(createKey(key), value));
        Atomics.store(versions, 2 * key + 1, version);
        if (step % 500 === 0) await yieldToEventLoop();
      }
      await engine.compact();
      // The store fits in the cache, so reads eventually cause tables to be unpacked.
      await waitUntil(() => images[0]! > 0 && images[1]! > 0);
      await shortLived.terminate();
      images[1] = 0;
    }
    Atomics.store(stop, 0, 1);
    const [{ wrong, reads }] = await once(longLived, "message");
    expect(wrong).toEqual([]);
    expect(reads).toBeGreaterThan(0);
    for (let key = 0; key < KEYS; key++) {
      const value = await engine.get(createKey(key));
      const version = versions[2 * key]!;
      const expected = version === 0 || version % 2 === 1 ? undefined : valueAt(key, version);
      const found = value && Buffer.from(value).toString();
      if (found !== expected) expect.fail(`${key} is ${found}, expected ${expected}`);
    }
    await engine.close();
  });
});

test("a thread that is terminated while reading releases its part of the cache", async () => {
  await inTempDir(async (dir) => {
    const cacheBytes = 2 ** 20;
    const engine = await openStore(dir, cacheBytes, 4096);
    await fill(engine, 0, 5 * KEYS);
    const handle = engine.share!();
    // Two entries per key: the version of the last write that started, and that completed.
    const versions = new Int32Array(new SharedArrayBuffer(8 * KEYS));
    const stop = new Int32Array(new SharedArrayBuffer(4));
    const images = new Int32Array(new SharedArrayBuffer(4));
    const cachedBytes = () => engine.stats().memoryBytes!.cache!;
    for (let round = 0; round < 4; round++) {
      const shared = { engine: "lsm", handle, keys: KEYS, seed: round, versions, stop };
      const worker = await start(FOLLOWER, { ...shared, images, threadIndex: 0 });
      expect(cachedBytes(), "the shared block cache is allocated").toBeGreaterThan(cacheBytes / 2);
      expect(cachedBytes()).toBeLessThanOrEqual(cacheBytes);
      await worker.terminate();
      await waitUntil(() => cachedBytes() < cacheBytes / 2);
    }
    await engine.close();
  });
});
