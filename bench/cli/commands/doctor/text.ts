// The text of `doctor`: one line per check, with its remedy below.

import { type Check, type Fitness, fitnessOf, isDecisive } from "../../../doctor/check.ts";

/** @param checks the worst first. */
export function doctorText(checks: readonly Check[]): string {
  const width = Math.max(...checks.map(({ name }) => name.length));
  const lines = checks.flatMap((check) => {
    const { name, state, found, cure } = check;
    const mark = isDecisive(check) ? "POOR" : MARKS[state];
    const line = `${mark}  ${name.padEnd(width)}  ${found}`;
    return cure === "" ? [line] : [line, `${" ".repeat(width + 8)}-> ${cure}`];
  });
  return [...lines, "", VERDICTS[fitnessOf(checks)], ""].join("\n");
}

const MARKS = { good: "good", poor: "poor", unknown: " ?  " } as const;

const VERDICTS: Readonly<Record<Fitness, string>> = {
  fit: "This machine is fit to benchmark on.",
  unfit: "This machine is not fit to benchmark on: fix what is POOR.",
  "cannot tell": "No problem was found, but some checks gave no result.",
};
