import { readFileSync } from "node:fs";
import { describe, expect, it } from "vitest";
import { CRITERION } from "../../../../reports/addons/tools/criterion.ts";
import { findAnyMetric } from "../../../../reports/analysis/metrics/external-metrics.ts";
import { fuzz } from "../../../support/fuzz.ts";

// The samples are the output of Criterion 0.8. Only the verbose one includes standard error.
const readSample = (name: string) =>
  readFileSync(new URL(`./samples/criterion-${name}.txt`, import.meta.url), "utf8");
const REPORT = readSample("report");
const VERBOSE = readSample("verbose");
const BENCHER = readSample("bencher");
const LONG = "long".repeat(25);
const MESSAGE = '{"reason":"benchmark-complete","id":"a","typical":{"estimate":1.5,"unit":"ns"}}\n';

const read = (text: string) => CRITERION.read(text, "out").runs;
const readPairs = (text: string) => read(text).map((run) => [run.name, run.values]);
const formatTime = (name: string, estimate = "2 ns") =>
  `${name.padEnd(24)}time:   [1 ps ${estimate} 9 s]\n`;
const formatThroughput = (estimate: string) => `  thrpt:  [1  B/s ${estimate} 9 GiB/s]\n`;
const A = formatTime("a");
const B = formatTime("b");

