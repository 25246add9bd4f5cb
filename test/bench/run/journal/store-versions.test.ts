// Tests that no command reuses the rows of an engine or database that has since been upgraded.

import fs from "node:fs";
import path from "node:path";
import { afterEach, describe, expect, test, vi } from "vitest";
import type { Row } from "../../../../reports/model/result.ts";
import { writeEngineVariant } from "../../../support/changed-engine.ts";
import { createFakeExecutor, type FakeOptions } from "../../../support/fake-executor.ts";
import { newDir } from "../../cli/new-dir.ts";
import { cliWith } from "../../cli/run-cli.ts";

const WORKLOAD = "workload: {name: workloadc, records: 20, operations: 50}";
const SUITE = ["--suite", "ycsb", "--benchmarks", "workloadc", "--records", "20", "--repeat", "2"];

afterEach(() => vi.unstubAllEnvs());

/** The version does not come from the source, as if it were that of a native library. */
function setUp() {
  const dir = newDir();
  const engine = writeEngineVariant(dir, "mine", "{ version: () => process.env.MINE_VERSION }");
  const adapter = path.join(dir, "store.mjs");
  fs.writeFileSync(
    adapter,
    `const connect = async () => ({
       version: process.env.MINE_VERSION, durability: "os", copies: 1, clients: [{}], close() {},
     });
     const levels = { reads: ["any"], writes: ["any"] };
     export const store = { name: "files", schemes: ["files"], ...levels, connect };`,
  );
  const writeStudy = (subject: string) => {
    fs.writeFileSync(path.join(dir, "study.yaml"), `repeat: 2\n${subject}\n${WORKLOAD}`);
    return path.join(dir, "study.yaml");
  };
  const address = `${adapter}#files://${dir}/records`;
  return { dir, engine, address, writeStudy, out: path.join(dir, "out") };
}

/** @param completed the number of runs after which the command is interrupted */
async function runVersion(version: string, args: readonly string[], completed = Infinity) {
  vi.stubEnv("MINE_VERSION", version);
  const others = process.listeners("SIGINT");
  let count = 0;
  const onRun: FakeOptions["onRun"] = () => {
    if (count++ !== completed) return;
    for (const each of process.listeners("SIGINT")) if (!others.includes(each)) each("SIGINT");
  };
  const amendRow: FakeOptions["amendRow"] = (row, { engine }) =>
    engine === "memory" ? row : { ...row, engineVersion: version };
  return cliWith(createFakeExecutor({ onRun, amendRow }), ...args);
}

function readRows(out: string): Row[] {
  return JSON.parse(fs.readFileSync(path.join(out, "result.json"), "utf8")).rows;
}

const REFUSAL = /version 1\.0 of .*, which now reports 2\.0/;

type Setup = ReturnType<typeof setUp>;

test.each<[string, (setup: Setup) => string[], number?]>([
  ["run", (s) => ["run", s.writeStudy(`engine: [memory, {name: ${s.engine}, as: new}]`)]],
  ["run on a cluster", (s) => ["run", s.writeStudy(`target: process\nengine: ${s.engine}`)]],
  ["run on a database", (s) => ["run", s.writeStudy(""), "--store", s.address]],
  ["a shard", (s) => ["run", s.writeStudy(`engine: ${s.engine}`), "--shard", "1/2"]],
  ["engines", (s) => ["engines", "--engines", s.engine, ...SUITE], 1],
  ["engines --store", (s) => ["engines", "--engines", "memory", "--store", s.address, ...SUITE], 3],
])("%s resumes only with the version that it measured", async (_, listArgs, completed) => {
  const setup = setUp();
  const args = [...listArgs(setup), "--out", setup.out];
  const first = await runVersion("1.0", args, completed);
  expect(first.exit, first.err).toBe(completed === undefined ? 0 : 130);
  const readJournal = () => fs.readFileSync(path.join(setup.out, "runs.jsonl"), "utf8");
  const journal = readJournal();
  const upgraded = await runVersion("2.0", args);
  expect([upgraded.exit, upgraded.err]).toEqual([64, expect.stringMatching(REFUSAL)]);
  expect(readJournal()).toBe(journal);
  const restored = await runVersion("1.0", args);
  expect(restored.exit, restored.err).toBeLessThanOrEqual(2);
});

