// Formats the output of `quorum`: one recommendation for each "question", which is a combination of
// the listed flag values. A question's `survey` holds its measurements of the quorum settings.

import { formatCommand, formatNanoseconds } from "../../../../reports/format.ts";
import { explainLostUpdates } from "../../../../reports/text/lost-updates.ts";
import { formatTable, type TextLine, withStyle } from "../../../../reports/text/table.ts";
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
import { describeHedging } from "../../../methods/quorum/hedging.ts";
import { formatSizing } from "../../../methods/quorum/result.ts";
import type { Sizing } from "../../../methods/quorum/sizing.ts";
import type { CliContext } from "../../context.ts";
import { getOutputWidth } from "../../terminal/print-lines.ts";
import { formatPartialSweep, formatSweep } from "./table.ts";

const QUORUM_HINT = "For a recommendation, add limits: --p99 MS --staleness P --survive nodes=1";

export function formatAnswer(
  { question, survey, warnings, advice, answer }: Findings,
  width: number,
): TextLine[] {
  const name = formatQuestionLabel(question);
  const runs = survey.listRuns().map(({ row }) => row);
  const lines =
    advice === undefined
      ? formatPartialSweep(survey.summarize(true), survey.settings, width, runs)
      : formatSweep(advice, warnings, width, answer, runs);
  return name === "" ? lines : [`${name}:`, ...lines, ""];
}

/**
 * Formats the answers across engines and nodes, and then the combinations. Only a recommended
 * combination keeps its details, which would bury the answer if all had them.
 */
export function formatSizings(
  sizings: readonly Sizing[],
  answers: readonly Findings[],
  context: CliContext,
): TextLine[] {
  const top = sizings.flatMap(({ document }) => {
    const { about, confirm } = document;
    const command = confirm && `  ${context.program} ${formatCommand(confirm)}`;
    const details = [...about, ...(command ? ["To confirm it on processes:", command] : [])];
    return [withStyle("bold", formatSizing(document)), ...details.map((line) => `  ${line}`), ""];
  });
  const tables = answers.flatMap((findings) => {
    const hasDetails =
      answers.length === 1 || sizings.some(({ leader }) => leader?.question === findings.question);
    const { advice, answer, warnings } = findings;
    const best = advice?.best && `The best setting here is ${formatQuorumName(advice.best)}.`;
    const brief = answer && { text: best ?? answer.text, about: [...warnings], others: [] };
    const shown = hasDetails ? findings : { ...findings, answer: brief };
    return formatAnswer(shown, getOutputWidth(context));
  });
  // Each table names its profile, but lost updates need to be explained only once.
  const runs = answers.map(({ survey }) => survey.listRuns().map(({ row }) => row));
  const explanations = new Set<TextLine | undefined>(runs.map(explainLostUpdates));
  const once = tables.filter((line, i) => !explanations.has(line) || tables.indexOf(line) === i);
  const overview = [...formatOverview(answers), ...describeHedging(answers), ""];
  return [...top, ...(answers.length > 1 ? overview : []), ...once];
}

/**
 * Formats the closing text: a table of all recommendations, or a hint on how to get a
 * recommendation.
 */
export function formatOverview(answers: readonly Findings[]): TextLine[] {
  const [{ question, advice, isWithheld }] = answers as readonly [Findings];
  const names = Object.keys(question.factors);
  if (!hasRequirements(question)) {
    if (advice === undefined || isWithheld) return [];
    if (names.includes("engine") || names.includes("nodes"))
      return ["One answer across engines and nodes needs at least one limit.", QUORUM_HINT];
    return names.length === 0 ? ["", QUORUM_HINT] : [QUORUM_HINT];
  }
  if (names.length === 0) return [];
  const hasLoss = answers.some(({ advice }) => advice?.best?.duringLoss);
  const lines = answers.map(({ question: { factors, requirements }, advice }) => {
    const lossP99s = (advice?.best?.duringLoss ?? []).flatMap((loss) => {
      return [loss.readLatencyNs.p99, loss.writeLatencyNs.p99];
    });
    return [
      ...names.map((name) => String(factors[name] ?? "")),
      formatAdvice(advice, requirements),
      formatNanoseconds(advice?.best?.readLatencyNs.p99 || undefined),
      formatNanoseconds(advice?.best?.writeLatencyNs.p99 || undefined),
      ...(hasLoss ? [formatNanoseconds(Math.max(0, ...lossP99s) || undefined)] : []),
    ];
  });
  const p99s = ["read p99", "write p99", ...(hasLoss ? ["p99 during the loss"] : [])];
  return formatTable({ head: [...names, "answer", ...p99s], rows: lines });
}

function formatAdvice(advice: QuorumAdvice | undefined, requirements: QuorumRequirements): string {
  if (advice === undefined) return "measurement incomplete";
  if (advice.best === undefined) return "none";
  const risk = isDurable(advice.best, requirements) ? "" : " (can lose acknowledged writes)";
  return `${formatQuorumName(advice.best)}${risk}`;
}
