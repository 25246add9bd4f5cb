// Tests the rounds of a comparison of engines and their stopping rule, with a fake executor. In
// each round every engine runs one trial, which is recorded in `starts`.

import { expect, test } from "vitest";
import { measureRounds } from "../../../../bench/methods/choose/race/measure.ts";
import { spendHalfway } from "../../../../bench/methods/choose/race/spending.ts";
import {
  SideBySide,
  type SideBySideOptions,
} from "../../../../bench/methods/choose/race/trials.ts";
import type { ExecuteTrial } from "../../../../bench/run/execute-trial.ts";
import { stopAfter } from "../../../../bench/run/scheduler.ts";
import { Deadline } from "../../../../bench/run/time/deadline.ts";
import { createFakeExecutor } from "../../../support/fake-executor.ts";
import { createHost, withFlags } from "../../../support/side-by-side.ts";
import { createTimedExecutor } from "../../../support/timed-executor.ts";
import { newDir } from "../../cli/new-dir.ts";

function createComparison(
  host: Parameters<typeof createHost>[0],
  options: Partial<SideBySideOptions> = { continuesStores: true },
): SideBySide {
  return new SideBySide({
    engines: ["hashlog", "lsm"].map((name) => ({ name, engine: name, settings: {} })),
    workloads: [{ name: "workloadc", records: 10, valueBytes: 100, properties: {} }],
    shape: { warmupSeconds: 0, seconds: 0.5 },
    ...withFlags({ clients: 1 }),
    durability: "os",
    cacheBytes: 2 ** 20,
    seed: 1,
    dir: newDir(),
    ...createHost(host),
    ...options,
  });
}

test("one trial runs at a time, and those of a round share their seed", async () => {
  const fake = createFakeExecutor();
  let running = 0;
  const runningAtStart: number[] = [];
  const executeTrial: ExecuteTrial = async function* (...args) {
    runningAtStart.push(++running);
    for await (const row of fake.executeTrial(...args)) {
      running--;
      yield row;
    }
  };
  const run = createComparison({ executeTrial });
  await run.load();
  await run.runRounds(stopAfter(2));
  expect(runningAtStart).toEqual([1, 1, 1, 1, 1, 1, 1, 1]);
  // After each of the first trials, another process reopens its store.
  const seeds = fake.trials.map(({ runs }) => runs[0]!.seed);
  expect(seeds.map((seed) => seeds.indexOf(seed))).toEqual([0, 0, 2, 0, 2, 0, 6, 6]);
});

// `isClear` is whether the interim check finds a decisive result. `errorFraction` is the fraction
// of the allowed statistical error rate that the deciding check may use.
test.each([
  { seconds: 12, isClear: true, interimChecks: [6], rounds: 6, errorFraction: 0.2 },
  { seconds: 12, isClear: false, interimChecks: [6], rounds: 12, errorFraction: 0.8 },
  { seconds: 5, isClear: true, interimChecks: [4], rounds: 4, errorFraction: 0.2 },
  { seconds: 1, isClear: true, interimChecks: [], rounds: 4, errorFraction: 1 },
])("--try takes at most one interim look: %j", async ({ seconds, isClear, ...expected }) => {
  const { executeTrial, trials } = createFakeExecutor();
  const now = () => 0.5e9 * trials.filter(({ runs }) => runs[0]!.repeat > 0).length;
  const run = createComparison({ executeTrial, clock: { now } });
  const interimChecks: number[] = [];
  const { records } = run;
  await run.load();
  const { errorFraction } = await measureRounds(run, {
    seconds,
    spend: spendHalfway,
    isDecided: ([first], fraction) => {
      expect(fraction).toBe(0.2);
      interimChecks.push(first!.starts.length);
      return isClear;
    },
  });
  expect({ interimChecks, rounds: records[0]!.starts.length, errorFraction }).toEqual(expected);
});

test("an interrupted round yields no sample, but keeps an engine's failure", async () => {
  const stop = new AbortController();
  const fake = createFakeExecutor();
  const executeTrial: ExecuteTrial = async function* (trial, ...rest) {
    const { engine, repeat } = trial.runs[0]!;
    if (repeat === 3 && engine === "lsm") throw new Error("wrong value");
    yield* fake.executeTrial(trial, ...rest);
    if (repeat === 3) stop.abort();
  };
  const run = createComparison({ executeTrial, signal: stop.signal });
  await run.load();
  await run.runRounds(stopAfter(5));
  expect(run.records.map(({ starts, failure }) => [starts.length, failure])).toEqual([
    [2, undefined],
    [2, "wrong value"],
  ]);
});

