// `ringbench gate history` on files, as a CI job calls it.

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

const RESULTS = 14;
/** The first result that is slower, by a fifth. */
const SLOWER_FROM = 9;
/** Making one takes long, and all are alike but for their speed. */
const ROW: Row = { ...makeRow({ intervals: 1, warmupIntervals: 0 }), intervals: [] };

let dir = "";
const file = (name: string) => path.join(dir, name);
const history = (...words: string[]) => cli("gate", "history", ...words);

/** A result of two runs on a day of its own, so many times as fast. */
function writeResult(name: string, day: number, speed: number, over: Partial<Row> = {}): string {
  const random = new Random(day);
  const rows = [1, 2].map((run) => {
    const opsPerSec = 1e5 * speed * (0.97 + 0.06 * random.nextDouble());
    return { ...ROW, run, opsPerSec, ...over };
  });
  const startedAt = new Date(Date.UTC(2026, 0, day)).toISOString();
  const environment = { ...ENVIRONMENT, gitCommit: String(day).padStart(8, "0").padEnd(40, "f") };
  fs.writeFileSync(file(name), JSON.stringify(makeResult(rows, { startedAt, environment })));
  return file(name);
}

function writeResults(slowerFrom: number): string[] {
  return Array.from({ length: RESULTS }, (_, i) => {
    return writeResult(`${slowerFrom}-${i}.json`, i + 1, i < slowerFrom ? 1 : 0.8);
  });
}

beforeAll(() => {
  dir = fs.mkdtempSync(path.join(os.tmpdir(), "ringbench-history-"));
});
afterAll(() => fs.rmSync(dir, { recursive: true }));

test("a history with an outlier regresses at the right commit, and names the outlier", async () => {
  const results = Array.from({ length: RESULTS }, (_, i) => {
    return writeResult(`spike-${i}.json`, i + 1, i === 3 ? 5 : i < SLOWER_FROM ? 1 : 0.8);
  });
  const db = ["--db", file("spike.sqlite")];
  await history(...db, "--add", ...results);
  const { exit, out } = await history(...db);
  expect(exit).toBe(1);
  expect(out).toMatch(
    /worse between 00000009 and 00000010.*\n {2}left out as an outlier: 00000004/,
  );
  const { metrics } = JSON.parse((await history(...db, "--json")).out);
  expect(metrics[0]).toMatchObject({ changePoints: [{ index: 9 }], outliers: [{ index: 3 }] });
});

describe("a plain series", () => {
  const write = (text: string) => {
    fs.writeFileSync(file("series.json"), text);
    return history("--series", file("series.json"), "--json");
  };

  test("prints the change points and nothing else, in both modes", async () => {
    const values = [1.02, 0.95, 0.99, 1.0, 1.12, 0.9, 0.5, 0.51, 0.48, 0.48, 0.55];
    const found = await write(JSON.stringify(values));
    expect([found.exit, found.out, found.err]).toEqual([0, '{"changePoints":[6]}\n', ""]);
    const strict = await history("--series", file("series.json"), "--p", "1e-9", "--json");
    expect(strict.out).toBe('{"changePoints":[]}\n');
    const flags = ["--window", "30", "--p", "0.01", "--min-magnitude", "0.05", "--otava"];
    const like = await history("--series", file("series.json"), ...flags, "--json");
    expect([like.exit, like.out]).toEqual([0, '{"changePoints":[6]}\n']);
  });

  test("names an outlier and finds the step after it, which Otava does not", async () => {
    const values = Array.from({ length: 30 }, (_, i) => (i < 22 ? 100 : 125) + (i % 3));
    const found = await write(JSON.stringify(values.with(12, 1000)));
    expect(found.out).toBe('{"changePoints":[22]}\n');
    expect(found.err).toContain("left out as an outlier: index 12 (1000)");
    const like = await history("--series", file("series.json"), "--otava", "--json");
    expect([like.out, like.err]).toEqual([expect.not.stringContaining("22"), ""]);
  });

  test("a short one has none, and says why", async () => {
    const found = await write("[1, 2]");
    expect([found.exit, found.out]).toEqual([0, '{"changePoints":[]}\n']);
    expect(found.err).toContain("it takes 6 or more");
  });

  test.each([
    ["", "is empty"],
    ["not JSON", "is no JSON"],
    ["[1, NaN]", "leave out what is not a number"],
    ["[1, null]", "has null, which is not a number, at index 1"],
    ["[1, 1e999]", "has a number above 1e+100 at index 1"],
    ['[1, "2"]', 'has "2", which is not a number, at index 1'],
    ['{"a": 1}', "holds no array"],
  ])("%j is refused in one line", async (text, reason) => {
    const { exit, out, err } = await write(text);
    expect([exit, out]).toEqual([64, ""]);
    expect(err).toContain(reason);
    expect(err.split("\n")).toHaveLength(2);
  });
});

