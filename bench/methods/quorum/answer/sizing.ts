// Gives one answer for the questions that differ only in their engine, their conflict policy and
// their number of nodes.
//
//  1. Each question has its own recommended setting, or none (advice.ts).
//  2. The fewest nodes with a recommendation win, since nodes are what the user pays for.
//  3. Of the combinations with that many nodes, the fastest and its near ties are named. Conflict
//     policies are compared first, by their p99, because retries slow only the tail.
//
// Engines that failed a check are left out first. A simulation of work that its model does not
// price gives no node count, and ranks no engines.

import { isNearTie } from "../../../../reports/analysis/quorum/latency.ts";
import { formatCountWithNoun, formatNanoseconds } from "../../../../reports/format.ts";
import type { QuorumSizing } from "../../../../reports/model/commands/quorum.ts";
import { describeUnmodelledWork } from "../../../../reports/text/quorum/simulated-values.ts";
import { isInProcess, isSimulated, startsNodeProcesses } from "../../../targets.ts";
import {
  type CheckedQuorum,
  concernsSpeed,
  getRecommendedValues,
  identifyRecommendation,
  isDurable,
  isUndecided,
  mayQualifyIfFaster,
  recommendQuorum,
  requiresLossTolerance,
} from "../advice.ts";
import { type Findings, hasRequirements, offersFanOut } from "../findings.ts";
import { describeConflicts } from "../lost-updates.ts";
import { countNodes, getSharedFactors, nameEngine, type Question } from "../questions.ts";
import { estimateMedian, getError, nameError } from "../single-run.ts";
import {
  describeClientChanges,
  describeFastest,
  describeNarrowMargin,
  describeRejectedClient,
  describeRowNodeLoss,
  formatQuorumName,
  formatWithClient,
  listOptOuts,
  STALE_READS,
} from "./answer.ts";
import { describeSharedCores, planConfirmation, planRealComparison } from "./confirm.ts";
import { describeShortfalls } from "./shortfalls.ts";

export interface Sizing {
  readonly document: QuorumSizing;
  /** The combination whose details describe the answer; undefined if there is no answer. */
  readonly leader?: Findings;
  /** All combinations that the answer recommends. */
  readonly tied?: readonly Findings[];
  /** One reason against each combination that is not recommended. */
  readonly others: readonly string[];
}

/** Whether the questions of a command get an answer across engines and numbers of nodes. */
export function needsSizing(questions: readonly Question[]): boolean {
  const [{ values, factors }] = questions as [Question];
  const isAsked =
    (factors.engine ?? factors.conflicts ?? values.nodes ?? values.rate) !== undefined;
  // The engine and the nodes of a running cluster are given.
  return isAsked && hasRequirements(questions[0]!) && !values.target.includes(":");
}

/** @param group complete findings, whose questions have the same shared factors */
export function decideSizing(group: readonly Findings[]): Sizing {
  const failures = [...new Set(group.flatMap(({ failedCheck }) => failedCheck ?? []))];
  const sound = group.filter(({ failedCheck }) => failedCheck === undefined);
  const sizing =
    sound.length > 0
      ? (refuseUnmodelled(sound) ?? compareCombinations(sound))
      : refuseSizing(group, { status: "unmet", text: "Nothing is recommended." });
  const text = [sizing.document.text, ...failures].join(" ");
  return { ...sizing, document: { ...sizing.document, text } };
}

function refuseSizing(
  group: readonly Findings[],
  reason: Pick<QuorumSizing, "status" | "text"> & Partial<QuorumSizing>,
): Sizing {
  const factors = getSharedFactors(group[0]!.question);
  return { document: { factors, engines: [], nodes: null, about: [], ...reason }, others: [] };
}

/** Returns undefined if the model covers the work, or if speed does not decide the answer. */
function refuseUnmodelled(group: readonly Findings[]): Sizing | undefined {
  const checked = group.flatMap(({ advice, isWithheld }) => (isWithheld ? [] : advice!.checked));
  const work = checked.flatMap(({ row }) => row.unmodelledWork ?? []);
  const hasRate = group[0]!.question.run.offer.kind === "open";
  const { requirements } = group[0]!.question;
  const mayQualify = checked.some((each) => mayQualifyIfFaster(each, requirements));
  if (work.length === 0 || !hasRate || !mayQualify) return undefined;
  const text =
    `Undecided: there is no node count, because ${describeUnmodelledWork(work)}. ` +
    "Measure real nodes with --target processes.";
  const { args, notes = [] } = planRealComparison(group) ?? {};
  return refuseSizing(group, { status: "undecided", text, about: notes, confirm: args });
}

