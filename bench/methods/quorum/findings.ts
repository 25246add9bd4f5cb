// What the survey of one question has found.

import type { ResultFacts } from "../../measure/result.ts";
import { factorsText } from "../../plan/plan-text.ts";
import { type Advice, advise } from "./advice.ts";
import { composeAnswer, listWarnings } from "./answer.ts";
import type { Question } from "./questions.ts";
import type { QuorumSurvey } from "./survey.ts";

export interface Findings {
  readonly question: Question;
  /** Whether runs are missing or incomplete. */
  readonly partial: boolean;
  readonly survey: QuorumSurvey;
  /** Why some levels were left out. */
  readonly leftOut: readonly string[];
  readonly warnings: readonly string[];
  /** Absent for a partial one, since what was not measured to its end may be the better one. */
  readonly advice: Advice | undefined;
  /** Absent without requirements. */
  readonly answer: ResultFacts["answer"];
}

export function collectFindings(
  question: Question,
  survey: QuorumSurvey,
  leftOut: readonly string[],
): Findings {
  const { requirements, cluster } = question;
  const partial = survey.isPartial();
  const advice = partial ? undefined : advise(survey.summarize(), requirements);
  const warnings = partial ? [] : listWarnings(survey.runs());
  const answer =
    advice && hasRequirements(question)
      ? composeAnswer(advice, requirements, cluster, warnings)
      : undefined;
  return { question, partial, survey, leftOut, warnings, advice, answer };
}

export function hasRequirements({ requirements }: Question): boolean {
  return Object.keys(requirements).length > 0;
}

/** `clients 16, valueBytes 100`; empty for a question alone. */
export function nameQuestion({ factors }: Question): string {
  return factorsText(factors);
}
