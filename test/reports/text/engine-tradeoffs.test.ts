import { expect, test } from "vitest";
import { formatWhy } from "../../../bench/cli/terminal/why-table.ts";
import { formatChartPointsCsv } from "../../../reports/addons/charts/chart-points.ts";
import type { Row } from "../../../reports/model/result.ts";
import { reportCharts, reportHtml } from "../../../reports/page/report-page.ts";
import { toPlainText } from "../../../reports/text/layout/table.ts";
import { makeResult, makeRow } from "../fixture.ts";

const OPERATIONS = { workloada: ["READ", "UPDATE"], workloadc: ["READ"], workloade: ["SCAN"] };

/** The write amplification of each run, and the file reads of a get and of a scan. */
interface Costs {
  readonly writes: readonly number[];
  readonly get?: number;
  readonly scan?: number;
}

function makeRows(engines: Readonly<Record<string, Costs>>, over: Partial<Row> = {}): Row[] {
  return Object.entries(engines).flatMap(([engine, { writes, get, scan }]) => {
    return Object.entries(OPERATIONS).flatMap(([benchmark, operations]) => {
      return writes.map((writeAmplification, i) => {
        const row = makeRow({ engine, benchmark, operations, run: i + 1, intervals: 2 });
        const counted = row.operations + row.warmup.operations;
        // The mixed workload has other values, which must not appear.
        const perRead = { workloadc: get, workloade: scan, workloada: get && 99 }[benchmark];
        const fileReads = perRead === undefined ? {} : { fileReads: perRead * counted };
        const written = benchmark === "workloada" && { writeAmplification, userBytesWritten: 1e6 };
        return { ...row, stats: { ...fileReads, ...written }, ...over };
      });
    });
  });
}

function print(rows: readonly Row[], width = 100): string {
  return toPlainText(formatWhy(makeResult(rows), width));
}

const PAIR = {
  log: { writes: [2, 2.02, 1.98], get: 0.5, scan: 30 },
  tree: { writes: [5.2, 5.25, 5.15], get: 0.5, scan: 2 },
};

test("each cost comes from its own workload, and each engine gets a sentence", () => {
  expect(print(makeRows(PAIR)).split("\n")).toEqual([
    "Why they differ: writes in YCSB A, gets in YCSB C, scans in YCSB E",
    "        write  file reads  file reads",
    "engine  ampl.     per get    per scan",
    "log      2.00        0.50        30.0",
    "tree     5.20        0.50        2.00",
    "log writes the fewest bytes, but needs 15 times as many file reads per scan as tree.",
    "tree needs the fewest file reads per scan, but writes 2.6 times as many bytes as log.",
    "",
    "",
  ]);
});

test("a value that an engine does not report is a dash, and no strength", () => {
  const text = print(makeRows({ ...PAIR, mine: { writes: [3, 3.03, 2.97] } }));
  expect(text).toMatch(/^mine +3\.00 +– +–$/m);
  expect(text).toMatch(/^mine writes 1\.5 times as many bytes as log\.$/m);
  expect(text).not.toContain("fewest file reads");
});

test("a difference within the noise, or from one run, gets no sentence", () => {
  expect(print(makeRows({ a: { writes: [1, 4, 2] }, b: { writes: [5, 2, 3] } }))).not.toMatch(
    /\.$\n\n/m,
  );
  expect(print(makeRows({ a: { writes: [1] }, b: { writes: [5] } }))).toMatch(/^b +5\.00\n\n$/m);
});

test("a rare large rewrite counts towards the write amplification", () => {
  expect(print(makeRows({ ...PAIR, snapshots: { writes: [1, 1, 4] } }))).toMatch(
    /^snapshots +2\.00 /m,
  );
});

test("a cost of zero gives no infinite factor, and a negligible one no weakness", () => {
  const cached = { writes: [2, 2, 2], get: 0 };
  expect(print(makeRows({ cached, log: PAIR.log }))).toContain(
    "log needs far more file reads per get",
  );
  expect(print(makeRows({ cached, other: { ...cached, get: 0.01 } }))).not.toContain("needs");
});

test("the values of runs with errors are in brackets, and are not compared", () => {
  const text = print([
    ...makeRows({ log: PAIR.log }),
    ...makeRows({ tree: PAIR.tree }, { errors: 500 }),
  ]);
  expect(text).toMatch(/^tree +\(5\.20\) /m);
  expect(text).toMatch(/not compared: errors\.\n\n$/);
});

test("the counters of this release have no warm-up, and a user's engine is listed", () => {
  const rows = makeRows(PAIR, { costsRevision: 3, external: true }).map((row) => {
    return { ...row, warmup: { operations: 9 * row.operations, ms: 1 } };
  });
  const { operations, stats } = rows.find(({ benchmark }) => benchmark === "workloadc")!;
  const perGet = (Number(stats.fileReads) / operations).toFixed(2);
  expect(print(rows)).toMatch(new RegExp(`^log +2.00 +${perGet} `, "m"));
});

test("the memory of an engine that maps its data is marked, and is no strength", () => {
  const withMemory = (engine: string, engineMemoryBytes: number, mappedBytes: number) => {
    return makeRows({ [engine]: PAIR.log }).map((row) => {
      return { ...row, costs: { ...row.costs, engineMemoryBytes, mappedBytes } as Row["costs"] };
    });
  };
  const text = print([...withMemory("maps", 2 ** 23, 2 ** 29), ...withMemory("reads", 2 ** 27, 0)]);
  expect(text).toMatch(/^maps .* 8\.00 MiB \+ mapped /m);
  expect(text).not.toContain("needs");
});

test("the special cases of db_bench give way to its typical benchmarks", () => {
  const operations = { fillseq: "INSERT", fillrandom: "INSERT", readmissing: "READ" };
  const all = { ...operations, readrandom: "READ", readseq: "SCAN", seekrandom: "SCAN" };
  const rows = ["a", "b"].flatMap((engine) => {
    return Object.entries(all).map(([benchmark, operation]) => {
      const over = { stats: { writeAmplification: 2, fileReads: 1 } };
      return makeRow({ engine, benchmark, operations: [operation], intervals: 2, over });
    });
  });
  expect(print(rows)).toContain("writes in fillrandom, gets in readrandom, scans in seekrandom");
});

test("a variant is compared with the first one of its engine", () => {
  const variants = { base: [2, 2, 2], less: [1, 1, 1], more: [4, 4, 4] };
  const rows = Object.entries(variants).flatMap(([label, writes]) => {
    return makeRows({ [label]: { writes } }, { store: { engine: "lsm", label } });
  });
  expect(print(rows)).toContain("more writes 2.0 times as many bytes as base.");
});

test("a single engine gets no table, and a narrow terminal gets two", () => {
  expect(print(makeRows({ log: PAIR.log }))).toBe("");
  expect(print(makeRows(PAIR), 30).match(/^engine /gm)).toHaveLength(2);
});

test("the report has the same sentences, and a chart that can be exported", () => {
  const results = [makeResult(makeRows(PAIR))];
  expect(reportHtml(results)).toContain("but writes 2.6 times as many bytes as log.</li>");
  const chart = reportCharts(results).find(({ id }) => id === "engine-costs")!;
  const csv = formatChartPointsCsv(chart, []);
  expect(csv).toMatch(/^tree,write ampl\.,2\.6,/m);
  expect(csv).toMatch(/^log,reads\/scan,15,/m);
});
