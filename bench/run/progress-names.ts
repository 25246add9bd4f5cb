// Names the stores of a plan before they are measured, so that the progress and the tables agree.
// The names come from the code that names the stores of a result, applied to rows without values.

import { isPath } from "../../engines/user-module.ts";
import { listReportSubjects } from "../../reports/analysis/groups.ts";
import type { Row } from "../../reports/model/result.ts";
import { shortenStoreNames } from "../../reports/text/names/store-names.ts";
import type { Factors } from "../plan/factors.ts";
import type { ExperimentRun, ExperimentTrial } from "../plan/plan.ts";
import { createEmptyRow } from "../targets/empty-row.ts";
import { isForeign } from "../targets.ts";

export type LabelRow = (row: Row, run: ExperimentRun, trial: ExperimentTrial) => Row;

export interface ProgressName {
  readonly name: string;
  /** The factors that the name does not imply. */
  readonly factors: Factors;
}

/** Leaves out the trials whose stores have a name only once they are open. */
export function planProgressNames(
  trials: readonly ExperimentTrial[],
  label: LabelRow,
): Map<ExperimentTrial, ProgressName> {
  const byRow = new Map(
    trials.map((trial) => {
      const run = trial.runs[0]!;
      // `label` counts the rows of a trial, so it gets a copy.
      return [label(createEmptyRow(run), run, { ...trial }), trial];
    }),
  );
  const planned = { kind: "experiment" as const, command: [], rows: [...byRow.keys()] };
  const subjects = shortenStoreNames(listReportSubjects([planned], []));
  const entries = subjects.flatMap(({ name, rows }) => {
    const own = [...rows].map((row) => byRow.get(row)!);
    return own.filter(isNamedByPlan).map((trial) => {
      const varying = Object.entries(trial.configuration.factors).filter(([factor, value]) => {
        return own.some(({ configuration }) => configuration.factors[factor] !== value);
      });
      return [trial, { name, factors: Object.fromEntries(varying) }] as const;
    });
  });
  return new Map(entries);
}

/** An engine file declares its name, and a running cluster or a database reports its settings. */
function isNamedByPlan({ configuration: { settings } }: ExperimentTrial): boolean {
  const { target, engine, rival, as: label } = settings;
  if (isForeign(target) || rival !== undefined) return false;
  return label !== undefined || !isPath(engine);
}
