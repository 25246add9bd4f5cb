// The test vectors come from Cassandra's ArrivalWindowTest and BoundedStatsDequeTest.

import { describe, expect, test } from "vitest";
import { HeartbeatArrivals } from "../../../cluster/membership/phi-accrual.ts";

describe("the exponential model", () => {
  test("computes the expected phi for five arrivals 111 ms apart", () => {
    const arrivals = new HeartbeatArrivals({ window: 4, firstMs: 2000, longestMs: 2000 });
    expect(arrivals.phi(100)).toBe(0);
    for (const atMs of [111, 222, 333, 444, 555]) arrivals.recordBeat(atMs);
    expect(Math.abs(arrivals.phi(666) / Math.LOG10E - 1)).toBeLessThan(0.01);
    expect(Math.abs(arrivals.phi(3000) / Math.LOG10E - 22.03)).toBeLessThan(0.01);
  });

  test("with threshold 8, regards a node as dead after 18.42 mean intervals", () => {
    const arrivals = new HeartbeatArrivals({ window: 1000, firstMs: 1000, longestMs: 2000 });
    for (let i = 0; i <= 50; i++) arrivals.recordBeat(i * 1000);
    expect(arrivals.phi(50_000 + 18_420)).toBeLessThan(8);
    expect(arrivals.phi(50_000 + 18_430)).toBeGreaterThan(8);
  });

  test("excludes an outage from the mean interval", () => {
    const arrivals = new HeartbeatArrivals({ window: 4, firstMs: 100, longestMs: 2000 });
    for (const atMs of [0, 100, 60_000, 60_100]) arrivals.recordBeat(atMs);
    expect(arrivals.phi(60_200) / Math.LOG10E).toBeCloseTo(1, 6);
  });
});

test.each([
  [20, [100, 200, 125, 340, 130], 179],
  [3, [100, 110, 90, 140], 113.3333],
  [3, [100, 110, 90, 140, 80], 103.3333],
  [4, [1, 2, 3, 4, 5], 3.5],
])("a window of %i has the mean of the most recent intervals of %j", (window, intervals, mean) => {
  const arrivals = new HeartbeatArrivals({ window, firstMs: intervals[0]!, longestMs: 2000 });
  let nowMs = 0;
  for (const intervalMs of intervals) {
    nowMs += intervalMs;
    arrivals.recordBeat(nowMs);
  }
  expect(arrivals.phi(nowMs + mean) / Math.LOG10E).toBeCloseTo(1, 5);
});
