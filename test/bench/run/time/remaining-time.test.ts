// Tests the estimate of the remaining time, using the real scheduler and trials on a fake clock.

import { describe, expect, test } from "vitest";
import { ProgressDisplay } from "../../../../bench/cli/terminal/progress-display.ts";
import type { BenchEvent } from "../../../../bench/run/events.ts";
import {
  type Schedule,
  Scheduler,
  stopAfter,
  type Trial,
} from "../../../../bench/run/scheduler.ts";
import {
  type EstimatedRun,
  estimatePhases,
  estimatePlanMs,
} from "../../../../bench/run/time/estimate.ts";
import { waitForEventLoopTick } from "../../../../cluster/simulation/world/guard.ts";
import type { Row } from "../../../../reports/model/result.ts";
import { createClusterSpec, createTestRun } from "../runs.ts";

const PROGRESS_EVERY_MS = 250;
const ROW = { operations: 100, errors: 0, opsPerSec: 1 } as Row;
const BASE = createTestRun(createClusterSpec(1, 1));
/** A run that is planned to take about 2 s to load and 8 s to measure. */
const REAL: EstimatedRun = {
  ...BASE,
  target: "process",
  workload: { ...BASE.workload, records: 3000, operations: 120_000 },
};
const VIRTUAL: EstimatedRun = { ...BASE, workload: { ...BASE.workload, operations: 40_000 } };

/** A clock that advances to the earliest sleeper whenever the event loop is idle. */
class FakeClock {
  nowMs = 0;
  #sleepers: { readonly untilMs: number; readonly wake: () => void }[] = [];

  readonly now = (): number => this.nowMs * 1e6;

