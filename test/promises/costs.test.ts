// Earlier releases simulated nodes without CPU costs. Their results, saved commands and
// baselines continue so, and rows of different costs never mix.

import fs from "node:fs";
import path from "node:path";
import { expect, test } from "vitest";
import type { Result } from "../../reports/model/result.ts";
import { parseResult } from "../../reports/stored/read.ts";
import { newDir } from "../bench/cli/new-dir.ts";
import { cli, fakeCli } from "../bench/cli/run-cli.ts";
import { writeCostProfile } from "../support/cost-profile.ts";

const EXPERIMENT = {
  ...{ target: "sim", engine: "memory", cluster: { nodes: 3 } },
  workload: { name: "workloada", records: 20, operations: 60 },
};

function prepare() {
  const dir = newDir();
  const file = path.join(dir, "x.yaml");
  fs.writeFileSync(file, JSON.stringify(EXPERIMENT));
  return { dir, file, out: path.join(dir, "out") };
}

function edit(file: string, from: RegExp, to = ""): void {
  const text = fs.readFileSync(file, "utf8");
  expect(text).toMatch(from);
  fs.writeFileSync(file, text.replace(from, to));
}

async function run(...args: string[]): Promise<Result> {
  const { exit, out, err } = await cli("run", ...args, "--json");
  expect(exit, err).toBe(0);
  return parseResult(out);
}

async function listPlannedCosts(...args: string[]): Promise<unknown[]> {
  const { exit, out, err } = await fakeCli("run", ...args, "--dry-run", "--json");
  expect(exit, err).toBe(0);
  const runs: { cluster?: { costs?: string } }[] = JSON.parse(out).runs;
  return [...new Set(runs.flatMap(({ cluster }) => (cluster ? (cluster.costs ?? "none") : [])))];
}

test("an old result is repeated without costs, and a journal keeps the default", async () => {
  const { dir, file, out } = prepare();
  const { rows } = await run(file, "--costs", "none", "--out", out);
  expect(rows).toMatchObject([{ withoutCosts: true }]);
  expect(await listPlannedCosts(file, "--out", out)).toEqual(["auto"]);
  const result = parseResult(fs.readFileSync(`${out}/result.json`, "utf8"));
  const old = path.join(dir, "old.json");
  fs.writeFileSync(old, JSON.stringify({ ...result, experiment: EXPERIMENT }));
  expect(await listPlannedCosts(old)).toEqual(["none"]);
  expect(await listPlannedCosts(old, "--costs", "auto")).toEqual(["auto"]);
});

test("a result records its costs, and a journal the digest of a built-in profile", async () => {
  const { file, out } = prepare();
  const { rows } = await run(file, "--out", out);
  expect(rows[0]!.withoutCosts).toBeUndefined();
  expect(await listPlannedCosts(out)).toEqual(["auto"]);
  const journal = path.join(out, "runs.jsonl");
  const countLines = () => fs.readFileSync(journal, "utf8").trim().split("\n").length;
  await run(file, "--out", out);
  expect(countLines()).toBe(2);
  edit(journal, /(?<="the cost profile of memory","sha256":")/, "0");
  await run(file, "--out", out);
  expect(countLines()).toBe(4);
});

test("a changed profile is measured again, and reruns and the gate notice it", async () => {
  const { dir, file, out } = prepare();
  const costs = writeCostProfile(dir);
  const before = await run(file, "--costs", costs, "--out", out);
  const base = path.join(dir, "base.json");
  fs.copyFileSync(path.join(out, "result.json"), base);
  writeCostProfile(dir, { frameUs: 200 });
  const after = await run(file, "--costs", costs, "--out", out);
  expect(after.rows[0]!.opsPerSec).toBeLessThan(before.rows[0]!.opsPerSec);
  const rerun = await run(
    base,
    "--supply",
    `costs.json=${costs}`,
    "--out",
    path.join(dir, "rerun"),
  );
  expect(rerun.environment.warnings.join()).toMatch(/simulated with other costs/);
  const gate = await cli("gate", "compare", base, path.join(out, "result.json"));
  expect(gate.err).toMatch(/different conditions.*the same --costs/s);
});

test("a saved command without costs has none, and --save records them", async () => {
  const file = path.join(newDir(), "start.yaml");
  const listCosts = async (...flags: string[]) => {
    const out = path.join(newDir(), "out");
    const { exit, err } = await fakeCli("run", file, "--out", out, ...flags);
    expect(exit, err).toBe(0);
    const { experiment } = parseResult(fs.readFileSync(path.join(out, "result.json"), "utf8"));
    return (experiment!.start as { costs: string }).costs;
  };
  const flags = ["--engines", "memory", "--seconds", "1", "--quorum-operations", "0"];
  await fakeCli("start", ...flags, "--save", file, "--dry-run");
  expect(await listCosts()).toBe("auto");
  edit(file, / *costs: auto\n/);
  expect(await listCosts()).toBe("none");
  expect(await listCosts("--costs", "auto")).toBe("auto");
});

test("--costs is refused for an experiment that simulates nothing", async () => {
  const { exit, err } = await fakeCli("run", "engines", "--costs", "none", "--dry-run");
  expect([exit, err]).toEqual([64, expect.stringMatching(/--costs applies only to target sim/)]);
});
