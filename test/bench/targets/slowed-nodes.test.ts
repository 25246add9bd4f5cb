// Nodes as processes: their warm-up, their meters, and the calibration. Times are checked only
// against lower bounds, which a slow machine cannot break.

import fs from "node:fs";
import os from "node:os";
import path from "node:path";
import { afterAll, expect, test } from "vitest";
import { SILENT_PROGRESS } from "../../../bench/measure/progress.ts";
import { systemTimer as timer } from "../../../bench/measure/time/timer.ts";
import { calibrateCosts } from "../../../bench/methods/calibrate/calibrate.ts";
import { systemClock as clock } from "../../../engines/storage/machine.ts";
import { costProfileSchema } from "../../../reports/model/cost-profile.ts";
import { createClusterSpec, createTestRun, executeRun } from "../run/runs.ts";

const dataParent = fs.mkdtempSync(path.join(os.tmpdir(), "ringbench-slowed-"));
afterAll(() => fs.rmSync(dataParent, { recursive: true }));

const { signal } = new AbortController();
const CALIBRATION = { engine: "memory", clock, timer, dataParent, loadMs: 100, onProgress() {} };

test("a slow node delays requests at ALL, and the warm-up is not in the row", async () => {
  const base = createTestRun(createClusterSpec(3, 3, { slow: 30 }), { target: "processes" });
  const workload = { ...base.workload, name: "workloadc", records: 10, operations: 100 };
  const run = { ...base, clients: 1, workload };
  const observer = { signal, progress: SILENT_PROGRESS };
  const row = await executeRun(run, observer, { clock, timer, dataParent });
  // No machine receives and sends a frame of HTTP/2 in less than 20 µs.
  expect(row.elapsedNs / row.operations).toBeGreaterThan(30 * 20_000);
  expect(row).toMatchObject({ operations: 100, errors: 0, cluster: { slow: 30 } });
  expect(row.staleness).toMatchObject({ reads: 100, writes: 0 });
  expect(row.notes).toContainEqual(expect.stringMatching(/warmed up with 1,0\d\d requests/));
}, 60_000);

test("a calibration gives a valid profile, and leaves nothing behind", async () => {
  const profile = costProfileSchema.parse(await calibrateCosts({ ...CALIBRATION, signal }));
  expect(profile).toMatchObject({ engine: "memory", probeUs: expect.any(Number) });
  expect(profile.spread.at(-1)).toBeGreaterThan(profile.spread[0]!);
  expect(profile.error.throughput).toBeGreaterThan(0);
  expect(fs.readdirSync(dataParent)).toEqual([]);
}, 120_000);

test("an interrupted calibration gives no profile", async () => {
  const stop = new AbortController();
  const onProgress = (text: string) => text.startsWith("measuring") && stop.abort();
  expect(await calibrateCosts({ ...CALIBRATION, signal: stop.signal, onProgress })).toBeUndefined();
  expect(fs.readdirSync(dataParent)).toEqual([]);
}, 60_000);
