import fs from "node:fs";
import path from "node:path";
import { expect, onTestFinished, test, vi } from "vitest";
import type { Pacer } from "../../../../../bench/measure/pacer.ts";
import type { Settle } from "../../../../../bench/measure/result.ts";
import type { MeasuredOutcome } from "../../../../../bench/measure/shared-workload.ts";
import { startPacer } from "../../../../../bench/methods/gate/slices/slicer.ts";
import { systemClock } from "../../../../../engines/storage/machine.ts";
import { newDir } from "../../../cli/new-dir.ts";

const SYNC_NS = 5e7;
const PART = { length: { ns: 1e9, operations: Number.POSITIVE_INFINITY }, isWriting: true };
const OUTCOME = { elapsedNs: 1e9, operations: 0 } as MeasuredOutcome;
const DONE = { done: {} };

const settle: Settle = async () => {
  return { syncNs: 0, compactionNs: 0, leftBytes: 0, costs: { cpuNs: 0 } };
};

type MeasurePart = Parameters<Pacer["interleave"]>[0];

/** As in a worker, the measured part begins only after the first call of `resume`. */
async function startRun(pacer: Pacer, measure: MeasurePart) {
  await Promise.resolve();
  await pacer.interleave(measure, PART);
  return DONE;
}

test("a sync between slices counts towards the store's settling time", async () => {
  const dir = newDir();
  fs.writeFileSync(path.join(dir, "log"), new Uint8Array(8192));
  const pacer = await startPacer(dir, settle);
  let skippedNs = 25e9;
  const readClock = systemClock.now.bind(systemClock);
  using _clock = vi.spyOn(systemClock, "now").mockImplementation(() => readClock() + skippedNs);
  using sync = vi.spyOn(fs, "fdatasyncSync").mockImplementation(() => {
    skippedNs += SYNC_NS;
  });
  const run = startRun(pacer, async () => OUTCOME);
  expect((await pacer.resume(run, {})).done).toBeUndefined();
  expect(sync).toHaveBeenCalledOnce();
  expect(await pacer.resume(run, {})).toMatchObject(DONE);
  const settling = await pacer.settle({} as Parameters<Settle>[0]);
  expect(settling!.syncNs).toBeGreaterThanOrEqual(SYNC_NS);
});

test("a slice that expires in a compaction does not stop the next run's clock", async () => {
  const pacer = await startPacer(newDir(), settle);
  const compact: MeasurePart = async (onStart) => {
    vi.useFakeTimers({ toFake: ["setTimeout", "clearTimeout", "setImmediate"] });
    onTestFinished(() => void vi.useRealTimers());
    const stopTracking = pacer.time.trackInFlight!(() => Number.POSITIVE_INFINITY);
    onStart!(() => 0);
    await vi.advanceTimersByTimeAsync(300);
    stopTracking();
    return OUTCOME;
  };
  const run = startRun(pacer, compact);
  expect((await pacer.resume(run, {})).done).toBeUndefined();
  expect(await pacer.resume(run, {})).toMatchObject(DONE);

  await vi.advanceTimersByTimeAsync(10_000);
  const beforeNs = pacer.time.now();
  for (const startNs = systemClock.now(); systemClock.now() === startNs;);
  expect(pacer.time.now()).toBeGreaterThan(beforeNs);
});
