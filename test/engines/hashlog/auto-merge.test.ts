// Checks that automatic merges never resurrect a deleted key or an old value, and never lose a
// value, wherever the process is killed (bitcask issue 82, badger issue 2310). A seeded run of
// overwrites and deletes over many small segments is killed at operations throughout the run. The
// recovered state must be the acknowledged one, with or without the write in flight. The store then
// takes more writes, merges again, and is reopened without its hint files.

import fs from "node:fs";
import path from "node:path";
import { describe, expect, it } from "vitest";
import { WriteBatch } from "../../../engines/batch.ts";
import type { Durability, Engine } from "../../../engines/engine.ts";
import { hashlogModule } from "../../../engines/hashlog/hashlog.ts";
import { MemoryDisk } from "../../../engines/storage/memory-disk/memory-disk.ts";
import { FaultyFileSystem } from "../support/faulty-filesystem.ts";
import {
  bytes,
  createXorshift,
  getSampleStride,
  getSmallFileSettings,
  inTempDir,
  open,
  readContents,
  text,
} from "../support/stores.ts";
import { STORE_DIR } from "../support/tiny-store.ts";

const settings = getSmallFileSettings(hashlogModule);
const KEYS = 40;

type Model = Map<string, string>;

interface Progress {
  acknowledged: Model;
  /** The model including the write that is in flight. */
  next: Model;
}

/** Makes one random write, and updates `progress` before it and after it is acknowledged. */
async function write(
  engine: Engine,
  random: (below: number) => number,
  step: number,
  progress: Progress,
): Promise<void> {
  const next = new Map(progress.acknowledged);
  const key = `key${random(KEYS)}`;
  const value = `${step}:${"x".repeat(800 + random(1200))}`;
  const action = random(10);
  progress.next = next;
  if (action < 3) {
    next.delete(key);
    await engine.delete(bytes(key));
  } else if (action === 3) {
    const other = `key${random(KEYS)}`;
    next.set(key, value).delete(other);
    await engine.batch(new WriteBatch().put(bytes(key), bytes(value)).delete(bytes(other)));
  } else {
    next.set(key, value);
    await engine.put(bytes(key), bytes(value));
  }
  progress.acknowledged = next;
}

/** Lists each key with the step and length of its value, which is enough to identify a state. */
function formatState(model: Model): string {
  const parts = [...model].map(([key, value]) => `${key}=${parseInt(value, 10)}/${value.length}`);
  return parts.sort().join(" ");
}

describe("automatic merge", () => {
  it.each<Durability>(["os", "group"])(
    "resurrects nothing after a kill, at durability %s",
    async (durability) => {
      const operations = await runWithKill(durability, Number.POSITIVE_INFINITY);
      expect(operations).toBeGreaterThan(200);
      const step = getSampleStride(Math.ceil(operations / 20));
      for (let at = 5; at <= operations; at += step) await runWithKill(durability, at);
    },
  );

  it("keeps the state across many clean and unclean restarts, with and without hints", async () => {
    await inTempDir(async (dir) => {
      const random = createXorshift(21);
      const empty: Model = new Map();
      const progress: Progress = { acknowledged: empty, next: empty };
      let merges = 0;
      for (let round = 0; round < 30; round++) {
        const fileSystem = new FaultyFileSystem();
        const engine = await open(hashlogModule, dir, { settings, fileSystem });
        const label = `round ${round}`;
        expect(formatState(await readContents(engine)), label).toBe(
          formatState(progress.acknowledged),
        );
        for (let i = 0; i < 150; i++) await write(engine, random, round * 1000 + i, progress);
        merges += Number(engine.stats().bytesRead!.merge! > 0);
        if (round % 7 === 3) await engine.compact();
        if (round % 3 === 0) fileSystem.simulateExit();
        else await engine.close();
        if (round % 4 === 1) removeHints(dir);
      }
      expect(merges).toBeGreaterThan(10);
    });
  });

  it("loses nothing when a group of writes fails during a merge", async () => {
    for (let failAt = 30; failAt <= 330; failAt += getSampleStride(10)) {
      await inTempDir(async (dir) => {
        // The failing write stores half of its bytes first.
        const fault = { failAt, code: "ENOSPC", partial: 0.5, only: "write" };
        const fileSystem = new FaultyFileSystem(fault);
        const options = { settings, fileSystem, writeGrouping: "tick" } as const;
        const engine = await open(hashlogModule, dir, options);
        const random = createXorshift(failAt);
        const model: Model = new Map();
        const label = `write ${failAt} failed, seed ${failAt}`;
        for (let step = 0; step < 500; step += 5) {
          const keys = Array.from({ length: 5 }, () => `key${random(KEYS)}`);
          const value = `${step}:${"x".repeat(800 + random(1200))}`;
          const group = keys.map(async (key) => engine.put(bytes(key), bytes(value)));
          for (const [i, result] of (await Promise.allSettled(group)).entries()) {
            if (result.status === "fulfilled") model.set(keys[i]!, value);
          }
        }
        expect(formatState(await readContents(engine)), label).toBe(formatState(model));
        await engine.close();
        const reopened = await open(hashlogModule, dir, { settings });
        expect(formatState(await readContents(reopened)), label).toBe(formatState(model));
        await reopened.close();
      });
    }
  });

  it.each<Durability>(["memory", "os"])(
    "after a power loss at %s, recovers a prefix with all flushed writes, or reports corruption",
    async (durability) => {
      const fullRun = await runWithPowerLoss(durability, Number.POSITIVE_INFINITY);
      expect(fullRun.operations).toBeGreaterThan(100);
      const step = getSampleStride(Math.ceil(fullRun.operations / 20));
      let opened = 0;
      let refused = 0;
      for (let at = 3; at <= fullRun.operations; at += step) {
        if ((await runWithPowerLoss(durability, at)).isOpened) opened++;
        else refused++;
      }
      // Neither level guarantees recovery after a power loss, but it usually succeeds.
      expect(opened).toBeGreaterThan(2 * refused);
    },
  );

  it("keeps snapshots unchanged, and reclaims the space when they are closed", async () => {
    await inTempDir(async (dir) => {
      const engine = await open(hashlogModule, dir, { settings });
      const random = createXorshift(4);
      const empty: Model = new Map();
      const progress: Progress = { acknowledged: empty, next: empty };
      for (let i = 0; i < 300; i++) await write(engine, random, i, progress);
      const state = new Map(progress.acknowledged);
      const snapshot = engine.snapshot();
      for (let i = 300; i < 1500; i++) await write(engine, random, i, progress);
      for (let i = 0; i < KEYS; i++) {
        const found = text(await engine.get(bytes(`key${i}`), snapshot));
        expect(found).toBe(state.get(`key${i}`));
      }
      const pinned = engine.stats().diskBytes!;
      snapshot.close();
      expect(engine.stats().diskBytes!).toBeLessThan(pinned);
      expect(formatState(await readContents(engine))).toBe(formatState(progress.acknowledged));
      await engine.close();
    });
  });
});

