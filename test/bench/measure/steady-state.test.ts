import { expect, test } from "vitest";
import { evaluateSteadiness } from "../../../bench/measure/steady-state.ts";

/** Whole seconds with these numbers of operations, and the size on disk after each. */
function run(operations: readonly number[], diskBytes: readonly number[] = []) {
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

const LEVEL = [100, 101, 99, 100, 102, 98, 100, 101, 99, 100, 101, 99];

test("a level rate is steady, and one that changes early as well", () => {
  expect(evaluateSteadiness(run(LEVEL))).toEqual({ steady: true });
  expect(evaluateSteadiness(run([50, 51, 49, ...LEVEL]))).toEqual({ steady: true });
});

test("a rate that falls late, or a store that grows to the end, is named", () => {
  const late = [...LEVEL, ...LEVEL.map((count) => count / 2)];
  expect(evaluateSteadiness(run(late))).toEqual({ steady: false, unsteady: ["rate"] });
  const grows = run(
    LEVEL,
    LEVEL.map((_, i) => (i < 7 ? 1000 + i : 5000 + i)),
  );
  expect(evaluateSteadiness(grows)).toEqual({ steady: false, unsteady: ["size on disk"] });
});

test("a short run cannot tell", () => {
  expect(evaluateSteadiness(run([1, 50, 100]))).toEqual({});
});
