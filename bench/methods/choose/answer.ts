// Builds the answer of `choose`: the recommended engine, and how certain the recommendation is. A
// row's `wishes` are the user's requirements with their verdicts; `wish` is the text of one.

import type { Choice, ChoiceRow, EvaluatedRequirement } from "../../../reports/model/choice.ts";
import {
  describeNotMeasured,
  describeTrialsNeeded,
  explainRivals,
  findFasterUndecided,
  findRivalEngines,
  formatEngineLabel,
  formatSpeedupRange,
  hasSameDurability,
  joinWithConjunction,
  listNotMeasured,
  mayMeetRequirements,
  meetsAllRequirements,
} from "../../../reports/text/choice-sentences.ts";
import { formatDigits, formatRate } from "../../../reports/text/format.ts";
import type { Ordering } from "./ordering.ts";
import type { Requirement } from "./requirements.ts";

/** @param rows one row per engine, sorted with the fastest first */
export function buildAnswer(
  rows: ChoiceRow[],
  ordering: Ordering,
  requirements: readonly Requirement[],
): Choice["answer"] {
  const eligible = rows.filter(meetsAllRequirements);
  const undecidedRows = rows.filter(mayMeetRequirements);
  const names = eligible.map(({ engine }) => engine);
  // Engines are compared trial by trial, so the one with the best median may still have lost.
  const best = names.find((name) => {
    return !ordering.pairs.some(({ faster, slower }) => slower === name && names.includes(faster));
  });
  const others = names.filter((name) => name !== best);
  const limits = requirements.map(({ text }) => text);
  const missing = listNotMeasured(rows);
  const measured = rows.filter(({ failure }) => failure === undefined);
  if (missing.length > 0 && (best === undefined || measured.length === 1)) {
    const rest =
      best === undefined
        ? `and no other engine was shown to ${limits.length > 0 ? "meet the limits" : "work"}`
        : `so ${best} could not be compared with any engine`;
    return { engines: [], text: `Inconclusive: ${describeNotMeasured(missing)}, ${rest}.` };
  }
  if (best === undefined) {
    return { engines: [], text: describeNoRecommendation(rows, undecidedRows, limits) };
  }
  const equal = others.filter((name) => {
    return ordering.equal.some((pair) => pair.includes(best) && pair.includes(name));
  });
  const engines = [best, ...equal];
  const labels = engines.map((name) => formatEngineLabel(name, rows));
  const contenders = findRivalEngines({ rows, ...ordering }, best).map((name) =>
    formatEngineLabel(name, rows),
  );
  const rate = `${formatRate(eligible[names.indexOf(best)]!.opsPerSec)} operations/s`;
  // A faster engine may have exceeded a limit.
  const led = rows[0]!.engine === best ? "led" : "led among the engines that meet the limits,";
  if (rows.length === 1) {
    const limitsClause = limits.length === 0 ? "" : ` and meets ${joinWithConjunction(limits)}`;
    return {
      engines,
      text: `${labels[0]} reached ${rate}${limitsClause}. No other engine was measured.`,
    };
  }
  const sentences = [
    contenders.length === 0
      ? `Recommended: ${joinWithConjunction(labels, "or")} (${rate}).`
      : `${joinWithConjunction(labels)} ${led} with ${rate}, but ` +
        `${joinWithConjunction(contenders)} may be as fast: ` +
        `${explainRivals([{ answer: { engines, text: "" }, rows, ...ordering }])}.`,
    ...(equal.length === 0 ? [] : [`${joinWithConjunction(labels)} are equally fast.`]),
    ...describeLead(best, eligible, ordering),
    ...(limits.length === 0
      ? []
      : [
          `${joinWithConjunction(labels)} ${equal.length === 0 ? "meets" : "meet"} ` +
            `${joinWithConjunction(limits)}.`,
        ]),
    ...describeFasterUndecided(rows, best),
  ];
  return { engines, text: sentences.join(" ") };
}

function describeNoRecommendation(
  rows: readonly ChoiceRow[],
  undecidedRows: readonly ChoiceRow[],
  limits: readonly string[],
): string {
  if (rows.every(({ failure }) => failure !== undefined)) return "No engine could be measured.";
  if (undecidedRows.length === 0) return `No engine meets ${joinWithConjunction(limits)}.`;
  const names = joinWithConjunction(
    undecidedRows.map(({ engine }) => formatEngineLabel(engine, rows)),
  );
  const undecided = undecidedRows.flatMap(({ wishes: requirements = [] }) =>
    requirements.filter(isUndecided),
  );
  const texts = [...new Set(undecided.map(({ wish }) => wish))];
  return (
    `Inconclusive: ${names} may or may not meet ${joinWithConjunction(texts)}: ` +
    `${describeUndecided(undecided)}.`
  );
}

function describeUndecided(undecided: readonly EvaluatedRequirement[]): string {
  if (undecided.some(({ interval }) => interval !== undefined))
    return describeTrialsNeeded(undecided);
  return (
    undecided.find(({ problem }) => problem)?.problem ?? "this traffic does not produce the metric"
  );
}

function isUndecided({ verdict }: EvaluatedRequirement): boolean {
  return verdict === "undecided";
}

/** Names the engines that were faster than the recommended one and may also meet the limits. */
function describeFasterUndecided(rows: ChoiceRow[], best: string): string[] {
  const engines = findFasterUndecided(rows, best);
  const faster = rows.filter(({ engine }) => engines.includes(engine));
  if (faster.length === 0) return [];
  const names = joinWithConjunction(faster.map(({ engine }) => formatEngineLabel(engine, rows)));
  const undecided = faster.flatMap(({ wishes: requirements = [] }) =>
    requirements.filter(isUndecided),
  );
  return [
    `${names} had higher throughput and may also meet the limits: ${describeUndecided(undecided)}.`,
  ];
}

/** Describes the best engine's lead over the next slower engine that offers the same guarantees. */
function describeLead(best: string, eligible: readonly ChoiceRow[], { pairs }: Ordering): string[] {
  const known = pairs.filter((pair) => pair.faster === best && hasSameDurability(pair, eligible));
  const [next] = eligible.flatMap(({ engine }) => known.filter(({ slower }) => slower === engine));
  if (next === undefined) return [];
  const [faster, slower] = [
    formatEngineLabel(next.faster, eligible),
    formatEngineLabel(next.slower, eligible),
  ];
  return [
    `${faster} was ${formatDigits(next.ratio)} times as fast as ${slower} ` +
      `(${formatSpeedupRange(next)}).`,
  ];
}
