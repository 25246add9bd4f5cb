import { expect, test } from "vitest";
import { evaluateSteadiness } from "../../../../bench/measure/steadiness/steady-state.ts";

/**
 * Builds one-second intervals with the given operation counts, and a sample of the disk size for
 * each.
 */
function createRun(operations: readonly number[], diskBytes: readonly number[] = []) {
  const latencyNs = { mean: 1, p50: 1, p95: 1, p99: 1, p999: 1, max: 1 };
  return {
    intervals: operations.map((count, i) => ({
      startMs: 1000 * i,
      durationMs: 1000,
      warmup: false,
      errors: 0,
      latencyNs,
      operations: count,
    })),
    samples: diskBytes.map((bytes, i) => ({ atMs: 1000 * i, stats: { diskBytes: bytes } })),
  };
}

const STEADY_COUNTS = [100, 101, 99, 100, 102, 98, 100, 101, 99, 100, 101, 99];

test("a constant rate is steady, and so is a rate that changes only early", () => {
  expect(evaluateSteadiness(createRun(STEADY_COUNTS))).toEqual({ steady: true });
  expect(evaluateSteadiness(createRun([50, 51, 49, ...STEADY_COUNTS]))).toEqual({ steady: true });
});

test("a late drop in the rate, or a late growth on disk, is reported as unsteady", () => {
  const late = [...STEADY_COUNTS, ...STEADY_COUNTS.map((count) => count / 2)];
  expect(evaluateSteadiness(createRun(late))).toEqual({ steady: false, unsteady: ["rate"] });
  const grows = createRun(
    STEADY_COUNTS,
    STEADY_COUNTS.map((_, i) => (i < 7 ? 1000 + i : 5000 + i)),
  );
  expect(evaluateSteadiness(grows)).toEqual({ steady: false, unsteady: ["size on disk"] });
});

test("a short run is inconclusive", () => {
  expect(evaluateSteadiness(createRun([1, 50, 100]))).toEqual({});
});
