// States the verdicts of analysis/verdict.ts. For runs with faults, it describes what each store
// lost instead (survival.ts).

import { type ComparisonSet, type Group, measuresHarness } from "../analysis/groups.ts";
import { OPS_PER_SEC } from "../analysis/metrics/metrics.ts";
import { DEFAULT_ERROR_RATE } from "../analysis/statistics/compare.ts";
import { includesCompactions } from "../analysis/unreclaimed.ts";
import { NO_COST_PROFILE } from "../analysis/validity.ts";
import {
  computeSetVerdict,
  countRunsToDecide,
  findDoubtfulLeads,
  findSetLead,
  isVirtual,
  listDecidableSets,
  RANKING_RUNS_MIN,
  type RankedGroup,
  type RankedSet,
  type SetLead,
  type SetVerdict,
  sortByMedian,
} from "../analysis/verdict.ts";
import { formatCountRange, formatCountWithNoun, formatNames } from "../format.ts";
import { describeRunsNeeded, EQUIVALENT, findVerdictObstacle } from "./comparison-text.ts";
import {
  capitalize,
  describeOpenLead,
  describeOthers,
  formatShownLead,
  summarizeLeads,
  type WorkloadLead,
} from "./lead-text.ts";
import { explainWithheldVerdict } from "./left-out-text.ts";
import { describeFaultOutcomes } from "./survival.ts";
import { listUnreclaimedGroups } from "./unreclaimed-text.ts";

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

/** @param isDoubtful whether the lead may be due to chance, given the number of comparisons */
export function stateVerdict(verdict: SetVerdict, isDoubtful = false): StatedVerdict {
  const excluded = verdict.excluded.map(({ group, reason, wrongWork }) => {
    // The example of a failed check is long, and the tables give it.
    return `${group.subject.name} (${wrongWork ?? reason})`;
  });
  const notRanked = excluded.length === 0 ? "" : ` Not ranked: ${excluded.join(", ")}.`;
  const lead = findSetLead(verdict, isDoubtful);
  const text =
    lead === undefined
      ? [describeObstacle(verdict), ...describeOmittedCompactions([verdict])].join(" ")
      : [
          describeSetLead(verdict, lead, isDoubtful),
          ...describeOmittedCompactions([verdict]),
          ...describeRest(verdict, lead),
          describeBasis([verdict]) + formatRankingCaveats([verdict]),
        ].join(" ");
  return { ...verdict, text: `${text}${notRanked}`, notRanked };
}

const getName = ({ subject }: Group) => subject.name;

function nameLatency({ metric }: SetVerdict): string | undefined {
  return metric.kind === "latency" ? metric.name : undefined;
}

/** Returns the one sentence on the lead, which is also the headline of a report. */
export function describeSetLead(verdict: SetVerdict, lead: SetLead, isDoubtful = false): string {
  const { outcome, leader, next, equivalent, isMixed } = lead;
  const margin = { ...lead.margin, over: getName(next), latency: nameLatency(verdict) };
  const hasUnranked = verdict.excluded.some(({ group }) => !measuresHarness(group.subject));
  const scope = hasUnranked ? " of those ranked" : "";
  if (outcome === "win")
    return `${getName(leader)} was the fastest${scope}${formatShownLead(margin)}.`;
  if (outcome === "tie") {
    const names = formatNames([leader, ...equivalent].map(getName));
    return `${names} were the fastest${scope}, and are ${EQUIVALENT}.`;
  }
  const obstacle = isDoubtful
    ? "that may be chance among so many comparisons"
    : findVerdictObstacle(lead.margin);
  return describeOpenLead(getName(leader), margin, obstacle, !isMixed);
}

function describeRest(verdict: SetVerdict, lead: SetLead): string[] {
  const { outcome, open, equivalent, slower } = lead;
  if (outcome === "win") return [];
  const peers = outcome === "tie" ? [] : [...open.slice(1), ...equivalent];
  const others = describeOthers(
    peers.map(getName),
    slower.map(getName),
    peers.length + slower.length,
  );
  return [...others, ...describeRunsToDecide([verdict])];
}

/**
 * Names the runs that would decide all sets that can be decided, as the suggested command does. If
 * there are none, it gives the reason for the set that needs the fewest runs.
 */
