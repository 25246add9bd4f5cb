// A leaderboard has the stores of one workload, best first, and the lead of the first one. It only
// presents a verdict, which comes from the recommendation that `choose` or `start` stored in the
// result (a "choice"), or else from the comparison of the runs.

import { removeBindingMarks } from "../../analysis/bindings.ts";
import { findChoiceLead } from "../../analysis/choice/lead.ts";
import { isBasedOn, summarizeRuns } from "../../analysis/choice/metrics.ts";
import {
  findRivalEngines,
  isRuledOut,
  listScratchOnly,
  listTrialCounts,
  mayMeetRequirements,
} from "../../analysis/choice/rivals.ts";
import {
  type ComparisonSet,
  type Group,
  measuresHarness,
  type Subject,
} from "../../analysis/groups.ts";
import { findDriverShare } from "../../analysis/metrics/driver-share.ts";
import type { Metric } from "../../analysis/metrics/metric.ts";
import {
  CHOICE_OPS_PER_SEC,
  findMetric,
  OPS_PER_SEC,
  P99,
  readMedian,
  readSamples,
} from "../../analysis/metrics/metrics.ts";
import { findGroupProblem } from "../../analysis/problems.ts";
import {
  DEFAULT_ERROR_RATE,
  estimateInterval,
  type Interval,
} from "../../analysis/statistics/compare.ts";
import { poolNoise } from "../../analysis/statistics/noise.ts";
import { includesCompactions } from "../../analysis/unreclaimed.ts";
import { findSetLead, type SetVerdict } from "../../analysis/verdict.ts";
import { formatCountWithNoun } from "../../format.ts";
import { CHOICE_ERROR_RATE, type Choice, type ChoiceRow } from "../../model/choice.ts";
import { describeChoice, toMargin } from "../../text/choice/answer.ts";
import { describePairing, findChoiceMedianRatio } from "../../text/choice/pairing.ts";
import { describeTrialCounts, formatEngineLabel } from "../../text/choice/sentences.ts";
import type { Margin } from "../../text/lead-text.ts";
import { labelWorkload, nameWorkload, type WorkloadName } from "../../text/names/workload-names.ts";
import { showsMetric } from "../../text/quorum/simulated-values.ts";
import { describeSetLead } from "../../text/verdict-text.ts";
import type { ChartProblem } from "../chart-spec.ts";

export type Mark = "best" | "ahead" | "as fast" | "undecided" | "ruled out" | "scratch only";

export interface Estimate {
  readonly value: number;
  /** The confidence interval; absent for a single run. */
  readonly interval?: Interval | undefined;
}

/** One store in one workload. */
export interface Entry {
  readonly label: string;
  /** Absent if the store has no rows. */
  readonly subject: Subject | undefined;
  readonly group: Group | undefined;
  readonly mark?: Mark | undefined;
  /** Whether this is the null engine, which measures the overhead of the harness. */
  readonly isHarness: boolean;
  readonly rate: Estimate | undefined;
  readonly p50: Estimate | undefined;
  readonly p99: Estimate | undefined;
  readonly metrics: ChoiceRow;
  /** From `findDriverShare`, for the value that ranks the stores. */
  readonly driverShare?: number | undefined;
  /** Why the store is not ranked. */
  readonly problem?: ChartProblem | undefined;
}

export interface Lead {
  /** `tie`: the leader is equivalent to its peers. `inconclusive`: its peers may be as good. */
  readonly outcome: "win" | "tie" | "inconclusive";
  /** The sentence on the lead, as the terminal has it. */
  readonly text: string;
  readonly leader: Entry;
  /** Whether the medians and the comparison run by run disagree on who is ahead. */
  readonly isMixed: boolean;
  readonly peers: readonly Entry[];
  /** How many times better the leader is than the next store, if that has the same durability. */
  readonly margin: Margin | undefined;
  /** The evidence: `4 trials of each`. */
  readonly runs: string;
  /** The probability of a wrong verdict; undefined if the choice does not record it. */
  readonly errorRate: number | undefined;
  /** The number of trials of each engine, if they were in a race. */
  readonly trials?: readonly number[];
}

export interface Leaderboard {
  readonly name: WorkloadName;
  /** Absent if every store failed. */
  readonly set: ComparisonSet | undefined;
  readonly rankedBy: "rate" | "p99";
  readonly includesCompactions: boolean;
  /** Best first; then the stores that are not ranked; then the harness. */
  readonly entries: readonly Entry[];
  /** Absent if fewer than two stores were compared, or none meets the requirements. */
  readonly lead: Lead | undefined;
  /** The first sentence of the stored answer, which also covers the lack of a lead. */
  readonly remark?: string | undefined;
}

