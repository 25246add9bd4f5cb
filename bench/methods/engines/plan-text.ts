// Describes the plan of `engines`. The description is printed before measuring, and by a dry run.

import { formatCount, formatCountWithNoun, formatRoughly } from "../../../reports/text/format.ts";
import { formatFactors } from "../../plan/format-plan.ts";
import type { PlanDescription } from "../../run/benchmark.ts";
import type { Scheduler } from "../../run/scheduler.ts";
import type { PlannedTrial } from "./trials.ts";

const TRIALS_SHOWN = 50;

export async function describePlan(
  rounds: readonly (readonly PlannedTrial[])[],
  scheduler: Scheduler,
): Promise<PlanDescription> {
  const all = rounds.flat();
  if (all.length === 0) return { estimatedMs: 0, runs: 0, summary: [], details: [] };
  const remaining = all.filter(({ key }) => !scheduler.isDone(key));
  const estimatedMs = await scheduler.estimateMs(remaining.flatMap(({ runs }) => runs));
  const { benchmarks } = all[0]!.contender.settings;
  const times = rounds.length === 1 ? "once" : `${formatCount(rounds.length)} times, interleaved`;
  const doneRuns = countRuns(all) - countRuns(remaining);
  const done = `${formatCount(doneRuns)} of them ${doneRuns === 1 ? "is" : "are"} already done`;
  const hidden = all.length - TRIALS_SHOWN;
  return {
    estimatedMs,
    runs: countRuns(remaining),
    summary: [
      `${formatCountWithNoun(countRuns(all), "run")}: ` +
        `${formatCountWithNoun(benchmarks.length, "benchmark")} on ` +
        `${formatCountWithNoun(rounds[0]!.length, "store")}, ` +
        `${times}${formatEstimate(remaining, estimatedMs)}`,
      ...(doneRuns === 0 ? [] : [done]),
    ],
    details: [
      `benchmarks: ${benchmarks.join(", ")}`,
      "",
      ...all
        .slice(0, TRIALS_SHOWN)
        .map((trial, i) => `${String(i + 1).padStart(4)}  ${formatTrial(trial)}`),
      ...(hidden > 0 ? [`      and ${formatCount(hidden)} more`] : []),
    ],
  };
}

function formatEstimate(remaining: readonly PlannedTrial[], estimatedMs: number): string {
  if (estimatedMs === 0) return "";
  const programs = remaining.flatMap(({ contender }) =>
    contender.isProgram ? contender.store.name : [],
  );
  const unknown =
    programs.length === 0 ? "" : `, plus the time for ${[...new Set(programs)].join(", ")}`;
  return `; about ${formatRoughly(estimatedMs)}${unknown}`;
}

function formatTrial({ contender: { store, settings }, repeat }: PlannedTrial): string {
  const { engine: _, ...factors } = settings.factors ?? {};
  return [store.name, formatFactors(factors), `run ${repeat}`]
    .filter((part) => part !== "")
    .join(", ");
}

function countRuns(trials: readonly PlannedTrial[]): number {
  return trials.reduce((sum, { planned }) => sum + planned.length, 0);
}
