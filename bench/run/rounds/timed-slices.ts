// Sizes the slices of a run that is limited by time. A slice ends after a count of operations,
// because one stall of the disk could fill a slice of a fixed length.

import { sum } from "../../../engines/sum.ts";
import { computeSpread } from "../../../reports/analysis/groups.ts";
import type { Row } from "../../../reports/model/result.ts";

export type SliceLength = Pick<Row, "operations" | "elapsedNs">;

/**
 * Returns the operations of a setting's next slice, so that its slices together last `totalNs`.
 * A slice makes up for earlier ones that were too short. It is not shortened after a stall, since
 * every round has the same weight in a comparison.
 */
export function countSliceOperations(
  totalNs: number,
  rounds: number,
  warmups: readonly SliceLength[],
  measured: readonly SliceLength[],
): number {
  const rates = [...warmups, ...measured].map((each) => each.operations / (each.elapsedNs || 1));
  const remainingNs = totalNs - sum(measured, ({ elapsedNs }) => elapsedNs);
  const sliceNs = Math.max(totalNs / rounds, remainingNs / (rounds - measured.length));
  return Math.round(sliceNs * (computeSpread(rates)?.median ?? 0));
}
