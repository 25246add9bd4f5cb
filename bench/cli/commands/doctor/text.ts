// Formats the output of `doctor`: one line per check, with the suggested fix below it.

import {
  type DoctorCheck,
  evaluateFitness,
  type Fitness,
  isDisqualifying,
} from "../../../doctor/check.ts";

/**
 * @param checks sorted with the worst result first. `found` is the observation of a check, and
 *        `cure` its suggested fix.
 */
export function formatDoctorReport(checks: readonly DoctorCheck[]): string {
  const width = Math.max(...checks.map(({ name }) => name.length));
  const lines = checks.flatMap((check) => {
    const { name, state, found, cure } = check;
    const label = isDisqualifying(check) ? "POOR" : STATE_LABELS[state];
    const line = `${label}  ${name.padEnd(width)}  ${found}`;
    return cure === "" ? [line] : [line, `${" ".repeat(width + 8)}-> ${cure}`];
  });
  return [...lines, "", VERDICTS[evaluateFitness(checks)], ""].join("\n");
}

const STATE_LABELS = { good: "good", poor: "poor", unknown: " ?  " } as const;

const VERDICTS: Readonly<Record<Fitness, string>> = {
  fit: "This machine is suitable for benchmarking.",
  unfit: "This machine is not suitable for benchmarking: fix the checks marked POOR.",
  "cannot tell": "No problem was found, but some checks were inconclusive.",
};
