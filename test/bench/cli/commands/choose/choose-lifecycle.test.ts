// Tests the dry runs and exit codes of the `choose` and `start` commands. A fake executor returns
// made-up measurements instead of running trials.

import fs from "node:fs";
import path from "node:path";
import { afterEach, expect, test, vi } from "vitest";
import { LOCAL_KINDS } from "../../../../../bench/addons/databases/start-local.ts";
import type { PlannedRun } from "../../../../../bench/plan/planned-run.ts";
import { createFakeExecutor } from "../../../../support/fake-executor.ts";
import { newDir } from "../../new-dir.ts";
import { cliWith } from "../../run-cli.ts";

afterEach(() => void vi.restoreAllMocks());

const SMALL = ["--reads", "100%", "--data", "10kB", "--seconds", "1"];

test("a dry run of choose starts no server, runs no trial and writes no files", async () => {
  const dir = newDir();
  const fake = createFakeExecutor();
  const start = vi.spyOn(LOCAL_KINDS.redis, "start").mockRejectedValue(new Error("started"));
  const dirArgs = ["--keep", path.join(dir, "keep"), "--out", path.join(dir, "out")];
  const args = ["choose", ...SMALL, "--engines", "lsm", "--store", "redis", "--value", "100,200"];
  const text = await cliWith(fake, ...args, ...dirArgs, "--dry-run");
  expect(text, text.err).toMatchObject({ exit: 0 });
  expect(text.out).toMatch(/^about .* in total for 2 configurations x 2 engines: /);
  expect(text.out).toMatch(/^value 200: 100 % reads.*\n {2}engines: lsm, redis$/m);
  const json = await cliWith(fake, ...args, ...dirArgs, "--dry-run", "--json");
  const runs: PlannedRun[] = JSON.parse(json.out).runs;
  expect(runs.map(({ engine, workload }) => `${engine} ${workload.valueBytes}`)).toEqual([
    "lsm 100",
    "lsm 200",
  ]);
  expect([start.mock.calls, fake.trials, fs.readdirSync(dir)]).toEqual([[], [], []]);
});

test("--skew takes YCSB's names of distributions, which override that of --like", async () => {
  const args = ["--engines", "lsm", "--like", "workloadd", "--skew", "zipfian,uniform,latest,0.5"];
  const { out } = await cliWith(createFakeExecutor(), "choose", ...args, "--dry-run", "--json");
  const runs: PlannedRun[] = JSON.parse(out).runs;
  expect(
    runs.map(({ workload: { properties } }) => properties.requestdistribution ?? properties.skew),
  ).toEqual(["0.99", "0", "latest", "0.5"]);
});

test("a dry run rejects a malformed address", async () => {
  const args = ["--engines", "lsm", "--store", "nonsense", "--dir", newDir(), "--dry-run"];
  const { exit, err } = await cliWith(createFakeExecutor(), "choose", ...SMALL, ...args);
  expect({ exit, err }).toEqual({ exit: 64, err: expect.stringContaining("STORE_ADDRESS") });
});

test("a dry run of start prints its plan and writes no files", async () => {
  const dir = newDir();
  const fake = createFakeExecutor();
  const args = ["start", "--engines", "lsm,memory", "--out", path.join(dir, "out"), "--dry-run"];
  const { exit, out } = await cliWith(fake, ...args);
  expect(exit).toBe(0);
  expect(out).toMatch(/^about .* the engines, then the consistency levels\n/);
  expect(out).toContain("\nengines: lsm, memory\n");
  expect(out).toContain("levels: 9 settings");
  expect([fake.trials, fs.readdirSync(dir)]).toEqual([[], []]);
});

test("an engine whose operations fail is excluded, and another one is recommended", async () => {
  const fake = createFakeExecutor({
    opsPerSec: ({ engine }) => (engine === "lsm" ? 2000 : 1000),
    amendRow: (row, { engine }) => (engine === "lsm" ? { ...row, errors: 5 } : row),
  });
  const args = [...SMALL, "--engines", "lsm,hashlog", "--dir", newDir(), "--json"];
  const { exit, out } = await cliWith(fake, "choose", ...args);
  expect([exit, JSON.parse(out).answer.engines]).toEqual([0, ["hashlog"]]);
});

test("choose exits with 2 and writes no result if every engine is excluded", async () => {
  const dir = newDir();
  const dirArgs = ["--dir", path.join(dir, "data"), "--out", path.join(dir, "out")];
  const args = [...SMALL, "--engines", "lmdb", "--durability", "memory", ...dirArgs, "--json"];
  const { exit, out } = await cliWith(createFakeExecutor(), "choose", ...args);
  expect([exit, out, fs.readdirSync(dir)]).toEqual([2, "", []]);
});
