// Tests that `engines --out DIR` resumes an interrupted comparison of engines, and that `--dry-run`
// only prints the plan. A trial runs all benchmarks once on one store; the tests identify it as
// "<engine> <repeat number>".

import { spawn } from "node:child_process";
import { once } from "node:events";
import fs from "node:fs";
import os from "node:os";
import path from "node:path";
import { afterAll, afterEach, describe, expect, test, vi } from "vitest";
import {
  findContributionProblems,
  readContribution,
} from "../../../../../bench/addons/publish/check.ts";
import type { PlannedRun } from "../../../../../bench/plan/planned-run.ts";
import { formatPublishedResult } from "../../../../../reports/addons/publish/published-text.ts";
import type { Row } from "../../../../../reports/model/result.ts";
import { parseResult } from "../../../../../reports/stored/read.ts";
import { writeEngineVariant } from "../../../../support/changed-engine.ts";
import { createFakeExecutor } from "../../../../support/fake-executor.ts";
import { withOneDataSet } from "../../one-data-set.ts";
import { cli, cliWith } from "../../run-cli.ts";

const dir = fs.mkdtempSync(path.join(os.tmpdir(), "ringbench-engines-resume-"));
afterAll(() => fs.rmSync(dir, { recursive: true, force: true }));
afterEach(() => vi.restoreAllMocks());

const SUITE = ["--suite", "ycsb", "--benchmarks", "workloada,workloadc", "--records", "50"];
const TWO_REPEATS = ["--engines", "memory,hashlog", ...SUITE, "--repeat", "2"];

let folderCount = 0;
const createFolderName = () => path.join(dir, `out-${++folderCount}`);
const read = (out: string, name: string) => fs.readFileSync(path.join(out, name), "utf8");
const readResult = (out: string) => parseResult(read(out, "result.json"));
const listNames = (rows: readonly Row[]) => {
  return rows.map(({ engine, benchmark, run, factors }) => ({ engine, benchmark, run, factors }));
};

/**
 * Runs the `engines` command on a fake executor, and sends Ctrl-C during each run that the
 * predicate selects.
 */
async function runEngines(
  args: readonly string[],
  out: string,
  shouldInterrupt = (_: PlannedRun) => false,
) {
  const existingListeners = process.listeners("SIGINT");
  const onRun = (run: PlannedRun) => {
    if (!shouldInterrupt(run)) return;
    const commandListeners = process
      .listeners("SIGINT")
      .filter((listener) => !existingListeners.includes(listener));
    for (const listener of commandListeners) listener("SIGINT");
  };
  const fake = withOneDataSet(createFakeExecutor({ onRun }));
  // With a frozen clock, repeated signals count as a single interrupt.
  const context = { executeTrial: fake.executeTrial, clock: { now: () => 0 } };
  const outcome = await cliWith(context, "engines", ...args, "--out", out);
  const trials = fake.trials.map(({ runs: [run] }) => `${run!.engine} ${run!.repeat}`).sort();
  return { ...outcome, trials };
}

async function interruptInSecondRound(args = TWO_REPEATS) {
  const out = createFolderName();
  const outcome = await runEngines(args, out, ({ repeat }) => repeat === 2);
  expect(outcome.exit).toBe(130);
  return { ...outcome, folder: out };
}

