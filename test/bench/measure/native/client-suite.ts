// The tests that native clients must pass in C and in Go.

import { expect, test } from "vitest";
import { checkThreads, type TakeTurn } from "../../../../bench/measure/checks/thread-turns.ts";
import type { RunOptions } from "../../../../bench/measure/phase.ts";
import { systemTimer } from "../../../../bench/measure/time/timer.ts";
import { PausableTime } from "../../../../bench/methods/gate/slices/pausable-time.ts";
import { measureShape } from "../../../../bench/run/measurement/shapes.ts";
import type { ThreadSupport } from "../../../../engines/engine.ts";
import { systemClock } from "../../../../engines/storage/machine.ts";
import {
  createWorkloadByName,
  WORKLOAD_NAMES,
  type WorkloadOptions,
} from "../../../../workloads/catalogue.ts";
import { DbBenchWorkload } from "../../../../workloads/db-bench/db-bench-workload.ts";
import { Random } from "../../../../workloads/random.ts";
import { OperationTrace } from "../../../../workloads/traces/operation-trace.ts";
import { OperationKind, type Workload } from "../../../../workloads/workload.ts";
import { testAccess } from "./access-suite.ts";
import { createPhase, type Faults, openForTest, readCounters, run } from "./planted.ts";
import { countReturns, load, readContents, runSerially } from "./witness.ts";

const SIZES = { records: 300, operations: 1200, valueBytes: 100, seed: 7, clients: 8 };
const CHANGING_MIX = {
  ...{ readproportion: "0.4", updateproportion: "0.1", requestdistribution: "latest" },
  ...{ insertproportion: "0.25", deleteproportion: "0.25" },
};

function createWorkload(name: string, options: Partial<WorkloadOptions> = {}): Workload {
  const trace = name === "trace" ? createTrace() : undefined;
  return createWorkloadByName(name, { ...SIZES, trace, ...options });
}

/** Sets, gets and deletes of five keys, ten in each millisecond. */
function createTrace(): OperationTrace {
  const trace = new OperationTrace();
  const random = new Random(SIZES.seed);
  const kinds = [OperationKind.update, OperationKind.read, OperationKind.delete];
  for (let i = 0; i < 300; i++) {
    trace.add(kinds[random.nextBelow(3)]!, trace.addKey(`${random.nextBelow(5)}`, 0, 1), 10 + i, 1);
  }
  trace.finish();
  trace.timeProblem = undefined;
  trace.timesUs = Float64Array.from({ length: 300 }, (_, i) => 100 * i);
  return trace;
}

export function testNativeClients(getFile: () => string, threads: ThreadSupport): void {
  testWorkloads(getFile, threads);
  testAccess(getFile, threads);
  testFullScans(getFile);
  testLoads(getFile);
  testSlowGenerator(getFile);
  testPauses(getFile);
  testFailures(getFile, threads);
  if (threads === "all") testConcurrentWrites(getFile);
}

function testWorkloads(getFile: () => string, threads: ThreadSupport): void {
  const variants: Record<string, Record<string, string>> = {
    "large-values": { valuesize: "uniform:100000,400000" },
    workloadf: { fieldlengthdistribution: "uniform" },
    workloadb: { dataintegrity: "true" },
    mix: { ...CHANGING_MIX, scanproportion: "0.1", readmodifywriteproportion: "0.1" },
  };
  const sizesOf = (name: string) => (name === "large-values" ? { valueBytes: 5000 } : {});

  test.each(WORKLOAD_NAMES)(
    "one client of %s does what the loop in JavaScript does",
    async (name) => {
      const create = () =>
        createWorkload(name, { properties: variants[name] ?? {}, ...sizesOf(name) });
      const expected = await runSerially(create(), 1);
      const workload = create();
      const { plain, engine, sample } = await load(getFile(), workload);
      const outcome = await run(engine, workload);
      expect(countReturns(outcome)).toEqual(expected.returns);
      expect(plain.stats().userBytesWritten).toBe(expected.plain.stats().userBytesWritten);
      expect(await readContents(plain)).toEqual(expected.contents);
      expect([outcome.threads, sample.example]).toEqual([1, undefined]);
    },
  );

  test.each(WORKLOAD_NAMES)("slow writes of eight clients of %s cause no miss", async (name) => {
    const create = () =>
      createWorkload(name, { properties: variants[name] ?? {}, ...sizesOf(name) });
    const expected = await runSerially(create(), 8);
    const workload = create();
    const { plain, engine, sample } = await load(getFile(), workload, { writeUs: 1 });
    const outcome = await run(engine, workload, { clients: 8 });
    expect(countReturns(outcome)).toEqual(expected.returns);
    // The other workloads do not keep the order of the updates of a key.
    const ordersUpdates = name === "trace" || name === "write-read";
    const select = (contents: string[][]) => contents.map((it) => (ordersUpdates ? it : it[0]));
    expect(select(await readContents(plain))).toEqual(select(expected.contents));
    expect([outcome.threads, sample.example]).toEqual([threads === "none" ? 1 : 8, undefined]);
    expect(readCounters(plain).violations).toBe(0);
  });

  test("a later phase begins with the operations that a stopped one did not send", async () => {
    const create = () => createWorkload("mix", { properties: CHANGING_MIX, operations: 0 });
    const workload = create();
    const { plain, engine } = await load(getFile(), workload, { writeUs: 1 });
    const runClients = Array.from({ length: 8 }, (_, i) => workload.runClient(i, 8));
    const stopped = { clients: 8, runClients, maxSeconds: 0.005, heartbeatNs: 1e6 };
    const outcomes = [await run(engine, workload, stopped), await run(engine, workload, stopped)];
    outcomes.push(await run(engine, workload, { clients: 8, runClients, operations: 100 }));
    expect(outcomes.map((outcome) => countReturns(outcome).READ?.NOT_FOUND ?? 0)).toEqual([
      0, 0, 0,
    ]);
    const operations = outcomes.reduce((sum, outcome) => sum + outcome.operations, 0);
    const expected = await runSerially(
      createWorkload("mix", { properties: CHANGING_MIX, operations }),
      8,
    );
    const listKeys = (contents: string[][]) => contents.map(([key]) => key);
    expect(listKeys(await readContents(plain))).toEqual(listKeys(expected.contents));
  });
}

