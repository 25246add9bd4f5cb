// Chooses the read and write settings that the survey of a question measures (survey.ts).
//
//  1. With a staleness limit, the levels along the boundary of that limit are tried (pairs.ts).
//     Otherwise, commonly used levels or all counts are tried, except those that cannot survive.
//     Each level that the user named is searched by itself, so that it has a row. With
//     `--level`, only the named levels are tried.
//  2. If the best pair can lose acknowledged writes during a loss, the cheapest pairs that cannot
//     are added.
//  3. If no setting qualifies, the weakest ones are added, and each trade-off (tradeoffs.ts) is
//     measured with the lost nodes killed.
//  4. The settings that the answer may name get their clients (clients.ts). The answer's setting
//     also runs with reads that go to only R replicas (fan-out.ts).
//  5. At a simulated rate, it runs again at a rate that is higher by the model's error.

import { LEVELS, type Level } from "../../../../cluster/replication/consistency.ts";
import {
  type ByCentre,
  quorumsAlwaysOverlap,
  sumCentreCounts,
} from "../../../stores/cluster/measured-cluster.ts";
import {
  findComputedShortfalls,
  isDurable,
  type QuorumRequirements,
  recommendQuorum,
  requiresLossTolerance,
} from "../advice.ts";
import { describeShortfalls, formatQuorumName } from "../answer/answer.ts";
import { listTradeoffs } from "../answer/tradeoffs.ts";
import { considersFanOut } from "../fan-out.ts";
import {
  explainImpossibleLevel,
  listDurableLevels,
  listSurvivingLevels,
  type Quorum,
  walkStalenessBoundary,
} from "../pairs.ts";
import type { GivenLevels, Question } from "../questions.ts";
import { computeGuarantees } from "../summary.ts";
import type { QuorumSurvey } from "./survey.ts";

/** Measures all settings that the answer needs. Resolves to whether that includes skipped ones. */
export async function surveyQuestion(survey: QuorumSurvey, question: Question): Promise<boolean> {
  const {
    cluster: { replicas },
    levels,
    requirements,
  } = question;
  await survey.measure((await planSurvey(question)).quorums);
  if (levels !== undefined && !levels.isTied) {
    if (requirements.staleness !== undefined)
      await surveyLevels(survey, replicas, requirements, levels);
    await surveyDurableLevels(survey, replicas, requirements, levels);
  }
  const measuresSkipped = await surveyTradeoffs(survey, question);
  await survey.measureClients(considersFanOut(question));
  await survey.measureHeadroom();
  return measuresSkipped;
}

async function surveyTradeoffs(survey: QuorumSurvey, question: Question): Promise<boolean> {
  const { cluster, levels, requirements } = question;
  const advice = recommendQuorum(survey.summarize(), requirements);
  if (survey.isPartial() || listTradeoffs(advice, requirements).length === 0) return false;
  // Giving up durability may allow counts that were skipped for it.
  const measuresSkipped = levels === undefined && requirements.durable === true;
  if (measuresSkipped) await survey.measureNew(listCounts(Number(question.values.n)));
  if (levels !== undefined && !levels.isTied)
    await survey.measureNew(listWeakestPairs(cluster.replicas, requirements, levels));
  await survey.measureTradeoffs();
  return measuresSkipped;
}

/** The search along the limit on staleness skips the pairs that are best without that limit. */
function listWeakestPairs(
  replicas: ByCentre,
  requirements: QuorumRequirements,
  given: GivenLevels,
): Quorum[] {
  if (requirements.staleness === undefined) return [];
  const surviving = listSurvivingLevels(replicas, requirements);
  const { reads = surviving, writes = surviving } = given;
  if (reads.length === 0 || writes.length === 0) return [];
  const pick = (levels: readonly Level[], i: number) => ({ level: levels[i] ?? levels[0]! });
  const count = Math.min(2, Math.max(reads.length, writes.length));
  return Array.from({ length: count }, (_, i) => ({
    read: pick(reads, i),
    write: pick(writes, i),
  }));
}

