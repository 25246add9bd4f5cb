// Goal: a store that takes turns with others begins its measured part in the page cache.

import fs from "node:fs";
import os from "node:os";
import path from "node:path";
import { expect, test, vi } from "vitest";
import { SILENT_PROGRESS } from "../../../../bench/measure/progress.ts";
import { awaitSingleRow } from "../../../../bench/run/execute-run.ts";
import { TimeSliceScheduler } from "../../../../bench/run/slices/time-slices.ts";
import { executeInChildProcess } from "../../../../bench/run/worker/trial-process.ts";
import { readIntoPageCache } from "../../../../bench/system/data-files.ts";
import { Random } from "../../../../workloads/random.ts";
import { inTempDir } from "../../../engines/support/stores.ts";
import { createClusterSpec, createTestRun } from "../runs.ts";

test.each([
  [1, 0],
  [2, 2],
])("of %i stores, the files of %i are read", async (stores, reads) => {
  const options = { dataParent: os.tmpdir(), timeSlices: new TimeSliceScheduler(new Random(1)) };
  const observer = { signal: new AbortController().signal, progress: SILENT_PROGRESS };
  const engine = { target: "engine", engine: "lsm" } as const;
  const { cluster: _, ...run } = createTestRun(createClusterSpec(1, 1), engine);
  const trial = { runs: [run] };
  using openSync = vi.spyOn(fs, "openSync");
  const execute = () => awaitSingleRow(executeInChildProcess(trial, observer, options));
  await Promise.all(Array.from({ length: stores }, execute));
  const manifests = openSync.mock.calls.filter(([file]) => `${file}`.endsWith("MANIFEST"));
  expect(manifests).toHaveLength(reads);
});

test("the data of a sparse file is read, but not the hole after it", async () => {
  await inTempDir(async (dir) => {
    const file = path.join(dir, "map");
    fs.writeFileSync(file, Buffer.alloc(2 ** 20, 1));
    fs.truncateSync(file, 2 ** 30);
    using readSync = vi.spyOn(fs, "readSync");
    readIntoPageCache(dir);
    const bytes = readSync.mock.results.reduce((sum, { value }) => sum + value, 0);
    expect(bytes).toBeGreaterThanOrEqual(2 ** 20);
    expect(bytes).toBeLessThan(2 ** 22);
  });
});
