import type { SpawnSyncReturns } from "node:child_process";
import { spawnSync } from "node:child_process";
import fs from "node:fs";
import os from "node:os";
import path from "node:path";
import { afterEach, expect, test, vi } from "vitest";
import { SILENT_PROGRESS } from "../../../../bench/measure/progress.ts";
import { Watch } from "../../../../bench/measure/record/watch.ts";
import { systemTimer } from "../../../../bench/measure/time/timer.ts";
import { executeOnTarget } from "../../../../bench/run/execute-run.ts";
import { checkColdCacheSupport, evictFromPageCache } from "../../../../bench/run/stores/cold.ts";
import { DataDir } from "../../../../bench/system/data-dir.ts";
import { createEngineTarget } from "../../../../bench/targets/run-target.ts";
import { systemClock } from "../../../../engines/storage/machine.ts";
import { Weight } from "../../../../reports/model/row/row-notes.ts";
import { getConditionsKey, listRowConditions } from "../../../../reports/stored/conditions.ts";
import { findDiskFolder, hasGnuDd } from "../../../skips/skips.ts";
import { createClusterSpec, createTestRun } from "../runs.ts";

const PARTLY_COLD = { weight: Weight.critical, text: expect.stringContaining("only partly cold") };

const dirs: string[] = [];
afterEach(() => {
  vi.restoreAllMocks();
  for (const dir of dirs.splice(0)) fs.rmSync(dir, { recursive: true });
});

function createTempDirIn(parent: string): string {
  const dir = fs.mkdtempSync(path.join(parent, "ringbench-cold-"));
  dirs.push(dir);
  return dir;
}

/** Returns the result of a program that exited with the given status and output. */
function createSpawnResult(
  status: number | null,
  stdout = "",
  stderr = "",
): SpawnSyncReturns<string> {
  return { status, stdout, stderr, pid: 1, output: [], signal: null };
}

test("eviction syncs the files, drops their pages, then counts the pages still cached", () => {
  const dir = createTempDirIn(os.tmpdir());
  for (const name of ["a", "b"]) fs.writeFileSync(path.join(dir, name), name);
  const steps: string[] = [];
  const run = (program: string, args: readonly string[]) => {
    steps.push(program === "dd" ? args.join(" ").replace(`${dir}/`, "") : program);
    return createSpawnResult(0, program === "fincore" ? "    0\n 4096\n" : "");
  };
  const note = evictFromPageCache(dir, run, () => steps.push("sync"));
  // The order of directory entries is unspecified.
  const dropped = steps.splice(1, 2).toSorted();
  expect(dropped).toEqual(["if=a iflag=nocache count=0", "if=b iflag=nocache count=0"]);
  expect(steps).toEqual(["sync", "fincore"]);
  expect(note).toMatchObject(PARTLY_COLD);
});

test("eviction fails without GNU dd, and is reported as unverified without fincore", () => {
  const dir = createTempDirIn(os.tmpdir());
  fs.writeFileSync(path.join(dir, "a"), "a");
  const runOldDd = () => createSpawnResult(1, "", "dd: invalid input flag: 'nocache'\n");
  expect(() => evictFromPageCache(dir, runOldDd)).toThrow(
    "invalid input flag: 'nocache'; install GNU coreutils dd",
  );
  const runWithoutFincore = (program: string) => createSpawnResult(program === "dd" ? 0 : null);
  expect(evictFromPageCache(dir, runWithoutFincore)).toMatchObject({
    weight: Weight.doubt,
    text: expect.stringMatching(/may not have been cold.*install fincore/),
  });
});

test.skipIf(!hasGnuDd())(
  "a directory on an in-memory file system is rejected (needs GNU dd)",
  () => {
    const dir = createTempDirIn(os.tmpdir());
    const { statfsSync } = fs;
    const mockFileSystemType = (type: number) => () => ({ ...statfsSync(dir), type });
    const statfs = vi
      .spyOn(fs, "statfsSync")
      .mockImplementation(mockFileSystemType(0x0102_1994) as never);
    expect(() => checkColdCacheSupport(path.join(dir, "new"))).toThrow(
      "in-memory file system; use a directory on a disk",
    );
    statfs.mockImplementation(mockFileSystemType(0xef53) as never);
    checkColdCacheSupport(path.join(dir, "new"));
  },
);

const disk = findDiskFolder(process.env);
test.skipIf(disk === undefined)("a new file is fully evicted (needs a disk)", () => {
  const dir = createTempDirIn(disk!);
  fs.writeFileSync(path.join(dir, "a"), Buffer.alloc(100_000, 1));
  const withoutDd = (program: string, args: readonly string[]) => {
    return program === "dd" ? createSpawnResult(0) : spawnSync(program, args, { encoding: "utf8" });
  };
  expect(evictFromPageCache(dir, withoutDd)).toMatchObject(PARTLY_COLD);
  expect(evictFromPageCache(dir)).toMatch(/^cold: none of the store's files/);
});

const coldTest = test.skipIf(!hasGnuDd());
coldTest("a cold run reopens the store after its compactions end (needs GNU dd)", async () => {
  const { cluster: _, ...engineRun } = createTestRun(createClusterSpec(1, 1), {
    target: "engine",
    engine: "lsm",
  });
  const run = { ...engineRun, cold: true };
  const dataDir = new DataDir(createTempDirIn(os.tmpdir()));
  const steps: string[] = [];
  const options = { run, dataDir, clock: systemClock, timer: systemTimer, warn: () => {} };
  const target = await createEngineTarget({ ...options, watch: new Watch(systemClock) });
  const stores = new Set<unknown>();
  const watched: typeof target = {
    ...target,
    fill: (load) => {
      steps.push("fill");
      return target.fill(load);
    },
    open: async (durability) => {
      const store = await target.open(durability);
      steps.push(stores.has(store) ? "reuse" : "open");
      stores.add(store);
      return store;
    },
    closeTemporarily: () => {
      steps.push("close");
      return target.closeTemporarily!();
    },
  };
  const row = await executeOnTarget(watched, run, {
    signal: new AbortController().signal,
    progress: { ...SILENT_PROGRESS, begin: (label) => void steps.push(label) },
    settle: async () => void steps.push("settle"),
  });
  dataDir.close();
  const load = "lsm write-read, loading";
  const measured = "lsm write-read";
  expect(steps).toEqual([...[load, "fill", "open", "settle", "close", "open", measured, "settle"]]);
  expect(row.notes).toEqual([expect.stringContaining("cold")]);
  // A cold row must not be compared with a warm one.
  expect(listRowConditions(row)).toContain("cold store");
  expect(getConditionsKey(row)).not.toBe(getConditionsKey({ ...row, cold: false }));
});
