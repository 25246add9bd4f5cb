import { expect, test } from "vitest";
import type { PlannedRun } from "../../../../../bench/plan/planned-run.ts";
import type { Row } from "../../../../../reports/model/result.ts";
import { type FakeRace, isSustained, runFakeRace } from "../fake-race.ts";

interface OtherRates {
  /** What the stretches of `memory` and the ends of its warm-ups show. Default: the truth. */
  readonly stretch?: number;
  readonly warmup?: number;
  /** The rate of `lsm`. */
  readonly rival?: number;
}

/** `memory` makes 3,000 operations per second in time slices, and so many without a pause. */
function runRace(unpausedOpsPerSec: number, rates: OtherRates = {}, race: Partial<FakeRace> = {}) {
  const { stretch = unpausedOpsPerSec, warmup = unpausedOpsPerSec, rival = 2000 } = rates;
  const isSliced = (run: PlannedRun) => run.allowsShortSlices === true;
  const amendRow = (row: Row, run: PlannedRun): Row => {
    if (!isSliced(run)) return row;
    const noise = 1 + 0.02 * (run.repeat % 2);
    const scale = (rate: number) => {
      return noise * row.opsPerSec * (run.engine === "memory" ? rate / 3000 : 1);
    };
    const shown = {
      slicedOpsPerSec: row.opsPerSec,
      unpausedOpsPerSec: scale(stretch),
      warmupOpsPerSec: scale(warmup),
    };
    return { ...row, slices: { count: 10, dropped: 0, ...shown } };
  };
  return runFakeRace({
    speeds: { memory: 3000, lsm: rival, hashlog: 1500 },
    changeSpeed: (run) =>
      run.engine === "memory" && !isSliced(run) ? unpausedOpsPerSec : undefined,
    amendRow,
    ...race,
  });
}

test("every row that counts is one that was measured without slices", async () => {
  const { rows, trials, listRounds } = await runRace(1000);
  const plain = trials.flatMap(({ runs }) => runs).filter((run) => run.allowsShortSlices === false);
  expect(plain.length).toBe(rows.length);
  for (const { operations, elapsedNs, opsPerSec } of rows)
    expect((1e9 * operations) / elapsedNs / opsPerSec).toBeCloseTo(1, 3);
  expect(listRounds("memory").slice(0, 4)).toEqual([3, 4, 5, 6]);
});

/** Only the slices of `memory` in `workloadc` are contradicted. */
function runTwoWorkloads(race: Partial<FakeRace> = {}) {
  const amendRow = (row: Row, { allowsShortSlices, engine, workload }: PlannedRun): Row => {
    const factor = engine === "memory" && workload.name === "workloadc" ? 1 / 3 : 1;
    const rates = { slicedOpsPerSec: row.opsPerSec, unpausedOpsPerSec: factor * row.opsPerSec };
    return allowsShortSlices ? { ...row, slices: { count: 10, dropped: 0, ...rates } } : row;
  };
  const workloads = ["workloadb", "workloadc"];
  return runRace(3000, {}, { amendRow, workloads, ...race });
}

test.each([0, 1])(
  "an interrupt after %i repeats leaves the other workload's answer",
  async (count) => {
    const onTrial: FakeRace["onTrial"] = ({ repeat }, interrupt) => {
      if (repeat > 2 + count) interrupt();
    };
    const { choices, listRounds } = await runTwoWorkloads({ onTrial });
    expect(listRounds("memory", "workloadc")).toHaveLength(count);
    expect(choices.map(({ starts }) => starts)).toEqual([2 + count, count]);
    expect(choices[1]!.answer.text).not.toMatch(/Recommended|scans/);
  },
);

test("a workload whose slices agree keeps its rows", async () => {
  const { rows, trials } = await runTwoWorkloads();
  const repeated = rows.filter(({ slices }) => slices?.contradicted);
  expect(new Set(repeated.map(({ benchmark }) => benchmark))).toEqual(new Set(["workloadc"]));
  const runs = trials.flatMap((trial) => trial.runs).filter(({ repeat }) => repeat > 0);
  expect(runs.filter(({ workload }) => workload.name === "workloadb").length).toBe(
    rows.filter(({ benchmark }) => benchmark === "workloadb").length,
  );
});

test("the other workloads wait while one replaces its trials", async () => {
  const { listRounds } = await runTwoWorkloads({ seconds: 1 });
  expect(listRounds("memory", "workloadc")).toEqual([3, 4, 5, 6]);
  expect(listRounds("memory", "workloadb")).toEqual([1, 2, 3, 4]);
});