/** Kills the run at operation `crashAt`, checks the recovery, and returns the operation count. */
async function runWithKill(durability: Durability, crashAt: number): Promise<number> {
  return await inTempDir(async (dir) => {
    const fileSystem = new FaultyFileSystem({ crashAt, partial: (crashAt % 4) * 0.3 });
    const empty: Model = new Map();
    const progress: Progress = { acknowledged: empty, next: empty };
    const random = createXorshift(9);
    try {
      const engine = await open(hashlogModule, dir, { durability, settings, fileSystem });
      for (let step = 0; step < 500; step++) await write(engine, random, step, progress);
      if (!Number.isFinite(crashAt)) {
        expect(engine.stats().bytesRead!.merge!, "bytes read by merges").toBeGreaterThan(100_000);
      }
      await engine.close();
    } catch (error) {
      if (!fileSystem.crashed) throw error;
    }
    fileSystem.simulateExit();
    const label = `${durability}, killed at operation ${crashAt}, seed 9`;
    let engine = await open(hashlogModule, dir, { durability, settings });
    const found = await readContents(engine);
    const allowed = [formatState(progress.acknowledged), formatState(progress.next)];
    expect(allowed.includes(formatState(found)), label).toBe(true);
    const after: Progress = { acknowledged: found, next: found };
    for (let step = 500; step < 620; step++) await write(engine, random, step, after);
    expect(formatState(await readContents(engine)), `${label}, after more writes`).toBe(
      formatState(after.acknowledged),
    );
    await engine.close();
    removeHints(dir);
    engine = await open(hashlogModule, dir, { durability, settings });
    expect(formatState(await readContents(engine)), `${label}, without hints`).toBe(
      formatState(after.acknowledged),
    );
    await engine.close();
    return fileSystem.operations;
  });
}

async function runWithPowerLoss(
  durability: Durability,
  crashAt: number,
): Promise<{ operations: number; isOpened: boolean }> {
  const disk = new MemoryDisk();
  disk.crashAt(crashAt);
  const fileSystem = disk.mount();
  const empty: Model = new Map();
  const progress: Progress = { acknowledged: empty, next: empty };
  const states = [formatState(empty)];
  let flushed = 0;
  const random = createXorshift(31);
  try {
    const engine = await open(hashlogModule, STORE_DIR, { durability, settings, fileSystem });
    for (let step = 0; step < 1200; step++) {
      const before = progress.next;
      const writing = write(engine, random, step, progress);
      if (progress.next !== before) states.push(formatState(progress.next));
      await writing;
      if (step % 60 !== 59) continue;
      await engine.flush();
      flushed = states.length - 1;
    }
    await engine.close();
  } catch (error) {
    if (!disk.hasCrashed) throw error;
  }
  const { operations } = disk;
  disk.losePower();
  const remounted = disk.mount();
  const label = `${durability}, power lost at operation ${crashAt}, seed 31`;
  let engine: Engine;
  try {
    engine = await open(hashlogModule, STORE_DIR, { durability, settings, fileSystem: remounted });
  } catch (error) {
    expect(error, label).toMatchObject({ code: "ENGINE_CORRUPTION" });
    return { operations, isOpened: false };
  }
  const found = states.lastIndexOf(formatState(await readContents(engine)));
  expect(found, `${label}: the state must be a prefix of the writes`).toBeGreaterThanOrEqual(0);
  expect(found, `${label}: the state must include all flushed writes`).toBeGreaterThanOrEqual(
    flushed,
  );
  await engine.close();
  return { operations, isOpened: true };
}

function removeHints(dir: string): void {
  for (const name of fs.readdirSync(dir)) {
    if (name.endsWith(".hint")) fs.rmSync(path.join(dir, name));
  }
}
