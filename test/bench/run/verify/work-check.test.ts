import fs from "node:fs";
import os from "node:os";
import path from "node:path";
import { afterAll, describe, expect, test } from "vitest";
import { SILENT_PROGRESS } from "../../../../bench/measure/progress.ts";
import { Watch } from "../../../../bench/measure/record/watch.ts";
import { systemTimer } from "../../../../bench/measure/time/timer.ts";
import type { KeptFolder, PlannedRun, RunWorkload } from "../../../../bench/plan/planned-run.ts";
import { awaitSingleRow, executeOnSameDataSet } from "../../../../bench/run/execute-run.ts";
import { DataDir } from "../../../../bench/system/data-dir.ts";
import { loadWorkloadFiles } from "../../../../bench/system/input/workload-file.ts";
import { createEngineTarget } from "../../../../bench/targets/run-target.ts";
import { WriteBatch } from "../../../../engines/batch.ts";
import type { Cursor, Engine, ScanChunk, ScanOptions } from "../../../../engines/engine.ts";
import { systemClock } from "../../../../engines/storage/machine.ts";
import { OPS_PER_SEC } from "../../../../reports/analysis/metrics/metrics.ts";
import { findRowProblems } from "../../../../reports/analysis/validity.ts";
import type { Row } from "../../../../reports/model/result.ts";
import { Random } from "../../../../workloads/random.ts";
import { writeEngineVariant } from "../../../support/changed-engine.ts";
import { createClusterSpec, createTestRun, executeRun } from "../runs.ts";

const root = fs.mkdtempSync(path.join(os.tmpdir(), "ringbench-work-check-"));
afterAll(() => fs.rmSync(root, { recursive: true }));

/** Returns the methods that replace those of a correct engine. `isDue` is true in 5 % of calls. */
type Fault = (engine: Engine, isDue: () => boolean) => Partial<Engine>;

interface Setup extends Partial<PlannedRun> {
  readonly fault?: Fault;
  readonly kept?: KeptFolder;
}

async function measure(workload: Partial<RunWorkload>, setup: Setup = {}): Promise<Row> {
  const { fault = (): Partial<Engine> => ({}), kept, ...changes } = setup;
  const defaults = { target: "engine", clients: 1, ...changes } as const;
  const { cluster: _, ...base } = createTestRun(createClusterSpec(1, 1), defaults);
  const run = { ...base, workload: { ...base.workload, records: 5000, ...workload } };
  await loadWorkloadFiles([run.workload.name]);
  const dataDir = new DataDir(root);
  const parts = { run, kept, dataDir, clock: systemClock, timer: systemTimer, warn: () => {} };
  const target = await createEngineTarget({ ...parts, watch: new Watch(systemClock) });
  const random = new Random(7);
  const open: typeof target.open = async (durability) => {
    const engine = (await target.open(durability)) as Engine;
    const own = fault(engine, () => random.nextBelow(20) === 0);
    return new Proxy(engine, {
      get(_, name: keyof Engine) {
        const member = own[name] ?? engine[name];
        return typeof member === "function" ? member.bind(engine) : member;
      },
    });
  };
  const observer = { signal: new AbortController().signal, progress: SILENT_PROGRESS };
  return awaitSingleRow(executeOnSameDataSet({ ...target, open }, [run], observer, kept));
}

type Entry = readonly [key: Uint8Array, value: Uint8Array];

function changeScans(change: (entries: Entry[], options: ScanOptions) => Entry[]): Fault {
  const toCursor = (entries: Entry[]): Cursor => ({
    next() {
      const part = entries.splice(0, 7);
      const chunk = { key: (i: number) => part[i]![0], value: (i: number) => part[i]![1] };
      return part.length === 0 ? undefined : { count: part.length, ...chunk };
    },
    close() {},
  });
  return (engine, isDue) => ({
    scan(options = {}) {
      const entries: Entry[] = [];
      const cursor = engine.scan({ ...options, limit: options.limit! + 1 });
      for (let chunk = cursor.next(); chunk && "count" in chunk; chunk = cursor.next()) {
        for (let i = 0; i < chunk.count; i++) {
          entries.push([Buffer.from(chunk.key(i)), Buffer.from(chunk.value(i))]);
        }
      }
      cursor.close();
      return toCursor((isDue() ? change(entries, options) : entries).slice(0, options.limit));
    },
  });
}

