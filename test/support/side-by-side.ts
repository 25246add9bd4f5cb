// What `SideBySide` takes from the lifecycle, for tests that use it without one.

import { systemTimer } from "../../bench/measure/timer.ts";
import type { SideBySideOptions } from "../../bench/methods/choose/trials.ts";
import type { BenchContext } from "../../bench/run/context.ts";
import { Scheduler } from "../../bench/run/scheduler.ts";
import { systemClock } from "../../engines/storage/machine.ts";

type Replaced = Partial<Pick<BenchContext, "clock" | "signal" | "emit" | "executeTrial">>;

/** The machine has no capacity, which must not keep the engines of a round apart. */
export function createHost(
  replaced: Replaced = {},
): Pick<SideBySideOptions, "session" | "scheduler"> {
  const session = {
    clock: systemClock,
    timer: systemTimer,
    signal: new AbortController().signal,
    emit: () => {},
    warn: () => {},
    ...replaced,
  };
  const probe = () => Promise.reject(new Error("engines side by side are not probed"));
  const scheduler = new Scheduler({
    ...session,
    probe,
    virtualConcurrency: 1,
    findCapacityBytes: () => 0,
  });
  return { session, scheduler };
}
