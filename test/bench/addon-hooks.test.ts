// The core without the add-ons `claims`, `explain` and `shards`.

import fs from "node:fs";
import os from "node:os";
import path from "node:path";
import { beforeEach, expect, onTestFinished, test } from "vitest";
import type { Addon } from "../../bench/addon.ts";
import { ADDONS } from "../../bench/addons.ts";
import { createFakeExecutor } from "../support/fake-executor.ts";
import { cliWith } from "./cli/run-cli.ts";

let root = "";
beforeEach(() => {
  root = fs.mkdtempSync(path.join(os.tmpdir(), "ringbench-hooks-"));
  return () => fs.rmSync(root, { recursive: true });
});

function removeAddons(): void {
  const list = ADDONS as Addon[];
  const all = list.splice(0);
  onTestFinished(() => void list.push(...all));
}

function runExperiment(line: string, ...flags: string[]) {
  const file = path.join(root, "experiment.yaml");
  fs.writeFileSync(file, `engine: [lsm, hashlog]\nworkload: workloada\nrepeat: 3\n${line}\n`);
  return cliWith(createFakeExecutor(), "run", file, "--out", path.join(root, "out"), ...flags);
}

test.each([
  ["--explain", "", ["--explain"]],
  ["--shard", "", ["--shard", "1/2"]],
  ["--merge", "", ["--merge", "shards"]],
  ["`claims`", "claims: [lsm opsPerSec > 1]", []],
  ["`split`", "split: engine", []],
])("%s is refused before any run if its add-on is missing", async (feature, line, flags) => {
  removeAddons();
  const { exit, err } = await runExperiment(line, ...flags);
  expect(err).toContain(`${feature} requires an add-on`);
  expect(exit).toBe(64);
  expect(fs.existsSync(path.join(root, "out", "runs.jsonl"))).toBe(false);
});

test.each([[[]], [["--dry-run"]]])("an experiment with %j needs no add-on", async (flags) => {
  removeAddons();
  const { exit, out, err } = await runExperiment("gate: [opsPerSec]", ...flags);
  expect(exit, err).toBe(0);
  expect(out).toContain("hashlog");
});

test("stored claims and explanations are reported without the add-ons", async () => {
  await runExperiment("claims: [lsm opsPerSec > 1]", "--explain");
  removeAddons();
  const copy = path.join(root, "copy");
  const args = ["report", path.join(root, "out"), "--out", copy];
  const { exit, err } = await cliWith(createFakeExecutor(), ...args);
  expect(exit, err).toBe(0);
  const read = (name: string) => fs.readFileSync(path.join(copy, name), "utf8");
  expect(read("report.html")).toContain('id="explanations"');
  expect(read("claims.md")).toContain("holds");
});

test("a rerun is refused if its add-on is missing", async () => {
  await runExperiment("");
  removeAddons();
  const args = ["run", path.join(root, "out"), "--out", path.join(root, "again")];
  const { exit, err } = await cliWith(createFakeExecutor(), ...args);
  expect(err).toContain("`run RESULT` requires an add-on");
  expect(exit).toBe(64);
});
