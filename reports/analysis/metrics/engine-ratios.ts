// Computes ratios from the counters that an engine reports about itself.

import type { Row } from "../../model/result.ts";

/** Undefined when there were no lookups. */
export function computeCacheHitRate(stats: Row["stats"]): number | undefined {
  const hits = toFiniteNumber(stats.cacheHits);
  const misses = toFiniteNumber(stats.cacheMisses);
  if (hits === undefined || misses === undefined || hits + misses === 0) return undefined;
  return hits / (hits + misses);
}

/** Returns the fraction of filter checks that were false positives. */
export function computeFalsePositiveRate(stats: Row["stats"]): number | undefined {
  const checks = toFiniteNumber(stats.filterChecks);
  const falsePositives = toFiniteNumber(stats.filterFalsePositives);
  return checks === undefined || falsePositives === undefined || checks === 0
    ? undefined
    : falsePositives / checks;
}

export function toFiniteNumber(value: unknown): number | undefined {
  return typeof value === "number" && Number.isFinite(value) ? value : undefined;
}
