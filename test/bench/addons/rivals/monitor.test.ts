// Tests that each row of an external benchmark program has the costs of its own benchmark only, and
// that an implausible reported time is detected.

import { expect, test } from "vitest";
import { ProgramMonitor } from "../../../../bench/addons/rivals/db-bench/monitor.ts";
import { readProcessTree } from "../../../../bench/measure/costs/process-costs.ts";
import { computeCostMetrics } from "../../../../reports/analysis/metrics/costs.ts";
import type { Row } from "../../../../reports/model/result.ts";
import { createFakeSystemFiles } from "../../doctor/machine.ts";
import { VirtualTime } from "../../virtual-time.ts";

const ROW = { notes: [] } as unknown as Row;
const MB = 1e6;

/** Starts a simulated program, which the test drives in virtual time. */
function startProgram() {
  const time = new VirtualTime();
  const state = { cpuNs: 0, sinceNs: 0, cores: 0, anonymousBytes: MB, hasExited: false };
  const readCpuNs = () => state.cpuNs + state.cores * (time.currentNs - state.sinceNs);
  const readUsage = () => {
    const { anonymousBytes, hasExited } = state;
    return hasExited ? undefined : { cpuNs: readCpuNs(), anonymousBytes, sharedBytes: 5 * MB };
  };
  const monitor = new ProgramMonitor({ clock: time, timer: time, readUsage });
  monitor.start(1);
  // Lets the program run for the given time, with the given CPU and memory use.
  const work = (seconds: number, cores: number, anonymousBytes: number) => {
    Object.assign(state, { cpuNs: readCpuNs(), sinceNs: time.currentNs, cores, anonymousBytes });
    return time.runUntil(time.promiseAt(time.currentNs + seconds * 1e9, undefined));
  };
  // Ends a benchmark whose duration the program reports as `seconds`, and returns a function that
  // adds the benchmark's costs to a row. `hasSetup` allows untimed work before the benchmark
  // starts.
  const report = (seconds: number, hasSetup = false) => {
    monitor.noteEnd("benchmark");
    return monitor.finishBenchmark(seconds * 1e9, hasSetup);
  };
  return { monitor, state, work, report };
}

test("the costs exclude earlier benchmarks and the work between benchmarks", async () => {
  const { work, report } = startProgram();
  await work(3, 2, 500 * MB);
  const fill = report(3)(ROW);
  await work(5, 1, 400 * MB);
  await work(0.1, 0, 100 * MB);
  await work(2, 0.5, 100 * MB);
  const read = report(2)(ROW);
  expect(fill.costs!.cpuNs / 1e9).toBeCloseTo(6, 1);
  expect(fill.costs!.peakAnonymousBytes).toBe(500 * MB);
  expect(read.costs!.cpuNs / 1e9).toBeCloseTo(1, 1);
  expect(read.costs).toMatchObject({ peakAnonymousBytes: 100 * MB, peakSharedBytes: 5 * MB });
});

test("a paced program is sampled only ten times per second", async () => {
  const time = new VirtualTime();
  let samples = 0;
  const readUsage = () => void samples++;
  new ProgramMonitor({ clock: time, timer: time, readUsage }).start(1, true);
  await time.runUntil(time.promiseAt(time.currentNs + 1.05e9, undefined));
  expect(samples).toBe(10);
});

test("the costs include a wait for compactions that the program has timed", async () => {
  const { monitor, work } = startProgram();
  await work(1, 1, 100 * MB);
  monitor.noteEnd("benchmark");
  await work(2, 1, 300 * MB);
  monitor.noteEnd("wait");
  const { costs } = monitor.finishBenchmark(1e9, true)(ROW);
  expect(costs!.cpuNs / 1e9).toBeCloseTo(3, 1);
  expect(costs!.peakAnonymousBytes).toBe(300 * MB);
});

test("a program that exits after its last line has costs only if it was sampled", async () => {
  const sampled = startProgram();
  await sampled.work(1, 1, 100 * MB);
  sampled.state.hasExited = true;
  expect(sampled.report(1)(ROW).costs!.cpuNs / 1e9).toBeCloseTo(1, 1);
  const unsampled = startProgram();
  unsampled.state.hasExited = true;
  await unsampled.work(0.01, 1, 100 * MB);
  expect(unsampled.report(0.01)(ROW)).not.toHaveProperty("costs");
});

test("the CPU time of a short benchmark is marked as rough, and never shown as 0", async () => {
  const { work, report } = startProgram();
  await work(0.05, 0, 100 * MB);
  const row = report(0.05)({ ...ROW, operations: 10 });
  expect(row.notes).toEqual([expect.stringContaining("rough estimate")]);
  expect(computeCostMetrics(row).cpuNsPerOperation).toBeUndefined();
});

test("a program that buffers its output gets a note instead of wrong costs", async () => {
  const { work, report } = startProgram();
  await work(3, 2, 500 * MB);
  await work(2, 1, 100 * MB);
  const rows = [report(3), report(2)].map((complete) => complete(ROW));
  for (const row of rows) expect(row).toEqual({ notes: [expect.stringContaining("must flush")] });
});

test.each([
  [6, false, undefined],
  [4, false, true],
  [4, true, undefined],
])(
  "6 s of work reported as %i s, with setup %s, gives invalid = %s",
  async (seconds, hasSetup, invalid) => {
    const { monitor, work, report } = startProgram();
    monitor.noteBegin();
    await work(6, 1, 100 * MB);
    expect(report(seconds, hasSetup)(ROW).invalid).toBe(invalid);
  },
);

test("a script's usage includes its running children and its reaped children", () => {
  const status = (kilobytes: number) => `RssAnon: ${kilobytes} kB\nRssFile: 1 kB\nRssShmem: 0 kB\n`;
  const stat = (ticks: string) => `1 (a) b) S 0 0 0 0 0 0 0 0 0 0 ${ticks} 20 0`;
  const files = createFakeSystemFiles({
    "/proc/1/stat": stat("1 2 3 4"),
    "/proc/1/status": status(10),
    "/proc/1/task/1/children": "7 8 ",
    "/proc/7/stat": stat("80 10 0 0"),
    "/proc/7/status": status(990),
  });
  const usage = { cpuNs: 1e9, anonymousBytes: 1000 * 1024, sharedBytes: 2 * 1024 };
  expect(readProcessTree(1, files)).toEqual(usage);
  expect(readProcessTree(8, files)).toBeUndefined();
});
