// Snapshots and cursors read their own state in whatever order they are closed, and disk and memory
// level off although some reader is always open. The loops never yield to the event loop by
// themselves, so an engine must also make its writers wait for its background work.

import fs from "node:fs";
import path from "node:path";
import { describe, expect, test } from "vitest";
import type { EngineModule } from "../../../engines/engine.ts";
import { completeOptions } from "../../../engines/options.ts";
import { sum } from "../../../engines/sum.ts";
import { FaultyFileSystem } from "../support/faulty-filesystem.ts";
import {
  createXorshift,
  getSmallFileSettings,
  inTempDir,
  measureFolderBytes,
  OWN_ENGINES,
  readContents,
} from "../support/stores.ts";
import { ModelStore, type Reader, SnapshotReader } from "./reader-model.ts";

const SEEDS = process.env.RINGBENCH_NIGHTLY === "1" ? 10 : 1;
const LIVE_KEYS = 200;
const STEPS = 9000;
const READERS_MAX = 6;
const READER_STEPS_MAX = 300;

type Random = (below: number) => number;

async function openStore(module: EngineModule, dir: string, label: string): Promise<ModelStore> {
  const options = completeOptions({
    dir,
    fileSystem: new FaultyFileSystem(),
    cacheBytes: 128 * 1024,
    background: "inline",
    settings: getSmallFileSettings(module),
  });
  return new ModelStore(await module.open(options), label);
}

/**
 * Each step adds a key to a queue, removes the oldest, and overwrites another. Half of the values
 * are large enough for the value files of `lsm`.
 */
async function writeStep(store: ModelStore, step: number, random: Random): Promise<void> {
  const writes = [
    [step + LIVE_KEYS, 100 + random(400)],
    [step, -1],
    [step + 1 + random(LIVE_KEYS), 100 + random(400)],
  ] as const;
  if (random(2) === 0) await store.write(writes);
  else for (const write of writes) await store.write([write]);
}

/** Opens, reads or closes a random reader. At least one stays open, but none for long. */
async function stepReaders(
  store: ModelStore,
  readers: Map<Reader, number>,
  step: number,
  random: Random,
): Promise<void> {
  const chosen = [...readers.keys()][random(readers.size)];
  const reverse = random(2) === 0;
  if (chosen === undefined || readers.size <= random(READERS_MAX) + 1) {
    if (chosen instanceof SnapshotReader && random(2) === 0) {
      readers.set(chosen.openCursor(reverse), readers.get(chosen)!);
    } else readers.set(random(2) === 0 ? store.openSnapshot() : store.openCursor(reverse), step);
    return;
  }
  const overdue = readers.keys().find((reader) => step - readers.get(reader)! > READER_STEPS_MAX);
  const reader = overdue ?? chosen;
  if (overdue === undefined && random(3) > 0) return reader.check();
  readers.delete(reader);
  await (random(4) === 0 ? reader.finish() : reader.close());
}

/** Returns the peak use of disk and memory in each third of the run. */
async function runOverlapping(store: ModelStore, dir: string, seed: number, hasBackup: boolean) {
  const random = createXorshift(seed);
  for (let key = 0; key < LIVE_KEYS; key++) await store.write([[key, 300]]);
  // These two stay open to the end. The cursor is read now and then, across rebuilds of an index.
  const backup = hasBackup ? [store.openSnapshot(), store.openCursor(false)] : [];
  const readers = new Map<Reader, number>();
  const peaks = { disk: [0, 0, 0], memory: [0, 0, 0] };
  for (let step = 0; step < STEPS; step++) {
    if (step % 10 === 0) await stepReaders(store, readers, step, random);
    if (step % 4000 === 0) for (const reader of backup) await reader.check();
    await writeStep(store, step, random);
    if (step % 50 > 0) continue;
    const third = Math.floor((3 * step) / STEPS);
    const memoryBytes = sum(Object.values(store.engine.stats().memoryBytes!), (bytes) => bytes);
    peaks.disk[third] = Math.max(peaks.disk[third]!, measureFolderBytes(dir));
    peaks.memory[third] = Math.max(peaks.memory[third]!, memoryBytes);
  }
  for (const reader of [...backup, ...readers.keys(), store.openCursor(true)]) {
    await reader.finish();
  }
  return peaks;
}

