// Builds the answer of `choose`: the recommended engine, and how certain the recommendation is. A
// row's `wishes` are the user's requirements with their verdicts; `wish` is the text of one.

import {
  findFasterUndecided,
  findRivalEngines,
  isContender,
  isRanked,
  isUnconfirmed,
  listNotMeasured,
  mayMeetRequirements,
  meetsAllRequirements,
} from "../../../reports/analysis/choice-rivals.ts";
import { formatNanoseconds, formatRate, joinWithConjunction } from "../../../reports/format.ts";
import type { Choice, ChoiceRow, EvaluatedRequirement } from "../../../reports/model/choice.ts";
import { describeCandidates, findLossBound } from "../../../reports/text/choice-candidates.ts";
import {
  adviseOnRace,
  describeAdvantage,
  describeMiss,
  describeNotMeasured,
  describeSustainedRun,
  describeTraceShares,
  describeTrialsNeeded,
  explainRivals,
  formatEngineLabel,
  formatFactor,
  hasSameDurability,
} from "../../../reports/text/choice-sentences.ts";
import { describeLeftOut } from "../../../reports/text/left-out-text.ts";
import type { Ordering } from "./ordering.ts";
import type { Requirement } from "./requirements.ts";
import { LEADERS_MAX, SUSTAINED_FRACTION, SUSTAINED_SECONDS_MIN } from "./sustained-run.ts";

type RankedRows = Ordering & Pick<Choice, "rows" | "ratePerSec" | "leftOutShare" | "leaders">;

/** @param ranked has one row per engine, sorted with the fastest first */
export function buildAnswer(
  ranked: RankedRows,
  requirements: readonly Requirement[],
): Choice["answer"] {
  const { rows, leftOutShare } = ranked;
  if (leftOutShare === undefined || !rows.some(isRanked)) {
    const { engines, text } = recommend(ranked, requirements);
    const isRace = ranked.candidates !== undefined && engines.length > 0 && rows.length > 1;
    const percent = isRace ? findLossBound(ranked, engines[0]!).percent : undefined;
    const bound = percent !== undefined && { lossBoundPercent: percent };
    return { engines, text: [text, ...describeTraceShares(rows)].join(" "), ...bound };
  }
  const scope = "The measurements cover only the other commands.";
  return { engines: [], text: `${describeLeftOut(leftOutShare)}. ${scope}` };
}

function recommend(ranked: RankedRows, requirements: readonly Requirement[]): Choice["answer"] {
  const { rows, ratePerSec, leaders = [] } = ranked;
  const eligible = rows.filter((row) => {
    return meetsAllRequirements(row) && (leaders.length === 0 || leaders.includes(row.engine));
  });
  const undecidedRows = rows.filter(mayMeetRequirements);
  const names = eligible.map(({ engine }) => engine);
  // Engines are compared trial by trial, so the one with the best median may still have lost.
  const unbeaten = eligible.find(({ engine }) => {
    if (ranked.candidates !== undefined) return ranked.candidates.includes(engine);
    return !ranked.pairs.some(({ faster, slower }) => slower === engine && names.includes(faster));
  });
  const outrunBy = rows.find(({ engine }) => engine === unbeaten?.sustained?.outrunBy);
  const best = outrunBy && outrunBy.misses === undefined ? undefined : unbeaten?.engine;
  if (best === undefined && isUnconfirmed(ranked)) {
    return { engines: [], text: describeUnconfirmed(ranked, unbeaten) };
  }
  const limits = requirements.map(({ text }) => text);
  const missing = listNotMeasured(rows);
  const measured = rows.filter(({ failure }) => failure === undefined);
  if (missing.length > 0 && (best === undefined || measured.length === 1)) {
    const goal = ratePerSec === undefined ? "work" : "sustain the rate";
    const rest =
      best === undefined
        ? `and no other engine was shown to ${limits.length > 0 ? "meet the limits" : goal}`
        : `so ${best} could not be compared with any engine`;
    return { engines: [], text: `Inconclusive: ${describeNotMeasured(missing)}, ${rest}.` };
  }
  if (best === undefined) {
    return { engines: [], text: describeNoRecommendation(ranked, undecidedRows, limits) };
  }
  return describeRecommendation(ranked, unbeaten!, eligible, limits);
}

