import { describe, expect, test } from "vitest";
import { runScanPass } from "../../../../bench/measure/passes.ts";
import { type RunOptions, runPhase } from "../../../../bench/measure/phase.ts";
import { type LiveState, Watch } from "../../../../bench/measure/record/watch.ts";
import type { Engine, EngineEvent, EngineStats } from "../../../../engines/engine.ts";
import { resolveProperties } from "../../../../workloads/ycsb/core-settings.ts";
import { CoreWorkload } from "../../../../workloads/ycsb/core-workload.ts";
import { MapEngine } from "../../map-engine.ts";
import { VirtualTime } from "../../virtual-time.ts";

const MS = 1e6;

/**
 * Creates a store that takes 1 ms per operation, emits a flush event after every 500th, and counts
 * its operations.
 */
function createEmittingEngine(time: VirtualTime, emit: (event: EngineEvent) => void) {
  let operations = 0;
  const map = new MapEngine({
    promises: false,
    before: () => {
      time.spend(MS);
      if (++operations % 500 !== 0) return;
      emit({ kind: "flush", phase: "begin", id: operations, detail: "memory" });
      time.spend(20 * MS);
      emit({ kind: "flush", phase: "end", id: operations, bytes: 4096 });
    },
  });
  const engine = map.asEngine() as Engine & { stats(): EngineStats };
  engine.stats = () => {
    time.spend(5000);
    return { keys: map.data.size, writes: operations };
  };
  return engine;
}

function createWorkload(records: number) {
  const overrides = [`recordcount=${records}`, "readproportion=1", "updateproportion=0"];
  return new CoreWorkload(resolveProperties([], [...overrides, "operationcount=100"]), {
    name: "test",
  });
}

async function runWatchedLoad(records: number, onState?: (state: LiveState) => void) {
  const time = new VirtualTime();
  const watch = new Watch(time);
  watch.onState = onState;
  const options: RunOptions = {
    engine: createEmittingEngine(time, watch.createEventListener()),
    workload: createWorkload(records),
    phase: "load",
    // The load model: a closed or an open loop.
    offer: { kind: "closed" },
    clients: 1,
    operations: 0,
    warmupOperations: 0,
    latency: true,
    notFoundFails: true,
    clock: time,
    timer: time,
    signal: new AbortController().signal,
    watch,
  };
  const outcome = await time.runUntil(runPhase(options));
  return { outcome, time, watch, options };
}

describe("a phase monitored by a Watch, which records engine events and statistics", () => {
  test("has events and samples on the same clock as its intervals", async () => {
    const { outcome } = await runWatchedLoad(3000);
    const { events, samples, samplingMs, eventsDropped } = outcome.watched!;
    expect(events).toHaveLength(6);
    expect(eventsDropped).toBeUndefined();
    expect(samplingMs).toBeGreaterThanOrEqual(0.005 * samples!.length);
    for (const [i, event] of events!.entries()) {
      expect(event).toMatchObject({ kind: "flush", detail: "memory", bytes: 4096 });
      expect(event.endMs! - event.startMs).toBeCloseTo(20, 1);
      expect(event.startMs).toBeGreaterThan(500 * (i + 1) + 20 * i - 1);
      // The interval that contains the event must show its 20 ms in the maximum latency.
      const interval = outcome.intervals.find(
        ({ startMs, durationMs }) =>
          startMs <= event.startMs && event.startMs < startMs + durationMs,
      )!;
      expect(interval.latencyNs!.max).toBeGreaterThan(20 * MS);
    }
    expect(samples!.map(({ stats }) => stats.writes)[0]).toBe(0);
    expect(samples!.at(-1)).toMatchObject({ stats: { keys: 3000, writes: 3000 } });
    expect(samples!.length).toBeGreaterThanOrEqual(4);
    expect(samples!.at(-1)!.atMs).toBeCloseTo(outcome.elapsedNs / MS, 0);
  });

  test("reports rates and background work to onState about once a second", async () => {
    const states: LiveState[] = [];
    const { outcome } = await runWatchedLoad(3000, (state) => states.push(state));
    expect(states.length).toBeGreaterThanOrEqual(2);
    expect(states.length).toBeLessThanOrEqual(4);
    const [first, second] = states as [LiveState, LiveState];
    expect(first.previousStats).toEqual({ keys: 0, writes: 0 });
    expect(second.previousStats).toBe(first.stats);
    expect(second.stats.writes).toBeGreaterThan(first.stats.writes!);
    const seconds = (second.progress.elapsedNs - first.progress.elapsedNs) / 1e9;
    const done = second.progress.finished - first.progress.finished;
    expect(second.progress.opsPerSec).toBeCloseTo(done / seconds, 3);
    const total = second.progress.finished / (second.progress.elapsedNs / 1e9);
    expect(second.meanOpsPerSec).toBeCloseTo(total, 3);
    expect(first.ended.get("flush")).toBe(Math.floor(first.progress.finished / 500));
    expect(first.p99Ns).toBeGreaterThan(0.9 * MS);
    expect(outcome.operations).toBe(3000);
  });

  test("reports the age of the engine's statistics", () => {
    const time = new VirtualTime();
    const watch = new Watch(time);
    const ages: number[] = [];
    watch.onState = ({ statsAgeMs }) => ages.push(statsAgeMs);
    const engine = new MapEngine({ promises: false }).asEngine();
    engine.stats = () => {
      time.spend(50 * MS);
      return {};
    };
    watch.begin(engine);
    for (let second = 1; second <= 12; second++) {
      time.spend(1e9);
      watch.onHeartbeat(time.now(), {
        finished: 0,
        total: 0,
        elapsedNs: second * 1e9,
        opsPerSec: 0,
      });
    }
    expect(ages[0]).toBeCloseTo(1000, -2);
    expect(Math.max(...ages)).toBeLessThan(10_000);
    expect(ages.filter((age) => age < 100)).toHaveLength(1);
  });

  test("has samples for a scan pass too", async () => {
    const { time, watch, options } = await runWatchedLoad(600);
    const { signal } = options;
    const common = { engine: options.engine, clock: time, timer: time, signal, watch };
    const scanned = { gte: new Uint8Array() };
    const scan = options.engine.scan.bind(options.engine);
    options.engine.scan = (scanOptions) => scan({ ...scanOptions, ...scanned });
    const pass = { ...common, latency: true, reverse: false, limit: 600, expected: 600 };
    const outcome = await time.runUntil(runScanPass(pass));
    expect(outcome.operations).toBe(600);
    expect(outcome.watched!.samples!.length).toBeGreaterThanOrEqual(2);
  });

  test("has no samples or events if the engine reports none", async () => {
    const time = new VirtualTime();
    const watch = new Watch(time);
    watch.begin(new MapEngine({ promises: false }).asEngine());
    expect(watch.end()).toEqual({});
    expect(watch.end(), "no measurement is in progress").toEqual({});
  });
});
