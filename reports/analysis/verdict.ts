// Ranks the stores of a comparison set, as far as the runs allow; text/verdict-text.ts states the
// outcome. A "group" is the repeated runs of one store, which is its `subject`; `open` marks an
// open-loop load.
//
//  1. In closed loop, the metric is throughput, including the time for pending compactions if all
//     stores report it. In open loop, where the load is fixed, it is the p99 response time.
//  2. Groups that are unusable for this metric are excluded, and the reason is reported.
//  3. With fewer than two groups left, or fewer than RANKING_RUNS_MIN runs, nothing is ranked.
//     Nor is a replay that leaves out too much of its trace, or a phase of ageing, nor are settings
//     that shared a cluster, which level-comparison.ts compares.
//  4. `rank` orders the remaining groups, with the default error rate and margin.

import { isAgeingSet } from "./ageing.ts";
import {
  type ComparisonSet,
  computeSpread,
  type Group,
  measuresHarness,
  type Spread,
} from "./groups.ts";
import { findExcessiveOmission } from "./left-out.ts";
import type { Metric } from "./metrics/metric.ts";
import { CHOICE_OPS_PER_SEC, OPS_PER_SEC, P99, SETTLED_OPS_PER_SEC } from "./metrics/metrics.ts";
import { readShownValue } from "./metrics/summary.ts";
import { PRACTICAL_SECONDS_MAX } from "./practical-time.ts";
import { findGroupProblem } from "./problems.ts";
import { hasRounds, readComparedSamples } from "./quorum/rounds.ts";
import { type Comparison, DEFAULT_ERROR_RATE, RUNS_NEEDED_MAX } from "./statistics/compare.ts";
import { findFarMedianRatio } from "./statistics/median-ratio.ts";
import { listPossibleLeaders, type Ranking, rank } from "./statistics/ranking.ts";
import type { RowProblem } from "./validity.ts";

/** Number of runs that each group needs for a ranking. */
export const RANKING_RUNS_MIN = 3;

/** The groups that share one rank, best first. */
export type Place = readonly RankedGroup[];

export interface RankedGroup {
  readonly group: Group;
  readonly summary: Spread;
}

export type RankingObstacle =
  | "faults"
  | "ageing"
  | "no cost profile"
  | "trace left out"
  | "too few stores"
  | "unequal recording"
  | "shared clusters"
  | "too few runs";

/** Why a group is not ranked. It has a `kind` only if the reason is a problem of a row. */
type Exclusion = Partial<RowProblem> & Pick<RowProblem, "reason">;

export interface SetVerdict {
  readonly set: ComparisonSet;
  /** The groups by rank, best first; empty if nothing is ranked. */
  readonly places: readonly Place[];
  /** Why nothing is ranked. */
  readonly obstacle?: RankingObstacle;
  /** The groups that may be ranked, and the others with their reasons. */
  readonly usable: readonly Group[];
  readonly excluded: readonly (Exclusion & { readonly group: Group })[];
  /** The metric that ranks the set. */
  readonly metric: Metric;
  /** Compares two groups as the ranking did. Returns undefined unless both were ranked. */
  compare(a: Group, b: Group): Comparison | undefined;
}

type RankingInput = Pick<ComparisonSet, "open" | "groups">;

/**
 * Chooses the metric to rank by (step 1 above). Unrankable stores do not affect the choice.
 *
 * @param hasChoice whether `choose` or `start` has ranked the set
 */
export function chooseRankingMetric({ open, groups }: RankingInput, hasChoice = false): Metric {
  if (open) return P99;
  const usable = groups.filter((group) => findExclusionReason(group, OPS_PER_SEC) === undefined);
  const rows = (usable.length > 0 ? usable : groups).flatMap((group) => group.rows);
  if (hasChoice && rows.some(({ settled }) => settled)) return CHOICE_OPS_PER_SEC;
  const hasSettledRates = rows.every((row) => SETTLED_OPS_PER_SEC.read(row) !== undefined);
  return hasSettledRates && rows.some(({ settled }) => settled) ? SETTLED_OPS_PER_SEC : OPS_PER_SEC;
}

/**
 * Returns the median and range of the metric that ranks a group within its set. A group that
 * measures only the harness has no compactions to wait for, so it uses plain throughput.
 */
export function summarizeRankingMetric(set: ComparisonSet, group: Group): Spread | undefined {
  const metric = set.open ? P99 : chooseRankingMetric(set);
  const usesPlainRate = !set.open && measuresHarness(group.subject);
  return computeSpread(group.rows.map((usesPlainRate ? OPS_PER_SEC : metric).read));
}

/** Returns the reason to exclude a group (step 2 above), or undefined if it may be ranked. */
export function findExclusionReason(group: Group, metric: Metric): string | undefined {
  return findExclusion(group, metric)?.reason;
}

