import fs from "node:fs";
import { expect, test } from "vitest";
import { readExperiment } from "../../bench/spec/experiment-input.ts";
import type { Row } from "../../reports/model/result.ts";
import { fillRegions, listRegions } from "../../scripts/result-markdown.ts";
import {
  EXPERIMENTS,
  EXPERIMENTS_DIR,
  RESULT_TABLES,
  TABLE_PAGES,
} from "../../scripts/result-tables.ts";
import { makeResult, makeRow } from "../reports/fixture.ts";

const MIB = 2 ** 20;
const PAGE = "docs/results/engines.md";

function makeRuns(engine: string, rates: number[], memoryMiB = 100, over: Partial<Row> = {}) {
  return rates.map((opsPerSec, i) => {
    const row = makeRow({ engine, opsPerSec, run: i + 1, operations: ["READ"], intervals: 2 });
    const costs = { ...row.costs!, peakAnonymousBytes: memoryMiB * MIB };
    return { ...row, costs, ...over };
  });
}

function fill(name: string, rows: readonly Row[], file = PAGE): string {
  const page = `Before.\n<!-- results: ${name} -->\nold\n<!-- end -->\nAfter.\n`;
  const filled = fillRegions(page, file, new Map([["ycsb", makeResult(rows)]]));
  return filled.replaceAll(/[^\S\n]/g, " ");
}

function readCells(page: string, label = "A: half updates"): string[] {
  const line = page.split("\n").find((each) => each.startsWith(`| ${label} |`))!;
  return line.slice(2, -2).split(" | ").slice(1);
}

const LSM = makeRuns("lsm", [200, 200, 200], 180);

test("a cell has the median and the ratio, and a mark only if the comparison decides", () => {
  const page = fill("ycsb", [
    ...LSM,
    ...makeRuns("rocksdb-native", [100, 101, 99]),
    ...makeRuns("pebble", [900, 1000, 1100]),
    ...makeRuns("fjall", [150, 190, 240]),
  ]);
  const [own, slower, faster, noisy] = readCells(page);
  expect(own).toBe("200/s");
  expect(slower).toMatch(/^100\/s<br>2\.00 \(1\.\d\d to 2\.\d\d\) ▲$/);
  expect(faster).toMatch(/^1\.00 k\/s<br>0\.20 \(.*\) ▼$/);
  expect(noisy).toMatch(/^190\/s<br>1\.05 \(0\.\d\d to \d\.\d\d\)$/);
  expect(page).toMatch(/^Before\.\n.*\[ycsb\.yaml\]\(experiments\/ycsb\.yaml\).*\nAfter\.\n$/s);
  expect(page).not.toContain("old");
});

test("memory is shown above that of null, and less of it is better", () => {
  const rows = [...LSM, ...makeRuns("rocksdb-native", [1, 1, 1], 120)];
  const page = fill("ycsb", [...rows, ...makeRuns("null", [1, 1, 1], 60)]);
  const cells = readCells(page, "its memory");
  expect(cells).toEqual(["120 MiB", "60.0 MiB<br>2.00 (2.00 to 2.00) ▼", "–", "–", "–"]);
  expect(readCells(fill("ycsb", rows), "its memory")).toEqual(["–", "–", "–", "–", "–"]);
});

test("a lead that the cost of a driver can explain has its own mark", () => {
  const driverOverhead = { operationNs: 8e6, getNs: 0, putNs: 0, scanNs: 0, recordNs: 0 };
  const over = { driverOverhead: { ...driverOverhead, durability: "os" } };
  const page = fill("ycsb", [...LSM, ...makeRuns("pebble", [100, 100, 100], 100, over)]);
  expect(readCells(page)[2]).toMatch(/2\.00 \(2\.00 to 2\.00\) ○$/);
});

test("memory gets no ratio if most of it is in mapped files", () => {
  const mapped = makeRuns("lmdb-native", [1, 1, 1], 80).map((row) => {
    return { ...row, costs: { ...row.costs!, peakSharedBytes: 300 * MIB } };
  });
  const page = fill("ycsb", [...LSM, ...mapped, ...makeRuns("null", [1, 1, 1], 60)]);
  expect(readCells(page, "its memory").at(-1)).toBe("20.0 MiB (and mapped files)");
});

test("a table names the range of the runs of its workloads", () => {
  const scans = makeRuns("lsm", [1, 1, 1, 1, 1], 100, { benchmark: "workloade" });
  expect(fill("ycsb", LSM)).toContain("; 3 runs each");
  expect(fill("ycsb", [...LSM, ...scans])).toContain("; 3 to 5 runs each");
});

