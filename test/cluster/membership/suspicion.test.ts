import { describe, expect, test } from "vitest";
import { StallWatch } from "../../../cluster/membership/local-health.ts";
import { Suspicion } from "../../../cluster/membership/member.ts";
import { createVirtualTime } from "./virtual-time.ts";

/**
 * Delivers a confirmation from each named node, 100 ms apart, and returns the time at which the
 * suspicion timed out.
 */
async function measureTimeoutMs(confirmations: readonly string[], needed = 3): Promise<number> {
  const time = createVirtualTime();
  let atMs = Number.NaN;
  const suspicion = new Suspicion({
    clock: time.clock,
    timers: time.timers,
    by: "me",
    span: { minMs: 500, maxMs: 2000, needed },
    onTimeout: () => (atMs = time.clock.nowMs()),
  });
  for (const by of confirmations) {
    await time.pass(100);
    suspicion.confirm(by);
  }
  await time.pass(5000);
  return atMs;
}

describe("a suspicion", () => {
  // The cases of memberlist's TestSuspicion_Timer: 3 expected confirmations, and a timeout between
  // 0.5 and 2 seconds.
  test.each([
    [[], 2000],
    [["me", "foo"], 1250],
    [["me", "foo", "foo", "foo"], 1250],
    [["me", "foo", "bar"], 810],
    [["me", "foo", "bar", "baz"], 500],
    [["me", "foo", "bar", "baz", "zoo"], 500],
  ])("confirmed by %j times out after %i ms", async (confirmations, endMs) => {
    expect(Math.abs((await measureTimeoutMs(confirmations)) - endMs)).toBeLessThan(3);
  });

  test("that expects no confirmations times out after the minimum", async () => {
    expect(await measureTimeoutMs([], 0)).toBe(500);
  });

  test("reports which confirmations are new, up to the expected number", async () => {
    const { clock, timers, pass } = createVirtualTime();
    let timeouts = 0;
    const suspicion = new Suspicion({
      clock,
      timers,
      by: "me",
      onTimeout: () => timeouts++,
      span: { minMs: 500, maxMs: 2000, needed: 2 },
    });
    const results = ["me", "a", "a", "b", "c"].map((by) => suspicion.confirm(by));
    expect(results).toEqual([false, true, false, true, false]);
    await pass(400);
    suspicion.extend(1000);
    await pass(999);
    expect(timeouts).toBe(0);
    await pass(5000);
    expect(timeouts).toBe(1);
  });

  test("that was extended keeps the extension despite further confirmations", async () => {
    const { clock, timers, pass } = createVirtualTime();
    let timeouts = 0;
    const span = { minMs: 500, maxMs: 2000, needed: 2 };
    const deps = { clock, timers, by: "me", onTimeout: () => timeouts++ };
    const suspicion = new Suspicion({ ...deps, span });
    await pass(1900);
    suspicion.extend(1000);
    expect([suspicion.confirm("a"), suspicion.confirm("b")]).toEqual([true, true]);
    await pass(999);
    expect(timeouts).toBe(0);
    await pass(1);
    expect(timeouts).toBe(1);
  });

  test("times out at once on a late confirmation, and never after it is cancelled", async () => {
    const { clock, timers, pass } = createVirtualTime();
    let timeouts = 0;
    const deps = { clock, timers, by: "me", onTimeout: () => timeouts++ };
    const span = { minMs: 500, maxMs: 2000, needed: 1 };
    const suspicion = new Suspicion({ ...deps, span });
    await pass(1500);
    suspicion.confirm("a");
    expect(timeouts).toBe(0);
    await pass(0);
    expect(timeouts).toBe(1);
    new Suspicion({ ...deps, span }).cancel();
    await pass(5000);
    expect(timeouts).toBe(1);
  });
});

test("a stall is reported once, before the delayed timers fire", async () => {
  const time = createVirtualTime();
  const stalls: number[] = [];
  let stalledUntilMs = 0;
  // The event loop is blocked until `stalledUntilMs`, so timers that are due earlier fire late.
  const timers = {
    after: (delayMs: number, callback: () => void) =>
      time.timers.after(Math.max(delayMs, stalledUntilMs - time.clock.nowMs()), callback),
  };
  const onStall = (lateMs: number): void => void stalls.push(lateMs);
  const watch = new StallWatch({ clock: time.clock, timers, limitMs: 500, onStall });
  const seen: number[] = [];
  stalledUntilMs = 1000;
  watch.after(499, () => seen.push(watch.lastStallMs));
  watch.after(100, () => seen.push(watch.lastStallMs));
  watch.after(500, () => seen.push(watch.lastStallMs));
  watch.after(1000, () => seen.push(watch.lastStallMs));
  await time.pass(2000);
  expect(seen).toHaveLength(4);
  expect(stalls.length).toBe(1);
  expect(watch.lastStallMs).toBe(1000);
  // A later stall is reported separately.
  stalledUntilMs = 5000;
  watch.after(1000, () => {});
  await time.pass(5000);
  expect(stalls).toHaveLength(2);
  expect(stalls[1]).toBe(2000);
});