function changeGets(change: (value: Uint8Array) => Uint8Array | undefined): Fault {
  return (engine, isDue) => ({
    get(key) {
      const value = engine.get(key) as Uint8Array | undefined;
      return value !== undefined && isDue() ? change(value) : value;
    },
  });
}

const dropPuts: Fault = (engine, isDue) => ({
  put: (key, value) => (isDue() ? undefined : engine.put(key, value)),
});
const missGets = changeGets(() => undefined);
const flipByte = changeGets((value) => value.map((byte, i) => (i === 37 ? byte ^ 1 : byte)));

const shop = path.join(root, "shop.ts");
fs.writeFileSync(
  shop,
  `const name = (n) => "secret:" + n;
  export const workload = {
    requires: ["scan"],
    load: (store, record, { value }) => store.put(name(record), value(50)),
    steps: {
      many: { run: (store, { keys }) => store.getMany([name(keys.uniform()), name(-1)]) },
      list: { run: (store, { keys }) => store.scan(name(keys.uniform()), 5) },
      move: { run: (store, { keys, value }) => store.batch([
        { type: "put", key: name(keys.uniform()), value: value(60) },
        { type: "delete", key: name(keys.uniform()) },
      ]) },
    },
  };`,
);

const bench = (name: string) => ({ name, dbBench: { seed: 1 } });
const mix = (properties: Record<string, string>) => ({ name: "mix", properties });
const CHURN = mix({ insertproportion: "0.2", deleteproportion: "0.2", scanproportion: "0.1" });
const READS = { name: "workloadc" };
const UPDATES = { name: "workloada" };
const SCANS = bench("seekrandom");
const RANGES = { name: "workloade" };

const FEED = { name: "feed" };
const BATCHES = { ...mix({}), batch: 50, operations: 20_000 };

function changeScanOptions(change: (options: ScanOptions) => ScanOptions): Fault {
  return (engine) => ({ scan: (options = {}) => engine.scan(change(options)) });
}

function changeBatches(change: (writes: [Uint8Array, Uint8Array][]) => void): Fault {
  return (engine) => ({
    batch(given) {
      const writes: [Uint8Array, Uint8Array][] = [];
      given.forEach((key, value) => void writes.push([key, value!]));
      change(writes);
      const batch = new WriteBatch();
      for (const [key, value] of writes) batch.put(key, value);
      return engine.batch(batch);
    },
  });
}

