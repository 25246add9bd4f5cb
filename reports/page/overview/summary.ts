// States the outcome of the leaderboards for a reader who knows no statistics: one sentence, and
// tiles that say which store is ahead, by how much, at what latency, and how sure that is.

import { P99 } from "../../analysis/metrics.ts";
import { findGroupProblem } from "../../analysis/problems.ts";
import {
  ABSENT,
  formatCountWithNoun,
  formatDigits,
  formatNames,
  formatNanoseconds,
  formatRate,
  joinWithConjunction,
} from "../../format.ts";
import { describeAdvantage } from "../../text/choice-sentences.ts";
import { EQUIVALENT, formatInterval } from "../../text/comparison-text.ts";
import type { Tile } from "../headline.ts";
import { describeTrialCounts, type Entry, type Lead, type Leaderboard } from "./leaderboard.ts";

export interface Summary {
  /** Absent if nothing was ranked; the verdict's own text then explains why. */
  readonly sentence?: string;
  readonly tiles: readonly Tile[];
}

const NO_RATIO = "no ratio to the next store applies";

export function summarizeLeaderboards(boards: readonly Leaderboard[]): Summary {
  const [first] = boards;
  if (boards.length === 1 && first!.lead !== undefined) return summarizeLead(first!, first!.lead);
  if (boards.some(({ lead }) => lead !== undefined)) return summarizeLeads(boards);
  return { tiles: boards.length === 1 ? describeOnlyStore(first!) : [] };
}

// One workload

const LEADER_TITLES = {
  win: "Winner",
  tie: "Tied",
  inconclusive: "Ahead in these runs",
  mixed: "Contenders",
} as const;

function summarizeLead(board: Leaderboard, lead: Lead): Summary {
  const { outcome, leader } = lead;
  const isShared = outcome === "tie" || outcome === "mixed";
  const leaderTile = {
    label: lead.fasterUndecided?.length ? "Best that qualifies so far" : LEADER_TITLES[outcome],
    value: isShared ? formatNames(listLabels([leader, ...lead.peers])) : leader.label,
    note:
      leader.rate &&
      `${isShared ? `${leader.label}: ` : ""}${formatRate(leader.rate.value)} operations/s`,
  };
  const latency = {
    ...describeLatency(leader),
    ...(isShared && { label: `p99 of ${leader.label}` }),
  };
  const tiles = [leaderTile, ...(lead.known ? [] : [describeMargin(board, lead)]), latency];
  return { sentence: stateLead(board, lead), tiles: [...tiles, describeConfidence(lead)] };
}

/** Qualifies a winner if a store that may be faster was left out of the ranking. */
function describeScope(boards: readonly Leaderboard[]): string {
  const stores = boards.flatMap(({ entries }) => entries.filter(({ isHarness }) => !isHarness));
  if (stores.some(({ metrics }) => metrics.wishes)) {
    return " among the stores shown to meet the requirements";
  }
  if (stores.some(({ mark }) => mark === "ruled out")) return " among the stores not ruled out";
  const hasUnranked = stores.some(
    ({ rate, problem }) => rate === undefined || problem !== undefined,
  );
  return hasUnranked ? " among the stores that could be ranked" : "";
}

function stateLead(board: Leaderboard, lead: Lead): string {
  const { rankedBy } = board;
  const { outcome, leader, peers, margin, fasterUndecided = [] } = lead;
  const scope = describeScope([board]);
  if (fasterUndecided.length > 0) {
    return (
      `No clear winner: ${leader.label} meets the requirements, but ` +
      `${formatNames(fasterUndecided)} had ${describeAdvantage(leader.metrics)} ` +
      "and may meet them too."
    );
  }
  if (lead.known !== undefined) return lead.known.text;
  if (outcome === "mixed") {
    const names = formatNames(listLabels([leader, ...peers]));
    return `No clear winner: any of ${names} may be the best.`;
  }
  if (outcome === "inconclusive") {
    const rivals = formatNames(listLabels(peers));
    const where = scope || " in these runs";
    return `No clear winner: ${leader.label} led${where}, but ${rivals} may be as fast.`;
  }
  if (outcome === "tie") {
    const names = formatNames(listLabels([leader, ...peers]));
    const best = rankedBy === "rate" ? "are the fastest" : "have the lowest p99 latency";
    return `${names} ${best}${scope}, and are ${EQUIVALENT}.`;
  }
  const factor = margin && formatDigits(margin.ratio);
  const floor =
    margin?.interval[1] === Number.POSITIVE_INFINITY ? ` (${formatInterval(margin)})` : "";
  if (rankedBy === "p99") {
    const detail = margin ? `: ${margin.over} takes ${factor} times as long${floor}` : "";
    return `${leader.label} has the lowest p99 latency${scope}${detail}.`;
  }
  const detail = margin ? `: ${factor} times as fast as ${margin.over}${floor}` : "";
  return `${leader.label} is the fastest${scope}${detail}.`;
}

