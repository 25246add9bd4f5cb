// Tests experiments with db_bench's benchmarks, sequences and rivals.

import fs from "node:fs";
import path from "node:path";
import { afterEach, describe, expect, test, vi } from "vitest";
import { run as runFromLibrary } from "../../../../../bench/public.ts";
import type { Row } from "../../../../../reports/model/result.ts";
import { parseResult } from "../../../../../reports/stored/read.ts";
import { createFakeExecutor, type FakeOptions } from "../../../../support/fake-executor.ts";
import { writeFakeRival } from "../../../addons/rivals/fake-rival.ts";
import { planYamlLines } from "../../../plan/plans.ts";
import { newDir } from "../../new-dir.ts";
import { cliWith, inProcessCli } from "../../run-cli.ts";

afterEach(() => vi.unstubAllEnvs());

const WORKLOAD = { name: ["fillseq", "compact", "readrandom"], sequence: true, records: 200 };

function createExperiment(settings: object, rivalMode?: string) {
  const dir = newDir();
  const at = (name: string) => path.join(dir, name);
  const rival = rivalMode && { rival: `"${writeFakeRival(dir)}" ${rivalMode}` };
  const spec = {
    engine: "memory",
    workload: WORKLOAD,
    load: { clients: 1 },
    ...rival,
    ...settings,
  };
  fs.writeFileSync(at("experiment.yaml"), JSON.stringify(spec));
  const getArgs = (out: string) => ["run", at("experiment.yaml"), "--out", at(out)];
  return {
    at,
    spec,
    run: (out: string, ...args: string[]) => inProcessCli(...getArgs(out), ...args),
    async runFake(out: string, options: FakeOptions = {}) {
      const { executeTrial, trials } = createFakeExecutor(options);
      return { ...(await cliWith({ executeTrial }, ...getArgs(out))), trials };
    },
    read: (out: string) => parseResult(fs.readFileSync(at(`${out}/result.json`), "utf8")),
  };
}

function listRuns(rows: readonly Row[]): string[] {
  return rows.map(({ engine, benchmark, run }) => `${engine} ${benchmark} ${run}`);
}

// The fake rival skips `compact`.
const RUNS = [
  ...["memory fillseq", "memory compact", "memory readrandom", "mock fillseq", "mock readrandom"],
].flatMap((name) => [`${name} 1`, `${name} 2`]);

describe("a sequence with a rival", () => {
  test("runs as two shards, whose merge has every row", async () => {
    const experiment = createExperiment({ repeat: 2 }, "finds-all");
    for (const shard of ["1", "2"]) {
      vi.stubEnv("RINGBENCH_MACHINE", shard);
      const { exit, err } = await experiment.run(
        shard,
        "--shard",
        `${shard}/2`,
        "--allow-commands",
      );
      expect(exit, err).toBe(0);
    }
    const again = await experiment.run("2", "--shard", "2/2", "--allow-commands");
    expect(again.err).toContain("6 runs, 6 already complete");
    const shards = ["1", "2"].map(experiment.at);
    const { exit, err } = await experiment.run("all", "--allow-commands", "--merge", ...shards);
    expect(exit, err).toBe(0);
    const { rows, partial } = experiment.read("all");
    expect([listRuns(rows), partial]).toEqual([RUNS, false]);
    expect(new Set(rows.map(({ machine }) => machine)).size).toBe(2);
    expect(rows.filter(({ incomparable }) => incomparable)).toEqual([]);
  });

  test("runs from the library, if commands are allowed", async () => {
    const { spec, at } = createExperiment({ repeat: 2 }, "finds-all");
    await expect(runFromLibrary(spec, { dir: at("data") })).rejects.toThrow("would run `");
    const { rows } = await runFromLibrary(spec, { dir: at("data"), allowCommands: true });
    expect(listRuns(rows)).toEqual(RUNS);
  });

  test("is not compared if the rival finds other keys", async () => {
    const experiment = createExperiment({}, "ok");
    await experiment.run("out", "--allow-commands");
    const marked = experiment.read("out").rows.filter(({ incomparable }) => incomparable);
    expect(listRuns(marked)).toEqual(["memory readrandom 1", "mock readrandom 1"]);
  });

  test.each([[[]], [["--dry-run"]]])("starts no program without permission: %j", async (args) => {
    const mark = path.join(newDir(), "started");
    const { exit, err } = await createExperiment({ rival: `touch ${mark}` }).run("out", ...args);
    expect([exit, fs.existsSync(mark)]).toEqual([64, false]);
    expect(err).toContain("use --allow-commands");
  });
});

