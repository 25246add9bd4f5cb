// The warning about rows that were measured on a running cluster without some of its nodes.

import type { Row } from "../../model/result.ts";
import { listNotesOfKind } from "../../stored/rows.ts";

/** Returns one warning for each set of nodes that was missing in some row. */
export function warnOfUnreachableNodes(rows: readonly Row[]): string[] {
  const byText = Map.groupBy(listNotesOfKind(rows, "unreachable-nodes"), ({ text }) => text);
  return [...byText].map(([text, { length }]) => {
    return (
      `${length} of ${rows.length} runs began with ${text}, so the values do not reflect the ` +
      "whole cluster. Start these nodes, or make their advertised addresses reachable from the " +
      "clients."
    );
  });
}