describe("the reader of Criterion", () => {
  it("reads the estimate of each benchmark in a report", () => {
    expect(readPairs(REPORT)).toEqual([
      ["sum", { time: 316.87 }],
      ["a name that is longer than its column", { time: 359.18 }],
      ["exactly 23 characters..", { time: 396.22 }],
      [`${LONG}...`, { time: 245.77 }],
      [`${LONG}... #2`, { time: 194.15 }],
      ["copy/binary", { time: 436, bytesPerSec: 2.1873 * 2 ** 30 }],
      ["copy/elements", { time: 326.67 }],
      ["cpu/sum", { "lower.cycles": 807.36 }],
    ]);
  });

  it("ignores progress, changes in percent and verbose statistics", () => {
    expect(readPairs(VERBOSE)).toEqual([
      ["a name that is longer than its column", { time: 270.66 }],
      ["copy/binary", { time: 265.6, bytesPerSec: 3.5906 * 2 ** 30 }],
    ]);
  });

  it.each(Object.entries({ ps: 0.002, us: 2e3, µs: 2e3, ms: 2e6, s: 2e9 }))(
    "converts %s",
    (unit, time) => expect(read(formatTime("a", `2.0 ${unit}`))[0]?.values).toEqual({ time }),
  );

  it.each(Object.entries({ "  B/s": 2, "KiB/s": 2048, "MB/s": 2e6, "Mb/s": undefined }))(
    "converts %s, unless it counts bits",
    (unit, rate) =>
      expect(read(A + formatThroughput(`2 ${unit}`))[0]?.values.bytesPerSec).toBe(rate),
  );

  it("gives the filter a name without the dots and the number that the report adds", () => {
    const readFilterNames = (text: string) => read(text).flatMap((run) => run.filterName ?? []);
    expect(readFilterNames(REPORT)).toEqual([LONG, LONG]);
    const names = ["a", "a #2", "b #2", "c..."];
    expect(readFilterNames(names.map((name) => formatTime(name)).join(""))).toEqual(["a"]);
  });

  it("reads the bencher format, with the same names", () => {
    const runs = read(BENCHER);
    expect(runs.map((run) => run.name)).toEqual(read(REPORT).map((run) => run.name));
    expect([runs[0]?.values, runs[7]?.values]).toEqual([{ time: 199 }, { "lower.cycles": 571 }]);
  });

  it("reads libtest's lines, and a result that a log separates from its name", () => {
    const text = [
      "running 2 tests",
      "test works ... ignored",
      "test a   ... bench:       1,234.50 ns/iter (+/- 5.10) = 829 MB/s",
      "test result: ok. 0 passed; 0 failed; 1 ignored; 1 measured; 0 filtered out",
      "test __proto__ ... opened 3 files",
      "bench:          14 ns/iter (+/- 1)\n",
    ].join("\n");
    expect(readPairs(text)).toEqual([
      ["a", { time: 1234.5 }],
      ["__proto__", { time: 14 }],
    ]);
  });

  it("reads the messages of cargo-criterion instead of its text", () => {
    expect(readPairs(A + MESSAGE)).toEqual([["a", { time: 1.5 }]]);
  });

  it("takes the name from the progress line if other output precedes it", () => {
    expect(read(`Benchmarking a: Warming up for 1 s\nopened ${A}`)[0]?.name).toBe("a");
  });

  it("counts appended outputs as processes", () => {
    expect(read(A + B + A + B).map((run) => run.process)).toEqual([0, 0, 1, 1]);
  });

  it.each([
    [A + B + A, "3: the name repeats"],
    [A + A + B, "2: the name repeats"],
    [A + B + A + A + B, "3: the name repeats"],
    [` Running benches/x.rs (x)\n${A} Running benches/y.rs (y)\n${A}`, "4: the name repeats"],
    [`opened ${A}`, "1: the name is missing or mixed"],
    [`${LONG}\nlog\n${formatTime("")}`, "3: the name is missing or mixed"],
    [`${A.slice(0, -4)}\n`, "1: the result is damaged"],
    [A + B.slice(0, 26), "2: the line is cut off"],
    [formatThroughput("2 MB/s"), "1: the throughput has no time"],
    [`${A}Benchmarking b: Warming up for 1 s\n`, "2: the benchmark has no complete result"],
    [`Benchmarking b: Warming up for 1 s\n${A}`, "1: the benchmark has no complete result"],
    [`test a ... bench: 1,2\n${BENCHER}`, "1: the benchmark has no complete result"],
    ["bench: 1 ns/iter (+/- 0)\n", "1: the result has no name"],
    [`${A}thread 'main' (7) panicked at benches/x.rs:1:1:\n`, "2: the benchmark failed"],
    [`${MESSAGE.slice(0, -5)}\n`, "1: the message is not valid JSON"],
    [MESSAGE.replace("1.5", "null"), "1: the message has no id or no typical estimate"],
    [MESSAGE.replace("1.5", "1e999"), "1: the value is negative or not finite"],
  ])("refuses %j", (text, message) => {
    expect(() => read(text)).toThrow(`out, line ${message}`);
  });

  it("recognises each form, but not a run of tests", () => {
    for (const text of [REPORT, BENCHER, MESSAGE]) expect(CRITERION.recognizes(text)).toBe(true);
    expect(CRITERION.recognizes("running 1 test\ntest works ... ok\n")).toBe(false);
  });

  it("returns valid values for mutated output, or refuses it", () => {
    fuzz({
      samples: [REPORT, VERBOSE, BENCHER, MESSAGE].map((text) => Buffer.from(text)),
      rejectionCodes: ["REPORT_EXTERNAL"],
      accepts: (input) => {
        for (const { values } of read(Buffer.from(input).toString())) {
          for (const [name, value] of Object.entries(values)) {
            if (!findAnyMetric(name) || !Number.isFinite(value)) throw new Error(name);
          }
        }
        return true;
      },
    });
  });
});

it("does not rename a benchmark for spaces at the end of a line", () => {
  const name = "a name that is longer than its column";
  const text = `${name}  \n${" ".repeat(24)}time:   [1.0 ns 2.0 ns 3.0 ns]  \n`;
  expect(CRITERION.read(text, "out").runs.map((run) => run.name)).toEqual([name]);
});

it.each([
  "scan\u00a0\u00a0time:\u00a0\u00a0\u00a0[1.9\u00a0us\u00a02.0\u00a0us\u00a02.1\u00a0us]",
  "scan time: [1.9 \u03bcs 2.0 \u03bcs 2.1 \u03bcs]",
])("reads the pasted line %s", (line) => {
  expect(CRITERION.recognizes(line)).toBe(true);
  expect(CRITERION.read(`${line}\n`, "out").runs).toMatchObject([
    { name: "scan", values: { time: 2000 } },
  ]);
});
