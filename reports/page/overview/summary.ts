// States the outcome of the leaderboards for a reader who knows no statistics, in tiles that say
// which store is ahead, by how much, at what latency, and how sure that is.

import { P99 } from "../../analysis/metrics/metrics.ts";
import { findGroupProblem } from "../../analysis/problems.ts";
import {
  ABSENT,
  formatCountRange,
  formatCountWithNoun,
  formatDigits,
  formatNames,
  formatNanoseconds,
  formatRate,
} from "../../format.ts";
import { EQUIVALENT, formatInterval } from "../../text/comparison-text.ts";
import type { Tile } from "../html/headline.ts";
import type { Entry, Lead, Leaderboard } from "./leaderboard.ts";

const NO_RATIO = "no ratio to the next store applies";

export function listLeadTiles(boards: readonly Leaderboard[]): Tile[] {
  const [first] = boards;
  if (boards.length !== 1) return describeLeads(boards);
  return first!.lead === undefined ? describeOnlyStore(first!) : describeLead(first!, first!.lead);
}

// One workload

const LEADER_TITLES = { win: "Winner", tie: "Tied", inconclusive: "Ahead in these runs" } as const;

function describeLead(board: Leaderboard, lead: Lead): Tile[] {
  const { outcome, leader, runs, errorRate } = lead;
  const isShared = outcome === "tie";
  const countsKeys = board.set?.groups.some(({ rows }) => rows.some((row) => row.keysPerCall));
  const unit = countsKeys ? "keys/s" : "operations/s";
  const rate = leader.rate && `${formatRate(leader.rate.value)} ${unit}`;
  const level = errorRate === undefined ? "" : `${100 - 100 * errorRate} % confidence, `;
  const sureness = outcome === "inconclusive" ? "No verdict" : "Conclusive";
  return [
    {
      label: LEADER_TITLES[outcome],
      value: isShared ? formatNames(listLabels([leader, ...lead.peers])) : leader.label,
      note: rate && `${isShared ? `${leader.label}: ` : ""}${rate}`,
    },
    describeMargin(board, lead),
    { ...describeLatency(leader), ...(isShared && { label: `p99 of ${leader.label}` }) },
    { label: "How sure", value: sureness, note: `${level}${runs}` },
  ];
}

/** The p99 of all operations would hide that of a rare kind, so the slower kind is shown. */
function describeLatency(entry: Entry): Tile {
  const label = "Its p99 latency";
  const p99 = readUsableP99(entry);
  if (p99 === undefined) return { label, value: ABSENT, note: "not measured, or unusable" };
  const { readP99Ns, writeP99Ns, p99Ns: ranked } = entry.metrics;
  if (readP99Ns === undefined || writeP99Ns === undefined || ranked !== undefined) {
    const note = `median (p50) ${formatNanoseconds(entry.p50?.value)}`;
    return { label, value: formatNanoseconds(p99), note };
  }
  const [slower, faster] = writeP99Ns > readP99Ns ? ["writes", "reads"] : ["reads", "writes"];
  return {
    label: `Its p99 of ${slower}`,
    value: formatNanoseconds(Math.max(readP99Ns, writeP99Ns)),
    note: `${faster}: ${formatNanoseconds(Math.min(readP99Ns, writeP99Ns))}`,
  };
}

function describeMargin({ rankedBy }: Leaderboard, lead: Lead): Tile {
  const label = rankedBy === "rate" ? "Lead in throughput" : "Lead in p99 latency";
  const { outcome, leader, margin } = lead;
  if (outcome === "tie") return { label, value: "None", note: EQUIVALENT };
  if (lead.isMixed) return { label, value: "None", note: "the order varied between runs" };
  if (margin === undefined) {
    const note = leader.metrics.durability ? "it ran at another durability" : NO_RATIO;
    return { label, value: ABSENT, note };
  }
  const interval = margin.interval!;
  const kind = Number.isFinite(interval[1]) ? "interval " : "";
  const note = `over ${margin.over}; ${kind}${formatInterval({ ...margin, interval })}`;
  return { label, value: `${formatDigits(margin.ratio)}×`, note };
}

/** A store that was measured alone has no lead, so the tiles show what it reached. */
function describeOnlyStore({ entries }: Leaderboard): Tile[] {
  const [only, ...others] = entries.filter(({ isHarness }) => !isHarness);
  if (only?.rate === undefined || only.problem !== undefined || others.length > 0) return [];
  const runs = only.group && formatCountWithNoun(only.group.rows.length, "run");
  return [
    { label: "Operations/s", value: formatRate(only.rate.value), note: runs },
    describeLatency(only),
  ];
}

// Several workloads

function describeLeads(boards: readonly Leaderboard[]): Tile[] {
  const leads = boards.flatMap(({ lead }) => lead ?? []);
  if (leads.length === 0) return [];
  const benchmarks = new Set(boards.map(({ set, name }) => set?.benchmark ?? name.label));
  const noun = benchmarks.size === boards.length ? "workload" : "comparison";
  const total = formatCountWithNoun(boards.length, noun);
  const wins = leads.filter(({ outcome }) => outcome === "win");
  const open = leads.filter(({ outcome }) => outcome === "inconclusive");
  const decided = leads.length - open.length;
  const trials = leads.flatMap((lead) => lead.trials ?? []);
  const runs = new Set(trials).size > 1 ? `${formatCountRange(trials)} trials` : leads[0]!.runs;
  const confidence = {
    label: "How sure",
    value: decided === 0 ? "No verdict" : `${decided} of ${boards.length}`,
    note: `${decided === 0 ? `0 of ${total} ` : `${noun}s `}conclusive; ${runs}`,
  };
  return [...describeFrontRunner(wins.length > 0 ? wins : open, total), confidence];
}

/** Groups leads by store, with the most frequent leader first. */
function groupByLeader(leads: readonly Lead[]): [string, Lead[]][] {
  const groups = [...Map.groupBy(leads, ({ leader }) => leader.label)];
  return groups.sort(([, a], [, b]) => b.length - a.length);
}

/** Describes the store with the most of these leads; nothing if several have as many. */
function describeFrontRunner(leads: readonly Lead[], total: string): Tile[] {
  const [first, second] = groupByLeader(leads);
  if (first === undefined || first[1].length === second?.[1].length) return [];
  const [name, own] = first;
  const isWin = own[0]!.outcome === "win";
  const where = isWin ? "where it wins" : "where it led";
  const ratios = own.flatMap(({ margin, isMixed }) => (margin && !isMixed ? margin.ratio : []));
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
    margin,
    { label: "Its p99 latency", value: formatRange(latencies, formatNanoseconds), note: where },
  ];
}

export function formatRange(values: readonly number[], format: (value: number) => string): string {
  if (values.length === 0) return ABSENT;
  const low = format(Math.min(...values));
  const high = format(Math.max(...values));
  return low === high ? low : `${low} to ${high}`;
}

function listLabels(entries: readonly Entry[]): string[] {
  return entries.map(({ label }) => label);
}

export function readUsableP99({ group, p99 }: Entry): number | undefined {
  return group && findGroupProblem(group, P99) === undefined ? p99?.value : undefined;
}
