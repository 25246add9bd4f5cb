// Formats the output of `quorum`: one recommendation for each "question", which is a combination of
// the listed flag values. A question's `survey` holds its measurements of the quorum settings.

import { formatProperties } from "../../../../reports/analysis/properties.ts";
import { formatCommand, formatNanoseconds } from "../../../../reports/format.ts";
import { toSingleLine } from "../../../../reports/text/layout/plain-text.ts";
import { formatTable, type TextLine } from "../../../../reports/text/layout/table.ts";
import {
  formatAnswerLines,
  splitSentences,
  wrapText,
} from "../../../../reports/text/layout/wrap.ts";
import { getRecommendedValues, isDurable } from "../../../methods/quorum/advice.ts";
import {
  describeRequirements,
  describeShortfalls,
  formatQuorumName,
  formatWithClient,
} from "../../../methods/quorum/answer/answer.ts";
import { describeHedging } from "../../../methods/quorum/answer/hedging.ts";
import {
  formatModeOption,
  hasOwnClient,
  nameClient,
  nameOmissions,
} from "../../../methods/quorum/answer/read-mode.ts";
import { formatSizing } from "../../../methods/quorum/answer/result.ts";
import type { Sizing } from "../../../methods/quorum/answer/sizing.ts";
import { summarizeOutage } from "../../../methods/quorum/answer/stored-advice.ts";
import { listTradeoffs } from "../../../methods/quorum/answer/tradeoffs.ts";
import {
  type Findings,
  formatQuestionLabel,
  hasRequirements,
} from "../../../methods/quorum/findings.ts";
import type { TableOptions } from "../../terminal/column-omissions.ts";
import { formatSettingTables, formatTradeoffs, listMisses, type SettingTable } from "./table.ts";

const QUORUM_HINT = "For a recommendation, add limits: --p99 MS --staleness P --survive nodes=1";

/** Formats the table and the answer of each question. */
export function formatAnswers(answers: readonly Findings[], layout: TableOptions): TextLine[] {
  const measurements = formatAllMeasurements(answers, layout);
  return answers.flatMap((findings, i) => formatAnswer(findings, measurements[i]!, layout));
}

function formatAnswer(
  findings: Findings,
  measurements: readonly TextLine[],
  layout: TableOptions,
): TextLine[] {
  const { question, answer } = findings;
  const name = formatQuestionLabel(question);
  const text = answer && formatAnswerLines(splitSentences(answer.text), layout.width);
  const conclusion = text ? ["", ...text, ...listTradeoffLines(findings, layout)] : [];
  const workload = describeWorkloads([findings], layout);
  const lines = [...workload, ...measurements, ...conclusion];
  return name === "" ? lines : [`${name}:`, ...lines, ""];
}

/** Returns a line for each different workload that has properties to state. */
function describeWorkloads(answers: readonly Findings[], { width }: TableOptions): TextLine[] {
  const lines = answers.flatMap(({ question: { source }, survey }) => {
    const decidingProperties = survey.listRuns()[0]?.row.decidingProperties;
    const text = formatProperties({ properties: source.properties, decidingProperties });
    return text === "" ? [] : [`Workload ${source.name}: ${text}.`];
  });
  return [...new Set(lines)].flatMap((line) => wrapText(line, width));
}

function formatAllMeasurements(answers: readonly Findings[], layout: TableOptions): TextLine[][] {
  const tables = answers.map(({ question, survey, advice, answer }): SettingTable => {
    const runs = survey.listRuns().map(({ row }) => row);
    if (advice === undefined) return { rows: survey.summarize(true), runs };
    const rows = advice.checked.map(({ row }) => row);
    if (answer === undefined) return { rows, runs };
    const misses = layout.isVerbose ? undefined : listMisses(advice, question.requirements);
    return { rows, runs, recommended: advice.best, misses };
  });
  const lines = formatSettingTables(tables, layout);
  return answers.map((findings, i) => formatMeasurements(findings, lines[i]!, layout));
}

function formatMeasurements(
  findings: Findings,
  table: readonly TextLine[],
  { width, isVerbose }: TableOptions,
): TextLine[] {
  const { question, survey, advice, answer, warnings } = findings;
  if (advice === undefined) {
    const rows = survey.summarize(true);
    const count = `only ${rows.length} of ${survey.settings} settings were measured`;
    const isCutLater = rows.length === survey.settings;
    const reason = isCutLater ? "only the first runs of each setting were measured" : count;
    return [
      ...table,
      ...(rows.length === 0 ? [] : [""]),
      `${reason}: too few for a recommendation`,
    ];
  }
  const required = describeRequirements(question.requirements).join("; ");
  const mode = survey.getReadMode();
  const rows = advice.checked.map(({ row }) => row);
  const clientNotes = rows.filter(hasOwnClient).flatMap((row) => {
    const client = nameClient(row.client!.mode);
    return wrapText(`The row of ${formatQuorumName(row)} is for ${client}.`, width);
  });
  const exception = clientNotes.length > 0 ? " unless noted" : "";
  const omissions = mode && nameOmissions(mode);
  const runsNote = `${describeRuns(findings)}${omissions ? `, ${omissions}${exception}` : ""}.`;
  const title = [required && `Required: ${required}.`, runsNote];
  const heading = wrapText(title.filter(Boolean).join(" "), width);
  if (answer !== undefined && !isVerbose) return [...heading, ...clientNotes, ...table];
  if (answer === undefined) return [...table, ...heading];
  // The warnings are among the notes.
  const about = answer.about.filter((text) => !warnings.includes(text));
  const { best, nearest } = advice;
  const closest = nearest && `The closest setting is ${formatQuorumName(nearest.row)}`;
  const opening = closest
    ? [`${closest}, but ${describeShortfalls(nearest, question.requirements)}.`]
    : best
      ? [`In detail, for ${formatQuorumName(best)}:`]
      : [];
  const details = [...opening, ...about, ...answer.others];
  return [...table, ...clientNotes, "", ...details.map(toSingleLine)];
}

