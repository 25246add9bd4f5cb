// Checks that the engine behaves like a sorted map across all its levels, for any order of writes,
// reads, reopens, flushes and compactions. Seeded random operations (random-run.ts) run on a store
// with only a few tables per level.

import path from "node:path";
import { describe, expect, it } from "vitest";
import { nodeFileSystem } from "../../../engines/storage/machine.ts";
import { MemoryFileSystem } from "../support/memory-filesystem.ts";
import { createXorshift, inTempDir } from "../support/stores.ts";
import { STORE_DIR } from "../support/tiny-store.ts";
import { RandomRun, type RandomRunOptions } from "./random-run.ts";
import type { RunTally } from "./run-tally.ts";
import type { Settings } from "./tiny-levels.ts";

const NIGHTLY = process.env.RINGBENCH_NIGHTLY === "1";
const SEEDS = NIGHTLY ? 12 : 1;
const STEPS = NIGHTLY ? 6000 : 2000;

async function runSeed(
  options: Omit<RandomRunOptions, "random" | "label">,
  seed: number,
  steps: number,
): Promise<RunTally> {
  const label = `seed ${seed}, ${JSON.stringify(options.settings)}, ${options.background}`;
  const run = await RandomRun.start({ ...options, random: createXorshift(seed), label });
  await run.runSteps(steps);
  return run.tally;
}

/** The regular run uses only the last four settings; the nightly run uses all of them. */
const INLINE_SETTINGS: readonly Settings[] = [
  { compress: false },
  { compress: false, blockBytes: 512, levelBaseBytes: 8192, level0Trigger: 3 },
  { tiered: true },
  { compress: true, blockBytes: 64, filterBitsPerKey: 0 },
  { tiered: true, level0Trigger: 3, compress: false, filterBitsPerKey: 0 },
  { largeValueBytes: 250, filter: "fuse" },
  { compaction: "lazy-leveled", compress: false },
];

describe("lsm compared with a sorted map", () => {
  it.each(INLINE_SETTINGS.slice(NIGHTLY ? 0 : 3))(
    "matches with background work on the main thread: %o",
    async (settings) => {
      let deepest = 0;
      let moves = 0;
      for (let seed = 1; seed <= SEEDS; seed++) {
        const fileSystem = new MemoryFileSystem();
        const options = { fileSystem, dir: STORE_DIR, settings, background: "inline" } as const;
        const tally = await runSeed(options, seed, STEPS);
        const label = `seed ${seed}: ${JSON.stringify(tally)}`;
        expect(tally.flushes, label).toBeGreaterThan(20);
        expect(tally.merges, label).toBeGreaterThan(10);
        expect(tally.reopenings, label).toBeGreaterThan(2);
        expect(tally.stalls, label).toBeGreaterThan(0);
        deepest = Math.max(deepest, tally.deepest);
        moves += tally.moves;
      }
      const { tiered, largeValueBytes, compaction } = settings;
      if (tiered === true || largeValueBytes !== undefined || compaction !== undefined) return;
      expect(deepest, "the deepest level that had tables").toBeGreaterThanOrEqual(3);
      expect(moves, "tables moved to a deeper level unchanged").toBeGreaterThan(0);
    },
  );

  it.each<Settings>(NIGHTLY ? [{}, { tiered: true }] : [{}])(
    "matches with a worker thread: %o",
    async (settings) => {
      await inTempDir(async (temporary) => {
        const dir = path.join(temporary, "store");
        const options = {
          fileSystem: nodeFileSystem,
          dir,
          settings,
          background: "worker",
        } as const;
        const tally = await runSeed(options, 77, NIGHTLY ? 20_000 : 500);
        expect(tally.merges, JSON.stringify(tally)).toBeGreaterThan(2);
      });
    },
  );
});
