import * as fc from "fast-check";
import { describe, expect, test } from "vitest";
import { waitForEventLoopTick } from "../../../../cluster/simulation/world/guard.ts";
import { Scheduler } from "../../../../cluster/simulation/world/scheduler.ts";
import { Random } from "../../../../workloads/random.ts";

function createScheduler(seed: number): Scheduler {
  return new Scheduler(new Random(seed));
}

describe("the virtual-time scheduler", () => {
  test("runs events in time order, whatever order they were scheduled in", async () => {
    await fc.assert(
      fc.property(fc.array(fc.nat(1000), { maxLength: 3000 }), fc.nat(), async (delays, seed) => {
        const scheduler = createScheduler(seed);
        const seen: number[] = [];
        for (const delay of delays) {
          // A "plain" event leaves no pending promises, so the scheduler need not wait for any.
          scheduler.schedule(delay, () => seen.push(scheduler.nowUs), "plain");
        }
        await scheduler.run(2000);
        expect(seen).toEqual([...delays].sort((a, b) => a - b));
        expect(scheduler.nowUs).toBe(2000);
        expect(scheduler.pending).toBe(0);
      }),
      { numRuns: 30 },
    );
  });

  test("runs simultaneous events in an order that the seed determines", async () => {
    const recordOrder = async (seed: number): Promise<string> => {
      const scheduler = createScheduler(seed);
      let order = "";
      for (const name of "abcdefgh") {
        scheduler.schedule(5, () => {
          order += name;
        });
      }
      await scheduler.run(5);
      return order;
    };
    expect(await recordOrder(1)).toBe(await recordOrder(1));
    const orders = new Set<string>();
    for (let seed = 0; seed < 10; seed++) orders.add(await recordOrder(seed));
    expect(orders.size).toBeGreaterThan(8);
  });

  test("settles a promise chain of any length before the next event", async () => {
    const scheduler = createScheduler(1);
    const seen: string[] = [];
    const work = async (): Promise<void> => {
      for (let i = 0; i < 1000; i++) await undefined;
      seen.push(`settled at ${scheduler.nowUs}`);
    };
    scheduler.schedule(1, () => void work());
    scheduler.schedule(2, () => seen.push("next"), "plain");
    await scheduler.run(10);
    expect(seen).toEqual(["settled at 1", "next"]);
  });

  test("settles promises between any two of many events", async () => {
    const scheduler = createScheduler(1);
    const settledAtUs: number[] = [];
    const delays = Array.from({ length: 1000 }, (_, i) => i);
    const work = async (): Promise<void> => {
      for (let i = 0; i < 5; i++) await undefined;
      settledAtUs.push(scheduler.nowUs);
    };
    for (const delay of delays) scheduler.schedule(delay, () => void work());
    await scheduler.run(2000);
    expect(settledAtUs).toEqual(delays);
  });

  test("rejects if an event throws, and keeps the later events", async () => {
    const scheduler = createScheduler(1);
    for (let i = 0; i < 10; i++) scheduler.schedule(i, () => {});
    scheduler.schedule(10, () => {
      throw new Error("planted");
    });
    scheduler.schedule(11, () => {});
    await expect(scheduler.run(20)).rejects.toThrow("planted");
    await waitForEventLoopTick();
    expect(scheduler.pending).toBe(1);
  });

  test("skips a cancelled event, and its stale handle cannot cancel a later one", async () => {
    const scheduler = createScheduler(1);
    const seen: string[] = [];
    const first = scheduler.schedule(1, () => seen.push("first"));
    scheduler.cancel(first);
    await scheduler.run(2);
    const second = scheduler.schedule(1, () => seen.push("second"));
    expect(second).not.toBe(first);
    scheduler.cancel(first);
    await scheduler.run(4);
    expect(seen).toEqual(["second"]);
  });

  test("honours the stop condition, and keeps the other events for the next run", async () => {
    const scheduler = createScheduler(1);
    const seen: number[] = [];
    for (const delay of [1, 2, 3]) scheduler.schedule(delay, () => seen.push(delay));
    await scheduler.run(10, () => seen.length === 2);
    expect(seen).toEqual([1, 2]);
    await scheduler.run(10);
    expect(seen).toEqual([1, 2, 3]);
  });

  test("rejects an event that is scheduled in the past", () => {
    // Invariant I1 of scheduler.ts: time never runs backwards.
    expect(() => createScheduler(1).schedule(-1, () => {})).toThrow("I1");
  });
});
