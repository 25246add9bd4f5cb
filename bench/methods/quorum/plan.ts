// The runs of `quorum` that are known before anything is measured, and their description. A
// question is one combination of the settings that the user listed (questions.ts).

import { formatCountWithNoun, formatRoughly } from "../../../reports/format.ts";
import { describeCompleted } from "../../plan/format-plan.ts";
import type { PlanDescription } from "../../run/benchmark.ts";
import type { Scheduler } from "../../run/scheduler.ts";
import { loadLatencyModel } from "../../spec/latency-model.ts";
import { isSimulated } from "../../targets.ts";
import { formatQuestionLabel, hasRequirements } from "./findings.ts";
import type { Quorum } from "./pairs.ts";
import type { Question } from "./questions.ts";
import { planSurvey, type SurveyPlan } from "./search/search.ts";
import { requestTrials, type Sweep, type SweepTrial } from "./sweep.ts";

export interface PlannedQuestion extends SurveyPlan {
  readonly question: Question;
  /** It has a run for each entry of `quorums`. */
  readonly sweep: Sweep;
}

export async function planQuestion(question: Question): Promise<PlannedQuestion> {
  const plan = await planSurvey(question);
  const runs = plan.quorums.map(question.planRun);
  const scope = formatQuestionLabel(question);
  return { ...plan, question, sweep: { runs, scope, repeats: question.repeats } };
}

export async function describePlan(
  planned: readonly PlannedQuestion[],
  scheduler: Scheduler,
): Promise<PlanDescription> {
  const trials = planned.flatMap(({ sweep }) => requestTrials(sweep));
  const remaining = trials.filter(({ key }) => !scheduler.isDone(key));
  const done = countRuns(trials) - countRuns(remaining);
  const estimatedMs = await scheduler.estimateMs(remaining.flatMap(({ estimated }) => estimated));
  const common = planned[0]!.leftOut.filter((reason) => {
    return planned.every(({ leftOut }) => leftOut.includes(reason));
  });
  const mayAddRuns = planned.some(({ question }) => mayNeedMoreRuns(question));
  const { repeats } = planned[0]!.question;
  const isShared = trials.length < countRuns(trials);
  const settings = [
    formatCountWithNoun(countRuns(trials) / repeats, "setting"),
    isShared ? ` on ${formatCountWithNoun(trials.length, "cluster")}` : "",
    repeats > 1 ? `, each measured ${repeats} times` : isShared ? "" : ", each measured once",
  ].join("");
  const time = remaining.length === 0 ? "" : `; about ${formatRoughly(estimatedMs)}`;
  return {
    estimatedMs,
    runs: mayAddRuns || isShared ? undefined : remaining.length,
    summary: [
      `${settings}${time}${mayAddRuns ? "; more runs may follow, depending on the results" : ""}`,
      ...describeCompleted(done, repeats > 1 ? "the runs" : "them"),
    ],
    details: [
      ...planned.flatMap((plan) => listSettings(plan, common)),
      ...(planned.length > 1 && common.length > 0 ? ["in every combination:"] : []),
      ...common.map((reason) => `  skipped: ${reason}`),
    ],
  };
}

/** Requirements steer the search (search.ts), and distant replicas need a paced run (pacing.ts). */
function mayNeedMoreRuns(question: Question): boolean {
  const { run, cluster } = question;
  if (hasRequirements(question) || cluster.wanMs > 0) return true;
  return isSimulated(run) && loadLatencyModel(cluster.latency).remoteMs > 0;
}

function countRuns(trials: readonly SweepTrial[]): number {
  return trials.reduce((sum, { planned }) => sum + planned.runs.length, 0);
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
