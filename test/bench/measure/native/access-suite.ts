// The tests of batches, multi-gets, misses and scans with a range on native clients.

import { expect, test } from "vitest";
import { measureInCalls } from "../../../../bench/measure/calls.ts";
import { CheckedEngine } from "../../../../bench/measure/checks/checked-engine.ts";
import { KeySample } from "../../../../bench/measure/checks/key-sample.ts";
import { readBack } from "../../../../bench/measure/checks/read-back.ts";
import { loadInBatches } from "../../../../bench/measure/load.ts";
import { type RunOptions, runPhase } from "../../../../bench/measure/phase.ts";
import type { Engine, ThreadSupport } from "../../../../engines/engine.ts";
import { systemClock } from "../../../../engines/storage/machine.ts";
import { createWorkloadByName, type WorkloadOptions } from "../../../../workloads/catalogue.ts";
import { DbBenchWorkload } from "../../../../workloads/db-bench/db-bench-workload.ts";
import { createPhase, type Faults, openForTest, readCounters, run } from "./planted.ts";
import { countReturns, load, readContents, runSerially } from "./witness.ts";

const SIZES = { records: 300, operations: 400, valueBytes: 100, seed: 7, clients: 8 };
const CHANGING = {
  ...{ readproportion: "0.4", updateproportion: "0.1", requestdistribution: "latest" },
  ...{ insertproportion: "0.25", deleteproportion: "0.25" },
};
const GROWING = { ...CHANGING, deleteproportion: "0" };
const READS = { readproportion: "1", updateproportion: "0" };
const UPDATES = { readproportion: "0", updateproportion: "1" };
const SCANS = { ...UPDATES, scanproportion: "1", scanlength: "20" };

type Variant = Partial<WorkloadOptions> & { readonly name?: string };

const VARIANTS: Readonly<Record<string, Variant>> = {
  "a changing mix in batches": { properties: CHANGING, batch: 7 },
  "a changing mix with multi-gets": { properties: CHANGING, multiGet: 5 },
  "a growing mix with both": { properties: GROWING, batch: 7, multiGet: 5, misses: 0.3 },
  "a mix with keys of many sizes": { properties: { keysize: "uniform:9,99" }, batch: 20 },
  "a mix with misses": { misses: 0.5 },
  "YCSB A in batches": { name: "workloada", batch: 4, multiGet: 3 },
  "write-read in batches": { name: "write-read", batch: 50, multiGet: 3 },
  // Scans do not wait for inserts. So the queue must stay longer than the batches in flight, or
  // whether a scan finds any record would depend on the order of the threads.
  "a queue in batches": { name: "queue", batch: 10, records: 500 },
  "a feed": { name: "feed", batch: 3 },
  "reverse scans of keys": { properties: SCANS, scanMode: "reverse+keys" },
  "scans by prefix": { properties: { ...SCANS, scanlength: "150" }, scanMode: "prefix" },
};

function createWorkload({ name = "mix", ...options }: Variant) {
  return createWorkloadByName(name, { ...SIZES, ...options });
}

function listKeys(contents: string[][]) {
  return contents.map(([key]) => key);
}

export function testAccess(getFile: () => string, threads: ThreadSupport): void {
  testResults(getFile);
  testPhases(getFile);
  testFills(getFile, threads);
  testMultiGets(getFile);
  testChecks(getFile);
}

function testResults(getFile: () => string): void {
  const titles = Object.keys(VARIANTS);

  test.each(titles)("one client of %s does what the loop in JavaScript does", async (title) => {
    const expected = await runSerially(createWorkload(VARIANTS[title]!), 1);
    const workload = createWorkload(VARIANTS[title]!);
    const { plain, engine, sample } = await load(getFile(), workload);
    const outcome = await run(engine, workload);
    expect(outcome.nativeClients).toBeDefined();
    expect(countReturns(outcome)).toEqual(expected.returns);
    expect(await readContents(plain)).toEqual(expected.contents);
    const { userBytesRead, userBytesWritten } = expected.plain.stats();
    expect(plain.stats()).toMatchObject({ userBytesRead, userBytesWritten });
    await readBack(plain, sample, engine, systemClock);
    expect(sample.example).toBeUndefined();
  });

  test.each(titles)("slow writes of eight clients of %s cause no miss", async (title) => {
    const expected = await runSerially(createWorkload(VARIANTS[title]!), 8);
    const workload = createWorkload(VARIANTS[title]!);
    const { plain, engine, sample } = await load(getFile(), workload, { writeUs: 50 });
    const outcome = await run(engine, workload, { clients: 8 });
    expect(countReturns(outcome)).toEqual(expected.returns);
    expect(listKeys(await readContents(plain))).toEqual(listKeys(expected.contents));
    await readBack(plain, sample, engine, systemClock);
    expect(sample.example).toBeUndefined();
    expect(readCounters(plain)).toMatchObject({ violations: 0, cursors: 0, openSnapshots: 0 });
  });

  test("YCSB D in batches misses no read, and acknowledges every insert", async () => {
    const workload = createWorkload({ name: "workloadd", batch: 10, operations: 4000 });
    const acknowledged = new Set<number>();
    const acknowledge = workload.acknowledge.bind(workload);
    const { engine, sample } = await load(getFile(), workload, { writeUs: 200 });
    workload.acknowledge = (keyNumber) => {
      acknowledged.add(keyNumber);
      acknowledge(keyNumber);
    };
    const { READ, INSERT } = countReturns(await run(engine, workload, { clients: 8 }));
    expect([READ!.NOT_FOUND, sample.example]).toEqual([undefined, undefined]);
    expect(acknowledged.size).toBe(INSERT!.OK);
  });
}

