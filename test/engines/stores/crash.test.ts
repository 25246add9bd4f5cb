// Goal: whichever operation the process crashes at, the store reopens with a prefix of the writes
// that includes every acknowledged one, even if it crashes again during recovery. Method: count the
// mutating file system operations of a fixed workload of writes and compactions, then repeat the
// workload with a crash at each of them. Recovery from each result is likewise crashed at each of
// its operations.

import path from "node:path";
import { describe, expect, it } from "vitest";
import { WriteBatch } from "../../../engines/batch.ts";
import type { Durability, Engine, EngineModule } from "../../../engines/engine.ts";
import type { FileSystem } from "../../../engines/storage/filesystem.ts";
import { MemoryDisk } from "../../../engines/storage/memory-disk/memory-disk.ts";
import { Random } from "../../../workloads/random.ts";
import type { Files } from "../support/memory-filesystem.ts";
import {
  bytes,
  createXorshift,
  getSampleStride,
  getSmallFileSettings,
  OWN_ENGINES,
  open,
  readContents,
} from "../support/stores.ts";
import { STORE_DIR } from "../support/tiny-store.ts";

const NEVER = Number.POSITIVE_INFINITY;

interface Progress {
  /** The state after each write, in order; index 0 is the empty store. */
  readonly states: Map<string, string>[];
  /** The index in `states` of the last acknowledged write. */
  acknowledged: number;
}

/** Runs overwrites, deletes and batches that span several files, with compactions in between. */
async function runWorkload(engine: Engine, progress: Progress): Promise<void> {
  const random = createXorshift(7);
  for (let step = 0; step < 60; step++) {
    const next = new Map(progress.states.at(-1));
    const key = `key${random(12)}`;
    const action = random(8);
    let done: void | Promise<void>;
    if (action === 0) {
      next.delete(key);
      progress.states.push(next);
      done = engine.delete(bytes(key));
    } else if (action === 1) {
      const other = `key${random(12)}`;
      next.set(key, `batch${step}`).delete(other);
      progress.states.push(next);
      done = engine.batch(
        new WriteBatch().put(bytes(key), bytes(`batch${step}`)).delete(bytes(other)),
      );
    } else {
      const value = `${step}:${"x".repeat(random(4000) + 2000)}`;
      next.set(key, value);
      progress.states.push(next);
      done = engine.put(bytes(key), bytes(value));
    }
    await done;
    progress.acknowledged = progress.states.length - 1;
    if (step % 25 === 24) await engine.compact();
  }
}

/** `torn` is a power loss after which arbitrary pieces of the unsynced data survive. */
type CrashKind = "kill" | "power loss" | "torn";

function crashDisk(disk: MemoryDisk, crashKind: CrashKind, seed: number): Files {
  if (crashKind === "kill") disk.kill();
  else disk.losePower(crashKind === "torn" ? new Random(seed) : undefined);
  return disk.files();
}

interface Crash {
  readonly files: Files;
  readonly progress: Progress;
  /** The number of mutating operations in the workload; undefined if it crashed before the end. */
  readonly operations: number | undefined;
}

async function crashAt(
  module: EngineModule,
  durability: Durability,
  operation: number,
  crashKind: CrashKind,
): Promise<Crash> {
  const disk = new MemoryDisk();
  disk.crashAt(operation, operation === NEVER ? 0 : (operation % 4) * 0.3);
  const fileSystem = disk.mount();
  const progress: Progress = { states: [new Map()], acknowledged: 0 };
  try {
    const settings = getSmallFileSettings(module);
    const engine = await open(module, STORE_DIR, { durability, fileSystem, settings });
    await runWorkload(engine, progress);
    await engine.close();
  } catch (error) {
    if (!disk.hasCrashed) throw error;
  }
  const operations = disk.hasCrashed ? undefined : disk.operations;
  const seed = operation === NEVER ? 0 : operation;
  return { files: crashDisk(disk, crashKind, seed), progress, operations };
}

/**
 * Recovers the store, asserts that it holds a prefix with all guaranteed writes, and returns its
 * contents.
 */
async function expectPrefix(
  module: EngineModule,
  durability: Durability,
  { files, progress }: Crash,
  what: string,
): Promise<Map<string, string>> {
  const settings = getSmallFileSettings(module);
  const fileSystem = new MemoryDisk(files).mount();
  const engine = await open(module, STORE_DIR, { durability, fileSystem, settings });
  const found = await readContents(engine);
  const stateIndex = progress.states.findLastIndex((state) => hasSameContents(state, found));
  expect(stateIndex, `${what}: not a prefix`).toBeGreaterThanOrEqual(0);
  const guaranteed = durability === "memory" ? 0 : progress.acknowledged;
  expect(stateIndex, `${what}: acknowledged writes are missing`).toBeGreaterThanOrEqual(guaranteed);
  expect((await engine.verify()).problems, what).toEqual([]);
  expectNoOrphans(fileSystem, what);
  await engine.put(bytes("after"), bytes("crash"));
  await engine.close();
  const reopened = await open(module, STORE_DIR, { durability, fileSystem, settings });
  expect(await readContents(reopened), what).toEqual(new Map(found).set("after", "crash"));
  await reopened.close();
  return found;
}

