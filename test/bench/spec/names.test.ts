// Built-in names are accepted in any letter case. Names that belong to the user are left alone.

import fs from "node:fs";
import os from "node:os";
import path from "node:path";
import { afterEach, beforeEach, expect, test } from "vitest";
import { CHOOSE_FIELDS } from "../../../bench/methods/choose/questions/spec.ts";
import { parseExperiment } from "../../../bench/spec/experiment-file.ts";
import { normaliseFlag } from "../../../bench/spec/names.ts";
import { parseChoice } from "../../../bench/system/usage.ts";
import { loadEngine } from "../../../engines/registry.ts";
import { fakeCli } from "../cli/run-cli.ts";

const originalDir = process.cwd();
let dir: string;

beforeEach(() => {
  dir = fs.mkdtempSync(path.join(os.tmpdir(), "ringbench-names-"));
  process.chdir(dir);
});

afterEach(() => {
  process.chdir(originalDir);
  fs.rmSync(dir, { recursive: true });
});

test.each([
  ["engines", "RocksDB, LMDB,Pebble,Native,Go", "rocksdb, lmdb,pebble,native,go"],
  ["engines", "Big=LSM filter=Fuse compress=FALSE", "Big=lsm filter=fuse compress=false"],
  ["engines", "LMDB=LSM", "LMDB=lsm"],
  ["setting", "LSM.compaction=Tiered,./Tiered.ts", "lsm.compaction=tiered,./Tiered.ts"],
  ["workload", "WorkloadA,./WorkloadA,Orders", "workloada,./WorkloadA,Orders"],
  ["workload", "A,ycsb-b,YCSB_C,workload-d,g", "workloada,workloadb,workloadc,workloadd,g"],
  ["benchmarks", "e", "workloade"],
  ["like", "F", "workloadf"],
  ["preset", "ycsb-a", "workloada"],
  ["store", "Redis", "redis"],
])("--%s %s becomes %s", (flag, text, expected) => {
  expect(normaliseFlag(flag, text)).toBe(expected);
});

test.each([
  ["engines", "./LSM.ts,LSM copy.ts,Mine"],
  ["setting", "./Mine.ts.mode=TRUE"],
  ["trace", "WorkloadA"],
  ["store", "redis://Host:1"],
])("--%s %s is unchanged", (flag, text) => {
  expect(normaliseFlag(flag, text)).toBe(text);
});

test("a file or a package with exactly the given name wins", () => {
  fs.writeFileSync("WorkloadA", "recordcount=10\n");
  fs.writeFileSync("a", "recordcount=10\n");
  expect(normaliseFlag("workload", "a")).toBe("a");
  fs.mkdirSync("node_modules/LSM", { recursive: true });
  fs.writeFileSync("node_modules/LSM/index.js", "");
  expect(normaliseFlag("workload", "WorkloadA")).toBe("WorkloadA");
  expect(normaliseFlag("engines", "LSM")).toBe("LSM");
});

test.each([
  "engines --engines LSM,HashLog --workload WorkloadA --durability SYNC,OS --latency OFF",
  "engines --engines LSM --suite DB_Bench --benchmarks FillRandom --setting LSM.filter=FUSE",
  "choose --engines LSM,Memory --like WorkloadB --skew Uniform --growth OFF --durability Sync",
  "quorum --engine Memory --target SIM --latency LAN --conflicts DVV --costs None --hedge OFF",
])("%s has the plan of its lower-case form", async (line) => {
  const plan = async (text: string) => {
    const { exit, out, err } = await fakeCli(...text.split(" "), "--dry-run", "--json");
    expect(exit, err).toBe(0);
    return JSON.parse(out).runs;
  };
  const runs = await plan(line);
  expect(runs.length).toBeGreaterThan(0);
  expect(runs).toEqual(await plan(line.toLowerCase()));
});

test.each([
  "{engine: [RocksDB, {name: LSM, compaction: Tiered}], workload: WorkloadA, durability: SYNC}",
  "{workload: {name: [WorkloadA]}, parts: {a: {target: SIM, cluster: {latency: LAN, hints: Off}}}}",
  "{workload: Mix, keyspace: {conflicts: LWW}, faults: {one: [{kind: Kill, of: n1, at: 1s}]}}",
])("the experiment %s equals its lower-case form", (text) => {
  const read = (yaml: string) => parseExperiment(yaml).parts.map(({ locator: _, ...rest }) => rest);
  expect(read(text)).toEqual(read(text.toLowerCase()));
});

test("an experiment keeps its labels, and writes levels in upper case", () => {
  const text = "{engine: {name: LSM, as: TRUE-1}, workload: mix, consistency: quorum}";
  expect(parseExperiment(text).parts[0]!.settings).toMatchObject({
    engine: [{ name: "lsm", as: "TRUE-1" }],
    consistency: [{ level: ["QUORUM"] }],
  });
});

test("the library and the other commands accept any letter case", async () => {
  const spec = CHOOSE_FIELDS.parse({ engines: ["LSM", "LMDB"], durability: "Sync" });
  expect(spec).toEqual({ engines: "lsm, lmdb", durability: "sync" });
  expect(await loadEngine("HashLog")).toBe(await loadEngine("hashlog"));
  expect(parseChoice("format", "JSON", ["csv", "json"])).toBe("json");
});

test("the rerun of a result requires --allow-code for a policy of LSM, as of lsm", async () => {
  const args = ["--engines", "lsm", "--benchmarks", "fillseq", "--records", "10", "--out", "first"];
  await fakeCli("engines", ...args);
  const result = JSON.parse(fs.readFileSync("first/result.json", "utf8"));
  result.experiment.engines.setting = "LSM.compaction=./policy.ts";
  fs.writeFileSync("first/result.json", JSON.stringify(result));
  expect(await fakeCli("run", "first", "--out", "second")).toMatchObject({
    exit: 64,
    err: expect.stringContaining("--allow-code"),
  });
});
