import { expect, test } from "vitest";
import { LoadLimit } from "../../../cluster/replication/request-table.ts";

test("admits requests up to the limit, and counts the rejected ones", () => {
  const limit = new LoadLimit(2);
  expect([limit.tryEnter(), limit.tryEnter(), limit.tryEnter(), limit.tryEnter()]).toEqual([
    true,
    true,
    false,
    false,
  ]);
  expect([limit.active, limit.refused]).toEqual([2, 2]);
  limit.leave();
  expect(limit.active).toBe(1);
  expect(limit.tryEnter()).toBe(true);
  expect([limit.active, limit.refused]).toEqual([2, 2]);
});

test("leave() without a matching tryEnter() fails an assertion", () => {
  const limit = new LoadLimit(1);
  expect(() => limit.leave()).toThrow("leave() was called without a matching tryEnter()");
  limit.tryEnter();
  limit.tryEnter();
  limit.leave();
  expect(() => limit.leave()).toThrow("leave() was called without a matching tryEnter()");
  expect([limit.active, limit.refused]).toEqual([0, 1]);
});

test("the limit must be a positive integer", () => {
  for (const max of [0, -1, 1.5, Number.NaN]) expect(() => new LoadLimit(max)).toThrow("integer");
});

test("the limit drops while even the shortest queue delay is too long, then recovers", () => {
  const limit = new LoadLimit(1000);
  const measureLimit = (): number => {
    while (limit.tryEnter());
    const { active } = limit;
    while (limit.active > 0) limit.leave();
    return active;
  };
  let nowMs = 0;
  const recordDelaysAndAdvance = (ms: number, ...waitedMs: number[]): void => {
    for (const delayMs of waitedMs) limit.recordQueueDelay(delayMs, nowMs);
    nowMs += ms;
  };
  recordDelaysAndAdvance(50, 0);
  expect(measureLimit()).toBe(1000);
  // A temporary burst does not lower the limit, because one request had a short delay.
  recordDelaysAndAdvance(50, 5000, 10, 5000);
  recordDelaysAndAdvance(0, 300);
  expect(measureLimit()).toBe(1000);
  recordDelaysAndAdvance(100);
  recordDelaysAndAdvance(0, 250);
  expect(measureLimit()).toBe(800);
  // Requests admitted under the old limit are still queued, so the limit does not drop again yet.
  recordDelaysAndAdvance(500, 400);
  expect(measureLimit()).toBe(800);
  recordDelaysAndAdvance(200);
  recordDelaysAndAdvance(0, 9000);
  expect(measureLimit()).toBe(400);
  for (let i = 0; i < 100; i++) {
    recordDelaysAndAdvance(20_000, 9000);
    measureLimit();
  }
  expect(measureLimit()).toBe(64);
  for (let i = 0; i < 20; i++) recordDelaysAndAdvance(100, 20);
  expect(measureLimit()).toBe(1000);
});
