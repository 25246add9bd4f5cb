// The runs that a gate excludes as unusable, and why.

import type { Metric } from "../../../reports/analysis/metrics/metric.ts";
import { OPS_PER_SEC, SETTLED_OPS_PER_SEC } from "../../../reports/analysis/metrics/metrics.ts";
import { findRowProblems, type RowProblem } from "../../../reports/analysis/validity.ts";
import type { Result, Row } from "../../../reports/model/result.ts";
import { formatUnreclaimed } from "../../../reports/text/unreclaimed-text.ts";
import { labelProblems } from "../../../reports/text/wrong-work.ts";

export interface ExcludedRun {
  /** A run is lost if it is unusable for any other reason than a failed check of its work. */
  readonly kind: "lost" | "wrong work";
  /** Names the run and the reason: `lsm workloada, run 3: 5 operations failed`. */
  readonly text: string;
}

export function createLostRun(text: string): ExcludedRun {
  return { kind: "lost", text };
}

/**
 * The row problems that do not exclude a run. The gate compares a store with itself under the same
 * time limit, faults and model, so these affect both sides equally, or are the regression itself.
 */
const TOLERATED: readonly RowProblem["kind"][] = [
  ...(["time limit", "errors under faults"] as const),
  ...(["no cost profile", "overloaded", "too few clients"] as const),
];

export function findExclusion(row: Row, metric: Metric): RowProblem | undefined {
  const problem = findRowProblems(row, metric).find(({ kind }) => !TOLERATED.includes(kind));
  if (problem || !row.unreclaimed || metric.name !== SETTLED_OPS_PER_SEC.name) return problem;
  // A ranking can say this beside the rate, but the verdict of a gate is all that CI sees.
  return { kind: "compactions behind", reason: formatUnreclaimed(row.unreclaimed) };
}

export function listExcludedRuns({ rows, partial }: Result): ExcludedRun[] {
  const excluded = rows.flatMap((row): ExcludedRun[] => {
    const problem = findExclusion(row, OPS_PER_SEC);
    if (problem === undefined) return [];
    // The reason for a failed run already includes the run number.
    const run = problem.kind === "failed" ? "" : `run ${row.run}: `;
    const text = `${row.engine} ${row.benchmark}, ${run}${labelProblems([problem])}`;
    return [{ kind: problem.wrongWork ? "wrong work" : "lost", text }];
  });
  // The runs that never began are missing too.
  if (partial && excluded.length === 0) return [createLostRun("the runs after an interrupt")];
  return excluded;
}