function testPhases(getFile: () => string): void {
  const variant = { properties: CHANGING, batch: 7, multiGet: 5 };

  test("a later phase begins with the groups that a stopped one did not send", async () => {
    const workload = createWorkload({ ...variant, operations: 0 });
    const { plain, engine, sample } = await load(getFile(), workload, { writeUs: 1 });
    const runClients = Array.from({ length: 8 }, (_, i) => workload.runClient(i, 8));
    const stopped = { clients: 8, runClients, maxSeconds: 0.005, heartbeatNs: 1e6 };
    let calls = 0;
    for (const own of [stopped, stopped, { clients: 8, runClients, operations: 100 }]) {
      const outcome = await run(engine, workload, own);
      calls += outcome.calls ?? outcome.operations;
      expect(countReturns(outcome).READ?.NOT_FOUND).toBeUndefined();
      if (calls === 0) continue;
      // The next trial of `choose` relies on this: the calls that were made have no gap.
      const expected = await runSerially(createWorkload(variant), 8, { operations: calls });
      expect(listKeys(await readContents(plain))).toEqual(listKeys(expected.contents));
    }
    expect(sample.example).toBeUndefined();
  });

  test("an open loop records the latency of each call, and counts its keys", async () => {
    const workload = createWorkload(variant);
    const { plain, engine, sample } = await load(getFile(), workload);
    const offer = {
      kind: "open",
      arrivals: "constant",
      ratePerSec: 1e4,
      schedule: "shared",
    } as const;
    const own = { offer, clients: 8, operations: 200, warmupOperations: 50 };
    const outcome = await run(engine, workload, own);
    expect(outcome).toMatchObject({ calls: 200, nativeClients: expect.any(String) });
    const expected = await runSerially(createWorkload(variant), 8, {
      ...own,
      offer: { kind: "closed" },
      clients: 1,
    });
    expect(countReturns(outcome)).toEqual(expected.returns);
    expect(listKeys(await readContents(plain))).toEqual(listKeys(expected.contents));
    const { service, response } = outcome.perOperation[0]!;
    expect(response!.mean).toBeGreaterThan(service!.mean);
    expect(sample.example).toBeUndefined();
  });

  test("a key beyond the limit fails its call without reaching the driver", async () => {
    const engine = await openForTest(getFile());
    const workload = createWorkload({ properties: { keysize: "101" }, batch: 4, multiGet: 4 });
    const outcome = await run(engine, workload, { clients: 8, operations: 50 });
    expect([outcome.errors, readCounters(engine).batches]).toEqual([200, 0]);
    expect(outcome.errorSamples).toEqual([expect.stringMatching(/^ENGINE_LIMIT: .* 101 bytes/)]);
  });
}

