// What `--time` means in `engines`, `run` and the gate. The fake store does 1000 ops/s.

import fs from "node:fs";
import os from "node:os";
import path from "node:path";
import { afterAll, expect, test } from "vitest";
import { makeWorkload } from "../../../bench/measure/shared-workload.ts";
import type { PlannedRun } from "../../../bench/plan/planned-run.ts";
import { toSharedWorkload } from "../../../bench/targets/run-target.ts";
import { OPS_PER_SEC } from "../../../reports/analysis/metrics/metrics.ts";
import { findRowProblems } from "../../../reports/analysis/validity.ts";
import type { Result } from "../../../reports/model/result.ts";
import { createFakeExecutor, type FakeOptions } from "../../support/fake-executor.ts";
import { cliWith, fakeCli } from "../cli/run-cli.ts";

const dir = fs.mkdtempSync(path.join(os.tmpdir(), "ringbench-timed-"));
afterAll(() => fs.rmSync(dir, { recursive: true }));

const ENGINES = "engines --engines memory --repeat 1 --time 2s";

async function measure(command: string, options?: FakeOptions) {
  const { executeTrial, trials } = createFakeExecutor(options);
  const { exit, out, err } = await cliWith({ executeTrial }, ...command.split(" "), "--json");
  expect(out, err).not.toBe("");
  const result = JSON.parse(out) as Result;
  const rows = result.rows.map((row) => {
    const problems = findRowProblems(row, OPS_PER_SEC).map(({ kind }) => kind);
    return [row.benchmark, row.operations, ...problems].join(" ");
  });
  return { exit, err, result, rows, trials };
}

function save(name: string, value: object): string {
  fs.writeFileSync(path.join(dir, name), JSON.stringify(value));
  return path.join(dir, name);
}

test.each([
  ["db_bench", ["fillrandom 50", "readrandom 2000", "overwrite 2000", "deleterandom 50"]],
  ["ycsb", ["workloada 2000", "workloadd 2000"]],
  ["patterns", ["queue 2000", "mixgraph 2000", "flash-crowd 50"]],
])("in suite %s, only the steady benchmarks last their time", async (suite, expected) => {
  const names = expected.map((text) => text.split(" ")[0]);
  const { rows, result } = await measure(
    `${ENGINES} --records 50 --warmup 0 --suite ${suite} --benchmarks ${names}`,
  );
  expect(rows).toEqual(expected);
  expect(result.config.timedBenchmarks).toEqual(names.filter((_, i) => /2000/.test(expected[i]!)));
  expect(result.experiment!.engines).not.toHaveProperty("operations");
});

test("with both limits the first ends the run, and only a fill is then unusable", async () => {
  const command = `${ENGINES} --records 50 --benchmarks fillseq,overwrite --operations`;
  const { rows } = await measure(`${command} 5000`);
  expect(rows).toEqual(["fillseq 2000 time limit", "overwrite 2000"]);
  expect((await measure(`${command} 700`)).rows).toEqual(["fillseq 700", "overwrite 700"]);
});

test("an experiment with both limits is usable unless its workload changes", async () => {
  const workload = { name: ["workloadc", "diurnal"], records: 50, operations: 5000, time: "2s" };
  const file = save("both.json", { target: "engine", engine: "memory", repeat: 1, workload });
  const { rows } = await measure(`run ${file} --out ${dir}/both`);
  expect(rows.toSorted()).toEqual(["diurnal 2000 time limit", "workloadc 2000"]);
});

test.each([
  ["", 20_000],
  [" --rate 500", 50],
  [" --warmup 7", 7],
])("a timed run is warmed up and rehearsed%s", async (flags, operations) => {
  const { trials } = await measure(`${ENGINES} --records 50 --benchmarks readrandom${flags}`);
  const { runs, rehearsal } = trials.at(-1)!;
  expect(runs[0]!.workload).toMatchObject({ operations: 0, warmupOperations: operations });
  expect(rehearsal![0]!.workload.operations).toBe(operations);
});