  sleep(ms: number): Promise<void> {
    return new Promise((wake) => this.#sleepers.push({ untilMs: this.nowMs + ms, wake }));
  }

  async run(work: Promise<unknown>): Promise<void> {
    for (await waitForEventLoopTick(); this.#sleepers.length > 0; await waitForEventLoopTick()) {
      const next = this.#sleepers.sort((a, b) => a.untilMs - b.untilMs).shift()!;
      this.nowMs = next.untilMs;
      next.wake();
    }
    await work;
  }
}

/** The real time of each phase, as a multiple of the planned time. */
interface Slowness {
  readonly load: number;
  readonly measure: number;
  /** Whether the load reports no progress. */
  readonly isLoadSilent?: boolean;
}

type CreateTrial = (slowness: number | Slowness, run?: EstimatedRun) => Trial;

function createTrial(clock: FakeClock, slowness: Slowness, run: EstimatedRun): Trial {
  const { loadMs, measureMs } = estimatePhases(run, undefined);
  return {
    runs: [run],
    async *execute({ progress }) {
      for (const isMeasured of repeat(run.search?.tries ?? 1, [false, true]).flat()) {
        progress.begin("phase", isMeasured);
        const ms = isMeasured ? measureMs * slowness.measure : loadMs * slowness.load;
        const total = Math.ceil(ms / PROGRESS_EVERY_MS);
        for (let finished = 1; finished <= total; finished++) {
          await clock.sleep(ms / total);
          if (!isMeasured && slowness.isLoadSilent) continue;
          progress.update({
            finished,
            total,
            elapsedNs: (1e6 * ms * finished) / total,
            opsPerSec: 1,
          });
        }
        progress.end(isMeasured ? ROW : undefined);
      }
      yield ROW;
    },
  };
}

interface Estimate {
  readonly atMs: number;
  readonly remainingMs: number;
  /** The time that really remained. */
  readonly trueMs: number;
}

interface Trace {
  readonly estimates: readonly Estimate[];
  readonly totalMs: number;
}

async function traceEstimates(
  planned: readonly EstimatedRun[],
  createSchedules: (trial: CreateTrial) => Schedule<Trial>[],
  parallelSimulations = 1,
): Promise<Trace> {
  const clock = new FakeClock();
  const emitted: Omit<Estimate, "trueMs">[] = [];
  let text = "";
  const write = (more: string) => (text += more.replaceAll("\u202f", " "));
  const display = new ProgressDisplay({ clock, stderr: { write }, colour: false, warn: write });
  const emit = (event: BenchEvent) => {
    display.onEvent(event);
    if (event.type === "estimate") emitted.push({ ...event, atMs: clock.nowMs });
  };
  const scheduler = new Scheduler({
    signal: new AbortController().signal,
    emit,
    clock,
    parallelSimulations,
    probe: () => expect.fail("no engine should be probed"),
    findCapacityBytes: () => 0,
  });
  const schedules = createSchedules((slowness, run = REAL) => {
    const phases = typeof slowness === "number" ? { load: slowness, measure: slowness } : slowness;
    return createTrial(clock, phases, run);
  });
  scheduler.begin(estimatePlanMs(planned, parallelSimulations, () => undefined));
  const runAll = async () => {
    for (const schedule of schedules) await scheduler.run(schedule);
  };
  await clock.run(runAll());
  expect(text).not.toMatch(/about (0|[\d.]+ [mµn]s)/);
  const totalMs = clock.nowMs;
  const estimates = emitted.map((each) => ({ ...each, trueMs: totalMs - each.atMs }));
  expectSteady(estimates);
  return { estimates, totalMs };
}

/** Apart from counting down, no estimate differs from the previous one by more than half. */
function expectSteady(estimates: readonly Estimate[]): void {
  expect(estimates.length).toBeGreaterThan(5);
  for (const [i, { atMs, remainingMs }] of estimates.entries()) {
    const last = estimates[i - 1] ?? { atMs, remainingMs };
    const countedDownMs = last.remainingMs - (atMs - last.atMs);
    expect(remainingMs, `at ${atMs} ms`).toBeGreaterThanOrEqual(1000);
    expect(remainingMs, `at ${atMs} ms`).toBeLessThanOrEqual(1.5 * last.remainingMs);
    expect(remainingMs, `at ${atMs} ms`).toBeGreaterThanOrEqual(countedDownMs / 1.5);
  }
}

/**
 * Expects that, after `fromFraction` of the total time, each estimate is within `errorFraction` of
 * the true remaining time, plus 5 s.
 */
function expectAccurate(
  { estimates, totalMs }: Trace,
  fromFraction: number,
  errorFraction: number,
): void {
  const late = estimates.filter(({ atMs }) => atMs >= fromFraction * totalMs);
  expect(late.length).toBeGreaterThan(0);
  for (const { atMs, remainingMs, trueMs } of late) {
    const message = `${remainingMs} ms instead of ${trueMs} ms at ${atMs} ms`;
    expect(Math.abs(remainingMs - trueMs), message).toBeLessThanOrEqual(
      errorFraction * trueMs + 5000,
    );
  }
}

function repeat<T>(count: number, item: T): T[] {
  return Array.from({ length: count }, () => item);
}

function traceRounds(rounds: number, slowness: number | Slowness): Promise<Trace> {
  return traceEstimates(repeat(rounds, REAL), (trial) => [
    { planRound: () => [trial(slowness)], rule: stopAfter(rounds) },
  ]);
}

describe("the estimate is steady, never zero, and converges", () => {
  test("if the planned time is right", async () => {
    expectAccurate(await traceRounds(10, 1), 0, 0);
  });

  test("if the planned time is 5 times too short", async () => {
    expectAccurate(await traceRounds(10, 5), 0.2, 0.1);
  });

  test("if the planned time is 5 times too long", async () => {
    expectAccurate(await traceRounds(30, 0.2), 0.3, 0.1);
  });

  test.each([false, true])(
    "with slow loads between fast runs (silent: %s)",
    async (isLoadSilent) => {
      expectAccurate(await traceRounds(12, { load: 10, measure: 0.25, isLoadSilent }), 0.4, 0.1);
    },
  );

  test("if one slow load precedes runs of the planned length", async () => {
    const loaded = { ...REAL, isLoaded: true };
    const found = await traceEstimates([REAL, ...repeat(12, loaded)], (trial) => [
      { planRound: () => [trial({ load: 50, measure: 1 })] },
      { planRound: () => [trial(1, loaded)], rule: stopAfter(12) },
    ]);
    expectAccurate(found, 0.6, 0.2);
  });

  test("during a rate search, whose attempts yield one row", async () => {
    const search = { ...REAL, search: { tries: 10 } } as EstimatedRun;
    const found = await traceEstimates([search], (trial) => [
      { planRound: () => [trial(1, search)] },
    ]);
    expectAccurate(found, 0, 0);
  });

  test("over several schedules in a row", async () => {
    const found = await traceEstimates(repeat(12, REAL), (trial) =>
      repeat(3, { planRound: () => [trial(1), trial(1)], rule: stopAfter(2) }),
    );
    expectAccurate(found, 0, 0);
  });

  test("if the stopping rule requests many more rounds, and then fewer", async () => {
    const findTotal = (rounds: number) => (rounds < 3 ? 4 : rounds < 8 ? 60 : 14);
    const found = await traceEstimates(repeat(4, REAL), (trial) => [
      { planRound: () => [trial(1)], rule: ({ rounds }) => findTotal(rounds) - rounds },
    ]);
    expect(Math.max(...found.estimates.map(({ remainingMs }) => remainingMs))).toBeGreaterThan(
      450e3,
    );
    expectAccurate(found, 0.7, 0.1);
  });

  test("with concurrent trials in virtual time", async () => {
    const runs = repeat(16, VIRTUAL);
    const found = await traceEstimates(
      runs,
      (trial) => [{ planRound: () => runs.map((run) => trial(1, run)) }],
      4,
    );
    expect(found.totalMs).toBeCloseTo(estimatePlanMs(runs, 4, () => undefined));
    expectAccurate(found, 0, 0);
  });
});

test("trials that were not planned do not raise the estimate", async () => {
  const { estimates } = await traceEstimates(repeat(10, REAL), (trial) => [
    { planRound: () => [{ ...trial(5), runs: [] }] },
    { planRound: () => [trial(1)], rule: stopAfter(10) },
  ]);
  const times = estimates.map(({ remainingMs }) => remainingMs);
  expect(Math.max(...times)).toBeLessThanOrEqual(1.05 * times[0]!);
});
