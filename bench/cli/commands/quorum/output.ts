// Formats the output of `quorum`: one recommendation for each "question", which is a combination of
// the listed flag values. A question's `survey` holds its measurements of the quorum settings.

import { alignCells } from "../../../../reports/text/format.ts";
import {
  isDurable,
  type QuorumAdvice,
  type QuorumRequirements,
} from "../../../methods/quorum/advice.ts";
import { formatQuorumName } from "../../../methods/quorum/answer.ts";
import {
  type Findings,
  formatQuestionLabel,
  hasRequirements,
} from "../../../methods/quorum/findings.ts";
import { formatPartialSweep, formatSweep, QUORUM_HINT } from "./table.ts";

export function formatAnswer({ question, survey, warnings, advice, answer }: Findings): string {
  const name = formatQuestionLabel(question);
  const text =
    advice === undefined
      ? formatPartialSweep(survey.summarize(true), survey.settings)
      : formatSweep(advice, warnings, answer);
  return name === "" ? text : `${name}:\n${text}\n`;
}

/**
 * Formats the closing text: a table of all recommendations, or a hint on how to get a
 * recommendation.
 */
export function formatOverview(answers: readonly Findings[]): string {
  const [{ question, advice }] = answers as readonly [Findings];
  const names = Object.keys(question.factors);
  if (!hasRequirements(question)) {
    if (advice === undefined) return "";
    return `${names.length === 0 ? "\n" : ""}${QUORUM_HINT}\n`;
  }
  if (names.length === 0) return "";
  const lines = answers.map(({ question: { factors, requirements }, advice }) => {
    return [
      ...names.map((name) => String(factors[name] ?? "")),
      formatAdvice(advice, requirements),
    ];
  });
  return `${alignCells([[...names, "answer"], ...lines]).join("\n")}\n`;
}

function formatAdvice(advice: QuorumAdvice | undefined, requirements: QuorumRequirements): string {
  if (advice === undefined) return "measurement incomplete";
  if (advice.best === undefined) return "none";
  const risk = isDurable(advice.best, requirements) ? "" : " (can lose acknowledged writes)";
  return `${formatQuorumName(advice.best)}${risk}`;
}
