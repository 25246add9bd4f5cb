// Goal: the `engines` command combines lists of setting values as the `run` command does, and its
// plans include every setting of an experiment. A "part" is one sub-experiment of an experiment
// file, and a run's `factors` are the settings that vary between runs.

import fs from "node:fs";
import os from "node:os";
import path from "node:path";
import { afterAll, describe, expect, test } from "vitest";
import type { ExperimentRun } from "../../../../../bench/plan/plan.ts";
import { resultSchema } from "../../../../../reports/model/result.ts";
import { createFakeExecutor } from "../../../../support/fake-executor.ts";
import { writeFakeRival } from "../../../addons/rivals/fake-rival.ts";
import { planYamlLines } from "../../../plan/plans.ts";
import { cliWith, fakeCli, inProcessCli } from "../../run-cli.ts";

const dir = fs.mkdtempSync(path.join(os.tmpdir(), "ringbench-lists-"));
afterAll(() => fs.rmSync(dir, { recursive: true, force: true }));

async function plan(...args: readonly string[]): Promise<ExperimentRun[]> {
  const { out, err, exit } = await fakeCli("engines", ...args, "--dir", dir, "--dry-run", "--json");
  expect(exit, err).toBe(0);
  return (JSON.parse(out).runs as ExperimentRun[]).toSorted((a, b) => a.index - b.index);
}

describe("a plan", () => {
  const listFactors = async (...args: readonly string[]) => {
    const stores = ["--engines", "lsm,null", "--rival", `"${writeFakeRival(dir)}" ok`];
    const runs = await plan(...stores, "--benchmarks", "fillseq", "--records", "50", ...args);
    return runs.map(({ factors }) => factors);
  };

  test("has every combination of the values in its lists", async () => {
    expect(await listFactors("--cache", "8MiB,16MiB", "--clients", "1, 1, 8")).toEqual(
      ["lsm", "null", "mock"].flatMap((engine) =>
        [2 ** 23, 2 ** 24].flatMap((cacheBytes) =>
          [1, 8].map((clients) => ({ engine, cacheBytes, clients })),
        ),
      ),
    );
  });

  test("applies an engine's settings to that engine only", async () => {
    expect(await listFactors("--setting", "lsm.memtableBytes=1MiB,2MiB")).toEqual([
      { engine: "lsm", "lsm.memtableBytes": 2 ** 20 },
      { engine: "lsm", "lsm.memtableBytes": 2 ** 21 },
      ...[{ engine: "null" }, { engine: "mock" }],
    ]);
  });

  test("has no factors if only the engines differ", async () => {
    expect(await listFactors()).toEqual([{}, {}, {}]);
  });

  test.each([
    ["db_bench", "fillseq,readrandom"],
    ["ycsb", "workloada,workloadc"],
    ["patterns", "queue,mix"],
  ])("for suite %s has the runs of the equivalent experiment", async (suite, names) => {
    const flags = await plan(
      ...["--engines", "lsm", "--suite", suite, "--benchmarks", names, "--repeat", "2"],
      ...["--records", "50", "--operations", "70", "--time", "2s", "--value", "30"],
      ...["--durability", "sync", "--clients", "3", "--rate", "50", "--arrivals", "poisson"],
    );
    const { runs } = await planYamlLines(
      "repeat: 2",
      "durability: sync",
      `workload: {name: [${names}], sequence: true,`,
      "  records: 50, operations: 70, time: 2s, value: 30}",
      "load: {clients: 3, rate: 50, arrivals: poisson, recordLatency: true}",
    );
    expect(flags).toEqual(runs.toSorted((a, b) => a.index - b.index));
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
  const memtables = ["--setting", "lsm.memtableBytes=64KiB,1MiB", "--cache", "1MiB,4MiB"];
  const lsm = await runEngines("--engines", "lsm", ...memtables);
  expect(lsm.rows.map(({ engine }) => engine)).toEqual(
    [65_536, 65_536, 1_048_576].map((bytes) => `lsm memtableBytes=${bytes}`),
  );
  expect(lsm.err).toContain("skipping engine lsm memtableBytes=1048576: conflicting settings");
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