function testFullScans(getFile: () => string): void {
  const RECORDS = 5000;

  async function scan(name: string, benchmark: string, operations: number, faults: Faults = {}) {
    const workload = new DbBenchWorkload({ benchmark, records: RECORDS, operations, seed: 1 });
    const { plain, sample, engine } = await load(name, workload, faults);
    const phase = createPhase(engine, workload);
    const outcome = await measureShape(phase, {} as Parameters<typeof measureShape>[1])!;
    return { plain, sample, outcome };
  }

  test.each([
    ["readseq", RECORDS],
    ["readseq", 1e9],
    ["readreverse", 1234],
  ])("%s with a limit of %i equals the scan of JavaScript", async (benchmark, limit) => {
    const expected = await scan("lsm", benchmark, limit);
    const { plain, sample, outcome } = await scan(getFile(), benchmark, limit);
    expect(outcome).toMatchObject({ threads: 1, nativeClients: expect.any(String) });
    expect(countReturns(outcome)).toEqual({ SCAN: { OK: Math.min(limit, RECORDS) } });
    expect(plain.stats().userBytesRead).toBe(expected.plain.stats().userBytesRead);
    expect(readCounters(plain)).toMatchObject({ cursors: 0, violations: 0 });
    expect(sample.checkedCount).toBeGreaterThan(0);
    expect(sample.example).toBeUndefined();
  });

  test.each(["readseq", "readreverse"])("the check finds that %s ends early", async (name) => {
    const { sample } = await scan(getFile(), name, RECORDS, { endAfter: 2000 });
    expect(sample.example).toMatch(/^a scan /);
  });

  test("a failed scan ends the run", async () => {
    const running = scan(getFile(), "readseq", RECORDS, { failAfter: 2000 });
    await expect(running).rejects.toThrow(/scan: planted/);
  });
}

