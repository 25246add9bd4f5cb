// Tests that load from several threads forms a single run: every operation is executed exactly
// once, and the merged histograms are as exact as those of a single recorder.

import fs from "node:fs";
import os from "node:os";
import path from "node:path";
import { afterAll, beforeAll, expect, test } from "vitest";
import { Generators } from "../../../bench/agents/generators.ts";
import { mergeGenerators } from "../../../bench/agents/merge-generators.ts";
import type { RunOutcome } from "../../../bench/measure/phase.ts";
import { Recorder } from "../../../bench/measure/record/recorder.ts";
import { makeWorkload } from "../../../bench/measure/shared-workload.ts";
import { Outcome } from "../../../bench/measure/target.ts";
import { systemTimer } from "../../../bench/measure/time/timer.ts";
import { memoryModule } from "../../../engines/memory/memory.ts";
import { completeOptions } from "../../../engines/options.ts";
import { systemClock } from "../../../engines/storage/machine.ts";
import { decodeBase64, encodeBase64 } from "../../../reports/hdr/codec.ts";
import { Histogram } from "../../../reports/hdr/histogram.ts";
import { resultSchema } from "../../../reports/model/result.ts";
import { Random } from "../../../workloads/random.ts";
import { OperationKind } from "../../../workloads/workload.ts";
import { writeSingleThreadedEngine } from "../../support/changed-engine.ts";
import { cli, inProcessCli } from "../cli/run-cli.ts";

let dir: string;
beforeAll(() => {
  dir = fs.mkdtempSync(path.join(os.tmpdir(), "ringbench-cores-"));
});
afterAll(() => fs.rmSync(dir, { recursive: true, force: true }));

/**
 * A load generator that is busy all of the time, and whose store is local (`isElsewhere` means
 * remote).
 */
const BUSY = { busy: 1, isElsewhere: false };

test("a busy generator is the bottleneck if the store is fast or remote", () => {
  const quick = new Histogram();
  const slow = new Histogram();
  for (let i = 0; i < 1000; i++) {
    quick.record(100_000);
    slow.record(900_000);
  }
  const isBottleneck = (part: Histogram, overrides: Partial<typeof BUSY>) => {
    const generator = {
      ...createOutcome(part),
      latencies: encodeBase64(part),
      ...BUSY,
      ...overrides,
    };
    return mergeGenerators([generator], { clients: 1, operations: 1000 }).generators![0]!
      .isBottleneck;
  };
  expect(isBottleneck(quick, {})).toBe(true);
  expect(isBottleneck(slow, {})).toBe(false);
  expect(isBottleneck(slow, { isElsewhere: true })).toBe(true);
  expect(isBottleneck(quick, { busy: 0.5, isElsewhere: true })).toBe(false);
});

test.each<[string, RunOutcome["loop"], number, boolean]>([
  ["8 clients share a fast store", { kind: "closed", clients: 8 }, 800_000, true],
  ["8 clients share a slow store", { kind: "closed", clients: 8 }, 7_200_000, false],
  ["8 clients mostly think", { kind: "closed", clients: 8, thinkMs: 6 }, 1_800_000, false],
  ["an open loop has a slow store", { kind: "open", clients: 8 } as never, 900_000, false],
])("whether a busy generator is the bottleneck if %s", (_, loop, latencyNs, isBottleneck) => {
  const histogram = new Histogram();
  for (let i = 0; i < 1000; i++) histogram.record(latencyNs);
  const outcome = { ...createOutcome(histogram).outcome, loop };
  const parts = [{ ...BUSY, outcome, latencies: undefined }];
  const { generators } = mergeGenerators(parts, { clients: 8, operations: 1000 });
  expect(generators).toMatchObject([{ isBottleneck }]);
});

test("threads add up, and only generators that all have native clients keep that mark", () => {
  const histogram = new Histogram();
  histogram.record(100);
  const { outcome } = createOutcome(histogram);
  const merge = (...all: Partial<RunOutcome>[]) => {
    const parts = all.map((own) => ({
      ...BUSY,
      outcome: { ...outcome, ...own },
      latencies: undefined,
    }));
    const { threads, nativeClients, generators } = mergeGenerators(parts, {
      clients: 7,
      operations: 2,
    });
    return [threads, nativeClients, generators!.map(({ isBottleneck }) => isBottleneck)];
  };
  const native = { threads: 4, nativeClients: "threads" } as const;
  expect(merge(native, { ...native, threads: 3 })).toEqual([7, "threads", [false, false]]);
  expect(merge(native, {})).toEqual([5, undefined, [false, true]]);
  expect(merge({}, {})).toEqual([undefined, undefined, [true, true]]);
});

