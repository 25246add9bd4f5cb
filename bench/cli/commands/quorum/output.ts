// Formats the output of `quorum`: one recommendation for each "question", which is a combination of
// the listed flag values. A question's `survey` holds its measurements of the quorum settings.

import { formatProperties } from "../../../../reports/analysis/properties.ts";
import { formatCommand } from "../../../../reports/format.ts";
import { toSingleLine } from "../../../../reports/text/layout/plain-text.ts";
import { formatTable, type TextLine } from "../../../../reports/text/layout/table.ts";
import {
  formatAnswerLines,
  splitSentences,
  wrapText,
} from "../../../../reports/text/layout/wrap.ts";
import {
  buildCentreTable,
  hasUnlikeCentres,
} from "../../../../reports/text/quorum/centre-table.ts";
import { getRecommendedValues } from "../../../methods/quorum/advice.ts";
import { describeRequirements, formatQuorumName } from "../../../methods/quorum/answer/answer.ts";
import { describeHedging } from "../../../methods/quorum/answer/hedging.ts";
import {
  formatModeOption,
  hasOwnClient,
  isDefaultMode,
  nameClient,
  nameOmissions,
} from "../../../methods/quorum/answer/read-mode.ts";
import { formatSizing } from "../../../methods/quorum/answer/result.ts";
import { describeShortfalls } from "../../../methods/quorum/answer/shortfalls.ts";
import type { Sizing } from "../../../methods/quorum/answer/sizing.ts";
import { listTradeoffs } from "../../../methods/quorum/answer/tradeoffs.ts";
import {
  describeCluster,
  type Findings,
  formatQuestionLabel,
} from "../../../methods/quorum/findings.ts";
import type { TableOptions } from "../../terminal/column-omissions.ts";
import { formatOverview } from "./overview.ts";
import { formatSettingTables, formatTradeoffs, listMisses, type SettingTable } from "./table.ts";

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
  const lines = answers.flatMap(({ question: { source, run }, survey }) => {
    const decidingProperties = survey.listRuns()[0]?.row.decidingProperties;
    const text = formatProperties({ properties: run.workload.properties, decidingProperties });
    return text === "" ? [] : [`Workload ${source.name}: ${text}.`];
  });
  return [...new Set(lines)].flatMap((line) => wrapText(line, width));
}

function formatAllMeasurements(answers: readonly Findings[], layout: TableOptions): TextLine[][] {
  const tables = answers.map(({ question, survey, advice, answer }): SettingTable => {
    const runs = survey.listRuns().map(({ row }) => row);
    const required = question.requirements;
    if (advice === undefined) return { rows: survey.summarize(true), runs, required };
    const rows = advice.checked.map(({ row }) => row);
    if (answer === undefined) return { rows, runs, required };
    const misses = layout.isVerbose ? undefined : listMisses(advice, required);
    return { rows, runs, required, recommended: advice.best, misses };
  });
  const lines = formatSettingTables(tables, layout);
  return answers.map((findings, i) => {
    const centres = formatCentres([findings], layout);
    const table = [...lines[i]!, ...(centres.length > 0 ? ["", ...centres] : [])];
    return formatMeasurements(findings, table, layout);
  });
}

/** Names the cluster, and says what the latency of its writes includes. */
export function formatConditions(answers: readonly Findings[], { width }: TableOptions) {
  const rows = answers.flatMap(({ survey }) => survey.summarize().slice(0, 1));
  const policies = new Set(rows.flatMap((row) => (row.updateLatencyNs ? row.conflicts! : [])));
  const reads = [...policies].map((policy) => {
    return policy === "lww"
      ? "Under lww, an update first reads its record to merge a field, and only its write counts."
      : `Under ${policy}, a write first reads its record, and its latency includes that read.`;
  });
  return [describeCluster(answers), ...reads].flatMap((line) => wrapText(line, width));
}

/** Without `isVerbose`, only the answers are shown, and only if their data centres differ. */
export function formatCentres(answers: readonly Findings[], layout: TableOptions): TextLine[] {
  const entries = answers.flatMap(({ question, survey, advice, answer }) => {
    if (!layout.isVerbose && !survey.listRuns().some(({ row }) => hasUnlikeCentres(row))) return [];
    const chosen = answer && !layout.isVerbose && (advice?.best ?? advice?.nearest?.row);
    const label = answers.length > 1 ? `${formatQuestionLabel(question)}, ` : "";
    return (chosen ? [chosen] : survey.summarize(true)).flatMap((row) => {
      const { byCentre = {}, hasSteps } = getRecommendedValues(row);
      return Object.entries(byCentre).map(([centre, own]) => {
        const { readLatencyNs: read, writeLatencyNs: write } = own;
        const requests: Record<string, typeof read> = hasSteps ? { step: read } : { read, write };
        return { name: label + formatQuorumName(row), centre, requests };
      });
    });
  });
  if (entries.length === 0) return [];
  const title = "By data centre; the other latencies are those of the slowest:";
  return [title, ...formatTable(buildCentreTable(entries), layout.width)];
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
  const mode = survey.getReadMode();
  const rows = advice.checked.map(({ row }) => row);
  const clientNotes = rows.filter(hasOwnClient).flatMap((row) => {
    const client = nameClient(row.client!.mode);
    return wrapText(`The row of ${formatQuorumName(row)} is for ${client}.`, width);
  });
  const exception = clientNotes.length > 0 ? " unless noted" : "";
  const omissions = mode && nameOmissions(mode);
  const runsNote = `${describeRuns(findings)}${omissions ? `, ${omissions}${exception}` : ""}.`;
  const title = [formatRequired(findings), runsNote];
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

/** Returns an empty string if nothing is required. */
function formatRequired({ question }: Findings): string {
  const required = describeRequirements(question.requirements).join("; ");
  return required && `Required: ${required}.`;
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
    ...(mode && !isDefaultMode(mode)
      ? wrapText(`These values need reads with ${formatModeOption(mode)}.`, width)
      : []),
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
  const chosen = sizings.flatMap(({ leader }) => (leader && !shown.includes(leader) ? leader : []));
  const centres = formatCentres(chosen, layout);
  const overview = isSingle
    ? []
    : [
        ...wrapText(formatRequired(answers[0]!), layout.width),
        ...formatOverview(answers),
        ...describeHedging(answers),
        ...(centres.length > 0 ? ["", ...centres, ""] : [""]),
      ];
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
