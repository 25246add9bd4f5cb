// Gives one answer for the questions that differ only in their engine and their number of nodes.
//
//  1. Each question has its own recommended setting, or none (advice.ts).
//  2. The fewest nodes with a recommendation win, since nodes are what the user pays for.
//  3. Of the engines with that many nodes, the fastest and its near ties are named.
//  4. So is a combination with no more nodes that fails only within the error of its values.

import { computeWeightedLatencyNs, isNearTie } from "../../../reports/analysis/quorum-latency.ts";
import type { ModelError } from "../../../reports/model/cost-profile.ts";
import type { QuorumRow, QuorumSizing } from "../../../reports/model/quorum.ts";
import { formatCountWithNoun, formatNames } from "../../../reports/text/format.ts";
import {
  type CheckedQuorum,
  getP99LimitNs,
  isUndecided,
  recommendQuorum,
  requiresLossTolerance,
} from "./advice.ts";
import {
  describeNarrowMargin,
  describeRowNodeLoss,
  describeShortfalls,
  formatQuorumName,
} from "./answer.ts";
import { describeSharedCores, planConfirmation } from "./confirm.ts";
import { identifyQuorum } from "./document.ts";
import { type Findings, hasRequirements } from "./findings.ts";
import { countNodes, getSharedFactors, type Question } from "./questions.ts";

/** One real run does not show its own variation, so this much is assumed. */
const SINGLE_RUN_ERROR: ModelError = { throughput: 0.1, p50: 0.1, p99: 0.3 };
const NO_ERROR: ModelError = { throughput: 0, p50: 0, p99: 0 };

export interface Sizing {
  readonly document: QuorumSizing;
  /** The combination whose details describe the answer; undefined if there is no answer. */
  readonly leader?: Findings;
}

/** Whether the questions of a command get an answer across engines and numbers of nodes. */
export function needsSizing(questions: readonly Question[]): boolean {
  const [{ values, factors }] = questions as [Question];
  const isAsked = (factors.engine ?? values.nodes ?? values.rate) !== undefined;
  // The engine and the nodes of a running cluster are given.
  return isAsked && hasRequirements(questions[0]!) && !values.target.includes(":");
}

/** @param group complete findings, whose questions have the same shared factors */
export function decideSizing(group: readonly Findings[]): Sizing {
  const factors = getSharedFactors(group[0]!.question);
  const met = group.filter(({ advice }) => advice!.best !== undefined);
  if (met.length === 0) {
    const none = { engines: [], nodes: null, about: [] };
    return { document: { factors, ...none, ...describeFailure(group) } };
  }
  const nodes = Math.min(...met.map(({ question }) => countNodes(question)));
  const smallest = met.filter(({ question }) => countNodes(question) === nodes);
  const leader = smallest.reduce((a, b) => (estimate(b).value < estimate(a).value ? b : a));
  const { question, advice } = leader;
  const tied = smallest.filter((each) => {
    // Without costs, no engine takes any time.
    return advice!.best!.hasNoCapacity || isNearTie(estimate(each), estimate(leader));
  });
  const obstacle = explainMissingCount(question, group);
  const hasCount = obstacle === undefined && question.run.offer.kind === "open";
  const where = hasCount ? ` on ${formatCountWithNoun(nodes, "node")}` : "";
  const isRival = (each: Findings) => countNodes(each.question) <= nodes && !met.includes(each);
  const engines = tied.map((each) => {
    return { engine: each.question.run.engine, advice: identifyQuorum(each.advice!.best!) };
  });
  const mayBeStale =
    question.requirements.staleness === undefined &&
    tied.some((each) => !each.advice!.best!.promisesFresh);
  const text = [
    `Recommended: ${formatChoices(tied, where)}.`,
    tied.length > 1 ? `The engines differ by less than ${nameError(question)}.` : undefined,
    obstacle,
    describeNarrowMargin(advice!.best!, question.requirements),
    ...describeNearMisses(group.filter(isRival)),
    ...describeNodeLosses(tied),
    mayBeStale ? "Reads may be stale; --staleness limits that." : undefined,
  ];
  const slower = smallest.filter((each) => !tied.includes(each));
  const confirmation = planConfirmation(tied);
  const about = [
    ...(slower.length === 0 ? [] : [`Also within the limits, but slower: ${formatAll(slower)}.`]),
    ...new Set(tied.flatMap(({ warnings }) => warnings)),
    ...(confirmation?.notes ?? []),
  ];
  const document: QuorumSizing = {
    ...{ factors, status: "met", engines, nodes: hasCount ? nodes : null },
    ...{ text: text.filter(Boolean).join(" "), about },
    ...(confirmation && { confirm: confirmation.args }),
  };
  return { document, leader };
}

function estimate({ question, advice }: Findings) {
  const best = advice!.best!;
  return { value: computeWeightedLatencyNs(best), error: getError(best, question).p50 };
}