test("a merge refuses shards that all measured an earlier version", async () => {
  const { dir, engine, writeStudy, out } = setUp();
  const study = writeStudy(`engine: ${engine}`);
  const shard = path.join(dir, "shard");
  await runVersion("1.0", ["run", study, "--shard", "1/1", "--out", shard]);
  const { exit, err } = await runVersion("2.0", ["run", study, "--merge", shard, "--out", out]);
  expect([exit, err]).toEqual([64, expect.stringMatching(REFUSAL)]);
});

describe("a journal of an earlier revision of ringbench's adapter", () => {
  const FORMER = "1.0";
  const REVISED = "1.0, adapter 2";
  const listRun = (s: Setup) => ["run", s.writeStudy(`engine: [memory, ${s.engine}]`)];
  const listEngines = (s: Setup) => ["engines", "--engines", `memory,${s.engine}`, ...SUITE];
  const listOwnVersions = (out: string) => {
    return readRows(out).flatMap((row) => (row.engine === "memory" ? [] : row.engineVersion));
  };

  test.each([
    ["run", listRun],
    ["engines", listEngines],
  ])("%s keeps the other engines' rows, and measures that engine again", async (_, listArgs) => {
    const setup = setUp();
    const args = [...listArgs(setup), "--out", setup.out];
    await runVersion(FORMER, args, 3);
    const kept = readRows(setup.out).find(({ engine, partial }) => engine === "memory" && !partial);
    const { exit, err } = await runVersion(REVISED, args);
    expect(exit, err).toBe(0);
    expect(err).toMatch(/version 1\.0 of .*, which now reports 1\.0, adapter 2.*measured again/);
    expect(listOwnVersions(setup.out)).toEqual([REVISED, REVISED]);
    expect(readRows(setup.out)).toContainEqual(kept);
  });

  test("a finished experiment keeps all its rows", async () => {
    const setup = setUp();
    const args = [...listRun(setup), "--out", setup.out];
    await runVersion(FORMER, args);
    const rows = readRows(setup.out);
    const { exit, err } = await runVersion(REVISED, args);
    expect([exit, err]).toEqual([0, expect.stringContaining("which now reports")]);
    expect(readRows(setup.out)).toEqual(rows);
  });

  test("an experiment whose gaps the new revision has filled is not finished", async () => {
    const setup = setUp();
    const args = [...listRun(setup), "--out", setup.out];
    await runVersion(FORMER, args);
    const file = path.join(setup.out, "runs.jsonl");
    const text = fs.readFileSync(file, "utf8");
    fs.writeFileSync(file, text.replace(`Version":"${FORMER}"`, `Version":"${REVISED}"`));
    expect(await runVersion(REVISED, args)).toMatchObject({ exit: 0 });
    expect(listOwnVersions(setup.out)).toEqual([REVISED, REVISED]);
  });
});

test.each([
  ["run", (s: Setup) => ["run", s.writeStudy("engine: memory")]],
  ["engines", () => ["engines", "--engines", "memory", ...SUITE]],
])("%s saves the rows of a killed command that other code cannot resume", async (_, listArgs) => {
  const setup = setUp();
  const args = [...listArgs(setup), "--out", setup.out];
  await runVersion("1.0", args, 1);
  const [row] = readRows(setup.out);
  const [result, journal] = ["result.json", "runs.jsonl"].map((name) => path.join(setup.out, name));
  fs.rmSync(result!);
  const [plan, line] = fs.readFileSync(journal!, "utf8").split("\n");
  const entry = JSON.parse(line!);
  entry.session.environment.gitCommit = "former";
  const text = `${plan}\n${JSON.stringify(entry)}\n`;
  fs.writeFileSync(journal!, text);

  const { exit, err } = await runVersion("1.0", args);
  expect([exit, err]).toEqual([64, expect.stringMatching(/commit former.*saved in .*result.json/)]);
  expect(JSON.parse(fs.readFileSync(result!, "utf8"))).toMatchObject({
    partial: true,
    environment: { gitCommit: "former" },
    rows: [row],
  });
  expect(fs.readFileSync(journal!, "utf8")).toBe(text);
});