function describeRuns({ question: { repeats }, survey }: Findings): string {
  const rounds = survey.listRuns()[0]?.row.rounds?.slices.length ?? 1;
  if (repeats > 1) return `Each row pools ${repeats} runs on fresh clusters`;
  if (rounds === 1) return "One run of each setting";
  return `The settings alternate on one cluster, in ${rounds} rounds`;
}

/** The answer itself names a single trade-off. */
function listTradeoffLines(
  { advice, question, survey }: Findings,
  { width }: TableOptions,
): TextLine[] {
  const tradeoffs = advice ? listTradeoffs(advice, question.requirements) : [];
  if (tradeoffs.length < 2) return [];
  const mode = survey.getReadMode();
  return [
    ...formatTradeoffs(tradeoffs, question.requirements, width),
    ...(mode ? wrapText(`These values need reads with ${formatModeOption(mode)}.`, width) : []),
  ];
}

/**
 * Formats the combinations of engines and nodes, and then the answers across them. Without
 * `isVerbose`, several combinations get one line each.
 */
export function formatSizings(
  sizings: readonly Sizing[],
  answers: readonly Findings[],
  program: string,
  layout: TableOptions,
): TextLine[] {
  const isSingle = answers.length === 1;
  const shown = answers.filter(({ partial }) => isSingle || layout.isVerbose || partial);
  const measurements = formatAllMeasurements(shown, layout);
  const tables = shown.flatMap((findings, i) => {
    const name = formatQuestionLabel(findings.question);
    return [...(name === "" ? [] : [`${name}:`]), ...measurements[i]!, ""];
  });
  const overview = isSingle ? [] : [...formatOverview(answers), ...describeHedging(answers), ""];
  const warnings = answers.flatMap((findings) => findings.warnings);
  const conclusions = sizings.flatMap(({ document }) => {
    const about = document.about.filter((text) => !warnings.includes(text));
    const { confirm } = document;
    return [
      ...formatAnswerLines([...splitSentences(formatSizing(document)), ...about], layout.width),
      ...(isSingle ? listTradeoffLines(answers[0]!, layout) : []),
      ...(confirm ? ["To confirm it on processes:", `  ${program} ${formatCommand(confirm)}`] : []),
    ];
  });
  return [...describeWorkloads(answers, layout), ...tables, ...overview, ...conclusions];
}

/**
 * Formats the closing text: a table of all recommendations, or a hint on how to get a
 * recommendation.
 */
export function formatOverview(answers: readonly Findings[]): TextLine[] {
  const [{ question, advice, isWithheld }] = answers as readonly [Findings];
  const names = Object.keys(question.factors);
  if (!hasRequirements(question)) {
    if (advice === undefined || isWithheld || answers.some((each) => each.failedCheck)) return [];
    if (names.includes("nodes"))
      return ["One answer across engines and nodes needs at least one limit.", QUORUM_HINT];
    return names.length === 0 ? ["", QUORUM_HINT] : [QUORUM_HINT];
  }
  if (names.length === 0) return [];
  const hasLoss = answers.some(({ advice }) => {
    return advice?.best && getRecommendedValues(advice.best).duringLoss;
  });
  const lines = answers.map((findings) => {
    const { question, advice } = findings;
    const best = advice?.best && getRecommendedValues(advice.best);
    const outage = best?.duringLoss && summarizeOutage(best.duringLoss);
    return [
      ...names.map((name) => String(question.factors[name] ?? "")),
      formatAdvice(findings),
      formatNanoseconds(best?.readLatencyNs.p99 || undefined),
      formatNanoseconds(best?.writeLatencyNs.p99 || undefined),
      ...(hasLoss ? [formatNanoseconds(outage?.p99Ns || undefined)] : []),
    ];
  });
  const p99s = ["read p99", "write p99", ...(hasLoss ? ["p99 during the loss"] : [])];
  return formatTable({ head: [...names, "answer", ...p99s], rows: lines });
}

function formatAdvice({ question, advice, failedCheck }: Findings): string {
  if (failedCheck !== undefined) return "none (the engine failed a check)";
  if (advice === undefined) return "measurement incomplete";
  if (advice.best === undefined) return "none";
  const risk = isDurable(advice.best, question.requirements)
    ? ""
    : " (can lose acknowledged writes)";
  const name = formatWithClient(advice.best);
  return `${name}${advice.best.unmodelledWork ? "?" : ""}${risk}`;
}
