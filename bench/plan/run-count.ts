// Limits the size of a plan. All runs and their rows are held in memory, and a result with more
// rows would be too large to be read again.

import { UsageError } from "../system/usage.ts";

const RUNS_MAX = 100_000;

/** A plan has too many runs or combinations. The message includes the advice. */
export class PlanSizeError extends UsageError {}

/** Throws PlanSizeError. The count may be that of a part of the plan. */
export function checkRunCount(count: number): void {
  if (count <= RUNS_MAX) return;
  throw new PlanSizeError(
    `the combinations and repeats make more than the limit of ${RUNS_MAX} runs; ` +
      "use fewer repeats, or remove some values from the lists",
  );
}

export function countRuns(
  configurations: readonly { readonly runs: readonly unknown[]; readonly repeat: number }[],
): number {
  return configurations.reduce((sum, { runs, repeat }) => sum + runs.length * repeat, 0);
}
