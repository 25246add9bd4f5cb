import { expect, test } from "vitest";
import { evaluateLateness } from "../../../../bench/measure/loops/lateness.ts";
import { Histogram } from "../../../../reports/hdr/histogram.ts";

/** @param latePercent the share of the operations that were sent 2 ms late */
function evaluate(latePercent: number, toleratesPauses: boolean, elapsedNs = 1e9): string {
  const lateness = new Histogram();
  for (let i = 0; i < 100; i++) lateness.record(i < latePercent ? 2e6 : 2000);
  const generator = { lateness, workLateness: lateness };
  const run = { latencyNs: lateness.summary(), elapsedNs };
  const { invalid, generatorLatenessNs } = evaluateLateness(generator, run, toleratesPauses);
  return invalid ? "invalid" : generatorLatenessNs ? "uncertain" : "valid";
}

test("pauses make latencies uncertain, unless the store is ranked side by side", () => {
  expect([evaluate(4, false), evaluate(4, true)]).toEqual(["uncertain", "valid"]);
});

test("a generator that is late with most operations invalidates any run", () => {
  expect([evaluate(60, false), evaluate(60, true)]).toEqual(["invalid", "invalid"]);
});

test("a generator that falls behind by a tenth of the run invalidates it", () => {
  expect(evaluate(4, false, 2e7)).toBe("invalid");
});