const NO_SUSTAINED_RUN =
  "No engine ran without a pause for longer than a trial; --seconds " +
  `${(LEADERS_MAX * SUSTAINED_SECONDS_MIN) / SUSTAINED_FRACTION} adds a sustained run.`;

function describeRecommendation(
  ranked: RankedRows,
  bestRow: ChoiceRow,
  eligible: readonly ChoiceRow[],
  limits: readonly string[],
): Choice["answer"] {
  const { rows, ratePerSec } = ranked;
  const { engine: best, opsPerSec, p99Ns, sustained } = bestRow;
  const others = eligible.flatMap(({ engine }) => (engine === best ? [] : engine));
  const equal = others.filter((name) => {
    if (ranked.candidates?.includes(name) === false) return false;
    return ranked.equal.some((pair) => pair.includes(best) && pair.includes(name));
  });
  const engines = [best, ...equal];
  const labels = engines.map((name) => formatEngineLabel(name, rows));
  const contenders = findRivalEngines(ranked, best).map((name) => formatEngineLabel(name, rows));
  const confirmation = [
    ...(sustained ? [`${labels[0]} ${describeSustainedRun(sustained)}.`] : []),
    ...(ranked.leaders?.length === 0 ? [NO_SUSTAINED_RUN] : []),
  ];
  const offered = `${formatRate(ratePerSec ?? opsPerSec)} operations/s`;
  const rate = ratePerSec
    ? `a p99 response time of ${formatNanoseconds(p99Ns)} at ${offered}`
    : offered;
  // A faster engine may have exceeded a limit.
  const led =
    rows[0]!.engine === best || limits.length === 0
      ? "led"
      : "led among the engines that meet the limits,";
  if (rows.length === 1) {
    const limitsClause = limits.length === 0 ? "" : ` and meets ${joinWithConjunction(limits)}`;
    const text = `${labels[0]} reached ${rate}${limitsClause}. No other engine was measured.`;
    return { engines, text: [text, ...confirmation].join(" ") };
  }
  const known = describeCandidates(ranked, best);
  const lossBoundPercent = known ? findLossBound(ranked, best).percent : undefined;
  const answered = { ...ranked, answer: { engines, text: "", lossBoundPercent } };
  const advice = adviseOnRace(answered);
  const undecided = known
    ? `${known} ${labels[0]} reached ${rate}${advice ? `; ${advice}` : ""}.`
    : `${joinWithConjunction(labels)} ${led} with ${rate}, but ` +
      `${joinWithConjunction(contenders)} may be as fast: ${explainRivals([answered])}.`;
  const decided =
    findFasterUndecided(rows, best).length === 0
      ? `Recommended: ${joinWithConjunction(labels, "or")} (${rate}).`
      : `No clear winner: ${labels[0]} reached ${rate}.`;
  const sentences = [
    contenders.length === 0 ? decided : undecided,
    ...(equal.length === 0 ? [] : [`${joinWithConjunction(labels)} are equally fast.`]),
    ...(known ? [] : describeLead(best, eligible, ranked)),
    ...(limits.length === 0
      ? []
      : [
          `${joinWithConjunction(labels)} ${equal.length === 0 ? "meets" : "meet"} ` +
            `${joinWithConjunction(limits)}.`,
        ]),
    ...confirmation,
    ...describeRuledOut(rows, bestRow),
    ...describeFasterUndecided(rows, best),
    ...describeUnsustained(rows),
  ];
  return { engines, text: sentences.join(" ") };
}

