import fs from "node:fs";
import { afterEach, expect, test, vi } from "vitest";
import { readFreeBytes } from "../../../../bench/doctor/environment.ts";
import { getFreeDiskBytes } from "../../../../bench/run/stores/capacity.ts";

afterEach(() => void vi.restoreAllMocks());

test.each([
  [4096, 40_960],
  [undefined, 10 * 2 ** 20],
])("free space uses frsize (%s) as the block size, and falls back to bsize", (frsize, expected) => {
  vi.spyOn(fs, "statfsSync").mockReturnValue({ bavail: 10, bsize: 2 ** 20, frsize } as fs.StatsFs);
  expect([readFreeBytes("."), getFreeDiskBytes(".")]).toEqual([expected, expected]);
});
