import { expect, test } from "vitest";
import { SILENT_PROGRESS } from "../../../../bench/measure/progress.ts";
import type { PlannedRun } from "../../../../bench/plan/planned-run.ts";
import type { Check } from "../../../../bench/run/checks/check.ts";
import { type CheckedTrial, Checks } from "../../../../bench/run/checks/checks.ts";
import { makeRow } from "../../../reports/fixture.ts";
import { createChecks } from "../../../support/run-checks.ts";

const [LSM, LSM_AGAIN, MEMORY] = ["lsm", "lsm", "memory"].map((engine, index) => {
  return { engine, index } as PlannedRun;
}) as [PlannedRun, PlannedRun, PlannedRun];

/** Its finding is the index of the run that it has examined, and becomes the row's `errors`. */
function createCheck(before: Check<number>["before"] = async ({ index }) => index + 10) {
  const after: Check<number>["after"] = (row, { finding = -1 }) => ({ ...row, errors: finding });
  return { identify: ({ engine }) => [engine], before, after } satisfies Check<number>;
}

test("runs with the same key share one finding", async () => {
  const checks = createChecks([createCheck()], "");
  const found: number[] = [];
  for (const run of [LSM, LSM_AGAIN, MEMORY]) {
    await checks.before(run);
    found.push((await checks.after(makeRow(), run)).errors);
  }
  expect(found).toEqual([10, 10, 12]);
});

test("a check that has found nothing examines the next run", async () => {
  const checks = createChecks([createCheck(async ({ index }) => index || undefined)], "");
  for (const run of [LSM, LSM_AGAIN]) await checks.before(run);
  expect((await checks.after(makeRow(), LSM)).errors).toBe(1);
});

test("the finding of an interrupted check is not kept", async () => {
  const stop = new AbortController();
  const interrupt = async () => {
    stop.abort();
    return 1;
  };
  const checks = new Checks([createCheck(interrupt)]);
  const observer = { signal: stop.signal, progress: SILENT_PROGRESS };
  const checked = { trial: { runs: [LSM] }, observer } as unknown as CheckedTrial;
  await checks.before(checked);
  expect(checks.isDue(checked)).toBe(true);
});
