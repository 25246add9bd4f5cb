// Writes the verdict, which names the fastest store in plain language, as far as the runs support
// the claim. For runs with faults, it describes what each store lost instead (survival.ts). A
// "group" is the repeated runs of one store, which is its `subject`; `open` marks an open-loop
// load.
//
//  1. In closed loop, the metric is throughput, including the time for pending compactions if all
//     stores report it. In open loop, where the load is fixed, it is the p99 response time.
//  2. Groups that are unusable for this metric are excluded, and the reason is reported.
//  3. With fewer than two groups left, or fewer than RANKING_RUNS_MIN runs, nothing is ranked.
//     Nor is a replay that leaves out too much of its trace.
//  4. `rank` orders the remaining groups, with the default error rate and margin.

import { joinWithConjunction } from "../text/choice-sentences.ts";
import { formatNanoseconds, formatRate } from "../text/format.ts";
import { describeFaultSurvival } from "../text/survival.ts";
import { labelProblems, mentionsWrongWork } from "../text/wrong-work.ts";
import { type Comparison, DEFAULT_ERROR_RATE, RUNS_NEEDED_MAX } from "./compare.ts";
import { describeRatio, describeRunsNeeded, EQUIVALENT } from "./comparison-text.ts";
import {
  type ComparisonSet,
  computeSpread,
  type Group,
  measuresHarness,
  type Spread,
} from "./groups.ts";
import { explainWithheldVerdict } from "./left-out.ts";
import {
  CHOICE_OPS_PER_SEC,
  type Metric,
  OPS_PER_SEC,
  P99,
  readSamples,
  SETTLED_OPS_PER_SEC,
} from "./metrics.ts";
import { findGroupProblem } from "./problems.ts";
import { type Ranking, rank } from "./ranking.ts";
import { isSimulatedWithoutCosts, NO_COST_PROFILE } from "./validity.ts";

/** Number of runs that each group needs for a ranking. */
export const RANKING_RUNS_MIN = 3;

const NO_THROUGHPUT = `Throughput is not ranked, because the nodes were ${NO_COST_PROFILE}.`;

/** The groups that share one rank, best first. */
export type Place = readonly RankedGroup[];

export interface RankedGroup {
  readonly group: Group;
  readonly summary: Spread;
}

export interface SetVerdict {
  readonly set: ComparisonSet;
  /** The groups by rank, best first; empty if nothing is ranked. */
  readonly places: readonly Place[];
  /** One or more sentences of plain text. */
  readonly text: string;
  /**
   * The last sentence of `text`, with a leading space, which lists the excluded groups and the
   * reasons. Empty if no group was excluded.
   */
  readonly notRanked: string;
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
  if (measuresHarness(group.subject)) return "it measures the harness, not a store";
  const problem = findGroupProblem(group, metric);
  if (problem !== undefined) return problem.reason;
  if (group.rows.every((row) => metric.read(row) !== undefined)) return undefined;
  return metric.kind === "latency" ? "no latencies recorded" : "not measured";
}

/** Ranks the groups that are usable for the metric (step 4 above). */
export function rankGroups(
  groups: readonly Group[],
  metric: Metric,
  errorRate = DEFAULT_ERROR_RATE,
): Ranking<Group> {
  const usable = groups.filter((group) => findExclusionReason(group, metric) === undefined);
  const samples = new Map(usable.map((group) => [group, readSamples(group.rows, metric)]));
  return rank(samples, { better: metric.better ?? "higher", errorRate });
}

/** Ranks the groups of one comparison set, or explains why they cannot be ranked. */
export function computeSetVerdict(set: ComparisonSet): SetVerdict {
  return computeMetricVerdict(set, chooseRankingMetric(set));
}