test("a failure ends its sequence, and only that one is repeated, from its start", async () => {
  const experiment = createExperiment({ engine: ["lsm", "memory"] });
  const amendRow: FakeOptions["amendRow"] = (row, { engine }) => {
    if (engine === "lsm" && row.benchmark === "compact") throw new Error("no space");
    return row;
  };
  expect((await experiment.runFake("out", { amendRow })).exit).toBe(70);
  expect(experiment.read("out").rows.map(({ failure }) => failure)).toEqual([
    ...[undefined, "no space", "an earlier workload of the sequence failed: no space"],
    ...[undefined, undefined, undefined],
  ]);
  const { exit, trials } = await experiment.runFake("out");
  const repeated = trials.map(({ runs }) =>
    runs.map((run) => `${run.engine} ${run.workload.name}`),
  );
  expect([exit, repeated]).toEqual([0, [["lsm fillseq", "lsm compact", "lsm readrandom"]]]);
});

test("a changed sequence reuses no row, since it leaves another store", async () => {
  const experiment = createExperiment({ workload: [WORKLOAD, "workloadc"] });
  await experiment.runFake("out");
  const changed = { ...WORKLOAD, name: ["fillrandom", "compact", "readrandom"] };
  const spec = { ...experiment.spec, workload: [changed, "workloadc"] };
  fs.writeFileSync(experiment.at("experiment.yaml"), JSON.stringify(spec));
  const { trials } = await experiment.runFake("out");
  expect(trials.map(({ runs }) => runs.map(({ workload }) => workload.name))).toEqual([
    changed.name,
  ]);
});

test("the same workload in different sequences is not taken for a repeat", async () => {
  const { runs } = await planYamlLines(
    "workload:",
    "  - {name: [fillseq, readrandom, readrandom], sequence: true}",
    "  - {name: [fillrandom, readrandom], sequence: true}",
    "  - readrandom",
  );
  const reads = runs.filter(({ workload }) => workload.name === "readrandom");
  expect(reads.toSorted((a, b) => a.index - b.index).map(({ factors }) => factors)).toEqual([
    { sequence: "fillseq,readrandom,readrandom", workload: "readrandom" },
    { sequence: "fillseq,readrandom,readrandom", workload: "readrandom#2" },
    { sequence: "fillrandom,readrandom", workload: "readrandom" },
    { sequence: "none", workload: "readrandom" },
  ]);
});

test("mixgraph on its own is still a pattern, with properties and on clusters", async () => {
  const workload = "workload: {name: mixgraph, properties: {keysize: 20}}";
  const { runs } = await planYamlLines(workload, "target: [engine, sim]");
  expect(runs.map((run) => [run.workload.dbBench, run.workload.operations])).toEqual([
    [undefined, 100_000],
    [undefined, 100_000],
  ]);
});

test.each([
  [{ target: "process" }, "fillseq is a benchmark of db_bench for single engines"],
  [{ workload: { ...WORKLOAD, name: ["fillseq", "workloada"] } }, "db_bench has its own keys"],
  [{ workload: { ...WORKLOAD, properties: { skew: 0 } } }, "fillseq has no properties"],
  [{ load: { highest: { p99: "1ms" } } }, "a sequence has no single highest rate"],
  [{ workload: "fillseq,readseq" }, "write {name: [fillseq,readseq], sequence: true}"],
  [{ engine: "db_bench" }, "name it as `rival` instead"],
  [{ split: "workload" }, "the workloads of a sequence share a store"],
  [{ workload: "workloada", rival: "MOCK" }, "mock runs only the benchmarks of db_bench"],
  [{ workload: { ...WORKLOAD, cold: true }, rival: "MOCK" }, "mock cannot start on a cold store"],
  [{ rival: "/no/such/program" }, "cannot be started"],
])("%j is refused before anything runs", async (settings, message) => {
  const isMock = "rival" in settings && settings.rival === "MOCK";
  const mock = isMock && { rival: `"${writeFakeRival(newDir())}" ok` };
  const experiment = createExperiment({ ...settings, ...mock });
  const { exit, err } = await experiment.run("out", "--allow-commands");
  expect({ exit, err }).toEqual({ exit: 64, err: expect.stringContaining(message) });
  expect(fs.existsSync(experiment.at("out/runs.jsonl"))).toBe(false);
});

test("an alias names its sequence, even if it is the name of a workload in it", async () => {
  const { runs } = await planYamlLines(
    "workload:",
    "  - {as: fillseq, name: [fillseq, readrandom], sequence: true}",
    "  - {as: fillrandom, name: [fillrandom, readrandom], sequence: true}",
  );
  const reads = runs.filter(({ workload }) => workload.name === "readrandom");
  expect(reads.map(({ factors }) => factors.sequence).sort()).toEqual(["fillrandom", "fillseq"]);
});

test("a repeat of fillsync does as many operations as its original", async () => {
  const experiment = createExperiment({ workload: { name: "fillsync", records: 20_000 } });
  await experiment.runFake("first");
  const again = ["run", experiment.at("first"), "--out", experiment.at("second")];
  await cliWith({ executeTrial: createFakeExecutor().executeTrial }, ...again);
  const counts = ["first", "second"].map((out) => experiment.read(out).rows[0]!.operations);
  expect(counts).toEqual([20, 20]);
});
