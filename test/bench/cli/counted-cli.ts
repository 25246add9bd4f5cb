// For tests that need real engines, but not their speed, in commands whose runs last a fixed time.

import type { PlannedRun } from "../../../bench/plan/planned-run.ts";
import type { ExecuteTrial } from "../../../bench/run/execute-trial.ts";
import { executeInProcess } from "../../support/fake-executor.ts";
import { type CliOutcome, cliWith } from "./run-cli.ts";

const OPERATIONS = 200;
const TRIAL_NS = 1e9;

function limitByCount(run: PlannedRun): PlannedRun {
  const { seconds: _, warmupSeconds: __, ...untimed } = run.workload;
  return { ...run, workload: { ...untimed, operations: OPERATIONS, warmupOperations: 0 } };
}

/**
 * Like `inProcessCli`, but each run does 200 operations without a warm-up. The command sees each
 * trial take a second, so the number of rounds does not depend on the machine.
 */
export function countedCli(...argv: string[]): Promise<CliOutcome> {
  let nowNs = 0;
  const executeTrial: ExecuteTrial = (trial, observer, host) => {
    nowNs += TRIAL_NS;
    return executeInProcess({ ...trial, runs: trial.runs.map(limitByCount) }, observer, host);
  };
  return cliWith({ executeTrial, clock: { now: () => nowNs } }, ...argv);
}
