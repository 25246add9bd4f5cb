import fs from "node:fs";
import { afterEach, expect, test, vi } from "vitest";
import { readFreeBytes } from "../../../../bench/doctor/environment.ts";
import { getFreeDiskBytes } from "../../../../bench/run/stores/capacity.ts";

afterEach(() => void vi.restoreAllMocks());

test("free space uses frsize as the block size", () => {
  const stats = { bavail: 10, bsize: 2 ** 20, frsize: 4096 } as fs.StatsFs;
  vi.spyOn(fs, "statfsSync").mockReturnValue(stats);
  expect([readFreeBytes("."), getFreeDiskBytes(".")]).toEqual([40_960, 40_960]);
});