test("two trials that decide end the race, unless the leader's slices are in doubt", async () => {
  const race = { trialsMin: 2, speeds: { memory: 3000, lsm: 20, hashlog: 15, sqlite: 10 } };
  expect((await runRace(3000, {}, race)).listRounds("memory")).toEqual([1, 2]);
  const doubted = await runRace(3000, { warmup: 1500 }, race);
  expect(doubted.listRounds("memory")).toEqual([1, 2, 3, 4]);
});

test("no contradicted rate is left if an interrupt prevents the repeat", async () => {
  const onTrial: FakeRace["onTrial"] = ({ allowsShortSlices, repeat }, interrupt) => {
    if (repeat > 0 && allowsShortSlices === false) interrupt();
  };
  expect((await runRace(1000, {}, { onTrial })).rows).toEqual([]);
});

test("an engine that is fast only in time slices gets its rate without a pause", async () => {
  const { choice, rows } = await runRace(1000);
  expect(choice.candidates).toEqual(["lsm"]);
  const own = rows.filter(({ engine }) => engine === "memory");
  for (const { opsPerSec } of own) expect(opsPerSec / 1000).toBeCloseTo(1, 1);
  expect(rows.filter(({ slices }) => slices && !slices.contradicted)).toEqual([]);
});

test.each([3000, 2500])(
  "a limiter whose credit lifts its stretches to %i is found",
  async (stretch) => {
    const { choice, rows } = await runRace(1000, { stretch });
    expect(choice.candidates).toEqual(["lsm"]);
    const own = rows.filter(({ engine }) => engine === "memory");
    for (const { opsPerSec } of own) expect(opsPerSec / 1000).toBeCloseTo(1, 1);
  },
);

test.each([2600, 6000])("a warm-up that ends at %i leaves the slices in place", async (warmup) => {
  const { rows } = await runRace(3000, { warmup });
  expect(rows.filter(({ slices }) => slices?.contradicted)).toEqual([]);
});

test("a sound engine with a slow warm-up costs one round without slices", async () => {
  const { choice, rows } = await runRace(3000, { warmup: 1500, rival: 2990 });
  expect(choice.rows[0]!.opsPerSec! / 3000).toBeCloseTo(1, 1);
  expect(rows.filter(({ slices }) => slices?.contradicted)).toEqual([]);
  const plain = rows.filter(({ engine, slices }) => engine === "memory" && slices === undefined);
  expect(plain.map(({ run }) => run)).toEqual([3]);
});

test.each([
  ["is cleared by the second", 3000, false],
  ["is confirmed by the second", 2200, true],
])("a first trial without slices that is a little slow %s", async (_, later, isContradicted) => {
  const changeSpeed = ({ engine, repeat, allowsShortSlices }: PlannedRun) => {
    if (engine !== "memory" || allowsShortSlices) return undefined;
    return repeat === 3 ? 2200 : later;
  };
  const { rows } = await runRace(3000, { warmup: 1500, rival: 2990 }, { changeSpeed });
  expect(rows.some(({ slices }) => slices?.contradicted)).toBe(isContradicted);
});

test("an engine that time slices harm has none in its later trials", async () => {
  const { rows } = await runRace(6000);
  const own = rows.filter(({ engine }) => engine === "memory");
  for (const { opsPerSec } of own) expect(opsPerSec / 6000).toBeCloseTo(1, 1);
  expect(own.at(-1)!.slices).toEqual({ count: 1, dropped: 0, contradicted: true });
});

test("slices that favour one engine by a tenth do not count", async () => {
  const { rows } = await runRace(2700);
  const own = rows.filter(({ engine }) => engine === "memory");
  for (const { opsPerSec } of own) expect(opsPerSec).toBeLessThan(2800);
});

test("a difference within the margin leaves the slices in place", async () => {
  const { choice, rows } = await runRace(2900);
  expect(choice.candidates).toEqual(["memory"]);
  expect(rows.filter(({ slices }) => slices?.contradicted)).toEqual([]);
});

test("a runner-up far behind gets its sustained run if its slices were contradicted", async () => {
  const { choice } = await runRace(
    300,
    {},
    { speeds: { memory: 3000, lsm: 2000 }, hasSustainedRuns: true },
  );
  expect(choice.leaders).toEqual(["memory", "lsm"]);
});

test("a lead that the sustained runs reverse is not recommended", async () => {
  const { choice } = await runFakeRace({
    speeds: { memory: 2300, lsm: 2000 },
    changeSpeed: (run) => (isSustained(run) ? (run.engine === "lsm" ? 2200 : 2150) : undefined),
    hasSustainedRuns: true,
  });
  expect(choice.rows[0]!.sustained).toMatchObject({ outrunBy: "lsm" });
  expect(choice.answer.text).not.toContain("Recommended");
});