/** Like `computeSetVerdict`, but ranks by the given rate or latency, such as the p99 of a step. */
export function computeMetricVerdict(set: ComparisonSet, metric: Metric): SetVerdict {
  const unranked = { set, metric, places: [], compare: () => undefined };
  // In a run with faults, the verdict is about what survived, not about speed.
  const survival = describeFaultSurvival(set);
  if (survival !== undefined) return { ...unranked, text: survival, notRanked: "" };
  if (set.groups.every((group) => findExclusionReason(group, metric) === NO_COST_PROFILE))
    return { ...unranked, text: NO_THROUGHPUT, notRanked: "" };
  const kept: Group[] = [];
  const excluded: string[] = [];
  for (const group of set.groups) {
    const reason = findExclusionReason(group, metric);
    if (reason === undefined) kept.push(group);
    else excluded.push(`${group.subject.name} (${omitExample(reason)})`);
  }
  const notRanked = excluded.length === 0 ? "" : ` Not ranked: ${excluded.join(", ")}.`;
  const obstacle = explainWithheldVerdict(set.groups) ?? findRankingObstacle(kept);
  if (obstacle !== undefined) return { ...unranked, text: `${obstacle}${notRanked}`, notRanked };
  const ranking = rankGroups(kept, metric);
  const places = ranking.places.map((place) => {
    return place.map((group) => ({ group, summary: computeSpread(group.rows.map(metric.read))! }));
  });
  const compare = (a: Group, b: Group) => {
    return kept.includes(a) && kept.includes(b) ? ranking.compare(a, b) : undefined;
  };
  const ranked = { metric, places, compare };
  const text = `${describeRanking(ranked)}${formatRankingCaveats([ranked])}${notRanked}`;
  return { set, ...ranked, text, notRanked };
}

/** The example of a failed check is long, and the tables give it. */
function omitExample(reason: string): string {
  return mentionsWrongWork(reason) ? labelProblems(reason).split(":")[0]! : reason;
}

/** Returns the groups that may be the best. If it returns only one, that group beats all others. */
export function listContenders({ places: [first = []], compare }: SetVerdict): Group[] {
  const groups = first.map(({ group }) => group);
  const isBehind = (a: Group, b: Group) => a !== b && compare(a, b)!.verdict === "worse";
  const unbeaten = groups.filter((group) => !groups.some((other) => isBehind(group, other)));
  // A single unbeaten group is not a clear leader if its comparison with some other group is
  // inconclusive, even if a third group has beaten that one.
  return unbeaten.length > 1 ? unbeaten : groups.filter((group) => !isBehind(group, groups[0]!));
}

/** Returns the summary at the top of the report, which covers all comparison sets. */
export function formatOverallVerdict(verdicts: readonly SetVerdict[]): string {
  if (verdicts.length === 0) return "Nothing was measured: the result has no rows.";
  if (verdicts.length === 1) return verdicts[0]!.text;
  const withFaults = verdicts.filter(({ set }) => describeFaultSurvival(set) !== undefined);
  if (withFaults.length === verdicts.length) {
    return withFaults.map(({ set, text }) => `${set.title}: ${text}`).join(" ");
  }
  const ranked = verdicts.filter((verdict) => verdict.places.length > 0);
  const withheld = explainWithheldVerdict(verdicts.flatMap(({ set }) => set.groups));
  if (ranked.length === 0) return withheld ?? explainNoRanking(verdicts);
  const unranked = verdicts.length - ranked.length;
  const rest = unranked === 0 ? "" : ` ${unranked} more could not be ranked.`;
  const opening = withheld === undefined ? "" : `${withheld} In the other workloads: `;
  return `${opening}${describeLeaders(ranked)}${formatRankingCaveats(ranked)}${rest}`;
}

/**
 * Returns the number of runs of each store that would probably decide first place: 0 if it is
 * decided or there is nothing to rank, and at most RUNS_NEEDED_MAX.
 */
