// Checks that memtables and caches together stay within `cacheBytes`, that the cache gets what the
// memtables do not use, and that idle worker threads are stopped.

import type { Worker } from "node:worker_threads";
import { describe, expect, it, onTestFinished, vi } from "vitest";
import type { Engine } from "../../../engines/engine.ts";
import { nodeFileSystem, yieldToEventLoop } from "../../../engines/storage/machine.ts";
import { MemoryFileSystem } from "../support/memory-filesystem.ts";
import { bytes, createXorshift, inTempDir, text } from "../support/stores.ts";
import { drainBackgroundWork, openTinyLsm } from "./tiny-levels.ts";

const KIB = 1024;
const CACHE_BYTES = 4096 * KIB;
const KEYS = 12_000;
const createKey = (i: number) => bytes(`key${String(i).padStart(6, "0")}`);
const createValue = (i: number) => `${i}:`.padEnd(1000, "v");

/** Opens a compacted store that is three times as large as its budget. */
async function openLargeStore(): Promise<Engine> {
  const tableBytes = 1024 * KIB;
  const engine = await openTinyLsm(new MemoryFileSystem(), {
    cacheBytes: CACHE_BYTES,
    settings: {
      memtableBytes: CACHE_BYTES / 4,
      blockBytes: 4 * KIB,
      tableBytes,
      levelBaseBytes: 16 * tableBytes,
    },
  });
  onTestFinished(() => engine.close());
  for (let i = 0; i < KEYS; i++) await engine.put(createKey(i), bytes(createValue(i)));
  await engine.compact();
  return engine;
}

async function expectValue(engine: Engine, i: number): Promise<void> {
  if (text(await engine.get(createKey(i))) !== createValue(i)) expect.fail(`wrong value of ${i}`);
}

describe("the memory budget of lsm", () => {
  it("goes to the cache while nothing is written", async () => {
    const engine = await openLargeStore();
    for (let i = 0; i < KEYS; i++) await expectValue(engine, i);
    expect(engine.stats().memoryBytes!.cache).toBeGreaterThan(0.9 * CACHE_BYTES);
  });

  it("holds while writes take it back", async () => {
    const engine = await openLargeStore();
    for (let i = 0; i < KEYS; i++) await expectValue(engine, i);
    const random = createXorshift(7);
    let memtablesBytesMax = 0;
    for (let step = 0; step < 6000; step++) {
      const i = random(KEYS);
      await engine.put(createKey(i), bytes(createValue(i)));
      await expectValue(engine, random(KEYS));
      if (step % 500 === 0) await drainBackgroundWork();
      const { memtables, cache } = engine.stats().memoryBytes!;
      if (memtables! + cache! > CACHE_BYTES) expect.fail(`step ${step}: ${memtables} + ${cache}`);
      memtablesBytesMax = Math.max(memtablesBytesMax, memtables!);
    }
    expect(memtablesBytesMax, "two memtables and their indexes").toBeGreaterThan(CACHE_BYTES / 2);
  });
});

describe("the worker threads of lsm", () => {
  /** Calls `use` with a store, and with a function that counts its running threads. */
  async function withWorkers(use: (engine: Engine, count: () => number) => Promise<void>) {
    const running = new Set<Worker>();
    const onWorker = (worker: Worker): void => {
      running.add(worker.once("exit", () => running.delete(worker)));
    };
    process.on("worker", onWorker);
    onTestFinished(() => void process.off("worker", onWorker));
    await inTempDir(async (dir) => {
      const engine = await openTinyLsm(nodeFileSystem, { dir, background: "worker" });
      await use(engine, () => running.size).finally(() => engine.close());
    });
    expect(running.size).toBe(0);
  }

  /** Writes a little more than one memtable, and waits for its flush. */
  async function writeAndFlush(engine: Engine, from: number): Promise<void> {
    const countFlushed = () => engine.stats().bytesWritten!.table;
    const before = countFlushed();
    for (let i = from; i < from + 70; i++) await engine.put(createKey(i), bytes(createValue(i)));
    while (countFlushed() === before) await yieldToEventLoop();
  }

  it("stop after `compact`, and start again for the next flush", async () => {
    await withWorkers(async (engine, countThreads) => {
      for (const from of [0, 70]) {
        await writeAndFlush(engine, from);
        expect(countThreads()).toBeGreaterThan(0);
        expect(engine.stats().memoryBytes!.threads).toBeGreaterThan(1024 * KIB);
        await engine.compact();
        expect(countThreads()).toBe(0);
        expect(engine.stats().memoryBytes!.threads).toBe(0);
      }
      for (let i = 0; i < 140; i++) await expectValue(engine, i);
    });
  });

  it.each([
    ["stop after the flush of a recovered log, if nothing is written", 0, 32 * KIB, false],
    ["stay after that flush for a store that takes writes", 1, 32 * KIB, true],
    ["stay after that flush for tables that may be unpacked", 0, CACHE_BYTES, true],
  ])("%s", (_, writeCount, cacheBytes, isThreadKept) =>
    inTempDir(async (dir) => {
      const open = () => openTinyLsm(nodeFileSystem, { dir, background: "worker", cacheBytes });
      const writer = await open();
      // A log that is more than half full is not resumed.
      for (let i = 0; i < 50; i++) await writer.put(createKey(i), bytes(createValue(i)));
      await writer.close();
      const engine = await open();
      try {
        for (let i = 0; i < writeCount; i++) await engine.put(createKey(i), bytes(createValue(i)));
        while (engine.stats().bytesWritten!.table === 0) await yieldToEventLoop();
        await yieldToEventLoop();
        expect(engine.stats().memoryBytes!.threads! > 0).toBe(isThreadKept);
        await writeAndFlush(engine, 50);
        for (let i = 0; i < 120; i++) await expectValue(engine, i);
      } finally {
        await engine.close();
      }
    }),
  );

  it("stop after ten seconds without a job, and the spare memtable is freed", async () => {
    vi.useFakeTimers({ toFake: ["setTimeout", "clearTimeout"] });
    onTestFinished(() => void vi.useRealTimers());
    await withWorkers(async (engine, countThreads) => {
      await writeAndFlush(engine, 0);
      const busy = engine.stats().memoryBytes!;
      vi.advanceTimersByTime(9999);
      expect(engine.stats().memoryBytes).toEqual(busy);
      vi.advanceTimersByTime(1);
      expect(engine.stats().memoryBytes!.threads).toBe(0);
      expect(engine.stats().memoryBytes!.memtables).toBeLessThan(busy.memtables! - 64 * KIB);
      // The next flush does not wait until the old thread has exited.
      await writeAndFlush(engine, 70);
      await engine.compact();
      expect(countThreads()).toBe(0);
      for (let i = 0; i < 140; i++) await expectValue(engine, i);
    });
  });
});
