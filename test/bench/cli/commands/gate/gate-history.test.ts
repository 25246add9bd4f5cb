// Tests `ringbench gate history` on result files, as a CI job would call it. The command detects
// change points in a series of results; `--otava` makes it follow the algorithm of Apache Otava.

import { spawn } from "node:child_process";
import { once } from "node:events";
import fs from "node:fs";
import os from "node:os";
import path from "node:path";
import { afterAll, beforeAll, describe, expect, test } from "vitest";
import type { Row } from "../../../../../reports/model/result.ts";
import { Random } from "../../../../../workloads/random.ts";
import { ENVIRONMENT, makeResult, makeRow } from "../../../../reports/fixture.ts";
import { cli } from "../../run-cli.ts";

const RESULT_COUNT = 14;
/** The index of the first result that is 20 % slower. */
const SLOWER_FROM = 9;
/** A shared template, because rows are slow to build and differ only in throughput. */
const ROW: Row = { ...makeRow({ intervals: 1, warmupIntervals: 0 }), intervals: [] };

let dir = "";
const file = (name: string) => path.join(dir, name);
const runGateHistory = (...args: string[]) => cli("gate", "history", ...args);

/** Writes a result of two runs, dated the given day, with its throughput multiplied by `speed`. */
function writeResult(
  name: string,
  day: number,
  speed: number,
  overrides: Partial<Row> = {},
): string {
  const random = new Random(day);
  const rows = [1, 2].map((run) => {
    const opsPerSec = 1e5 * speed * (0.97 + 0.06 * random.nextDouble());
    return { ...ROW, run, opsPerSec, ...overrides };
  });
  const startedAt = new Date(Date.UTC(2026, 0, day)).toISOString();
  const environment = { ...ENVIRONMENT, gitCommit: String(day).padStart(8, "0").padEnd(40, "f") };
  fs.writeFileSync(file(name), JSON.stringify(makeResult(rows, { startedAt, environment })));
  return file(name);
}

function writeResults(slowerFrom: number): string[] {
  return Array.from({ length: RESULT_COUNT }, (_, i) => {
    return writeResult(`${slowerFrom}-${i}.json`, i + 1, i < slowerFrom ? 1 : 0.8);
  });
}

beforeAll(() => {
  dir = fs.mkdtempSync(path.join(os.tmpdir(), "ringbench-history-"));
});
afterAll(() => fs.rmSync(dir, { recursive: true }));

test("a regression is found at the right commit despite an outlier, which is named", async () => {
  const results = Array.from({ length: RESULT_COUNT }, (_, i) => {
    return writeResult(`spike-${i}.json`, i + 1, i === 3 ? 5 : i < SLOWER_FROM ? 1 : 0.8);
  });
  const db = ["--db", file("spike.sqlite")];
  await runGateHistory(...db, "--add", ...results);
  const { exit, out } = await runGateHistory(...db);
  expect(exit).toBe(1);
  expect(out).toMatch(
    /worse between 00000009 and 00000010.*\n {2}excluded as an outlier: 00000004/,
  );
  const { metrics } = JSON.parse((await runGateHistory(...db, "--json")).out);
  expect(metrics[0]).toMatchObject({ changePoints: [{ index: 9 }], outliers: [{ index: 3 }] });
});

