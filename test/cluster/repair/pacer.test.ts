// Background work takes its share of a thread, whose steps take time on a virtual clock.

import { expect, test } from "vitest";
import { Pacer } from "../../../cluster/repair/pacer.ts";

/** An event loop in which only `nowMs` makes time pass. */
class Loop {
  nowMs = 0;
  readonly pacer: Pacer;
  readonly #callbacks: { readonly atMs: number; readonly run: () => void }[] = [];

  constructor() {
    const after = (delayMs: number, run: () => void) => {
      this.#callbacks.push({ atMs: this.nowMs + delayMs, run });
      return () => {};
    };
    const clock = { nowMs: () => this.nowMs, wallMs: () => 0 };
    this.pacer = new Pacer({ clock, timers: { after }, nextTurn: (run) => after(0, run) });
  }

  /** Runs callbacks for a time, with one request of the given queuing delay before each. */
  async run(durationMs: number, delayMs?: number): Promise<void> {
    for (const endMs = this.nowMs + durationMs; this.nowMs < endMs;) {
      if (delayMs !== undefined) this.pacer.recordRequest(delayMs);
      const next = this.#callbacks.sort((a, b) => a.atMs - b.atMs).shift();
      this.nowMs = Math.max(this.nowMs, next?.atMs ?? endMs);
      next?.run();
      await Promise.resolve();
    }
  }

  /** Starts endless work in steps of 1 ms, and returns a function that measures its share. */
  startWork(): (delayMs?: number) => Promise<number> {
    let steps = 0;
    const step = (): void => {
      this.nowMs++;
      steps++;
      void this.pacer.waitForTurn().then(step);
    };
    void this.pacer.waitForTurn().then(step);
    return async (delayMs) => {
      await this.run(3000, delayMs);
      const before = steps;
      await this.run(1000, delayMs);
      return (steps - before) / 1000;
    };
  }
}

test("the share falls to a floor while requests wait, and recovers afterwards", async () => {
  const measureShare = new Loop().startWork();
  expect(await measureShare()).toBeCloseTo(1, 1);
  expect(await measureShare(50)).toBeCloseTo(0.05, 2);
  expect(await measureShare(1)).toBeCloseTo(0.4, 1);
});

test("work does not yield to a delay that it has not caused", async () => {
  const loop = new Loop();
  await loop.run(2000, 10);
  const measureShare = loop.startWork();
  expect(await measureShare(12)).toBeCloseTo(0.4, 1);
  expect(await measureShare(30)).toBeCloseTo(0.05, 2);
});

test("steps run in order, one in each callback, and none after the stop", async () => {
  const loop = new Loop();
  const done: number[] = [];
  for (const i of [1, 2, 3]) {
    void loop.pacer.waitForTurn().then(() => {
      done.push(i);
      loop.nowMs++;
    });
  }
  await loop.run(1);
  expect(done).toEqual([1]);
  await loop.run(1);
  expect(done).toEqual([1, 2]);
  expect(loop.pacer.backlogMs).toBeGreaterThan(0);
  loop.pacer.stop();
  await loop.run(100);
  expect(done).toEqual([1, 2]);
});
