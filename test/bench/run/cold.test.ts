import type { SpawnSyncReturns } from "node:child_process";
import { spawnSync } from "node:child_process";
import fs from "node:fs";
import os from "node:os";
import path from "node:path";
import { afterEach, expect, test, vi } from "vitest";
import { SILENT_PROGRESS } from "../../../bench/measure/progress.ts";
import { systemTimer } from "../../../bench/measure/timer.ts";
import { Watch } from "../../../bench/measure/watch.ts";
import { checkColdCacheSupport, evictFromPageCache } from "../../../bench/run/cold.ts";
import { executeOnTarget } from "../../../bench/run/execute-run.ts";
import { DataDir } from "../../../bench/system/data-dir.ts";
import { createEngineTarget } from "../../../bench/targets/run-target.ts";
import { systemClock } from "../../../engines/storage/machine.ts";
import { getConditionsKey, listRowConditions } from "../../../reports/analysis/groups.ts";
import { diskFolder, hasGnuDd } from "../../skips/skips.ts";
import { clusterOf, runOf } from "./runs.ts";

const dirs: string[] = [];
afterEach(() => {
  vi.restoreAllMocks();
  for (const dir of dirs.splice(0)) fs.rmSync(dir, { recursive: true });
});

function folderIn(parent: string): string {
  const dir = fs.mkdtempSync(path.join(parent, "ringbench-cold-"));
  dirs.push(dir);
  return dir;
}

/** An answer of a program that says this. */
function ended(status: number | null, stdout = "", stderr = ""): SpawnSyncReturns<string> {
  return { status, stdout, stderr, pid: 1, output: [], signal: null };
}

test("files are synced, then leave the memory, and then what is left is counted", () => {
  const dir = folderIn(os.tmpdir());
  for (const name of ["a", "b"]) fs.writeFileSync(path.join(dir, name), name);
  const steps: string[] = [];
  const run = (program: string, words: readonly string[]) => {
    steps.push(program === "dd" ? words.join(" ").replace(`${dir}/`, "") : program);
    return ended(0, program === "fincore" ? "    0\n 4096\n" : "");
  };
  const said = evictFromPageCache(dir, run, () => steps.push("sync"));
  // Folders have no order.
  const dropped = steps.splice(1, 2).toSorted();
  expect(dropped).toEqual(["if=a iflag=nocache count=0", "if=b iflag=nocache count=0"]);
  expect(steps).toEqual(["sync", "fincore"]);
  expect(said).toMatch(/^not quite cold: 4\.00.KiB of its files stayed in memory$/);
});

test("a system that cannot do it says why, and one that cannot tell says that", () => {
  const dir = folderIn(os.tmpdir());
  fs.writeFileSync(path.join(dir, "a"), "a");
  const old = () => ended(1, "", "dd: invalid input flag: 'nocache'\n");
  expect(() => evictFromPageCache(dir, old)).toThrow(
    "invalid input flag: 'nocache'; install dd of GNU",
  );
  const bare = (program: string) => ended(program === "dd" ? 0 : null);
  expect(evictFromPageCache(dir, bare)).toContain("only fincore of util-linux could tell");
});

test.skipIf(!hasGnuDd())("a folder in memory is refused (needs GNU dd)", () => {
  const dir = folderIn(os.tmpdir());
  const { statfsSync } = fs;
  const typed = (type: number) => () => ({ ...statfsSync(dir), type });
  const statfs = vi.spyOn(fs, "statfsSync").mockImplementation(typed(0x0102_1994) as never);
  expect(() => checkColdCacheSupport(path.join(dir, "new"))).toThrow(
    "in memory; name one on a disk",
  );
  statfs.mockImplementation(typed(0xef53) as never);
  checkColdCacheSupport(path.join(dir, "new"));
});

const disk = diskFolder(process.env);
test.skipIf(disk === undefined)("no page of a new file stays in memory (needs a disk)", () => {
  const dir = folderIn(disk!);
  fs.writeFileSync(path.join(dir, "a"), Buffer.alloc(100_000, 1));
  const withoutDd = (program: string, words: readonly string[]) => {
    return program === "dd" ? ended(0) : spawnSync(program, words, { encoding: "utf8" });
  };
  expect(evictFromPageCache(dir, withoutDd)).toMatch(/^not quite cold: 1\d\d.KiB/);
  expect(evictFromPageCache(dir)).toMatch(/^cold: no page/);
});

const coldTest = test.skipIf(!hasGnuDd());
coldTest("a cold run reopens the store after it has settled (needs GNU dd)", async () => {
  const { cluster: _, ...alone } = runOf(clusterOf(1, 1), { target: "engine", engine: "lsm" });
  const run = { ...alone, cold: true };
  const dataDir = new DataDir(folderIn(os.tmpdir()));
  const steps: string[] = [];
  const parts = { run, dataDir, clock: systemClock, timer: systemTimer, warn: () => {} };
  const target = await createEngineTarget({ ...parts, watch: new Watch(systemClock) });
  const stores = new Set<unknown>();
  const watched: typeof target = {
    ...target,
    fill: (load) => {
      steps.push("fill");
      return target.fill(load);
    },
    open: async (durability) => {
      const store = await target.open(durability);
      steps.push(stores.has(store) ? "the same" : "open");
      stores.add(store);
      return store;
    },
    closeTemporarily: () => {
      steps.push("shut");
      return target.closeTemporarily!();
    },
  };
  const row = await executeOnTarget(watched, run, {
    signal: new AbortController().signal,
    progress: { ...SILENT_PROGRESS, begin: (label) => void steps.push(label) },
    settle: async () => void steps.push("settle"),
  });
  dataDir.close();
  const [load, measured] = ["lsm write-read load", "lsm write-read"];
  expect(steps).toEqual([...[load, "fill", "open", "settle", "shut", "open", measured, "settle"]]);
  expect(row.notes).toEqual([expect.stringContaining("cold")]);
  // Nobody compares it with a warm one.
  expect(listRowConditions(row)).toContain("cold store");
  expect(getConditionsKey(row)).not.toBe(getConditionsKey({ ...row, cold: false }));
});
