// Tests calls with several keys in the load loops, in virtual time.

import { expect, test } from "vitest";
import { measureInCalls } from "../../../../bench/measure/calls.ts";
import { type RunOptions, runPhase } from "../../../../bench/measure/phase.ts";
import type { Batch, Engine, MaybePromise } from "../../../../engines/engine.ts";
import { EngineError } from "../../../../engines/errors.ts";
import { decodeBase64 } from "../../../../reports/hdr/codec.ts";
import { createWorkloadByName } from "../../../../workloads/catalogue.ts";
import { DbBenchWorkload } from "../../../../workloads/db-bench/db-bench-workload.ts";
import type { Workload } from "../../../../workloads/workload.ts";
import { VirtualTime } from "../../virtual-time.ts";

const CALL_NS = 50_000;

interface Setup extends Partial<RunOptions> {
  readonly hasPromises?: boolean;
  /** The number of the batch that fails, from 0. */
  readonly failAt?: number;
}

/** Runs on an engine that takes `CALL_NS` per call, and has no key of 17 bytes. */
async function measure(workload: Workload, { hasPromises, failAt, ...changes }: Setup = {}) {
  const time = new VirtualTime();
  const sizes: number[] = [];
  const keys = new Set<string>();
  const respond = <T>(value: T): MaybePromise<T> => {
    if (hasPromises) return time.promiseAt(time.currentNs + CALL_NS, value);
    time.spend(CALL_NS);
    return value;
  };
  const find = (key: Uint8Array) => (key.length === 17 ? undefined : key);
  const engine = {
    supports: { persistent: true },
    stats: () => ({}),
    get: (key: Uint8Array) => respond(find(key)),
    getMany: (asked: readonly Uint8Array[]) => respond(asked.map(find)),
    batch(batch: Batch) {
      sizes.push(batch.count);
      if (sizes.length - 1 === failAt) throw new EngineError("ENGINE_NO_SPACE", "full");
      batch.forEach((key) => void keys.add(Buffer.from(key).toString("hex")));
      return respond(undefined);
    },
  } as unknown as Engine;
  const options: RunOptions = {
    ...{ engine, workload, clock: time, timer: time, signal: new AbortController().signal },
    ...{ phase: "run", offer: { kind: "closed" }, clients: 1, latency: true, notFoundFails: false },
    operations: workload.operationCount,
    warmupOperations: 0,
    ...changes,
  };
  return { sizes, keys, outcome: await time.runUntil(measureInCalls(options, runPhase)) };
}

function createFill(records: number, batch?: number) {
  const sizes = { records, operations: records, ...(batch && { batch }) };
  return new DbBenchWorkload({ benchmark: "fillbatch", ...sizes, seed: 1 });
}

test.each([false, true])("a fill ends with a short batch (promises: %s)", async (hasPromises) => {
  const { sizes, keys, outcome } = await measure(createFill(2500), { hasPromises });
  expect(sizes).toEqual([1000, 1000, 500]);
  expect(keys.size).toBe(2500);
  expect(outcome).toMatchObject({ operations: 2500, calls: 3 });
  expect(outcome.perOperation).toMatchObject([{ operation: "INSERT", returns: { OK: 2500 } }]);
  expect(decodeBase64(outcome.perOperation[0]!.serviceHistogram!).totalCount).toBe(3);
  expect(outcome.latencyNs!.p50 / CALL_NS).toBeCloseTo(1, 0);
});

test("several clients write each key once, each with one batch in flight", async () => {
  const setup = { hasPromises: true, clients: 4 };
  const { sizes, keys, outcome } = await measure(createFill(3700, 500), setup);
  expect(sizes).toEqual([...new Array(7).fill(500), 200]);
  expect(keys.size).toBe(3700);
  expect(outcome.loop).toEqual({ kind: "closed", clients: 4 });
  expect(outcome.elapsedNs).toBeLessThan(3 * CALL_NS);
});

test("all keys of a batch that fails count as errors", async () => {
  const { outcome } = await measure(createFill(3000), { failAt: 1 });
  expect(outcome).toMatchObject({ operations: 3000, errors: 1000 });
  expect(outcome.errorSamples).toEqual([expect.stringContaining("ENGINE_NO_SPACE: full")]);
});

test("a run that its time limit ends records the keys that were planned", async () => {
  const { outcome } = await measure(createFill(1_000_000, 100), { maxSeconds: 0.2 });
  expect(outcome).toMatchObject({ cutShortOf: 1_000_000, partial: false });
  expect(outcome.operations).toBeGreaterThan(100_000);
  expect(outcome.operations).toBeLessThan(600_000);
});

const MIX = { records: 1000, operations: 0, valueBytes: 10, seed: 1, clients: 1 };

test("shares count calls, and a fixed rate counts keys", async () => {
  const offer = {
    kind: "open",
    arrivals: "constant",
    schedule: "shared",
    ratePerSec: 55_000,
  } as const;
  const workload = createWorkloadByName("mix", { ...MIX, batch: 10 });
  const { sizes, outcome } = await measure(workload, { offer, operations: 55_000 });
  expect(outcome.calls).toBe(10_000);
  expect(sizes.length / 5000).toBeCloseTo(1, 1);
  expect(outcome.elapsedNs / 1e9).toBeCloseTo(1, 1);
  expect(outcome.loop).toMatchObject({ ratePerSec: 55_000 });
});

test.each([false, true])("a multi-get counts each key (promises: %s)", async (hasPromises) => {
  const sizes = { records: 1000, operations: 10_000, multiGet: 4, misses: 0.7 };
  const workload = new DbBenchWorkload({ benchmark: "readrandom", ...sizes, seed: 1 });
  const { outcome } = await measure(workload, { hasPromises });
  expect(outcome).toMatchObject({ operations: 10_000, calls: 2500 });
  const { OK, NOT_FOUND } = outcome.perOperation[0]!.returns;
  expect(OK! + NOT_FOUND!).toBe(10_000);
  expect(NOT_FOUND! / 7000).toBeCloseTo(1, 1);
});
