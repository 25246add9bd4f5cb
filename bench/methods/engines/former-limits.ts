// In earlier releases, `engines --time` always had a number of operations too, by default that of
// the records. A benchmark that resumes or repeats one of theirs must do the same work.

import { isSteadyWorkload } from "../../../workloads/catalogue.ts";
import type { Session } from "../../run/benchmark.ts";
import { readJournalPlan } from "../../run/journal/resume.ts";
import type { Spec } from "../../spec/fields.ts";
import type { CommandSettings } from "../../spec/table.ts";

/** Returns whether time alone limits some of the benchmarks. */
export function isLimitedByTime(
  { workload: [workload] }: CommandSettings,
  benchmarks: readonly string[],
  { out, earlier, warn }: Pick<Session, "out" | "earlier" | "warn">,
): boolean {
  if (workload!.time === undefined || workload!.operations !== undefined) return false;
  if (!benchmarks.some(isSteadyWorkload)) return false;
  if (earlier !== undefined) return "timedBenchmarks" in earlier.config;
  const begun = readJournalPlan(out)?.spec;
  if (begun === undefined || "isTimed" in begun) return true;
  warn(`the runs in ${out} were begun with a limit on operations, which therefore still applies`);
  return false;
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
