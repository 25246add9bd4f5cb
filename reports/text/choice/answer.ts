// States the answer of `choose` and `start`. Only a lead that is shown is "recommended". A row's
// `wishes` are the user's requirements with their verdicts; `wish` is the text of one.

import {
  type ChoiceLead,
  findChoiceLead,
  findLossBound,
  findUnbeaten,
  type LeadObstacle,
  type RankedChoice,
  selectWinners,
} from "../../analysis/choice/lead.ts";
import { sortChoiceRows } from "../../analysis/choice/metrics.ts";
import {
  findFasterUndecided,
  findRivalEngines,
  isContender,
  isRanked,
  isRuledOut,
  isUnconfirmed,
  listNotMeasured,
  listScratchOnly,
  mayMeetRequirements,
} from "../../analysis/choice/rivals.ts";
import { HELD_UP } from "../../analysis/metrics/held-up.ts";
import { formatNanoseconds, formatRate, joinWithConjunction } from "../../format.ts";
import type { Choice, ChoiceRow, EvaluatedRequirement } from "../../model/choice.ts";
import { EQUIVALENT, WITHIN_OVERHEAD } from "../comparison-text.ts";
import {
  capitalize,
  describeOpenLead,
  describeOthers,
  formatShownLead,
  type Margin,
  summarizeLeads,
  type WorkloadLead,
} from "../lead-text.ts";
import { describeLeftOut } from "../left-out-text.ts";
import { stateUnreclaimed } from "../unreclaimed-text.ts";
import {
  adviseOnRace,
  describeAdvantage,
  describeMiss,
  describeNotMeasured,
  describeTrialsNeeded,
  formatEngineLabel,
  toShownInterval,
} from "./sentences.ts";

type AnsweredChoice = Omit<Choice, "starts">;

/** Builds the `answer` that a choice stores. */
export function buildAnswer(ranked: RankedChoice): Choice["answer"] {
  const engines = selectWinners(ranked);
  const isRace = ranked.candidates !== undefined && engines.length > 0 && ranked.rows.length > 1;
  const percent = isRace ? findLossBound(ranked, engines[0]!).percent : undefined;
  const answer = { engines, text: "", ...(percent !== undefined && { lossBoundPercent: percent }) };
  return { ...answer, text: formatChoiceText({ ...ranked, answer }) };
}

/** Returns the whole answer, with what would decide it. */
function formatChoiceText(choice: AnsweredChoice): string {
  return [...describeChoice(choice), ...adviseOnChoice(choice)].join(" ");
}

/** Returns the sentences of the answer. The first is its headline. */
export function describeChoice(choice: AnsweredChoice): string[] {
  return [...describeRanking(choice), ...describeScratchOnly(choice)];
}

/** Names the fastest scratch-only engine and its risk, and what the alternative to it is. */
export function describeScratchOnly(choice: AnsweredChoice): string[] {
  const { rows, answer } = choice;
  const [fastest, ...slower] = listScratchOnly(rows);
  if (fastest === undefined) return [];
  const label = ({ engine }: ChoiceRow) => formatEngineLabel(engine, rows);
  const sentences = [
    `${label(fastest)} reached ${formatSpeed(choice, fastest)}, but only as a scratch store, ` +
      "which a power loss can destroy.",
  ];
  if (slower.length > 0)
    sentences.push(`${joinWithConjunction(slower.map(label))} ran with the same risk.`);
  const safe = rows.find((row) => !row.scratchOnly && isContender(row));
  if (safe === undefined) {
    return [
      ...sentences,
      "No safer engine was shown to qualify. To avoid the risk, use --durability group.",
    ];
  }
  const isSlower = rows.indexOf(safe) < rows.indexOf(fastest);
  const mayWin = fastest.scratchOnly === "passed-over" && !fastest.beaten;
  if ((isSlower && !mayWin) || answer.engines.length === 0) return sentences;
  return [
    ...sentences,
    fastest.scratchOnly === "accepted"
      ? `Of the safer engines, ${label(safe)} was ahead, with ${formatSpeed(choice, safe)}.`
      : "If you can load your data again, add --allow-scratch.",
  ];
}

