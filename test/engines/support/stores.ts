// Helpers for opening ringbench's own engines in temp folders, and comparing them with a plain Map.

import fs from "node:fs";
import os from "node:os";
import path from "node:path";
import type { Durability, Engine, EngineModule, EngineOptions } from "../../../engines/engine.ts";
import { completeOptions } from "../../../engines/options.ts";
import { engineNames, loadEngine } from "../../../engines/registry.ts";
import type { FileSystem } from "../../../engines/storage/filesystem.ts";
import { sum } from "../../../engines/sum.ts";
import { FaultyFileSystem } from "./faulty-filesystem.ts";

const ADAPTERS_AND_NULL = new Set(["null", "leveldb", "rocksdb", "lmdb", "sqlite"]);

/** Ringbench's own persistent engines: the registry without the native adapters and `null`. */
export const OWN_ENGINES: readonly EngineModule[] = await Promise.all(
  engineNames()
    .filter((name) => !ADAPTERS_AND_NULL.has(name))
    .map(loadEngine),
);

export function isOwnEngine(module: EngineModule): boolean {
  return !ADAPTERS_AND_NULL.has(module.name);
}

/** Returns the distance between the positions that a test tries: 1 in the nightly run. */
export function getSampleStride(defaultStride: number): number {
  return process.env.RINGBENCH_NIGHTLY === "1" ? 1 : defaultStride;
}

/**
 * The default `fileSystem` is the real one with syncs disabled, since they are slow and make no
 * difference to these tests.
 */
export interface OpenOptions {
  readonly durability?: Durability;
  readonly fileSystem?: FileSystem;
  /** `one` writes each put separately, and `tick` combines the puts of one tick. */
  readonly writeGrouping?: "one" | "tick";
  readonly settings?: EngineOptions["settings"];
  readonly cacheBytes?: number;
}

export function open(
  module: EngineModule,
  dir: string,
  options: OpenOptions = {},
): Promise<Engine> {
  return module.open(
    completeOptions({
      dir,
      fileSystem: new FaultyFileSystem(),
      cacheBytes: 1024 * 1024,
      ...options,
    }),
  );
}

const SMALL_FILES: Readonly<Record<string, EngineOptions["settings"]>> = {
  hashlog: { segmentSizeBytes: 64 * 1024 },
  memory: { snapshotLogBytes: 64 * 1024 },
  lsm: {
    memtableBytes: 64 * 1024,
    blockBytes: 256,
    tableBytes: 16 * 1024,
    level0Trigger: 2,
    levelBaseBytes: 32 * 1024,
    largeValueBytes: 300,
  },
};

/**
 * Returns the smallest file sizes that the engine accepts, so that a small test has several files.
 */
export function getSmallFileSettings(module: EngineModule): EngineOptions["settings"] {
  return SMALL_FILES[module.name] ?? {};
}

export async function inTempDir<T>(run: (dir: string) => Promise<T>): Promise<T> {
  const dir = fs.mkdtempSync(path.join(os.tmpdir(), "ringbench-test-"));
  try {
    return await run(dir);
  } finally {
    fs.rmSync(dir, { recursive: true, force: true });
  }
}

/** Returns the total size of the files in a store's folder. */
export function measureFolderBytes(dir: string): number {
  return sum(fs.readdirSync(dir), (name) => fs.statSync(path.join(dir, name)).size);
}

const ENCODER = new TextEncoder();
const DECODER = new TextDecoder();

export const bytes = (text: string): Uint8Array => ENCODER.encode(text);
export const text = (value: Uint8Array | undefined): string | undefined =>
  value === undefined ? undefined : DECODER.decode(value);

/** Reads every record with a full scan. */
export async function readContents(engine: Engine): Promise<Map<string, string>> {
  const found = new Map<string, string>();
  const cursor = engine.scan();
  for (let chunk = await cursor.next(); chunk !== undefined; chunk = await cursor.next()) {
    for (let i = 0; i < chunk.count; i++) found.set(text(chunk.key(i))!, text(chunk.value(i))!);
  }
  return found;
}

/**
 * Creates a small seeded random generator (xorshift32) that returns integers below its argument.
 */
export function createXorshift(seed: number): (below: number) => number {
  let state = seed | 0 || 1;
  return (below) => {
    state ^= state << 13;
    state ^= state >>> 17;
    state ^= state << 5;
    return (state >>> 0) % below;
  };
}

/** Resolves to what the call throws or rejects with; undefined if it succeeds. */
export async function thrownBy(run: () => unknown): Promise<unknown> {
  try {
    await run();
  } catch (error) {
    return error;
  }
  return undefined;
}