function describeRunsToDecide(verdicts: readonly SetVerdict[]): string[] {
  const open = verdicts
    .filter((verdict) => verdict.places.length > 0 && countRunsToDecide(verdict) > 0)
    .sort((a, b) => countRunsToDecide(a) - countRunsToDecide(b));
  const decidable = listDecidableSets(open);
  const hardest = decidable.at(-1) ?? open[0];
  if (hardest === undefined) return [];
  const { leader, open: rivals } = findSetLead(hardest)!;
  const comparisons = rivals.map((rival) => hardest.compare(leader, rival)!);
  const needed = describeRunsNeeded(comparisons, hardest.set.repeatSeconds);
  if (verdicts.length === 1) return [`${capitalize(needed)}.`];
  const named = verdicts.filter((each) => each === hardest || decidable.includes(each));
  return [`For ${formatNames(named.map(({ set }) => set.title))}, ${needed}.`];
}

function describeOmittedCompactions(verdicts: readonly SetVerdict[]): string[] {
  return listUnreclaimedGroups(verdicts.flatMap(({ set, usable }) => (set.open ? [] : usable)));
}

/** Says what the intervals mean, and what they are intervals of. */
function describeBasis(ranked: readonly SetVerdict[]): string {
  const runs = ranked.flatMap(({ usable }) => usable.map(({ rows }) => rows.length));
  const groups = ranked.flatMap(({ usable }) => usable);
  const hasCompactions = ranked.some(({ metric }) => includesCompactions(metric, groups));
  const included = hasCompactions ? ", compactions included" : "";
  const basis = `${formatCountRange(runs)} runs of each${included}`;
  return `Confidence: ${100 - 100 * DEFAULT_ERROR_RATE} %, from ${basis}.`;
}

/** Returns the summary that covers all comparison sets. */
export function formatOverallVerdict(verdicts: readonly StatedVerdict[]): string {
  if (verdicts.length === 0) return "Nothing was measured: the result has no rows.";
  const others = verdicts.filter(({ obstacle }) => obstacle !== "ageing");
  if (others.length > 0 && others.length < verdicts.length) return formatOverallVerdict(others);
  if (verdicts.length === 1 || others.length === 0) return verdicts[0]!.text;
  const healthy = verdicts.filter(({ obstacle }) => obstacle !== "faults");
  const faulty = verdicts.filter((each) => !healthy.includes(each)).map(({ set }) => set);
  if (healthy.length === 0) return describeFaultOutcomes(faulty);
  if (faulty.length > 0) {
    const outcomes = describeFaultOutcomes(faulty, true);
    return `${outcomes} Without faults: ${formatOverallVerdict(healthy)}`;
  }
  const ranked = verdicts.filter((verdict) => verdict.places.length > 0);
  const withheld = explainWithheldVerdict(verdicts.flatMap(({ set }) => set.groups));
  if (ranked.length === 0) return withheld ?? explainNoRanking(verdicts);
  return [
    summarizeSetLeads(verdicts),
    ...describeOmittedCompactions(verdicts),
    ...(withheld === undefined ? [] : [withheld]),
    ...describeRunsToDecide(verdicts),
    describeBasis(ranked) + formatRankingCaveats(ranked),
  ].join(" ");
}

/** Returns the one sentence on the leads in several sets. */
export function summarizeSetLeads(verdicts: readonly SetVerdict[]): string {
  const doubtful = findDoubtfulLeads(verdicts);
  const leads = verdicts.map((verdict): WorkloadLead => {
    const lead = findSetLead(verdict, doubtful.includes(verdict));
    const workload = verdict.set.title;
    if (lead === undefined) return { workload, outcome: "unranked", leader: undefined };
    const leaders = [lead.leader, ...(lead.outcome === "tie" ? lead.equivalent : [])];
    const isWithheld = findVerdictObstacle(lead.margin) !== undefined;
    const leader = formatNames(leaders.map(getName).sort());
    return { workload, outcome: lead.outcome, isWithheld, leader };
  });
  const benchmarks = new Set(verdicts.map(({ set }) => set.benchmark));
  const text = summarizeLeads(
    leads,
    benchmarks.size === leads.length ? "workloads" : "comparisons",
  );
  const hasUnranked = verdicts.some(({ places, excluded }) => {
    return places.length > 0 && excluded.some(({ group }) => !measuresHarness(group.subject));
  });
  return hasUnranked ? `Of the stores that could be ranked, ${text}` : text;
}

