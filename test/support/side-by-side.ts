// The dependencies that `SideBySide`, which compares engines in rounds of one trial each, normally
// gets from the benchmark lifecycle, for tests that use it on its own.

import { systemTimer } from "../../bench/measure/timer.ts";
import type { SideBySideOptions } from "../../bench/methods/choose/trials.ts";
import type { BenchContext } from "../../bench/run/context.ts";
import { Scheduler } from "../../bench/run/scheduler.ts";
import { systemClock } from "../../engines/storage/machine.ts";

type Overrides = Partial<Pick<BenchContext, "clock" | "signal" | "emit" | "executeTrial">>;

/**
 * Creates a session and a scheduler. The scheduler has 0 bytes for stores, which must not stop the
 * engines of a round from running together.
 */
export function createHost(
  overrides: Overrides = {},
): Pick<SideBySideOptions, "session" | "scheduler"> {
  const session = {
    clock: systemClock,
    timer: systemTimer,
    signal: new AbortController().signal,
    emit: () => {},
    warn: () => {},
    ...overrides,
  };
  // A probe is a short run that estimates the speed of an engine.
  const probe = () => Promise.reject(new Error("side-by-side engines must not be probed"));
  const scheduler = new Scheduler({
    ...session,
    probe,
    virtualConcurrency: 1,
    findCapacityBytes: () => 0,
  });
  return { session, scheduler };
}
