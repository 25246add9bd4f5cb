// The samples are output of YCSB 0.17.0 with BasicDB, or with a subclass of it that fails.

import { readFileSync } from "node:fs";
import { expect, test } from "vitest";
import { readExternalOutput } from "../../../../reports/addons/tools/formats.ts";
import { findAnyMetric } from "../../../../reports/analysis/metrics/external-metrics.ts";
import { fuzz } from "../../../support/fuzz.ts";

const sample = (name: string) =>
  readFileSync(new URL(`./samples/ycsb-${name}.txt`, import.meta.url), "utf8");
const read = (text: string) => readExternalOutput(text, "out")!.runs;
const LOAD = sample("load");
const RUN = sample("intended");

test("reads the throughput, and the latencies of each operation in nanoseconds", () => {
  const runs = read(RUN);
  const operations = ["READ", "READ-MODIFY-WRITE", "UPDATE"];
  const intended = operations.map((name) => `Intended-${name}`);
  expect(runs.map(({ name }) => name)).toEqual(["OVERALL", ...operations, ...intended]);
  expect(runs[0]).toEqual({
    name: "OVERALL",
    process: 0,
    values: { opsPerSec: 1988.0715705765408, errors: 0 },
    conditions: [
      "workload workloadf",
      "-target 2000",
      "mix: READ 49.3 %, READ-MODIFY-WRITE 25.4 %, UPDATE 25.4 % of 2030 operations",
      "db: site.ycsb.BasicDB",
      "basicdb.verbose: false",
      "measurement.interval: both",
    ],
    foundReads: 1,
  });
  expect(runs[1]!.values).toEqual({ mean: 596, p50: 0, p95: 0, p99: 1e3, p999: 36e3, max: 467e3 });
  expect(read(sample("raw"))[1]!.values).toMatchObject({ mean: 1250, p50: 1000, max: 4000 });
});

test("reads the milliseconds and numeric return codes of old releases", () => {
  const old = LOAD.replaceAll("PercentileLatency(us)", "PercentileLatency(ms)").replace(
    "=OK",
    "=0",
  );
  expect(read(old)[1]!.values).toMatchObject({ mean: 725, p99: 2e6 });
  expect(read(old)[1]!.problem).toBeUndefined();
});

test("starts a process at each block, and names a load apart from a run", () => {
  const overall = read(LOAD + RUN + RUN).filter(({ name }) => name.endsWith("OVERALL"));
  expect(overall.map(({ name, process }) => `${name} ${process}`)).toEqual([
    "load OVERALL 0",
    "OVERALL 1",
    "OVERALL 2",
  ]);
});

test("counts reads of missing records as not found, and not as errors", () => {
  const runs = read(sample("not-found"));
  expect(runs.map(({ name }) => name)).toEqual(["OVERALL", "READ", "UPDATE"]);
  expect(runs[1]!.foundReads).toBeCloseTo(0.75, 2);
  expect(runs[0]!.problem).toBeUndefined();
});

test.each([
  ["failed", 482, ["OVERALL", "READ"]],
  ["failed-each", 519, ["OVERALL", "READ", "Intended-READ"]],
])("marks all runs of a process with errors: %s", (name, errors, names) => {
  const runs = read(sample(name) + LOAD);
  const failed = runs.filter(
    ({ problem }) => problem === `${errors} operations of the workload failed`,
  );
  expect(failed.map((run) => run.name)).toEqual(names);
  expect(runs[0]!.values.errors).toBe(errors);
});

test("ignores status lines, buckets and logs", () => {
  const noise =
    "[INSERT], 0, 990\n".repeat(2) +
    "[INSERT], >1000, 0\n[main] INFO a, b\n1 sec: [INSERT: Count=4]\n";
  expect(read(LOAD.replace("[INSERT], Max", `${noise}$&`))).toEqual(read(LOAD));
});

test("refuses output that is cut off anywhere before its last line feed", () => {
  for (let end = LOAD.indexOf("YCSB Client") + 13; end < LOAD.length - 1; end++) {
    expect(() => read(LOAD.slice(0, end)), `at ${end}`).toThrow(/^out, line \d+: /);
  }
  expect(read(LOAD.trimEnd())).toEqual(read(LOAD));
});

test.each([
  ["[INSERT], MaxLatency(us), 604", "[INSERT], MaxLatency(us), 6WARN slow", "is damaged"],
  ["[INSERT], 99th", "retrying...[INSERT], 99th", "is damaged"],
  ["9345.794392523365", "Infinity", "no valid throughput"],
  ["[OVERALL], RunTime(ms), 107\n", "", "[OVERALL] is missing"],
])("refuses a damaged line: %s", (from, to, problem) => {
  expect(() => read(LOAD.replace(from, to))).toThrow(problem);
});

test("returns finite values of known metrics, or refuses, for any input", () => {
  fuzz({
    samples: [LOAD, sample("failed")].map((text) => Buffer.from(text)),
    rejectionCodes: ["REPORT_EXTERNAL"],
    accepts(input) {
      const { runs } = readExternalOutput(Buffer.from(input).toString(), "out", "ycsb")!;
      for (const [name, value] of runs.flatMap(({ values }) => Object.entries(values))) {
        if (!findAnyMetric(name) || !Number.isFinite(value)) throw new Error(`${name}: ${value}`);
      }
      return true;
    },
  });
});
