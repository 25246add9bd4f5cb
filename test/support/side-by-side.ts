// The dependencies that `SideBySide` normally gets from the benchmark lifecycle, for tests that use
// it on its own.

import { systemTimer } from "../../bench/measure/timer.ts";
import type { SideBySideOptions } from "../../bench/methods/choose/trials.ts";
import type { BenchContext } from "../../bench/run/context.ts";
import { Scheduler } from "../../bench/run/scheduler.ts";
import { systemClock } from "../../engines/storage/machine.ts";

type Overrides = Partial<Pick<BenchContext, "clock" | "signal" | "emit" | "executeTrial">>;

/**
 * The host reports a capacity of zero, which must not stop a round's engines from running together.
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
  const probe = () => Promise.reject(new Error("side-by-side engines must not be probed"));
  const scheduler = new Scheduler({
    ...session,
    probe,
    virtualConcurrency: 1,
    findCapacityBytes: () => 0,
  });
  return { session, scheduler };
}
