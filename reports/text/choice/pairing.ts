// Says where the lead in a recommendation is far from the ratio of the medians in its table. This
// is not a part of the answer, which results store.

import { findChoiceLead } from "../../analysis/choice/lead.ts";
import { findFarMedianRatio } from "../../analysis/statistics/median-ratio.ts";
import type { Choice } from "../../model/choice.ts";
import { describeMedianRatio } from "../comparison-text.ts";
import { capitalize } from "../lead-text.ts";

/** Returns undefined unless a reader who divides the values in the table would doubt the factor. */
export function findChoiceMedianRatio(choice: Choice): number | undefined {
  const { leader, margin } = findChoiceLead(choice) ?? {};
  if (margin === undefined) return undefined;
  const [own, other] = [leader, margin.slower].map((name) => {
    const { p99Ns, opsPerSec } = choice.rows.find(({ engine }) => engine === name)!;
    return p99Ns === undefined ? opsPerSec : 1 / p99Ns;
  });
  return findFarMedianRatio(margin.ratio, own, other);
}

/** Returns one sentence, or none. */
export function describePairing(choice: Choice): string[] {
  const ratio = findChoiceMedianRatio(choice);
  return ratio === undefined ? [] : [`${capitalize(describeMedianRatio(ratio))}.`];
}
