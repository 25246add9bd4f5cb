// Formats the recommendations of `choose` for the terminal. There is one for each "question"
// (`asked`), which is a combination of the listed flag values. Its `choice` holds the ranking of
// the engines, and its `tuning` the outcome of `--try`.

import { findChoiceLead } from "../../../../reports/analysis/choice/lead.ts";
import {
  isRuledOut,
  isUnconfirmed,
  mayMeetRequirements,
} from "../../../../reports/analysis/choice/rivals.ts";
import { readMedian } from "../../../../reports/analysis/metrics/metrics.ts";
import {
  formatBytes,
  formatCommand,
  formatCountWithNoun,
  formatRate,
  formatTimes,
  joinWithConjunction,
  quoteShellArg,
} from "../../../../reports/format.ts";
import type { Choice } from "../../../../reports/model/choice.ts";
import { explainCallSizes } from "../../../../reports/text/call-sizes.ts";
import { toMargin } from "../../../../reports/text/choice/answer.ts";
import { formatChoice } from "../../../../reports/text/choice/format-choice.ts";
import { formatEngineLabel } from "../../../../reports/text/choice/sentences.ts";
import { buildTuningTable, listTuningReasons } from "../../../../reports/text/choice/tunings.ts";
import { EQUIVALENT, formatInterval } from "../../../../reports/text/comparison-text.ts";
import { formatTable, type TextLine, withStyle } from "../../../../reports/text/layout/table.ts";
import { wrapText } from "../../../../reports/text/layout/wrap.ts";
import {
  type AnsweredQuestion,
  formatQuestionName,
  listSettingArgs,
} from "../../../methods/choose/answers.ts";
import { formatTitle } from "../../../methods/choose/questions/questions.ts";
import { isLocal } from "../../../methods/choose/race/trials.ts";
import {
  formatTuning,
  formatTuningCells,
  getChosenCandidate,
} from "../../../methods/choose/tuning/format-tuning.ts";
import { describeSkippedProfiles } from "../../../methods/choose/tuning/skipped-profiles.ts";

export function formatAnswer(
  answered: AnsweredQuestion,
  width: number,
  isVerbose: boolean,
): TextLine[] {
  const name = formatQuestionName(answered.asked);
  const { choice, tuning } = answered;
  const callSizes = explainCallSizes(answered.rows);
  const skipped = describeSkippedProfiles(answered.asked.skippedProfiles);
  const lines = [
    ...wrapText(describeConditions(answered), width, "  "),
    ...(callSizes === undefined ? [] : [withStyle("dim", callSizes)]),
    ...skipped.flatMap((line) => wrapText(line, width, "  ")),
    ...(tuning === undefined
      ? [
          ...formatTunings(choice, width, isVerbose),
          ...formatChoice(choice, width, isVerbose),
          ...explainUse(answered),
        ]
      : formatTuning(tuning, explainUse(answered), width)),
  ];
  return name === "" ? lines : [`${name}:`, ...lines, ""];
}

function formatTunings(choice: Choice, width: number, isVerbose: boolean): TextLine[] {
  const table = buildTuningTable(choice);
  if (table === undefined) return [];
  const reasons = listTuningReasons(choice, isVerbose).flatMap((line) =>
    wrapText(line, width, "  "),
  );
  const method = withStyle("dim", "Rates are medians; a speed-up compares trial by trial.");
  return [...formatTable(table, width), method, ...reasons, ""];
}

function describeConditions({ asked, rows, choice }: AnsweredQuestion): string {
  const { run, bounds } = asked;
  const meanValueBytes = readMedian(rows, { read: (row) => row.meanValueBytes });
  const parts = [
    formatTitle({ ...asked, ...(meanValueBytes && { meanValueBytes }) }),
    formatCountWithNoun(run.load.clients, "client"),
    choice.ratePerSec && `${formatRate(choice.ratePerSec)} ops/s offered`,
    `durability ${run.durability}`,
    // A database has its own cache.
    asked.engines.some(isLocal) && `cache ${formatBytes(run.cacheBytes)}`,
    bounds[0] && `memory ${formatBytes(bounds[0].memoryBytes)}`,
  ];
  return parts.filter(Boolean).join(" · ");
}

/** Formats the final summary table. It is empty if there is only one recommendation. */
export function formatAnswerTable(answers: readonly AnsweredQuestion[]): TextLine[] {
  const names = Object.keys(answers[0]!.asked.factors);
  if (names.length === 0) return [];
  const rows = answers.map(({ asked, choice, tuning }) => {
    const cells = tuning === undefined ? formatChoiceCells(choice) : formatTuningCells(tuning);
    return [...Object.values(asked.factors), ...cells];
  });
  const head = [...names, "answer", "lead"];
  return formatTable({ head, rows, textColumns: head.map((_, i) => i) });
}

function formatChoiceCells(choice: Choice): [answer: string, lead: string] {
  const { answer, rows, ratePerSec } = choice;
  const lead = findChoiceLead(choice);
  if (lead === undefined) {
    const isOpen =
      choice.leftOutShare !== undefined ||
      isUnconfirmed(choice) ||
      rows.some((row) => row.notMeasured || mayMeetRequirements(row));
    return [isOpen ? "undecided" : "none qualifies", ""];
  }
  const labels = answer.engines.map((engine) => {
    const isScratch = rows.some((row) => row.engine === engine && row.scratchOnly);
    return `${formatEngineLabel(engine, rows)}${isScratch ? " (scratch only)" : ""}`;
  });
  if (lead.outcome === "alone") {
    const reason = rows.some(isRuledOut)
      ? "no other engine qualifies"
      : "compared with no other engine";
    return [labels[0]!, reason];
  }
  if (lead.outcome === "tie") return [joinWithConjunction(labels, "or"), EQUIVALENT];
  const { ratio, interval, over } = toMargin(choice, lead) ?? {};
  const relation = ratePerSec === undefined ? "" : " better p99 than";
  const factor =
    interval && `${formatTimes(ratio!)}${relation} ${over} (${formatInterval({ interval })})`;
  if (lead.outcome === "win") return [labels[0]!, factor ?? ""];
  return ["undecided", factor === undefined ? "" : `${labels[0]}: ${factor}`];
}

/** Returns lines that explain how to apply the recommendation. */
function explainUse(answered: AnsweredQuestion): string[] {
  const { tuning, saved: { file, exportedFiles = {} } = {} } = answered;
  const exported = Object.entries(exportedFiles).map(([name, path]) => {
    const { tuned } = answered.choice.tunings?.find(({ best }) => best === name) ?? {};
    const chosen = tuning === undefined ? tuned : getChosenCandidate(tuning);
    const profiles = chosen?.engine === name ? chosen.profiles : [];
    return `${quoteShellArg(path)} (${profiles.join(" + ") || "unchanged settings"})`;
  });
  const cache = formatBytes(answered.asked.run.cacheBytes);
  const isBetter = tuning?.verdict === "better";
  return [
    ...(isBetter ? [`As flags: ${formatCommand(listSettingArgs(answered))}`] : []),
    ...(file === undefined ? [] : [`As a file: ringbench choose ${quoteShellArg(file)}`]),
    ...exported.map((name) => `For your program: ${name}, for a cache of ${cache}`),
  ];
}
