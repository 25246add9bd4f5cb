// Formats the recommendations of `choose` for the terminal. There is one for each "question"
// (`asked`), which is a combination of the listed flag values. Its `choice` holds the ranking of
// the engines, and its `tuning` the outcome of `--try`.

import {
  decidesNothing,
  findRivalEngines,
  isUnconfirmed,
  listPossibleBest,
  mayMeetRequirements,
} from "../../../../reports/analysis/choice-rivals.ts";
import { formatCommand, joinWithConjunction, quoteShellArg } from "../../../../reports/format.ts";
import type { Choice } from "../../../../reports/model/choice.ts";
import { findLossBound } from "../../../../reports/text/choice-candidates.ts";
import {
  describeCompression,
  formatEngineLabel,
} from "../../../../reports/text/choice-sentences.ts";
import { formatTable, type TextLine } from "../../../../reports/text/table.ts";
import {
  type AnsweredQuestion,
  formatQuestionName,
  listCaveats,
  listSettingArgs,
} from "../../../methods/choose/answers.ts";
import { formatChoice } from "../../../methods/choose/format-choice.ts";
import { formatTuning, formatTuningCells } from "../../../methods/choose/format-tuning.ts";

export function formatAnswer(answered: AnsweredQuestion, width?: number): TextLine[] {
  const name = formatQuestionName(answered.asked);
  const { choice, tuning } = answered;
  const lines =
    tuning === undefined
      ? formatChoice(choice, width)
      : formatTuning(tuning, explainUse(answered), width);
  return name === "" ? lines : [`${name}:`, ...lines, ""];
}

/** Formats the final summary table. It is empty if there is only one recommendation. */
export function formatAnswerTable(answers: readonly AnsweredQuestion[]): TextLine[] {
  const names = Object.keys(answers[0]!.asked.factors);
  if (names.length === 0) return [];
  const lines = answers.map(({ asked, choice, tuning }) => {
    const cells = tuning === undefined ? describeConfidence(choice) : formatTuningCells(tuning);
    return [...Object.values(asked.factors), ...cells];
  });
  return formatTable({ head: [...names, "answer", "confidence"], rows: lines });
}

/** Returns the table cells for the best engines, and for whether another engine may be as fast. */
function describeConfidence(choice: Choice): [engines: string, confidence: string] {
  const { answer, rows } = choice;
  const [best] = answer.engines;
  if (best === undefined) {
    const isOpen =
      choice.leftOutShare !== undefined ||
      isUnconfirmed(choice) ||
      rows.some((row) => row.notMeasured || mayMeetRequirements(row));
    return ["none", isOpen ? "undecided" : "conclusive"];
  }
  const labels = (names: readonly string[]) => names.map((name) => formatEngineLabel(name, rows));
  const engines = joinWithConjunction(labels(answer.engines), "or");
  if (findRivalEngines(choice, best).length > 0) {
    const possible = joinWithConjunction(labels(listPossibleBest(choice, best)), "or");
    if (decidesNothing(choice)) return [possible, "the trials decide nothing"];
    const { percent, reason } = findLossBound(choice, best);
    return [possible, reason ?? `${labels([best])} is within ${percent} % of the best`];
  }
  return [engines, rows.length === 1 ? "only engine measured" : "conclusive"];
}

/** Returns lines that explain how to apply the recommendation. */
function explainUse(answered: AnsweredQuestion): string[] {
  const { asked, tuning, file } = answered;
  const isBetter = tuning?.verdict === "better";
  return [
    ...listCaveats(answered),
    ...(isBetter ? [`As flags: ${formatCommand(listSettingArgs(answered))}`] : []),
    ...(file === undefined ? [] : [`As a file: ringbench choose ${quoteShellArg(file)}`]),
    describeCompression(asked.compressionRatio),
  ];
}
