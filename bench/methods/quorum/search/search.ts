// Chooses the read and write settings that the survey of a question measures (survey.ts).
//
//  1. With a staleness limit, the levels along the boundary of that limit are tried (pairs.ts).
//     Otherwise, commonly used levels or all counts are tried, except those that cannot survive.
//     Each level that the user named is searched by itself, so that it has a row. With
//     `--level`, only the named levels are tried.
//  2. If the best pair can lose acknowledged writes during a loss, the cheapest pairs that cannot
//     are added. If the user has not asked for fresh reads, so is the fastest pair without them.
//  3. If no setting qualifies, the weakest ones are added, and each trade-off (tradeoffs.ts) is
//     measured with the lost nodes killed.
//  4. The settings that the answer may name get their clients (clients.ts). The answer's setting
//     also runs with reads that go to only R replicas (fan-out.ts).
//  5. At a simulated rate, it runs again at a rate that is higher by the model's error.

import { LEVELS, type Level } from "../../../../cluster/replication/consistency.ts";
import {
  countTolerableLosses,
  type Placement,
  quorumsAlwaysOverlap,
  sumCentreCounts,
} from "../../../stores/cluster/measured-cluster.ts";
import {
  findComputedShortfalls,
  isDurable,
  type QuorumRequirements,
  recommendQuorum,
  requiresLossTolerance,
  toleratesLosses,
} from "../advice.ts";
import { formatQuorumName } from "../answer/answer.ts";
import { describeShortfalls } from "../answer/shortfalls.ts";
import { listTradeoffs } from "../answer/tradeoffs.ts";
import { considersFanOut } from "../fan-out.ts";
import {
  explainImpossibleLevel,
  type GivenLevels,
  identifyLevel,
  listDurableLevels,
  listSurvivingLevels,
  type Quorum,
  walkStalenessBoundary,
} from "../pairs.ts";
import type { Question } from "../questions.ts";
import { computeGuarantees } from "../summary.ts";
import type { QuorumSurvey } from "./survey.ts";