function describeRanking(choice: AnsweredChoice): string[] {
  const { rows, answer } = choice;
  const lead = findChoiceLead(choice);
  if (lead === undefined) return describeMissingLeader(choice);
  const label = (engine: string) => formatEngineLabel(engine, rows);
  const limits = joinWithConjunction(listLimits(rows));
  const best = rows.find(({ engine }) => engine === lead.leader)!;
  const uncompacted = rows.filter(isRanked).flatMap(({ engine, unreclaimed }) => {
    return unreclaimed === undefined ? [] : stateUnreclaimed(label(engine), unreclaimed);
  });
  if (rows.length === 1) {
    const reached = `${label(best.engine)} reached ${formatSpeed(choice, best)}`;
    const headline = `${reached}${limits && ` and meets ${limits}`}.`;
    return [headline, ...uncompacted, "No other engine was measured."];
  }
  const names = joinWithConjunction(answer.engines.map(label));
  return [
    ...(lead.outcome === "inconclusive"
      ? describeOpenChoice(choice, lead, best)
      : [describeRecommendation(choice, lead, best)]),
    ...uncompacted,
    ...(limits ? [`${names} ${answer.engines.length === 1 ? "meets" : "meet"} ${limits}.`] : []),
    ...describeRuledOut(rows, best),
    ...describeFasterUndecided(rows, best.engine),
  ];
}

function listLimits(rows: readonly ChoiceRow[]): string[] {
  return [...new Set(rows.flatMap(({ wishes = [] }) => wishes.map(({ wish }) => wish)))];
}

function formatSpeed({ ratePerSec }: RankedChoice, { opsPerSec, p99Ns }: ChoiceRow): string {
  const rate = `${formatRate(ratePerSec ?? opsPerSec)} operations/s`;
  return ratePerSec ? `a p99 of ${formatNanoseconds(p99Ns)} at ${rate}` : rate;
}

/** Returns the margin of a lead with the names that people see. */
export function toMargin(choice: RankedChoice, { margin }: ChoiceLead): Margin | undefined {
  if (margin === undefined) return undefined;
  return {
    over: formatEngineLabel(margin.slower, choice.rows),
    ratio: margin.ratio,
    interval: toShownInterval(margin, choice),
    latency: choice.ratePerSec === undefined ? undefined : "p99",
  };
}

function describeRecommendation(choice: AnsweredChoice, lead: ChoiceLead, best: ChoiceRow): string {
  const { rows, answer } = choice;
  const labels = answer.engines.map((engine) => formatEngineLabel(engine, rows));
  const names = joinWithConjunction(labels, "or");
  const margin = toMargin(choice, lead);
  const speed = formatSpeed(choice, best);
  if (lead.outcome === "tie") return `Recommended: ${names}, which are ${EQUIVALENT} at ${speed}.`;
  if (lead.outcome === "win")
    return `Recommended: ${names}${margin ? formatShownLead(margin) : `, with ${speed}`}.`;
  const isChosen = rows.some((row) => row !== best && row.failure === undefined);
  const reason = isChosen ? "that qualifies" : "left, and compared with none";
  return `Recommended: ${names}, the only engine ${reason} (${speed}).`;
}