export interface SurveyPlan {
  /** The settings that are measured whatever the results are. */
  readonly quorums: readonly Quorum[];
  /** Why some settings are skipped. */
  readonly leftOut: readonly string[];
}

export async function planSurvey(question: Question): Promise<SurveyPlan> {
  const {
    values,
    cluster: { replicas },
    levels,
    requirements,
  } = question;
  if (levels === undefined)
    return skipExcluded(listCounts(Number(values.n)), replicas, requirements);
  if (levels.isTied) {
    const quorums = levels.reads!.map((level) => ({ read: { level }, write: { level } }));
    return { quorums, leftOut: [] };
  }
  const plans = await Promise.all(
    splitNamedLevels(levels).map((part) => planLevels(replicas, requirements, part)),
  );
  return {
    quorums: plans.flatMap(({ quorums }) => quorums),
    leftOut: plans.flatMap(({ leftOut }) => leftOut),
  };
}

/** Returns one search for each named level, or for each pair if both sides have names. */
function splitNamedLevels(given: GivenLevels): GivenLevels[] {
  const split = (levels?: readonly Level[]) => levels?.map((level) => [level]) ?? [undefined];
  return split(given.reads).flatMap((reads) => {
    return split(given.writes).map((writes) => ({ reads, writes }));
  });
}

async function planLevels(
  replicas: ByCentre,
  requirements: QuorumRequirements,
  levels: GivenLevels,
): Promise<SurveyPlan> {
  if (requirements.staleness === undefined) {
    const usual = listUsualPairs(replicas, levels);
    // Whether the search for durable pairs is needed depends on the best of the other pairs.
    const { quorums, leftOut } = skipExcluded(usual.quorums, replicas, {
      ...requirements,
      durable: false,
    });
    return { quorums, leftOut: [...usual.leftOut, ...leftOut] };
  }
  // The search path is known in advance only up to the first pair whose staleness must be measured.
  const surviving = listSurvivingLevels(replicas, requirements);
  const quorums: Quorum[] = [];
  let isKnown = true;
  await walkStalenessBoundary(levels.reads ?? surviving, levels.writes ?? surviving, (quorum) => {
    if (isKnown) quorums.push(quorum);
    const isFresh = quorumsAlwaysOverlap(replicas, quorum);
    isKnown &&= isFresh || requirements.staleness === 0;
    return isFresh;
  });
  return { quorums, leftOut: [] };
}

/**
 * Skips the settings that cannot survive the losses, whatever a measurement shows. If none can, all
 * are measured, so that the answer can name the closest.
 */
function skipExcluded(
  quorums: readonly Quorum[],
  replicas: ByCentre,
  required: QuorumRequirements,
): SurveyPlan {
  const reasons = quorums.map((quorum) => {
    const level = quorum.read.level === quorum.write.level ? (quorum.read.level ?? null) : null;
    const setting = { ...computeGuarantees(replicas, quorum), n: sumCentreCounts(replicas), level };
    const shortfalls = findComputedShortfalls(setting, required);
    if (shortfalls.length === 0) return undefined;
    return `${formatQuorumName(setting)}: ${describeShortfalls({ shortfalls }, required)}`;
  });
  const kept = quorums.filter((_, i) => reasons[i] === undefined);
  if (kept.length === 0) return { quorums, leftOut: [] };
  return { quorums: kept, leftOut: reasons.filter((reason) => reason !== undefined) };
}

/** Every R and W, ordered by R and then W. */
function listCounts(n: number): Quorum[] {
  const counts = Array.from({ length: n }, (_, i) => ({ count: i + 1 }));
  return counts.flatMap((read) => counts.map((write) => ({ read, write })));
}