test.each([
  { loadMs: 100, loadRounds: [1, 2, 3], reopened: [true, false, false] },
  { loadMs: 5000, loadRounds: [1], reopened: [true, true, true] },
])("rounds have new stores only if loads are cheap: %j", async ({ loadMs, ...expected }) => {
  const timed = createTimedExecutor({ loadMs: () => loadMs, overheadMs: () => 100 });
  const run = createComparison(timed, {});
  await run.load();
  await run.runRounds(stopAfter(3));
  await run.close();
  const { loadRounds, starts } = run.records[0]!;
  const reopened = starts.map(({ rows }) => rows.get("workloadc")!.reopenMs !== undefined);
  expect({ loadRounds, reopened }).toEqual(expected);
});

// A trial makes 500 operations. A store that has been overwritten counts as a new one.
test.each([
  { name: "workloada", records: 100, loads: 1, loadRounds: [1, 2, 3] },
  { name: "workloada", records: 400, loads: 1, loadRounds: [1, 3] },
  { name: "workloadd", records: 400, loads: 3, loadRounds: [1, 2, 3] },
])("only trials that overwrite their store continue it: %j", async (given) => {
  const { name, records, ...expected } = given;
  const timed = createTimedExecutor({ loadMs: () => 100, overheadMs: () => 100 });
  const workloads = [{ name, records, valueBytes: 100, properties: {} }];
  await using run = createComparison(timed, { workloads });
  await run.load();
  await run.runRounds(stopAfter(3));
  const loads = timed.trials.filter(({ loadsEachRun }) => loadsEachRun).length / run.records.length;
  expect({ loads, loadRounds: run.records[0]!.loadRounds }).toEqual(expected);
});

test("a deadline also ends the load of a later round", async () => {
  let loadMs = 100;
  const timed = createTimedExecutor({ loadMs: () => loadMs, overheadMs: () => 100 });
  await using run = createComparison(timed, { deadline: Deadline.start(timed, 60) });
  await run.load();
  loadMs = 600_000;
  await run.runRounds(stopAfter(3));
  expect(timed.clock.now() / 1e9).toBeLessThanOrEqual(60);
  expect(run.records.map(({ starts, failure }) => failure ?? starts.length)).toEqual([1, 1]);
});

test("spare time goes into more trials of the same length", async () => {
  const measure = async (seconds: number) => {
    const run = createComparison(createTimedExecutor({ overheadMs: () => 500 }));
    await run.load();
    await measureRounds(run, { seconds, spend: () => 0, isDecided: () => false });
    return run.records[0]!.starts.map(({ rows }) => rows.get("workloadc")!.elapsedNs / 1e9);
  };
  const some = await measure(24);
  const much = await measure(60);
  expect(much.length).toBeGreaterThan(2 * some.length);
  expect(new Set([...some, ...much])).toEqual(new Set([0.5]));
});

test.each([
  { isDecided: false, roundsMin: 4, rounds: 4 },
  { isDecided: false, roundsMin: 6, rounds: 6 },
  { isDecided: true, roundsMin: 6, rounds: 4 },
])("only an open race overruns its time: %j", async ({ isDecided, roundsMin, rounds }) => {
  const run = createComparison(createTimedExecutor({ overheadMs: () => 500 }));
  await run.load();
  const looks = { spend: (progress: number) => progress, isDecided: () => isDecided };
  const measured = await measureRounds(run, { seconds: 9, roundsMin, ...looks });
  expect(measured.rounds).toBe(rounds);
});

test("a table of the rates so far follows each round but the last", async () => {
  const tables: string[] = [];
  const run = createComparison({
    ...createFakeExecutor({ opsPerSec: ({ engine }) => (engine === "lsm" ? 200 : 100) }),
    emit: (event) => event.type === "interim-table" && tables.push(event.lines.join("\n")),
  });
  await run.load();
  await run.runRounds(stopAfter(3));
  expect(tables).toHaveLength(3);
  expect(tables[0]).toMatch(/^ops\/s so far +median +trials\nhashlog +100 +1\nlsm +200 +1$/);
  expect(tables[2]).toBe("");
});
