// The findings for one question: its measurements, warnings and recommendation. A question is one
// combination of the settings that the user listed (questions.ts), and its survey is the set of
// runs that measure its quorums (survey.ts).

import { joinWithConjunction } from "../../../reports/format.ts";
import type { FanOutComparison } from "../../../reports/model/commands/quorum.ts";
import type { Row } from "../../../reports/model/result.ts";
import { explainWithheldVerdict } from "../../../reports/text/left-out-text.ts";
import type { ResultInputs } from "../../measure/result.ts";
import { formatFactors } from "../../plan/format-plan.ts";
import { isAttached, isSimulated } from "../../targets.ts";
import { type QuorumAdvice, recommendQuorum, rejectAllQuorums } from "./advice.ts";
import { composeAnswer, formatQuorumName, listWarnings } from "./answer/answer.ts";
import { compareFanOuts } from "./fan-out.ts";
import { nameEngine, type Question } from "./questions.ts";
import { listRateWarnings } from "./rate.ts";
import type { QuorumSurvey } from "./search/survey.ts";

export interface Findings {
  readonly question: Question;
  /** Whether runs are missing or incomplete. */
  readonly partial: boolean;
  readonly survey: QuorumSurvey;
  /** Why some consistency levels were skipped. */
  readonly leftOut: readonly string[];
  readonly warnings: readonly string[];
  /**
   * Undefined if the survey is partial, because a setting that was not fully measured might be the
   * best.
   */
  readonly advice: QuorumAdvice | undefined;
  /** Undefined if there are no requirements, unless `isWithheld` or `failedCheck`. */
  readonly answer: ResultInputs["answer"];
  /** Whether too much of a trace is left out for any setting to be recommended. */
  readonly isWithheld: boolean;
  /** A sentence, if the engine failed a check in any run of the command. */
  readonly failedCheck?: string;
  /** Undefined unless the answer's setting was measured with each fan-out. */
  readonly fanOut?: FanOutComparison | undefined;
}

export function collectFindings(
  question: Question,
  survey: QuorumSurvey,
  leftOut: readonly string[],
): Findings {
  const { requirements, cluster, repeats } = question;
  const partial = survey.isPartial();
  const advice = partial ? undefined : recommendQuorum(survey.summarize(), requirements);
  const rows = survey.listRuns().map(({ row }) => row);
  const warnings = partial
    ? []
    : [...listRateWarnings(rows, question.clientsNeeded), ...listWarnings(survey.listRuns())];
  const findings = { question, partial, survey, leftOut, warnings };
  const text = explainWithheldVerdict([{ rows }]);
  if (advice !== undefined && text !== undefined) {
    const about = ["The measurements cover only the other commands.", ...warnings];
    const none = { ...advice, best: undefined, nearTies: [], nearest: undefined };
    return { ...findings, advice: none, answer: { text, about, others: [] }, isWithheld: true };
  }
  const surveyMode = survey.getReadMode();
  const conditions = { ...cluster, repeats, surveyMode };
  const answer =
    advice && hasRequirements(question)
      ? composeAnswer(advice, requirements, conditions, warnings, leftOut)
      : undefined;
  const fanOut = answer && survey.fanOuts && compareFanOuts(survey.fanOuts, question);
  const complete = { ...findings, advice, answer, fanOut, isWithheld: false };
  return { ...complete, answer: addFanOut(complete) };
}

/** Names the engines, the conflict policies and the durability that were measured. */
export function describeCluster(all: readonly Findings[]): string {
  const join = (read: (question: Question, row: Row | undefined) => string) => {
    const texts = all.map(({ question, survey }) => read(question, survey.listRuns()[0]?.row));
    return joinWithConjunction([...new Set(texts)], "or");
  };
  const { run } = all[0]!.question;
  // A running cluster has its own settings, which only the rows know.
  const parts = [
    isAttached(run) ? "running nodes" : join(nameEngine),
    `conflicts ${join(({ cluster }, row) => (row?.cluster ?? cluster).conflicts)}`,
    `durability ${join((question, row) => (row ?? question.run).durability)}`,
  ];
  return `${isSimulated(run) ? "Simulated cluster" : "Cluster"}: ${parts.join(", ")}.`;
}

/** Whether fan-out `r` is clearly better, and not already part of the recommendation. */
export function offersFanOut({ fanOut, advice }: Findings): boolean {
  return fanOut?.isRecommended === true && advice?.best?.client?.mode.fanOut !== "r";
}

function addFanOut(findings: Findings): Findings["answer"] {
  const { answer, fanOut } = findings;
  if (answer === undefined || fanOut === undefined) return answer;
  if (offersFanOut(findings)) return { ...answer, text: `${answer.text} ${fanOut.text}` };
  return { ...answer, about: [...answer.about, fanOut.text] };
}

/**
 * Withdraws all advice on an engine that failed a check, also where it passed with another
 * workload, level or number of nodes.
 *
 * @param all the findings of all questions so far
 */
export function rejectFailedEngine(findings: Findings, all: readonly Findings[]): Findings {
  const { question, advice, warnings } = findings;
  const sameEngine = all.filter((each) => nameEngine(each.question) === nameEngine(question));
  const failedCheck = [findings, ...sameEngine].map(describeFailure).find(Boolean);
  if (failedCheck === undefined) return findings;
  if (advice === undefined) return { ...findings, failedCheck };
  const rows = advice.checked.map(({ row }) => row);
  return {
    ...findings,
    failedCheck,
    fanOut: undefined,
    advice: rejectAllQuorums(rows, question.requirements),
    answer: { text: `No setting is recommended. ${failedCheck}`, about: [...warnings], others: [] },
    isWithheld: false,
  };
}

function describeFailure({ question, survey }: Findings): string | undefined {
  const failed = survey.summarize().find(({ failedCheck }) => failedCheck !== undefined);
  if (failed === undefined) return undefined;
  const { target } = question.run;
  // The engine of a running cluster is unknown.
  const subject = isAttached(target) ? "The cluster" : `The engine ${nameEngine(question)}`;
  const { engine: _, ...factors } = question.factors;
  const label = formatFactors(factors);
  const setting = formatQuorumName(failed) + (label && ` (${label})`);
  return `${subject} failed a check at ${setting}: ${failed.failedCheck}.`;
}

export function hasRequirements({ requirements }: Question): boolean {
  return Object.keys(requirements).length > 0;
}

/**
 * Returns a label such as `clients 16, valueBytes 100`, or an empty string if there is only one
 * question. The label is part of the journal keys.
 */
export function formatQuestionLabel({ factors }: Question): string {
  return formatFactors(factors);
}