describe("with batches, multi-gets and scan modes", () => {
  const ignoreEnd = changeScanOptions(({ lt, ...others }) =>
    others.reverse ? { lt: lt!, ...others } : others,
  );
  const ignoreStart = changeScanOptions(({ gte, ...others }) =>
    others.reverse ? others : { gte: gte!, ...others },
  );
  const skipNewest: Fault = (engine) => ({
    scan(options = {}) {
      if (!options.reverse) return engine.scan(options);
      const cursor = engine.scan({ ...options, limit: 1 });
      const lt = Buffer.from((cursor.next() as ScanChunk).key(0));
      cursor.close();
      return engine.scan({ ...options, lt });
    },
  });
  const dropLastKey: Fault = (engine) => ({
    getMany: (keys) => (engine.getMany(keys) as (Uint8Array | undefined)[]).with(-1, undefined),
  });
  const hideNewRecords = (isBlind: (options: ScanOptions) => boolean): Fault => {
    return (engine) => {
      const snapshot = engine.snapshot();
      return {
        scan: (options = {}) => engine.scan(isBlind(options) ? { ...options, snapshot } : options),
      };
    };
  };
  const LARGE_FEED = { ...FEED, records: 60_000, operations: 300 };
  const PREFIXES = { ...mix({ scanproportion: "1", scanlength: "5" }), scanMode: "prefix+keys" };
  const cases: [string, Partial<RunWorkload>, Fault, RegExp][] = [
    ["drops the last write of a batch", BATCHES, changeBatches((all) => all.pop()), /a get/],
    ["applies a batch backwards", BATCHES, changeBatches((all) => all.reverse()), /other contents/],
    ["scans the wrong way", FEED, changeScanOptions((all) => ({ ...all, reverse: false })), /scan/],
    [
      "skips the newest record",
      { ...FEED, records: 60_000 },
      skipNewest,
      /left out|different rows/,
    ],
    ["scans only old records", FEED, hideNewRecords(() => true), /left out/],
    [
      "does so in reverse",
      LARGE_FEED,
      hideNewRecords(({ reverse }) => reverse === true),
      /left out|different/,
    ],
    ["overruns a prefix backwards", FEED, ignoreStart, /beyond its end/],
    [
      "overruns a long prefix",
      { ...FEED, records: 200, operations: 5000 },
      ignoreStart,
      /beyond its end/,
    ],
    ["overruns a prefix forwards", PREFIXES, ignoreEnd, /beyond its end/],
    ["omits the last key of a multi-get", { ...mix({}), multiGet: 100 }, dropLastKey, /a getMany/],
    [
      "finds absent keys",
      { ...mix({ skew: "0" }), misses: 0.5 },
      (engine) => ({ get: (key) => engine.get(key.subarray(0, 16)) }),
      /a key that does not exist/,
    ],
  ];

  test.each(cases)("an engine that %s is unusable", async (_, workload, fault, example) => {
    const { checks } = await measure(workload, { fault });
    expect(checks?.results).toEqual({ verdict: "failed", reason: expect.stringMatching(example) });
  });

  test.each([...new Set(cases.map(([, workload]) => workload))])("%j passes", async (workload) => {
    const row = await measure(workload, { clients: 4, engine: "lsm" });
    expect(row.checks?.results).toEqual({ verdict: "passed" });
    expect(findRowProblems(row, OPS_PER_SEC)).toEqual([]);
  });
});

describe("an engine that is wrong in 5 % of one kind of operation is unusable", () => {
  const cases: [string, Partial<RunWorkload>, Fault, RegExp][] = [
    ["misses keys", bench("readrandom"), missGets, /a get found nothing instead of 100 bytes/],
    ["returns empty values", READS, changeGets(() => new Uint8Array()), /0 bytes instead of 100/],
    ["changes one byte", READS, flipByte, /other contents/],
    ["drops updates", UPDATES, dropPuts, /other contents/],
    ["drops updates that nothing reads", bench("overwrite"), dropPuts, /after the run/],
    ["drops inserts", { name: "workloadd", operations: 8000 }, dropPuts, /found nothing/],
    [
      "drops deletes",
      CHURN,
      (engine, isDue) => ({ delete: (key) => (isDue() ? undefined : engine.delete(key)) }),
      /a key that does not exist/,
    ],
    [
      "invents records",
      bench("readmissing"),
      (engine, isDue) => ({ get: (key) => (isDue() ? new Uint8Array(100) : engine.get(key)) }),
      /a key that does not exist/,
    ],
    ["ends scans early", RANGES, changeScans((all) => all.slice(0, all.length >> 1)), /left out/],
    ["skips the first row", SCANS, changeScans((all) => all.slice(1)), /left out/],
    [
      "skips a row in a large store",
      { ...RANGES, records: 60_000, operations: 200 },
      changeScans((all) => all.toSpliced(3, 1)),
      /left out|different/,
    ],
    ["scans out of order", RANGES, changeScans((all) => all.reverse()), /order|left out/],
    [
      "scans without values",
      RANGES,
      changeScans((all) => all.map(([key]) => [key, new Uint8Array()])),
      /a scan returned 0 bytes/,
    ],
    [
      "mixes up getMany",
      { name: shop },
      (engine, isDue) => ({
        getMany: (keys) => engine.getMany(isDue() ? keys.toReversed() : keys),
      }),
      /a getMany/,
    ],
    [
      "drops batches",
      { name: shop },
      (engine, isDue) => ({ batch: (batch) => engine.batch(isDue() ? new WriteBatch() : batch) }),
      /./,
    ],
  ];
  test.each(cases)("it %s", async (_, workload, fault, example) => {
    const row = await measure(workload, { fault });
    expect(row.checks?.results).toEqual({ verdict: "failed", reason: expect.any(String) });
    expect(row.checks!.results!.reason).toMatch(example);
    expect(findRowProblems(row, OPS_PER_SEC).at(-1)!.reason).toContain("wrong result: ");
    expect(JSON.stringify(row)).not.toContain("secret");
  });
});

