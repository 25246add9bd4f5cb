// Sums the statistics of several engines. Ratios, mean latencies and the details of how each engine
// was opened are omitted, because they cannot be added. User bytes written and read are also
// omitted: the engines count every replica, so only the cluster knows the logical totals. Only the
// first background failure is kept.

import type { EngineStats } from "../../engines/engine.ts";

const SUMS = [
  "cacheHits",
  "cacheMisses",
  "filterChecks",
  "filterNegatives",
  "filterFalsePositives",
  "stalls",
  "stallNs",
  "compactionDebtBytes",
  "liveBytes",
  "deadBytes",
  "files",
  "diskBytes",
  "syncs",
  "writes",
  "mappedWrites",
] as const;
/** Statistics that are broken down by component or purpose; each entry is summed separately. */
const SUMS_BY_PART = ["bytesWritten", "bytesRead", "memoryBytes"] as const;

type Sums = { -readonly [K in keyof EngineStats]: EngineStats[K] };

/** Each statistic is the sum over the engines that report it, and is absent if no engine does. */
export function sumStats(all: readonly EngineStats[]): EngineStats {
  const sums: Sums = {};
  for (const stats of all) {
    for (const name of SUMS) {
      const value = stats[name];
      if (value !== undefined) sums[name] = (sums[name] ?? 0) + value;
    }
    for (const name of SUMS_BY_PART) {
      const parts = stats[name];
      if (parts === undefined) continue;
      const sum: Record<string, number> = { ...sums[name] };
      for (const [part, value] of Object.entries(parts)) sum[part] = (sum[part] ?? 0) + value;
      sums[name] = sum;
    }
    if (stats.measures !== undefined) sums.measures = { ...sums.measures, ...stats.measures };
  }
  // All nodes have the same library and options.
  const { library, effectiveOptions, ignoredOptions } =
    all.find((stats) => stats.library !== undefined) ?? {};
  if (library !== undefined) Object.assign(sums, { library, effectiveOptions });
  if (ignoredOptions !== undefined) Object.assign(sums, { ignoredOptions });
  const { buildOrigin, gomaxprocs } = all[0] ?? {};
  if (buildOrigin !== undefined) sums.buildOrigin = buildOrigin;
  if (gomaxprocs !== undefined) sums.gomaxprocs = gomaxprocs;
  const failed = all.find(({ recovery }) => recovery?.backgroundFailure !== undefined);
  if (failed !== undefined) {
    sums.recovery = { backgroundFailure: failed.recovery!.backgroundFailure! };
  }
  return sums;
}
