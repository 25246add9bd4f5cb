import assert from "node:assert";
import { describe, expect, test } from "vitest";
import { ByteBudget } from "../../../cluster/repair/pacing.ts";
import { Scheduler } from "../../../cluster/simulation/world/scheduler.ts";
import { Random } from "../../../workloads/random.ts";

function createFixture(): {
  scheduler: Scheduler;
  createBudget: (rate: number, burst: number) => ByteBudget;
} {
  const scheduler = new Scheduler(new Random(1));
  const parts = {
    clock: { nowMs: () => scheduler.nowUs / 1000, wallMs: () => 0 },
    timers: {
      after: (delayMs: number, callback: () => void) => {
        const handle = scheduler.schedule(delayMs * 1000, callback);
        return () => scheduler.cancel(handle);
      },
    },
  };
  const createBudget = (bytesPerSecond: number, burstBytes: number): ByteBudget =>
    new ByteBudget(parts, { bytesPerSecond, burstBytes });
  return { scheduler, createBudget };
}

describe("a byte budget", () => {
  test("does not delay callers that stay within the rate", async () => {
    const { scheduler, createBudget } = createFixture();
    const budget = createBudget(1000, 500);
    for (let i = 0; i < 20; i++) {
      expect(budget.take(100)).toBeUndefined();
      await scheduler.run(scheduler.nowUs + 100_000);
    }
    expect(budget.debtMs).toBe(0);
  });

  test("admits callers in order, and no faster than its rate and burst allow", async () => {
    const random = new Random(7);
    const { scheduler, createBudget } = createFixture();
    const budget = createBudget(10_000, 2000);
    const admitted: { readonly at: number; readonly bytes: number; readonly number: number }[] = [];
    for (let number = 0; number < 300; number++) {
      const bytes = 1 + random.nextBelow(1000);
      const recordAdmission = (): void => {
        admitted.push({ at: scheduler.nowUs / 1000, bytes, number });
      };
      const waiting = budget.take(bytes);
      if (waiting === undefined) recordAdmission();
      else void waiting.then(recordAdmission);
      if (random.nextBelow(3) === 0)
        await scheduler.run(scheduler.nowUs + random.nextBelow(90_000));
    }
    await scheduler.run(60e6);
    expect(admitted.map(({ number }) => number)).toEqual(Array.from({ length: 300 }, (_, i) => i));
    for (let i = 0; i < admitted.length; i++) {
      let bytes = 0;
      for (let k = i; k < admitted.length; k++) {
        bytes += admitted[k]!.bytes;
        const seconds = (admitted[k]!.at - admitted[i]!.at) / 1000;
        const bytesMax = 2000 + seconds * 10_000 + admitted[k]!.bytes + 20;
        assert(bytes <= bytesMax, `from ${i} to ${k}: ${bytes} bytes`);
      }
    }
    const total = admitted.reduce((sum, { bytes }) => sum + bytes, 0);
    // The full rate is used: callers are not delayed for longer than necessary.
    expect(admitted.at(-1)!.at).toBeLessThan((total / 10_000) * 1000 + 100);
  });

  test("admits a request larger than the burst, and delays later ones instead", async () => {
    const { scheduler, createBudget } = createFixture();
    const budget = createBudget(1000, 100);
    expect(budget.take(5000)).toBeUndefined();
    expect(budget.debtMs).toBe(4900);
    let admittedAtMs = 0;
    void budget.take(1)!.then(() => {
      admittedAtMs = scheduler.nowUs / 1000;
    });
    await scheduler.run(10e6);
    expect(admittedAtMs).toBeGreaterThan(4890);
    expect(admittedAtMs).toBeLessThan(4910);
  });

  test("does not let a new caller overtake a waiter whose timer is overdue", async () => {
    let nowMs = 0;
    const timers: (() => void)[] = [];
    const budget = new ByteBudget(
      {
        clock: { nowMs: () => nowMs, wallMs: () => 0 },
        timers: {
          after: (_, callback) => {
            timers.push(callback);
            return () => {};
          },
        },
      },
      { bytesPerSecond: 1000, burstBytes: 100 },
    );
    expect(budget.take(5000)).toBeUndefined();
    const admitted: number[] = [];
    void budget.take(1)!.then(() => admitted.push(1));
    nowMs = 60_000;
    void budget.take(1)!.then(() => admitted.push(2));
    for (const callback of timers) callback();
    await Promise.resolve();
    expect(admitted).toEqual([1, 2]);
  });

  test("counts bytes charged without waiting, and releases all waiters on stop", async () => {
    const { scheduler, createBudget } = createFixture();
    const budget = createBudget(10, 10);
    budget.charge(1000);
    let admitted = 0;
    for (let i = 0; i < 3; i++) void budget.take(1)!.then(() => admitted++);
    await scheduler.run(1e6);
    expect(admitted).toBe(0);
    budget.stop();
    await scheduler.run(2e6);
    expect(admitted).toBe(3);
  });
});
