// Creates the dependencies of `SideBySide` for tests that use it on its own, outside a benchmark.
// `SideBySide` compares engines in rounds, with one trial of each engine per round.

import os from "node:os";
import { systemTimer } from "../../bench/measure/time/timer.ts";
import type { SideBySideOptions } from "../../bench/methods/choose/race/trials.ts";
import { SettingsValidator } from "../../bench/plan/settings-validator.ts";
import type { BenchContext } from "../../bench/run/context.ts";
import { Scheduler } from "../../bench/run/scheduler.ts";
import { partSchema } from "../../bench/spec/table.ts";
import { systemClock } from "../../engines/storage/machine.ts";

type Overrides = Partial<Pick<BenchContext, "clock" | "signal" | "emit" | "executeTrial">>;

/**
 * Creates a session and a scheduler. The scheduler is given a capacity of 0 bytes for stores; the
 * engines of a round must run together regardless.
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
    parallelSimulations: 1,
    findCapacityBytes: () => 0,
  });
  return { session, scheduler };
}

/** Returns the settings that come from the flags, given in the syntax of an experiment file. */
export function withFlags(
  load: object,
  workload = {},
): Pick<SideBySideOptions, "part" | "validator"> {
  const part = partSchema.parse({ workload: { name: "any", ...workload }, load });
  return { part, validator: new SettingsValidator(os.tmpdir()) };
}