function explainNoRanking(verdicts: readonly StatedVerdict[]): string {
  if (verdicts.every(({ obstacle }) => obstacle === "no cost profile")) return NO_THROUGHPUT;
  const groups = verdicts.flatMap((verdict) => verdict.set.groups);
  const runs = Math.max(...groups.map((group) => group.rows.length));
  if (new Set(groups.map(getName)).size === 1) {
    const measured = `${formatCountWithNoun(runs, "run")} of each benchmark`;
    return `Results for ${getName(groups[0]!)}, ${measured}; nothing to rank it against.`;
  }
  const compared = verdicts.filter(({ obstacle }) => obstacle === "too few runs");
  if (runs >= RANKING_RUNS_MIN || compared.length === 0)
    return "No ranking; each section explains why.";
  const leaders = compared.map((verdict) => getName(sortByMedian(verdict)[0]!.group));
  const [[name, own]] = [...Map.groupBy(leaders, (leader) => leader)].sort(
    ([, a], [, b]) => b.length - a.length,
  ) as [[string, string[]]];
  const lead = `${name} was ahead in ${own.length} of ${verdicts.length} comparisons`;
  return `${lead}, but ${describeTooFewRuns(runs, groups)}: no verdict. ${RUNS_ADVICE}`;
}

const RUNS_ADVICE = `A ranking needs ${RANKING_RUNS_MIN} runs of each store.`;

function describeTooFewRuns(runs: number, groups: readonly Group[]): string {
  if (runs > 1) return `${runs} runs are too few to estimate the variation`;
  return isVirtual(groups)
    ? "another seed gives other values"
    : "the variation of one run is unknown";
}

/** The medians are a measurement even if they allow no verdict. */
function describeUnrankedLead(verdict: SetVerdict, runs: number): string {
  const [first, second] = sortByMedian(verdict) as [RankedGroup, RankedGroup];
  const latency = nameLatency(verdict);
  const ratio = (first.summary.median / second.summary.median) ** (latency ? -1 : 1);
  const basis = includesCompactions(verdict.metric, verdict.usable) ? " with compactions" : "";
  const margin = { over: getName(second.group) + basis, ratio, latency };
  const obstacle = describeTooFewRuns(runs, verdict.usable);
  return `${describeOpenLead(getName(first.group), margin, obstacle, ratio > 1)} ${RUNS_ADVICE}`;
}

function describeObstacle(verdict: SetVerdict): string {
  const { set, obstacle, usable } = verdict;
  if (obstacle === "faults") return describeFaultOutcomes([set]);
  if (obstacle === "ageing") return "The phases of ageing are not ranked.";
  if (obstacle === "no cost profile") return NO_THROUGHPUT;
  if (obstacle === "trace left out") return explainWithheldVerdict(set.groups)!;
  if (obstacle === "shared clusters")
    return "These settings shared clusters, so their levels and their engines are compared apart.";
  if (obstacle === "unequal recording") {
    const reason = "latencies were recorded for only some of the stores";
    return `No ranking: ${reason}, and recording adds overhead.`;
  }
  if (usable.length === 0) return "No store here can be ranked.";
  const runs = usable.map(({ rows }) => rows.length);
  const fewest = Math.min(...runs);
  if (obstacle === "too few stores") {
    const { name } = usable[0]!.subject;
    return `Only ${name} (${formatCountWithNoun(fewest, "run")}): nothing to rank it against.`;
  }
  if (fewest === Math.max(...runs)) return describeUnrankedLead(verdict, fewest);
  const found = usable
    .filter(({ rows }) => rows.length < RANKING_RUNS_MIN)
    .map(({ subject, rows }) => `${subject.name} has ${formatCountWithNoun(rows.length, "run")}`);
  return `No ranking: each store needs ${RANKING_RUNS_MIN} runs, but ${found.join(", ")}.`;
}

const NO_THROUGHPUT = `Throughput is not ranked, because the nodes were ${NO_COST_PROFILE}.`;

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
