// Runs many logical clients against a real engine on a real disk. Every acknowledged write must be
// in the engine's files, and concurrent writers must share one sync or write call.

import fs from "node:fs";
import os from "node:os";
import path from "node:path";
import { afterEach, beforeEach, describe, expect, test } from "vitest";
import { runPhase } from "../../bench/measure/phase.ts";
import { systemTimer } from "../../bench/measure/time/timer.ts";
import type { Durability, Engine } from "../../engines/engine.ts";
import { openEngine } from "../../engines/registry.ts";
import { systemClock } from "../../engines/storage/machine.ts";
import { resolveProperties } from "../../workloads/ycsb/core-settings.ts";
import { CoreWorkload } from "../../workloads/ycsb/core-workload.ts";
import { findPreset, toPresetOverrides } from "../../workloads/ycsb/presets.ts";

const CLIENTS = 64;
const RECORDS = 1280;
const OPERATIONS = 1920;

let dir: string;

beforeEach(() => {
  dir = fs.mkdtempSync(path.join(os.tmpdir(), "ringbench-group-"));
});

afterEach(() => {
  fs.rmSync(dir, { recursive: true, force: true });
});

/**
 * Creates a workload of 25 % reads of the latest records and 75 % inserts, whose values are derived
 * from their keys.
 */
function createIntegrityWorkload(records: number): CoreWorkload {
  const sizes = [`recordcount=${records}`, `operationcount=${OPERATIONS}`, "fieldlength=10"];
  const preset = toPresetOverrides(findPreset("workloadd"));
  const mix = ["readproportion=0.25", "insertproportion=0.75", "dataintegrity=true"];
  return new CoreWorkload(resolveProperties([], [...preset, ...sizes, ...mix]), { name: "d" });
}

function runWorkloadPhase(engine: Engine, workload: CoreWorkload, phase: "load" | "run") {
  return runPhase({
    engine,
    workload,
    phase,
    clients: CLIENTS,
    operations: OPERATIONS,
    // The load model.
    offer: { kind: "closed" },
    warmupOperations: 0,
    latency: true,
    notFoundFails: true,
    clock: systemClock,
    timer: systemTimer,
    signal: new AbortController().signal,
  });
}

/** Counts how many of the first `count` records are in the store with the correct value. */
async function countIntactRecords(store: string, count: number) {
  const workload = createIntegrityWorkload(count);
  const engine = await openEngine("hashlog", { dir: store, errorIfMissing: true });
  let intact = 0;
  const operation = {
    kind: 2 as const,
    keyNumber: 0,
    field: -1,
    scanLength: 0,
    key: new Uint8Array(0),
    value: new Uint8Array(0),
  };
  const client = workload.loadClient(0, 1);
  for (let i = 0; i < count; i++) {
    client.next(operation);
    const value = await engine.get(operation.key);
    if (value !== undefined && workload.check!(i, operation.key, value)) intact++;
  }
  await engine.close();
  return intact;
}

describe.each([
  // The call that writers share: fdatasync at `group`, and write at `os`, where nothing is synced.
  ["group", "syncs"],
  ["os", "writes"],
] as const)("hashlog at %s, 64 clients", (durability: Durability, sharedCall) => {
  test("acknowledged writes are in the files, and share system calls", async () => {
    const store = path.join(dir, "store");
    const options = { dir: store, durability, writeGrouping: "tick" } as const;
    const engine = await openEngine("hashlog", options);
    const workload = createIntegrityWorkload(RECORDS);
    const load = await runWorkloadPhase(engine, workload, "load");
    expect(load.errors).toBe(0);
    expect(load.perOperation.map(({ operation, returns }) => [operation, returns])).toEqual([
      ["INSERT", { OK: RECORDS }],
    ]);
    const loaded = engine.stats();
    // Twenty batches of 64 writes would suffice, whereas a store without group commit needs one
    // call per record.
    expect(loaded[sharedCall]).toBeGreaterThan(0);
    expect(loaded[sharedCall]).toBeLessThan(RECORDS / 8);
    if (durability === "os") expect(loaded.syncs ?? 0).toBeLessThan(10);

    const run = await runWorkloadPhase(engine, workload, "run");
    expect(run.operations).toBe(OPERATIONS);
    expect(run.errors).toBe(0);
    const counts = Object.fromEntries(
      run.perOperation.map((entry) => [entry.operation, entry.count]),
    );
    expect(counts.READ! + counts.INSERT!).toBe(OPERATIONS);
    expect(counts.INSERT).toBeGreaterThan(OPERATIONS / 2);
    expect(counts.VERIFY).toBe(counts.READ);
    expect(engine.stats()[sharedCall]! - loaded[sharedCall]!).toBeLessThan(counts.INSERT! / 8);

    // Copy the files while the store is open, as a crash would leave them. No acknowledged write
    // may exist only in memory.
    const copy = path.join(dir, "copy");
    fs.cpSync(store, copy, { recursive: true });
    const acknowledged = RECORDS + counts.INSERT!;
    expect(await countIntactRecords(copy, acknowledged)).toBe(acknowledged);
    await engine.close();
    expect(await countIntactRecords(store, acknowledged)).toBe(acknowledged);
  });
});
