import { describe, expect, test } from "vitest";
import { createDispatch, type OpenLoadModel } from "../../../../bench/measure/loops/load-model.ts";
import { ConstantArrivals, PoissonArrivals } from "../../../../bench/measure/loops/schedule.ts";

describe("arrivals", () => {
  test("constant: rounding errors do not accumulate", () => {
    const arrivals = new ConstantArrivals(5, 3000);
    let last = 0;
    for (let i = 0; i < 3_000_001; i++) last = arrivals.next();
    expect(last).toBeCloseTo(5 + 1000e9, 0);
  });

  test("Poisson: the times are reproducible, with exponential gaps", () => {
    const seed = 42;
    const draw = () => {
      const arrivals = new PoissonArrivals(0, 1000, seed);
      return Array.from({ length: 100_000 }, () => arrivals.next());
    };
    const times = draw();
    expect(draw()).toEqual(times);
    const gaps = times.map((time, i) => time - (times[i - 1] ?? 0));
    const mean = gaps.reduce((sum, gap) => sum + gap, 0) / gaps.length;
    const overMean = gaps.filter((gap) => gap > 1e6).length / gaps.length;
    // The standard errors are 0.3 % for the mean, and 0.0015 for the fraction of gaps above the
    // mean, which should be 1/e.
    expect(Math.abs(mean / 1e6 - 1), `seed ${seed}`).toBeLessThan(0.015);
    expect(Math.abs(overMean - Math.exp(-1)), `seed ${seed}`).toBeLessThan(0.008);
    expect(Math.min(...gaps)).toBeGreaterThan(0);
  });
});

describe("a rate that changes", () => {
  const ramp = { toPerSec: 3000, overMs: 10_000 };
  /** Counts the operations that are due in each second. */
  const countPerSecond = (loadModel: Partial<OpenLoadModel>, seconds: number) => {
    const open = { kind: "open", arrivals: "constant", schedule: "shared" } as const;
    const options = { startNs: 5e9, quotas: [Number.POSITIVE_INFINITY], seed: 1 };
    const dispatch = createDispatch({ ...open, ratePerSec: 1000, ...loadModel }, options);
    const counts = new Array<number>(seconds).fill(0);
    for (;;) {
      const second = Math.floor((dispatch.dueNs() - 5e9) / 1e9 + 1e-9);
      if (second >= seconds) return counts;
      counts[second]!++;
      dispatch.release(dispatch.take());
    }
  };

  test("rises linearly, and then stays constant", () => {
    const counts = countPerSecond({ change: ramp }, 13);
    counts.forEach((count, second) => {
      expect(Math.abs(count - Math.min(3000, 1100 + 200 * second))).toBeLessThanOrEqual(1);
    });
  });

  test("can also fall, or rise in steps", () => {
    const falling = countPerSecond({ ratePerSec: 3000, change: { ...ramp, toPerSec: 1000 } }, 12);
    falling.forEach((count, second) => {
      expect(Math.abs(count - Math.max(1000, 2900 - 200 * second))).toBeLessThanOrEqual(1);
    });
    expect(countPerSecond({ change: { ...ramp, steps: 5 } }, 12)).toEqual([
      ...[1000, 1000, 1500, 1500, 2000, 2000, 2500, 2500, 3000, 3000, 3000, 3000],
    ]);
  });

  test("also applies to Poisson arrivals", () => {
    const counts = countPerSecond({ arrivals: "poisson", change: ramp }, 12);
    counts.forEach((count, second) => {
      const expected = Math.min(3000, 1100 + 200 * second);
      expect(Math.abs(count - expected)).toBeLessThan(5 * Math.sqrt(expected));
    });
    expect(new Set(counts.slice(10)).size).toBe(2);
  });
});
