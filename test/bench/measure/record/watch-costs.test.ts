// Tests which part of a run is covered by the resource costs (CPU time, I/O and memory) that a
// `Watch` records. Each operation of the test store takes 1 ms of CPU time and writes one page.

import { expect, test } from "vitest";
import { runCompaction, runScanPass } from "../../../../bench/measure/passes.ts";
import { type RunOptions, type RunOutcome, runPhase } from "../../../../bench/measure/phase.ts";
import { Watch } from "../../../../bench/measure/record/watch.ts";
import type { MeasuredStore } from "../../../../bench/measure/store.ts";
import type { Engine } from "../../../../engines/engine.ts";
import { resolveProperties } from "../../../../workloads/ycsb/core-settings.ts";
import { CoreWorkload } from "../../../../workloads/ycsb/core-workload.ts";
import { MapEngine } from "../../map-engine.ts";
import { VirtualTime } from "../../virtual-time.ts";
import { FakeProcessCounters } from "../fake-process-counters.ts";

const PAGE_BYTES = 4096;
const MS = 1e6;

function createCostlyStore() {
  const time = new VirtualTime();
  const counters = new FakeProcessCounters();
  const spend = () => {
    time.spend(MS);
    const { cpu, device, memory } = counters;
    counters.cpu = { ...cpu, user: cpu.user + 1000 };
    counters.device = { ...device, written: device.written + PAGE_BYTES };
    counters.memory = { ...memory, anon: memory.anon + 1 };
  };
  const engine = new MapEngine({ promises: false, before: spend }).asEngine();
  engine.stats = () => ({ userBytesWritten: counters.device.written / 2 });
  engine.batch = spend;
  engine.compact = async () => spend();
  return { time, watch: new Watch(time, counters), engine };
}

const workload = new CoreWorkload(
  resolveProperties([], ["recordcount=100", "operationcount=150", "readproportion=1"]),
  { name: "test" },
);

function runWatchedPhase(
  overrides: Partial<RunOptions>,
  { time, watch, engine }: ReturnType<typeof createCostlyStore>,
) {
  const options: RunOptions<MeasuredStore> = {
    engine,
    workload,
    phase: "run",
    // The load model: a closed or an open loop.
    offer: { kind: "closed" },
    clients: 1,
    operations: 100,
    warmupOperations: 0,
    latency: true,
    notFoundFails: false,
    clock: time,
    timer: time,
    signal: new AbortController().signal,
    watch,
    ...overrides,
  };
  return time.runUntil(runPhase(options));
}

test("costs exclude the warm-up, in both closed and open loops", async () => {
  const store = createCostlyStore();
  const cold = await runWatchedPhase({}, store);
  expect(cold.watched!.costs).toMatchObject({
    cpuNs: 100 * MS,
    deviceBytesWritten: 100 * PAGE_BYTES,
  });
  const warm = await runWatchedPhase({ warmupOperations: 50 }, store);
  expect(warm.watched!.costs).toMatchObject({
    cpuNs: 100 * MS,
    deviceBytesWritten: 100 * PAGE_BYTES,
  });
  expect(warm.watched!.costs!.userBytesWritten).toBe(50 * PAGE_BYTES);
  const offer = {
    kind: "open",
    arrivals: "constant",
    ratePerSec: 100,
    schedule: "shared",
  } as const;
  const open = await runWatchedPhase({ warmupOperations: 50, offer }, store);
  expect(open.watched!.costs).toMatchObject({
    cpuNs: 100 * MS,
    deviceBytesWritten: 100 * PAGE_BYTES,
  });
});

test("memory is sampled throughout the run", async () => {
  const store = createCostlyStore();
  const counters = new FakeProcessCounters();
  counters.memory = { anon: 1, file: 0, shmem: 0 };
  const get = store.engine.get.bind(store.engine);
  let gets = 0;
  store.engine.get = (key) => {
    gets++;
    counters.memory = { anon: gets > 400 && gets < 600 ? 7 : 1, file: 0, shmem: 0 };
    return get(key);
  };
  const watch = new Watch(store.time, counters);
  const { watched } = await runWatchedPhase({ operations: 1000 }, { ...store, watch });
  expect(watched!.costs!.peakAnonymousBytes).toBe(7 * 1024);
});

test("a run that ends during its warm-up has zero costs", async () => {
  const store = createCostlyStore();
  const offer = {
    kind: "open",
    arrivals: "constant",
    ratePerSec: 100,
    // The warm-up of a ramp is not shortened to fit the time limit.
    change: { toPerSec: 200, overMs: 1000 },
    schedule: "shared",
  } as const;
  for (const ending of [{ signal: AbortSignal.abort() }, { offer }]) {
    const short = { warmupOperations: 5000, maxSeconds: 0.5, ...ending };
    const { operations, watched } = await runWatchedPhase(short, store);
    expect(operations).toBe(0);
    expect(watched!.costs?.cpuNs ?? 0).toBe(0);
  }
});

test("costs are recorded for scans, batches and compactions", async () => {
  const { time, watch, engine } = createCostlyStore();
  for (let i = 0; i < 10; i++) engine.put(Uint8Array.of(i), Uint8Array.of(i));
  const { signal } = new AbortController();
  const common = { engine, clock: time, timer: time, signal, watch, latency: true };
  const measureCosts = async (run: Promise<RunOutcome>) =>
    (await time.runUntil(run)).watched!.costs;
  const scan = engine.scan.bind(engine);
  engine.scan = (overrides) => scan({ ...overrides, gte: new Uint8Array() });
  const limits = { reverse: false, limit: 10, expected: 10 };
  expect((await measureCosts(runScanPass({ ...common, ...limits })))!.cpuNs).toBeGreaterThanOrEqual(
    5 * MS,
  );
  expect(await measureCosts(runCompaction(common))).toMatchObject({ cpuNs: MS });
});

test("no costs are recorded for a store that runs in other, unmonitored processes", async () => {
  const store = createCostlyStore();
  const engine: Engine & { isElsewhere?: true } = store.engine;
  engine.isElsewhere = true;
  expect((await runWatchedPhase({}, store)).watched!.costs).toBeUndefined();
});
