// A cluster stalls for 1.4 s in a run of 30 s. A closed loop would record the stall only in the
// service time of the few operations in flight, leaving the 99th percentile unchanged. Measuring
// from each operation's scheduled start time reveals the stall. Source: Gil Tene's wrk2 (README),
// where a server is stopped for the same duration.

import fs from "node:fs";
import os from "node:os";
import path from "node:path";
import { expect, test } from "vitest";
import { systemTimer } from "../../../bench/measure/time/timer.ts";
import type { PlannedRun } from "../../../bench/plan/planned-run.ts";
import { executeOnTarget } from "../../../bench/run/execute-run.ts";
import { getLatencyModel } from "../../../bench/staleness/latency-model.ts";
import { createVirtualTarget } from "../../../bench/targets/virtual-target.ts";
import { systemClock } from "../../../engines/storage/machine.ts";
import { decodeBase64 } from "../../../reports/hdr/codec.ts";
import type { Row } from "../../../reports/model/result.ts";
import { createClusterSpec, createTestRun, executeRun } from "./runs.ts";

const isNightly = process.env.RINGBENCH_NIGHTLY === "1";
const RATE = 100;
const SECONDS = 30;
const STALL_MS = 1400;
const OBSERVER = {
  signal: new AbortController().signal,
  progress: { begin() {}, update() {}, end() {}, reportSkipped() {} },
};

function createStalledRun(stallMs: number, changes: Partial<PlannedRun> = {}): PlannedRun {
  const pause = { kind: "pause", atMs: 10_000, forMs: stallMs, of: ["n1", "n2", "n3"] } as const;
  const loadModel = {
    ...({ kind: "open", arrivals: "constant", schedule: "shared" } as const),
    ratePerSec: RATE,
  };
  const run = createTestRun(createClusterSpec(2, 2), {
    offer: loadModel,
    clients: 8,
    faults: stallMs === 0 ? [] : [pause],
  });
  const workload = { ...run.workload, name: "workloadc", operations: RATE * SECONDS };
  return { ...run, workload, ...changes };
}

function computeP99Ms({ perOperation: [read] }: Row): { service: number; response: number } {
  const p99 = (text: string | undefined) => decodeBase64(text!).valueAtPercentile(99) / 1e6;
  return { service: p99(read!.serviceHistogram), response: p99(read!.responseHistogram) };
}

test("a stall of 1.4 s shows in the p99 response time, not in the service time", async () => {
  const execute = async (run: PlannedRun) => {
    return computeP99Ms(
      await executeOnTarget(await createVirtualTarget(run, getLatencyModel("lan")), run, OBSERVER),
    );
  };
  const baseline = await execute(createStalledRun(0));
  const stalled = await execute(createStalledRun(STALL_MS));
  expect(baseline.response).toBeLessThan(10);
  expect(stalled.response).toBeGreaterThan(1000);
  expect(stalled.service).toBeLessThan(1.2 * baseline.service);
});

test.skipIf(!isNightly)("nightly: suspending processes has the same effect", async () => {
  const parent = fs.mkdtempSync(path.join(os.tmpdir(), "ringbench-stall-"));
  try {
    const run = createStalledRun(STALL_MS, { target: "processes" });
    const real = { clock: systemClock, timer: systemTimer, dataParent: parent };
    const { service, response } = computeP99Ms(await executeRun(run, OBSERVER, real));
    expect(response).toBeGreaterThan(1000);
    expect(service).toBeLessThan(response / 4);
  } finally {
    fs.rmSync(parent, { recursive: true, force: true });
  }
});
