// Goal: a store stays within the disk space that `spacePercentMax` allows, however fast keys are
// overwritten, and writers never stall for long. Method: an in-memory disk, and background work
// that runs only after bursts of writes, so that it would fall far behind without back-pressure.

import { expect, it } from "vitest";
import type { Engine } from "../../../../engines/engine.ts";
import { readManifest } from "../../../../engines/storage/manifest.ts";
import { MemoryFileSystem } from "../../support/memory-filesystem.ts";
import { createXorshift } from "../../support/stores.ts";
import { STORE_DIR } from "../../support/tiny-store.ts";
import { drainBackgroundWork, openTinyLsm } from "../tiny-levels.ts";

const KIB = 1024;
const VALUE = Buffer.alloc(1000, "v");
/** The records fill 110 memtables. */
const RECORDS = 7000;
const DATA_BYTES = RECORDS * (4 + VALUE.length);
/** Writes per step of background work. One step merges 64 KiB. */
const BURST = 32;
const SEED = 1;
const SETTINGS = {
  blockBytes: 4 * KIB,
  tableBytes: 64 * KIB,
  levelBaseBytes: 1024 * KIB,
  level0Trigger: 4,
};

function encodeKey(number: number): Buffer {
  const key = Buffer.alloc(4);
  key.writeUInt32BE(number);
  return key;
}

function countBytesOnDisk(disk: MemoryFileSystem): number {
  return disk.listSync(STORE_DIR).reduce((sum, name) => {
    const file = disk.openSync(`${STORE_DIR}/${name}`, "read");
    const bytes = file.sizeSync();
    file.closeSync();
    return sum + bytes;
  }, 0);
}

interface WriteStats {
  /** The peak number of bytes on disk per byte of data. */
  readonly peak: number;
  /** The largest number of compaction steps that a burst waited for. */
  readonly longestWait: number;
}

async function write(engine: Engine, disk: MemoryFileSystem, keys: number[]): Promise<WriteStats> {
  let peak = 0;
  let longestWait = 0;
  for (let at = 0; at < keys.length; at += BURST) {
    const burst = keys.slice(at, at + BURST).map((key) => engine.put(encodeKey(key), VALUE));
    let isDone = false;
    const all = Promise.all(burst).then(() => {
      isDone = true;
    });
    let steps = 0;
    for (; !isDone; steps++) await undefined;
    await all;
    longestWait = Math.max(longestWait, steps);
    if (at % (4 * BURST) === 0) peak = Math.max(peak, countBytesOnDisk(disk) / DATA_BYTES);
  }
  return { peak, longestWait };
}

it("overwrites stay within the space limit, and stall only briefly", async () => {
  const disk = new MemoryFileSystem();
  const engine = await openTinyLsm(disk, { settings: SETTINGS });
  const allKeys = Array.from({ length: RECORDS }, (_, i) => (i * 4327) % RECORDS);
  await write(engine, disk, allKeys);
  await drainBackgroundWork();
  const random = createXorshift(SEED);
  const { peak, longestWait } = await write(
    engine,
    disk,
    Array.from({ length: RECORDS }, () => random(RECORDS)),
  );
  await engine.close();
  expect(peak, `seed ${SEED}`).toBeLessThan(1.3);
  // Compacting the entire store would take 110 steps.
  expect(longestWait, `seed ${SEED}`).toBeLessThan(100);
});

it("the parts of a compaction do not keep each other's replaced tables on disk", async () => {
  const disk = new MemoryFileSystem();
  const engine = await openTinyLsm(disk, { settings: SETTINGS });
  const everListed = new Set<string>();
  const lingering = new Set<string>();
  for (let i = 0; i < 2000; i++) {
    await engine.put(encodeKey((i * 4327) % RECORDS), VALUE);
    const listed = new Set(readManifest(disk, STORE_DIR)!.map(({ name }) => name));
    for (const name of disk.listSync(STORE_DIR).filter((each) => each.endsWith(".sst"))) {
      if (listed.has(name)) everListed.add(name);
      else if (everListed.has(name)) lingering.add(name);
    }
  }
  await engine.close();
  expect(everListed.size).toBeGreaterThan(50);
  expect([...lingering]).toEqual([]);
});