test("the largest size on disk is that of a sample, not the final one", () => {
  const makeSized = (engine: string, sampledMiB: number[], finalMiB: number) => {
    const samples = sampledMiB.map((size, atMs) => ({ atMs, stats: { diskBytes: size * MIB } }));
    const stats = { diskBytes: finalMiB * MIB };
    return makeRuns(engine, [1], 100, { benchmark: "overwrite", samples, stats });
  };
  const rows = [
    ...makeSized("lsm", [100, 300, 200], 150),
    ...makeSized("rocksdb-native", [100], 400),
    ...makeSized("pebble", [], 400),
  ];
  const page = "<!-- results: sustained -->\n<!-- end -->";
  const filled = fillRegions(page, PAGE, new Map([["sustained", makeResult(rows)]]));
  const cells = readCells(filled.replaceAll(/[^\S\n]/g, " "), "their largest size on disk");
  expect(cells).toEqual(["300 MiB", "100 MiB", "–", "–"]);
});

test("unusable runs, too few runs and another durability are not compared", () => {
  const rows = [
    ...LSM,
    ...makeRuns("rocksdb-native", [100, 100, 100], 100, { errors: 5 }),
    ...makeRuns("pebble", [100, 100]),
    ...makeRuns("fjall", [0], 100, { failure: "crashed" }),
    ...makeRuns("lmdb-native", [100, 100, 100], 100, { durability: "group" }),
  ];
  const expected = ["200/s", "100/s (errors)", "100/s", "– (failed)", "100/s (durability group)"];
  expect(readCells(fill("ycsb", rows))).toEqual(expected);
});

const TUNED = makeRuns("r.tiered.lz4", [100, 100, 100], 100, {
  store: { engine: "rocksdb-native", label: "r.tiered.lz4" },
});

test("a line of profiles precedes the lines that were measured with them", () => {
  const reads = makeRuns("rocksdb-native", [1, 1, 1], 100, { benchmark: "workloadc" });
  const lines = fill("ycsb", [...LSM, ...TUNED, ...reads]).split("\n");
  const named = lines.flatMap((line, i) => {
    return line.startsWith("| *profiles*") ? [[line.split(" | ")[2], lines[i + 1]![2]]] : [];
  });
  expect(named).toEqual([
    ["*tiered, lz4*", "A"],
    ["*defaults*", "C"],
  ]);
});

test("the summary has one number a cell, and says which lines have no result", () => {
  const page = fill("summary", [...LSM, ...TUNED], "README.md");
  expect(page).toContain("(docs/results/experiments/ycsb.yaml) | 100/s | – | – | – | 200/s |");
  expect(page).toContain("[gets, all cached](docs/results/experiments/cached.yaml) | not measured");
  expect(page).not.toContain("profiles");
});

test("one line names the date, the machine and the versions", () => {
  const driverOverhead = { operationNs: 1 } as NonNullable<Row["driverOverhead"]>;
  const page = fill("machine", makeRuns("pebble", [1], 1, { driverOverhead }));
  expect(page).toMatch(/Measured 2026-01-31 on .* cores, .*, with Node .*, pebble 1\.2\.3\.\n/);
  expect(fill("machine", makeRuns("pebble", [1], 1, { via: "driver" }))).toBe(page);
  const stats = {
    library: { version: "1", sha256: "0", hasAssertions: false, hasHardwareCrc: false },
  };
  const slowed = makeRuns("rocksdb-native", [1], 1, { driverOverhead, stats });
  expect(fill("machine", slowed)).toContain("rocksdb-native 1.2.3 (software CRC).");
});

test("the pages have one region for each table, and the tables use every experiment file", () => {
  const regions = TABLE_PAGES.flatMap((page) => listRegions(fs.readFileSync(page, "utf8")));
  const expected = [...Object.keys(RESULT_TABLES), ...TABLE_PAGES.map(() => "machine"), "chart"];
  expect(regions.map(({ name }) => name).sort()).toEqual(expected.sort());
  const lines = Object.values(RESULT_TABLES).flatMap((table) => table.lines);
  expect(new Set(lines.map(({ experiment }) => experiment))).toEqual(new Set(EXPERIMENTS));
  const files = EXPERIMENTS.map((name) => `${name}.yaml`);
  expect(fs.readdirSync(EXPERIMENTS_DIR).sort()).toEqual(files.sort());
});

test.each(EXPERIMENTS)("%s.yaml has the workloads that its tables show", async (name) => {
  const { parts } = await readExperiment(`${EXPERIMENTS_DIR}/${name}.yaml`, {});
  const workloads = parts.flatMap(({ settings }) => settings.workload.flatMap((w) => w.name));
  const lines = Object.values(RESULT_TABLES).flatMap((table) => table.lines);
  for (const { benchmark } of lines.filter(({ experiment }) => experiment === name))
    expect(workloads).toContain(benchmark.split("#")[0]);
});