function compareCombinations(group: readonly Findings[]): Sizing {
  const factors = getSharedFactors(group[0]!.question);
  const { nodes, leader, tied } = chooseCombinations(group);
  const others = group.flatMap((each) => {
    if (tied.includes(each) || each.isWithheld) return [];
    return [`${formatCombination(each)}: ${explainRejection(each, leader)}`];
  });
  if (leader === undefined) return { ...refuseSizing(group, describeFailure(group)), others };
  const { question } = leader;
  const obstacle = explainMissingCount(question, group);
  const hasCount = obstacle === undefined && question.run.offer.kind === "open";
  const engines = tied.map((each) => {
    const named = { engine: nameEngine(each.question), conflicts: each.question.cluster.conflicts };
    return { ...named, ...identifyRecommendation(each.advice!.best!) };
  });
  const mayBeStale =
    question.requirements.staleness === undefined &&
    tied.some((each) => !each.advice!.best!.promisesFresh);
  const text = [
    `Recommended: ${formatChoices(tied, hasCount)}.`,
    explainTie(tied),
    ...describeEach(tied, (row) => describeConflicts(getRecommendedValues(row))),
    ...describeEach(tied, describeClientChanges),
    obstacle,
    ...describeEach(tied, describeNarrowMargin),
    ...describeEach(tied, describeRowNodeLoss),
    suggestDurable(tied),
    mayBeStale ? STALE_READS : undefined,
    describeFastest(leader.advice!, question.requirements),
    describeFanOut(tied),
  ];
  const confirmation = planConfirmation(tied);
  const about = [
    ...new Set(tied.flatMap(({ warnings }) => warnings)),
    ...(confirmation?.notes ?? []),
  ];
  const document: QuorumSizing = {
    ...{ factors, status: "met", engines, nodes: hasCount ? nodes : null },
    ...(hasCount && question.values.dc !== undefined && { centres: question.cluster.nodes }),
    ...{ text: text.filter(Boolean).join(" "), about },
    ...(confirmation && { confirm: confirmation.args }),
  };
  return { document, leader, tied, others };
}

/** Performs steps 2 and 3. There is no leader if no combination has a recommendation. */
function chooseCombinations(group: readonly Findings[]) {
  const met = group.filter(({ advice }) => advice!.best !== undefined);
  const nodes = Math.min(...met.map(({ question }) => countNodes(question)));
  const smallest = selectPolicies(met.filter(({ question }) => countNodes(question) === nodes));
  const [leader] = smallest.toSorted((a, b) => estimate(a).value - estimate(b).value);
  const tied = smallest.filter((each) => {
    const { hasNoCapacity, unmodelledWork, conflicts } = leader!.advice!.best!;
    // Without costs no engine takes any time, and the time of unmodelled work is unknown.
    if ((hasNoCapacity || unmodelledWork) && each.advice!.best!.conflicts === conflicts)
      return true;
    return isNearTie(estimate(each), estimate(leader!));
  });
  return { nodes, leader, tied };
}

function selectPolicies(all: readonly Findings[]): Findings[] {
  const [lowest] = all.map(estimateTail).sort((a, b) => a.value - b.value);
  const fast = all.filter((each) => isNearTie(estimateTail(each), lowest!));
  return all.filter((each) => fast.some((other) => sharePolicy(each, other)));
}

function sharePolicy(a: Findings, b: Findings): boolean {
  return a.question.cluster.conflicts === b.question.cluster.conflicts;
}

function estimateTail({ question, advice }: Findings) {
  const row = getRecommendedValues(advice!.best!);
  const value = Math.max(row.readLatencyNs.p99, row.writeLatencyNs.p99);
  return { value, error: getError(row, question).p99 };
}

/** The link explains a tie if it takes this share of the slower requests. */
const LINK_SHARE_MIN = 0.75;

