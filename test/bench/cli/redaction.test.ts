// What the commands write for sharing has no secrets or paths, and can still be rerun, resumed and
// compared with what an earlier release stored. All secrets are made up.

import fs from "node:fs";
import os from "node:os";
import path from "node:path";
import { afterAll, beforeAll, expect, test, vi } from "vitest";
import { formatBaseline } from "../../../bench/methods/gate/baseline-file.ts";
import { addToHistory } from "../../../bench/methods/gate/history/run-history.ts";
import { toRunSet } from "../../../bench/methods/gate/run-set.ts";
import { hashEngine, identifyEngine } from "../../../bench/run/checks/users-engine.ts";
import { identifyCluster } from "../../../bench/run/rounds/shared-cluster.ts";
import { formatPublishedResult } from "../../../reports/addons/publish/published-text.ts";
import { hashJsonValue } from "../../../reports/model/digest.ts";
import { parseResult } from "../../../reports/stored/read.ts";
import { createFakeExecutor } from "../../support/fake-executor.ts";
import { type CliOutput, cliWith, fakeCli } from "./run-cli.ts";

const root = fs.realpathSync(fs.mkdtempSync(path.join(os.tmpdir(), "ringbench-redaction-")));
const project = path.join(root, "acme merger");
const far = path.join(root, "private", "far.ts");
const startDir = process.cwd();
const PASSWORDS = ["sword fish", "hunter2x"];
const PRIVATE = /sword.fish|hunter2x|ringbench-redaction|acme.merger|private.far/;
const SUPPLIED = ["--supply", "password1=hunter2x", "--supply", "password2=sword fish"];

function writeExperiment(password: readonly string[]): void {
  const workload = { name: "workloadc", records: 100, operations: 100 };
  fs.writeFileSync(
    "e.json",
    JSON.stringify({ repeat: 3, engine: { name: far, password }, workload }),
  );
}

function listLeaks(dir: string): string[] {
  return fs.readdirSync(dir, { recursive: true, encoding: "utf8" }).filter((name) => {
    const file = path.join(dir, name);
    return PRIVATE.test(name + (fs.statSync(file).isFile() ? fs.readFileSync(file, "latin1") : ""));
  });
}

const readResult = (dir: string) => parseResult(fs.readFileSync(`${dir}/result.json`, "utf8"));

/** Runs a command, and returns the password of each trial that it measured. */
async function measure(...args: string[]) {
  const executor = createFakeExecutor();
  const outcome = await cliWith(executor, ...args);
  return { ...outcome, used: executor.trials.map(({ runs }) => runs[0]!.engineSettings.password) };
}

let printed: CliOutput;

beforeAll(async () => {
  fs.mkdirSync(project);
  fs.mkdirSync(path.join(root, "private/lib"), { recursive: true });
  process.chdir(project);
  vi.stubEnv("API", path.join(startDir, "engines/public.ts"));
  const engine = fs
    .readFileSync(path.join(startDir, "docs/examples/tiny-engine.ts"), "utf8")
    // A path to this checkout in the code would keep it out of the result.
    .replace(/^import (\{.*\}) from "ringbench"/m, "const $1 = await import(process.env.API)")
    .replace(
      "const SETTINGS = { ",
      '$&password: { kind: "text", default: "", meaning: "unlocks" }, ',
    );
  fs.writeFileSync(far, `import "./lib/part.ts";\n${engine}`);
  fs.writeFileSync(path.join(root, "private/lib/part.ts"), "export const part = 1;\n");
  writeExperiment(PASSWORDS);
  const { out, err } = await fakeCli("run", "e.json", "--out", path.resolve("new"), "--json");
  expect(out, err).not.toBe("");
  printed = { out, err };
  // An earlier release wrote the same result, with the plain values.
  const plain = out
    .replaceAll(".../far.ts", far)
    .replaceAll("***1", "hunter2x")
    .replaceAll("***2", "sword fish");
  fs.mkdirSync("old");
  fs.writeFileSync("old/result.json", plain);
});

