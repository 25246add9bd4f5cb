// Tests that no command reuses the rows of an engine or database that has since been upgraded.

import fs from "node:fs";
import path from "node:path";
import { afterEach, expect, test, vi } from "vitest";
import { writeEngineVariant } from "../../support/changed-engine.ts";
import { createFakeExecutor, type FakeOptions } from "../../support/fake-executor.ts";
import { newDir } from "../cli/new-dir.ts";
import { cliWith } from "../cli/run-cli.ts";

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
  const [study, shard] = [writeStudy(`engine: ${engine}`), path.join(dir, "shard")];
  await runVersion("1.0", ["run", study, "--shard", "1/1", "--out", shard]);
  const { exit, err } = await runVersion("2.0", ["run", study, "--merge", shard, "--out", out]);
  expect([exit, err]).toEqual([64, expect.stringMatching(REFUSAL)]);
});
