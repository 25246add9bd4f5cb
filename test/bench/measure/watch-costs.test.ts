// Tests which part of a run a row's costs cover, using a store in which each operation takes 1 ms
// of CPU time and writes one page.

import { expect, test } from "vitest";
import { runBatchPass, runCompaction, runScanPass } from "../../../bench/measure/passes.ts";
import { type RunOptions, type RunOutcome, runPhase } from "../../../bench/measure/phase.ts";
import type { MeasuredStore } from "../../../bench/measure/store.ts";
import { Watch } from "../../../bench/measure/watch.ts";
import type { Engine } from "../../../engines/engine.ts";
import { resolveProperties } from "../../../workloads/ycsb/core-settings.ts";
import { CoreWorkload } from "../../../workloads/ycsb/core-workload.ts";
import { MapEngine } from "../map-engine.ts";
import { VirtualTime } from "../virtual-time.ts";
import { FakeAccounts } from "./accounts.ts";

const PAGE = 4096;
const MS = 1e6;

function costlyStore() {
  const time = new VirtualTime();
  const accounts = new FakeAccounts();
  const spend = () => {
    time.spend(MS);
    const { cpu, device, memory } = accounts;
    accounts.cpu = { ...cpu, user: cpu.user + 1000 };
    accounts.device = { ...device, written: device.written + PAGE };
    accounts.memory = { ...memory, anon: memory.anon + 1 };
  };
  const engine = new MapEngine({ promises: false, before: spend }).asEngine();
  engine.stats = () => ({ userBytesWritten: accounts.device.written / 2 });
  engine.batch = spend;
  engine.compact = async () => spend();
  return { time, watch: new Watch(time, accounts), engine };
}

const workload = new CoreWorkload(
  resolveProperties([], ["recordcount=100", "operationcount=150", "readproportion=1"]),
  { name: "test" },
);

function phaseOf(
  given: Partial<RunOptions>,
  { time, watch, engine }: ReturnType<typeof costlyStore>,
) {
  const options: RunOptions<MeasuredStore> = {
    engine,
    workload,
    phase: "run",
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
    ...given,
  };
  return time.runUntil(runPhase(options));
}

test("costs exclude the warm-up, in both closed and open loops", async () => {
  const store = costlyStore();
  const cold = await phaseOf({}, store);
  expect(cold.watched!.costs).toMatchObject({ cpuNs: 100 * MS, deviceBytesWritten: 100 * PAGE });
  const warm = await phaseOf({ warmupOperations: 50 }, store);
  expect(warm.watched!.costs).toMatchObject({ cpuNs: 100 * MS, deviceBytesWritten: 100 * PAGE });
  expect(warm.watched!.costs!.userBytesWritten).toBe(50 * PAGE);
  const offer = {
    kind: "open",
    arrivals: "constant",
    ratePerSec: 100,
    schedule: "shared",
  } as const;
  const open = await phaseOf({ warmupOperations: 50, offer }, store);
  expect(open.watched!.costs).toMatchObject({ cpuNs: 100 * MS, deviceBytesWritten: 100 * PAGE });
});

test("memory is sampled throughout the run", async () => {
  const store = costlyStore();
  const accounts = new FakeAccounts();
  accounts.memory = { anon: 1, file: 0, shmem: 0 };
  const get = store.engine.get.bind(store.engine);
  let gets = 0;
  store.engine.get = (key) => {
    gets++;
    accounts.memory = { anon: gets > 400 && gets < 600 ? 7 : 1, file: 0, shmem: 0 };
    return get(key);
  };
  const watch = new Watch(store.time, accounts);
  const { watched } = await phaseOf({ operations: 1000 }, { ...store, watch });
  expect(watched!.costs!.peakAnonymousBytes).toBe(7 * 1024);
});

test("a run that ends during its warm-up has zero costs", async () => {
  const store = costlyStore();
  const offer = {
    kind: "open",
    arrivals: "constant",
    ratePerSec: 100,
    schedule: "shared",
  } as const;
  for (const each of [{}, { offer }]) {
    const short = { warmupOperations: 5000, maxSeconds: 0.5, ...each };
    const { operations, watched } = await phaseOf(short, store);
    expect(operations).toBe(0);
    expect(watched!.costs?.cpuNs ?? 0).toBe(0);
  }
});

test("scans, batches and compactions have costs", async () => {
  const { time, watch, engine } = costlyStore();
  for (let i = 0; i < 10; i++) engine.put(Uint8Array.of(i), Uint8Array.of(i));
  const { signal } = new AbortController();
  const common = { engine, clock: time, timer: time, signal, watch, latency: true };
  const costsOf = async (run: Promise<RunOutcome>) => (await time.runUntil(run)).watched!.costs;
  const scan = engine.scan.bind(engine);
  engine.scan = (given) => scan({ ...given, gte: new Uint8Array() });
  const limits = { reverse: false, limit: 10, expected: 10 };
  expect((await costsOf(runScanPass({ ...common, ...limits })))!.cpuNs).toBeGreaterThanOrEqual(
    5 * MS,
  );
  const batches = { ...common, workload, clients: 1, expected: 30, batchSize: 10 };
  expect(await costsOf(runBatchPass(batches))).toMatchObject({ cpuNs: 3 * MS });
  expect(await costsOf(runCompaction(common))).toMatchObject({ cpuNs: MS });
});

test("a store in other, unknown processes has no costs", async () => {
  const store = costlyStore();
  const engine: Engine & { isElsewhere?: true } = store.engine;
  engine.isElsewhere = true;
  expect((await phaseOf({}, store)).watched!.costs).toBeUndefined();
});
