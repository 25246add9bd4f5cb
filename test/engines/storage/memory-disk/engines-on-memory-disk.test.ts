// Goal: every built-in engine meets its durability guarantees on a MemoryDisk. Acknowledged writes
// survive a kill at `os` and above, and a power loss at `group` and `sync`; the surviving writes
// are always a prefix. Method: random writes over several crash cycles on one disk, interrupted at
// random points. The same is repeated with syncs disabled in various ways, which must be detected.

import { describe, expect, it } from "vitest";
import type { Durability } from "../../../../engines/engine.ts";
import type { FileSystem } from "../../../../engines/storage/filesystem.ts";
import { MemoryDisk } from "../../../../engines/storage/memory-disk/memory-disk.ts";
import { Random } from "../../../../workloads/random.ts";
import { overrideMembers } from "../../support/override-members.ts";
import {
  bytes,
  getSmallFileSettings,
  OWN_ENGINES,
  open,
  readContents,
} from "../../support/stores.ts";
import { STORE_DIR } from "../../support/tiny-store.ts";
import {
  type CrashCycleCounts,
  type StoreCrashCycleOptions,
  StoreCrashCycles,
} from "../store-crash-cycles.ts";

const SEEDS = process.env.RINGBENCH_NIGHTLY === "1" ? 2000 : 6;
const SEEDS_TO_CATCH = 30;
const CRASH_CYCLES = 8;
/**
 * Does nothing. Passed as a mount's `settle` option, which schedules the completion of asynchronous
 * I/O, it leaves syncs pending forever.
 */
const NEVER = () => {};

type Sabotage = NonNullable<StoreCrashCycleOptions["sabotage"]>;

const lyingDisk: Sabotage = (fileSystem, disk) => {
  disk.syncMode = "lying";
  return fileSystem;
};

const withoutFolderSyncs: Sabotage = (fileSystem) =>
  overrideMembers(fileSystem, { syncDirSync: NEVER });

const withoutSyncs: Sabotage = (fileSystem) =>
  overrideMembers(fileSystem, {
    openSync: (...args: Parameters<FileSystem["openSync"]>) => {
      return overrideMembers(fileSystem.openSync(...args), {
        sync: async () => {},
        syncSync: NEVER,
      });
    },
  });

async function runCrashCycles(
  options: Omit<StoreCrashCycleOptions, "random" | "what">,
  seed: number,
): Promise<CrashCycleCounts> {
  const { module, durability } = options;
  const what = `${module.name} at ${durability}, seed ${seed}`;
  const cycles = new StoreCrashCycles({ ...options, random: new Random(seed), what });
  for (let cycle = 0; cycle < CRASH_CYCLES; cycle++) await cycles.runCycle();
  return cycles.tally;
}

describe.each(OWN_ENGINES)("$name on an in-memory disk", (module) => {
  it.each<Durability>(["memory", "os", "group", "sync"])(
    "at %s meets its guarantees over many crash cycles",
    async (durability) => {
      const total: CrashCycleCounts = { cycles: 0, crashes: 0, losses: 0, corruptions: 0 };
      for (let seed = 1; seed <= SEEDS; seed++) {
        const tally = await runCrashCycles({ module, durability }, seed);
        for (const name of Object.keys(total) as (keyof CrashCycleCounts)[])
          total[name] += tally[name];
      }
      expect(total.crashes, "cycles that crashed during an operation").toBeGreaterThan(
        total.cycles / 10,
      );
      expect(total.losses, "crashes that lost writes").toBeGreaterThan(total.cycles / 20);
    },
  );

  it.each<[Durability, Durability]>([
    ["memory", "memory"],
    ["os", "os"],
    ["os", "group"],
    ["group", "os"],
    ["group", "group"],
    ["sync", "sync"],
  ])(
    "after a kill at %s, a flush by the next process at %s makes the writes durable",
    async (durability, next) => {
      for (const count of [1, 20, 40, 60, 80]) {
        const disk = new MemoryDisk();
        const settings = getSmallFileSettings(module);
        const first = { durability, settings, fileSystem: disk.mount({ settle: NEVER }) };
        const engine = await open(module, STORE_DIR, first);
        for (let i = 0; i < count; i++) engine.put(bytes(`key${i}`), bytes("v".repeat(2000)));
        // At `group`, the writes reach the kernel at the end of the tick, but are never synced.
        for (let tick = 0; tick < 100; tick++) await undefined;
        disk.kill();
        const second = { durability: next, settings, fileSystem: disk.mount() };
        const reopened = await open(module, STORE_DIR, second);
        const found = await readContents(reopened);
        await reopened.flush();
        disk.losePower();
        const third = { durability: next, settings, fileSystem: disk.mount() };
        const recovered = await open(module, STORE_DIR, third);
        expect(await readContents(recovered), `${count} writes`).toEqual(found);
        if (durability === "os" || durability === "sync") expect(found.size).toBe(count);
      }
    },
  );

  it.each<[string, Sabotage]>([
    ["the disk ignores syncs", lyingDisk],
    ["file syncs are skipped", withoutSyncs],
    ["folder syncs are skipped", withoutFolderSyncs],
  ])("fails the check if %s", async (_, sabotage) => {
    const caught: string[] = [];
    for (let seed = 1; caught.length === 0 && seed <= SEEDS_TO_CATCH; seed++) {
      await runCrashCycles({ module, durability: "group", sabotage }, seed).catch(
        (error: unknown) => {
          caught.push(String(error));
        },
      );
    }
    expect(caught.join()).toMatch(/a guaranteed write was lost|not a state|ENGINE_|EngineError/);
  });
});
