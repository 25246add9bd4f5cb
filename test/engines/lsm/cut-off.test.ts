// Checks that a kill or a power loss during a flush or a compaction loses no acknowledged write,
// and that the next open removes the unfinished files. A run that fills several levels is repeated,
// and is interrupted at a different mutating file system call each time.

import { describe, expect, it } from "vitest";
import type { Durability, Engine, EngineOptions } from "../../../engines/engine.ts";
import { MemoryDisk } from "../../../engines/storage/memory-disk.ts";
import { Random } from "../../../workloads/random.ts";
import { FaultyFileSystem } from "../support/faulty-filesystem.ts";
import { bytes, contents, seeded } from "../support/stores.ts";
import { places } from "./places.ts";
import { expectOnlyListed, levelsByName, openTiny, settle } from "./tiny-levels.ts";

const NEVER = Number.POSITIVE_INFINITY;
const STEPS = 260;
const KEYS = 90;
/** Settings that store large values in separate files. The test's values have up to 2500 bytes. */
const SEPARATED = { largeValueBytes: 1000 };

interface Progress {
  readonly states: ReadonlyMap<string, string>[];
  acknowledged: number;
}

/** Issues puts and some deletes one at a time. Background work runs between them. */
async function writeSteps(engine: Engine, progress: Progress): Promise<void> {
  const random = seeded(31);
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
    for (let turn = random(6); turn > 0; turn--) await undefined;
    if (step === 200) await engine.compact();
  }
  await settle();
}

function sameContent(a: ReadonlyMap<string, string>, b: ReadonlyMap<string, string>): boolean {
  if (a.size !== b.size) return false;
  for (const [key, value] of a) if (b.get(key) !== value) return false;
  return true;
}

/** "torn" is a power loss that keeps random parts of the unsynced data. */
type End = "kill" | "power loss" | "torn";

function leave(disk: MemoryDisk, end: End, seed: number): void {
  if (end === "kill") disk.kill();
  else disk.losePower(end === "torn" ? new Random(seed) : undefined);
}

async function crashAt(
  { durability, settings }: Pick<EngineOptions, "durability" | "settings">,
  operation: number,
  end: End,
) {
  const disk = new MemoryDisk();
  disk.crashAt(operation, operation === NEVER ? 0 : (operation % 4) * 0.3);
  const fileSystem = disk.mount();
  const progress: Progress = { states: [new Map()], acknowledged: 0 };
  let deepest = 0;
  try {
    const engine = await openTiny(fileSystem, { durability, settings });
    await writeSteps(engine, progress);
    deepest = Math.max(...levelsByName(fileSystem).values());
    await engine.close();
  } catch (error) {
    if (!disk.hasCrashed) throw error;
  }
  await settle();
  const { operations } = disk;
  leave(disk, end, operation === NEVER ? 0 : operation);
  return { disk, progress, operations, deepest };
}

describe("lsm interrupted during background work", () => {
  it.each<[Durability, End, EngineOptions["settings"]]>([
    ["os", "kill", {}],
    ["os", "kill", SEPARATED],
    ["group", "power loss", {}],
    ["group", "power loss", SEPARATED],
    ["group", "torn", SEPARATED],
    ["sync", "torn", {}],
  ])(
    "at durability %s, after a crash (%s), keeps a prefix with all acknowledged writes: %o",
    async (durability, end, settings) => {
      const options = { durability, settings };
      const { operations, deepest } = await crashAt(options, NEVER, end);
      expect(operations).toBeGreaterThan(200);
      if (settings !== SEPARATED) {
        expect(deepest, "the deepest level reached").toBeGreaterThanOrEqual(2);
      }
      for (const operation of places(1, operations, end.length)) {
        const what = `${durability}, ${end} at operation ${operation} of ${operations}`;
        const { disk, progress } = await crashAt(options, operation, end);
        const fileSystem = new FaultyFileSystem({}, disk.mount());
        const engine = await openTiny(fileSystem, options);
        const found = await contents(engine);
        const state = progress.states.findLastIndex((each) => sameContent(each, found));
        expect(
          state,
          `${what}: the state must be a prefix with all acknowledged writes`,
        ).toBeGreaterThanOrEqual(progress.acknowledged);
        expect((await engine.verify()).problems, what).toEqual([]);
        await engine.compact();
        await settle();
        expectOnlyListed(fileSystem, what);
        expect(sameContent(await contents(engine), found), `${what}: after compact`).toBe(true);
        await engine.close();
        expect(fileSystem.openFiles, `${what}: files left open`).toBe(0);
      }
    },
  );
});
