// Helpers for lsm tests: a store with only a few tables per level, so that a small test fills
// several levels; a comparison of a folder with its manifest; and waiting for inline background
// work (flushes and compactions that run on the main thread).

import path from "node:path";
import { expect } from "vitest";
import type { Engine, EngineOptions } from "../../../engines/engine.ts";
import { lsmModule } from "../../../engines/lsm/lsm.ts";
import { completeOptions } from "../../../engines/options.ts";
import type { FileSystem } from "../../../engines/storage/filesystem.ts";
import { readManifest } from "../../../engines/storage/manifest.ts";
import { STORE_DIR } from "../support/tiny-store.ts";

export type Settings = EngineOptions["settings"];

/** Level 1 holds one table, and level 2 holds ten. */
export const TINY_LEVELS: Settings = {
  memtableBytes: 64 * 1024,
  blockBytes: 128,
  tableBytes: 4 * 1024,
  levelBaseBytes: 4 * 1024,
  level0Trigger: 2,
  compress: false,
};

export function openTinyLsm(
  fileSystem: FileSystem,
  options: Partial<EngineOptions> = {},
): Promise<Engine> {
  const { settings = {}, ...rest } = options;
  return lsmModule.open(
    completeOptions({
      dir: STORE_DIR,
      fileSystem,
      background: "inline",
      // Enough for two memtables and a cache of a few blocks.
      cacheBytes: 2 * 64 * 1024 + 6000,
      ...rest,
      settings: { ...TINY_LEVELS, ...settings },
    }),
  );
}

/** Asserts that the data files in the folder are exactly those that the manifest lists. */
export function expectFilesMatchManifest(
  fileSystem: FileSystem,
  what: string,
  dir = STORE_DIR,
): void {
  const listed = readManifest(fileSystem, dir)!.map(({ name }) => name);
  const present = fileSystem.listSync(dir).filter((name) => /\.(sst|val|log|tmp)$/.test(name));
  expect(present, `${what}: the files must match the manifest`).toEqual(listed.sort());
}

/** Reads the level of each table from the manifest, keyed by file name. */
export function readTableLevels(fileSystem: FileSystem, dir = STORE_DIR): Map<string, number> {
  const tables = (readManifest(fileSystem, dir) ?? []).filter(({ level }) => level !== undefined);
  return new Map(tables.map(({ name, level }) => [name, level!]));
}

export function listTableFiles(fileSystem: FileSystem, dir = STORE_DIR): string[] {
  const names = fileSystem.listSync(dir).filter((name) => name.endsWith(".sst"));
  return names.map((name) => path.join(dir, name));
}

/** Far more microtask ticks than the longest inline background job in these tests needs. */
const TICKS_MAX = 20_000;

/** Lets inline background work finish. That work only ever waits for the microtask queue. */
export async function drainBackgroundWork(): Promise<void> {
  for (let tick = 0; tick < TICKS_MAX / 10; tick++) await undefined;
}

/** Returns the promise's value, and fails if it is still pending when nothing is left to run. */
export async function expectSettled<T>(promise: T | Promise<T>, what: string): Promise<T> {
  if (!(promise instanceof Promise)) return promise;
  let isSettled = false;
  const markSettled = () => {
    isSettled = true;
  };
  promise.then(markSettled, markSettled);
  for (let tick = 0; tick < TICKS_MAX && !isSettled; tick++) await undefined;
  if (!isSettled) expect.fail(`${what}: the operation hangs`);
  return promise;
}
