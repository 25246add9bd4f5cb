// Tests the `quorum` command, which sweeps over quorum settings: the runs that it plans, and how it
// resumes after an interrupt. A run's `offer` is its load model.

import fs from "node:fs";
import os from "node:os";
import path from "node:path";
import { afterAll, beforeAll, describe, expect, test } from "vitest";
import { systemTimer } from "../../../../bench/measure/time/timer.ts";
import { prepareQuorum } from "../../../../bench/methods/quorum/method.ts";
import { QUORUM_FIELDS } from "../../../../bench/methods/quorum/spec.ts";
import type { PlannedRun } from "../../../../bench/plan/planned-run.ts";
import { awaitSingleRow } from "../../../../bench/run/execute-run.ts";
import { type ExecuteTrial, executeTrial } from "../../../../bench/run/execute-trial.ts";
import { runBenchmark } from "../../../../bench/run/lifecycle.ts";
import { systemClock } from "../../../../engines/storage/machine.ts";
import type { Row } from "../../../../reports/model/result.ts";
import { cli } from "../../cli/run-cli.ts";

const dir = fs.mkdtempSync(path.join(os.tmpdir(), "ringbench-quorum-"));
afterAll(() => fs.rmSync(dir, { recursive: true, force: true }));

/** A simulation always yields the same row, so each one runs only once for all tests. */
const simulated = new Map<string, Row>();

/** @param interruptAt the number of runs that finish before the interrupt */
async function runSweep(input: object, out?: string, interruptAt?: number) {
  const controller = new AbortController();
  const executed: PlannedRun[] = [];
  const execute: ExecuteTrial = async function* (trial, observer, host) {
    const run = trial.runs[0]!;
    const key = JSON.stringify({ ...run, index: 0 });
    if (!simulated.has(key))
      simulated.set(key, await awaitSingleRow(executeTrial(trial, observer, host)));
    if (executed.length === interruptAt) controller.abort();
    const partial = controller.signal.aborted;
    if (!partial) executed.push(run);
    yield { ...simulated.get(key)!, partial };
  };
  const spec = QUORUM_FIELDS.parse(input);
  const outcome = await runBenchmark((session) => prepareQuorum(spec, {}, session), {
    clock: systemClock,
    timer: systemTimer,
    executeTrial: execute,
    signal: controller.signal,
    emit: () => {},
    argv: ["quorum"],
    out,
    allowMemoryLimits: async () => {},
  });
  return { ...outcome, executed };
}

const TINY = { records: 48, operations: 100, seed: 5 };

