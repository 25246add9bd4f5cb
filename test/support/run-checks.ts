// Runs some of the checks around a row that a test supplies.

import { SILENT_PROGRESS } from "../../bench/measure/progress.ts";
import type { PlannedRun } from "../../bench/plan/planned-run.ts";
import type { Check } from "../../bench/run/checks/check.ts";
import { type CheckedTrial, Checks } from "../../bench/run/checks/checks.ts";
import type { Row } from "../../reports/model/result.ts";

/** @param runAside stands for the trials that the checks request. By default these fail. */
export function createChecks(
  list: readonly Check[],
  dataParent: string,
  runAside: CheckedTrial["runAside"] = () => Promise.reject(new Error("no trial was expected")),
) {
  const checks = new Checks(list);
  const lines: string[] = [];
  const progress = { ...SILENT_PROGRESS, reportSkipped: (line: string) => void lines.push(line) };
  const observer = { signal: new AbortController().signal, progress };
  const describe = (run: PlannedRun): CheckedTrial => {
    const listAside: CheckedTrial["listAside"] = async (trial) => [await runAside(trial)];
    return { trial: { runs: [run] }, origin: "own", observer, dataParent, runAside, listAside };
  };
  return {
    /** What the checks have shown to the user. */
    lines,
    before: (run: PlannedRun) => checks.before(describe(run)),
    after: (row: Row, run: PlannedRun) => checks.after(row, run, describe(run)),
  };
}
