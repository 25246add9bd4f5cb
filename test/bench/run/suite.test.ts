// Goal: the `engines` command combines lists of setting values as the `run` command does, and its
// plans include every setting of an experiment. A "part" is one sub-experiment of an experiment
// file, and a run's `factors` are the settings that vary between runs.

import fs from "node:fs";
import os from "node:os";
import path from "node:path";
import { afterAll, describe, expect, test } from "vitest";
import { listCombinations, makeRun } from "../../../bench/plan/combinations.ts";
import { listSuiteRuns, planSuite } from "../../../bench/run/suite.ts";
import { SUITES } from "../../../bench/run/suites.ts";
import { partSchema } from "../../../bench/spec/table.ts";
import { resultSchema } from "../../../reports/model/result.ts";
import { createFakeExecutor } from "../../support/fake-executor.ts";
import { cliWith, inProcessCli } from "../cli/run-cli.ts";

const dir = fs.mkdtempSync(path.join(os.tmpdir(), "ringbench-lists-"));
afterAll(() => fs.rmSync(dir, { recursive: true, force: true }));

const WORKLOAD = { name: ["workloada", "workloadc"], records: 50 };

describe("a plan", () => {
  const listFactors = (part: object) => {
    const all = partSchema.parse({ engine: ["lsm", "null"], workload: WORKLOAD, ...part });
    return listSuiteRuns(all, [], [{ name: "db_bench" }]).map(({ factors }) => factors);
  };

  test("has every combination of the values in its lists", () => {
    expect(listFactors({ cache: ["1MiB", "2MiB"], load: { clients: [1, 1, 8] } })).toEqual(
      ["lsm", "null", "db_bench"].flatMap((engine) =>
        [2 ** 20, 2 ** 21].flatMap((cacheBytes) =>
          [1, 8].map((clients) => ({ engine, cacheBytes, clients })),
        ),
      ),
    );
  });

  test("applies an engine's settings to that engine only", () => {
    const engine = [{ name: "lsm", memtableBytes: ["1MiB", "2MiB"] }, "null"];
    expect(listFactors({ engine })).toEqual([
      { engine: "lsm", "lsm.memtableBytes": 2 ** 20 },
      { engine: "lsm", "lsm.memtableBytes": 2 ** 21 },
      ...[{ engine: "null" }, { engine: "db_bench" }],
    ]);
  });

  test("has no factors if only the engines differ", () => {
    expect(listFactors({})).toEqual([undefined, undefined, undefined]);
  });

  test.each(SUITES)("for suite $name has every field of an experiment's run", (suite) => {
    const [name] = suite.benchmarks;
    const workload = { name, records: 50, operations: 70, time: "2s", value: 30 };
    const load = { clients: 3, rate: 50, arrivals: "poisson" };
    const part = partSchema.parse({ durability: "sync", cache: "1MiB", workload, load });
    const [run] = listSuiteRuns(part);
    const { runs } = planSuite(suite, { ...run!, benchmarks: [name!], seed: 1 }, 1);
    const [combination] = listCombinations({ value: "engine", paths: [] }, part);
    const { workload: expectedWorkload, ...expectedFields } = makeRun(
      combination!.value,
      undefined,
    );
    expect(runs[0]).toMatchObject(expectedFields);
    expect(runs[0]!.workload).toMatchObject({
      name,
      seconds: expectedWorkload.seconds,
      valueBytes: 30,
    });
  });
});

test("repeats rotate the order of value sizes, and engines run together at each size", async () => {
  const fake = createFakeExecutor();
  const { out } = await cliWith(
    fake,
    ...["engines", "--engines", "null,memory", "--suite", "ycsb", "--benchmarks", "workloadc"],
    ...["--value", "100,200", "--records", "50", "--repeat", "2", "--seed", "0"],
    ...["--dir", dir, "--json"],
  );
  const { rows } = resultSchema.parse(JSON.parse(out));
  const started = fake.trials.map(({ runs }) => runs[0]!.workload.valueBytes);
  expect(started).toEqual([100, 100, 200, 200, 200, 200, 100, 100]);
  expect(rows.map(({ run, factors }) => ({ run, ...factors }))).toEqual(
    ["null", "memory"].flatMap((engine) =>
      [100, 200].flatMap((valueBytes) => [1, 2].map((run) => ({ run, engine, valueBytes }))),
    ),
  );
});

async function runEngines(...args: readonly string[]) {
  const sizes = ["--suite", "ycsb", "--benchmarks", "workloadc", "--records", "50"];
  const outcome = await inProcessCli("engines", ...sizes, ...args, "--dir", dir, "--json");
  return {
    ...outcome,
    rows: outcome.exit === 0 ? resultSchema.parse(JSON.parse(outcome.out)).rows : [],
  };
}

test("an invalid combination is skipped, and the other combinations run", async () => {
  const { rows, err } = await runEngines("--engines", "null", "--clients", "1,2", "--cores", "1,2");
  const loads = rows.map(({ cores, concurrency }) => `${cores} for ${concurrency}`);
  expect(loads).toEqual(["1 for 1", "1 for 2", "2 for 2"]);
  expect(err).toContain("skipping engine null: 2 load generators require at least 2 clients");
  const memtables = ["--setting", "lsm.memtableBytes=64KiB,1MiB", "--cache", "1MiB"];
  const lsm = await runEngines("--engines", "lsm", ...memtables);
  expect(lsm.rows.map(({ engine }) => engine)).toEqual(["lsm memtableBytes=65536"]);
  expect(lsm.err).toContain("skipping engine lsm: conflicting settings for engine lsm");
});

test.each([
  ["1,000", '"1,000" could mean 1 or 1000; write one of these'],
  [
    "16,32KiB",
    '"16,32KiB" has a decimal comma; write 16.32KiB, or add a space after the comma for two values',
  ],
])("a number that contains a comma is rejected as ambiguous: %s", async (value, message) => {
  const { exit, err } = await runEngines("--engines", "null", "--value", value);
  expect([exit, err]).toEqual([64, `ringbench: --value ${message}\n`]);
});
