import fs from "node:fs";
import os from "node:os";
import path from "node:path";
import { afterEach, expect, test, vi } from "vitest";
import { estimateGrowth } from "../../../../../bench/methods/choose/growth-slopes.ts";
import { checkDisk, scaleToFitDisk } from "../../../../../bench/methods/choose/questions/limits.ts";
import { type Choice, choiceSchema } from "../../../../../reports/model/choice.ts";
import { buildGrowthTable } from "../../../../../reports/text/choice/growth.ts";
import { repeatFirstTrials } from "../../../../support/repeated-trials.ts";
import { fakeCgroups } from "../../../system/process/fake-cgroups.ts";
import { countedCli } from "../../counted-cli.ts";
import { newDir } from "../../new-dir.ts";
import { parseChooseArgs } from "./parse-choose-args.ts";

const GIB = 2 ** 30;

afterEach(() => void vi.restoreAllMocks());

/**
 * Parses the arguments of `choose` into a question (one configuration to measure), on a mocked
 * machine with 10 GiB of free disk space.
 */
function parseQuestion(...args: string[]) {
  vi.spyOn(fs, "statfsSync").mockReturnValue({ bavail: 10, frsize: GIB } as fs.StatsFs);
  vi.spyOn(os, "totalmem").mockReturnValue(16 * GIB);
  return parseChooseArgs(args, newDir())[0]!;
}

test("a scaled-down store fits the memory limit of the job", () => {
  const question = parseQuestion("--data", "16GB", "--memory", "8GB");
  fakeCgroups({ "/proc/self/cgroup": "0::/", "/sys/fs/cgroup/memory.max": `${GIB}` });
  expect(scaleToFitDisk(question, 2).bounds[0]!.memoryBytes / GIB).toBeCloseTo(0.4, 2);
});

test("data too large for the disk is scaled down, along with memory, cache and records", () => {
  // `asked` is the configuration before scaling, and `bounds` holds its memory limits.
  const asked = parseQuestion("--data", "16GB", "--memory", "8GB,4GB");
  const { dataBytes, bounds, workload, run, scale } = scaleToFitDisk(asked, 2);
  const fraction = dataBytes / (16 * GIB);
  expect(fraction).toBeCloseTo(0.1, 3);
  expect(bounds.map(({ memoryBytes }) => memoryBytes / dataBytes)).toEqual([0.5, 0.25]);
  expect(run.cacheBytes / dataBytes).toBe(0.125);
  expect(workload.records / asked.workload.records).toBeCloseTo(fraction, 6);
  expect(scale).toMatchObject({ asked: { dataBytes: 16 * GIB }, measured: { dataBytes } });
  expect(
    scaleToFitDisk(parseQuestion("--data", "2GB", "--memory", "1GB"), 2).scale,
  ).toBeUndefined();
});

test.each([
  [[], "requires --memory"],
  [["--memory", "8GB", "--need", "disk < 20 GB"], '"disk < 20 GB"'],
  [["--memory", "8GB", "--store", "redis"], "remove --store"],
])("with %j the data set cannot be scaled down", (args, advice) => {
  const asked = scaleToFitDisk(parseQuestion("--data", "16GB", ...args), 2);
  expect(() => checkDisk(asked, 2)).toThrow("--data 2048MB would fit");
  expect(() => parseQuestion("--data", "16GB", "--scale-to", "1GB", ...args)).toThrow(advice);
});

test("too many tuning profiles for the disk are rejected, with the number that fit", () => {
  expect(() => checkDisk(parseQuestion("--data", "1GB"), 9, true)).toThrow(
    "3 of the tuning profiles would",
  );
  expect(() => checkDisk(parseQuestion("--data", "1GB"), 4, true)).not.toThrow();
});

/**
 * Builds an engine's measurement at one data size, from the memory and reopen time of each trial.
 */
