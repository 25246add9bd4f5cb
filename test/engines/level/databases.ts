// Helpers that open a RingbenchLevel database on each engine under test.

import path from "node:path";
import { expect } from "vitest";
import { RingbenchLevel, type RingbenchLevelOptions } from "../../../engines/level/level.ts";
import { LevelError } from "../../../engines/level/level-error.ts";
import { MemoryFileSystem } from "../support/memory-filesystem.ts";

/** The names of the built-in engines. */
export const LEVEL_ENGINES = ["hashlog", "memory", "lsm"] as const;

type Options<K, V> = Partial<RingbenchLevelOptions<K, V>>;

/** Calls `run` with an open database on an in-memory file system, and always closes it. */
export async function withLevel<T, K = string, V = string>(
  engine: string,
  options: Options<K, V>,
  run: (db: RingbenchLevel<K, V>) => Promise<T>,
): Promise<T> {
  const fileSystem = new MemoryFileSystem();
  const db = new RingbenchLevel<K, V>(path.resolve("level"), { engine, fileSystem, ...options });
  await db.open();
  try {
    return await run(db);
  } finally {
    await db.close();
  }
}

/** Expects the database to fail to open, and returns the cause that abstract-level reports. */
export async function expectOpenFailure(
  location: string,
  options: RingbenchLevelOptions<string, string>,
): Promise<LevelError> {
  const db = new RingbenchLevel(location, options);
  const error = await captureLevelError(() => db.open());
  expect(error.code).toBe("LEVEL_DATABASE_NOT_OPEN");
  expect(error.cause).toBeInstanceOf(LevelError);
  await db.close();
  return error.cause as LevelError;
}

/** Returns the error that `run` throws, and fails the test if it does not throw. */
export async function captureLevelError(run: () => unknown): Promise<LevelError> {
  try {
    await run();
  } catch (error) {
    return error as LevelError;
  }
  return expect.fail("expected the call to throw");
}
