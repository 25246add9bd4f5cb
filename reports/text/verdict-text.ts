// States the verdicts of analysis/verdict.ts. For runs with faults, it describes what each store
// lost instead (survival.ts).

import { type Comparison, RUNS_NEEDED_MAX } from "../analysis/compare.ts";
import type { ComparisonSet, Group } from "../analysis/groups.ts";
import { OPS_PER_SEC, P99, SETTLED_OPS_PER_SEC } from "../analysis/metrics.ts";
import { isSimulatedWithoutCosts, NO_COST_PROFILE } from "../analysis/validity.ts";
import {
  comparePlace,
  compareWithFirst,
  computeSetVerdict,
  countRunsToDecide,
  findDoubtfulLeads,
  findInconclusive,
  isVirtual,
  type NamedComparison,
  type Place,
  RANKING_RUNS_MIN,
  type RankedGroup,
  type RankedSet,
  type SetVerdict,
} from "../analysis/verdict.ts";
import { formatNanoseconds, formatRate, joinWithConjunction } from "../format.ts";
import { describeRatio, describeRunsNeeded, EQUIVALENT } from "./comparison-text.ts";
import { explainWithheldVerdict } from "./left-out-text.ts";
import { describeFaultSurvival } from "./survival.ts";
import { labelProblems, mentionsWrongWork } from "./wrong-work.ts";

export interface StatedVerdict extends SetVerdict {
  /** One or more sentences of plain text. */
  readonly text: string;
  /**
   * The last sentence of `text`, with a leading space, which lists the excluded groups and the
   * reasons. Empty if no group was excluded.
   */
  readonly notRanked: string;
}

/** Ranks the set by its usual metric, and states the outcome. */
export function stateSetVerdict(set: ComparisonSet): StatedVerdict {
  return stateVerdict(computeSetVerdict(set));
}

export function stateVerdict(verdict: SetVerdict): StatedVerdict {
  const excluded = verdict.excluded.map(({ group, reason }) => {
    return `${group.subject.name} (${omitExample(reason)})`;
  });
  const notRanked = excluded.length === 0 ? "" : ` Not ranked: ${excluded.join(", ")}.`;
  const text =
    verdict.obstacle === undefined
      ? `${describeRanking(verdict)}${formatRankingCaveats([verdict])}`
      : describeObstacle(verdict);
  return { ...verdict, text: `${text}${notRanked}`, notRanked };
}

function describeObstacle({ set, obstacle, usable }: SetVerdict): string {
  if (obstacle === "faults") return describeFaultSurvival(set)!;
  if (obstacle === "no cost profile") return NO_THROUGHPUT;
  if (obstacle === "trace left out") return explainWithheldVerdict(set.groups)!;
  if (obstacle === "unequal recording") {
    const reason = "latencies were recorded for only some of the stores";
    return `No ranking: ${reason}, and recording adds overhead.`;
  }
  if (usable.length === 0) return "No store here can be ranked.";
  const runs = usable.map(({ rows }) => rows.length);
  const fewest = Math.min(...runs);
  if (obstacle === "too few stores") {
    const { name } = usable[0]!.subject;
    return `Only ${name} (${formatRunCount(fewest)}): nothing to rank it against.`;
  }
  if (fewest === Math.max(...runs)) return describeTooFewRuns(fewest, isVirtual(usable));
  const found = usable
    .filter(({ rows }) => rows.length < RANKING_RUNS_MIN)
    .map(({ subject, rows }) => `${subject.name} has ${formatRunCount(rows.length)}`);
  return `No ranking: each store needs ${RANKING_RUNS_MIN} runs, but ${found.join(", ")}.`;
}

const NO_THROUGHPUT = `Throughput is not ranked, because the nodes were ${NO_COST_PROFILE}.`;

/** The example of a failed check is long, and the tables give it. */
function omitExample(reason: string): string {
  return mentionsWrongWork(reason) ? labelProblems(reason).split(":")[0]! : reason;
}

/** Returns the summary at the top of the report, which covers all comparison sets. */
export function formatOverallVerdict(verdicts: readonly StatedVerdict[]): string {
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

function explainNoRanking(verdicts: readonly StatedVerdict[]): string {
  if (verdicts.every(({ obstacle }) => obstacle === "no cost profile")) return NO_THROUGHPUT;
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

function describeRanking(ranked: RankedSet): string {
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

function describeSharedPlace(ranked: RankedSet, place: Place): string {
  if (place.length === 1) return "";
  const pairs = comparePlace(ranked, place);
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
function describeTie(ranked: RankedSet): string {
  const pairsWithFirst = compareWithFirst(ranked);
  const sentences = (["equivalent", "inconclusive"] as const).flatMap((verdict) => {
    const pairs = pairsWithFirst.filter((pair) => pair.verdict === verdict);
    if (pairs.length === 0) return [];
    const [{ a, b }] = pairs as [NamedComparison];
    const rivals = joinWithConjunction(pairs.map((pair) => pair.b));
    const ratio = describeRatio(pairs[0]!, b);
    if (verdict === "equivalent") return [`${a} is ${EQUIVALENT} to ${rivals}: ${ratio}.`];
    return [`${a} against ${rivals} is inconclusive: ${ratio}; ${describeRunsNeeded(pairs)}.`];
  });
  const decided = comparePlace(ranked, ranked.places[0]!).flatMap(({ verdict, a, b }) => {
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
export function formatRankingCaveats(rankings: readonly RankedSet[]): string {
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
