// A fake run spends most of its time on data that it never sends: it fills a pool of values for
// each new seed, and draws a million operations from a model.

import type { PlannedRun, PlannedTrial } from "../../../bench/plan/planned-run.ts";
import type { ExecuteTrial } from "../../../bench/run/execute-trial.ts";
import type { FakeExecutor } from "../../support/fake-executor.ts";

function simplify({ workload: { draw: _, ...workload }, ...run }: PlannedRun): PlannedRun {
  return { ...run, seed: 1, workload };
}

/**
 * Makes a fake or timed executor run everything with one seed, and draw only as many operations as
 * a model was made from. Its callbacks see these runs, but `trials` has the planned ones.
 */
export function withOneDataSet<T extends FakeExecutor>(fake: T): T {
  const trials: PlannedTrial[] = [];
  const executeTrial: ExecuteTrial = (trial, observer, host) => {
    trials.push(trial);
    return fake.executeTrial({ ...trial, runs: trial.runs.map(simplify) }, observer, host);
  };
  return { ...fake, executeTrial, trials };
}