/** Says why several combinations are recommended. */
function explainTie(tied: readonly Findings[]): string | undefined {
  const [{ question, advice }] = tied as readonly [Findings];
  if (tied.length === 1) return undefined;
  const hasEngines = tied.some((each) => nameEngine(each.question) !== nameEngine(question));
  const { readLatencyNs, writeLatencyNs, unmodelledWork } = getRecommendedValues(advice!.best!);
  const { p99, linkNs = 0 } =
    readLatencyNs.p99 > writeLatencyNs.p99 ? readLatencyNs : writeLatencyNs;
  if (hasEngines && linkNs >= LINK_SHARE_MIN * p99) {
    const share = `${formatNanoseconds(linkNs)} of a p99 of ${formatNanoseconds(p99)}`;
    return `The engine matters little, because the link between data centres takes ${share}.`;
  }
  if (hasEngines && unmodelledWork) return "The simulation cannot rank the engines.";
  return `The ${hasEngines ? "engines" : "policies"} differ by less than ${nameError(question)}.`;
}

function explainRejection(findings: Findings, leader: Findings | undefined): string {
  const { question, advice } = findings;
  const { nearest } = advice!;
  if (nearest !== undefined) {
    const misses = describeShortfalls(nearest, question.requirements);
    return `its closest setting is ${formatQuorumName(nearest.row)}, but ${misses}`;
  }
  if (countNodes(question) > countNodes(leader!.question)) return "it has more nodes than needed";
  const isTail =
    !sharePolicy(findings, leader!) && selectPolicies([findings, leader!]).length === 1;
  const [own, lowest] = [findings, leader!].map(isTail ? estimateTail : estimate);
  const percent = Math.round(100 * (own!.value / lowest!.value - 1));
  const latency = isTail ? "p99" : "median latency";
  return `its ${latency} is ${percent} % higher than that of ${formatRivals([leader!])}`;
}

/** Says how to rule out the loss of acknowledged writes, if the answer allows it. */
function suggestDurable(tied: readonly Findings[]): string | undefined {
  const { requirements } = tied[0]!.question;
  const rows = tied.map(({ advice }) => advice!.best!);
  if (!requiresLossTolerance(requirements)) {
    const isAvoidable = rows.some((row) => row.n > 2 && !isDurable(row, { surviveNodes: 1 }));
    return isAvoidable ? "--survive nodes=1 rules that out." : undefined;
  }
  if (rows.every((row) => isDurable(row, requirements))) return undefined;
  return "Remove --allow-lost-writes to rule that out.";
}

/** Returns the closest setting that may be too slow only because real nodes share cores. */
function findUnconfirmed({ question, advice }: Findings): CheckedQuorum | undefined {
  const { run, values, requirements } = question;
  // Without these flags, earlier releases answered for the machine at hand.
  if (!startsNodeProcesses(run) || (values.rate ?? values.nodes) === undefined) return undefined;
  if (!advice?.nearest || !describeSharedCores(countNodes(question))) return undefined;
  const slow = advice.checked
    .filter((each) => each.shortfalls.some(concernsSpeed) && mayQualifyIfFaster(each, requirements))
    .map(({ row }) => row);
  return recommendQuorum(slow, requirements).nearest;
}

/** Replaces the statement that no setting qualifies, if this machine cannot show that. */
export function limitToThisMachine(findings: Findings): Findings {
  const closest = findUnconfirmed(findings);
  if (closest === undefined) return findings;
  const misses = describeShortfalls(closest, findings.question.requirements);
  const text = `On shared cores, ${formatQuorumName(closest.row)} is too slow: ${misses}.`;
  return { ...findings, answer: { ...findings.answer!, text } };
}

function estimate({ question, advice }: Findings) {
  return estimateMedian(getRecommendedValues(advice!.best!), question);
}

/** Says why the measurements do not show how many nodes are needed, if the user may think so. */
function explainMissingCount(question: Question, group: readonly Findings[]): string | undefined {
  const { run, cluster } = question;
  const prefix = "There is no node count";
  if (run.offer.kind === "closed") {
    if (new Set(group.map((each) => countNodes(each.question))).size === 1) return undefined;
    return `${prefix} without --rate, because clients then send less to a slower cluster.`;
  }
  if (isInProcess(run)) return `${prefix}, because the nodes share one thread.`;
  if (isSimulated(run)) {
    return cluster.costs ? undefined : `${prefix}, because nodes without costs sustain any rate.`;
  }
  const shared = describeSharedCores(countNodes(question));
  return shared && `${prefix}, because ${shared}.`;
}

