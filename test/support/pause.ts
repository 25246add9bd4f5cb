// A short delay between two polls of another process, which needs the CPU to get ready.

import { systemTimer } from "../../bench/measure/time/timer.ts";

const PAUSE_NS = 10e6;

export function pause(): Promise<void> {
  return new Promise((resolve) => {
    systemTimer.after(PAUSE_NS, resolve);
  });
}