/** Measures all settings that the answer needs. Resolves to whether that includes skipped ones. */
export async function surveyQuestion(survey: QuorumSurvey, question: Question): Promise<boolean> {
  const { cluster: placement, levels, requirements } = question;
  await survey.measure((await planSurvey(question)).quorums);
  if (levels !== undefined && !levels.isTied) {
    if (requirements.staleness !== undefined)
      await surveyLevels(survey, placement, requirements, levels);
    await surveyDurableLevels(survey, placement, requirements, levels);
    if (requirements.isStalenessImplied)
      await survey.measureNew(listFastestPair(placement, requirements, levels));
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
    await survey.measureNew(listWeakestPairs(cluster, requirements, levels));
  await survey.measureTradeoffs();
  return measuresSkipped;
}

/** The search along the limit on staleness skips the pairs that are best without that limit. */
function listWeakestPairs(
  placement: Placement,
  requirements: QuorumRequirements,
  given: GivenLevels,
): Quorum[] {
  if (requirements.staleness === undefined) return [];
  const surviving = listSurvivingLevels(placement, requirements);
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
  const { values, cluster: placement, levels, requirements } = question;
  if (levels === undefined)
    return skipExcluded(listCounts(Number(values.n)), placement, requirements);
  if (levels.isTied) {
    const quorums = levels.reads!.map((level) => ({ read: { level }, write: { level } }));
    return { quorums, leftOut: [] };
  }
  const plans = await Promise.all(
    splitNamedLevels(levels).map((part) => planLevels(placement, requirements, part)),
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
  placement: Placement,
  requirements: QuorumRequirements,
  levels: GivenLevels,
): Promise<SurveyPlan> {
  if (requirements.staleness === undefined) {
    const usual = listUsualPairs(placement, levels);
    // Whether the search for durable pairs is needed depends on the best of the other pairs.
    const { quorums, leftOut } = skipExcluded(usual.quorums, placement, {
      ...requirements,
      durable: false,
    });
    return { quorums, leftOut: [...usual.leftOut, ...leftOut] };
  }
  // The search path is known in advance only up to the first pair whose staleness must be measured.
  const surviving = listSurvivingLevels(placement, requirements);
  const quorums: Quorum[] = [];
  let isKnown = true;
  await walkStalenessBoundary(levels.reads ?? surviving, levels.writes ?? surviving, (quorum) => {
    const isFresh = quorumsAlwaysOverlap(placement, quorum);
    if (isKnown && (isFresh || showsStalePairs(requirements, levels))) quorums.push(quorum);
    isKnown &&= isFresh || requirements.staleness === 0;
    return isFresh;
  });
  const fastest = showsStalePairs(requirements, levels)
    ? []
    : listFastestPair(placement, requirements, levels).filter((pair) => {
        return !quorumsAlwaysOverlap(placement, pair);
      });
  return { quorums: [...quorums, ...fastest], leftOut: [] };
}

/** Unless the user asks about staleness or names levels, the fastest pair stands for the stale. */
function showsStalePairs({ isStalenessImplied }: QuorumRequirements, given: GivenLevels): boolean {
  return !isStalenessImplied || (given.reads ?? given.writes) !== undefined;
}

/**
 * Skips the settings that cannot survive the losses, whatever a measurement shows. If none can, all
 * are measured, so that the answer can name the closest.
 */
function skipExcluded(
  quorums: readonly Quorum[],
  placement: Placement,
  required: QuorumRequirements,
): SurveyPlan {
  const reasons = quorums.map((quorum) => {
    const level = quorum.read.level === quorum.write.level ? (quorum.read.level ?? null) : null;
    const setting = {
      ...computeGuarantees(placement, quorum),
      n: sumCentreCounts(placement.replicas),
      level,
    };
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
  placement: Placement,
  requirements: QuorumRequirements,
  given: GivenLevels,
): Promise<void> {
  const surviving = listSurvivingLevels(placement, requirements);
  const showsStale = showsStalePairs(requirements, given);
  for (const { reads = surviving, writes = surviving } of splitNamedLevels(given))
    await surveyBoundary(survey, placement, requirements, { reads, writes, showsStale });
  if (recommendQuorum(survey.summarize(), { ...requirements, durable: false }).best !== undefined)
    return;
  // A pair that guarantees fresh reads may violate fewer requirements, even though its requests
  // fail during a loss.
  const all = listSurvivingLevels(placement, {});
  const alwaysFresh: Quorum[] = [];
  await walkStalenessBoundary(given.reads ?? all, given.writes ?? all, (quorum) => {
    const isFresh = quorumsAlwaysOverlap(placement, quorum);
    if (isFresh) alwaysFresh.push(quorum);
    return isFresh;
  });
  await survey.measureNew(alwaysFresh);
}

/** Adds the cheapest pairs whose acknowledged writes survive the losses, if the best does not. */
async function surveyDurableLevels(
  survey: QuorumSurvey,
  placement: Placement,
  required: QuorumRequirements,
  given: GivenLevels,
): Promise<void> {
  if (!requiresLossTolerance(required)) return;
  const { best } = recommendQuorum(survey.summarize(), { ...required, durable: false });
  if (best !== undefined && isDurable(best, required)) return;
  if (required.staleness === undefined)
    return survey.measureNew(listFastestPair(placement, { ...required, durable: true }, given));
  const reads = given.reads ?? listSurvivingLevels(placement, required);
  const writes = listDurableLevels(placement, required, given.writes);
  // If these writes fail during the loss anyway, stale reads would only be a further concession.
  const canServe = writes.some((level) => {
    return toleratesLosses(countTolerableLosses(placement, { level }, "write"), required);
  });
  const showsStale = canServe && showsStalePairs(required, given);
  return surveyBoundary(survey, placement, required, { reads, writes, showsStale });
}

/** Returns the weakest pair that survives the losses as required, if there is one. */
function listFastestPair(
  placement: Placement,
  required: QuorumRequirements,
  given: GivenLevels,
): Quorum[] {
  const surviving = listSurvivingLevels(placement, required);
  const [read] = given.reads ?? surviving;
  const [write] = required.durable
    ? listDurableLevels(placement, required, given.writes)
    : (given.writes ?? surviving);
  return read && write ? [{ read: { level: read }, write: { level: write } }] : [];
}

interface Boundary {
  readonly reads: readonly Level[];
  readonly writes: readonly Level[];
  /** Whether to measure the pairs whose stale reads already rule them out. */
  readonly showsStale: boolean;
}

/** Measures the pairs along the boundary of the staleness limit (see pairs.ts). */
async function surveyBoundary(
  survey: QuorumSurvey,
  placement: Placement,
  required: QuorumRequirements,
  { reads, writes, showsStale }: Boundary,
): Promise<void> {
  let next: Quorum[] = [];
  await walkStalenessBoundary(reads, writes, async (quorum) => {
    const overlaps = quorumsAlwaysOverlap(placement, quorum);
    if (overlaps || showsStale || required.staleness !== 0) next.push(quorum);
    if (overlaps) return true;
    // No finite number of reads can prove that reads are never stale.
    if (required.staleness === 0) return false;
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

/** Of the levels that wait for the same replicas, only the first is measured. */
const LEVELS_BY_FAMILIARITY: readonly Level[] = [
  ...(["ONE", "QUORUM", "ALL", "LOCAL_ONE", "LOCAL_QUORUM", "EACH_QUORUM"] as const),
  ...(["TWO", "THREE"] as const),
];

/**
 * Lists the pairs to measure without a staleness limit: each level for both reads and writes, plus
 * common mixed pairs.
 */
function listUsualPairs(placement: Placement, { reads, writes }: GivenLevels): SurveyPlan {
  const all = listSurvivingLevels(placement, {});
  if (reads !== undefined || writes !== undefined) {
    const quorums = (reads ?? all).flatMap((read) => {
      return (writes ?? all).map((write) => ({ read: { level: read }, write: { level: write } }));
    });
    return { quorums, leftOut: [] };
  }
  const leftOut: string[] = [];
  const firstByNeed = new Map<string, Level>();
  const symmetric = LEVELS_BY_FAMILIARITY.filter((level) => {
    const problem = explainImpossibleLevel(placement, level, "read");
    const first = problem ?? firstByNeed.getOrInsert(identifyLevel(placement, level), level);
    if (first !== level) leftOut.push(problem ?? `${level} is the same setting as ${first}`);
    return first === level;
  });
  const quorums = LEVELS.flatMap((level) => {
    return symmetric.includes(level) ? [{ read: { level }, write: { level } }] : [];
  });
  const hasOneCentre = Object.keys(placement.replicas).length === 1;
  return { quorums: hasOneCentre ? quorums : [...quorums, ...MIXED_PAIRS], leftOut };
}
