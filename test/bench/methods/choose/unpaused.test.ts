import { expect, test } from "vitest";
import type { PlannedRun } from "../../../../bench/plan/planned-run.ts";
import type { Row } from "../../../../reports/model/result.ts";
import { isSustained, runFakeRace } from "./fake-race.ts";

/** `memory` makes 3,000 operations per second in time slices, and so many without a pause. */
function runRace(unpausedOpsPerSec: number) {
  const isSliced = (run: PlannedRun) => run.allowsShortSlices === true;
  const amendRow = (row: Row, run: PlannedRun): Row => {
    if (!isSliced(run)) return row;
    const factor = run.engine === "memory" ? unpausedOpsPerSec / 3000 : 1;
    const noise = 1 + 0.02 * (run.repeat % 2);
    const rates = {
      slicedOpsPerSec: row.opsPerSec,
      unpausedOpsPerSec: factor * noise * row.opsPerSec,
    };
    return { ...row, slices: { count: 10, dropped: 0, ...rates } };
  };
  return runFakeRace({
    speeds: { memory: 3000, lsm: 2000, hashlog: 1500 },
    changeSpeed: (run) =>
      run.engine === "memory" && !isSliced(run) ? unpausedOpsPerSec : undefined,
    amendRow,
  });
}

test("an engine that is fast only in time slices gets its rate without a pause", async () => {
  const { choice, rows } = await runRace(1000);
  expect(choice.candidates).toEqual(["lsm"]);
  const own = rows.filter(({ engine }) => engine === "memory");
  for (const { opsPerSec } of own) expect(opsPerSec / 1000).toBeCloseTo(1, 1);
  expect(rows.filter(({ slices }) => slices && !slices.contradicted)).toEqual([]);
});

test("an engine that time slices harm has none in its later trials", async () => {
  const { rows } = await runRace(6000);
  const own = rows.filter(({ engine }) => engine === "memory");
  for (const { opsPerSec } of own) expect(opsPerSec / 6000).toBeCloseTo(1, 1);
  expect(own.at(-1)!.slices).toBeUndefined();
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

test("a lead that the sustained runs reverse is not recommended", async () => {
  const { choice } = await runFakeRace({
    speeds: { memory: 2300, lsm: 2000 },
    changeSpeed: (run) => (isSustained(run) ? (run.engine === "lsm" ? 2200 : 2150) : undefined),
    hasSustainedRuns: true,
  });
  expect(choice.rows[0]!.sustained).toMatchObject({ outrunBy: "lsm" });
  expect(choice.answer.text).not.toContain("Recommended");
});
