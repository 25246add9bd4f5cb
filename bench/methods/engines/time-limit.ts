// Decides whether the time of `engines` is the only limit of a run. A stored result or a saved
// command may also have had a number of operations, by default that of the records.

import { isSteadyWorkload } from "../../../workloads/catalogue.ts";
import type { Session } from "../../run/benchmark.ts";
import type { Spec } from "../../spec/fields.ts";
import type { CommandSettings } from "../../spec/table.ts";

/** Returns whether time alone limits some of the benchmarks. */
export function isLimitedByTime(
  { workload: [workload] }: CommandSettings,
  benchmarks: readonly string[],
  { earlier }: Pick<Session, "earlier">,
): boolean {
  if (workload!.time === undefined || workload!.operations !== undefined) return false;
  if (!benchmarks.some(isSteadyWorkload)) return false;
  return earlier === undefined || "timedBenchmarks" in earlier.config;
}

/**
 * A saved command states which meaning its time has (bench/cli/flags/saved-command.ts). Returns the
 * spec without that keyword, and whether it asks for a count.
 */
export function takeLimitKeyword(given: Spec): {
  readonly spec: Spec;
  readonly isCounted: boolean;
} {
  const { operations, ...spec } = given;
  const isCounted = operations === "records";
  return { spec: isCounted || operations === "unlimited" ? spec : given, isCounted };
}