function describeMargin({ rankedBy }: Leaderboard, lead: Lead): Tile {
  const label = rankedBy === "rate" ? "Lead in throughput" : "Lead in p99 latency";
  const { outcome, leader, margin } = lead;
  if (outcome === "tie") return { label, value: "None", note: EQUIVALENT };
  if (outcome === "mixed") return { label, value: "None", note: "the order varied between runs" };
  if (margin === undefined) {
    const note = leader.metrics.durability ? "it ran at another durability" : NO_RATIO;
    return { label, value: ABSENT, note };
  }
  const kind = Number.isFinite(margin.interval[1]) ? "interval " : "";
  const note = `over ${margin.over}; ${kind}${formatInterval(margin)}`;
  return { label, value: `${formatDigits(margin.ratio)}×`, note };
}

function describeLatency(entry: Entry): Tile {
  const label = "Its p99 latency";
  const p99 = readUsableP99(entry);
  if (p99 === undefined) return { label, value: ABSENT, note: "not measured, or unusable" };
  // The p99 of all operations hides that of a rare kind.
  const { readP99Ns, writeP99Ns } = entry.metrics;
  const note =
    readP99Ns === undefined || writeP99Ns === undefined
      ? `median (p50) ${formatNanoseconds(entry.p50?.value)}`
      : `reads ${formatNanoseconds(readP99Ns)}, writes ${formatNanoseconds(writeP99Ns)}`;
  return { label, value: formatNanoseconds(p99), note };
}

function describeConfidence({ outcome, runs, errorRate, needed, known }: Lead): Tile {
  const label = "How sure";
  if (known?.lossBoundPercent !== undefined) {
    const note = `against the best, by taking the leader; after ${runs}`;
    return { label: "You can lose", value: `At most ${known.lossBoundPercent} %`, note };
  }
  if (outcome === "inconclusive" || outcome === "mixed")
    return { label, value: "Not yet", note: `after ${runs}; ${needed}` };
  const level = errorRate === undefined ? "" : `${100 - 100 * errorRate} % confidence, `;
  return { label, value: "Conclusive", note: `${level}${runs}` };
}

/** A store that was measured alone has no lead, so the tiles show what it reached. */
function describeOnlyStore({ entries }: Leaderboard): Tile[] {
  const [only, ...others] = entries.filter(({ isHarness }) => !isHarness);
  if (only?.rate === undefined || only.problem !== undefined || others.length > 0) return [];
  const runs = only.group && formatCountWithNoun(only.group.rows.length, "run");
  return [
    { label: "Operations/s", value: formatRate(only.rate.value), note: runs },
    { ...describeLatency(only), label: "p99 latency" },
  ];
}

// Several workloads

