import { expect, test } from "vitest";
import { createSequentialMeasurer, runAbTest } from "../../../../../bench/methods/gate/ab-test.ts";
import { DEFAULT_RULES } from "../../../../../bench/methods/gate/verdict/comparison.ts";
import { Random } from "../../../../../workloads/random.ts";
import { makeRow } from "../../../../reports/fixture.ts";
import { createNoisyRuns } from "../noise.ts";

const NOISE = { variation: 0.02, outliers: 0 };

/** The versions are equal in slices. Without a pause, head is slower by this factor. */
function runGate(slowdown: number) {
  const createRow = (factor: number, run: number) => {
    const row = makeRow();
    const rates = { slicedOpsPerSec: row.opsPerSec, unpausedOpsPerSec: row.opsPerSec / factor };
    return { ...row, run, slices: { count: 10, dropped: 0, ...rates } };
  };
  const noises = [0.98, 1, 1.02, 1.01, 0.99];
  const base = noises.map((_, run) => createRow(1, run));
  const head = noises.map((noise, run) => createRow(slowdown * noise, run));
  const createMeasurer = (factor: number) => {
    return createSequentialMeasurer(createNoisyRuns(NOISE, factor, new Random(1)));
  };
  return runAbTest({
    rules: DEFAULT_RULES,
    wanted: undefined,
    allowDifferent: false,
    maxRuns: 20,
    measure: createMeasurer(1),
    fallback: { rows: { base, head }, measure: createMeasurer(slowdown) },
  });
}

test("a head that is slower only without a pause is measured again, and regresses", async () => {
  const { verdict, notes } = (await runGate(1.12))!;
  expect(verdict).toBe("regressed");
  expect(notes[0]).toMatch(/^measured again run by run/);
});

test("stretches that agree with the slices change nothing", async () => {
  const { verdict, notes } = (await runGate(1))!;
  expect(verdict).toBe("unchanged");
  expect(notes.join()).not.toContain("again");
});