test("merged histograms equal those of a single recorder with the same samples", () => {
  const random = new Random(1);
  const single = new Histogram();
  const parts = [new Histogram(), new Histogram(), new Histogram()];
  for (let i = 0; i < 10_000; i++) {
    const ns = 100 + random.nextBelow(1_000_000);
    single.record(ns);
    parts[i % 3]!.record(ns);
  }
  const merged = mergeGenerators(
    parts.map((part) => ({ ...createOutcome(part), latencies: encodeBase64(part), ...BUSY })),
    { clients: 3, operations: 10_000 },
  );
  expect(merged.operations).toBe(10_000);
  expect(merged.latencyNs).toEqual(single.summary());
  const [read] = merged.perOperation;
  expect(read).toMatchObject({ count: 10_000, returns: { OK: 10_000 } });
  expect(decodeBase64(read!.serviceHistogram!).summary()).toEqual(single.summary());
  expect(merged.intervals[0]).toMatchObject({ operations: 10_000, latencyNs: single.summary() });
  expect(merged.loop).toEqual({ kind: "closed", clients: 3 });
});

function createOutcome(histogram: Histogram): { readonly outcome: Omit<RunOutcome, "latencies"> } {
  const operations = histogram.totalCount;
  const serviceHistogram = encodeBase64(histogram);
  const read = { operation: "READ", count: operations, returns: { OK: operations } };
  const interval = { startMs: 0, durationMs: 1000, warmup: false, operations, errors: 0 };
  return {
    outcome: {
      elapsedNs: 1e9,
      operations,
      errors: 0,
      errorSamples: [],
      partial: false,
      notes: [],
      latencyNs: histogram.summary(),
      warmup: { operations: 0, ms: 0 },
      perOperation: [{ ...read, service: histogram.summary(), serviceHistogram }],
      intervals: [
        { ...interval, latencies: serviceHistogram, serviceHistograms: { READ: serviceHistogram } },
      ],
      loop: { kind: "closed", clients: 1 },
    },
  };
}

test.each([
  ["closed", false],
  ["open", true],
])("merged read-modify-write intervals equal those of one recorder, %s loop", (_, openLoop) => {
  // `isPart` marks a recorder whose results will be merged with those of other generators.
  const createRecorder = (isPart: boolean) => {
    return new Recorder({ latency: true, openLoop, startNs: 0, notFoundFails: true, isPart });
  };
  const single = createRecorder(false);
  const parts = [createRecorder(true), createRecorder(true)];
  for (let i = 1; i <= 200; i++) {
    const dueNs = 1e6 * i;
    const sentNs = 1e6 * i + 300 * i;
    const readNs = 1e6 * i + 700 * i;
    for (const recorder of [single, parts[i % 2]!]) {
      recorder.record(OperationKind.read, Outcome.ok, dueNs, sentNs, readNs);
      recorder.recordStep(OperationKind.read, Outcome.ok, sentNs, readNs);
      recorder.recordStep(OperationKind.update, Outcome.ok, readNs, readNs + 50 * i);
      const kind = OperationKind.readModifyWrite;
      recorder.record(kind, Outcome.ok, dueNs, sentNs, readNs + 50 * i);
    }
  }
  const recordings = parts.map((part) => part.finish(1e9));
  const merged = mergeGenerators(
    recordings.map(({ latencies, ...recording }) => ({
      outcome: { ...recording, loop: { kind: "closed", clients: 1 }, partial: false, notes: [] },
      latencies: encodeBase64(latencies!),
      ...BUSY,
    })),
    { clients: 2, operations: 400 },
  );
  const expected = single.finish(1e9).intervals;
  expect(expected[0]!.latencyNs).toBeDefined();
  expect(merged.intervals).toEqual(expected);
});