function describeOpenChoice(choice: AnsweredChoice, lead: ChoiceLead, best: ChoiceRow): string[] {
  const { rows, answer } = choice;
  const label = (engine: string) => formatEngineLabel(engine, rows);
  const { leader, rivals } = lead;
  if (findRivalEngines(choice, leader).length === 0) {
    const doubt = "a faster engine may qualify too: no verdict";
    return [`${label(leader)} reached ${formatSpeed(choice, best)}, but ${doubt}.`];
  }
  const { obstacle } = findLossBound(choice, leader);
  const reason = obstacle && describeLeadObstacle(obstacle, rows, lead.margin?.slower);
  const margin = toMargin(choice, lead);
  const order = sortChoiceRows(rows).map(({ engine }) => engine);
  const isAhead = rivals.every((rival) => order.indexOf(rival) > order.indexOf(leader));
  const named = [leader, lead.margin?.slower];
  const open = [...answer.engines, ...rivals].filter((engine) => !named.includes(engine));
  const losers = rows.filter(
    ({ engine, beaten }) => beaten && ![...named, ...open].includes(engine),
  );
  // An engine that another has beaten cannot be the best, but may be as fast as the leader.
  const slower = losers.filter(({ engine, beaten }) => {
    const isBehind = choice.pairs.some((pair) => pair.faster === leader && pair.slower === engine);
    return isBehind || beaten!.by === leader;
  });
  const defeats = losers
    .filter((row) => !slower.includes(row))
    .map(({ engine, beaten }) => `${label(engine)} is slower than ${label(beaten!.by)}.`);
  const total = rows.filter(({ engine }) => !named.includes(engine)).length;
  const scope = rows.slice(0, rows.indexOf(best)).some(isRuledOut) ? "Of those that qualify, " : "";
  return [
    scope + describeOpenLead(label(leader), margin, reason, isAhead),
    ...describeOthers(
      open.map(label),
      slower.map(({ engine }) => label(engine)),
      total,
      margin !== undefined,
    ),
    ...defeats,
  ];
}

/** @param compared the engine with which the sentence has compared the leader, if any */
export function describeLeadObstacle(
  { kind, engines }: LeadObstacle,
  rows: readonly ChoiceRow[],
  compared = engines[1],
): string {
  const labels = engines.map((engine) => formatEngineLabel(engine, rows));
  const names = joinWithConjunction(labels);
  return {
    "not measured": describeNotMeasured(labels),
    "no sustained run": `${names} had no sustained run`,
    durability: `${names} ran at different durability levels`,
    overhead:
      compared === engines[1] ? WITHIN_OVERHEAD : `against ${labels[1]}, ${WITHIN_OVERHEAD}`,
    "held up": HELD_UP,
    "slowed down": `${labels[0]} has slowed down since ${labels[1]} stopped`,
  }[kind];
}

/** Returns a sentence on what would decide an open race, if that is known. */
export function adviseOnChoice(choice: AnsweredChoice): string[] {
  const isOpen = choice.candidates !== undefined && findChoiceLead(choice)?.rivals.length;
  const advice = isOpen ? adviseOnRace(choice) : undefined;
  return advice === undefined ? [] : [`${capitalize(advice)}.`];
}

/** Names the faster engines that were ruled out, and those that did not sustain the rate. */
function describeRuledOut(rows: readonly ChoiceRow[], best: ChoiceRow): string[] {
  const faster = rows.slice(0, rows.indexOf(best)).flatMap((row) => {
    const { engine, misses, wishes = [], sustained } = row;
    const reason = misses ? `it ${describeMiss(misses[0]!, wishes)}` : sustained?.problem;
    if (reason === undefined) return [];
    return `${formatEngineLabel(engine, rows)} was faster in the trials, but ${reason}.`;
  });
  const behind = rows.flatMap(({ engine, shortfall }) => {
    return shortfall === undefined ? [] : formatEngineLabel(engine, rows);
  });
  if (behind.length === 0) return faster;
  return [...faster, `${joinWithConjunction(behind)} did not sustain the rate.`];
}

function describeMissingLeader(choice: RankedChoice): string[] {
  const { rows, ratePerSec, leftOutShare } = choice;
  if (leftOutShare !== undefined && rows.some(isRanked))
    return [`${describeLeftOut(leftOutShare)}.`, "The measurements cover only the other commands."];
  const unbeaten = findUnbeaten(choice);
  const missing = listNotMeasured(rows).map((engine) => formatEngineLabel(engine, rows));
  const measured = rows.filter(({ failure }) => failure === undefined);
  const isAlone = unbeaten !== undefined && measured.length === 1;
  if (!isAlone && isUnconfirmed(choice)) return describeUnconfirmed(choice, unbeaten);
  const limits = listLimits(rows);
  if (missing.length === 0)
    return [describeNoRecommendation(choice, rows.filter(mayMeetRequirements), limits)];
  const goal = ratePerSec === undefined ? "work" : "sustain the rate";
  const rest = isAlone
    ? `so ${formatEngineLabel(unbeaten.engine, rows)} could not be compared with any engine`
    : `and no other engine was shown to ${limits.length > 0 ? "meet the limits" : goal}`;
  return [`Inconclusive: ${describeNotMeasured(missing)}, ${rest}.`];
}