const P50 = findMetric("p50")!;

// From the comparison of the runs

/** @param isDoubtful whether the lead may be due to chance, given the number of comparisons */
export function buildVerdictLeaderboard(verdict: SetVerdict, isDoubtful: boolean): Leaderboard {
  const { set, metric } = verdict;
  const rankedBy = set.open ? "p99" : "rate";
  const measured = set.groups.map((group): Entry => {
    const isHarness = measuresHarness(group.subject);
    // The harness has no compactions to wait for.
    const rate = estimate(set, group, set.open || isHarness ? OPS_PER_SEC : metric);
    return {
      label: group.subject.name,
      subject: group.subject,
      group,
      isHarness,
      rate,
      p50: estimate(set, group, P50),
      p99: estimate(set, group, P99),
      metrics: { engine: group.subject.name, ...summarizeRuns(group.rows), opsPerSec: rate?.value },
      driverShare: findDriverShare(group.rows, metric),
      problem: isHarness ? undefined : findGroupProblem(group, metric),
    };
  });
  const sorted = sortEntries(measured, rankedBy);
  const lead = findVerdictLead(verdict, sorted, isDoubtful);
  const markEntry = (entry: Entry): Mark | undefined => {
    if (lead === undefined) return undefined;
    if (entry === lead.leader) return lead.isMixed ? "undecided" : LEADER_MARKS[lead.outcome];
    if (!lead.peers.includes(entry)) return undefined;
    const comparison = verdict.compare(lead.leader.group!, entry.group!)!;
    return comparison.verdict === "equivalent" ? "as fast" : "undecided";
  };
  return {
    name: nameWorkload(set),
    set,
    rankedBy,
    includesCompactions: includesCompactions(metric, set.groups),
    entries: sorted.map((entry) => ({ ...entry, mark: markEntry(entry) })),
    lead,
  };
}

const LEADER_MARKS = { win: "best", tie: "as fast", inconclusive: "ahead" } as const;

function findVerdictLead(
  verdict: SetVerdict,
  entries: readonly Entry[],
  isDoubtful: boolean,
): Lead | undefined {
  const lead = findSetLead(verdict, isDoubtful);
  if (lead === undefined) return undefined;
  const { outcome, leader, next, open, equivalent, margin, isMixed } = lead;
  return {
    outcome,
    isMixed,
    text: describeSetLead(verdict, lead, isDoubtful),
    leader: entries.find(({ group }) => group === leader)!,
    peers: entries.filter(({ group }) => [...open, ...equivalent].includes(group!)),
    margin: { ...margin, over: next.subject.name },
    runs: `${formatCountWithNoun(margin.runs, "run")} of each`,
    errorRate: DEFAULT_ERROR_RATE,
  };
}

// From a stored recommendation

/**
 * @param sets the sets of this workload; there are several if it ran at several sizes or limits
 * @param hasVerdict false if separate confirmation runs, not these rows, determined the answer
 */
export function buildChoiceLeaderboard(
  title: string,
  choice: Choice,
  sets: readonly ComparisonSet[],
  hasVerdict: boolean,
): Leaderboard {
  const set = sets.length === 1 ? sets[0] : sets.find((each) => isBasisOfChoice(each, choice));
  const isOpen = choice.ratePerSec !== undefined;
  const rankedBy = isOpen ? "p99" : "rate";
  const rows = choice.harness === undefined ? choice.rows : [...choice.rows, choice.harness];
  const measured = rows.map((row): Entry => {
    const group = set && findGroup(set, row.engine);
    const read = (metric: Metric) => set && group && estimate(set, group, metric);
    const interval = read(isOpen ? OPS_PER_SEC : CHOICE_OPS_PER_SEC)?.interval;
    return {
      label: formatEngineLabel(row.engine, rows),
      subject: group?.subject,
      group,
      mark: hasVerdict && row !== choice.harness ? markChoiceRow(choice, row) : undefined,
      isHarness: row === choice.harness,
      rate: row.opsPerSec === undefined ? undefined : { value: row.opsPerSec, interval },
      p50: read(P50),
      p99: read(P99) ?? (row.p99Ns === undefined ? undefined : { value: row.p99Ns }),
      metrics: row,
      driverShare: row.driverShare,
      problem: row.shortfall
        ? { kind: "not comparable", reason: "did not sustain the rate" }
        : group && isOpen
          ? findGroupProblem(group, P99)
          : undefined,
    };
  });
  const entries = sortEntries(measured, rankedBy);
  return {
    name: set === undefined ? { description: "", label: labelWorkload(title) } : nameWorkload(set),
    set,
    rankedBy,
    includesCompactions:
      !isOpen &&
      entries.some(({ group }) => group?.rows.some(({ settled }) => settled)) &&
      includesCompactions(CHOICE_OPS_PER_SEC, [choice]),
    entries,
    remark: hasVerdict ? describeChoice(choice)[0] : undefined,
    lead: hasVerdict ? presentChoiceLead(choice, entries) : undefined,
  };
}

