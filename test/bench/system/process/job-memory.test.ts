import fs from "node:fs";
import os from "node:os";
import { afterEach, expect, test, vi } from "vitest";
import { captureEnvironment } from "../../../../bench/doctor/environment.ts";
import { checkMemoryLimit } from "../../../../bench/run/memory-limits.ts";
import { computeCapacityBytes } from "../../../../bench/run/stores/capacity.ts";
import { getMachineKey } from "../../../../reports/stored/conditions.ts";
import { fakeCgroups } from "./fake-cgroups.ts";

const GIB = 2 ** 30;
const V1_UNLIMITED = "9223372036854771712";

afterEach(() => void vi.restoreAllMocks());

function fakeJob(groups: string, limits: Record<string, string | number>): void {
  vi.spyOn(os, "totalmem").mockReturnValue(64 * GIB);
  vi.spyOn(fs, "statfsSync").mockReturnValue({ bavail: 1000, frsize: GIB } as fs.StatsFs);
  const files = Object.entries(limits).map(([file, text]) => [
    `/sys/fs/cgroup/${file}`,
    `${text}\n`,
  ]);
  fakeCgroups({ "/proc/self/cgroup": `${groups}\n`, ...Object.fromEntries(files) });
}

test.each<[string, string, Record<string, string | number>, number]>([
  ["a v2 container", "0::/", { "memory.max": 2 * GIB }, 2],
  ["a v2 ancestor", "0::/a/b", { "a/b/memory.max": "max", "a/memory.max": 4 * GIB }, 4],
  ["v2 throttling", "0::/a", { "a/memory.max": 8 * GIB, "a/memory.high": 4 * GIB }, 4],
  [
    "a v1 ancestor",
    "4:memory:/a/b\n0::/",
    { "memory/a/b/memory.limit_in_bytes": V1_UNLIMITED, "memory/a/memory.limit_in_bytes": GIB },
    1,
  ],
  ["a v1 container", "4:cpu,memory:/docker/a", { "memory/memory.limit_in_bytes": 2 * GIB }, 2],
  [
    "a hidden v1 ancestor",
    "4:memory:/",
    { "memory/memory.stat": `rss 5\nhierarchical_memory_limit ${GIB}` },
    1,
  ],
  ["a limit above the machine's memory", "0::/", { "memory.max": 100 * GIB }, 64],
  ["the group of --memory", "0::/ringbench-7-0", { "ringbench-7-0/memory.max": GIB }, 64],
  ["no control groups", "", {}, 64],
])("plans have the memory of the job with %s", (_, groups, limits, expectedGiB) => {
  fakeJob(groups, limits);
  expect(computeCapacityBytes(".")).toBe((expectedGiB * GIB) / 4);
});

test("limits that together exceed that of the job are refused", () => {
  fakeJob("0::/", { "memory.max": 2 * GIB });
  const limit = { cacheBytes: 0, isCacheProportional: false, harnessBytes: 0, engines: 4 };
  expect(() => checkMemoryLimit({ ...limit, memoryBytes: GIB })).toThrow(
    /this job is limited to .*at most --memory 512/,
  );
});

test("a result records the job's limit, and still compares with those of the same machine", () => {
  fakeJob("0::/", { "memory.max": 2 * GIB });
  const { memoryLimitBytes, ...earlier } = captureEnvironment(".");
  expect([memoryLimitBytes, earlier.memoryBytes]).toEqual([2 * GIB, 64 * GIB]);
  expect(getMachineKey(captureEnvironment("."))).toBe(getMachineKey(earlier));
});