/** Names the faster engines that were ruled out, and the engines that failed. */
function describeRuledOut(rows: readonly ChoiceRow[], best: ChoiceRow): string[] {
  const faster = rows.slice(0, rows.indexOf(best)).flatMap((row) => {
    const { engine, misses, wishes = [], sustained } = row;
    const reason = misses ? `it ${describeMiss(misses[0]!, wishes)}` : sustained?.problem;
    if (reason === undefined) return [];
    return `${formatEngineLabel(engine, rows)} was faster in the trials, but ${reason}.`;
  });
  const failed = rows.filter(({ failure, notMeasured }) => failure !== undefined && !notMeasured);
  if (failed.length === 0) return faster;
  const names = joinWithConjunction(failed.map(({ engine }) => engine));
  return [...faster, `${names} failed, and ${failed.length === 1 ? "is" : "are"} excluded.`];
}

/** @param outrun the leader that the other one's sustained run contradicts, if there is one */
function describeUnconfirmed(
  { rows, leaders, candidates }: RankedRows,
  outrun: ChoiceRow | undefined,
): string {
  const label = (engine: string) => formatEngineLabel(engine, rows);
  const ruledOut = rows.filter((row) => leaders!.includes(row.engine) && !isContender(row));
  const unconfirmed = rows.filter(
    (row) =>
      !leaders!.includes(row.engine) &&
      isContender(row) &&
      candidates?.includes(row.engine) !== false,
  );
  const faster = rows.find(({ engine }) => engine === outrun?.sustained?.outrunBy);
  const sentences = ruledOut.map(({ engine, sustained, failure, misses }) => {
    const limits = misses && `it does not meet ${joinWithConjunction(misses)}`;
    const reason = failure ?? limits ?? sustained?.problem ?? "it may not meet the limits";
    return `${label(engine)} is not recommended: ${reason}.`;
  });
  if (faster !== undefined) {
    const [name, other] = [label(faster.engine), label(outrun!.engine)];
    sentences.push(
      faster.sustained!.problem === undefined
        ? `${name} was faster than ${other} in them.`
        : `${name} was still faster than ${other}; leave it out to choose among the others.`,
    );
  } else if (unconfirmed.length > 0) {
    const names = joinWithConjunction(unconfirmed.map(({ engine }) => label(engine)));
    sentences.push(`${names} had no sustained run; leave the leaders out to get one.`);
  }
  return ["Inconclusive: the sustained runs did not confirm the trials.", ...sentences].join(" ");
}

function describeUnsustained(rows: readonly ChoiceRow[]): string[] {
  const names = rows.flatMap(({ engine, shortfall }) => {
    return shortfall === undefined ? [] : formatEngineLabel(engine, rows);
  });
  return names.length === 0 ? [] : [`${joinWithConjunction(names)} did not sustain the rate.`];
}

function describeNoRecommendation(
  { rows, ratePerSec }: RankedRows,
  undecidedRows: readonly ChoiceRow[],
  limits: readonly string[],
): string {
  if (rows.every(({ failure }) => failure !== undefined)) return "No engine could be measured.";
  const offered = `${formatRate(ratePerSec)} operations/s`;
  if (!rows.some(isRanked))
    return `No engine sustains ${offered}. Try a lower --rate, or more --clients.`;
  if (undecidedRows.length === 0)
    return `No engine meets ${joinWithConjunction(limits)}${ratePerSec ? ` at ${offered}` : ""}.`;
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
    `${names} had ${describeAdvantage(faster[0]!)} and may also meet the limits: ` +
      `${describeUndecided(undecided)}.`,
  ];
}

/** Describes the best engine's lead over the next slower engine that offers the same guarantees. */
function describeLead(best: string, eligible: readonly ChoiceRow[], ranked: RankedRows): string[] {
  const { pairs, ratePerSec } = ranked;
  const known = pairs.filter((pair) => pair.faster === best && hasSameDurability(pair, eligible));
  const [next] = eligible.flatMap(({ engine }) => known.filter(({ slower }) => slower === engine));
  if (next === undefined) return [];
  const [faster, slower] = [
    formatEngineLabel(next.faster, eligible),
    formatEngineLabel(next.slower, eligible),
  ];
  const [factor, range] = formatFactor(next, ranked);
  const times = `${factor} times`;
  const lead = ratePerSec
    ? `The p99 of ${slower} was ${times} that of ${faster}`
    : `${faster} was ${times} as fast as ${slower}`;
  return [`${lead}${range}.`];
}