function testFills(getFile: () => string, threads: ThreadSupport): void {
  function fill(engine: Engine, records: number, own: Partial<RunOptions> = {}) {
    const sizes = { records, operations: records, valueBytes: 101, seed: 1 };
    const workload = new DbBenchWorkload({ benchmark: "fillbatch", ...sizes });
    return measureInCalls(createPhase(engine, workload, own), runPhase);
  }

  test.each([1, 3])("fillbatch equals that of JavaScript (clients: %i)", async (clients) => {
    const witness = await openForTest("lsm");
    const plain = await openForTest(getFile());
    const sample = new KeySample({ salt: 1, mask: 0, beganEmpty: true, keys: [] }, false);
    const expected = await fill(witness, 40_500, { clients });
    const outcome = await fill(new CheckedEngine(plain, sample), 40_500, { clients });
    expect(outcome).toMatchObject({ calls: 41, nativeClients: expect.any(String) });
    expect(countReturns(outcome)).toEqual(countReturns(expected));
    expect(readCounters(plain)).toMatchObject({ puts: 0, batches: 41, violations: 0 });
    expect(plain.stats().userBytesWritten).toBe(witness.stats().userBytesWritten);
    expect(listKeys(await readContents(plain))).toEqual(listKeys(await readContents(witness)));
    sample.checkRead("a get", sample.listKeys()[0]!.key, undefined, sample.time);
    expect(sample.example).toMatch(/^a get /);
  });

  test("each put of a failed batch is an error", async () => {
    const outcome = await fill(await openForTest(getFile(), { failEvery: 2 }), 4000);
    expect(countReturns(outcome).INSERT).toEqual({ OK: 2000, ERROR: 2000 });
    expect(outcome.errorSamples).toEqual([expect.stringMatching(/batch: planted/)]);
  });

  test("a batch that may be too large for the queue is left to JavaScript", async () => {
    const sizes = { records: 2, operations: 2, valueBytes: 200_000, seed: 1 };
    const workload = new DbBenchWorkload({ benchmark: "fillbatch", ...sizes });
    const phase = createPhase(await openForTest(getFile()), workload);
    const outcome = await measureInCalls(phase, runPhase);
    expect([outcome.operations, outcome.nativeClients]).toEqual([2, undefined]);
  });

  if (threads !== "all") return;

  test("the batches of several clients are concurrent", async () => {
    const engine = await openForTest(getFile(), { gather: 3 });
    await fill(engine, 6000, { clients: 3 });
    expect(readCounters(engine)).toMatchObject({ puts: 0, batches: 6, writersMax: 3 });
    expect(await readContents(engine)).toHaveLength(6000);
  });
}

function testMultiGets(getFile: () => string): void {
  test.each([false, true])(
    "a multi-get reads one state (in JavaScript: %s)",
    async (isIntercepted) => {
      const workload = createWorkload({ properties: READS, multiGet: 5, misses: 0.2 });
      const expected = await runSerially(workload, 1);
      const { plain, engine, sample } = await load(getFile(), workload);
      const outcome = await run(engine, workload, { isIntercepted });
      expect(countReturns(outcome)).toEqual(expected.returns);
      const { getManys, snapshots, snapshotGets, openSnapshots } = readCounters(plain);
      const calls = plain.supports.snapshot ? SIZES.operations : 0;
      expect([getManys + snapshots, snapshotGets, openSnapshots]).toEqual([
        calls,
        5 * snapshots,
        0,
      ]);
      expect(sample.checkedCount).toBeGreaterThan(1000);
      expect([sample.example, engine.getManyKeysMax]).toEqual([undefined, 5]);
    },
  );

  test("a multi-get is checked as far as its response has the values", async () => {
    const sizes = { records: 50, operations: 20, valueBytes: 5001 };
    const workload = createWorkload({ ...sizes, properties: READS, multiGet: 10 });
    const { engine, sample } = await load(getFile(), workload);
    await run(engine, workload);
    expect([sample.checkedCount, sample.example]).toEqual([20 * 4, undefined]);
  });
}

function testChecks(getFile: () => string): void {
  /** Returns the wrong result that the run has found, without reading the store afterwards. */
  async function findWrongResult(variant: Variant, faults: Faults) {
    const workload = createWorkload(variant);
    const plain = await openForTest(getFile(), faults);
    const sample = new KeySample({ salt: 1, mask: 0, beganEmpty: true, keys: [] }, false);
    // Faulty batches must not damage the load.
    const loading = new CheckedEngine(plain, sample);
    if (variant.batch === undefined) await loadInBatches(createPhase(loading, workload));
    else await run(loading, workload, { phase: "load" });
    sample.beginRun();
    const engine = new CheckedEngine(plain, sample);
    await run(engine, workload);
    return { example: sample.example, engine };
  }

  test.each([
    ["a batch that loses its last write", { batch: 5 }, { dropsLast: 1 }, /^a get returned/],
    ["a batch that applies backwards", { batch: 20 }, { reverses: 1 }, /^a get returned/],
    ["a multi-get that misses a key", { multiGet: 5 }, { hides: 5 }, /^a getMany found nothing/],
    ["a scan in the wrong direction", { name: "feed" }, { forwards: 1 }, /^a scan /],
    ["a scan beyond its prefix", VARIANTS["scans by prefix"]!, { overruns: 1 }, /beyond its end/],
  ])("the check finds %s", async (_, variant, faults, message) => {
    expect((await findWrongResult(variant, faults)).example).toMatch(message);
  });

  test("the scans of a feed are kept for the read-back, with their ranges", async () => {
    const { engine } = await findWrongResult({ name: "feed" }, {});
    const bound = expect.objectContaining({ length: 4 });
    expect(engine.rangeScans[0]).toMatchObject({ gte: bound, lt: bound, limit: 10, reverse: true });
  });
}
