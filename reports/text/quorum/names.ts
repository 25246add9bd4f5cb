// Names the quorum settings of a report.

import type { Subject } from "../../analysis/groups.ts";
import type { QuorumLine } from "../../analysis/quorum/quorums.ts";

/** The same setting may have been measured under several conditions. */
export function formatConditionsSuffix(
  { subject, set }: QuorumLine,
  all: readonly QuorumLine[],
): string {
  const same = all.filter((line) => line.set !== undefined && line.subject.name === subject.name);
  return set !== undefined && same.length > 1 ? `, ${set.title}` : "";
}

export function formatLineName(line: QuorumLine, all: readonly QuorumLine[]): string {
  return formatSettingName(line.subject) + formatConditionsSuffix(line, all);
}

/** Returns the name of a setting as the answer of `quorum` writes it: `R=1 W=2` for `r1 w2`. */
export function formatSettingName({ name, parts = [], rows }: Subject): string {
  const { cluster } = rows.values().next().value!;
  const { r, w, reads = cluster?.readLevel, writes = cluster?.writeLevel } = cluster ?? {};
  const isPair = parts.includes(`reads ${reads}`) && parts.includes(`writes ${writes}`);
  const spellings = new Map([
    [`r${r}`, `R=${r}`],
    [`w${w}`, `W=${w}`],
    [`reads ${reads}`, `${reads} reads${isPair ? " +" : ""}`],
    [`writes ${writes}`, `${writes} writes`],
  ]);
  const spelled = parts.map((part) => spellings.get(part) ?? part).join(" ");
  return name.replace(parts.join(" "), () => spelled);
}
