// Goal: no value of a run whose slices were contradicted reaches the result.
// Method: substitute the trials, whose runs make 900 operations/s in slices and `plainRate` alone.

import os from "node:os";
import { expect, test, vi } from "vitest";
import type { PlannedRun } from "../../../../bench/plan/planned-run.ts";
import type { BenchEvent } from "../../../../bench/run/events.ts";
import type { ExecuteTrial } from "../../../../bench/run/execute-trial.ts";
import { createExecutor } from "../../../../bench/run/executor.ts";
import { emitPhases } from "../../../../bench/run/phase-events.ts";
import { GateLink } from "../../../../bench/system/gate-link.ts";
import type { Row } from "../../../../reports/model/result.ts";
import { listRunNotes } from "../../../../reports/text/warnings.ts";
import { makeResult, makeRow } from "../../../reports/fixture.ts";
import { createClusterSpec, createTestRun } from "../runs.ts";

const { cluster: _, ...RUN } = createTestRun(createClusterSpec(1, 1), { target: "engine" });
const NAMES = ["first", "second", "third"];
const RATES = { slicedOpsPerSec: 900, unpausedOpsPerSec: 400 };
const SLICES = { count: 2, dropped: 0, ...RATES, contradicted: true } as const;

/** The slices of the second run of `limited` are contradicted. */
function createBench(plainRate: number, failsAloneAt?: string) {
  const steps: string[] = [];
  const events: BenchEvent[] = [];
  const executeTrial: ExecuteTrial = async function* ({ runs }, observer, { timeSlices }) {
    const { progress, signal } = observer;
    for (const { engine, workload } of runs) {
      if (signal.aborted) return void steps.push(`${engine} closes`);
      const isAlone = await timeSlices.runInSlices(async (isAlone) => isAlone);
      if (isAlone && workload.name === failsAloneAt) throw new Error("the store is full");
      steps.push(`${engine} ${workload.name}${isAlone ? " alone" : ""}`);
      const isContradicted = !isAlone && engine === "limited" && workload.name === "second";
      const opsPerSec = isAlone ? plainRate : 900;
      const row = { ...makeRow(), opsPerSec, ...(isContradicted && { slices: SLICES }) };
      progress.begin(`${engine} ${workload.name}`, true);
      progress.end(row);
      yield row;
    }
  };
  const context = { executeTrial } as Parameters<typeof createExecutor>[0];
  const execute = createExecutor(context, { dataParent: os.tmpdir() });
  const rows: Row[] = [];
  const runRepeat = async (repeat: number) => {
    const [limited, sound] = ["limited", "sound"].map((engine) => {
      const runs = NAMES.map((name): PlannedRun => {
        const workload = { ...RUN.workload, name, dbBench: { seed: repeat } };
        return { ...RUN, engine, repeat, index: repeat, seed: repeat, workload };
      });
      const progress = emitPhases((event) => engine === "limited" && events.push(event));
      return execute({ runs }, { signal: new AbortController().signal, progress });
    });
    for (const _ of NAMES) {
      const [{ value }] = await Promise.all([limited!.next(), sound!.next()]);
      rows.push(value!);
    }
  };
  return { runRepeat, rows, steps, events };
}

test("the trial starts again alone, and keeps its earlier rows", async () => {
  const { runRepeat, rows, steps } = createBench(300);
  await runRepeat(1);
  expect(rows.map(({ opsPerSec }) => opsPerSec)).toEqual([900, 300, 300]);
  expect(rows[1]!.slices).toEqual(SLICES);
  const notes = listRunNotes(makeResult(rows)).map(({ text }) => text);
  expect(notes).toContainEqual(expect.stringContaining("measured alone, because its rate"));
  const from = steps.indexOf("limited first alone");
  expect(steps.slice(0, from)).toContain("limited closes");
  expect(steps.slice(from, from + 3)).toEqual(NAMES.map((name) => `limited ${name} alone`));
});

test("the progress counts each run once, and shows only the rows that stand", async () => {
  const { runRepeat, events } = createBench(300);
  await runRepeat(1);
  const counted = events.flatMap((it) => (it.type === "phase-start" && it.isMeasured ? it : []));
  expect(counted.map(({ label }) => label)).toEqual(NAMES.map((name) => `limited ${name}`));
  const shown = events.flatMap((it) => (it.type === "phase-end" ? (it.row?.opsPerSec ?? []) : []));
  expect(shown).toEqual([900, 300, 300]);
});

test.each([
  [300, 300],
  [2000, 2000],
  [850, 900],
])("after %i operations/s alone, the next repeat begins with %i", async (plainRate, expected) => {
  const { runRepeat, rows } = createBench(plainRate);
  await runRepeat(1);
  await runRepeat(2);
  expect(rows[NAMES.length]!.opsPerSec).toBe(expected);
});

test("a failure of the plain trial comes after the rows that it has made", async () => {
  const { runRepeat, rows } = createBench(300, "third");
  await expect(runRepeat(1)).rejects.toThrow("the store is full");
  expect(rows.map(({ opsPerSec }) => opsPerSec)).toEqual([900, 300]);
});

test("a gate learns of each run that had no slices", async () => {
  const gate = new GateLink();
  using _connect = vi.spyOn(GateLink, "connect").mockReturnValue(gate);
  using skipRun = vi.spyOn(gate, "skipRun");
  const { runRepeat } = createBench(300);
  await runRepeat(1);
  expect(skipRun).toHaveBeenCalledTimes(1);
  await runRepeat(2);
  expect(skipRun).toHaveBeenCalledTimes(1 + NAMES.length);
});
