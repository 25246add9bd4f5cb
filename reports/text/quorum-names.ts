// Names the quorum settings of a report.

import type { QuorumLine } from "../analysis/quorums.ts";

/** Returns the name of a setting as the answer of `quorum` writes it: `R=1 W=2` for `r1 w2`. */
export function formatLineName(line: QuorumLine, all: readonly QuorumLine[]): string {
  const { subject } = line;
  const { r, w } = subject.rows.values().next().value?.cluster ?? {};
  const counts = new Map([
    [`r${r}`, `R=${r}`],
    [`w${w}`, `W=${w}`],
  ]);
  const tokens = subject.name.split(" ").map((token) => counts.get(token) ?? token);
  const name = tokens.join(" ").replace(/\breads (\S+) writes (\S+)/, "$1 reads + $2 writes");
  return name + formatConditionsSuffix(line, all);
}

/** The same setting may have been measured under several conditions. */
export function formatConditionsSuffix(
  { subject, set }: QuorumLine,
  all: readonly QuorumLine[],
): string {
  const same = all.filter((line) => line.set !== undefined && line.subject.name === subject.name);
  return set !== undefined && same.length > 1 ? `, ${set.title}` : "";
}
