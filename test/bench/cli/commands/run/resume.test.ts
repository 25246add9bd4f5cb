// Tests that a result records when, where and with which code its rows were measured, even after a
// resume. A session is one invocation that added rows, and the journal (runs.jsonl) lists the
// finished runs. A result's address is the hash-based name that identifies it on the results site.

import fs from "node:fs";
import os from "node:os";
import path from "node:path";
import { afterAll, afterEach, beforeAll, expect, test, vi } from "vitest";
import { formatPublishedResult } from "../../../../../reports/addons/publish/published-text.ts";
import { getResultAddress } from "../../../../../reports/analysis/address.ts";
import {
  compareEnvironments,
  fingerprintRows,
} from "../../../../../reports/analysis/provenance.ts";
import type { Result } from "../../../../../reports/model/result.ts";
import { parsePublished, parseResult } from "../../../../../reports/stored/read.ts";
import { cli, fakeCli, inProcessCli } from "../../run-cli.ts";

const dir = fs.mkdtempSync(path.join(os.tmpdir(), "ringbench-resume-"));
afterAll(() => fs.rmSync(dir, { recursive: true, force: true }));
afterEach(() => vi.restoreAllMocks());

const FILE = path.join(dir, "small.yaml");
const FINISHED = path.join(dir, "finished");
const WORKLOAD = "workload: {name: workloada, records: 20, operations: 50}";

beforeAll(async () => {
  fs.writeFileSync(FILE, `repeat: 2\ntarget: process\nengine: memory\n${WORKLOAD}`);
  expect(await fakeCli("run", FILE, "--out", FINISHED)).toMatchObject({ exit: 0 });
});

const read = (out: string, name: string) => fs.readFileSync(path.join(out, name), "utf8");
const readResult = (out: string) => parseResult(read(out, "result.json"));

function copyFinished(): string {
  const out = fs.mkdtempSync(path.join(dir, "copy-"));
  fs.cpSync(FINISHED, out, { recursive: true });
  return out;
}

function dropLastRun(out: string): void {
  fs.writeFileSync(path.join(out, "runs.jsonl"), read(out, "runs.jsonl").replace(/.*\n$/, ""));
}

/** Removes the fields that earlier releases did not record. */
function makeLegacy(out: string): string {
  const newerFields = ["knowsCosts", "at", "session", "sessions", "measuredAt", "measuredOn"];
  const strip = (line: string) => {
    return JSON.stringify(JSON.parse(line), (key, value) =>
      newerFields.includes(key) ? undefined : value,
    );
  };
  for (const name of ["runs.jsonl", "result.json"]) {
    fs.writeFileSync(path.join(out, name), read(out, name).replaceAll(/.+/g, strip));
  }
  return out;
}

function moveToOtherMachine(): void {
  vi.spyOn(os, "totalmem").mockReturnValue(os.totalmem() + 2 ** 36);
}

function pickMeasured({ startedAt, finishedAt, environment, rows }: Result) {
  return { startedAt, finishedAt, environment, rows };
}

test("a finished result keeps its dates and environment on another machine", async () => {
  const out = copyFinished();
  const before = readResult(out);
  moveToOtherMachine();
  expect(await fakeCli("run", FILE, "--out", out)).toMatchObject({ exit: 0 });
  expect(pickMeasured(readResult(out))).toEqual(pickMeasured(before));
  expect(getResultAddress(readResult(out))).toBe(getResultAddress(before));
});

test("a resumed result has a date for each row and session, also when published", async () => {
  const out = copyFinished();
  const before = readResult(out);
  expect(await fakeCli("run", FILE, "--repeat", "3", "--out", out)).toMatchObject({ exit: 0 });
  const result = readResult(out);
  const [first, second] = result.sessions!;
  expect([first, second!.rowCount]).toEqual([before.sessions![0], 1]);
  expect([result.startedAt, result.finishedAt]).toEqual([before.startedAt, second!.finishedAt]);
  expect(result.environment.loadAverage).toBe(before.environment.loadAverage);
  const listStamps = ({ rows }: Result) => rows.map((row) => [row.measuredAt, row.measuredOn]);
  const added = [expect.stringMatching(/^\d{4}-.*Z$/), before.rows[0]!.measuredOn];
  expect(listStamps(result)).toEqual([...listStamps(before), added]);
  expect(added[1]).toMatch(/^[0-9a-f]{10}$/);
  expect(getResultAddress(result)).not.toBe(getResultAddress(before));
  expect(read(out, "report.html")).toContain("resumed, finished");

  const text = formatPublishedResult(result, { makerOf: [], licence: "CC0-1.0" });
  const published = parsePublished(text, "published").result;
  expect([published.sessions, listStamps(published)]).toEqual([
    result.sessions,
    listStamps(result),
  ]);
  expect(fingerprintRows(published)).toEqual(fingerprintRows(result));
});

