// The hooks through which add-ons evaluate an experiment's `claims`, and divide it among machines.

import type { EvaluatedClaim } from "../../../reports/model/claims.ts";
import type { Result, Row } from "../../../reports/model/result.ts";
import type { ExperimentRun } from "../../plan/plan.ts";
import type { Scheduler } from "../../run/scheduler.ts";
import type { Experiment } from "../../spec/experiment-file.ts";

/** An engine that the experiment file names but that is not installed on this machine. */
export interface MissingEngine {
  readonly engine: string;
  readonly reason: string;
}

export interface ClaimsEvaluator {
  /** Throws ExperimentError for claims that do not match the plan. */
  planClaims(
    experiment: Experiment,
    plan: {
      readonly runs: readonly ExperimentRun[];
      /** The name in the module of each engine. */
      readonly engineNames: ReadonlyMap<string, string>;
      readonly absent: readonly MissingEngine[];
    },
    warn: (line: string) => void,
  ): PlannedClaims;
  /** For `report --claims`. Rejects with UsageError unless the file has claims that apply. */
  evaluateClaimsFile(file: string, results: readonly Result[]): Promise<Result[]>;
}

export interface PlannedClaims {
  /** Lines for a dry run. */
  readonly details: readonly string[];
  evaluate(
    rows: readonly Row[],
    options: { readonly earlier: Result | undefined; readonly repeatSeconds: number },
  ): EvaluatedClaim[];
}

export interface PlanDivider {
  /** Labels each run with its values of the factors in `split`. Throws ExperimentError. */
  applySplit(experiment: Experiment, runs: readonly ExperimentRun[]): readonly ExperimentRun[];
  /** Returns lines for a dry run, on how many machines can share the work. */
  describeBlocks(runs: readonly ExperimentRun[], scheduler: Scheduler): string[];
}