function getError({ costProfile }: QuorumRow, { run }: Question): ModelError {
  return run.target === "sim" ? (costProfile?.error ?? NO_ERROR) : SINGLE_RUN_ERROR;
}

function nameError({ run }: Question): string {
  return run.target === "sim" ? "the model's error" : "the noise of a single run";
}

/** Says why the measurements do not show how many nodes are needed, if the user may think so. */
function explainMissingCount(question: Question, group: readonly Findings[]): string | undefined {
  const { run, cluster } = question;
  const prefix = "There is no node count";
  if (run.offer.kind === "closed") {
    if (new Set(group.map((each) => countNodes(each.question))).size === 1) return undefined;
    return `${prefix} without --rate, because clients then send less to a slower cluster.`;
  }
  if (run.target === "process") return `${prefix}, because the nodes share one thread.`;
  if (run.target === "sim") {
    return cluster.costs ? undefined : `${prefix}, because nodes without costs sustain any rate.`;
  }
  const shared = describeSharedCores(countNodes(question));
  return shared && `${prefix}, because ${shared}.`;
}

/** Formats `lsm or rocksdb on 3 nodes, with QUORUM`, or each engine with its own setting. */
function formatChoices(tied: readonly Findings[], where: string): string {
  const bySetting = Map.groupBy(tied, ({ advice }) => formatQuorumName(advice!.best!));
  const choices = [...bySetting].map(([setting, same]) => {
    return `${formatEngines(same)}${where}, with ${setting}`;
  });
  return choices.join("; or ");
}

/** Says what one lost node does, for each setting if they differ in that. */
function describeNodeLosses(tied: readonly Findings[]): string[] {
  const byText = Map.groupBy(tied, ({ advice, question }) => {
    return describeRowNodeLoss(advice!.best!, question.requirements);
  });
  return [...byText].map(([text, same]) => {
    return byText.size === 1 ? text : `With ${formatEngines(same)}: ${text}`;
  });
}

function formatEngines(all: readonly Findings[]): string {
  return all.map(({ question }) => question.run.engine).join(" or ");
}

function formatAll(all: readonly Findings[]): string {
  return formatNames(
    all.map(({ question }) => {
      return `${question.run.engine} on ${formatCountWithNoun(countNodes(question), "node")}`;
    }),
  );
}

function describeFailure(group: readonly Findings[]): Pick<QuorumSizing, "status" | "text"> {
  const [{ question, isWithheld, answer }] = group as [Findings];
  if (isWithheld) return { status: "undecided", text: answer!.text };
  const { requirements } = question;
  const rows = group.flatMap(({ advice }) => advice!.nearest?.row ?? []);
  const nearest = recommendQuorum(rows, requirements).nearest!;
  const owner = group.find(({ advice }) => advice!.nearest?.row === nearest.row)!;
  const name = `${formatAll([owner])}, with ${formatQuorumName(nearest.row)}`;
  const misses = describeShortfalls(nearest, requirements);
  if (isUndecided(nearest, requirements))
    return { status: "undecided", text: `Undecided: ${name}, may qualify, but ${misses}.` };
  const isReal = question.run.target === "processes";
  const shared = isReal && describeSharedCores(countNodes(owner.question));
  const text = [
    `Nothing meets all requirements. The closest is ${name}, but ${misses}.`,
    ...describeNearMisses(group),
    ...(shared ? [`Separate machines may do better, because here ${shared}.`] : []),
  ];
  return { status: "unmet", text: text.join(" ") };
}

function describeNearMisses(failed: readonly Findings[]): string[] {
  const listNear = ({ question, advice }: Findings) => {
    return advice!.checked.filter((checked) => missesWithinError(checked, question));
  };
  const near = failed.filter((each) => listNear(each).length > 0);
  if (near.length === 0) return [];
  const { question } = near[0]!;
  // A setting that fails on a healthy cluster is not measured during a loss.
  const isUntested = near.flatMap(listNear).every(({ row }) => row.duringLoss === undefined);
  const when = isUntested && requiresLossTolerance(question.requirements) ? " before any loss" : "";
  const miss = near.length === 1 ? "misses" : "miss";
  return [`${formatAll(near)} ${miss} the limits${when} only within ${nameError(question)}.`];
}

/** Whether the setting may meet all requirements if its values are off by their usual error. */
function missesWithinError({ row, shortfalls }: CheckedQuorum, question: Question): boolean {
  const { requirements, run } = question;
  const error = getError(row, question);
  return shortfalls.every((shortfall) => {
    if (isUndecided({ row, shortfalls: [shortfall] }, requirements)) return true;
    if (shortfall.kind === "p99")
      return shortfall.ns * (1 - error.p99) <= getP99LimitNs(shortfall.of, requirements);
    if (shortfall.kind !== "overloaded" || run.offer.kind === "closed") return false;
    const { failedRequests, opsPerSec } = shortfall;
    return !failedRequests && opsPerSec * (1 + error.throughput) >= run.offer.ratePerSec;
  });
}
