import { readFileSync } from "node:fs";
import { describe, expect, it } from "vitest";
import { readExternalOutput } from "../../../../reports/addons/tools/formats.ts";
import { GO } from "../../../../reports/addons/tools/go.ts";
import { findAnyMetric } from "../../../../reports/analysis/metrics/external-metrics.ts";
import { fuzz } from "../../../support/fuzz.ts";

// Both samples are the output of Go 1.26, for benchmarks that log, print and skip. Their tabs are
// escaped, since no file of this repository contains one.
const readSample = (name: string) =>
  readFileSync(new URL(`./samples/go-${name}.txt`, import.meta.url), "utf8").replace(/\\t/g, "\t");
const PACKAGES = readSample("packages");
const VERBOSE = readSample("verbose");
const HEADER = "goos: linux\ngoarch: amd64\npkg: p\ncpu: X\n";
const LINE = "BenchmarkA-2 \t 10\t 5 ns/op\n";

const read = (text: string) => GO.read(text, "out");
const readProcesses = (text: string) => read(text).runs.map((run) => run.process);
const readValues = (pairs: string) => read(`BenchmarkA 1 ${pairs}\n`).runs[0]?.values;

describe("the reader of Go", () => {
  it.each([
    ["on its own line", "ready\n      10\t         3.000 keys/op\n", { "custom.keys/op": 3 }],
    ["after the output", "ready      10\t         3.000 keys/op\n", { "custom.keys/op": 3 }],
    ["unless one with a time follows", "ready\n7\t3 keys\n      10\t 8 ns/op\n", { time: 8 }],
  ])("reads the result without a time of a benchmark that prints, %s", (_, rest, values) => {
    const printing = (name: string) => `Benchmark${name}-2 \t${rest}`;
    const { runs } = read(`${HEADER}${printing("B")}${LINE}${printing("C")}PASS\n`);
    expect(runs.map((run) => [run.name, run.process, run.values])).toEqual([
      ["p BenchmarkB-2", 0, values],
      ["p BenchmarkA-2", 0, { time: 5 }],
      ["p BenchmarkC-2", 0, values],
    ]);
  });

  it("reads each package, also where a benchmark prints between its name and numbers", () => {
    const { runs, machine } = read(PACKAGES);
    expect(machine).toEqual({ goos: "linux", goarch: "amd64", cpu: "AMD EPYC" });
    expect(runs.map((run) => [run.name, run.values.time])).toEqual([
      ["example.com/demo/a BenchmarkCopy-2", 79.21],
      ["example.com/demo/a BenchmarkGet/size=1_k-2", 2.374],
      ["example.com/demo/a BenchmarkLog-2", 28.92],
      ["example.com/demo/a BenchmarkPrint-2", 69.89],
      ["example.com/demo/a BenchmarkDigits-2", 37.31],
      ["example.com/demo/a BenchmarkStderr-2", 49.17],
      ["example.com/demo/b BenchmarkCopy-2", 2.034],
    ]);
    expect(runs[0]).toMatchObject({
      filterName: "BenchmarkCopy-2",
      values: { bytesPerSec: 808e6, allocatedBytes: 64, allocations: 1 },
    });
  });

  it("reads the same benchmarks with -v", () => {
    const readNames = (text: string) => read(text).runs.map((run) => run.name);
    expect(readNames(VERBOSE)).toEqual(readNames(PACKAGES).slice(0, -1));
    expect(read(VERBOSE).runs[4]?.values).toEqual({ time: 57.07 });
  });

  it("reads lines without a header or trailer", () => {
    expect(read(LINE)).toEqual({
      runs: [{ name: "BenchmarkA-2", filterName: "BenchmarkA-2", process: 0, values: { time: 5 } }],
      lacksTrailer: true,
    });
  });

  it("reads microseconds with the Greek letter mu", () => {
    expect(readValues("2 \u03bcs/op")).toEqual({ time: 2000 });
  });

  it("takes any label that changes within a process as a condition, but no log", () => {
    const listConditions = (text: string) =>
      readExternalOutput(`${HEADER}${text}PASS\n`, "out")!.runs.map((run) =>
        run.conditions?.join(),
      );
    expect(listConditions(`workdir: a\nkeys: 4096\nloaded: 4711\n${LINE}`)).toEqual(["keys: 4096"]);
    expect(listConditions(`file: a/b\n${LINE}file: a/c\n${LINE}`)).toEqual([
      "file: a/b",
      "file: a/c",
    ]);
    const logged = ["a", "b"].map((mode) => `BenchmarkA-2 \tstart\nmode: ${mode}\n 10\t 5 ns/op\n`);
    expect(listConditions(logged.join(""))).toEqual([undefined, undefined]);
    const verbose = `BenchmarkA\nmode: a\n${LINE}mode: b\n${LINE}`;
    expect(listConditions(verbose)).toEqual([undefined, undefined]);
  });

  it("converts units, keeps zero, and omits a custom value that is not finite", () => {
    const values = readValues("2e-3 sec/op 0 allocs/op NaN hits/op -1 __proto__");
    expect(values).toEqual({ time: 2e6, allocations: 0, "custom.__proto__": -1 });
  });

  it.each([
    ["higher", ["keys/s", "ops/sec", "ops_per_sec"]],
    ["lower", ["ns/key", "p99-ns", "user-sec/op"]],
    ["custom", ["hits/op", "errors/s", "failed-ops/s", "gc-ns/s", "ops-sec", "items"]],
  ])("gives the prefix %s to %s", (prefix, units) => {
    for (const unit of units) expect(readValues(`1 ${unit}`)).toEqual({ [`${prefix}.${unit}`]: 1 });
  });

  it("prefers the direction of a Unit line, even a later one", () => {
    const values = readValues("1 errors/s\nUnit errors/s assume=exact better=lower");
    expect(values).toEqual({ "lower.errors/s": 1 });
  });

  it("counts invocations as processes, but not repetitions or packages", () => {
    expect(readProcesses(`${HEADER}${LINE}${LINE}PASS\n`.repeat(2))).toEqual([0, 0, 1, 1]);
    expect(readProcesses(PACKAGES.repeat(2)).join("")).toBe("00000001111111");
    expect(readProcesses(`${LINE}${LINE}PASS\n${LINE}${LINE}`)).toEqual([0, 0, 1, 1]);
    expect(readProcesses(`pkg: p\n${LINE}pkg: p\nBenchmarkB 1 2 ns/op\n`)).toEqual([0, 1]);
  });

  it.each([
    "Benchmarking 10 20 keys",
    "Benchmarked 10 20 keys",
    "Benchmark results follow",
    "BenchmarkA 100 keys loaded",
    "pkg: other",
    "cpu: 45%",
    "FAILOVER done",
  ])("ignores the log line %s", (log) => {
    const plain = read(`${HEADER}${LINE}${LINE}PASS\n`);
    expect(read(`${HEADER}${LINE}${log}\n${LINE}PASS\n`)).toEqual(plain);
  });

  it.each([
    [`${LINE}BenchmarkB-2 \t--- FAIL: BenchmarkB-2\n`, "2: go test failed"],
    [`${LINE}FAIL\tp [build failed]\n`, "2: go test failed"],
    [`${LINE}panic: boom\n`, "2: go test failed"],
    ['{"Time":"2026","Action":"start"}\n', "1: this is JSON; run go test without -json"],
    [`${HEADER}${LINE}`, "5: the output of go test ends here"],
    [`${HEADER}${LINE}${HEADER}${LINE}PASS\n`, "7: the output of go test before this"],
    [LINE.trimEnd(), "1: the line is cut off"],
    [`BenchmarkB-2 \t 10\t 5 ns/o\n${LINE}`, "1: the benchmark has no complete result"],
    [`${LINE}BenchmarkB-2 \tlog\n`, "2: the benchmark has no complete result"],
    ["BenchmarkA 10 5\n", "1: the result is damaged"],
    ["BenchmarkA 10 5x ns/op\n", "1: the result is damaged"],
    ["BenchmarkA \t10 20 keys\n      10\t 5 ns/op\n", "2: the result has no name"],
    [`${LINE}      10\t 5 ops/sec\n`, "2: the result has no name"],
    ["Benchmarkycsb/A 10 5\n", "1: the result is damaged"],
    ["BenchmarkA 10 +Inf ns/op\n", "1: the value of ns/op"],
    ["BenchmarkA 10 5 ns/op 1 sec/op\n", "1: the result has two values of time"],
    ["Unit x better=lower\nUnit x better=higher\n", "2: the unit already has"],
    [`cpu: X\n${LINE}cpu: Y\n${LINE}`, "4: earlier results have another cpu"],
  ])("refuses %j", (text, message) => {
    expect(() => read(text)).toThrow(`out, line ${message}`);
  });

  it("recognises results and failures, but not the progress lines of Criterion", () => {
    for (const text of [PACKAGES, LINE, "FAIL\tp [build failed]\n", '{"Action":"start"}']) {
      expect(GO.recognizes(text)).toBe(true);
    }
    expect(GO.recognizes("Benchmarking 10 20\n")).toBe(false);
  });

  it("returns valid values for mutated output, or refuses it", () => {
    fuzz({
      samples: [PACKAGES, VERBOSE].map((text) => Buffer.from(text)),
      rejectionCodes: ["REPORT_EXTERNAL"],
      accepts: (input) => {
        for (const { values } of read(Buffer.from(input).toString()).runs) {
          for (const [name, value] of Object.entries(values)) {
            if (!findAnyMetric(name) || !Number.isFinite(value)) throw new Error(name);
          }
        }
        return true;
      },
    });
  });
});
