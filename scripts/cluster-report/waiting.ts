// Reads the time, and waits for conditions, in seconds.

import { systemTimer } from "../../bench/measure/time/timer.ts";
import { systemClock } from "../../engines/storage/machine.ts";

export function nowSeconds(): number {
  return systemClock.now() / 1e9;
}

export function sleepSeconds(seconds: number): Promise<void> {
  return new Promise((resolve) => void systemTimer.after(seconds * 1e9, resolve));
}

/** Resolves to true as soon as the condition holds, or to false at the time limit. */
export async function pollUntil(
  condition: () => boolean | Promise<boolean>,
  limitSeconds = Number.POSITIVE_INFINITY,
  intervalSeconds = 0.05,
): Promise<boolean> {
  const endSeconds = nowSeconds() + limitSeconds;
  while (!(await condition())) {
    if (nowSeconds() >= endSeconds) return false;
    await sleepSeconds(intervalSeconds);
  }
  return true;
}