function findExclusion(group: Group, metric: Metric): Exclusion | undefined {
  if (measuresHarness(group.subject)) return { reason: "it measures the harness, not a store" };
  const problem = findGroupProblem(group, metric);
  if (problem !== undefined) return problem;
  if (group.rows.every((row) => metric.read(row) !== undefined)) return undefined;
  return { reason: metric.kind === "latency" ? "no latencies recorded" : "not measured" };
}

/** Ranks the groups that are usable for the metric (step 4 above). */
export function rankGroups(
  groups: readonly Group[],
  metric: Metric,
  errorRate = DEFAULT_ERROR_RATE,
): Ranking<Group> {
  const usable = groups.filter((group) => findExclusionReason(group, metric) === undefined);
  const all = readComparedSamples(
    usable.map(({ rows }) => rows),
    metric,
  );
  const samples = new Map(usable.map((group, i) => [group, all[i]!]));
  const ranking = rank(samples, { better: metric.better ?? "higher", errorRate });
  const compare = (a: Group, b: Group) => {
    const comparison = ranking.compare(a, b);
    const [median, other] = [a, b].map(({ rows }) => readShownValue(rows, metric));
    const medianRatio = findFarMedianRatio(comparison.ratio, median, other);
    return medianRatio === undefined ? comparison : { ...comparison, medianRatio };
  };
  return { ...ranking, compare };
}

/** Ranks the groups of one comparison set, or explains why they cannot be ranked. */
export function computeSetVerdict(set: ComparisonSet): SetVerdict {
  return computeMetricVerdict(set, chooseRankingMetric(set));
}

/** Like `computeSetVerdict`, but ranks by the given rate or latency, such as the p99 of a step. */
export function computeMetricVerdict(set: ComparisonSet, metric: Metric): SetVerdict {
  const unranked = { set, metric, places: [], usable: [], excluded: [], compare: () => undefined };
  if (isFaultTest(set)) return { ...unranked, obstacle: "faults" };
  if (set.groups.every((group) => findExclusion(group, metric)?.kind === "no cost profile"))
    return { ...unranked, obstacle: "no cost profile" };
  const excluded = set.groups.flatMap((group) => {
    const exclusion = findExclusion(group, metric);
    return exclusion === undefined ? [] : { group, ...exclusion };
  });
  const usable = set.groups.filter((group) => excluded.every((each) => each.group !== group));
  const obstacle = findRankingObstacle(set, usable);
  if (obstacle !== undefined) return { ...unranked, usable, excluded, obstacle };
  const ranking = rankGroups(usable, metric);
  const places = ranking.places.map((place) => {
    return place.map((group) => ({ group, summary: computeSpread(group.rows.map(metric.read))! }));
  });
  const compare = (a: Group, b: Group) => {
    return usable.includes(a) && usable.includes(b) ? ranking.compare(a, b) : undefined;
  };
  return { set, metric, places, usable, excluded, compare };
}

/** Whether every run had faults and checked its reads. The verdict is then about what survived. */
export function isFaultTest({ groups }: Pick<ComparisonSet, "groups">): boolean {
  const isChecked = ({ rows }: Group) => rows.every((row) => row.faults?.length && row.staleness);
  return groups.length > 0 && groups.every(isChecked);
}

function findRankingObstacle(
  { groups }: ComparisonSet,
  usable: readonly Group[],
): RankingObstacle | undefined {
  if (isAgeingSet({ groups })) return "ageing";
  if (findExcessiveOmission(groups) !== undefined) return "trace left out";
  if (usable.length < 2) return "too few stores";
  if (usable.some((a) => usable.some((b) => a !== b && shareCluster(a, b))))
    return "shared clusters";
  const recorded = usable.filter(({ rows }) => rows[0]!.latencyNs !== undefined).length;
  if (recorded > 0 && recorded < usable.length) return "unequal recording";
  return usable.some(({ rows }) => rows.length < RANKING_RUNS_MIN) ? "too few runs" : undefined;
}

function shareCluster(a: Group, b: Group): boolean {
  return hasRounds(a) && a.rows[0]!.rounds?.cluster === b.rows[0]!.rounds?.cluster;
}

/** Returns the groups that may be the best. If it returns only one, that group beats all others. */
export function listContenders({ places: [first = []], compare }: SetVerdict): Group[] {
  const groups = first.map(({ group }) => group);
  return listPossibleLeaders({ places: [groups], compare: (a, b) => compare(a, b)! });
}

/**
 * Returns the number of runs of each store that would probably decide first place: 0 if it is
 * decided or there is nothing to rank, and at most RUNS_NEEDED_MAX.
 */
