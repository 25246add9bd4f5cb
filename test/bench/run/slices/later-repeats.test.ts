// Goal: once the slices of a run are contradicted, its later repeats run without a pause.

import os from "node:os";
import { expect, test, vi } from "vitest";
import { SILENT_PROGRESS } from "../../../../bench/measure/progress.ts";
import { TimeSliceScheduler } from "../../../../bench/run/slices/time-slices.ts";
import { executeInChildProcess } from "../../../../bench/run/worker/trial-process.ts";
import { TrialWorker } from "../../../../bench/run/worker/trial-worker.ts";
import { Random } from "../../../../workloads/random.ts";
import { makeRow } from "../../../reports/fixture.ts";
import { createClusterSpec, createTestRun } from "../runs.ts";

test("only the run whose slices were contradicted loses them", async () => {
  const options = { dataParent: os.tmpdir(), timeSlices: new TimeSliceScheduler(new Random(1)) };
  const observer = { signal: new AbortController().signal, progress: SILENT_PROGRESS };
  const { cluster: _, ...run } = createTestRun(createClusterSpec(1, 1), { target: "engine" });
  using next = vi.spyOn(TrialWorker.prototype, "next");
  next.mockResolvedValue({ done: { row: makeRow() }, core: undefined });
  const slices = { count: 2, dropped: 0, contradicted: true } as const;
  next.mockResolvedValueOnce({ done: { row: { ...makeRow(), slices } }, core: undefined });
  const countUnpaused = async (repeat: number) => {
    const trials = ["lsm", "memory"].map((engine) => {
      const runs = [{ ...run, engine, repeat, index: repeat, seed: repeat }];
      return executeInChildProcess({ runs }, observer, options);
    });
    await Promise.all(trials.map((rows) => rows.next()));
    await Promise.all(trials.map((rows) => rows.return()));
    return next.mock.calls.slice(-2).filter(([{ isAlone }]) => isAlone).length;
  };
  expect([await countUnpaused(1), await countUnpaused(2)]).toEqual([0, 1]);
});
