import { expect, test } from "vitest";
import { evaluateLateness } from "../../../bench/measure/lateness.ts";
import { Histogram } from "../../../reports/hdr/histogram.ts";

/** @param latePercent the share of the operations that were sent 2 ms late */
function isInvalid(latePercent: number, toleratesPauses: boolean): boolean {
  const lateness = new Histogram();
  for (let i = 0; i < 100; i++) lateness.record(i < latePercent ? 2e6 : 2000);
  const generator = { lateness, workLateness: lateness };
  return evaluateLateness(generator, lateness.summary(), toleratesPauses).invalid;
}

test("pauses invalidate a run, unless its store is ranked side by side", () => {
  expect([isInvalid(4, false), isInvalid(4, true)]).toEqual([true, false]);
});

test("a generator that is late with most operations invalidates any run", () => {
  expect([isInvalid(60, false), isInvalid(60, true)]).toEqual([true, true]);
});