test.each(["readseq", "readreverse"])(
  "an engine that loses rows late in the scan of %s fails",
  async (name) => {
    const fault: Fault = (engine) => ({
      scan: changeScans((all) => all.filter((_, i) => i < 1100 || i % 7 !== 3))(engine, () => true)
        .scan!,
    });
    // The limit exceeds the number of records, and the first and last rows are right.
    const row = await measure({ ...bench(name), operations: 6000 }, { fault });
    expect(row.checks?.results?.reason).toBe(
      "after the run, a scan left out a record in its range",
    );
  },
);

/** A correct engine that applies and answers concurrent calls in any order. */
const reorder: Fault = (engine) => {
  const random = new Random(3);
  const wait = async () => {
    for (let ticks = random.nextBelow(30); ticks > 0; ticks--) await undefined;
  };
  const delay = <T>(call: (...copies: Buffer[]) => T, ...args: Uint8Array[]) => {
    const copies = args.map((bytes) => Buffer.from(bytes));
    return wait()
      .then(() => call(...copies))
      .finally(wait) as Promise<Awaited<T>>;
  };
  return {
    get: (key) => delay((k) => engine.get(k), key),
    put: (key, value) => delay((k, v) => engine.put(k, v), key, value),
    delete: (key) => delay((k) => engine.delete(k), key),
  };
};

const PASSED = { results: { verdict: "passed" } };

describe.each([1, 16])("with %i clients", (clients) => {
  const workloads = [UPDATES, RANGES, CHURN, bench("readreverse"), { name: shop }];
  test.each(workloads)("a correct engine passes $name", async (workload) => {
    for (const records of [20, 3000]) {
      const sizes = { records, operations: 4000 };
      const row = await measure({ ...workload, ...sizes }, { clients, fault: reorder });
      expect(row.checks).toEqual(PASSED);
    }
  });

  test("dropped updates are found among concurrent ones", async () => {
    const fault: Fault = (engine, isDue) => dropPuts(reorder(engine, isDue) as Engine, isDue);
    expect((await measure(UPDATES, { clients, fault })).checks?.results?.verdict).toBe("failed");
  });
});

test("the reads after a run do not count in its statistics", async () => {
  let gets = 0;
  const fault: Fault = (engine) => ({
    get: (key) => {
      gets++;
      return engine.get(key);
    },
    stats: () => ({ syncs: gets }),
  });
  expect((await measure(READS, { fault })).stats.syncs).toBe(2000);
  expect(gets).toBeGreaterThan(2000);
});

test("the null engine is not checked", async () => {
  expect((await measure(READS, { engine: "null" })).checks).toBeUndefined();
});

test("a later trial on the same store knows what earlier ones wrote", async () => {
  const dir = path.join(fs.mkdtempSync(path.join(root, "kept-")), "data");
  const kept = { dir, changes: { inserted: 0, deleted: 0 } };
  expect((await measure(UPDATES, { kept: { dir } })).checks).toEqual(PASSED);
  expect((await measure(UPDATES, { kept, seed: 2 })).checks).toEqual(PASSED);
  expect((await measure(READS, { kept, seed: 3 })).checks).toEqual(PASSED);
  const wrong = await measure(READS, { kept, fault: flipByte });
  expect(wrong.checks?.results?.verdict).toBe("failed");
});