/** Measures the pairs of levels that may meet the requirements at the lowest latency. */
async function surveyLevels(
  survey: QuorumSurvey,
  replicas: ByCentre,
  requirements: QuorumRequirements,
  given: GivenLevels,
): Promise<void> {
  const surviving = listSurvivingLevels(replicas, requirements);
  for (const { reads = surviving, writes = surviving } of splitNamedLevels(given))
    await surveyBoundary(survey, replicas, requirements, { reads, writes });
  if (recommendQuorum(survey.summarize(), { ...requirements, durable: false }).best !== undefined)
    return;
  // A pair that guarantees fresh reads may violate fewer requirements, even though its requests
  // fail during a loss.
  const all = listSurvivingLevels(replicas, {});
  const alwaysFresh: Quorum[] = [];
  await walkStalenessBoundary(given.reads ?? all, given.writes ?? all, (quorum) => {
    const isFresh = quorumsAlwaysOverlap(replicas, quorum);
    if (isFresh) alwaysFresh.push(quorum);
    return isFresh;
  });
  await survey.measureNew(alwaysFresh);
}

/** Adds the cheapest pairs whose acknowledged writes survive the losses, if the best does not. */
async function surveyDurableLevels(
  survey: QuorumSurvey,
  replicas: ByCentre,
  required: QuorumRequirements,
  given: GivenLevels,
): Promise<void> {
  if (!requiresLossTolerance(required)) return;
  const { best } = recommendQuorum(survey.summarize(), { ...required, durable: false });
  if (best !== undefined && isDurable(best, required)) return;
  const reads = given.reads ?? listSurvivingLevels(replicas, required);
  const writes = listDurableLevels(replicas, required, given.writes);
  if (required.staleness !== undefined) {
    return surveyBoundary(survey, replicas, required, { reads, writes });
  }
  const read = reads[0];
  const write = writes[0];
  if (read === undefined || write === undefined) return;
  await survey.measureNew([{ read: { level: read }, write: { level: write } }]);
}

/** Measures the pairs along the boundary of the staleness limit (see pairs.ts). */
async function surveyBoundary(
  survey: QuorumSurvey,
  replicas: ByCentre,
  { staleness }: QuorumRequirements,
  { reads, writes }: Readonly<Record<"reads" | "writes", readonly Level[]>>,
): Promise<void> {
  let next: Quorum[] = [];
  await walkStalenessBoundary(reads, writes, async (quorum) => {
    next.push(quorum);
    if (quorumsAlwaysOverlap(replicas, quorum)) return true;
    // No finite number of reads can prove that reads are never stale.
    if (staleness === 0) return false;
    await survey.measureNew(next);
    next = [];
    return survey.isFresh(quorum);
  });
  await survey.measureNew(next);
}

/**
 * Pairs with fast reads: the first guarantees fresh reads, and the second survives the loss of a
 * data centre.
 */
const MIXED_PAIRS: readonly Quorum[] = [
  { read: { level: "LOCAL_QUORUM" }, write: { level: "EACH_QUORUM" } },
  { read: { level: "LOCAL_QUORUM" }, write: { level: "QUORUM" } },
];

/**
 * Lists the pairs to measure without a staleness limit: each level for both reads and writes, plus
 * common mixed pairs.
 */
function listUsualPairs(replicas: ByCentre, { reads, writes }: GivenLevels): SurveyPlan {
  const all = listSurvivingLevels(replicas, {});
  if (reads !== undefined || writes !== undefined) {
    const quorums = (reads ?? all).flatMap((read) => {
      return (writes ?? all).map((write) => ({ read: { level: read }, write: { level: write } }));
    });
    return { quorums, leftOut: [] };
  }
  const leftOut: string[] = [];
  const symmetric = LEVELS.filter((level) => level !== "ANY").flatMap((level): Quorum[] => {
    const problem = explainImpossibleLevel(replicas, level, "read");
    if (problem === undefined) return [{ read: { level }, write: { level } }];
    leftOut.push(problem);
    return [];
  });
  const hasOneCentre = Object.keys(replicas).length === 1;
  return { quorums: hasOneCentre ? symmetric : [...symmetric, ...MIXED_PAIRS], leftOut };
}
