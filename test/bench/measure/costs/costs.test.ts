import { expect, test } from "vitest";
import { CostMeter } from "../../../../bench/measure/costs/costs.ts";
import { hasProc } from "../../../skips/skips.ts";
import { FakeProcessCounters } from "../fake-process-counters.ts";

test("costs are the counters' increases since the start, and the peak memory", () => {
  const counters = new FakeProcessCounters();
  counters.cpu = { user: 1000, system: 500 };
  counters.memory = { anon: 100, file: 10, shmem: 0 };
  counters.device = { read: 4096, written: 8192, cancelled: 4096 };
  const meter = new CostMeter(counters);
  counters.memory = { anon: 300, file: 20, shmem: 5 };
  meter.sample();
  counters.cpu = { user: 4000, system: 700 };
  counters.memory = { anon: 200, file: 40, shmem: 1 };
  counters.device = { read: 12288, written: 50_000, cancelled: 14_096 };
  expect(meter.end()).toEqual({
    cpuNs: 3_200_000,
    peakAnonymousBytes: 300 * 1024,
    peakSharedBytes: 41 * 1024,
    deviceBytesRead: 8192,
    deviceBytesWritten: 31_808,
    deviceSource: "/proc/self/io",
  });
});

test("the buffers of the load generator never count, however they grow", () => {
  let generatorKiB = 50;
  const readGeneratorBytes = () => generatorKiB * 1024;
  const counters = Object.assign(new FakeProcessCounters(), { readGeneratorBytes });
  counters.memory = { anon: 150, file: 0, shmem: 0 };
  const meter = new CostMeter(counters);
  generatorKiB = 900;
  counters.memory = { anon: 1020, file: 0, shmem: 0 };
  expect(meter.end().peakAnonymousBytes).toBe(120 * 1024);
});

test("deleting previously written data counts as zero bytes written, never fewer", () => {
  const counters = new FakeProcessCounters();
  counters.device = { read: 0, written: 50_000, cancelled: 0 };
  const meter = new CostMeter(counters);
  counters.device = { read: 0, written: 54_096, cancelled: 50_000 };
  expect(meter.end().deviceBytesWritten).toBe(0);
});

test("a partly written multi-page block counts only the bytes actually written", () => {
  const counters = new FakeProcessCounters();
  // `passed` is the number of bytes passed to write calls, and `written` is what the kernel
  // charged.
  counters.device = { read: 0, written: 0, cancelled: 0, passed: 0 };
  const meter = new CostMeter(counters);
  counters.device = { read: 0, written: 500_000, cancelled: 0, passed: 4096 };
  expect(meter.end().deviceBytesWritten).toBe(4096);
});

test("metrics that the system does not provide are omitted", () => {
  const counters = new FakeProcessCounters();
  counters.absent.push("/proc/self/io");
  counters.memory = { anon: 1, file: 2, shmem: 3 };
  const memory = { peakAnonymousBytes: 1024, peakSharedBytes: 5 * 1024 };
  expect(new CostMeter(counters).end()).toEqual({ cpuNs: 0, ...memory });
  counters.absent.push("/proc/self/status");
  expect(new CostMeter(counters).end()).toEqual({ cpuNs: 0 });
});

test("measures the costs of the real process", () => {
  const meter = new CostMeter();
  const costs = meter.end();
  expect(costs.cpuNs).toBeGreaterThanOrEqual(0);
});

test.skipIf(!hasProc())("measures the memory of the real process (needs /proc)", () => {
  const costs = new CostMeter().end();
  // Node alone uses tens of megabytes of both anonymous and shared memory.
  expect(costs.peakAnonymousBytes).toBeGreaterThan(1e6);
  expect(costs.peakSharedBytes).toBeGreaterThan(1e6);
});

test("memory that a forked helper shares counts once", () => {
  const texts: Record<string, string> = {
    status: "RssAnon: 1000 kB\nRssFile: 0 kB\nRssShmem: 0 kB\n",
    smaps_rollup: "Pss_Anon: 600 kB\nAnonymous: 1000 kB\n",
  };
  const meter = new CostMeter({
    cpuUsage: () => ({ user: 0, system: 0 }),
    files: { readFileSync: (file) => Buffer.from(texts[file.split("/").at(-1)!] ?? "") },
    listHelpers: () => [2],
  });
  expect(meter.end().peakAnonymousBytes).toBe(1200 * 1024);
});
