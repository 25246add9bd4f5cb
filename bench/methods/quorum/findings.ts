// What the survey of one question has found.

import type { ResultFacts } from "../../measure/result.ts";
import { factorsText } from "../../plan/plan-text.ts";
import { type Advice, advise } from "./advice.ts";
import { answerOf, listWarnings } from "./answer.ts";
import type { Question } from "./questions.ts";
import type { QuorumSurvey } from "./survey.ts";

export interface Answered {
  readonly question: Question;
  /** Whether runs are missing or incomplete. */
  readonly partial: boolean;
  readonly survey: QuorumSurvey;
  /** Why some levels were left out. */
  readonly leftOut: readonly string[];
  readonly warnings: readonly string[];
  /** Absent for a partial one, since what was not measured to its end may be the better one. */
  readonly advice: Advice | undefined;
  /** Absent without wishes. */
  readonly answer: ResultFacts["answer"];
}

export function answeredOf(
  question: Question,
  survey: QuorumSurvey,
  leftOut: readonly string[],
): Answered {
  const { wishes, cluster } = question;
  const partial = survey.isPartial();
  const advice = partial ? undefined : advise(survey.figures(), wishes);
  const warnings = partial ? [] : listWarnings(survey.runs());
  const answer =
    advice && hasWishes(question) ? answerOf(advice, wishes, cluster, warnings) : undefined;
  return { question, partial, survey, leftOut, warnings, advice, answer };
}

export function hasWishes({ wishes }: Question): boolean {
  return Object.keys(wishes).length > 0;
}

/** `clients 16, valueBytes 100`; empty for a question alone. */
export function nameOf({ factors }: Question): string {
  return factorsText(factors);
}