afterAll(() => {
  vi.unstubAllEnvs();
  process.chdir(startDir);
  fs.rmSync(root, { recursive: true });
});

test("the folder and the output of a run have no secrets, and both configurations", () => {
  expect(listLeaks("new")).toEqual([]);
  expect(printed.out).not.toMatch(PRIVATE);
  // The terminal keeps the paths, which the user may need.
  for (const password of PASSWORDS) expect(printed.err).not.toContain(password);
  const { rows, modules } = readResult("new");
  expect(new Set(rows.map(({ engine }) => engine)).size).toBe(2);
  expect(modules!.map((module) => module.path)).toEqual([".../far.ts", ".../part.ts"]);
});

test("the hashes in a result do not confirm a guessed secret", async () => {
  const executor = createFakeExecutor();
  await cliWith(executor, "run", "e.json");
  const [run] = executor.trials[0]!.runs;
  const [guessed, other] = [1234, 5678].map((password) => {
    return { ...run!, engineSettings: { password } };
  });
  expect(identifyCluster([guessed!])).toBe(identifyCluster([other!]));
  expect(hashEngine(guessed!)).not.toBe(hashJsonValue(identifyEngine(guessed!)));
  expect(hashEngine(guessed!)).not.toBe(hashEngine(other!));
});

test("a journal reuses the rows of the same secret, and of no other", async () => {
  fs.cpSync("new", "resumed", { recursive: true });
  expect((await measure("run", "e.json", "--out", "resumed")).used).toEqual([]);
  expect(readResult("resumed").rows).toEqual(readResult("new").rows);
  writeExperiment(["sword fish", "changed"]);
  const { used } = await measure("run", "e.json", "--out", "resumed");
  writeExperiment(PASSWORDS);
  expect(used).toEqual(["changed", "changed", "changed"]);
});

test("an interrupted command resumes, although its journal has no secrets", async () => {
  const engines = `${far} password=db://me:hunter2x@h,${far} password=db://me:sword.fish@h`;
  const args = ["engines", "--engines", engines, "--benchmarks", "readrandom", "--repeat", "2"];
  const all = [...args, "--records", "100", "--out", "stopped"];
  let runCount = 0;
  const onRun = () => void (++runCount === 3 && process.emit("SIGINT"));
  expect((await cliWith(createFakeExecutor({ onRun }), ...all)).exit).toBe(130);
  expect(listLeaks("stopped")).toEqual([]);
  const { used, err } = await measure(...all);
  expect(used, err).toHaveLength(2);
  expect(new Set(readResult("stopped").rows.map(({ engine }) => engine)).size).toBe(2);
});

test("addresses that differ only in their login are two stores", async () => {
  const store = ["redis://a:hunter2x@localhost:1", "redis://b:hunter2x@localhost:1"];
  fs.writeFileSync("logins.json", JSON.stringify({ store, workload: "workloadc" }));
  const { out, err } = await fakeCli("run", "logins.json", "--dry-run", "--json");
  expect(out, err).toMatch(/"login":1.*"login":2|"login":2.*"login":1/);
  expect(out).not.toMatch(PRIVATE);
});

test("shards have no secrets, and merge", async () => {
  for (const k of [1, 2])
    await fakeCli("run", "e.json", "--shard", `${k}/2`, "--out", `shards/${k}`);
  await fakeCli("run", "e.json", "--merge", "shards/1", "shards/2", "--out", "shards/all");
  expect(readResult("shards/all").rows).toHaveLength(6);
  expect(listLeaks("shards")).toEqual([]);
});

