import fs from "node:fs";
import { expect, test } from "vitest";
import { readExperiment } from "../../../bench/spec/experiment-input.ts";
import type { Row } from "../../../reports/model/result.ts";
import { fillRegions, listRegions } from "../../../scripts/publish-results/result-markdown.ts";
import {
  EXPERIMENTS,
  EXPERIMENTS_DIR,
  type ExperimentName,
  RESULT_TABLES,
  SERVICE_ENGINES,
  SUMMARY_LINES,
  TABLE_PAGES,
} from "../../../scripts/publish-results/result-tables.ts";
import { makeResult, makeRow } from "../../reports/fixture.ts";

const MIB = 2 ** 20;
const PAGE = "docs/results/engines.md";

function makeRuns(engine: string, rates: number[], memoryMiB = 100, over: Partial<Row> = {}) {
  return rates.map((opsPerSec, i) => {
    const row = makeRow({ engine, opsPerSec, run: i + 1, operations: ["READ"], intervals: 2 });
    const costs = { ...row.costs!, peakAnonymousBytes: memoryMiB * MIB };
    return { ...row, costs, ...over };
  });
}

function fill(name: string, rows: readonly Row[], experiment: ExperimentName = "ycsb"): string {
  const page = `Before.\n<!-- results: ${name} -->\nold\n<!-- end -->\nAfter.\n`;
  const file = name === "summary" ? "README.md" : PAGE;
  const filled = fillRegions(page, file, new Map([[experiment, makeResult(rows)]]));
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

function readMemoryCells(rows: readonly Row[], engines: readonly string[]): string[] {
  const gets = rows.map((row) => ({ ...row, benchmark: "readrandom" }));
  const page = fill("cached", gets, "cached");
  return engines.map((engine) => readCells(page, `\`${engine}\``)[1]!);
}

test("memory is shown above that of null, and less of it is better", () => {
  const rows = [...LSM, ...makeRuns("rocksdb-native", [1, 1, 1], 120)];
  const engines = ["lsm", "rocksdb-native", "pebble"];
  const cells = readMemoryCells([...rows, ...makeRuns("null", [1, 1, 1], 60)], engines);
  expect(cells).toEqual(["120 MiB", "60.0 MiB<br>2.00 (2.00 to 2.00) ▼", "–"]);
  expect(readMemoryCells(rows, engines)).toEqual(["–", "–", "–"]);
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
  const rows = [...LSM, ...mapped, ...makeRuns("null", [1, 1, 1], 60)];
  expect(readMemoryCells(rows, ["lmdb-native"])).toEqual(["20.0 MiB (and mapped files)"]);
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

test("a table of many engines has a row for each, and a line takes only its own factors", () => {
  const makeGets = (engine: string, clients: number, rate: number) => {
    return makeRuns(engine, [rate, rate, rate], 100, {
      benchmark: "readrandom",
      factors: { clients },
    });
  };
  const rows = [1, 16].flatMap((clients) => [
    ...makeGets("lsm", clients, 100),
    ...makeGets("redb", clients, 50 * clients),
  ]);
  const page = fill("uncached-gets", rows, "uncached-gets");
  expect(page).toContain("|  | gets, 1 client | gets, 16 clients |");
  const [one, many] = readCells(page, "`redb`");
  expect(one).toMatch(/^50\.0\/s<br>2\.00 .* ▲$/);
  expect(many).toMatch(/^800\/s<br>0\.13 .* ▼$/);
});

/** Every engine without given runs is slow. */
function summarizeFeed(runs: Record<string, Row[]>): string[] {
  const rows = SERVICE_ENGINES.flatMap((name) => runs[name] ?? makeRuns(name, [10, 11, 12]));
  const feeds = rows.map((row) => ({ ...row, benchmark: "feed" }));
  return readCells(fill("summary", feeds, "feed"), `[feed](${EXPERIMENTS_DIR}/feed.yaml)`);
}

test("the summary names the winner, and the best engine of each kind", () => {
  const pebble = makeRuns("pebble", [150, 151, 149]);
  const redb = makeRuns("redb", [800, 801, 799]);
  const cells = summarizeFeed({ lsm: LSM, "rocksdb-native": TUNED, pebble, redb });
  expect(cells).toEqual(["`redb`", "`pebble` 150/s", "`redb` 800/s", "200/s"]);
  expect(fill("summary", LSM)).toContain(`[feed](${EXPERIMENTS_DIR}/feed.yaml) | not measured |`);
});

test("the summary names no single winner that the runs have not shown", () => {
  const [winners] = summarizeFeed({ lsm: LSM, pebble: makeRuns("pebble", [170, 190, 210]) });
  expect(winners).toBe("`lsm` or `pebble`");
});

test.each([
  ["too few runs", makeRuns("rocksdb-native", [400, 400])],
  ["no runs", []],
  ["two stores", [...TUNED, ...makeRuns("rocksdb-native", [400, 400, 400])]],
])("the summary names an engine with %s beside the winner", (_, rows) => {
  const [winners] = summarizeFeed({ lsm: LSM, "rocksdb-native": rows });
  expect(winners).toBe("`lsm` (not ranked: `rocksdb-native`)");
});

test("lsm cannot win with a durability that the others did not have", () => {
  const lsm = makeRuns("lsm", [200, 200, 200], 100, { durability: "memory" });
  const [winners] = summarizeFeed({ lsm, "rocksdb-native": TUNED });
  expect(winners).toBe("`rocksdb-native` (not ranked: `lsm`)");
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
  const machines = TABLE_PAGES.map(() => "machine");
  const expected = [...Object.keys(RESULT_TABLES), ...machines, "summary", "chart"];
  expect(regions.map(({ name }) => name).sort()).toEqual(expected.sort());
  const lines = Object.values(RESULT_TABLES).flatMap((table) => table.lines);
  expect(new Set(lines.map(({ experiment }) => experiment))).toEqual(new Set(EXPERIMENTS));
  const files = EXPERIMENTS.map((name) => `${name}.yaml`);
  expect(fs.readdirSync(EXPERIMENTS_DIR).sort()).toEqual(files.sort());
});

test.each(EXPERIMENTS)("%s.yaml measures each engine of each line that shows it", async (name) => {
  const { parts } = await readExperiment(`${EXPERIMENTS_DIR}/${name}.yaml`, {});
  const summary = { engines: SERVICE_ENGINES, lines: SUMMARY_LINES };
  for (const { engines, lines } of [...Object.values(RESULT_TABLES), summary]) {
    for (const { label, benchmark, factors } of lines.filter((it) => it.experiment === name)) {
      const measured = parts
        .filter((part) => factors.part === undefined || factors.part.includes(part.name))
        .filter(({ settings }) => settings.workload.some((it) => it.name.includes(benchmark)))
        .flatMap(({ settings }) => settings.engine.map((engine) => engine.name));
      // A second store of one engine would be mixed into its cell.
      expect(measured.filter((it) => it !== "null").sort(), label).toEqual(engines.toSorted());
    }
  }
});
