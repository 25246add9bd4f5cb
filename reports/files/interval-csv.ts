// Exports the intervals of each run as CSV. What was not measured is an empty cell.

import { countSucceeded, getRowClock } from "../analysis/metrics/latencies.ts";
import type { Result, Row } from "../model/result.ts";
import { showsThroughput } from "../text/quorum/simulated-values.ts";
import {
  type Line,
  listLatencyColumns,
  listRunLines,
  RUN_COLUMNS,
  SETTING_COLUMNS,
  toCsv,
  toLatencyCells,
} from "./csv.ts";

const INTERVAL_COLUMNS: readonly string[] = [
  ...RUN_COLUMNS,
  "startMs",
  "durationMs",
  "warmup",
  "operations",
  "errors",
  "answeredFraction",
  "opsPerSec",
  "clock",
  ...listLatencyColumns(""),
  ...SETTING_COLUMNS,
  "withoutCostProfile",
  "checkedReads",
  "staleReads",
];

/** Formats intervals.csv: one line per interval of each run. Warm-up intervals are flagged. */
export function formatIntervalsCsv(results: readonly Result[], labels: readonly string[]): string {
  return toCsv(listRunLines(results, labels, buildIntervalLines), INTERVAL_COLUMNS);
}

function buildIntervalLines(row: Row): Line[] {
  return row.intervals.map((interval) => {
    const { startMs, durationMs, warmup, operations, errors, latencyNs } = interval;
    return {
      startMs,
      durationMs,
      warmup,
      operations,
      errors,
      answeredFraction: operations > 0 ? countSucceeded(interval) / operations : undefined,
      opsPerSec: durationMs > 0 ? (countSucceeded(interval) * 1000) / durationMs : undefined,
      clock: latencyNs === undefined ? undefined : getRowClock(row),
      ...toLatencyCells("", latencyNs),
      withoutCostProfile: showsThroughput([row]) ? undefined : true,
      checkedReads: interval.checkedReads,
      staleReads: interval.staleReads,
    };
  });
}
