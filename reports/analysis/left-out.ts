// Decides whether a replay covers enough of its trace to name a winner.

import type { Row } from "../model/result.ts";

/** Beyond this share of data commands left out, a replay no longer stands for its trace. */
export const LEFT_OUT_SHARE_MAX = 0.1;

/** Returns the share that these runs left out, or undefined if it allows a verdict. */
export function findExcessiveOmission(
  groups: readonly { readonly rows: readonly Row[] }[],
): number | undefined {
  const rows = groups.flatMap((group) => group.rows);
  const share = rows.reduce((largest, row) => Math.max(largest, row.leftOutShare ?? 0), 0);
  return share > LEFT_OUT_SHARE_MAX ? share : undefined;
}
