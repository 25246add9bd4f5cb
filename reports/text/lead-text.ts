// The sentences with which every comparison states its lead: the measurement first, and the doubt
// second.

import type { Interval } from "../analysis/statistics/compare.ts";
import { formatDigits, formatNames, joinWithConjunction } from "../format.ts";
import { formatInterval } from "./comparison-text.ts";

/** How many times better a leader was than another store. */
export interface Margin {
  readonly over: string;
  readonly ratio: number;
  /** Absent if the runs are too few for one. */
  readonly interval?: Interval | undefined;
  readonly medianRatio?: number | undefined;
  /** Whether the stores are ranked by a latency, such as `p99`, and then its name. */
  readonly latency?: string | undefined;
}

/** Returns `, 1.16 times as fast as lsm (1.08 to 1.25)`, to follow the name of a winner. */
export function formatShownLead(margin: Margin): string {
  return formatMargin(margin, "is", " as fast as");
}

function formatMargin(margin: Margin, tense: string, relation = ""): string {
  const { over, ratio, interval, latency } = margin;
  const times = `${Number.isFinite(ratio) ? formatDigits(ratio) : "an unknown number of"} times`;
  const range = interval === undefined ? "" : ` (${formatInterval({ ...margin, interval })})`;
  if (latency === undefined) return `, ${times}${relation} ${over}${range}`;
  return `; the ${latency} of ${over} ${tense} ${times} as high${range}`;
}

/** An interval whose ends differ by more than this factor shows noise rather than closeness. */
const NOISY_FACTOR = 1.5;

/**
 * Returns `hashlog was ahead, 1.04 times lsm (0.95 to 1.14): too close to call.`
 *
 * @param obstacle why there is no verdict, if the interval is not the reason
 * @param isAhead false if the other store has the better median
 */
export function describeOpenLead(
  leader: string,
  margin: Margin | undefined,
  obstacle?: string,
  isAhead = true,
): string {
  const [low, high] = margin?.interval ?? [1, 1];
  const noise = high > NOISY_FACTOR * low ? ", given the noise" : "";
  const doubt = obstacle ? `, but ${obstacle}: no verdict` : `: too close to call${noise}`;
  if (margin === undefined) return `${leader} was ahead${doubt}.`;
  const place = isAhead && margin.ratio >= 1 ? "was ahead" : "was about level";
  return `${leader} ${place}${formatMargin(margin, "was")}${doubt}.`;
}

const NUMBERS = ["one", "two", "three", "four", "five", "six", "seven", "eight", "nine"];

const spellCount = (count: number) => NUMBERS[count - 1] ?? String(count);

/**
 * Says what is known of the stores that the sentence on the lead has not named.
 *
 * @param total the number of all those stores
 * @param hasNamedRival whether that sentence has named a store that may be as fast
 */
export function describeOthers(
  open: readonly string[],
  slower: readonly string[],
  total: number,
  hasNamedRival = true,
): string[] {
  const count = spellCount(slower.length);
  const many = open.length + slower.length === total ? `The other ${count}` : formatNames(slower);
  return [
    ...(open.length > 0
      ? [`${formatNames(open)} may be as fast${hasNamedRival ? " too" : ""}.`]
      : []),
    ...(slower.length > 1 ? [`${many} are slower.`] : slower.map((name) => `${name} is slower.`)),
  ];
}

/** The outcome of one of several workloads. */
export interface WorkloadLead {
  readonly workload: string;
  /** `alone`: the leader is the only store that qualifies. */
  readonly outcome: "win" | "tie" | "inconclusive" | "alone" | "unranked";
  /** In a tie, the names of all that share it. */
  readonly leader: string | undefined;
  /** Whether something other than closeness leaves it inconclusive. */
  readonly isWithheld?: boolean;
}

/** A longer sentence counts the workloads instead of naming them. */
const SUMMARY_LENGTH_MAX = 150;

/**
 * Returns `memory was the fastest in A and F, and lsm in E; it is too close to call in B.` A lead
 * that is not shown is named only if there is no other.
 */
export function summarizeLeads(leads: readonly WorkloadLead[], noun = "workloads"): string {
  const named = composeSummary(leads, noun, false);
  return named.length <= SUMMARY_LENGTH_MAX ? named : composeSummary(leads, noun, true);
}

function composeSummary(leads: readonly WorkloadLead[], noun: string, isCounted: boolean): string {
  const list = (some: readonly WorkloadLead[], isFirst: boolean) => {
    if (some.length === leads.length && some.length > 1)
      return `${some.length === 2 ? "both" : `all ${spellCount(some.length)}`} ${noun}`;
    if (!isCounted) return joinWithConjunction(some.map(({ workload }) => workload));
    return isFirst ? `${some.length} of ${leads.length} ${noun}` : `${some.length}`;
  };
  const select = (wanted: WorkloadLead["outcome"]) => leads.filter((it) => it.outcome === wanted);
  const wins = select("win");
  const open = select("inconclusive");
  const leading = wins.length > 0 ? wins : open;
  const byLeader = [...Map.groupBy(leading, ({ leader }) => leader)];
  byLeader.sort(([, a], [, b]) => b.length - a.length);
  const claim = wins.length > 0 ? " was the fastest" : " was ahead";
  const tally = byLeader.map(([name, own], i) => {
    return `${name}${i === 0 ? claim : ""} in ${list(own, i === 0)}`;
  });
  const last = tally.length > 1 ? `, and ${tally.pop()}` : "";
  const reason = open.some(({ isWithheld }) => isWithheld) ? "undecided" : "too close to call";
  const doubt = leading === open ? `: ${reason}` : "";
  const clauses = tally.length === 0 ? [] : [`${tally.join(", ")}${last}${doubt}`];
  const add = (some: readonly WorkloadLead[], singular: string, plural: string) => {
    if (some.length === 0) return;
    clauses.push(`${list(some, clauses.length === 0)} ${some.length === 1 ? singular : plural}`);
  };
  // A clause that began with the workloads would seem to continue the list of the wins.
  if (leading !== open && open.length > 0) clauses.push(`it is ${reason} in ${list(open, false)}`);
  for (const [names, own] of Map.groupBy(select("tie"), ({ leader }) => leader))
    clauses.push(`${names} tied for the lead in ${list(own, clauses.length === 0)}`);
  for (const [name, own] of Map.groupBy(select("alone"), ({ leader }) => leader))
    clauses.push(`only ${name} qualified in ${list(own, clauses.length === 0)}`);
  add(select("unranked"), "is not ranked", "are not ranked");
  const text = `${clauses.join("; ")}.`;
  return tally.length > 0 ? text : text.replace(/^(?:all|both|only) /, capitalize);
}

export function capitalize(text: string): string {
  return text.charAt(0).toUpperCase() + text.slice(1);
}
