// The samples are output of db_bench of RocksDB 7.8.3, with most of its progress lines removed.

import { readFileSync } from "node:fs";
import { expect, test } from "vitest";
import { readExternalOutput } from "../../../../reports/addons/tools/formats.ts";
import { findAnyMetric } from "../../../../reports/analysis/metrics/external-metrics.ts";
import { fuzz } from "../../../support/fuzz.ts";
import { sliceBetween } from "../../slice-between.ts";

const sample = (suffix: string) =>
  readFileSync(new URL(`./samples/db-bench${suffix}.txt`, import.meta.url), "utf8");
const read = (text: string) => readExternalOutput(text, "out")!.runs;
const PLAIN = sample("");
const HISTOGRAM = sample("-histogram");
const REPEATS = sample("-repeats");

test("reads the rates, the keys found and the conditions", () => {
  const runs = read(PLAIN);
  expect(runs[2]).toEqual({
    name: "readrandom",
    process: 0,
    values: { opsPerSec: 170_291, mean: 5869, bytesPerSec: 12 * 2 ** 20 },
    foundReads: 12_787 / 20_000,
    conditions: [
      "Keys: 16 bytes each (+ 0 bytes user-defined timestamp)",
      "Values: 100 bytes each (50 bytes after compression)",
      "Entries: 20000",
      ...["Compression: Snappy", "threads: 1", "cpucache: 512 KB"],
      ...["prefix: 0 bytes", "keys per prefix: 0"],
      ...["write rate: 0 bytes/second", "read rate: 0 ops/second"],
      ...["compression sampling rate: 0", "memtablerep: SkipListFactory", "perf level: 1"],
      "warnings: Assertions are enabled; benchmarks unnecessarily slow",
    ],
  });
  // The line of the compaction says 7 ops/sec, which hides a change of a tenth.
  expect(runs[3]!.values.opsPerSec).toBe(1 / 0.142);
});

test("reads a line that was pasted with no-break spaces", () => {
  const pasted = PLAIN.replace(/^readseq.*/m, (line) => line.replaceAll(" ", "\u00a0"));
  expect(read(pasted)).toEqual(read(PLAIN));
});

test.each([
  ["14.684 micros/op 127628 ops/sec 0.031 seconds 4000 operations;", "2"],
  ["3.342 micros/op 336502 ops/sec 0.012 seconds 1000 operations; (499 of 500 found)", "2"],
  ["10.000 micros/op 399000 ops/sec 1.003 seconds 399996 operations;", "4"],
  [
    "1.000 micros/op 990000 ops/sec 0.005 seconds 5060 operations;\n" +
      "fill : 10.000 micros/op 380000 ops/sec 0.021 seconds 8000 operations;",
    "4",
  ],
  ["10.000 micros/op 1530000 ops/sec;", "about 16"],
  ["10.000 micros/op 99000 ops/sec 0.081 seconds 8000 operations;", "1"],
])("derives the threads from %s", (line, threads) => {
  const [run] = read(`Keys: 16 bytes each\nEntries: 2000\nwork : ${line}\n`);
  expect(run!.conditions).toContain(`threads: ${threads}`);
});

test("counts the threads of LevelDB in the histogram of a write, if some ended early", () => {
  const [run] = read(
    "Keys: 16 bytes each\nValues: 100 bytes each\nEntries: 100\n" +
      "overwrite : 2.500 micros/op; 110.0 MB/s\nMicroseconds per op:\n" +
      "Count: 400  Average: 2.5\nMin: 2.0  Median: 2.5  Max: 2.9\n[ 2, 3 ) 400 100%\n",
  );
  expect(run!.conditions).toContain("threads: 4");
});

test("numbers a benchmark that occurs again, and starts again at the next header", () => {
  const reads = read(PLAIN + PLAIN).filter(({ name }) => name.startsWith("readrandom"));
  expect(reads.map(({ name, process }) => [name, process])).toEqual([
    ["readrandom", 0],
    ["readrandom #2", 0],
    ["readrandom", 1],
    ["readrandom #2", 1],
  ]);
});

test("keeps repeats as runs of one benchmark, without the warm-up", () => {
  const reads = read(REPEATS).filter(({ name }) => name.startsWith("readrandom"));
  expect(reads.map(({ name, values }) => [name, values.opsPerSec])).toEqual([
    ["readrandom", 121_243],
    ["readrandom", 119_658],
    ["readrandom", 158_357],
    ["readrandom #2", 153_324],
  ]);
});

test("gives the percentiles that db_bench printed, whatever histograms the statistics have", () => {
  const statistics = "Count: 5 Average: 1.0\nMin: 1  Median: 1  Max: 1\n[  0,  1 ]  5 100%\n";
  const { p50, p99, p999, max } = read(HISTOGRAM + statistics)[0]!.values;
  const printed = [p50, p99, p999, max].map((ns) => (ns! / 1000).toFixed(2));
  expect(printed).toEqual(["8.68", "43.78", "3275.00", "11905.00"]);
});

test("reads the format of LevelDB between progress lines", () => {
  const lines = [
    "Keys:       16 bytes each",
    "... finished 100 ops    \rfillseq      :       2.500 micros/op;   44.3 MB/s",
    "Microseconds per op:",
    "Count: 200  Average: 2.5000  StdDev: 0.50",
    "Min: 2.0000  Median: 3.0000  Max: 3.5000",
    "[       2,       3 )     100  50.000%  50.000% ##########",
    "[       3,       4 )     100  50.000% 100.000% ##########",
  ];
  const [run] = read(lines.join("\n"));
  expect(run!.values).toMatchObject({ opsPerSec: 400_000, mean: 2500, p50: 3000, max: 3500 });
});

test.each([
  [PLAIN, "fillrandom", "a result is missing"],
  [PLAIN, "56616 ops", "damaged or cut off"],
  [PLAIN, ".3 MB/s\nDB path", "damaged or cut off"],
  [HISTOGRAM, "(    9900,", "the histogram is damaged"],
  [REPEATS, "readrandom [AVG 2", "a result is missing"],
])("refuses output that is cut off, case %#", (text, end, problem) => {
  const cut = sliceBetween(text, "", end);
  expect(() => read(cut)).toThrow(problem);
  expect(() => read(cut)).toThrow(/^out, line \d+: /);
});

test("refuses a damaged result and a failure", () => {
  expect(() => read(PLAIN.replace("56616", "566 log 16"))).toThrow("the result is damaged");
  expect(() => read(`${PLAIN}put error: IO error\n`)).toThrow("db_bench failed: put error");
});

test("returns finite values of known metrics, or refuses, for any input", () => {
  fuzz({
    samples: [HISTOGRAM, REPEATS].map((text) => Buffer.from(text)),
    rejectionCodes: ["REPORT_EXTERNAL"],
    accepts(input) {
      const { runs } = readExternalOutput(Buffer.from(input).toString(), "out", "db_bench")!;
      for (const [name, value] of runs.flatMap(({ values }) => Object.entries(values))) {
        if (!findAnyMetric(name) || !Number.isFinite(value)) throw new Error(`${name}: ${value}`);
      }
      return true;
    },
  });
});

test("refuses a last line that may have lost its count of found records", () => {
  const line =
    "readrandom   :       1.000 micros/op 1000000 ops/sec 0.001 seconds 1000 operations;";
  expect(() => read(line)).toThrow("damaged or cut off");
});
