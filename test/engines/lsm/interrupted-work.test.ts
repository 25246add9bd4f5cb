// Checks that a kill or a power loss during a flush or a compaction loses no acknowledged write,
// and that the next open removes the unfinished files. A run that fills several levels is repeated,
// and is interrupted at a different mutating file system call each time.

import { describe, expect, it } from "vitest";
import type { Durability, Engine, EngineOptions } from "../../../engines/engine.ts";
import { MemoryDisk } from "../../../engines/storage/memory-disk/memory-disk.ts";
import { Random } from "../../../workloads/random.ts";
import { FaultyFileSystem } from "../support/faulty-filesystem.ts";
import { bytes, createXorshift, readContents } from "../support/stores.ts";
import { samplePositions } from "./sample-positions.ts";
import {
  drainBackgroundWork,
  expectFilesMatchManifest,
  openTinyLsm,
  readTableLevels,
} from "./tiny-levels.ts";

const NEVER = Number.POSITIVE_INFINITY;
const STEPS = 260;
const KEYS = 90;
/** Settings that store large values in separate files. The test's values have up to 2500 bytes. */
const SEPARATE_VALUES = { largeValueBytes: 1000 };

interface Progress {
  /** The contents after each write; index 0 is the empty store. */
  readonly states: ReadonlyMap<string, string>[];
  /** The index in `states` of the last acknowledged write. */
  acknowledged: number;
}

/** Issues puts and some deletes one at a time. Background work runs between them. */
async function writeSteps(engine: Engine, progress: Progress): Promise<void> {
  const random = createXorshift(31);
  for (let step = 0; step < STEPS; step++) {
    const next = new Map(progress.states.at(-1));
    const key = `key${String(random(KEYS)).padStart(3, "0")}`;
    const isDelete = random(5) === 0;
    const value = `${step}:${"x".repeat(random(2500))}`;
    if (isDelete) next.delete(key);
    else next.set(key, value);
    progress.states.push(next);
    await (isDelete ? engine.delete(bytes(key)) : engine.put(bytes(key), bytes(value)));
    progress.acknowledged = progress.states.length - 1;
    // Lets background work advance a few steps, so that a crash can interrupt it midway.
    for (let microtask = random(6); microtask > 0; microtask--) await undefined;
    if (step === 200) await engine.compact();
  }
  await drainBackgroundWork();
}

function hasSameContent(a: ReadonlyMap<string, string>, b: ReadonlyMap<string, string>): boolean {
  if (a.size !== b.size) return false;
  for (const [key, value] of a) if (b.get(key) !== value) return false;
  return true;
}

/** "torn" is a power loss that keeps random parts of the unsynced data. */
type CrashKind = "kill" | "power loss" | "torn";

function applyCrash(disk: MemoryDisk, crashKind: CrashKind, seed: number): void {
  if (crashKind === "kill") disk.kill();
  else disk.losePower(crashKind === "torn" ? new Random(seed) : undefined);
}

async function runUntilCrash(
  { durability, settings }: Pick<EngineOptions, "durability" | "settings">,
  operation: number,
  crashKind: CrashKind,
) {
  const disk = new MemoryDisk();
  disk.crashAt(operation, operation === NEVER ? 0 : (operation % 4) * 0.3);
  const fileSystem = disk.mount();
  const progress: Progress = { states: [new Map()], acknowledged: 0 };
  let deepest = 0;
  try {
    const engine = await openTinyLsm(fileSystem, { durability, settings });
    await writeSteps(engine, progress);
    deepest = Math.max(...readTableLevels(fileSystem).values());
    await engine.close();
  } catch (error) {
    if (!disk.hasCrashed) throw error;
  }
  await drainBackgroundWork();
  const { operations } = disk;
  applyCrash(disk, crashKind, operation === NEVER ? 0 : operation);
  return { disk, progress, operations, deepest };
}

describe("lsm interrupted during background work", () => {
  it.each<[Durability, CrashKind, EngineOptions["settings"]]>([
    ["os", "kill", {}],
    ["os", "kill", SEPARATE_VALUES],
    ["group", "power loss", {}],
    ["group", "power loss", SEPARATE_VALUES],
    ["group", "torn", SEPARATE_VALUES],
    ["sync", "torn", {}],
  ])(
    "at durability %s, after a crash (%s), keeps a prefix with all acknowledged writes: %o",
    async (durability, crashKind, settings) => {
      const options = { durability, settings };
      const { operations, deepest } = await runUntilCrash(options, NEVER, crashKind);
      expect(operations).toBeGreaterThan(200);
      if (settings !== SEPARATE_VALUES) {
        expect(deepest, "the deepest level reached").toBeGreaterThanOrEqual(2);
      }
      for (const operation of samplePositions(1, operations, crashKind.length)) {
        const label = `${durability}, ${crashKind} at operation ${operation} of ${operations}`;
        const { disk, progress } = await runUntilCrash(options, operation, crashKind);
        const fileSystem = new FaultyFileSystem({}, disk.mount());
        const engine = await openTinyLsm(fileSystem, options);
        const found = await readContents(engine);
        const state = progress.states.findLastIndex((candidate) =>
          hasSameContent(candidate, found),
        );
        expect(
          state,
          `${label}: the state must be a prefix with all acknowledged writes`,
        ).toBeGreaterThanOrEqual(progress.acknowledged);
        expect((await engine.verify()).problems, label).toEqual([]);
        await engine.compact();
        await drainBackgroundWork();
        expectFilesMatchManifest(fileSystem, label);
        expect(hasSameContent(await readContents(engine), found), `${label}: after compact`).toBe(
          true,
        );
        await engine.close();
        expect(fileSystem.openFiles, `${label}: files left open`).toBe(0);
      }
    },
  );
});
