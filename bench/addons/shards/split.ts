// Applies the `split` of an experiment: the factors whose values are never compared with each
// other, and may therefore be measured on different machines.

import { isAcrossSplit } from "../../../reports/analysis/blocks.ts";
import { formatFactors } from "../../plan/format-plan.ts";
import type { ExperimentRun } from "../../plan/plan.ts";
import { ExperimentError } from "../../spec/experiment-error.ts";
import type { Experiment } from "../../spec/experiment-file.ts";
import { isVirtual } from "../../targets.ts";
import { type Cell, groupIntoCells, resolveSettingName } from "../claims/cells.ts";
import { listCases } from "../claims/checks.ts";
import { parseClaim } from "../claims/claim.ts";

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

/** Returns why a valid claim cannot be made, if it compares runs across the split. */
export function findClaimAcrossSplit(claim: string, cells: readonly Cell[]): string | undefined {
  const checks = listCases(parseClaim(claim, cells), cells).flatMap((each) => each.checks);
  const check = checks.find(({ cell, other }) => other && isAcrossSplit(cell, other.cell));
  if (check === undefined) return undefined;
  const [left, right] = [check.cell, check.other!.cell].map(({ split }) => {
    return formatFactors(split!) || "the default";
  });
  return (
    `the claim compares ${left} with ${right}, which \`split\` allows on different machines; ` +
    "remove the claim, or remove that setting from `split`"
  );
}
