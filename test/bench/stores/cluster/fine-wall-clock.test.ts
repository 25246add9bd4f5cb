import { expect, test } from "vitest";
import { createFineWallClock } from "../../../../bench/stores/cluster/fine-wall-clock.ts";

const START_MS = 1_800_000_000_000;

test("the fine clock resolves fractions of a millisecond, and follows the wall clock", () => {
  let nowMs = 7.25;
  let setBackMs = 0;
  const realMs = (): number => START_MS + nowMs - setBackMs;
  const clock = createFineWallClock(() => Math.floor(realMs()), { now: () => nowMs * 1e6 });
  const sampleErrorMs = (): number => {
    const fineMs = clock();
    expect(Math.floor(fineMs)).toBe(Math.floor(realMs()));
    return fineMs - realMs();
  };
  // Each sample falls 0.07 ms later within its millisecond, so one soon lands at a millisecond
  // boundary.
  for (let i = 0; i < 30; i++, nowMs += 1.07) sampleErrorMs();
  for (let i = 0; i < 30; i++, nowMs += 1.07) expect(Math.abs(sampleErrorMs())).toBeLessThan(0.07);
  setBackMs = 5000;
  for (let i = 0; i < 30; i++, nowMs += 1.07) sampleErrorMs();
  expect(Math.abs(sampleErrorMs())).toBeLessThan(0.07);
});