describe("a plain series of numbers (--series)", () => {
  const analyseSeries = (text: string) => {
    fs.writeFileSync(file("series.json"), text);
    return runGateHistory("--series", file("series.json"), "--json");
  };

  test("prints only the change points, with and without --otava", async () => {
    const values = [1.02, 0.95, 0.99, 1.0, 1.12, 0.9, 0.5, 0.51, 0.48, 0.48, 0.55];
    const found = await analyseSeries(JSON.stringify(values));
    expect([found.exit, found.out, found.err]).toEqual([0, '{"changePoints":[6]}\n', ""]);
    const strict = await runGateHistory("--series", file("series.json"), "--p", "1e-9", "--json");
    expect(strict.out).toBe('{"changePoints":[]}\n');
    const flags = ["--window", "30", "--p", "0.01", "--min-magnitude", "0.05", "--otava"];
    const otavaMode = await runGateHistory("--series", file("series.json"), ...flags, "--json");
    expect([otavaMode.exit, otavaMode.out]).toEqual([0, '{"changePoints":[6]}\n']);
  });

  test("reports an outlier and finds the step after it, which --otava misses", async () => {
    const values = Array.from({ length: 30 }, (_, i) => (i < 22 ? 100 : 125) + (i % 3));
    const found = await analyseSeries(JSON.stringify(values.with(12, 1000)));
    expect(found.out).toBe('{"changePoints":[22]}\n');
    expect(found.err).toContain("excluded as an outlier: index 12 (1000)");
    const otavaMode = await runGateHistory("--series", file("series.json"), "--otava", "--json");
    expect([otavaMode.out, otavaMode.err]).toEqual([expect.not.stringContaining("22"), ""]);
  });

  test("finds no change points in too short a series, and explains why", async () => {
    const found = await analyseSeries("[1, 2]");
    expect([found.exit, found.out]).toEqual([0, '{"changePoints":[]}\n']);
    expect(found.err).toContain("at least 6 are required");
  });

  test.each([
    ["", "is empty"],
    ["not JSON", "is not valid JSON"],
    ["[1, NaN]", "remove NaN and Infinity"],
    ["[1, null]", "has null, which is not a number, at index 1"],
    ["[1, 1e999]", "has a number above 1e+100 at index 1"],
    ['[1, "2"]', 'has "2", which is not a number, at index 1'],
    ['{"a": 1}', "does not contain an array"],
  ])("rejects %j with a one-line error", async (text, reason) => {
    const { exit, out, err } = await analyseSeries(text);
    expect([exit, out]).toEqual([64, ""]);
    expect(err).toContain(reason);
    expect(err.split("\n")).toHaveLength(2);
  });
});