describe("a history", () => {
  test("names the two commits between which it became slower, and exits 1", async () => {
    const [db, out] = [file("slower.sqlite"), file("page")];
    const added = await history("--db", db, "--add", ...writeResults(SLOWER_FROM));
    expect([added.exit, added.out]).toEqual([0, `added ${RESULTS}\n`]);
    const found = await history("--db", db, "--json", "--out", out);
    expect(found.exit).toBe(1);
    const { verdict, metrics } = JSON.parse(found.out);
    expect([verdict, metrics.length]).toEqual(["regressed", 1]);
    expect(metrics[0]).toMatchObject({ name: "hashlog workloada opsPerSec", results: RESULTS });
    const [change, ...others] = metrics[0].changePoints;
    expect(others).toEqual([]);
    expect(change).toMatchObject({ index: SLOWER_FROM, verdict: "regressed" });
    expect(change.commits.map((commit: string) => commit.slice(0, 8))).toEqual([
      "00000009",
      "00000010",
    ]);
    expect(change.changePercent).toBeCloseTo(-20, -1);
    expect(fs.readFileSync(path.join(out, "trends.html"), "utf8")).toContain("00000010");
    const text = await history("--db", db);
    expect(text.out).toMatch(/% worse between 00000009 and 00000010: /);
    // As news it has an end; and of latencies, which did not change, there is none.
    expect((await history("--db", db, "--recent", "4")).exit).toBe(0);
    expect((await history("--db", db, "--metrics", "p99")).exit).toBe(0);
  });

  test("a change for the better is none to worry about", async () => {
    const db = file("faster.sqlite");
    const faster = Array.from({ length: RESULTS }, (_, i) => {
      return writeResult(`faster-${i}.json`, i + 1, i < SLOWER_FROM ? 1 : 1.3);
    });
    await history("--db", db, "--add", ...faster);
    const found = await history("--db", db, "--json");
    expect([found.exit, JSON.parse(found.out).verdict]).toEqual([0, "improved"]);
  });

  test("a result counts once, and others stand beside their like alone", async () => {
    const db = file("like.sqlite");
    const results = writeResults(RESULTS);
    await history("--db", db, "--add", ...results);
    const again = await history("--db", db, "--add", ...results.slice(0, 2));
    expect(again.out).toBe("added 0, 2 there already\n");
    // Ten times the records: other figures, and no regression of those before.
    const other = writeResult("other.json", RESULTS + 1, 0.5, { records: 1e6 });
    await history("--db", db, "--add", other, "--commit", "f00");
    const { exit, out } = await history("--db", db, "--json");
    const { verdict, metrics } = JSON.parse(out);
    expect([exit, verdict]).toEqual([2, "insufficient"]);
    const counts = metrics.map((metric: { current: boolean; results: number }) => {
      return [metric.current, metric.results];
    });
    expect(counts).toEqual([
      [true, 1],
      [false, RESULTS],
    ]);
  });

  test("writers at the same time wait for each other", async () => {
    const db = file("busy.sqlite");
    const module = new URL("../../../../../bench/methods/gate/run-history.ts", import.meta.url)
      .href;
    const code = `
      import { addToHistory, readHistory } from ${JSON.stringify(module)};
      const metric = { of: "lsm fillseq", figure: "p99", conditions: [], values: [1] };
      const set = { machine: {}, configuration: {}, metrics: [metric] };
      for (let i = 0; i < 5; i++) {
        addToHistory(process.argv[1], [{ ...set, startedAt: process.argv[2] + i }]);
      }`;
    const words = ["--input-type=module", "-e", code, db];
    const writers = ["a", "b", "c"].map((name) => spawn(process.execPath, [...words, name]));
    const exits = await Promise.all(writers.map((writer) => once(writer, "exit")));
    expect(exits.map(([code]) => code)).toEqual([0, 0, 0]);
    const { out } = await history("--db", db, "--json");
    expect(JSON.parse(out).metrics[0].results).toBe(15);
  });
});

describe("files that are no good history stay as they are", () => {
  test.each<[string, (whole: Buffer) => Buffer, number, string]>([
    ["a text", () => Buffer.from("some notes\n"), 64, "is no history of ringbench"],
    ["a half", (whole) => whole.subarray(0, whole.length / 2), 70, "is damaged"],
    // Byte 68 begins the application's id.
    ["another's", (whole) => Buffer.from(whole).fill(7, 68, 72), 64, "is no history of ringbench"],
  ])("%s", async (name, spoil, exit, reason) => {
    const result = writeResult("one.json", 1, 1);
    await history("--db", file("whole.sqlite"), "--add", result);
    const spoilt = spoil(fs.readFileSync(file("whole.sqlite")));
    const db = file(`${name}.sqlite`);
    fs.writeFileSync(db, spoilt);
    for (const words of [[], ["--add", result]]) {
      const found = await history("--db", db, ...words);
      expect([found.exit, found.out]).toEqual([exit, ""]);
      expect(found.err).toContain(reason);
      expect(fs.readFileSync(db).equals(spoilt)).toBe(true);
    }
  });

  test("a history that is not there is not made by a question", async () => {
    const found = await history("--db", file("none.sqlite"));
    expect(found.exit).toBe(64);
    expect(found.err).toContain("--add result.json");
    expect(fs.existsSync(file("none.sqlite"))).toBe(false);
  });
});
