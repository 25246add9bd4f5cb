// The text of `quorum`: one answer, or one for each combination of the values that were listed.

import { alignCells } from "../../../../reports/text/format.ts";
import { type Advice, isDurable, type QuorumWishes } from "../../../methods/quorum/advice.ts";
import { quorumName } from "../../../methods/quorum/answer.ts";
import { type Answered, hasWishes, nameOf } from "../../../methods/quorum/findings.ts";
import { partialQuorumText, QUORUM_HINT, quorumText } from "./measure.ts";

export function answerText({ question, survey, warnings, advice, answer }: Answered): string {
  const name = nameOf(question);
  const text =
    advice === undefined
      ? partialQuorumText(survey.figures(true), survey.settings)
      : quorumText(advice, warnings, answer);
  return name === "" ? text : `${name}:\n${text}\n`;
}

/** The text after the last answer: a table of all, or how to get an answer. */
export function answersText(answers: readonly Answered[]): string {
  const [{ question, advice }] = answers as readonly [Answered];
  const names = Object.keys(question.factors);
  if (!hasWishes(question)) {
    if (advice === undefined) return "";
    return `${names.length === 0 ? "\n" : ""}${QUORUM_HINT}\n`;
  }
  if (names.length === 0) return "";
  const lines = answers.map(({ question: { factors, wishes }, advice }) => {
    return [...names.map((name) => String(factors[name] ?? "")), adviceText(advice, wishes)];
  });
  return `${alignCells([[...names, "answer"], ...lines]).join("\n")}\n`;
}

function adviceText(advice: Advice | undefined, wishes: QuorumWishes): string {
  if (advice === undefined) return "not measured to the end";
  if (advice.best === undefined) return "none";
  const risk = isDurable(advice.best, wishes) ? "" : " (can lose acknowledged writes)";
  return `${quorumName(advice.best)}${risk}`;
}
