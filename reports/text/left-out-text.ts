// Says why a replay that left out too much of its trace has no verdict.

import { findExcessiveOmission } from "../analysis/left-out.ts";
import { formatPercent } from "../format.ts";
import type { Row } from "../model/result.ts";

/** Returns the sentence that replaces a recommendation, without its full stop. */
export function describeLeftOut(share: number): string {
  const leftOut = `${formatPercent(share)} of the trace's data commands are left out`;
  return `Inconclusive: ${leftOut}, so nothing is recommended`;
}

/** Returns the sentence that replaces the verdict on these runs, or undefined if none does. */
export function explainWithheldVerdict(
  groups: readonly { readonly rows: readonly Row[] }[],
): string | undefined {
  const share = findExcessiveOmission(groups);
  return share === undefined ? undefined : `${describeLeftOut(share)}.`;
}
