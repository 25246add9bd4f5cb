// Describes the plan of `engines`. The description is printed before measuring, and by a dry run.

import { formatCount, formatCountWithNoun, formatRoughly } from "../../../reports/format.ts";
import { describeCompleted, formatFactors, formatSteps } from "../../plan/format-plan.ts";
import type { ExperimentTrial } from "../../plan/plan.ts";
import type { PlanDescription } from "../../run/benchmark.ts";
import type { Scheduler } from "../../run/scheduler.ts";
import type { StoreLabels } from "./labels.ts";

const TRIALS_SHOWN = 50;

export async function describePlan(
  all: readonly ExperimentTrial[],
  requested: readonly string[],
  labels: StoreLabels,
  scheduler: Scheduler,
): Promise<PlanDescription> {
  if (all.length === 0) {
    const details = [`benchmarks: ${requested.join(", ")}`];
    return { estimatedMs: 0, runs: 0, summary: [], details };
  }
  const remaining = all.filter((trial) => !scheduler.isDone(labels.identify(trial)));
  const estimatedMs = await scheduler.estimateMs(remaining.flatMap(({ runs }) => runs));
  const { runs, configuration } = all[0]!;
  const { repeat } = configuration;
  const benchmarks = runs[0]!.sequence!.workloads;
  const times = repeat === 1 ? "once" : `${formatCount(repeat)} times, interleaved`;
  return {
    estimatedMs,
    runs: countRuns(remaining),
    summary: [
      `${formatCountWithNoun(countRuns(all), "run")}: ` +
        `${formatCountWithNoun(benchmarks.length, "benchmark")} on ` +
        `${formatCountWithNoun(all.length / repeat, "store")}, ` +
        `${times}${formatEstimate(remaining, estimatedMs)}`,
      ...describeCompleted(countRuns(all) - countRuns(remaining)),
    ],
    details: [
      `benchmarks: ${benchmarks.join(", ")}`,
      "",
      ...formatSteps(all, TRIALS_SHOWN, (trial) => formatTrial(trial, labels)),
    ],
  };
}

function formatEstimate(remaining: readonly ExperimentTrial[], estimatedMs: number): string {
  if (estimatedMs === 0) return "";
  const programs = remaining.flatMap(({ runs: [first] }) => (first!.rival ? first!.engine : []));
  const unknown =
    programs.length === 0 ? "" : `, plus the time for ${[...new Set(programs)].join(", ")}`;
  return `; about ${formatRoughly(estimatedMs)}${unknown}`;
}

function formatTrial({ configuration, runs }: ExperimentTrial, labels: StoreLabels): string {
  const { engine: _, ...factors } = configuration.factors;
  return [labels.getName(configuration), formatFactors(factors), `run ${runs[0]!.repeat}`]
    .filter((part) => part !== "")
    .join(", ");
}

function countRuns(trials: readonly ExperimentTrial[]): number {
  return trials.reduce((sum, { runs }) => sum + runs.length, 0);
}
