// A run without faults in which a cluster or a database breaks its own promise fails its check.
// The anomalies that a store does not rule out, and all those under faults, are only metrics.

import { formatCount, formatCountWithNoun } from "../../../reports/format.ts";
import type { Staleness } from "../../../reports/model/result.ts";
import type { RowCheck } from "../../../reports/model/row/checks.ts";
import type { PlannedRun } from "../../plan/planned-run.ts";
import type { RunTarget } from "../../targets/run-target.ts";
import { isAttached } from "../../targets.ts";

/** Returns a failed check, or undefined. */
export function findBrokenPromise(
  { faults, target }: Pick<PlannedRun, "faults" | "target">,
  { module: { promises }, checked }: Pick<RunTarget, "module" | "checked">,
  staleness: Staleness | undefined,
): RowCheck | undefined {
  if (faults.length > 0 || !staleness || !promises || !checked) return undefined;
  const { hasFreshReads, keepsWrites, isOrderedByClocks } = promises;
  // Neither the clocks of a running cluster are known, nor whether one of its nodes has failed.
  if (isAttached(target) && (isOrderedByClocks || !hasFreshReads)) return undefined;
  const { reads, gone = 0, goneEarlier = 0, linearizable } = staleness;
  const { staleReads, lostWrites } = isOrderedByClocks
    ? checked.oracle.beyondClocks
    : { staleReads: staleness.staleReads, lostWrites: gone + goneEarlier };
  const fail = (reason: string): RowCheck => ({ verdict: "failed", reason });
  if (keepsWrites && lostWrites > 0) {
    return fail(
      `the store lost ${formatCountWithNoun(lostWrites, "acknowledged write")} without a fault`,
    );
  }
  if (hasFreshReads && staleReads > 0) {
    const share = `${formatCount(staleReads)} of ${formatCount(reads)} reads`;
    return fail(`${share} were stale, although these levels promise fresh reads`);
  }
  const isReordered = staleness.promise === "linearizable" && linearizable?.verdict === false;
  return isReordered
    ? fail("the operations were not linearizable, although the store promises it")
    : undefined;
}