test("a rerun asks for exactly what is missing, and uses it", async () => {
  const rerun = ["run", "new", "--allow-code", "--out", "again"];
  expect((await fakeCli(...rerun)).err).toContain(
    "add --supply far.ts=PATH --supply password1=SECRET --supply password2=SECRET. Running",
  );
  const { used, err } = await measure(...rerun, ...SUPPLIED, "--supply", `far.ts=${far}`);
  expect(new Set(used), err).toEqual(new Set(PASSWORDS));
  expect(readResult("again").agreement).toBeDefined();
  expect(listLeaks("again")).toEqual([]);
});

test("embedded code from outside the working directory is restored with its imports", async () => {
  await fakeCli("run", "e.json", "--with-code", "--out", "coded");
  const { used, err } = await measure("run", "coded", "--allow-code", "--out", "copy", ...SUPPLIED);
  expect(used, err).toHaveLength(6);
  expect(fs.globSync("copy/code/*/lib/part.ts")).toHaveLength(1);
});

test("a saved command has no secret, and is not run with its placeholder", async () => {
  const flags = ["--engines", `${far} password=sword fish`, "--records", "100", "--dry-run"];
  await fakeCli("engines", ...flags, "--save", "saved.yaml");
  expect(fs.readFileSync("saved.yaml", "utf8")).toContain("password=***\n");
  const { err, used } = await measure("run", "saved.yaml");
  expect(err).toContain("replace *** with the value of password");
  expect(used).toEqual([]);
});

test("report and publish redact an older result, and leave its file", async () => {
  const before = fs.readFileSync("old/result.json", "utf8");
  await fakeCli("report", "old", "--out", "shared/report");
  await fakeCli("publish", "old", "--to", "shared/site");
  expect(listLeaks("shared")).toEqual([]);
  expect(readResult("shared/report").rows).toEqual(readResult("new").rows);
  expect((await fakeCli("publish", "new", "--to", "shared/site")).err).toContain(
    "already published",
  );
  expect((await fakeCli("report", "old")).err).toContain("is left unchanged, and has secrets");
  await fakeCli("report", "shared/report", "--out", "old");
  expect(fs.readFileSync("old/result.json", "utf8")).toBe(before);
  expect(listLeaks("old")).toEqual(["result.json"]);
});

test("an older file of a site stays sound at its address, and its pages are redacted", async () => {
  const { out } = await fakeCli("publish", "new", "--to", "former", "--json");
  const name = `data/${JSON.parse(out).results[0].address}.json`;
  const publisher = { makerOf: [], licence: "CC-BY-4.0" };
  fs.writeFileSync(`former/${name}`, formatPublishedResult(readResult("old"), publisher));
  expect((await fakeCli("publish", "--to", "former")).err).toContain("which its pages omit");
  expect(listLeaks("former")).toEqual([name]);
  expect((await fakeCli("publish", "--check", "--to", "former")).exit).toBe(0);
});

test("the gate matches the baseline and the history of an earlier release", async () => {
  const old = toRunSet(readResult("old"));
  fs.mkdirSync("gate");
  fs.writeFileSync("baseline.json", formatBaseline(old));
  const outputs = ["--summary", "gate/summary.md", "--junit", "gate/junit.xml", "--json"];
  const { out } = await fakeCli("gate", "compare", "baseline.json", "new", ...outputs);
  const { metrics } = JSON.parse(out) as { metrics: { verdict: string }[] };
  expect(metrics.length).toBeGreaterThan(1);
  expect(metrics.filter(({ verdict }) => verdict === "new")).toEqual([]);
  addToHistory("old.db", [old, { ...old, startedAt: "2020-01-01T00:00:00.000Z" }]);
  const history = (...args: string[]) => fakeCli("gate", "history", "--db", ...args);
  expect((await history("old.db", "--add", "new", "coded")).out).toBe(
    "added 1, 1 already present\n",
  );
  expect((await history("old.db", "--out", "gate")).out.match(/, 3 results/g)).toHaveLength(2);
  await history("gate/new.db", "--add", "old");
  expect(listLeaks("gate")).toEqual([]);
  expect(out + (await fakeCli("gate", "baseline", "old")).out).not.toMatch(PRIVATE);
});
