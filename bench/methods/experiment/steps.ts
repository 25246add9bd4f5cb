// Finds the steps of an experiment's workload files, so that their names can be checked up front.

import { makeWorkload } from "../../measure/shared-workload.ts";
import type { ExperimentRun } from "../../plan/plan.ts";
import type { Experiment } from "../../spec/experiment-file.ts";
import { hasWorkloadFile } from "../../system/input/workload-file.ts";
import { explainStepMetric } from "../../system/step-names.ts";
import { toSharedWorkload } from "../../targets/run-target.ts";
import { parseMetricRequest } from "../gate/verdict/metric-request.ts";

/** Returns the steps of each workload file, by the name that the workload has as a factor. */
export function listPlannedSteps(runs: readonly ExperimentRun[]): Map<unknown, readonly string[]> {
  const byWorkload = Map.groupBy(runs.filter(hasWorkloadFile), ({ factors, workload }) => {
    return factors.workload ?? workload.name;
  });
  return new Map(
    [...byWorkload].map(([name, [run]]) => {
      return [name, makeWorkload(toSharedWorkload(run!)).stepNames ?? []];
    }),
  );
}

/** Warns of each misspelt step in `gate`, which the gate would reject only after the runs. */
export function listGateWarnings({ gate = [] }: Experiment, runs: readonly ExperimentRun[]) {
  const steps = [...new Set([...listPlannedSteps(runs).values()].flat())];
  return gate.flatMap((text) => {
    const { tokens = [] } = parseMetricRequest(text) ?? {};
    const reason = tokens.map((token) => explainStepMetric(token, steps)).find(Boolean);
    return reason === undefined ? [] : [`the gate will reject "${text}": ${reason}`];
  });
}
