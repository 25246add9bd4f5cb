import fs from "node:fs";
import os from "node:os";
import path from "node:path";
import { afterEach, expect, test, vi } from "vitest";
import { chooseCommand, questionsOf } from "../../../bench/cli/choose-flags.ts";
import { checkDisk, withinDisk } from "../../../bench/cli/choose-limits.ts";
import { processContext } from "../../../bench/cli/context.ts";
import { type Choice, choiceSchema } from "../../../reports/choice.ts";
import { growthOf, growthTable } from "../../../reports/choice-growth.ts";
import { repeatFirstStarts } from "../../support/repeated-starts.ts";
import { newDir } from "./new-dir.ts";
import { cli } from "./run-cli.ts";

const GIB = 2 ** 30;

afterEach(() => void vi.restoreAllMocks());

/** The question of these flags, on a disk with 10 GiB of room. */
function ask(...words: string[]) {
  vi.spyOn(fs, "statfsSync").mockReturnValue({ bavail: 10, bsize: GIB } as fs.StatsFs);
  vi.spyOn(os, "totalmem").mockReturnValue(16 * GIB);
  const command = chooseCommand().action(() => {});
  const flags = command.parse([...words, "--dir", newDir()], { from: "user" }).opts();
  return questionsOf(processContext([]), flags as never)[0]!;
}

test("data that the disk has no room for are scaled down with memory, cache and records", () => {
  const asked = ask("--data", "16GB", "--memory", "8GB,4GB");
  const { dataBytes, bounds, workload, run, scale } = withinDisk(asked, 2);
  const share = dataBytes / (16 * GIB);
  expect(share).toBeCloseTo(0.1, 3);
  expect(bounds.map(({ memoryBytes }) => memoryBytes / dataBytes)).toEqual([0.5, 0.25]);
  expect(run.cacheBytes / dataBytes).toBe(0.125);
  expect(workload.records / asked.workload.records).toBeCloseTo(share, 6);
  expect(scale).toMatchObject({ asked: { dataBytes: 16 * GIB }, measured: { dataBytes } });
  expect(withinDisk(ask("--data", "2GB", "--memory", "1GB"), 2).scale).toBeUndefined();
});

test.each([
  [[], "add --memory"],
  [["--memory", "8GB", "--need", "disk < 20 GB"], '"disk < 20 GB"'],
  [["--memory", "8GB", "--store", "redis"], "leave --store out"],
])("with %j no smaller store stands for the data", (words, cure) => {
  const asked = withinDisk(ask("--data", "16GB", ...words), 2);
  expect(() => checkDisk(asked, 2)).toThrow("--data 2048MB would fit");
  expect(() => ask("--data", "16GB", "--scale-to", "1GB", ...words)).toThrow(cure);
});

test("a disk that would fill with candidates is refused with the number that fits", () => {
  expect(() => checkDisk(ask("--data", "1GB"), 9, true)).toThrow("3 of the profiles would");
  expect(() => checkDisk(ask("--data", "1GB"), 4, true)).not.toThrow();
});

test("growth is the slope between two sizes, and projects a scaled answer", () => {
  const row = (peakMemoryBytes: number, diskBytes: number, reopenMs: number) => {
    return [{ engine: "e", peakMemoryBytes, diskBytes, reopenMs }];
  };
  const whole = { dataBytes: 3 * GIB, rows: row(2 * GIB, 6 * GIB, 90) };
  const growth = growthOf({ dataBytes: GIB, rows: row(GIB, 2 * GIB, 100) }, whole);
  const choice = { rows: whole.rows, growth } as Choice;
  const lineOf = (each: Choice) => growthTable(each)!.cells[1]!.join().replaceAll("\u202f", " ");
  expect(lineOf(choice)).toBe("e,+512 MiB,+2.00 GiB,no more");
  const measured = { dataBytes: 3 * GIB, memoryBytes: 4 * GIB, cacheBytes: GIB };
  const asked = { dataBytes: 9 * GIB, memoryBytes: 12 * GIB, cacheBytes: 3 * GIB };
  expect(lineOf({ ...choice, scale: { asked, measured } })).toBe("e,7.00 GiB,18.0 GiB,90.0 ms");
});

test("a second, smaller store shows that the files grow as the data do", async () => {
  const dir = newDir();
  repeatFirstStarts();
  const words = ["--reads", "100%", "--data", "4MB", "--seconds", "1", "--engines", "hashlog"];
  const places = ["--dir", path.join(dir, "data"), "--out", dir];
  const run = await cli("choose", ...words, "--growth", "on", ...places, "--json");
  const { growth } = choiceSchema.parse(JSON.parse(run.out));
  expect(growth!.toDataBytes / growth!.fromDataBytes).toBeCloseTo(4, 1);
  expect(growth!.rows[0]!.perGiB.diskBytes! / GIB).toBeCloseTo(1.1, 0);
  expect(fs.readFileSync(path.join(dir, "report.html"), "utf8")).toContain("Each GiB more");
});
