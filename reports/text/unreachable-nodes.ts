// The note of a row that was measured on a running cluster without some of its nodes.

import type { Row } from "../model/result.ts";

/** Stored in results, and so must not be reworded. */
const PREFIX = "unreachable nodes: ";

/** @param nodes the number of nodes in the cluster, including the unreachable ones */
export function formatUnreachableNote(ids: readonly string[], nodes: number): string {
  return `${PREFIX}${ids.join(", ")} (${ids.length} of ${nodes})`;
}

/** Returns one warning for each set of nodes that was missing in some row. */
export function warnOfUnreachableNodes(rows: readonly Row[]): string[] {
  const notes = rows.flatMap((row) => row.notes.filter((note) => note.startsWith(PREFIX)));
  return [...new Set(notes)].map((note) => {
    const count = notes.filter((each) => each === note).length;
    return (
      `Nodes were down or unreachable at the start of ${count} of ${rows.length} runs: ` +
      `${note.slice(PREFIX.length)}. The values do not reflect the whole cluster. Start these ` +
      "nodes, or make their advertised addresses reachable from the clients."
    );
  });
}