function hasSameContents(a: ReadonlyMap<string, string>, b: ReadonlyMap<string, string>): boolean {
  if (a.size !== b.size) return false;
  for (const [key, value] of a) if (b.get(key) !== value) return false;
  return true;
}

function expectNoOrphans(fileSystem: FileSystem, what: string): void {
  const manifest = fileSystem.readFileSync(path.join(STORE_DIR, "MANIFEST"));
  const listed = new TextDecoder().decode(manifest);
  const orphans = fileSystem
    .listSync(STORE_DIR)
    .filter((name) => /\.(log|snap|hint|sst|tmp)$/.test(name))
    .filter((name) => !listed.includes(name.replace(/hint$/, "log")));
  expect(orphans, `${what}: unreferenced files`).toEqual([]);
}

describe.each(OWN_ENGINES)("$name", (module) => {
  // The last column is the stride of a normal run. The strides differ so that the rows, which
  // mostly perform the same operations, crash at different points.
  it.each<[Durability, CrashKind, number]>([
    ["memory", "kill", 17],
    ["os", "kill", 11],
    ["group", "kill", 19],
    ["sync", "kill", 23],
    ["group", "power loss", 13],
    ["sync", "power loss", 16],
    ["group", "torn", 12],
    ["sync", "torn", 15],
  ])(
    "at %s, keeps a prefix with all acknowledged writes after a crash (%s) at any operation",
    async (durability, crashKind, defaultStride) => {
      const { operations } = await crashAt(module, durability, NEVER, crashKind);
      expect(operations).toBeGreaterThan(30);
      for (
        let operation = 1;
        operation <= operations!;
        operation += getSampleStride(defaultStride)
      ) {
        const what = `${module.name} at ${durability}, ${crashKind} at operation ${operation}`;
        const crash = await crashAt(module, durability, operation, crashKind);
        await expectPrefix(module, durability, crash, what);
      }
    },
  );

  it.each<[Durability, CrashKind]>([
    ["os", "kill"],
    ["group", "power loss"],
    ["group", "torn"],
  ])(
    "at %s, recovers the same data if recovery itself crashes (%s) at any operation",
    async (durability, crashKind) => {
      const { operations } = await crashAt(module, durability, NEVER, crashKind);
      const settings = getSmallFileSettings(module);
      let recoveryCrashes = 0;
      for (let operation = 1; operation <= operations!; operation += getSampleStride(61)) {
        const crash = await crashAt(module, durability, operation, crashKind);
        const firstCrash =
          `${module.name} at ${durability}, ${crashKind} at ` + `operation ${operation}`;
        const found = await expectPrefix(module, durability, crash, firstCrash);
        let { files } = crash;
        for (let at = 1; ; at++) {
          const what = `${firstCrash}, then at operation ${at} of recovery`;
          // Each crash starts from the files left by the previous one, as in a crash loop.
          const disk = new MemoryDisk(files);
          disk.crashAt(at, (at % 3) * 0.4);
          const fileSystem = disk.mount();
          try {
            await open(module, STORE_DIR, { durability, fileSystem, settings });
          } catch (error) {
            if (!disk.hasCrashed) throw new Error(`${what}: ${error}`, { cause: error });
          }
          if (!disk.hasCrashed) break;
          recoveryCrashes++;
          files = crashDisk(disk, crashKind, operation * 1000 + at);
          const reopened = await expectPrefix(module, durability, { ...crash, files }, what);
          expect(
            hasSameContents(reopened, found),
            `${what}: differs from an uninterrupted recovery`,
          ).toBe(true);
        }
      }
      expect(recoveryCrashes).toBeGreaterThan(10);
    },
  );

  it.each<Durability>(["memory", "os"])(
    "at %s, keeps all flushed writes after a power loss",
    async (durability) => {
      const disk = new MemoryDisk();
      const fileSystem = disk.mount();
      const settings = getSmallFileSettings(module);
      const engine = await open(module, STORE_DIR, { durability, fileSystem, settings });
      for (let i = 0; i < 100; i++) await engine.put(bytes(`key${i}`), bytes("v".repeat(3000)));
      await engine.flush();
      disk.losePower();
      const reopenOptions = { durability, fileSystem: disk.mount(), settings };
      const reopened = await open(module, STORE_DIR, reopenOptions);
      expect((await readContents(reopened)).size).toBe(100);
      await reopened.close();
    },
  );
});
