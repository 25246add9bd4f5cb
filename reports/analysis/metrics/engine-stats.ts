// Reads metrics from the statistics that an engine reports itself.

import type { Row } from "../../model/result.ts";

export function readStat({ stats }: Row, name: string): number | undefined {
  const value = stats[name];
  return typeof value === "number" ? value : undefined;
}

export function readTableAmplification({ stats }: Row): number | undefined {
  const { table = 0, compaction = 0 } = (stats.bytesWritten ?? {}) as Record<string, number>;
  return table > 0 ? (table + compaction) / table : undefined;
}

export function readFalseReads({ stats }: Row): number | undefined {
  const { filterNegatives, filterFalsePositives: falsePositives } = stats;
  if (typeof filterNegatives !== "number" || typeof falsePositives !== "number") return undefined;
  return falsePositives + filterNegatives > 0
    ? falsePositives / (falsePositives + filterNegatives)
    : undefined;
}
