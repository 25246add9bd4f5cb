// Goal: failed operations count towards neither throughput nor latency, however quickly or slowly
// the store fails them.

import { describe, expect, test } from "vitest";
import { mergeGenerators } from "../../../bench/agents/merge-generators.ts";
import type { LoadModel } from "../../../bench/measure/loops/load-model.ts";
import { type RunOptions, type RunOutcome, runPhase } from "../../../bench/measure/phase.ts";
import type { Progress } from "../../../bench/measure/progress.ts";
import { computeAvailability, makeRow } from "../../../bench/measure/result.ts";
import { EngineError } from "../../../engines/errors.ts";
import { mergeOperationHistograms } from "../../../reports/analysis/metrics/latencies.ts";
import { encodeBase64 } from "../../../reports/hdr/codec.ts";
import type { Row } from "../../../reports/model/result.ts";
import { Random } from "../../../workloads/random.ts";
import { resolveProperties } from "../../../workloads/ycsb/core-settings.ts";
import { CoreWorkload } from "../../../workloads/ycsb/core-workload.ts";
import { MapEngine } from "../map-engine.ts";
import { VirtualTime } from "../virtual-time.ts";

const SEED = 11;
const RESPONSE_NS = 50_000;
const CLOSED: LoadModel = { kind: "closed" };
const OPEN: LoadModel = {
  kind: "open",
  arrivals: "constant",
  ratePerSec: 1000,
  schedule: "shared",
};

/**
 * Runs reads under the load model `offer`. The fraction `failing` of them fails after `failNs`. The
 * remaining reads take RESPONSE_NS, and a third of them find no record.
 */
async function measureReads(scenario: { offer: LoadModel; failing: number; failNs: number }) {
  const { offer, failing, failNs } = scenario;
  const random = new Random(SEED);
  // An open loop spins on the clock, and needs fewer readings if each takes longer.
  const time = offer.kind === "open" ? new VirtualTime(500) : new VirtualTime();
  let isLoaded = false;
  const map = new MapEngine({
    promises: false,
    before: () => {
      if (!isLoaded) return;
      const isFailing = random.nextDouble() < failing;
      time.spend(isFailing ? failNs : RESPONSE_NS);
      if (isFailing) throw new EngineError("ENGINE_IO", "away");
    },
  });
  const sizes = ["recordcount=300", "operationcount=6000"];
  const reads = ["readproportion=1", "updateproportion=0"];
  const workload = new CoreWorkload(resolveProperties([], [...sizes, ...reads]), { name: "reads" });
  const progress: Progress[] = [];
  const options: RunOptions = {
    engine: map.asEngine(),
    workload,
    phase: "load",
    offer: CLOSED,
    clients: 1,
    operations: 6000,
    warmupOperations: 0,
    latency: true,
    notFoundFails: true,
    clock: time,
    timer: time,
    signal: new AbortController().signal,
    onProgress: (update) => progress.push(update),
  };
  await time.runUntil(runPhase(options));
  for (const key of [...map.data.keys()].filter((_, i) => i % 3 === 0)) map.data.delete(key);
  isLoaded = true;
  progress.length = 0;
  const outcome = await time.runUntil(runPhase({ ...options, phase: "run", offer }));
  return { outcome, row: buildRow(outcome, map), progress, map };
}

function buildRow(outcome: RunOutcome, map: MapEngine): Row {
  const module = { name: "map", version: () => "1" };
  const sizes = { records: 300, concurrency: 1, valueBytes: 1000, cacheBytes: 0 };
  const engine = { supports: map.supports, stats: () => ({}) };
  const metadata = { module, engine, benchmark: "reads", run: 1, durability: "os" as const };
  return makeRow({ ...metadata, ...sizes, notes: [] }, outcome);
}

describe.each([
  ["fail immediately", 100],
  ["fail slowly", 2_000_000],
])("when half of the operations %s", (_name, failNs) => {
  test.each([
    ["closed loop", CLOSED],
    ["open loop", OPEN],
  ])(`only successes count in %s (seed ${SEED})`, async (_loop, offer) => {
    const { outcome, row, progress } = await measureReads({ offer, failing: 0.5, failNs });
    const { operations, errors, succeeded, elapsedNs, latencyNs, intervals } = row;
    expect(operations).toBe(6000);
    expect(errors).toBeGreaterThan(2500);
    expect(succeeded).toBe(operations - errors);
    expect(row.opsPerSec).toBeCloseTo((succeeded! * 1e9) / elapsedNs, 3);

    // The merged histogram holds every successful operation, including reads that found no record,
    // and no failed ones.
    const all = mergeOperationHistograms(
      [row],
      offer.kind === "open" ? "response" : "service",
      undefined,
    );
    expect(all!.totalCount).toBe(succeeded);
    expect(latencyNs).toEqual(all!.summary());
    if (offer.kind === "closed") {
      expect(latencyNs!.p50 / RESPONSE_NS).toBeCloseTo(1, 1);
      for (const { latencyNs } of intervals) expect(latencyNs!.p50 / RESPONSE_NS).toBeCloseTo(1, 1);
    }

    // In a closed loop, availability is the fraction of the client's time spent on successful
    // operations.
    const succeededNs = succeeded! * RESPONSE_NS;
    const succeededFraction = succeededNs / (succeededNs + errors * failNs);
    const expected = offer.kind === "open" ? succeeded! / operations : succeededFraction;
    expect(computeAvailability(outcome)).toBeCloseTo(expected, 2);

    const last = progress.at(-1)!;
    expect(last.succeeded).toBeLessThan(0.6 * last.finished);
    const rates = progress.slice(1).map(({ opsPerSec }) => opsPerSec);
    const mean = rates.reduce((sum, rate) => sum + rate, 0) / rates.length;
    expect(mean / row.opsPerSec).toBeGreaterThan(0.8);
    expect(mean / row.opsPerSec).toBeLessThan(1.2);
  });
});

test("with several generators, only successes count, per generator and in total", async () => {
  const scenario = { offer: CLOSED, failing: 0.5, failNs: 100 };
  const { outcome, map } = await measureReads(scenario);
  const { latencies, ...rest } = outcome;
  // The result of one generator, which was always busy, and whose store ran in another process.
  const part = { outcome: rest, latencies: encodeBase64(latencies!), busy: 1, isElsewhere: true };
  const merged = mergeGenerators([part, part], { clients: 2, operations: 12_000 });
  const row = buildRow(merged, map);
  expect(row.succeeded).toBe(2 * (outcome.operations - outcome.errors));
  expect(row.opsPerSec).toBeCloseTo((row.succeeded! * 1e9) / outcome.elapsedNs, 3);
  expect(merged.generators![0]!.opsPerSec).toBeCloseTo(row.opsPerSec / 2, 3);
  expect(mergeOperationHistograms([row], "service", undefined)!.totalCount).toBe(row.succeeded);
});

test("when all operations fail, throughput is zero and there is no latency", async () => {
  const { row, outcome } = await measureReads({ offer: CLOSED, failing: 1, failNs: 100 });
  expect(computeAvailability(outcome)).toBe(0);
  expect(row).toMatchObject({ operations: 6000, errors: 6000, succeeded: 0, opsPerSec: 0 });
  expect(row).not.toHaveProperty("latencyNs");
});
