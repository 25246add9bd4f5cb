import { expect, test } from "vitest";
import { LoadLimit } from "../../../cluster/replication/request-table.ts";

test("as many as the limit may be inside, and the others are counted", () => {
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

test("nobody leaves who has not entered", () => {
  const limit = new LoadLimit(1);
  expect(() => limit.leave()).toThrow("only who has entered leaves");
  limit.tryEnter();
  limit.tryEnter();
  limit.leave();
  expect(() => limit.leave()).toThrow("only who has entered leaves");
  expect([limit.active, limit.refused]).toEqual([0, 1]);
});

test("a limit is an integer from 1", () => {
  for (const max of [0, -1, 1.5, Number.NaN]) expect(() => new LoadLimit(max)).toThrow("integer");
});

test("when even the quickest has waited for too long fewer are let in, and more by and by", () => {
  const limit = new LoadLimit(1000);
  const fill = (): number => {
    while (limit.tryEnter());
    const { active } = limit;
    while (limit.active > 0) limit.leave();
    return active;
  };
  let nowMs = 0;
  const pass = (ms: number, ...waitedMs: number[]): void => {
    for (const each of waitedMs) limit.recordQueueDelay(each, nowMs);
    nowMs += ms;
  };
  pass(50, 0);
  expect(fill()).toBe(1000);
  // A crowd that passes: somebody was quick.
  pass(50, 5000, 10, 5000);
  pass(0, 300);
  expect(fill()).toBe(1000);
  pass(100);
  pass(0, 250);
  expect(fill()).toBe(800);
  // What was let in before is still there for a while.
  pass(500, 400);
  expect(fill()).toBe(800);
  pass(200);
  pass(0, 9000);
  expect(fill()).toBe(400);
  for (let i = 0; i < 100; i++) {
    pass(20_000, 9000);
    fill();
  }
  expect(fill()).toBe(64);
  for (let i = 0; i < 20; i++) pass(100, 20);
  expect(fill()).toBe(1000);
});
