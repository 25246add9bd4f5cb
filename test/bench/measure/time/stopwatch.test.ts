// Goal: a result row is marked invalid if, and only if, the clock of its measurement disagrees with
// an independent clock.

import { describe, expect, test } from "vitest";
import { runCompaction, runScanPass } from "../../../../bench/measure/passes.ts";
import { type RunOptions, type RunOutcome, runPhase } from "../../../../bench/measure/phase.ts";
import { Stopwatch } from "../../../../bench/measure/time/stopwatch.ts";
import type { Timer } from "../../../../bench/measure/time/timer.ts";
import type { Engine } from "../../../../engines/engine.ts";
import { createWorkloadByName } from "../../../../workloads/catalogue.ts";
import { DbBenchWorkload } from "../../../../workloads/db-bench/db-bench-workload.ts";
import { VirtualTime } from "../../virtual-time.ts";

const STEP_NS = 200_000;
const sizes = { records: 100, operations: 1000, valueBytes: 10, seed: 1, clients: 4 };
const workload = createWorkloadByName("workloadc", { ...sizes, properties: {} });
const phase = {
  workload,
  phase: "run",
  // The load model: a closed or an open loop.
  offer: { kind: "closed" },
  clients: 4,
  operations: 1000,
  warmupOperations: 0,
  notFoundFails: false,
} as const;
const OPEN = { kind: "open", arrivals: "constant", schedule: "shared", ratePerSec: 1000 } as const;

type CommonOptions = Pick<RunOptions, "engine" | "clock" | "timer" | "signal" | "latency">;
type Measure = (common: CommonOptions) => Promise<RunOutcome>;

/** @param readClock converts the true time to the time that the measurement's clock shows. */
function measureWith(measure: Measure, readClock: (trueNs: number) => number): Promise<RunOutcome> {
  const time = new VirtualTime();
  const respond = <T>(value: T): T => {
    time.spend(STEP_NS);
    return value;
  };
  const engine = {
    supports: {},
    stats: () => ({}),
    get: () => respond(new Uint8Array(10)),
    batch: () => respond(undefined),
    compact: () => respond(undefined),
    scan: () => ({ next: () => respond(undefined), close: () => {} }),
  } as unknown as Engine;
  const trueClock = { now: () => time.currentNs };
  const timer: Timer = {
    reference: { lower: trueClock, upper: trueClock },
    microtask: (callback) => time.microtask(callback),
    nextTurn: (callback) => time.nextTurn(callback),
    after: (delayNs, callback) => time.after(delayNs, callback),
  };
  const clock = { now: () => readClock(time.now()) };
  const { signal } = new AbortController();
  return time.runUntil(measure({ engine, clock, timer, signal, latency: true }));
}

const BATCHES = new DbBenchWorkload({
  benchmark: "fillbatch",
  batch: 2,
  records: 1000,
  operations: 0,
  seed: 1,
});

describe.each<[string, Measure]>([
  ["a closed loop", (common) => runPhase({ ...common, ...phase })],
  ["a loop with a warm-up", (common) => runPhase({ ...common, ...phase, warmupOperations: 500 })],
  ["an open loop", (common) => runPhase({ ...common, ...phase, offer: OPEN })],
  ["batches", (common) => runPhase({ ...common, ...phase, workload: BATCHES })],
  ["a scan", (common) => runScanPass({ ...common, expected: 1, limit: 1, reverse: false })],
  ["a compaction", runCompaction],
])("%s", (_, measure) => {
  test("is valid with a correct clock", async () => {
    expect(await measureWith(measure, (ns) => ns + 5e9)).not.toHaveProperty("invalidReason");
  });

  test.each([
    ["loses a third of the time", 2 / 3],
    ["loses 3 % of the time", 0.97],
    ["runs fast", 1.5],
  ])("is invalid with a clock that %s", async (_, speed) => {
    const { invalidReason } = await measureWith(measure, (ns) => speed * ns);
    expect(invalidReason).toMatch(
      /^the measurement's clock counted .+ while .+ passed on an independent clock$/,
    );
  });
});

test.each([
  ["from the start", 0],
  ["after most of the run", 900 * STEP_NS],
])("a clock that stops %s is detected", async (_, stopNs) => {
  const measure: Measure = (common) => runPhase({ ...common, ...phase });
  const { invalidReason } = await measureWith(measure, (ns) => Math.min(ns, stopNs));
  expect(invalidReason).toMatch(/while 20\d\sms passed/);
});

test.each([0, 1, 2, 3, 4, 5])(
  "a preemption before clock reading %i does not invalidate the row",
  (preempted) => {
    let readings = 0;
    let nowNs = 0;
    const clock = { now: () => (nowNs += readings++ === preempted ? 1e9 : 50) };
    const stopwatch = new Stopwatch(clock, { lower: clock, upper: clock });
    const elapsedNs = stopwatch.stop() - stopwatch.startNs;
    expect(readings).toBe(6);
    expect(stopwatch.check({ elapsedNs, warmup: { ms: 0 } })).toEqual({});
  },
);
