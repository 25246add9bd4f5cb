import { describe, expect, test } from "vitest";
import { HedgeBudget } from "../../../cluster/replication/hedge.ts";
import { Random } from "../../../workloads/random.ts";

/** The number of recent latencies from which the hedge delay is computed. */
const WINDOW = 1024;

function createBudget(latenciesMs: Iterable<number>): HedgeBudget {
  const budget = new HedgeBudget();
  for (const latencyMs of latenciesMs) budget.record(latencyMs);
  return budget;
}

function repeatLatency(count: number, latencyMs: number): number[] {
  return new Array<number>(count).fill(latencyMs);
}

describe("the hedge delay", () => {
  test("is undefined until 100 requests have been recorded", () => {
    const budget = createBudget(repeatLatency(99, 10));
    expect(budget.getDelayMs()).toBeUndefined();
    budget.record(10);
    expect(budget.getDelayMs()).toBeGreaterThan(10);
  });

  test("is the 0.99 quantile of the window, overestimated by at most an eighth", () => {
    const seed = 7;
    const random = new Random(seed);
    const latencies = Array.from({ length: 3 * WINDOW }, (_, i) => {
      // The mean rises over time, so latencies from outside the window would skew the result.
      return (1 + (i >> 10)) * -Math.log(1 - random.nextDouble()) * 20;
    });
    const budget = createBudget(latencies);
    const window = latencies.slice(-WINDOW).sort((a, b) => a - b);
    const exact = window[Math.ceil(0.99 * WINDOW) - 1]!;
    const delayMs = budget.getDelayMs()!;
    expect(delayMs, `seed ${seed}`).toBeGreaterThanOrEqual(exact);
    expect(delayMs, `seed ${seed}`).toBeLessThanOrEqual(exact * 1.125 + 1 / 64);
  });

  test("adapts to new latencies, even after it has been computed", () => {
    const budget = createBudget(repeatLatency(WINDOW, 10));
    expect(budget.getDelayMs()).toBeLessThan(12);
    for (const latencyMs of repeatLatency(WINDOW, 100)) {
      budget.record(latencyMs);
      budget.getDelayMs();
    }
    expect(budget.getDelayMs()).toBeGreaterThan(100);
    for (const latencyMs of repeatLatency(WINDOW, 3)) budget.record(latencyMs);
    expect(budget.getDelayMs()).toBeLessThan(4);
  });

  test("is at least 1 ms, and undefined above 1 s", () => {
    expect(createBudget(repeatLatency(200, 0)).getDelayMs()).toBe(1);
    expect(createBudget(repeatLatency(200, 0.2)).getDelayMs()).toBe(1);
    expect(createBudget(repeatLatency(200, 40)).getDelayMs()).toBeLessThan(46);
    expect(createBudget(repeatLatency(200, 1001)).getDelayMs()).toBeUndefined();
    // Three slow requests in 200 exceed 1% and so move the 99th percentile; one does not.
    expect(createBudget([...repeatLatency(197, 1), 9000, 9000, 9000]).getDelayMs()).toBeUndefined();
    expect(createBudget([...repeatLatency(199, 0.5), 9000]).getDelayMs()).toBe(1);
  });

  test("accepts extremely large and small latencies", () => {
    const budget = createBudget(repeatLatency(200, Number.MAX_VALUE));
    expect(budget.getDelayMs()).toBeUndefined();
    for (const latencyMs of repeatLatency(WINDOW, 1e-9)) budget.record(latencyMs);
    expect(budget.getDelayMs()).toBe(1);
  });
});

describe("the hedge budget", () => {
  test("allows at most 5 hedges per 100 requests", () => {
    const sharePercentMax = 5;
    const random = new Random(sharePercentMax);
    const budget = new HedgeBudget();
    let hedges = 0;
    for (let requests = 1; requests <= 2000; requests++) {
      budget.record(1);
      for (let tries = random.nextBelow(4); tries > 0; tries--) if (budget.tryHedge()) hedges++;
      expect(hedges * 100).toBeLessThanOrEqual(requests * sharePercentMax);
    }
    // The entire budget can be used, except for up to ten hedges that are still saved.
    expect(hedges).toBeGreaterThanOrEqual(20 * sharePercentMax - 10);
  });

  test("starts empty, and accumulates at most ten hedges", () => {
    const budget = new HedgeBudget();
    expect(budget.tryHedge()).toBe(false);
    for (const latencyMs of repeatLatency(10_000, 1)) budget.record(latencyMs);
    const taken = Array.from({ length: 12 }, () => budget.tryHedge());
    expect(taken).toEqual([...new Array(10).fill(true), false, false]);
  });
});

test("out-of-range latencies fail an assertion", () => {
  expect(() => new HedgeBudget().record(-1)).toThrow("must not be negative");
  expect(() => new HedgeBudget().record(Number.NaN)).toThrow("must not be negative");
});
