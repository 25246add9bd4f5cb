import { afterEach, beforeEach, expect, test, vi } from "vitest";
import { PausableTime } from "../../../../bench/measure/pausable-time.ts";
import { systemTimer } from "../../../../bench/measure/timer.ts";
import { ShortSlices } from "../../../../bench/run/worker/short-slices.ts";

beforeEach(() => void vi.useFakeTimers({ toFake: ["setTimeout", "clearTimeout", "setImmediate"] }));
afterEach(() => void [vi.useRealTimers(), vi.restoreAllMocks()]);

interface Situation {
  readonly isAlone?: boolean;
  readonly isShort?: boolean;
  /** These three happen after the first slice. */
  readonly blocksRead?: number;
  readonly timerMs?: number;
  readonly stallMs?: number;
  readonly lateMs?: number;
  readonly operations?: readonly number[];
}

/** Runs four slices, and returns after how many of them the process is suspended. */
async function countPauses(situation: Situation): Promise<number> {
  const { isAlone = false, isShort = true, blocksRead = 0, timerMs = 0, stallMs = 0 } = situation;
  const usage = { ...process.resourceUsage() };
  let [nowNs, cpuUs, operations, pauses, isPaused] = [0, 0, 0, 0, false];
  vi.spyOn(process, "resourceUsage").mockImplementation(() => ({ ...usage }));
  vi.spyOn(process, "threadCpuUsage").mockImplementation(() => ({ user: cpuUs, system: 0 }));
  const slices = new ShortSlices({
    time: new PausableTime({ now: () => nowNs }, systemTimer),
    isAlone: () => isAlone,
    pause: async (onPaused) => {
      onPaused();
      isPaused = true;
    },
  });
  slices.reset();
  await Promise.all([slices.prepare(isShort, true), vi.advanceTimersByTimeAsync(1)]);
  slices.begin(() => operations);
  for (let i = 0; i < 4; i++) {
    isPaused = false;
    nowNs += 1e6 * (25 + (i === 1 ? stallMs : 0));
    operations += situation.operations?.[i] ?? 100;
    await vi.advanceTimersByTimeAsync(25);
    if (!isPaused) continue;
    pauses++;
    [usage.fsRead, cpuUs] = [usage.fsRead + blocksRead, cpuUs + 1000 * timerMs];
    slices.resume(1e6 * (situation.lateMs ?? 0));
  }
  slices.end(nowNs);
  return pauses;
}

test.each<[Situation, number]>([
  [{}, 4],
  [{ isAlone: true }, 0],
  [{ isShort: false }, 0],
  [{ blocksRead: 10_000 }, 1],
  [{ timerMs: 1 }, 4],
  [{ timerMs: 10 }, 2],
  [{ timerMs: 20 }, 1],
  [{ lateMs: 8 }, 4],
  [{ lateMs: 30 }, 3],
  [{ stallMs: 200 }, 1],
  [{ stallMs: 60, operations: [100, 50, 50, 100] }, 4],
  [{ stallMs: 60, operations: [100, 1, 1, 100] }, 3],
])("stores take turns only if nothing happens in between: %j", async (situation, pauses) => {
  expect(await countPauses(situation)).toBe(pauses);
});
