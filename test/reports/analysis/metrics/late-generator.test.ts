import { expect, test } from "vitest";
import { OPS_PER_SEC, P99, readSamples } from "../../../../reports/analysis/metrics/metrics.ts";
import { compare, estimateInterval } from "../../../../reports/analysis/statistics/compare.ts";
import { findProblem } from "../../../../reports/analysis/validity.ts";
import { makeLateRows } from "../../late-rows.ts";

const readP99 = (p99: number, generatorNs: number) =>
  readSamples(makeLateRows(p99, generatorNs), P99);

test("a late generator discards no run, and leaves the rate certain", () => {
  const rows = makeLateRows(55e6, 6e6);
  expect(findProblem(rows, P99)).toBeUndefined();
  expect(readSamples(rows, OPS_PER_SEC).latenessFactor).toBeUndefined();
});

test.each([
  [6e6, "better"],
  [40e6, "inconclusive"],
])("20 ms against 55 ms, of which %d ns may be the generator's, is %s", (generatorNs, verdict) => {
  const fast = readP99(20e6, 0);
  const slow = readP99(55e6, generatorNs);
  expect(compare(fast, slow, { better: "lower" }).verdict).toBe(verdict);
  expect(compare(slow, fast, { better: "lower" }).verdict).toBe(verdict.replace("better", "worse"));
});

test("equal latencies are not equivalent if much of them may be the generator's", () => {
  expect(compare(readP99(5e6, 0), readP99(5e6, 0)).verdict).toBe("equivalent");
  expect(compare(readP99(5e6, 3e6), readP99(5e6, 3e6)).verdict).toBe("inconclusive");
});

test("the interval of a latency reaches down by the generator's lateness", () => {
  const [low, high] = estimateInterval(readP99(55e6, 6e6));
  expect([Math.round(low / 1e6), Math.round(high / 1e6)]).toEqual([49, 55]);
});
