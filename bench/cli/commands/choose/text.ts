// Formats the recommendations of `choose` for the terminal.

import type { Choice } from "../../../../reports/model/choice.ts";
import { scaleText } from "../../../../reports/text/choice-growth.ts";
import {
  describeCompression,
  isOpen,
  labelOf,
  listOf,
  rivalsOf,
} from "../../../../reports/text/choice-sentences.ts";
import { alignCells, formatCommand, shellWord } from "../../../../reports/text/format.ts";
import { type Answered, formatName, listSettingArgs } from "../../../methods/choose/answers.ts";
import { choiceText } from "../../../methods/choose/choice-text.ts";
import { tuningCells, tuningText } from "../../../methods/choose/tuning-text.ts";

export function formatAnswer(answered: Answered): string {
  const name = formatName(answered.asked);
  const { choice, tuning } = answered;
  const text = tuning === undefined ? choiceText(choice) : tuningText(tuning, explainUse(answered));
  return `${name === "" ? "" : `${name}:\n`}${text}${name && "\n"}`;
}

/** Formats the final summary table. Returns "" if there is only one recommendation. */
export function formatAnswerTable(answers: readonly Answered[]): string {
  const names = Object.keys(answers[0]!.asked.factors);
  if (names.length === 0) return "";
  const lines = answers.map(({ asked, choice, tuning }) => {
    const said = tuning === undefined ? sureness(choice) : tuningCells(tuning);
    return [...Object.values(asked.factors), ...said];
  });
  return `${alignCells([[...names, "answer", "confidence"], ...lines]).join("\n")}\n`;
}

/** Returns the table cells for the best engines, and for whether another engine may be as fast. */
function sureness(choice: Choice): [engines: string, sure: string] {
  const { answer, rows } = choice;
  const [best] = answer.engines;
  if (best === undefined) return ["none", rows.some(isOpen) ? "undecided" : "conclusive"];
  const labels = (names: readonly string[]) => names.map((name) => labelOf(name, rows));
  const engines = listOf(labels(answer.engines), "or");
  const rivals = rivalsOf(choice, best);
  if (rivals.length > 0) return [engines, `${listOf(labels(rivals))} may be as fast`];
  return [engines, rows.length === 1 ? "only engine measured" : "conclusive"];
}

/** Returns lines that explain how to apply the recommendation. */
function explainUse(answered: Answered): string[] {
  const { asked, tuning, file } = answered;
  const isBetter = tuning?.verdict === "better";
  return [
    ...(asked.scale === undefined ? [] : [scaleText(asked.scale)]),
    ...(isBetter ? [`As flags: ${formatCommand(listSettingArgs(answered))}`] : []),
    ...(file === undefined ? [] : [`As a file: ringbench choose ${shellWord(file)}`]),
    describeCompression(asked.compressionRatio),
  ];
}
