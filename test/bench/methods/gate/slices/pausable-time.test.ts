// Goal: a paused measurement has no requests in flight, and yields the same metrics as it would
// without the pause.

import { describe, expect, test } from "vitest";
import { type RunOptions, type RunOutcome, runPhase } from "../../../../../bench/measure/phase.ts";
import { PausableTime } from "../../../../../bench/methods/gate/slices/pausable-time.ts";
import type { Batch, Engine } from "../../../../../engines/engine.ts";
import { createWorkloadByName } from "../../../../../workloads/catalogue.ts";
import { DbBenchWorkload } from "../../../../../workloads/db-bench/db-bench-workload.ts";
import { VirtualTime } from "../../../virtual-time.ts";

const STEP_NS = 200_000;
const PAUSE_NS = 30e9;

/**
 * Creates an engine that takes STEP_NS per request, and counts the requests that were sent and that
 * are in flight.
 */
function createCountingEngine(time: VirtualTime, isAsync: boolean) {
  const state = { inFlight: 0, sent: 0 };
  const respond = <T>(value: T): T | Promise<T> => {
    state.sent++;
    if (!isAsync) {
      time.spend(STEP_NS);
      return value;
    }
    state.inFlight++;
    return time.promiseAt(time.currentNs + STEP_NS, value).finally(() => state.inFlight--);
  };
  const value = new Uint8Array(10);
  const engine = {
    supports: { persistent: true },
    stats: () => ({}),
    get: () => respond(value),
    put: () => respond(undefined),
    batch: (_: Batch) => respond(undefined),
  };
  return { state, engine: engine as unknown as Engine };
}

type StartMeasurement = (
  common: Pick<RunOptions, "engine" | "clock" | "timer" | "signal">,
) => Promise<RunOutcome>;

const options = { records: 100, operations: 4000, valueBytes: 10, seed: 1, clients: 8 };
const phase: Omit<RunOptions, "engine" | "clock" | "timer" | "signal"> = {
  workload: createWorkloadByName("workloadc", { ...options, properties: {} }),
  phase: "run",
  // The load model.
  offer: { kind: "closed" },
  clients: 8,
  operations: 4000,
  warmupOperations: 0,
  latency: true,
  notFoundFails: false,
};
const MEASUREMENTS: readonly (readonly [string, boolean, StartMeasurement])[] = [
  [
    "a closed loop with synchronous responses",
    false,
    (common) => runPhase({ ...common, ...phase }),
  ],
  [
    "a closed loop with asynchronous responses",
    true,
    (common) => runPhase({ ...common, ...phase }),
  ],
  [
    "an open loop",
    true,
    (common) => {
      const offer = {
        kind: "open",
        arrivals: "poisson",
        schedule: "shared",
        ratePerSec: 10_000,
      } as const;
      return runPhase({ ...common, ...phase, offer });
    },
  ],
  [
    "batched writes by several clients",
    true,
    (common) => {
      const sizes = { records: 4000, operations: 4000, seed: 1 };
      const workload = new DbBenchWorkload({ benchmark: "fillbatch", batch: 2, ...sizes });
      return runPhase({ ...common, ...phase, workload, operations: 2000 });
    },
  ],
];

describe.each(MEASUREMENTS)("%s", (_, isAsync, start) => {
  async function run(pauses: number): Promise<RunOutcome> {
    const time = new VirtualTime();
    const { state, engine } = createCountingEngine(time, isAsync);
    const pausable = new PausableTime(time, time);
    const { signal } = new AbortController();
    const outcome = start({ engine, clock: pausable, timer: pausable, signal });
    for (let pause = 0; pause < pauses; pause++) {
      await time.runUntil(time.promiseAt(time.currentNs + 5e6, undefined));
      await time.runUntil(pausable.pause());
      const { sent } = state;
      expect(state.inFlight, "requests in flight during a pause").toBe(0);
      await time.runUntil(time.promiseAt(time.currentNs + PAUSE_NS, undefined));
      expect(state.sent, "requests sent during a pause").toBe(sent);
      expect(sent).toBeGreaterThan(0);
      pausable.resume();
    }
    return time.runUntil(outcome);
  }

  test("yields the same metrics with and without pauses", async () => {
    const unpaused = await run(0);
    const paused = await run(3);
    expect(paused.operations).toBe(unpaused.operations);
    expect(paused.elapsedNs / unpaused.elapsedNs).toBeCloseTo(1, 1);
    // An operation that falls due while the last requests drain is delayed by their remaining time.
    expect(paused.latencyNs!.max - unpaused.latencyNs!.max).toBeLessThan(2 * STEP_NS);
  });
});

describe("a pause that has not taken effect yet, because it is waiting", () => {
  test.each([
    ["for the next event-loop tick", 0],
    ["for a request", 1],
    ["for a compaction", Number.POSITIVE_INFINITY],
  ])("%s is cancelled by resume, and never stops the clock", async (_, requests) => {
    const time = new VirtualTime();
    const pausable = new PausableTime(time, time);
    const untrack = pausable.trackInFlight(() => requests);
    const pausing = pausable.pause();
    pausable.resume();
    untrack();
    const isPaused = await time.runUntil(pausing);
    pausable.resume();
    const beforeNs = pausable.now();
    time.spend(50e6);
    expect(pausable.now() - beforeNs).toBeGreaterThanOrEqual(50e6);
    expect(isPaused).toBe(false);
  });

  test("is superseded by a later pause", async () => {
    const time = new VirtualTime();
    const pausable = new PausableTime(time, time);
    const both = Promise.all([pausable.pause(), pausable.pause()]);
    expect(await time.runUntil(both)).toEqual([false, true]);
  });
});