function summarizeLeads(boards: readonly Leaderboard[]): Summary {
  const leads = boards.flatMap(({ lead }) => lead ?? []);
  const benchmarks = new Set(boards.map(({ set, name }) => set?.benchmark ?? name.label));
  const noun = benchmarks.size === boards.length ? "workload" : "comparison";
  const total = formatCountWithNoun(boards.length, noun);
  const withOutcome = (wanted: Lead["outcome"]) => leads.filter((each) => each.outcome === wanted);
  const [wins, ties, open] = [withOutcome("win"), withOutcome("tie"), withOutcome("inconclusive")];
  // Without a win, the sentence itself is about the inconclusive leads.
  const undecided = withOutcome("mixed").length + (wins.length === 0 ? 0 : open.length);
  const rest = [
    countOutcomes(ties.length, "is a tie", "are ties"),
    countOutcomes(undecided, "needs more runs", "need more runs"),
    countOutcomes(boards.length - leads.length, "is not ranked", "are not ranked"),
  ].filter((part) => part !== "");
  const ending = rest.length === 0 ? "." : `; ${joinWithConjunction(rest)}.`;
  const scope = describeScope(boards);
  let sentence: string;
  if (wins.length > 0) sentence = `${tally(wins, "wins", boards.length, total)}${scope}${ending}`;
  else if (open.length > 0) {
    const led = tally(open, "led in", boards.length, total);
    sentence = `No clear winner: ${led}${scope}, but not conclusively${ending}`;
  } else sentence = `No clear winner in ${total}${ending}`;
  const decided = wins.length + ties.length;
  const trials = leads.flatMap((lead) => lead.trials ?? []);
  const runs = trials.length === 0 ? leads[0]!.runs : describeTrialCounts(trials);
  const confidence = {
    label: "How sure",
    value: decided === 0 ? "Not yet" : `${decided} of ${boards.length}`,
    note: `${decided === 0 ? `0 of ${total} ` : `${noun}s `}conclusive; ${runs}`,
  };
  const front =
    wins.length > 0 ? describeFrontRunner(wins, total) : describeFrontRunner(open, total);
  return { sentence, tiles: [...front, confidence] };
}

/** Groups leads by store, with the most frequent leader first. */
function groupByLeader(leads: readonly Lead[]): [string, Lead[]][] {
  const groups = [...Map.groupBy(leads, ({ leader }) => leader.label)];
  return groups.sort(([, a], [, b]) => b.length - a.length);
}

/** Returns `lsm wins 4 of 6 workloads, and lmdb 2`. */
function tally(leads: readonly Lead[], action: string, count: number, total: string): string {
  const [[first, own], ...others] = groupByLeader(leads) as [[string, Lead[]]];
  if (own.length === count) {
    return `${first} ${action} ${count === 2 ? total.replace("2", "both") : `all ${total}`}`;
  }
  const preposition = action === "wins" ? "" : "in ";
  const rest = others.map(([name, { length }]: [string, Lead[]]) => {
    return `${name} ${preposition}${length}`;
  });
  return formatNames([`${first} ${action} ${own.length} of ${total}`, ...rest]);
}

/** Describes the store with the most of these leads; nothing if several have as many. */
function describeFrontRunner(leads: readonly Lead[], total: string): Tile[] {
  const [first, second] = groupByLeader(leads);
  if (first === undefined || first[1].length === second?.[1].length) return [];
  const [name, own] = first;
  const isWin = own[0]!.outcome === "win";
  const where = isWin ? "where it wins" : "where it led";
  const ratios = own.flatMap(({ margin }) => margin?.ratio ?? []);
  const latencies = own.flatMap(({ leader }) => readUsableP99(leader) ?? []);
  const margin = {
    label: "Its lead",
    value: formatRange(ratios, (ratio) => `${formatDigits(ratio)}×`),
    note: ratios.length === 0 ? NO_RATIO : `over its next rival, ${where}`,
  };
  return [
    {
      label: isWin ? "Most wins" : "Most often ahead",
      value: name,
      note: `in ${own.length} of ${total}`,
    },
    ...(own.some(({ known }) => known) ? [] : [margin]),
    { label: "Its p99 latency", value: formatRange(latencies, formatNanoseconds), note: where },
  ];
}

function countOutcomes(count: number, singular: string, plural: string): string {
  return count === 0 ? "" : `${count} ${count === 1 ? singular : plural}`;
}

export function formatRange(values: readonly number[], format: (value: number) => string): string {
  if (values.length === 0) return ABSENT;
  const [low, high] = [format(Math.min(...values)), format(Math.max(...values))];
  return low === high ? low : `${low} to ${high}`;
}

function listLabels(entries: readonly Entry[]): string[] {
  return entries.map(({ label }) => label);
}

export function readUsableP99({ group, p99 }: Entry): number | undefined {
  return group && findGroupProblem(group, P99) === undefined ? p99?.value : undefined;
}