/**
 * Returns the one sentence on several choices, which are keyed by the names of their workloads.
 *
 * @param mayRecommend false for `start`, which ranks by speed alone, whatever an engine risks
 */
export function summarizeChoices(
  choices: ReadonlyMap<string, Choice>,
  mayRecommend = true,
): string {
  const rows = [...choices.values()].flatMap((choice) => choice.rows);
  const names = new Set(rows.map(({ engine }) => formatEngineLabel(engine, rows)));
  if (names.size === 1) return `Only ${[...names][0]} was measured.`;
  const all = [...choices.values()];
  const label = (engine: string) => formatEngineLabel(engine, rows);
  const leads = [...choices].map(([workload, choice]): WorkloadLead => {
    const { outcome } = findChoiceLead(choice) ?? {};
    // An engine that is left only because the others failed has not qualified against them.
    if (outcome === undefined || (outcome === "alone" && !choice.rows.some(isRuledOut)))
      return { workload, outcome: "unranked", leader: undefined };
    const leaders = choice.answer.engines.slice(0, outcome === "tie" ? undefined : 1);
    const isWithheld =
      outcome === "inconclusive" &&
      (findLossBound(choice, leaders[0]!).obstacle !== undefined ||
        findFasterUndecided(choice.rows, leaders[0]).length > 0);
    return {
      workload,
      outcome,
      isWithheld,
      leader: joinWithConjunction(leaders.map(label).sort()),
    };
  });
  const scope = rows.some(isRuledOut) ? " of the engines that qualify" : "";
  const common = all[0]!.answer.engines.filter((engine) => {
    return all.every(({ answer }) => answer.engines.includes(engine));
  });
  const isDecided = leads.every(({ outcome }) => outcome === "win" || outcome === "tie");
  if (!mayRecommend || common.length === 0 || !isDecided)
    return `${scope && `Of the engines that qualify, `}${summarizeLeads(leads)}`;
  const equal = leads.some(({ outcome }) => outcome === "tie") ? ", or equivalent to it," : "";
  const where = all.length === 2 ? "both workloads" : `all ${all.length} workloads`;
  const recommended = joinWithConjunction(common.map(label), "or");
  return `Recommended: ${recommended}, the fastest${scope}${equal} in ${where}.`;
}

/** @param outrun the leader that the other one's sustained run contradicts, if there is one */
function describeUnconfirmed(
  { rows, leaders, candidates }: RankedChoice,
  outrun: ChoiceRow | undefined,
): string[] {
  const label = (engine: string) => formatEngineLabel(engine, rows);
  const ruledOut = rows.filter((row) => {
    return leaders!.includes(row.engine) && !isContender(row) && row.scratchOnly !== "passed-over";
  });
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
    const name = label(faster.engine);
    const other = label(outrun!.engine);
    sentences.push(
      faster.sustained!.problem === undefined
        ? `${name} was faster than ${other} in them.`
        : `${name} was still faster than ${other}; leave it out to choose among the others.`,
    );
  } else if (unconfirmed.length > 0) {
    const names = joinWithConjunction(unconfirmed.map(({ engine }) => label(engine)));
    sentences.push(`${names} had no sustained run; leave the leaders out to get one.`);
  }
  return ["Inconclusive: the sustained runs did not confirm the trials.", ...sentences];
}

function describeNoRecommendation(
  { rows, ratePerSec }: RankedChoice,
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
function describeFasterUndecided(rows: readonly ChoiceRow[], best: string): string[] {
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

/** A choice from before the race keeps its text, which states the rules that it was made by. */
export function formatStoredChoice(choice: Choice): string {
  return choice.candidates === undefined ? choice.answer.text : describeChoice(choice).join(" ");
}