function testLoads(getFile: () => string): void {
  async function measure(name: string, own: Partial<RunOptions>, faults: Faults = {}) {
    const workload = createWorkload(name, { isTimed: own.offer?.kind === "open" });
    const { plain, engine } = await load(getFile(), workload, faults);
    return { plain, outcome: await run(engine, workload, { clients: 8, ...own }) };
  }

  test.each(["shared", "pool", "client"] as const)(
    "an open loop with the schedule %s sends nothing early, and leaves out its warm-up",
    async (schedule) => {
      const offer = { kind: "open", arrivals: "constant", ratePerSec: 5000, schedule } as const;
      const own = { offer, operations: 200, warmupOperations: 100 };
      const { outcome } = await measure("workloada", own);
      expect([outcome.warmup.operations, outcome.operations]).toEqual([100, 200]);
      expect(outcome.warmup.ms).toBeGreaterThanOrEqual(99 / 5);
      expect(outcome.warmup.ms + outcome.elapsedNs / 1e6).toBeGreaterThanOrEqual(299 / 5);
      const { service, response } = outcome.perOperation[0]!;
      expect(response!.mean).toBeGreaterThan(service!.mean);
    },
  );

  test("the response time of an overloaded store includes its queue", async () => {
    const offer = {
      kind: "open",
      arrivals: "poisson",
      ratePerSec: 1e6,
      schedule: "shared",
    } as const;
    const { outcome } = await measure("workloada", { offer, operations: 200 }, { writeUs: 2000 });
    // Eight threads need 20 ms for 80 updates, which were all due within a millisecond.
    expect(outcome.latencyNs!.max).toBeGreaterThan(19e6);
  });

  test("a trace in time keeps the order of each key", async () => {
    const offer = {
      kind: "open",
      arrivals: "constant",
      ratePerSec: 1,
      schedule: "shared",
    } as const;
    const { plain, outcome } = await measure(
      "trace",
      { offer: { ...offer, speed: 1 } },
      { writeUs: 300 },
    );
    const expected = await runSerially(createWorkload("trace", { isTimed: true }), 1);
    expect(countReturns(outcome)).toEqual(expected.returns);
    const listSizes = (contents: string[][]) =>
      contents.map(([key, value]) => [key, value!.length]);
    expect(listSizes(await readContents(plain))).toEqual(listSizes(expected.contents));
    expect(outcome.elapsedNs).toBeGreaterThanOrEqual(29.9e6);
  });

  test("each client thinks between its operations", async () => {
    const own = { offer: { kind: "closed", thinkMs: 5 }, operations: 80 } as const;
    const { outcome } = await measure("workloadc", own);
    expect(outcome.operations).toBe(80);
    expect(outcome.elapsedNs).toBeGreaterThanOrEqual(9 * 5e6);
  });
}

function testSlowGenerator(getFile: () => string): void {
  test("a generator that is slower than its clients makes their rate a lower bound", async () => {
    const workload = createWorkload("workloadc");
    const { engine } = await load(getFile(), workload);
    const createClient = workload.runClient.bind(workload);
    workload.runClient = (index, count) => {
      const client = createClient(index, count);
      return {
        next(operation) {
          const endNs = systemClock.now() + 20_000;
          while (systemClock.now() < endNs);
          client.next(operation);
        },
      };
    };
    // The queue is filled before the clock starts, so the run must be longer than it.
    expect((await run(engine, workload, { operations: 30_000 })).isHeldUp).toBe(true);
  });
}

function testPauses(getFile: () => string): void {
  test("a paused loop has no call in flight, and its pauses are no latency", async () => {
    const time = new PausableTime(systemClock, systemTimer);
    const workload = createWorkload("workloada");
    const { plain, engine } = await load(getFile(), workload, { writeUs: 100 });
    const abort = new AbortController();
    const own = { clients: 8, operations: 0, clock: time, timer: time, signal: abort.signal };
    const running = run(engine, workload, own);
    for (let pauses = 0; pauses < 3; pauses++) {
      const { puts } = readCounters(plain);
      while (readCounters(plain).puts === puts) await sleep(1e6);
      await time.pause();
      const paused = readCounters(plain).puts;
      await sleep(2e7);
      expect(readCounters(plain).puts).toBe(paused);
      time.resume();
    }
    abort.abort();
    const outcome = await running;
    expect(countReturns(outcome).UPDATE).toEqual({ OK: readCounters(plain).puts });
    expect(outcome.latencyNs!.max).toBeLessThan(1.01 * outcome.elapsedNs);
  });
}

function sleep(delayNs: number): Promise<void> {
  return new Promise((resolve) => void systemTimer.after(delayNs, resolve));
}

