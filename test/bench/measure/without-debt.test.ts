import { expect, test } from "vitest";
import { systemTimer } from "../../../bench/measure/time/timer.ts";
import { throttleToCompactions } from "../../../bench/measure/without-debt.ts";
import type { Engine } from "../../../engines/engine.ts";

/** Creates an engine that reports compaction debt for the given number of `stats()` calls. */
function createEngineWithDebt(polls: number, compactsOnWrites = false) {
  const written: string[] = [];
  let remainingPolls = polls;
  const engine = {
    supports: { compactsOnWrites },
    stats: () => ({ compactionDebtBytes: Math.max(0, remainingPolls--) }),
    put: (key: Uint8Array) => void written.push(String.fromCharCode(...key)),
    get: () => written.length,
  } as unknown as Engine;
  return { engine, written };
}

const clock = { now: () => 0 };

test("a write waits until there is no compaction debt, and copies its key first", async () => {
  const { engine, written } = createEngineWithDebt(3);
  const throttled = throttleToCompactions(engine, systemTimer, clock);
  const key = Uint8Array.of(97);
  const done = throttled.put(key, key);
  key[0] = 98;
  expect([written.length, throttled.get(key)]).toEqual([0, 0]);
  await done;
  expect(written).toEqual(["a"]);
  expect(throttled.put(key, key)).toBeUndefined();
  expect(written).toEqual(["a", "b"]);
});

test("slow statistics are read so rarely that they do not slow the writes", () => {
  let nowNs = 0;
  const stats = () => {
    nowNs += 100;
    return { compactionDebtBytes: 0 };
  };
  const put = () => {
    nowNs += 5;
  };
  const engine = { supports: {}, stats, put } as unknown as Engine;
  const throttled = throttleToCompactions(engine, systemTimer, { now: () => nowNs });
  for (let i = 0; i < 10_000; i++) throttled.put(Uint8Array.of(1), Uint8Array.of(1));
  expect(nowNs / 50_000).toBeGreaterThan(1.01);
  expect(nowNs / 50_000).toBeLessThan(1.03);
});

test("an engine that compacts during writes is not throttled", () => {
  const { engine } = createEngineWithDebt(3, true);
  expect(throttleToCompactions(engine, systemTimer, clock)).toBe(engine);
});