/** Formats `lsm or rocksdb on 3 nodes, with QUORUM`, or each engine with its own setting. */
function formatChoices(tied: readonly Findings[], hasCount: boolean): string {
  const where = hasCount ? ` on ${formatNodes(tied[0]!.question)}` : "";
  const bySetting = Map.groupBy(tied, ({ question, advice }) => {
    return formatSetting(question, formatWithClient(advice!.best!));
  });
  const choices = [...bySetting].map(([setting, same]) => {
    return `${formatEngines(same)}${where}, with ${setting}`;
  });
  return choices.join("; or ");
}

/** Describes the recommended settings at once, or for each engine if they differ. */
function describeEach(tied: readonly Findings[], describe: typeof describeClientChanges) {
  const byText = Map.groupBy(tied, ({ advice, question }) => {
    return describe(advice!.best!, question.requirements);
  });
  return [...byText].map(([text, same]) => {
    return byText.size === 1 ? text : text && `With ${formatRivals(same)}: ${text}`;
  });
}

function formatEngines(all: readonly Findings[]): string {
  return [...new Set(all.map(({ question }) => nameEngine(question)))].join(" or ");
}

/** Names the engines, and their conflict policies if these are compared too. */
function formatRivals(all: readonly Findings[]): string {
  return all.map(({ question }) => nameEngine(question) + formatPolicy(question)).join(" or ");
}

function formatPolicy({ factors }: Question): string {
  return factors.conflicts === undefined ? "" : ` under ${factors.conflicts}`;
}

function formatSetting({ factors }: Question, setting: string): string {
  if (factors.conflicts === "linearizable") return "conflicts linearizable";
  return factors.conflicts === undefined ? setting : `conflicts ${factors.conflicts} at ${setting}`;
}

function formatCombination({ question }: Findings): string {
  return `${nameEngine(question)}${formatPolicy(question)} on ${formatNodes(question)}`;
}

function formatNodes(question: Question): string {
  const centres = Object.entries(question.cluster.nodes).map((entry) => entry.join(" "));
  const total = formatCountWithNoun(countNodes(question), "node");
  return centres.length === 1 ? total : `${total} (${centres.join(", ")})`;
}

function describeFailure(
  group: readonly Findings[],
): Pick<QuorumSizing, "status" | "text" | "confirm"> {
  const [{ question, isWithheld, answer }] = group as [Findings];
  if (isWithheld) return { status: "undecided", text: answer!.text };
  const unconfirmed = group.find(findUnconfirmed);
  if (unconfirmed !== undefined) {
    const nodes = countNodes(unconfirmed.question);
    const text =
      `Undecided: the limits cannot be confirmed here, because ${describeSharedCores(nodes)}. ` +
      `Run this command on ${nodes + 1} cores or more.`;
    return { status: "undecided", text };
  }
  const { requirements } = question;
  const rows = group.flatMap(({ advice }) => advice!.nearest?.row ?? []);
  const nearest = recommendQuorum(rows, requirements).nearest!;
  const owner = group.find(({ advice }) => advice!.nearest?.row === nearest.row)!;
  const name = `${formatCombination(owner)}, with ${formatQuorumName(nearest.row)}`;
  const misses = describeShortfalls(nearest, requirements);
  if (isUndecided(nearest, requirements))
    return {
      status: "undecided",
      text: `Undecided: ${name}, may qualify, but ${misses}.`,
      ...(nearest.shortfalls.some((each) => "modelError" in each) && {
        confirm: planRealComparison([owner])?.args,
      }),
    };
  const text = [
    `Nothing meets all requirements. The closest is ${name}, but ${misses}.`,
    ...describeRejectedClient(nearest.row, requirements),
    ...listOptOuts([nearest], requirements),
  ];
  return { status: "unmet", text: text.join(" ") };
}

/** Gives the offer of the first combination for which fan-out `r` wins. */
function describeFanOut(tied: readonly Findings[]): string | undefined {
  const first = tied.find(offersFanOut);
  if (first === undefined) return undefined;
  return `${tied.length === 1 ? "" : `With ${formatCombination(first)}: `}${first.fanOut!.text}`;
}
