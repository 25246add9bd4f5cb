// Decides how much of the work after a short run a long run would pay for.

import type { Settling } from "../result.ts";
import { scaleCosts } from "./costs.ts";

/** A debt that was 0 only in this first part of a run may have grown ever since. */
const START_FRACTION = 1 / 3;

/**
 * The device writes while the engine works, and so does a compaction that keeps up. They limit a
 * long run only if they take longer than the foreground. Other compactions are charged in full, for
 * as much as their debt has grown, and so is the work that an engine has left for `flush`.
 *
 * @param share the measured part's fraction of the writes that `settling` has completed
 * @param debts the compaction debt from the start to the end of the measured part, if it is known
 */
export function chargePostponedWork(
  { syncNs, flushNs = 0, compactionNs, leftBytes, costs }: Settling,
  share: number,
  elapsedNs: number,
  debts: readonly number[],
): Settling {
  const hasKeptUp = debts.slice(Math.ceil(START_FRACTION * debts.length)).includes(0);
  const growth = debts.length < 2 ? share : Math.max(0, 1 - debts[0]! / debts.at(-1)!);
  const findExcessNs = (ns: number) => Math.max(0, share * ns - elapsedNs);
  return {
    syncNs: share * flushNs + findExcessNs(syncNs - flushNs),
    compactionNs: hasKeptUp ? findExcessNs(compactionNs) : growth * compactionNs,
    leftBytes,
    costs: scaleCosts(costs, share),
  };
}