function testFailures(getFile: () => string, threads: ThreadSupport): void {
  test("failed writes are counted with their message, and end a load", async () => {
    const workload = createWorkload("workloada");
    const { plain, engine, sample } = await load(getFile(), workload, { failEvery: 10 });
    const outcome = await run(engine, workload, { clients: 8 });
    expect(outcome.errors).toBe(Math.floor(readCounters(plain).puts / 10));
    expect(outcome.errorSamples).toEqual([
      expect.stringMatching(/^ENGINE_NO_SPACE: .*put: planted/),
    ]);
    expect(sample.example).toBeUndefined();
    const insertRetry = { limit: 0, delayNs: () => 0, keepGoing: false };
    const loading = run(plain, workload, { phase: "load", clients: 8, insertRetry });
    await expect(loading).rejects.toMatchObject({ code: "ENGINE_NO_SPACE" });
  });

  test("a key beyond the limit fails without reaching the driver", async () => {
    const engine = await openForTest(getFile());
    const workload = createWorkload("mix", { properties: { keysize: "101" } });
    const outcome = await run(engine, workload, { clients: 8, operations: 50 });
    expect([outcome.errors, readCounters(engine).puts]).toEqual([50, 0]);
    expect(outcome.errorSamples).toEqual([expect.stringMatching(/^ENGINE_LIMIT: .* 101 bytes/)]);
  });

  test("a record with another layout ends the run", async () => {
    const { engine } = await load(getFile(), createWorkload("workloada", { valueBytes: 200 }));
    const running = run(engine, createWorkload("workloada"), { clients: 8 });
    await expect(running).rejects.toMatchObject({ code: "WORKLOAD_RECORD" });
  });

  if (threads === "none") return;

  test("stale reads of other threads fail the check during the run, and after it", async () => {
    const workload = createWorkload("workloada");
    const { engine, sample } = await load(getFile(), workload, { stale: 1 });
    let takers: readonly TakeTurn[] = [];
    await run(engine, workload, { clients: 16, onThreads: (others) => void (takers = others) });
    expect(sample.example).toMatch(/^a get returned 100 bytes with other contents/);
    expect(await checkThreads(takers, [sample.listKeys()[0]!.key])).toMatch(/did not return/);
  });

  test("stale reads of values that are too large to be kept fail the check", async () => {
    const workload = createWorkload("workloada", { valueBytes: 5000 });
    const { engine, sample } = await load(getFile(), workload, { stale: 1 });
    await run(engine, workload, { clients: 16 });
    expect(sample.example).toMatch(/^a get returned 5,?000 bytes with other contents/);
  });

  test("a thousand clients work", async () => {
    const workload = createWorkload("workloada", { clients: 1000 });
    const { engine, sample } = await load(getFile(), workload);
    let takers: readonly TakeTurn[] = [];
    const onThreads = (others: readonly TakeTurn[]) => void (takers = others);
    const outcome = await run(engine, workload, { clients: 1000, onThreads });
    expect([outcome.operations, outcome.threads, sample.example]).toEqual([1200, 1000, undefined]);
    expect(await checkThreads(takers, [sample.listKeys()[0]!.key])).toBeUndefined();
  });
}

function testConcurrentWrites(getFile: () => string): void {
  const createFill = (benchmark: string, operations: number) => {
    return new DbBenchWorkload({ benchmark, records: operations, operations, seed: 1 });
  };

  test.each(["os", "group"] as const)("at %s, 16 clients each commit at once", async (level) => {
    const engine = await openForTest(getFile(), { gather: 16 }, level);
    await run(engine, createFill("fillrandom", 200), { clients: 16 });
    expect(readCounters(engine)).toMatchObject({ puts: 200, batches: 0, writersMax: 16 });
  });

  test("at sync, only one client writes at a time", async () => {
    const engine = await openForTest(getFile(), { writeUs: 100 }, "sync");
    await run(engine, createFill("fillrandom", 50), { clients: 16 });
    expect(readCounters(engine)).toMatchObject({ puts: 50, writersMax: 1 });
  });

  test("at sync, the clients take turns", async () => {
    const engine = await openForTest(getFile(), { writeUs: 50 }, "sync");
    await run(engine, createFill("fillrandom", 2000), { clients: 4 });
    // A client writes twice in a row only if none of the others is waiting, as at the start.
    expect(readCounters(engine).repeats).toBeLessThan(200);
  });

  test("the updates of one key in write-read do not overlap", async () => {
    const workload = createWorkload("write-read", { records: 1, operations: 200, clients: 1 });
    const { plain, engine } = await load(getFile(), workload, { writeUs: 100 });
    const runClients = Array.from({ length: 8 }, () => workload.runClient(0, 1));
    await run(engine, workload, { clients: 8, runClients });
    expect(readCounters(plain).writersMax).toBe(1);
  });

  test("the synced writes that JavaScript makes go to the threads of its clients", async () => {
    const engine = await openForTest(getFile(), { gather: 16 }, "group");
    const own = { clients: 16, isIntercepted: true };
    const outcome = await run(engine, createFill("fillseq", 200), own);
    expect(readCounters(engine)).toMatchObject({ puts: 200, batches: 0, writersMax: 16 });
    expect([outcome.threads, outcome.nativeClients]).toEqual([16, undefined]);
    expect(await readContents(engine)).toHaveLength(200);
  });

  test("a blocked client holds up no other, and an interrupt abandons it", async () => {
    const engine = await openForTest(getFile(), { blockAt: 5 });
    const abort = new AbortController();
    const own = { clients: 4, operations: 0, signal: abort.signal };
    const running = run(engine, createFill("overwrite", 100), own);
    // The queue holds fewer puts than this, so it must be refilled while the client is blocked.
    while (readCounters(engine).puts < 10_000) await sleep(1e7);
    abort.abort();
    expect(await running).toMatchObject({ partial: true, errors: 0 });
    await engine.close();
  });
}
