// Runs real processes that make only the writes of some workloads, and that get new stores.

import fs from "node:fs";
import path from "node:path";
import { expect, test } from "vitest";
import { countWrites } from "../../../../bench/measure/result.ts";
import type { EngineRecord } from "../../../../bench/methods/choose/engine-record.ts";
import { SideBySide, type SideBySideOptions } from "../../../../bench/methods/choose/trials.ts";
import { executeRealTimeTrial } from "../../../../bench/run/execute-run.ts";
import { type ExecuteTrial, executeTrial } from "../../../../bench/run/execute-trial.ts";
import { stopAfter } from "../../../../bench/run/scheduler.ts";
import type { Row } from "../../../../reports/model/result.ts";
import { makeRow } from "../../../reports/fixture.ts";
import { createHost, withFlags } from "../../../support/side-by-side.ts";
import { newDir } from "../../cli/new-dir.ts";

/** YCSB's order, in which those that insert come last. */
const WORKLOADS = [..."abcfde"].map((letter) => `workload${letter}`);

const countByOperation = ({ perOperation }: Row) => {
  return Object.fromEntries(perOperation.map(({ operation, count }) => [operation, count]));
};

/** Adds an earlier trial with these writes; on a busy machine, a real one could have none. */
function plantWrites({ starts }: EngineRecord, count: number): void {
  const row = makeRow({ operations: ["UPDATE"] });
  const writing = { ...row, perOperation: [{ ...row.perOperation[0]!, count }] };
  starts.push({ rows: new Map(WORKLOADS.map((name) => [name, writing])) });
}

function createRun(options: Partial<SideBySideOptions>, workloads = WORKLOADS): SideBySide {
  return new SideBySide({
    engines: [{ name: "hashlog", engine: "hashlog", settings: {} }],
    workloads: workloads.map((name) => ({ name, records: 200, valueBytes: 100, properties: {} })),
    shape: { warmupSeconds: 0, seconds: 0.15 },
    ...withFlags({ clients: 4 }),
    durability: "os",
    cacheBytes: 2 ** 20,
    seed: 1,
    dir: newDir(),
    ...createHost(),
    ...options,
  });
}

test("later workloads find the writes of stopped ones, and those of a new store", async () => {
  const dir = newDir();
  const executed: Row[] = [];
  const execute: ExecuteTrial = async function* (...args) {
    for await (const row of executeTrial(...args)) {
      executed.push(row);
      yield row;
    }
  };
  const run = createRun({ dir, ...createHost({ executeTrial: execute }) });
  const record = run.records[0]!;
  const runRound = async (stopped: readonly string[]) => {
    executed.length = 0;
    record.stopped = new Set(stopped);
    await run.runRounds(stopAfter(1));
    expect(record.failure).toBeUndefined();
    for (const { errors, incomparable, checks, perOperation } of executed) {
      expect({ errors, incomparable }).toEqual({ errors: 0 });
      expect(checks!.results!.verdict).toBe("passed");
      for (const { count, returns } of perOperation) expect(returns).toEqual({ OK: count });
    }
    return [...record.starts.at(-1)!.rows.keys()];
  };
  try {
    await run.load();
    plantWrites(record, 50);
    const { inserted } = record.changes!;

    expect(await runRound(WORKLOADS.toSpliced(2, 1))).toEqual(["workloadc"]);
    const standIns = executed.filter(({ benchmark }) => benchmark !== "workloadc");
    expect(standIns.map(({ benchmark }) => benchmark)).toEqual(WORKLOADS.toSpliced(2, 1));
    for (const row of standIns) expect(countWrites(row), row.benchmark).toBe(row.operations);
    const inserts = standIns.map((row) => countByOperation(row).INSERT ?? 0);
    expect(inserts.map((count) => count > 0)).toEqual([false, false, false, true, true]);
    expect(record.changes!.inserted).toBe(inserted + inserts[3]! + inserts[4]!);

    // D reads the latest records, which are those that the last round inserted.
    expect(await runRound([])).toEqual(WORKLOADS);

    const marker = path.join(dir, "hashlog", "old-store");
    fs.writeFileSync(marker, "");
    record.isReloadDue = true;
    expect(await runRound(["workloada"])).toEqual(WORKLOADS.slice(1));
    expect([fs.existsSync(marker), record.loadRounds]).toEqual([false, [1, 3]]);
  } finally {
    run.close();
  }
});

test("a stopped workload with fewer writes than threads does not fail its engine", async () => {
  const run = createRun(withFlags({ clients: 4, cores: 2 }), ["workloadd", "workloadc"]);
  const record = run.records[0]!;
  await run.load();
  plantWrites(record, 0.5);
  record.stopped = new Set(["workloadd"]);
  await run.runRounds(stopAfter(1));
  run.close();
  expect([record.failure, record.starts.length]).toEqual([undefined, 2]);
});

test("only the trials in long slices have latencies", async () => {
  const execute: ExecuteTrial = (trial, observer, host) => {
    return executeRealTimeTrial(trial, { ...observer, shortenSlices: () => true }, host);
  };
  const shape = { warmupSeconds: 0, seconds: 0.1, lightWorkloads: ["workloadc"] };
  const host = createHost({ executeTrial: execute });
  const run = createRun({ shape, ...host }, ["workloadc", "workloadb"]);
  await run.load();
  await run.runRounds(stopAfter(4));
  const listTimed = (workload: string) => {
    const rows = run.records[0]!.starts.map((sample) => sample.rows.get(workload)!);
    return rows.flatMap((row) => (row.latencyNs === undefined ? [] : row.run));
  };
  expect(listTimed("workloadc")).toEqual([1, 4]);
  expect(listTimed("workloadb")).toEqual([1, 2, 3, 4]);
});