test("`engines --cores 1,2` runs every operation once, and draws a scaling chart", async () => {
  const engines = "hashlog,lsm,memory,lmdb,null";
  const out = path.join(dir, "out");
  const sizes = ["--records", "3000", "--clients", "5", "--cores", "1,2", "--out", out];
  const benchmarks = ["--benchmarks", "fillrandom,readrandom", "--json"];
  const run = await inProcessCli("engines", "--engines", engines, ...benchmarks, ...sizes);
  expect(run.exit).toBe(0);
  const { rows } = resultSchema.parse(JSON.parse(run.out));
  expect(rows.map(({ threads }) => threads)).toEqual(rows.map(({ cores }) => cores));
  expect(rows.map(({ engine, benchmark, cores }) => `${engine} ${benchmark} ${cores}`)).toEqual(
    engines
      .split(",")
      .flatMap((engine) =>
        ["fillrandom", "readrandom"].flatMap((name) => [1, 2].map((n) => `${engine} ${name} ${n}`)),
      ),
  );
  for (const row of rows) {
    expect(row.operations, row.engine).toBe(3000);
    expect(row.errors).toBe(0);
    expect(row.generators).toHaveLength(row.cores!);
    const counted = row.perOperation.map(({ serviceHistogram }) => {
      return decodeBase64(serviceHistogram!).totalCount;
    });
    expect(counted).toEqual([3000]);
  }
  const page = fs.readFileSync(path.join(out, "report.html"), "utf8");
  expect(page).toContain('id="engines-cores"');
});

test("a run that is interrupted before it begins stops on all threads", async () => {
  const engine = await memoryModule.open(completeOptions({ dir: path.join(dir, "stopped") }));
  const shared = {
    name: "mix",
    options: { records: 100, operations: 0, valueBytes: 10, seed: 1, clients: 2 },
  };
  const generators = new Generators(2, "memory");
  const operations = 1e9;
  try {
    const stopped = await generators.run(
      {
        ...({ engine, workload: makeWorkload(shared), phase: "run", clients: 2 } as const),
        // The load model.
        offer: { kind: "closed" },
        operations,
        warmupOperations: 0,
        latency: false,
        notFoundFails: false,
        clock: systemClock,
        timer: systemTimer,
        signal: AbortSignal.abort(),
      },
      shared,
    );
    expect(stopped.operations).toBeLessThan(operations);
  } finally {
    await generators.close();
    await engine.close();
  }
});

test("several generators insert disjoint records", async () => {
  const load = ["--engine", "hashlog", "--dir", path.join(dir, "inserts"), "--preset", "workloadd"];
  const sizes = ["-p", "recordcount=1000", "-p", "operationcount=4000", "--json"];
  expect(await cli("ycsb", "load", ...load, ...sizes)).toMatchObject({ exit: 0 });
  const run = await cli("ycsb", "run", ...load, ...sizes, "-threads", "5", "--cores", "2");
  const [row] = resultSchema.parse(JSON.parse(run.out)).rows;
  expect(row).toMatchObject({ operations: 4000, errors: 0, cores: 2 });
  const inserts = row!.perOperation.find(({ operation }) => operation === "INSERT")!.count;
  expect(row!.stats!.keys).toBe(1000 + inserts);
});

test("an experiment can vary the number of generators", async () => {
  const file = path.join(dir, "cores.yaml");
  const workload = "{name: workloada, records: 500, operations: 2000, value: 100}";
  const load = "load: {clients: 4, cores: [1, 2], rate: 20000}";
  fs.writeFileSync(file, ["engine: [lsm]", `workload: ${workload}`, load].join("\n"));
  const run = await cli("run", file, "--out", path.join(dir, "cores"), "--json");
  const { rows } = resultSchema.parse(JSON.parse(run.out));
  expect(rows.map(({ cores, operations }) => [cores, operations])).toEqual([
    [1, 2000],
    [2, 2000],
  ]);
  for (const { loop, perOperation } of rows) {
    expect(loop).toMatchObject({ kind: "open", ratePerSec: 20_000, clients: 4 });
    const responses = perOperation.map((each) => decodeBase64(each.responseHistogram!).totalCount);
    expect(responses.reduce((sum, each) => sum + each, 0)).toBe(2000);
  }
});

test("more threads than clients, and a single-threaded engine, are rejected", async () => {
  const tooFewClients = await cli("engines", "--engines", "lsm", "--cores", "3", "--clients", "2");
  expect(tooFewClients).toMatchObject({ exit: 64, err: expect.stringContaining("--clients 3") });
  const engineFile = writeSingleThreadedEngine(dir);
  const load = ["--cores", "2", "--clients", "2", "--dir", dir];
  const single = await cli("engines", "--engines", `lsm,${engineFile}`, ...load);
  expect(single).toMatchObject({
    exit: 64,
    err: expect.stringContaining("mine.mjs: only one thread"),
  });
});