describe("an interrupted comparison", () => {
  test("resumes with the missing trials, and ends like an uninterrupted one", async () => {
    const { folder, err } = await interruptInSecondRound();
    expect(err).toContain("to resume, run: ringbench engines --engines memory,hashlog");
    const kept = readResult(folder).rows.filter(({ run }) => run === 1);

    const resumed = await runEngines(TWO_REPEATS, folder);
    expect(resumed).toMatchObject({ exit: 0, trials: ["hashlog 2", "memory 2"] });
    expect(resumed.err).toContain("4 of them are already complete");
    const result = readResult(folder);
    expect(result.rows.filter(({ run }) => run === 1)).toEqual(kept);
    expect(result.sessions!.map(({ rowCount }) => rowCount)).toEqual([4, 4]);

    const other = createFolderName();
    await runEngines(TWO_REPEATS, other);
    const { rows, config, experiment, title } = readResult(other);
    expect(listNames(result.rows)).toEqual(listNames(rows));
    expect(result).toMatchObject({ partial: false, config, experiment, title });
    expect(fs.readdirSync(folder)).toEqual(fs.readdirSync(other));
    expect(fs.readdirSync(folder).filter((name) => /^(runs\.jsonl|LOCK)$/.test(name))).toEqual([]);

    const again = await runEngines(TWO_REPEATS, folder);
    expect(again).toMatchObject({ exit: 64, trials: [] });
    expect(again.err).toContain("already contains a result");
  });

  test("keeps the finished combinations of settings, even with a single repeat", async () => {
    const out = createFolderName();
    const args = ["--engines", "memory", ...SUITE, "--value", "100,200", "--seed", "0"];
    await runEngines(args, out, ({ workload }) => workload.valueBytes === 200);
    expect(await runEngines(args, out)).toMatchObject({ exit: 0, trials: ["memory 1"] });
    expect(readResult(out).rows.map(({ valueBytes }) => valueBytes)).toEqual([100, 200, 100, 200]);
  });

  test("does not offer to resume if no store has finished", async () => {
    const out = createFolderName();
    const shouldInterrupt = ({ workload }: PlannedRun) => workload.name === "workloadc";
    const { exit, err } = await runEngines(["--engines", "memory", ...SUITE], out, shouldInterrupt);
    expect([exit, readResult(out).rows.length]).toEqual([130, 2]);
    expect(err).not.toContain("to resume, run");
    // Only the same command may replace the partial result.
    await expectRefused(["--engines", "hashlog", ...SUITE], out, /contains the runs of another/);
    expect(await runEngines(["--engines", "memory", ...SUITE], out)).toMatchObject({ exit: 0 });
  });

  async function expectRefused(args: readonly string[], out: string, message: RegExp) {
    const files = () => [read(out, "runs.jsonl"), read(out, "result.json")];
    const before = files();
    const { exit, err, trials } = await runEngines(args, out);
    expect(err).toMatch(message);
    expect([exit, trials, files()]).toEqual([64, [], before]);
  }

  test("cannot be resumed with other flags or on another machine", async () => {
    const { folder } = await interruptInSecondRound();
    await expectRefused([...TWO_REPEATS, "--clients", "2"], folder, /contains the runs of another/);
    vi.spyOn(os, "totalmem").mockReturnValue(os.totalmem() + 2 ** 36);
    await expectRefused(TWO_REPEATS, folder, /another machine/);
  });

  test("cannot be resumed after the code of an engine has changed", async () => {
    const engine = writeEngineVariant(dir, "mine", "{}");
    const args = ["--engines", engine, ...SUITE, "--repeat", "2"];
    const { folder } = await interruptInSecondRound(args);
    fs.appendFileSync(engine, "\n// changed\n");
    await expectRefused(args, folder, /contains the runs of another/);
  });

  test("cannot be resumed after its trace has changed", async () => {
    const trace = path.join(dir, "trace.csv");
    fs.writeFileSync(trace, "operation,key,size\nset,a,10\nget,a,\n");
    const args = ["--engines", "memory", "--suite", "patterns", "--trace", trace, "--repeat", "2"];
    const { folder } = await interruptInSecondRound(args);
    fs.appendFileSync(trace, "set,b,10\n");
    await expectRefused(args, folder, /contains the runs of another/);
  });

  test("resumes after kill -9, with a result that can be published", async () => {
    const out = createFolderName();
    const marker = path.join(dir, "hang");
    fs.writeFileSync(marker, "");
    // The engine hangs once the journal contains a trial, so the kill can never arrive too late.
    const engine = path.join(dir, "hanging.mjs");
    const journal = JSON.stringify(path.join(out, "runs.jsonl"));
    fs.writeFileSync(
      engine,
      `import fs from "node:fs";
       import { memoryModule } from ${JSON.stringify(path.resolve("engines/memory/memory.ts"))};
       const journal = ${journal};
       const hasTrial = () => fs.existsSync(journal) && /"rows"/.test(fs.readFileSync(journal));
       export const engine = { ...memoryModule, name: "hanging", open: (options) => {
         const hangs = hasTrial() && fs.existsSync(${JSON.stringify(marker)});
         if (!hangs) return memoryModule.open(options);
         console.error("hangs now");
         return new Promise(() => setInterval(() => {}, 1000));
       } };`,
    );
    // At any other durability, each command would begin with the crash cases of `conform`.
    const store = ["--engines", engine, "--durability", "memory"];
    const args = ["engines", ...store, ...SUITE, "--repeat", "2", "--out", out];
    const child = spawn(process.execPath, [path.resolve("bench/cli/main.ts"), ...args]);
    child.stderr.on("data", (text) => /hangs now/.test(text) && child.kill("SIGKILL"));
    expect(await once(child, "exit")).toEqual([null, "SIGKILL"]);
    fs.rmSync(marker);

    const { exit, err } = await cli(...args);
    expect([exit, err]).toEqual([0, expect.stringContaining("2 of them are already complete")]);
    const result = readResult(out);
    expect(result.rows.map(({ run }) => run)).toEqual([1, 2, 1, 2]);
    expect(result.sessions!.map(({ rowCount }) => rowCount)).toEqual([2, 2]);
    const published = path.join(dir, "published.json");
    fs.writeFileSync(published, formatPublishedResult(result, { makerOf: [], licence: "CC0-1.0" }));
    expect(findContributionProblems(readContribution(published), undefined)).toEqual([]);
  });
});

