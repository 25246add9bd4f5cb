// Tests the rounds of a comparison of engines and their stopping rule, with a fake executor. In
// each round every engine runs one trial, which is recorded in `starts`.

import { expect, test } from "vitest";
import { measureRounds } from "../../../../bench/methods/choose/measure.ts";
import { spendHalfway } from "../../../../bench/methods/choose/spending.ts";
import { SideBySide } from "../../../../bench/methods/choose/trials.ts";
import type { ExecuteTrial } from "../../../../bench/run/execute-trial.ts";
import { stopAfter } from "../../../../bench/run/scheduler.ts";
import { createFakeExecutor } from "../../../support/fake-executor.ts";
import { createHost, withFlags } from "../../../support/side-by-side.ts";
import { newDir } from "../../cli/new-dir.ts";

function createComparison(host: Parameters<typeof createHost>[0]): SideBySide {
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
  });
}

test("engines load one at a time, but always run concurrently within a round", async () => {
  const fake = createFakeExecutor();
  let running = 0;
  const runningAtStart: number[] = [];
  const executeTrial: ExecuteTrial = async function* (...args) {
    runningAtStart.push(++running);
    yield* fake.executeTrial(...args);
    running--;
  };
  const run = createComparison({ executeTrial });
  await run.load();
  await run.runRounds(stopAfter(2));
  expect(runningAtStart).toEqual([1, 1, 1, 2, 1, 2]);
  const seeds = fake.trials.map(({ runs }) => runs[0]!.seed);
  expect(seeds.map((seed) => seeds.indexOf(seed))).toEqual([0, 0, 2, 2, 4, 4]);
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
  const run = createComparison({ executeTrial, clock: { now: () => trials.length * 0.5e9 } });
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
