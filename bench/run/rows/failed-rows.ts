// Decides whether the rows of a result mean that its benchmark has failed.

import type { Result } from "../../../reports/model/result.ts";

/** Returns one line with the reason, or undefined if all runs have succeeded. */
export function describeFailedRows({ rows }: Result, allowsErrors = false): string | undefined {
  const failed = rows.filter((row) => row.failure !== undefined);
  if (failed.length > 0) {
    const { engine, benchmark, failure } = failed[0]!;
    const count = `${failed.length} of ${rows.length}`;
    return `${count} runs failed; first failure: ${engine} ${benchmark}: ${failure}`;
  }
  const partialRow = rows.find((row) => row.partial);
  if (partialRow !== undefined) {
    return (
      `the result is partial: ${partialRow.engine} ${partialRow.benchmark}: ` +
      `${partialRow.notes.join("; ")}`
    );
  }
  // Errors during injected faults are expected, and do not fail the run.
  const withErrors = rows.filter((row) => row.errors > 0 && row.faults === undefined);
  if (withErrors.length === 0 || allowsErrors) return undefined;
  const errors = withErrors.reduce((sum, row) => sum + row.errors, 0);
  const { engine, benchmark, errorSamples } = withErrors[0]!;
  const sample = errorSamples?.[0] ?? "the values read did not match the values written";
  return `${errors} operations failed; first failure: ${engine} ${benchmark}: ${sample}`;
}