function createMeasurement(
  dataGiB: number,
  memoryMiB: readonly number[],
  reopenMs: readonly number[],
) {
  const dataBytes = dataGiB * GIB;
  const trialRows = memoryMiB.map((mebibytes, i) => {
    const peakMemoryBytes = mebibytes * 2 ** 20;
    return { engine: "e", peakMemoryBytes, diskBytes: 2 * dataBytes, reopenMs: reopenMs[i]! };
  });
  return { dataBytes, rows: [trialRows[0]!], trialRows };
}

const formatGrowthRow = (choice: Choice) =>
  buildGrowthTable(choice)!.cells[1]!.join().replaceAll("\u202f", " ");

test("growth per GiB is a range measured at two sizes, and extrapolates a scaled run", () => {
  const fullSize = createMeasurement(3, [2048, 2038, 2058], [90, 90, 90]);
  const growth = estimateGrowth(
    createMeasurement(1, [1024, 1024, 1024], [100, 100, 100]),
    fullSize,
  );
  expect(growth!.rows[0]!.perGiB).toEqual({
    peakMemoryBytes: GIB / 2,
    diskBytes: 2 * GIB,
    reopenMs: 0,
  });
  const choice = { rows: fullSize.rows, growth } as Choice;
  // Student's t is 4.30 for three trials: 4.30 x 10 MiB / sqrt(3) over 2 GiB is 12.4 MiB.
  expect(formatGrowthRow(choice)).toBe("e,+500 MiB to +524 MiB,+2.00 GiB,not measurable");
  const measured = { dataBytes: 3 * GIB, memoryBytes: 4 * GIB, cacheBytes: GIB };
  const asked = { dataBytes: 9 * GIB, memoryBytes: 12 * GIB, cacheBytes: 3 * GIB };
  const scaled = { ...choice, scale: { asked, measured } };
  expect(formatGrowthRow(scaled)).toBe("e,6.93 GiB to 7.07 GiB,18.0 GiB,not measurable");
});

test.each([-7, 0, 7])(
  "a difference of %d within the spread of the trials is not measurable",
  (difference) => {
    const around = (middle: number) => [middle, middle - 10, middle + 10];
    const fullSize = createMeasurement(2, around(120 + difference), around(50 + difference));
    const growth = estimateGrowth(createMeasurement(1, around(120), around(50)), fullSize);
    const [, memory, , reopen] = formatGrowthRow({ rows: fullSize.rows, growth } as Choice).split(
      ",",
    );
    for (const cell of [memory, reopen]) expect(cell).toMatch(/^not measurable \(up to \+\d/);
  },
);

test("growth in a result without ranges is shown as approximate", () => {
  const rows = [{ engine: "e", perGiB: { peakMemoryBytes: 0, diskBytes: GIB } }];
  const growth = { fromDataBytes: GIB, toDataBytes: 2 * GIB, rows };
  const choice = { growth, rows: [{ engine: "e" }] } as Choice;
  expect(formatGrowthRow(choice)).toBe("e,not measurable,about +1.00 GiB,–");
});

test("--growth measures a smaller store too, and finds that files grow with the data", async () => {
  const dir = newDir();
  repeatFirstTrials();
  const args = ["--reads", "100%", "--data", "4MB", "--seconds", "1", "--engines", "hashlog"];
  const dirArgs = ["--dir", path.join(dir, "data"), "--out", dir];
  const run = await countedCli("choose", ...args, "--growth", "on", ...dirArgs, "--json");
  const { growth } = choiceSchema.parse(JSON.parse(run.out));
  expect(growth!.toDataBytes / growth!.fromDataBytes).toBeCloseTo(4, 1);
  expect(growth!.rows[0]!.perGiB.diskBytes! / GIB).toBeCloseTo(1.1, 0);
  expect(growth!.rows[0]!.rangePerGiB!.diskBytes![0]).toBeGreaterThan(0);
  expect(fs.readFileSync(path.join(dir, "report.html"), "utf8")).toContain("Per additional GiB");
});
