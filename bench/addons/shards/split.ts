// Applies the `split` of an experiment: the factors whose values are never compared with each
// other, and may therefore be measured on different machines.

import type { ExperimentRun } from "../../plan/plan.ts";
import { ExperimentError } from "../../spec/experiment-error.ts";
import type { Experiment } from "../../spec/experiment-file.ts";
import { isVirtual } from "../../targets.ts";
import { groupIntoCells, resolveSettingName } from "../claims/cells.ts";

/**
 * Labels each real-time run with its values of the split factors. Throws ExperimentError for a name
 * that is not a factor of the experiment.
 */
export function applySplit(
  { split }: Experiment,
  runs: readonly ExperimentRun[],
): readonly ExperimentRun[] {
  if (split === undefined || runs.length === 0) return runs;
  const cells = groupIntoCells([], runs);
  const names = split.map(({ name: given, position }) => {
    const name = resolveSettingName(given, cells);
    if (name === "workload" && runs.some(({ sequence }) => sequence?.position)) {
      const message = "the workloads of a sequence share a store; split by `sequence` instead";
      throw new ExperimentError([{ position, message }]);
    }
    if (typeof name === "string") return name;
    const message = `split must name a setting with several values: ${name.error}`;
    throw new ExperimentError([{ position, message }]);
  });
  return runs.map((run) => {
    if (isVirtual(run)) return run;
    const values = Object.entries(run.factors).filter(([name]) => names.includes(name));
    return { ...run, split: Object.fromEntries(values) };
  });
}
