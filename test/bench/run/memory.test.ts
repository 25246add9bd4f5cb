import fs from "node:fs";
import os from "node:os";
import path from "node:path";
import { afterAll, expect, test } from "vitest";
import { SILENT_PROGRESS } from "../../../bench/measure/progress.ts";
import { systemTimer } from "../../../bench/measure/time/timer.ts";
import type { PlannedRun } from "../../../bench/plan/planned-run.ts";
import { awaitSingleRow } from "../../../bench/run/execute-run.ts";
import { executeInChildProcess } from "../../../bench/run/worker/trial-process.ts";
import { canLimitMemory } from "../../../bench/system/process/memory-group.ts";
import { systemClock } from "../../../engines/storage/machine.ts";
import { listRowConditions } from "../../../reports/stored/conditions.ts";
import { createClusterSpec, createTestRun, executeRun } from "./runs.ts";

const dataParent = fs.mkdtempSync(path.join(os.tmpdir(), "ringbench-memory-"));
afterAll(() => fs.rmSync(dataParent, { recursive: true }));

const OBSERVER = { signal: new AbortController().signal, progress: SILENT_PROGRESS };

/** No Node process fits in this much memory. */
const TOO_FEW_BYTES = 20 * 2 ** 20;

function runInChildProcess(run: PlannedRun) {
  return awaitSingleRow(executeInChildProcess({ runs: [run] }, OBSERVER, { dataParent }));
}

test.runIf(canLimitMemory())(
  "an engine runs within its memory limit, or fails if over it (needs control groups)",
  async () => {
    const { cluster: _, ...run } = createTestRun(createClusterSpec(1, 1), { target: "engine" });
    const row = await runInChildProcess({ ...run, memoryBytes: 2 ** 30 });
    expect(row.memoryBytes).toBe(2 ** 30);
    expect(listRowConditions(row).join()).toMatch(/memory 1\.00.GiB/);
    const failing = runInChildProcess({ ...run, memoryBytes: TOO_FEW_BYTES });
    await expect(failing).rejects.toThrow("exceeded its memory limit of 20 MiB; raise the limit");
  },
);

test.runIf(canLimitMemory())(
  "the error names a node that was killed at its memory limit (needs control groups)",
  async () => {
    const cluster = createClusterSpec(1, 1, { nodes: { dc1: 1 }, replicas: { dc1: 1 } });
    const run = createTestRun(cluster, { target: "processes", memoryBytes: TOO_FEW_BYTES });
    const real = { clock: systemClock, timer: systemTimer, dataParent };
    const failing = executeRun(run, OBSERVER, real);
    await expect(failing).rejects.toThrow("n1 exceeded its memory limit of 20 MiB");
  },
);