test("a failing store's remaining trials are skipped, and a rerun retries them", async () => {
  const out = createFolderName();
  const failed = await runEngines(TWO_REPEATS, out, ({ engine }) => {
    if (engine === "hashlog") throw new Error("planted");
    return false;
  });
  expect(failed).toMatchObject({ exit: 70, trials: ["hashlog 1", "memory 1", "memory 2"] });
  expect(failed.err).toContain("skipping the remaining trials of hashlog: planted");
  expect(await runEngines(TWO_REPEATS, out)).toMatchObject({
    exit: 0,
    trials: ["hashlog 1", "hashlog 2"],
  });
});

describe("--dry-run", () => {
  test("lists the trials in order, starts no database and writes no files", async () => {
    const folder = createFolderName();
    const args = [...TWO_REPEATS, "--store", "redis", "--seed", "0", "--dry-run"];
    const { exit, out, err, trials } = await runEngines(args, folder);
    expect([exit, err, trials, fs.existsSync(folder)]).toEqual([0, "", [], false]);
    expect(out).toMatch(/^12 runs: 2 benchmarks on 3 stores, 2 times, interleaved; about \d+.s\n/);
    expect(
      [...out.matchAll(/^ +\d {2}(\w+), run (\d)$/gm)].map(([, store, run]) => `${store} ${run}`),
    ).toEqual(["memory 1", "hashlog 1", "redis 1", "hashlog 2", "redis 2", "memory 2"]);
  });

  test("prints every run with --json", async () => {
    const { out } = await runEngines([...TWO_REPEATS, "--dry-run", "--json"], createFolderName());
    const { runs } = JSON.parse(out) as { runs: PlannedRun[] };
    const names = runs.map(
      ({ engine, workload, repeat }) => `${engine} ${workload.name} ${repeat}`,
    );
    expect([names.length, new Set(names).size]).toEqual([8, 8]);
  });

  test("is rejected with --suite faults", async () => {
    const { exit, err } = await cli("engines", "--suite", "faults", "--dry-run");
    expect([exit, err]).toEqual([
      64,
      expect.stringContaining("--suite faults does not support --dry-run"),
    ]);
  });
});
