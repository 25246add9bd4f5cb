// The runs of `quorum` that are known before anything is measured, and their description. A
// question is one combination of the settings that the user listed (questions.ts).

import { formatRoughly } from "../../../reports/format.ts";
import type { PlannedRun } from "../../plan/planned-run.ts";
import type { PlanDescription } from "../../run/benchmark.ts";
import type { Scheduler } from "../../run/scheduler.ts";
import { formatQuestionLabel } from "./findings.ts";
import type { Quorum } from "./pairs.ts";
import type { Question } from "./questions.ts";
import { planSurvey, type SurveyPlan } from "./search.ts";
import { identifyRun } from "./sweep.ts";

export interface PlannedQuestion extends SurveyPlan {
  readonly question: Question;
  /** The planned run for each entry of `quorums`. */
  readonly runs: readonly PlannedRun[];
}

export async function planQuestion(question: Question): Promise<PlannedQuestion> {
  const plan = await planSurvey(question);
  return { ...plan, question, runs: plan.quorums.map(question.planRun) };
}

export async function describePlan(
  planned: readonly PlannedQuestion[],
  scheduler: Scheduler,
): Promise<PlanDescription> {
  const total = planned.reduce((sum, { runs }) => sum + runs.length, 0);
  const remaining = planned.flatMap(({ question, runs }) => {
    return runs.filter((run) => !scheduler.isDone(identifyRun(run, formatQuestionLabel(question))));
  });
  const done = total - remaining.length;
  const estimatedMs = await scheduler.estimateMs(remaining);
  const further = [...new Set(planned.flatMap((plan) => plan.possibleRuns))];
  const common = planned[0]!.leftOut.filter((reason) => {
    return planned.every(({ leftOut }) => leftOut.includes(reason));
  });
  const mayAddRuns = further.length > 0;
  const settings = `${total} ${total === 1 ? "setting" : "settings"}, each measured once`;
  const time = remaining.length === 0 ? "" : `; about ${formatRoughly(estimatedMs)}`;
  return {
    estimatedMs,
    runs: mayAddRuns ? undefined : remaining.length,
    summary: [
      `${settings}${time}${mayAddRuns ? "; more runs may follow, depending on the results" : ""}`,
      ...(done === 0 ? [] : [`${done} of them ${done === 1 ? "is" : "are"} already done`]),
    ],
    details: [
      ...planned.flatMap((plan) => listSettings(plan, common)),
      ...(planned.length > 1 && common.length > 0 ? ["in every combination:"] : []),
      ...common.map((reason) => `  skipped: ${reason}`),
      ...(mayAddRuns
        ? ["runs that may follow, depending on the results:", ...further.map((text) => `  ${text}`)]
        : []),
    ],
  };
}

function listSettings({ question, quorums, leftOut }: PlannedQuestion, common: string[]): string[] {
  const skipReasons = leftOut.filter((reason) => !common.includes(reason));
  const name = formatQuestionLabel(question);
  return [
    ...(name === "" ? [] : [`${name}:`]),
    ...quorums.map((quorum) => `  ${formatQuorum(quorum)}`),
    ...skipReasons.map((reason) => `  skipped: ${reason}`),
  ];
}

function formatQuorum({ read, write }: Quorum): string {
  if (read.level === undefined) return `R=${read.count} W=${write.count}`;
  if (read.level === write.level) return read.level;
  return `${read.level} for reads and ${write.level} for writes`;
}