test("a timed warm-up makes the rehearsal needless", async () => {
  const { trials } = await measure(`${ENGINES} --records 50 --workload workloada --warmup-time 1s`);
  expect(trials.at(-1)!.rehearsal).toEqual([]);
});

test.each([
  [{}, 20_000],
  [{ load: { rate: 500 } }, 50],
  [{ workload: { name: "diurnal", records: 50, time: "2s" } }, 0],
])("a timed experiment is warmed up if it is steady: %j", async (settings, warmupOperations) => {
  const workload = { name: "workloada", records: 50, time: "2s" };
  const file = save("timed.json", { engine: "memory", repeat: 1, workload, ...settings });
  const { trials } = await measure(`run ${file} --out ${dir}/timed-${warmupOperations}`);
  expect(trials.at(-1)!.runs[0]!.workload).toMatchObject({ warmupOperations });
});

test("a store whose fillrandom was cut short gets as many keys as the fill leaves", async () => {
  const { trials } = await measure(`${ENGINES} --records 10000 --benchmarks fillrandom,overwrite`);
  expect(makeWorkload(toSharedWorkload(trials.at(-1)!.runs[1]!)).loadCount(0, 1)).toBe(6322);
});

const READS = `${ENGINES} --records 50 --warmup 0 --benchmarks readrandom`;

test("a result is repeated with the limits that it had", async () => {
  const timed = (await measure(READS)).result;
  const repeated = await measure(`run ${save("timed.json", timed)} --out ${dir}/timed`);
  expect(repeated.rows).toEqual(["readrandom 2000"]);
  // With a list of records, earlier releases did not record the number of operations either.
  const { timedBenchmarks: _, ...config } = timed.config;
  const former = await measure(`run ${save("old.json", { ...timed, config })} --out ${dir}/old`);
  expect(former.rows).toEqual(["readrandom 50"]);
});

test("a timed journal is resumed with its time", async () => {
  const command = `${READS.replace("--repeat 1", "--repeat 2")} --out ${dir}/journal`;
  const onRun = ({ repeat }: { repeat: number }) => {
    if (repeat === 2) throw new Error("planted");
  };
  await cliWith(createFakeExecutor({ onRun }), ...command.split(" "));
  const { rows, trials } = await measure(command);
  expect(rows).toEqual(["readrandom 2000", "readrandom 2000"]);
  expect(trials.filter(({ runs }) => runs[0]!.repeat === 1)).toEqual([]);
});

test("the gate compares timed runs with each other, but not with counted ones", async () => {
  const slow = save("slow.json", (await measure(READS, { opsPerSec: () => 900 })).result);
  const fast = save("fast.json", (await measure(READS)).result);
  const counted = save("counted.json", (await measure(`${READS} --operations 50`)).result);
  expect((await fakeCli("gate", "compare", fast, slow)).err).not.toContain("different conditions");
  const { err } = await fakeCli("gate", "compare", counted, fast);
  expect(err).toContain("give both the same --operations");
});

test("a saved command lasts its time, but that of an earlier release keeps its count", async () => {
  const file = path.join(dir, "saved.yaml");
  const listCounts = async (...args: string[]) => {
    const { out } = await fakeCli(...args, "--dry-run", "--json");
    return (JSON.parse(out).runs as PlannedRun[]).map(({ workload }) => workload.operations);
  };
  const flags = ["--engines", "memory", "--workload", "readrandom", "--time", "1s"];
  expect(await listCounts("engines", ...flags, "--records", "50, 70", "--save", file)).toEqual([
    0, 0,
  ]);
  expect(await listCounts("run", file)).toEqual([0, 0]);
  fs.writeFileSync(file, fs.readFileSync(file, "utf8").replace(/ *operations: unlimited\n/, ""));
  expect((await listCounts("run", file)).sort()).toEqual([50, 70]);
});
