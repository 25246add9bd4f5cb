// The values of one step of one store, shared by the terminal, the report and a site. They are
// medians over the runs, except for the errors, which are a total.

import { computeSpread } from "../analysis/groups.ts";
import { getStepMetric, type StepStatistic } from "../analysis/metrics/metrics.ts";
import { countStepErrors } from "../analysis/metrics/steps.ts";
import { findRowProblems } from "../analysis/validity.ts";
import { ABSENT, formatCount, formatNanoseconds, formatRate } from "../format.ts";
import type { Row } from "../model/result.ts";
import { OVERLOADED, showsOverload, showsThroughput } from "./quorum/simulated-values.ts";

export const STEP_COLUMNS = ["count", "steps/s", "p50", "p99", "p99.9", "errors"] as const;

const PERCENTILES = ["p50", "p99", "p999"] as const;

/** Returns a cell for each of `STEP_COLUMNS`. */
export function formatStepCells(rows: readonly Row[], step: string): string[] {
  const counts = rows.map((row) => countStepErrors(row, step));
  const rates = showsThroughput(rows) ? rows.map(getStepMetric(step, "opsPerSec").read) : [];
  return [
    formatCount(computeSpread(counts.map(({ total }) => total))?.median),
    formatRate(computeSpread(rates)?.median),
    ...PERCENTILES.map((statistic) => formatLatency(rows, step, statistic)),
    formatCount(counts.reduce((sum, { count }) => sum + count, 0)),
  ];
}

function formatLatency(rows: readonly Row[], step: string, statistic: StepStatistic): string {
  const metric = getStepMetric(step, statistic);
  const median = computeSpread(rows.map(metric.read))?.median;
  if (median === undefined) return ABSENT;
  if (showsOverload(rows)) return OVERLOADED;
  const problems = rows.flatMap((row) => findRowProblems(row, metric));
  const isRare = problems.some(({ kind }) => kind === "too few samples");
  return isRare ? "too few" : formatNanoseconds(median);
}