function listOrders(items: readonly number[]): number[][] {
  if (items.length === 0) return [[]];
  return items.flatMap((first) =>
    listOrders(items.filter((item) => item !== first)).map((rest) => [first, ...rest]),
  );
}

describe.each(OWN_ENGINES)("$name", (module) => {
  const runs = Array.from({ length: 2 * SEEDS }, (_, i) => ({
    seed: i + 1,
    // `lsm` keeps every delete that is newer than its oldest reader, so a backup makes it grow.
    hasBackup: i % 2 === 1 && module.name !== "lsm",
  }));

  test.each(runs)("disk and memory level off while readers overlap: %o", ({ seed, hasBackup }) =>
    inTempDir(async (dir) => {
      const store = await openStore(module, dir, `seed ${seed}`);
      const peaks = await runOverlapping(store, dir, seed, hasBackup);
      await store.engine.close();
      // The run writes 9 MB to keep 90 KB, and anything that leaks would triple.
      const label = `seed ${seed}, peaks ${JSON.stringify(peaks)}`;
      expect.soft(peaks.disk[2], label).toBeLessThan(Math.min(1.5 * peaks.disk[0]!, 2e6));
      expect.soft(peaks.memory[2], label).toBeLessThan(1.5 * peaks.memory[0]!);
    }),
  );

  test("two snapshots and their cursors can be closed in every order", () =>
    inTempDir(async (dir) => {
      const random = createXorshift(1);
      const store = await openStore(module, dir, "seed 1");
      let step = 0;
      const advance = async (count: number) => {
        for (const end = step + count; step < end; step++) await writeStep(store, step, random);
      };
      for (const order of listOrders([0, 1, 2, 3])) {
        const readers: Reader[] = [];
        for (const reverse of [false, true]) {
          await advance(40);
          const snapshot = store.openSnapshot();
          readers.push(snapshot, snapshot.openCursor(reverse));
        }
        for (const [closedCount, at] of order.entries()) {
          for (const open of order.slice(closedCount)) await readers[open]!.check();
          await readers[at]!.finish();
          await advance(5);
          if (closedCount % 2 === 0) await store.engine.compact();
        }
      }
      await store.engine.close();
    }));

  test("a checkpoint and a verification survive the reclaiming of what they read", () =>
    inTempDir(async (root) => {
      const store = await openStore(module, path.join(root, "store"), "no seed");
      const keys = Array.from({ length: 3000 }, (_, key) => key);
      await store.write(keys.map((key) => [key, key < 2000 ? 20 : 200]));
      await store.write(keys.slice(0, 1400).map((key) => [key, -1]));
      const expected = await readContents(store.engine);
      const copying = store.engine.checkpoint(path.join(root, "copy"));
      const verifying = store.engine.verify();
      // Keys that pass through make the engine replace its files and rebuild its index.
      for (let key = 3000; key < 6000; key++) {
        await store.write([[key, 20]]);
        await store.write([[key, -1]]);
      }
      await store.write(keys.map((key) => [key, -1]));
      await copying;
      expect((await verifying).problems).toEqual([]);
      await store.engine.close();
      const copy = await openStore(module, path.join(root, "copy"), "no seed");
      expect(await readContents(copy.engine)).toEqual(expected);
      await copy.engine.close();
    }));

  test("a snapshot that is closed after its engine leaves the folder alone", () =>
    inTempDir(async (dir) => {
      const store = await openStore(module, dir, "no seed");
      await store.write([[1, 100]]);
      const snapshot = store.openSnapshot();
      await store.write([[1, 100]]);
      await store.engine.compact();
      await store.engine.close();
      const names = fs.readdirSync(dir);
      snapshot.close();
      expect(fs.readdirSync(dir)).toEqual(names);
    }));
});