describe("a history of benchmark results", () => {
  test("reports the two commits around a slowdown, and exits with 1", async () => {
    const db = file("slower.sqlite");
    const out = file("page");
    const added = await runGateHistory("--db", db, "--add", ...writeResults(SLOWER_FROM));
    expect([added.exit, added.out]).toEqual([0, `added ${RESULT_COUNT}\n`]);
    const found = await runGateHistory("--db", db, "--json", "--out", out);
    expect(found.exit).toBe(1);
    const { verdict, metrics } = JSON.parse(found.out);
    expect([verdict, metrics.length]).toEqual(["regressed", 1]);
    expect(metrics[0]).toMatchObject({
      name: "hashlog workloada opsPerSec",
      results: RESULT_COUNT,
    });
    const [change, ...others] = metrics[0].changePoints;
    expect(others).toEqual([]);
    expect(change).toMatchObject({ index: SLOWER_FROM, verdict: "regressed" });
    expect(change.commits.map((commit: string) => commit.slice(0, 8))).toEqual([
      "00000009",
      "00000010",
    ]);
    expect(change.changePercent).toBeCloseTo(-20, -1);
    expect(fs.readFileSync(path.join(out, "trends.html"), "utf8")).toContain("00000010");
    const text = await runGateHistory("--db", db);
    expect(text.out).toMatch(/% worse between 00000009 and 00000010: /);
    // The regression is too old for --recent 4, and the latencies did not change.
    expect((await runGateHistory("--db", db, "--recent", "4")).exit).toBe(0);
    expect((await runGateHistory("--db", db, "--metrics", "p99")).exit).toBe(0);
  });

  test("reports an improvement, and exits with 0", async () => {
    const db = file("faster.sqlite");
    const faster = Array.from({ length: RESULT_COUNT }, (_, i) => {
      return writeResult(`faster-${i}.json`, i + 1, i < SLOWER_FROM ? 1 : 1.3);
    });
    await runGateHistory("--db", db, "--add", ...faster);
    const found = await runGateHistory("--db", db, "--json");
    expect([found.exit, JSON.parse(found.out).verdict]).toEqual([0, "improved"]);
  });

  test("stores a result only once, and compares only results with equal conditions", async () => {
    const db = file("like.sqlite");
    const results = writeResults(RESULT_COUNT);
    await runGateHistory("--db", db, "--add", ...results);
    const again = await runGateHistory("--db", db, "--add", ...results.slice(0, 2));
    expect(again.out).toBe("added 0, 2 already present\n");
    // A different record count starts a new series, so it is not a regression of the old one.
    const other = writeResult("other.json", RESULT_COUNT + 1, 0.5, { records: 1e6 });
    await runGateHistory("--db", db, "--add", other, "--commit", "f00");
    const { exit, out } = await runGateHistory("--db", db, "--json");
    const { verdict, metrics } = JSON.parse(out);
    expect([exit, verdict]).toEqual([2, "insufficient"]);
    const counts = metrics.map((metric: { current: boolean; results: number }) => {
      return [metric.current, metric.results];
    });
    expect(counts).toEqual([
      [true, 1],
      [false, RESULT_COUNT],
    ]);
  });

  test("serialises concurrent writers without losing results", async () => {
    const db = file("busy.sqlite");
    const module = new URL(
      "../../../../../bench/methods/gate/history/run-history.ts",
      import.meta.url,
    ).href;
    const code = `
      import { addToHistory, readHistory } from ${JSON.stringify(module)};
      const metric = { of: "lsm fillseq", metricName: "p99", conditions: [], values: [1] };
      const set = { machine: {}, configuration: {}, metrics: [metric] };
      for (let i = 0; i < 5; i++) {
        addToHistory(process.argv[1], [{ ...set, startedAt: process.argv[2] + i }]);
      }`;
    const args = ["--input-type=module", "-e", code, db];
    const writers = ["a", "b", "c"].map((name) => spawn(process.execPath, [...args, name]));
    const exits = await Promise.all(writers.map((writer) => once(writer, "exit")));
    expect(exits.map(([code]) => code)).toEqual([0, 0, 0]);
    const { out } = await runGateHistory("--db", db, "--json");
    expect(JSON.parse(out).metrics[0].results).toBe(15);
  });
});

describe("an invalid history file is rejected and left unchanged", () => {
  test.each<[string, (intact: Buffer) => Buffer, number, string]>([
    ["a text file", () => Buffer.from("some notes\n"), 64, "is not a ringbench history"],
    ["a truncated database", (intact) => intact.subarray(0, intact.length / 2), 70, "is damaged"],
    // SQLite stores the application id at offset 68.
    [
      "another application's database",
      (intact) => Buffer.from(intact).fill(7, 68, 72),
      64,
      "is not a ringbench history",
    ],
  ])("%s", async (name, corrupt, exit, reason) => {
    const result = writeResult("one.json", 1, 1);
    await runGateHistory("--db", file("whole.sqlite"), "--add", result);
    const corrupted = corrupt(fs.readFileSync(file("whole.sqlite")));
    const db = file(`${name}.sqlite`);
    fs.writeFileSync(db, corrupted);
    for (const args of [[], ["--add", result]]) {
      const found = await runGateHistory("--db", db, ...args);
      expect([found.exit, found.out]).toEqual([exit, ""]);
      expect(found.err).toContain(reason);
      expect(fs.readFileSync(db).equals(corrupted)).toBe(true);
    }
  });

  test("a query does not create a missing history file", async () => {
    const found = await runGateHistory("--db", file("none.sqlite"));
    expect(found.exit).toBe(64);
    expect(found.err).toContain("--add result.json");
    expect(fs.existsSync(file("none.sqlite"))).toBe(false);
  });
});