export function countRunsToDecide(verdict: SetVerdict): number {
  const { set, metric, places } = verdict;
  if (explainWithheldVerdict(set.groups) !== undefined) return 0;
  if (places.length > 0) {
    const undecided = findInconclusive(compareWithFirst(verdict));
    if (undecided.some(({ isWithinModelError }) => isWithinModelError)) return 0;
    return Math.max(0, ...undecided.map(({ runsNeeded = RUNS_NEEDED_MAX }) => runsNeeded));
  }
  const usable = set.groups.filter((group) => findExclusionReason(group, metric) === undefined);
  return usable.length > 1 && describeFaultSurvival(set) === undefined ? RANKING_RUNS_MIN : 0;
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

/**
 * Lists the sets that each store led, most frequent leader first, then the sets without a leader.
 */
function describeLeaders(ranked: readonly SetVerdict[]): string {
  const listTitles = (verdicts: readonly SetVerdict[]) =>
    verdicts.map(({ set }) => set.title).join(", ");
  const tied = ranked.filter(({ places }) => places[0]!.length > 1);
  const doubtful = findDoubtfulLeads(ranked);
  const led = ranked.filter((verdict) => !tied.includes(verdict) && !doubtful.includes(verdict));
  const leaders = [...Map.groupBy(led, ({ places }) => places[0]![0]!.group.subject.name)];
  leaders.sort((a, b) => b[1].length - a[1].length);
  const count = ranked.length;
  const all = count === 2 ? "both" : `all ${count}`;
  const scope = count === 1 ? "the only ranked comparison" : `${all} ranked comparisons`;
  if (leaders.length === 1 && tied.length === 0) {
    return `${leaders[0]![0]} won ${scope}: ${listTitles(led)}.`;
  }
  const findUndecidedPairs = (verdict: SetVerdict) => findInconclusive(compareWithFirst(verdict));
  const undecided = tied.filter((verdict) => findUndecidedPairs(verdict).length > 0);
  const equivalent = tied.filter((verdict) => !undecided.includes(verdict));
  const needed =
    undecided.length === 0 ? "" : `; ${describeRunsNeededForSets(undecided, findUndecidedPairs)}`;
  if (undecided.length === count)
    return `No store was clearly the fastest: the result is inconclusive in ${scope}${needed}.`;
  if (equivalent.length === count)
    return `No store was clearly the fastest: the best are ${EQUIVALENT} in ${scope}.`;
  const parts = leaders.map(([name, sets], i) => {
    return `${name} ${i === 0 ? "won " : ""}in ${sets.length} (${listTitles(sets)})`;
  });
  if (equivalent.length > 0) {
    parts.push(`the best are ${EQUIVALENT} in ${equivalent.length} (${listTitles(equivalent)})`);
  }
  if (undecided.length > 0) {
    parts.push(`the result is inconclusive in ${undecided.length} (${listTitles(undecided)})`);
  }
  if (doubtful.length > 0) {
    const chance = `the lead may be due to chance in ${doubtful.length} (${listTitles(doubtful)})`;
    parts.splice(leaders.length, 0, chance);
  }
  const noLeaderPrefix = leaders.length === 0 ? "No store was clearly the fastest. " : "";
  return `${noLeaderPrefix}Of ${count} ranked comparisons, ${parts.join("; ")}${needed}.`;
}

/**
 * Describes how many runs would decide the inconclusive sets. It names the set that needs the
 * fewest runs, which reporting only the maximum would hide.
 */
function describeRunsNeededForSets(
  undecided: readonly SetVerdict[],
  findUndecidedPairs: (verdict: SetVerdict) => readonly Comparison[],
): string {
  const decidable = undecided.filter((verdict) => countRunsToDecide(verdict) > 0);
  if (decidable.length === 0) return describeRunsNeeded(findUndecidedPairs(undecided[0]!));
  const sorted = decidable.toSorted((a, b) => countRunsToDecide(a) - countRunsToDecide(b));
  const [fewest, most] = [countRunsToDecide(sorted[0]!), countRunsToDecide(sorted.at(-1)!)];
  const easiestText = describeRunsNeeded(findUndecidedPairs(sorted[0]!));
  if (decidable.length < undecided.length) return `for ${sorted[0]!.set.title}, ${easiestText}`;
  if (fewest === most) return easiestText;
  const runsForAll = most < RUNS_NEEDED_MAX ? `about ${most}` : `${most} or more`;
  return (
    `for ${sorted[0]!.set.title}, ${easiestText}; deciding all ` +
    `of them needs ${runsForAll} runs`
  );
}

function explainNoRanking(verdicts: readonly SetVerdict[]): string {
  if (verdicts.every(({ text }) => text === NO_THROUGHPUT)) return NO_THROUGHPUT;
  const groups = verdicts.flatMap((verdict) => verdict.set.groups);
  const runs = Math.max(...groups.map((group) => group.rows.length));
  if (new Set(groups.map((group) => group.subject.name)).size === 1) {
    const name = groups[0]!.subject.name;
    return (
      `Results for ${name}, ${formatRunCount(runs)} of each ` +
      "benchmark; nothing to rank it against."
    );
  }
  if (runs < RANKING_RUNS_MIN) return describeTooFewRuns(runs, isVirtual(groups));
  return "No ranking; each section below explains why.";
}

function findRankingObstacle(kept: readonly Group[]): string | undefined {
  if (kept.length === 0) return "No store here can be ranked.";
  const runs = kept.map(({ rows }) => rows.length);
  const fewest = Math.min(...runs);
  if (kept.length === 1) {
    return `Only ${kept[0]!.subject.name} (${formatRunCount(fewest)}): nothing to rank it against.`;
  }
  const recorded = kept.filter(({ rows }) => rows[0]!.latencyNs !== undefined).length;
  if (recorded > 0 && recorded < kept.length) {
    return (
      "No ranking: latencies were recorded for only some of the " +
      "stores, and recording adds overhead."
    );
  }
  if (fewest >= RANKING_RUNS_MIN) return undefined;
  if (fewest === Math.max(...runs)) return describeTooFewRuns(fewest, isVirtual(kept));
  const withTooFewRuns = kept.filter(({ rows }) => rows.length < RANKING_RUNS_MIN);
  const names = withTooFewRuns.map(
    ({ subject, rows }) => `${subject.name} has ${formatRunCount(rows.length)}`,
  );
  const found = names.join(", ");
  return `No ranking: each store needs ${RANKING_RUNS_MIN} runs, but ${found}.`;
}

/** Returns whether all runs were simulated in virtual time, where machine load has no effect. */
export function isVirtual(groups: readonly Group[]): boolean {
  return groups.every(({ rows }) => rows.every(({ target }) => target === "sim"));
}

function describeTooFewRuns(runs: number, areVirtual: boolean): string {
  const singleRunReason = areVirtual
    ? "a simulated run gives different values with a different seed"
    : "a single run does not show the run-to-run variation";
  const why =
    runs === 1 ? singleRunReason : `${runs} runs are too few to estimate the run-to-run variation`;
  const advice = `A ranking needs ${RANKING_RUNS_MIN} runs of each store.`;
  return `Results from ${formatRunCount(runs)} of each store, not ranked: ${why}. ${advice}`;
}

function formatRunCount(runs: number): string {
  return runs === 1 ? "1 run" : `${runs} runs`;
}

// Describing a ranking

type Ranked = Pick<SetVerdict, "metric" | "places" | "compare">;

interface Pair extends Comparison {
  readonly a: string;
  readonly b: string;
}

/** Compares every pair of groups that share a rank. */
function comparePairs({ compare }: Ranked, place: Place): Pair[] {
  return place.flatMap(({ group: a }, i) => {
    return place.slice(i + 1).map(({ group: b }) => {
      return { ...compare(a, b)!, a: a.subject.name, b: b.subject.name };
    });
  });
}

/** Returns the comparisons that decide whether the first group leads. */
function compareWithFirst(ranked: Ranked): Pair[] {
  const best = ranked.places[0]!;
  return comparePairs(ranked, best).slice(0, best.length - 1);
}

function findInconclusive(pairs: readonly Pair[]): Pair[] {
  return pairs.filter(({ verdict }) => verdict === "inconclusive");
}

function describeRanking(ranked: Ranked): string {
  const { metric, places, compare } = ranked;
  const isLatency = metric.kind === "latency";
  const latencyName = metric === P99 ? "p99 response time" : metric.name;
  const format = (value: number) => {
    return isLatency ? formatNanoseconds(value) : `${formatRate(value)} ops/s`;
  };
  // The rows of earlier releases keep their order, but their rates are those of no real cluster.
  const isShown = ({ rows }: Group) => isLatency || !isSimulatedWithoutCosts(rows[0]!);
  const formatPlace = (place: Place) => {
    const parts = place.map(({ group, summary }) => {
      return `${group.subject.name}${isShown(group) ? ` at ${format(summary.median)}` : ""}`;
    });
    return parts.join(", ");
  };
  const [best, ...others] = places as [Place, ...Place[]];
  const rest = others.map((place) => `${formatPlace(place)}${describeSharedPlace(ranked, place)}`);
  const runnersUp = rest.length === 0 ? "" : ` Then ${rest.join("; then ")}.`;
  const settled = metric === SETTLED_OPS_PER_SEC ? ", compactions included" : "";
  if (best.length > 1) {
    const by = isLatency ? ` by ${latencyName}` : settled;
    return `No leader${by}: ${formatPlace(best)}. ${describeTie(ranked)}${runnersUp}`;
  }
  const [{ group: leader, summary }] = best as [RankedGroup];
  const second = others[0]![0]!.group;
  const [first, next] = [leader.subject.name, second.subject.name];
  const value = format(summary.median);
  if (isLatency) {
    const longer = describeRatio(compare(second, leader)!, "as long");
    return (
      `${first} had the lowest ${latencyName}: ${value}; ` + `${next} took ${longer}.${runnersUp}`
    );
  }
  const lead = describeRatio(compare(leader, second)!, next);
  const rate = isShown(leader) ? `${value}, ` : "";
  return `${first} was fastest${settled}: ${rate}${lead}.${runnersUp}`;
}

function describeSharedPlace(ranked: Ranked, place: Place): string {
  if (place.length === 1) return "";
  const pairs = comparePairs(ranked, place);
  const undecided = findInconclusive(pairs);
  if (undecided.length > 0)
    return ` (their order is inconclusive; ${describeRunsNeeded(undecided)})`;
  const areAllEquivalent = pairs.every(({ verdict }) => verdict === "equivalent");
  return areAllEquivalent
    ? `, which are ${EQUIVALENT}`
    : `, where adjacent stores are ${EQUIVALENT}`;
}

/**
 * The most conclusive pairs to list for a tied first place; a longer list would bury the verdict.
 */
const DECIDED_PAIRS_MAX = 6;

/**
 * Describes how the first group compares with the groups tied with it, and lists any pairs within
 * the tie that do differ conclusively.
 */
function describeTie(ranked: Ranked): string {
  const pairsWithFirst = compareWithFirst(ranked);
  const sentences = (["equivalent", "inconclusive"] as const).flatMap((verdict) => {
    const pairs = pairsWithFirst.filter((pair) => pair.verdict === verdict);
    if (pairs.length === 0) return [];
    const [{ a, b }] = pairs as [Pair];
    const rivals = joinWithConjunction(pairs.map((pair) => pair.b));
    const ratio = describeRatio(pairs[0]!, b);
    if (verdict === "equivalent") return [`${a} is ${EQUIVALENT} to ${rivals}: ${ratio}.`];
    return [`${a} against ${rivals} is inconclusive: ${ratio}; ${describeRunsNeeded(pairs)}.`];
  });
  const decided = comparePairs(ranked, ranked.places[0]!).flatMap(({ verdict, a, b }) => {
    if (verdict === "better") return [{ winner: a, loser: b }];
    return verdict === "worse" ? [{ winner: b, loser: a }] : [];
  });
  if (decided.length > 0 && decided.length <= DECIDED_PAIRS_MAX) {
    const wins = [...Map.groupBy(decided, ({ winner }) => winner)].map(([winner, pairs]) => {
      return `${winner} is ahead of ${joinWithConjunction(pairs.map(({ loser }) => loser))}`;
    });
    sentences.push(`Conclusive: ${wins.join("; ")}.`);
  }
  return sentences.join(" ");
}

/**
 * Returns caveats about what the confidence intervals do not cover. Each sentence has a leading
 * space.
 */
export function formatRankingCaveats(rankings: readonly Ranked[]): string {
  const all = rankings.map(({ metric, places }) => {
    return { metric, groups: places.flat().map(({ group }) => group) };
  });
  const omitsCompactions = all.some(({ metric, groups }) => {
    return metric === OPS_PER_SEC && groups.some(({ rows }) => rows.some((row) => row.settled));
  });
  const spansResults = all.some(({ groups }) => {
    return new Set(groups.map(({ subject }) => subject.resultIndex)).size > 1;
  });
  return [
    omitsCompactions ? " Pending compactions are not counted: not all stores report them." : "",
    spansResults ? ` ${NOT_INTERLEAVED}` : "",
  ].join("");
}

export const NOT_INTERLEAVED =
  "Runs from different results were not interleaved, so a difference may be caused by the machine.";
