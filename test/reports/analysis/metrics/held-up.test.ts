import { expect, test } from "vitest";
import { OPS_PER_SEC, P99, readSamples } from "../../../../reports/analysis/metrics/metrics.ts";
import { compare } from "../../../../reports/analysis/statistics/compare.ts";
import { makeHeldUpRows } from "../../held-up-rows.ts";

const readRate = (rate: number, heldUpRuns: number) =>
  readSamples(makeHeldUpRows(rate, heldUpRuns), OPS_PER_SEC);

test.each([
  [200, 6, 0, "better"],
  [200, 6, 6, "inconclusive"],
  [200, 0, 6, "inconclusive"],
  [101, 6, 0, "inconclusive"],
  [101, 0, 6, "inconclusive"],
  [101, 0, 0, "equivalent"],
  [200, 0, 3, "better"],
])("%d against 100, with %d and %d of 6 runs held up, is %s", (rate, own, other, verdict) => {
  const a = readRate(rate, own);
  const b = readRate(100, other);
  expect(compare(a, b).verdict).toBe(verdict);
  expect(compare(b, a).verdict).toBe(verdict.replace("better", "worse"));
  expect(compare(a, b).isHeldUp === true).toBe(verdict === "inconclusive");
});

test("the latencies of clients that were held up are exact", () => {
  expect(readSamples(makeHeldUpRows(100, 6), P99).isLowerBound).toBeUndefined();
});