test("runs are kept, but cannot be resumed on another machine", async () => {
  const out = copyFinished();
  const files = () => [read(out, "runs.jsonl"), read(out, "result.json")];
  const before = files();
  moveToOtherMachine();
  const { exit, err } = await fakeCli("run", FILE, "--repeat", "3", "--out", out);
  expect(err).toMatch(
    /another machine or version \(memory \d+ GiB, not \d+ GiB\).*a new directory/,
  );
  expect([exit, files()]).toEqual([64, before]);
});

test("environments differ by Node, commit or source changes, but not by load or presets", () => {
  const earlier = {
    ...readResult(FINISHED).environment,
    node: "v1",
    gitCommit: "a",
    gitChanges: {},
  };
  const compare = (overrides: object) => compareEnvironments(earlier, { ...earlier, ...overrides });
  expect(compare({ node: "v2", gitCommit: "b" })).toEqual(["Node v1, not v2", "commit a, not b"]);
  expect(compare({ gitChanges: { "engines/lsm/lsm.ts": "1" } })).toHaveLength(1);
  expect(compare({ loadAverage: 99, gitChanges: { "bench/presets/a.yaml": "1" } })).toEqual([]);
});

function removeResult(out: string): string {
  fs.rmSync(path.join(out, "result.json"));
  return out;
}

test.each([
  ["the folder of the original", () => FINISHED],
  ["a copy of that folder", copyFinished],
  ["a copy of the original's journal", () => removeResult(copyFinished())],
])("a rerun does not reuse the rows in %s", async (_, prepare) => {
  const out = prepare();
  const before = [read(out, "runs.jsonl"), read(FINISHED, "result.json")];
  const { exit, err } = await fakeCli("run", FINISHED, "--out", out);
  expect(err).toContain("a repeat must measure every run again; use a new directory");
  expect([exit, read(out, "runs.jsonl"), read(FINISHED, "result.json")]).toEqual([64, ...before]);
});

test("an outdated journal is refused, and neither it nor its result is changed", async () => {
  const out = makeLegacy(copyFinished());
  const files = () => [read(out, "runs.jsonl"), read(out, "result.json")];
  const before = files();
  const { exit, err } = await fakeCli("run", FILE, "--repeat", "3", "--out", out);
  expect(err).toMatch(/before a7e8d31.*finish them with that release, or use a new directory/);
  expect([exit, files()]).toEqual([64, before]);
});

test("an interrupted rerun resumes from its own rows", async () => {
  const out = path.join(dir, "repeat");
  await fakeCli("run", FINISHED, "--out", out);
  dropLastRun(out);
  const { err } = await fakeCli("run", FINISHED, "--out", out);
  expect(err).toContain("1 of them is already complete");
  // `repeats` is the address of the original result that this one reproduces.
  expect(readResult(out)).toMatchObject({ repeats: getResultAddress(readResult(FINISHED)) });
  expect(readResult(out).sessions).toHaveLength(2);
});

test("a rerun in virtual time has identical rows, but is not mistaken for a copy", async () => {
  const [file, first, again] = ["sim.yaml", "sim", "sim-again"].map((name) => path.join(dir, name));
  fs.writeFileSync(file!, `target: sim\n${WORKLOAD}`);
  await cli("run", file!, "--out", first!);
  await cli("run", first!, "--out", again!);
  expect(JSON.stringify(readResult(again!).rows)).toBe(JSON.stringify(readResult(first!).rows));
  // Equal fingerprints identify rows that were copied from another result. Rows in virtual time get
  // one only if no recorded session measured them.
  expect(fingerprintRows(readResult(again!))).toEqual([]);
  expect(fingerprintRows(readResult(makeLegacy(again!)))).toHaveLength(1);
});

test("the rows of `engines` also record when and where they were measured", async () => {
  const sizes = ["--records", "20", "--benchmarks", "fillseq", "--dir", dir, "--json"];
  const { rows } = parseResult(
    (await inProcessCli("engines", "--engines", "memory", ...sizes)).out,
  );
  expect(rows[0]).toMatchObject({ measuredAt: expect.any(String), measuredOn: expect.any(String) });
});