describe("in a store that another command has loaded", () => {
  const loadElsewhere = async () => {
    const dir = path.join(fs.mkdtempSync(path.join(root, "foreign-")), "data");
    await measure(UPDATES, { kept: { dir } });
    fs.rmSync(`${dir}.sample`);
    return { dir, changes: { inserted: 0, deleted: 0 } };
  };

  test.each([READS, UPDATES, RANGES])("a correct engine passes $name", async (workload) => {
    const setup = { kept: await loadElsewhere(), clients: 16, fault: reorder };
    expect((await measure(workload, setup)).checks).toEqual(PASSED);
  });

  test.each<[string, Fault, RegExp]>([
    ["changes one byte", flipByte, /other contents/],
    ["returns a constant", () => ({ get: () => new Uint8Array(100) }), /the same value/],
    ["finds nothing", () => ({ get: () => undefined }), /100 % of the reads found no record/],
  ])("an engine that %s is unusable, whatever the row's name", async (_, fault, example) => {
    const row = await measure(READS, { kept: await loadElsewhere(), fault });
    const [problem] = findRowProblems({ ...row, benchmark: "orders" }, OPS_PER_SEC);
    expect(problem?.reason).toMatch(example);
  });
});

test("the name of a row does not say what its reads should find", async () => {
  const row = await measure(bench("readmissing"));
  expect(findRowProblems({ ...row, benchmark: "workloada" }, OPS_PER_SEC)).toEqual([]);
});

describe("with several threads", () => {
  const THREADS = { cores: 2, clients: 4 };

  test.each([UPDATES, RANGES, bench("deleterandom"), { ...UPDATES, records: 20 }])(
    "a correct engine passes $name",
    async (workload) => {
      expect((await measure(workload, { ...THREADS, engine: "lsm" })).checks).toEqual(PASSED);
    },
  );

  // Each thread has a fixed share of the warm-up, however late it starts.
  test.each([
    ["drops updates", UPDATES, "put() {}", /other contents/],
    ["returns empty values", READS, "get: () => new Uint8Array()", /0 bytes instead of 100/],
  ])("an engine that %s in other threads fails", async (name, workload, method, example) => {
    const attach = `async (h) => Object.assign(await memoryModule.attach(h), { ${method} })`;
    const engine = writeEngineVariant(root, name.replaceAll(" ", "-"), `{ attach: ${attach} }`);
    const row = await measure({ ...workload, warmupOperations: 2000 }, { ...THREADS, engine });
    expect(row.checks?.results).toEqual({
      verdict: "failed",
      reason: expect.stringMatching(example),
    });
  });

  test.each([
    ["drops updates", "put() {}"],
    ["never refreshes", "get: (key) => (seen[key.join()] ??= get(key))"],
  ])(
    "an engine that %s in other threads fails, though all write each key",
    async (name, method) => {
      const attach = `async (h) => {
      const engine = await memoryModule.attach(h);
      const [seen, get] = [{}, engine.get.bind(engine)];
      return Object.assign(engine, { ${method} });
    }`;
      const engine = writeEngineVariant(root, `hot-${name.split(" ")[0]}`, `{ attach: ${attach} }`);
      const workload = { ...UPDATES, records: 4, warmupOperations: 2000 };
      const row = await measure(workload, { ...THREADS, engine });
      expect(row.checks?.results?.verdict).toBe("failed");
    },
  );
});

test("a cluster at ONE is checked, and passes", async () => {
  const run = createTestRun(createClusterSpec(1, 1), { target: "process" });
  const workload = { ...run.workload, ...RANGES, operations: 200 };
  const observer = { signal: new AbortController().signal, progress: SILENT_PROGRESS };
  const environment = { clock: systemClock, timer: systemTimer, dataParent: root };
  expect((await executeRun({ ...run, workload }, observer, environment)).checks).toEqual(PASSED);
});

test("a cluster whose load comes from other processes is checked, and passes", async () => {
  const run = createTestRun(createClusterSpec(1, 1), { target: "processes", cores: 2 });
  const workload = { ...run.workload, ...UPDATES, operations: 400 };
  const observer = { signal: new AbortController().signal, progress: SILENT_PROGRESS };
  const environment = { clock: systemClock, timer: systemTimer, dataParent: root };
  expect((await executeRun({ ...run, workload }, observer, environment)).checks).toEqual(PASSED);
}, 120_000);
