// Tests the measurements that run outside the closed and open loops: scans, compaction,
// and reads with a concurrent writer.

import { describe, expect, test } from "vitest";
import {
  runCompaction,
  runScanPass,
  runWithConcurrentWriter,
} from "../../../bench/measure/passes.ts";
import type { Engine } from "../../../engines/engine.ts";
import { EngineError } from "../../../engines/errors.ts";
import { DbBenchWorkload } from "../../../workloads/db-bench/db-bench-workload.ts";
import { MapEngine } from "../map-engine.ts";
import { VirtualTime } from "../virtual-time.ts";

function createPassOptions(time: VirtualTime, engine: Engine, expected: number) {
  const signal = new AbortController().signal;
  return { engine, clock: time, timer: time, signal, latency: true, expected };
}

function createWorkload(benchmark: string, records: number) {
  return new DbBenchWorkload({ benchmark, records, operations: records, seed: 1 });
}

describe("a scan pass", () => {
  const chunk = { count: 10, key: () => new Uint8Array(1), value: () => new Uint8Array(1) };

  function createScanEngine(time: VirtualTime, chunks: number) {
    let closed = 0;
    let remainingChunks = chunks;
    const next = () => {
      time.spend(20_000);
      return remainingChunks-- > 0 ? chunk : undefined;
    };
    const scan = () => ({ next, close: () => void closed++ });
    return { engine: { scan } as unknown as Engine, closed: () => closed };
  }

  test("ends after the last record, and closes its cursor", async () => {
    const time = new VirtualTime();
    const { engine, closed } = createScanEngine(time, 30);
    const pass = { ...createPassOptions(time, engine, 300), reverse: false, limit: 300 };
    const outcome = await time.runUntil(runScanPass(pass));
    expect(outcome.operations).toBe(300);
    expect(outcome.partial).toBe(false);
    expect(closed()).toBe(1);
  });

  test("yields a partial outcome when aborted, and closes its cursor", async () => {
    const time = new VirtualTime();
    const { engine, closed } = createScanEngine(time, 1e9);
    const controller = new AbortController();
    time.at(0.3e9, () => controller.abort());
    const common = { ...createPassOptions(time, engine, 1e10), signal: controller.signal };
    const outcome = await time.runUntil(runScanPass({ ...common, reverse: true, limit: 1e10 }));
    expect(outcome.partial).toBe(true);
    expect(outcome.operations).toBeGreaterThan(1000);
    expect(closed()).toBe(1);
  });
});

test("a compaction counts as one operation, and reports progress while it runs", async () => {
  const time = new VirtualTime();
  const compact = () => time.promiseAt(time.currentNs + 0.55e9, undefined);
  const engine = { compact, stats: () => ({}) } as unknown as Engine;
  const elapsed: number[] = [];
  const options = { engine, clock: time, timer: time, latency: true };
  const onProgress = ({ elapsedNs }: { elapsedNs: number }) => void elapsed.push(elapsedNs);
  const outcome = await time.runUntil(runCompaction({ ...options, onProgress }));
  expect(outcome.operations).toBe(1);
  expect(outcome.elapsedNs).toBeGreaterThanOrEqual(0.55e9);
  expect(outcome.latencyNs!.max / 0.55e9).toBeCloseTo(1, 2);
  expect(outcome.perOperation).toMatchObject([{ operation: "COMPACT", returns: { OK: 1 } }]);
  expect(elapsed.length).toBeGreaterThanOrEqual(5);
});

describe("reads with a concurrent writer", () => {
  function setUp(promises: boolean, costNs: number) {
    const time = new VirtualTime();
    const callCounts = { get: 0, put: 0, scan: 0 };
    const before = (operation: "get" | "put" | "scan") => {
      callCounts[operation]++;
      time.spend(costNs);
    };
    const map = new MapEngine({ promises, before });
    const readers = {
      ...createPassOptions(time, map.asEngine(), 5000),
      workload: createWorkload("readwhilewriting", 500),
      phase: "run" as const,
      // The load model.
      offer: { kind: "closed" as const },
      clients: 1,
      operations: 5000,
      warmupOperations: 0,
      notFoundFails: false,
    };
    return { time, callCounts, readers, writer: createWorkload("overwrite", 500) };
  }

  test.each([false, true])("only the reads are counted (promises: %s)", async (promises) => {
    const { time, callCounts, readers, writer } = setUp(promises, 5000);
    const outcome = await time.runUntil(runWithConcurrentWriter(readers, writer, undefined));
    expect(callCounts.get).toBe(5000);
    expect(outcome.operations).toBe(5000);
    expect(outcome.perOperation.map(({ operation }) => operation)).toEqual(["READ"]);
    const [, count] = /overwrote ([\d,]+) keys/.exec(outcome.notes.join())!;
    expect(Number(count!.replaceAll(",", ""))).toBe(callCounts.put);
    // On a synchronous store, the reader and the writer each get half of the time.
    if (!promises) {
      expect(callCounts.put).toBeGreaterThan(4000);
      expect(callCounts.put).toBeLessThan(6000);
    }
  });

  test("the writer keeps to its rate limit", async () => {
    const { time, callCounts, readers, writer } = setUp(false, 20_000);
    const outcome = await time.runUntil(runWithConcurrentWriter(readers, writer, 1000));
    const expected = (outcome.elapsedNs / 1e9) * 1000;
    expect(callCounts.put / expected).toBeGreaterThan(0.8);
    expect(callCounts.put / expected).toBeLessThan(1.2);
    expect(outcome.notes.join()).toContain("limited to 1000/s");
  });

  test("a fatal error of the writer stops the readers and rejects the run", async () => {
    const { time, readers, writer } = setUp(false, 1000);
    let gets = 0;
    const map = new MapEngine({
      promises: false,
      before: (operation) => {
        time.spend(1000);
        if (operation === "put") throw new EngineError("ENGINE_CLOSED", "closed");
        gets++;
      },
    });
    const run = runWithConcurrentWriter({ ...readers, engine: map.asEngine() }, writer, undefined);
    await expect(time.runUntil(run)).rejects.toMatchObject({ code: "ENGINE_CLOSED" });
    expect(gets).toBeLessThan(2000);
  });

  test("an abort stops both the readers and the writer", async () => {
    const { time, readers, writer } = setUp(false, 5000);
    const controller = new AbortController();
    time.at(5e6, () => controller.abort());
    const run = runWithConcurrentWriter(
      { ...readers, signal: controller.signal },
      writer,
      undefined,
    );
    const outcome = await time.runUntil(run);
    expect(outcome.partial).toBe(true);
    expect(outcome.operations).toBeLessThan(5000);
  });
});