/** A choice names a store by its engine and settings, which may be longer than its display name. */
function findGroup({ groups }: ComparisonSet, engine: string): Group | undefined {
  const named = groups.find(({ subject }) => removeBindingMarks(subject.name) === engine);
  return named ?? groups.find(({ subject }) => subject.engine === engine);
}

/** A choice does not record the set that it summarises, but its throughputs identify it. */
function isBasisOfChoice(set: ComparisonSet, choice: Choice): boolean {
  return choice.rows.some((row) => isBasedOn(choice, row, findGroup(set, row.engine)?.rows ?? []));
}

function markChoiceRow(choice: Choice, row: ChoiceRow): Mark | undefined {
  const { engine, failure } = row;
  const [best = "", ...equivalent] = choice.answer.engines;
  if (failure !== undefined) return undefined;
  if (row.scratchOnly === "passed-over" && listScratchOnly(choice.rows).includes(row))
    return "scratch only";
  if (isRuledOut(row)) return "ruled out";
  if (row.beaten && !equivalent.includes(engine)) return undefined;
  if (mayMeetRequirements(row)) return "undecided";
  if (engine === best) {
    const { outcome } = findChoiceLead(choice)!;
    return outcome === "alone" ? undefined : LEADER_MARKS[outcome];
  }
  if (equivalent.includes(engine)) return "as fast";
  return findRivalEngines(choice, best).includes(engine) ? "undecided" : undefined;
}

function presentChoiceLead(choice: Choice, entries: readonly Entry[]): Lead | undefined {
  const lead = findChoiceLead(choice);
  if (lead === undefined || lead.outcome === "alone") return undefined;
  const peers = [...choice.answer.engines.slice(1), ...lead.rivals];
  const margin = toMargin(choice, lead);
  return {
    outcome: lead.outcome,
    isMixed: (lead.margin?.ratio ?? 1) < 1,
    text: [describeChoice(choice)[0]!, ...describePairing(choice)].join(" "),
    leader: entries.find(({ metrics }) => metrics.engine === lead.leader)!,
    peers: entries.filter(({ metrics }) => peers.includes(metrics.engine)),
    margin: margin && { ...margin, medianRatio: findChoiceMedianRatio(choice) },
    runs: describeTrialCounts([choice]),
    errorRate: choice.method === undefined ? undefined : CHOICE_ERROR_RATE,
    trials: listTrialCounts(choice),
  };
}

// Shared

/** Returns the median of a metric over the runs, with the interval that limits are checked by. */
function estimate(set: ComparisonSet, group: Group, metric: Metric): Estimate | undefined {
  const samples = readSamples(group.rows, metric);
  const value = readMedian(group.rows, metric);
  if (value === undefined || !showsMetric(group.rows, metric)) return undefined;
  if (samples.size < 2 || findGroupProblem(group, metric) !== undefined) return { value };
  const usable = set.groups.filter((each) => findGroupProblem(each, metric) === undefined);
  const noise = poolNoise(usable.map(({ rows }) => readSamples(rows, metric)));
  return { value, interval: estimateInterval(samples, { noise }) };
}

function sortEntries(entries: readonly Entry[], rankedBy: Leaderboard["rankedBy"]): Entry[] {
  const getTier = (entry: Entry) => {
    if (entry.isHarness) return 3;
    if (entry[rankedBy] === undefined) return 2;
    return entry.problem === undefined ? 0 : 1;
  };
  const sign = rankedBy === "rate" ? -1 : 1;
  const getKey = (entry: Entry) => sign * (entry[rankedBy]?.value ?? 0);
  return entries.toSorted((a, b) => getTier(a) - getTier(b) || getKey(a) - getKey(b));
}