describe("an interrupted sweep", () => {
  const spec = {
    ...TINY,
    dc: ["a:1", "b:1", "c:1"],
    wan: "10ms",
    // The two client counts share their paced runs (slower reruns with think time), because those
    // use at most 12 clients.
    clients: [12, 24],
    readLevel: "ONE",
    writeLevel: "ONE",
    staleness: 1,
    survive: ["dc=1", "nodes=1"],
  };
  let complete: Awaited<ReturnType<typeof runSweep>>;
  beforeAll(async () => {
    complete = await runSweep(spec);
  }, 120_000);

  test("resumes from any point, and yields the JSON output of an uninterrupted sweep", async () => {
    const { executed, details, result } = complete;
    expect(details.answers).toHaveLength(2);
    expect(executed.some(({ faults }) => faults.length > 0)).toBe(true);
    expect(executed.some(({ offer }) => offer.kind === "closed" && offer.thinkMs)).toBe(true);
    for (let count = 0; count < executed.length; count++) {
      const out = path.join(dir, `after-${count}`);
      const first = await runSweep(spec, out, count);
      expect(first).toMatchObject({ isInterrupted: true, failures: [], result: { partial: true } });
      const second = await runSweep(spec, out);
      expect(second.executed, `after ${count} runs`).toHaveLength(executed.length - count);
      expect(JSON.stringify(second.details.document)).toBe(JSON.stringify(details.document));
      expect(JSON.stringify(second.result.rows)).toBe(JSON.stringify(result.rows));
    }
  });

  test("ends with a publishable result, which a later sweep does not overwrite", async () => {
    const out = path.join(dir, "twice");
    await runSweep(spec, out, 1);
    await runSweep(spec, out, 2);
    const { result, executed } = await runSweep(spec, out);
    expect(result.sessions!.map(({ rowCount }) => rowCount)).toEqual([1, 2, executed.length]);
    expect(fs.readdirSync(out)).not.toContain("runs.jsonl");
    const checked = await cli("publish", "--check", out);
    expect(checked, checked.out + checked.err).toMatchObject({ exit: 0 });
    await expect(runSweep(spec, out)).rejects.toThrow(/--out .*twice/);
  });

  test("cannot be resumed with a different spec", async () => {
    const out = path.join(dir, "other");
    await runSweep(spec, out, 1);
    await expect(runSweep({ ...spec, staleness: 0.5 }, out)).rejects.toThrow("another experiment");
  });

  test("cannot be resumed with another version of its engine", async () => {
    const out = path.join(dir, "upgraded");
    await runSweep(spec, out, 1);
    const journal = path.join(out, "runs.jsonl");
    const text = fs.readFileSync(journal, "utf8");
    fs.writeFileSync(journal, text.replace('"engineVersion":"', "$&old-"));
    await expect(runSweep(spec, out)).rejects.toThrow(/version old-.* of lsm/);
  });

  test("cannot be resumed after its latency file has changed", async () => {
    const out = path.join(dir, "edited");
    const latency = path.join(dir, "latency.csv");
    const writeLatencies = (maxMs: number) => {
      // The four legs of the WARS latency model: write, acknowledgement, read and response.
      const lines = [..."WARS"].map((leg) => `${leg},0,0.1\n${leg},1,${maxMs}\n`);
      fs.writeFileSync(latency, `leg,quantile,latencyMs\n${lines.join("")}`);
    };
    const specWithFile = { ...TINY, n: 1, clients: [1, 2], latency };
    writeLatencies(1);
    await runSweep(specWithFile, out, 1);
    writeLatencies(9);
    await expect(runSweep(specWithFile, out)).rejects.toThrow("another experiment");
  });

  test("starts each client count with the run that --dry-run lists", async () => {
    const args =
      "--dc a:1,b:1,c:1 --wan 10ms --clients 12,24 --records 48 --operations 100 --seed 5";
    const levels = "--read-level ONE --write-level ONE --staleness 1 --survive dc=1";
    const { out } = await cli("quorum", ...`${args} ${levels} --dry-run --json`.split(" "));
    const firstRuns = complete.executed.filter(({ faults, offer, cluster }) => {
      const isFirst = faults.length === 0 && cluster!.fanOut === "all";
      return isFirst && offer.kind === "closed" && !offer.thinkMs;
    });
    expect(JSON.parse(out).runs).toEqual(firstRuns.map((run, index) => ({ ...run, index })));
  });
});

describe("a dry run", () => {
  test("lists every R and W, and writes no files", async () => {
    const out = path.join(dir, "dry");
    const ran = await cli("quorum", "--n", "2", "--dry-run", "--out", out);
    expect(ran).toMatchObject({ exit: 0, err: "" });
    expect(ran.out.split("\n")).toEqual([
      expect.stringMatching(/^4 settings, each measured once; about \d+\s\w+$/),
      ...["  R=1 W=1", "  R=1 W=2", "  R=2 W=1", "  R=2 W=2", ""],
    ]);
    expect(fs.existsSync(out)).toBe(false);
  });

  test("says that further runs depend on earlier results", async () => {
    const args = "--dc a:3,b:3,c:3 --wan 40ms --staleness 0.01 --survive dc=1 --dry-run";
    const { out } = await cli("quorum", ...args.split(" "));
    expect(out).toContain(
      "more runs may follow, depending on the results\n  LOCAL_ONE " +
        "for reads and QUORUM for writes\n",
    );
  });
});