export function countRunsToDecide(verdict: SetVerdict): number {
  const { set, metric, places } = verdict;
  if (findExcessiveOmission(set.groups) !== undefined) return 0;
  if (verdict.obstacle === "shared clusters" || verdict.obstacle === "ageing") return 0;
  if (places.length > 0) {
    const { leader, open } = findSetLead(verdict)!;
    const undecided = open
      .map((group) => verdict.compare(leader, group)!)
      .filter((comparison) => comparison.verdict === "inconclusive");
    if (undecided.some(({ isWithinModelError, isHeldUp }) => isWithinModelError || isHeldUp))
      return 0;
    return Math.max(0, ...undecided.map(({ runsNeeded = RUNS_NEEDED_MAX }) => runsNeeded));
  }
  const usable = set.groups.filter((group) => findExclusionReason(group, metric) === undefined);
  return usable.length > 1 && !isFaultTest(set) ? RANKING_RUNS_MIN : 0;
}

/** Returns the open sets that one longer run of a practical duration would probably decide. */
export function listDecidableSets(verdicts: readonly SetVerdict[]): SetVerdict[] {
  return verdicts.filter((verdict) => {
    const runs = countRunsToDecide(verdict);
    const isShort = runs * verdict.set.repeatSeconds < PRACTICAL_SECONDS_MAX;
    return runs > 0 && runs < RUNS_NEEDED_MAX && isShort;
  });
}

/**
 * Controls the false discovery rate: among ten comparisons of equal stores, one false lead is
 * likely. So k leads in m comparisons count only if they hold at k / m of the error rate (Benjamini
 * and Hochberg, 1995).
 *
 * @param led the verdicts in which one store appears to lead
 */
function confirmLeads(led: readonly SetVerdict[], comparisons: number): readonly SetVerdict[] {
  const errorRate = DEFAULT_ERROR_RATE * (led.length / comparisons);
  const confirmed = led.filter(({ places, metric }) => {
    const groups = places.flat().map(({ group }) => group);
    return rankGroups(groups, metric, errorRate).places[0]!.length === 1;
  });
  return confirmed.length === led.length ? led : confirmLeads(confirmed, comparisons);
}

/** Returns the sets whose leader may be due to chance, given the number of comparisons. */
export function findDoubtfulLeads(verdicts: readonly SetVerdict[]): SetVerdict[] {
  const ranked = verdicts.filter(({ places }) => places.length > 0);
  const apparent = ranked.filter(({ places }) => places[0]!.length === 1);
  const confirmed = confirmLeads(apparent, ranked.length);
  return apparent.filter((verdict) => !confirmed.includes(verdict));
}

/** Returns whether all runs were simulated in virtual time, where machine load has no effect. */
export function isVirtual(groups: readonly Group[]): boolean {
  return groups.every(({ rows }) => rows.every(({ target }) => target === "sim"));
}

export type RankedSet = Pick<SetVerdict, "metric" | "places" | "compare">;

/** How the first store of a ranking compares with the others. */
export interface SetLead {
  /** In a `tie`, the leader is equivalent to every store that it has not beaten. */
  readonly outcome: "win" | "tie" | "inconclusive";
  readonly leader: Group;
  /** The store that the lead is measured against: the best one that keeps it open, if any does. */
  readonly next: Group;
  /** How many times better the leader is than `next`. */
  readonly margin: Comparison;
  /** The other stores by their comparison with the leader, each by its median, best first. */
  readonly open: readonly Group[];
  readonly equivalent: readonly Group[];
  readonly slower: readonly Group[];
  /** Whether a store in `open` has a better median, although the leader is ahead run by run. */
  readonly isMixed: boolean;
}

/** @param isDoubtful whether the lead may be due to chance, given the number of comparisons */
export function findSetLead(verdict: SetVerdict, isDoubtful = false): SetLead | undefined {
  const { places, metric, compare } = verdict;
  const leader = places[0]?.[0]?.group;
  if (leader === undefined) return undefined;
  const sorted = sortByMedian(verdict).map(({ group }) => group);
  const others = sorted.filter((group) => group !== leader);
  const classify = (group: Group) => {
    const found = isDoubtful && group === others[0] ? undefined : compare(leader, group)!.verdict;
    return found === "better" ? "slower" : found === "equivalent" ? found : "open";
  };
  const { open = [], equivalent = [], slower = [] } = Object.groupBy(others, classify);
  const next = (open[0] ?? equivalent[0] ?? slower[0])!;
  return {
    outcome: open.length > 0 ? "inconclusive" : equivalent.length > 0 ? "tie" : "win",
    ...{ leader, next, open, equivalent, slower },
    margin: metric.better === "lower" ? compare(next, leader)! : compare(leader, next)!,
    isMixed: open.some((group) => sorted.indexOf(group) < sorted.indexOf(leader)),
  };
}

/** Returns the usable groups, best first, whether or not their runs suffice for a ranking. */
export function sortByMedian({ usable, metric }: SetVerdict): RankedGroup[] {
  const sign = metric.better === "lower" ? 1 : -1;
  return usable
    .map((group) => ({ group, summary: computeSpread(group.rows.map(metric.read))! }))
    .sort((a, b) => sign * (a.summary.median - b.summary.median));
}
