// A leaderboard has the stores of one workload, best first, and the lead of the first one. It only
// presents a verdict, which comes from the recommendation that `choose` or `start` stored in the
// result (a "choice"), or else from the comparison of the runs.

import { removeBindingMarks } from "../../analysis/bindings.ts";
import { isBasedOn, sortChoiceRows, summarizeRuns } from "../../analysis/choice-metrics.ts";
import {
  decidesNothing,
  findFasterUndecided,
  findInconclusivePairs,
  findRivalEngines,
  isRuledOut,
  listTrialCounts,
  mayMeetRequirements,
  meetsAllRequirements,
} from "../../analysis/choice-rivals.ts";
import { DEFAULT_ERROR_RATE, estimateInterval, type Interval } from "../../analysis/compare.ts";
import {
  type ComparisonSet,
  type Group,
  measuresHarness,
  type Subject,
} from "../../analysis/groups.ts";
import {
  CHOICE_OPS_PER_SEC,
  findMetric,
  type Metric,
  OPS_PER_SEC,
  P99,
  readMedian,
  readSamples,
  SETTLED_OPS_PER_SEC,
} from "../../analysis/metrics.ts";
import { poolNoise } from "../../analysis/noise.ts";
import { findGroupProblem } from "../../analysis/problems.ts";
import type { SetVerdict } from "../../analysis/verdict.ts";
import { formatCountWithNoun } from "../../format.ts";
import { CHOICE_ERROR_RATE, type Choice, type ChoiceRow } from "../../model/choice.ts";
import { describeCandidates, statesBound } from "../../text/choice-candidates.ts";
import {
  explainRivals,
  formatCountRange,
  formatEngineLabel,
  toShownInterval,
} from "../../text/choice-sentences.ts";
import { describeRunsNeeded } from "../../text/comparison-text.ts";
import { showsMetric } from "../../text/simulated-values.ts";
import { labelWorkload, nameWorkload, type WorkloadName } from "../../text/workload-names.ts";
import type { ChartProblem } from "../chart-spec.ts";

export type Mark = "best" | "led" | "as fast" | "undecided" | "ruled out";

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
  /** Why the store is not ranked. */
  readonly problem?: ChartProblem | undefined;
}

export interface Lead {
  /**
   * `tie`: the leader is equivalent to its peers. `inconclusive`: its peers may be as good. `mixed`
   * is also inconclusive, and one store is ahead run by run, but another has the better median.
   */
  readonly outcome: "win" | "tie" | "inconclusive" | "mixed";
  /** Whether the lead is inconclusive only because so many comparisons were made. */
  readonly isDoubtful?: boolean;
  readonly leader: Entry;
  readonly peers: readonly Entry[];
  /** Stores that were faster than the leader, and may or may not meet the requirements. */
  readonly fasterUndecided?: readonly string[];
  /** How many times better the leader is than the next store, if that has the same durability. */
  readonly margin: Margin | undefined;
  /** The evidence: `4 trials of each`. */
  readonly runs: string;
  /** The probability of a wrong verdict; unknown for recommendations of earlier releases. */
  readonly errorRate: number | undefined;
  /** What would decide an inconclusive outcome. */
  readonly needed: string;
  /** The number of trials of each engine, if they were in a race. */
  readonly trials?: readonly number[];
  /** This states what a race has established although it is inconclusive. */
  readonly known?: KnownOutcome | undefined;
}

interface KnownOutcome {
  readonly text: string;
  /** Absent if the text states no bound. */
  readonly lossBoundPercent: number | undefined;
}

interface Margin {
  readonly over: string;
  readonly ratio: number;
  readonly interval: Interval;
}

export interface Leaderboard {
  readonly name: WorkloadName;
  /** Absent if every store failed. */
  readonly set: ComparisonSet | undefined;
  readonly rankedBy: "rate" | "p99";
  /** The metric that ranks the stores. */
  readonly metric: Metric;
  readonly includesCompactions: boolean;
  /** Best first; then the stores that are not ranked; then the harness. */
  readonly entries: readonly Entry[];
  /** Absent if fewer than two stores were compared, or none meets the requirements. */
  readonly lead: Lead | undefined;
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
      problem: isHarness ? undefined : findGroupProblem(group, metric),
    };
  });
  const sorted = sortEntries(measured, rankedBy);
  const lead = findVerdictLead(verdict, sorted, isDoubtful);
  const markEntry = (entry: Entry): Mark | undefined => {
    if (lead === undefined) return undefined;
    if (entry === lead.leader) return LEADER_MARKS[lead.outcome];
    if (!lead.peers.includes(entry)) return undefined;
    const comparison = verdict.compare(lead.leader.group!, entry.group!)!;
    return comparison.verdict === "equivalent" ? "as fast" : "undecided";
  };
  return {
    name: nameWorkload(set),
    set,
    rankedBy,
    metric,
    includesCompactions: metric === SETTLED_OPS_PER_SEC,
    entries: sorted.map((entry) => ({ ...entry, mark: markEntry(entry) })),
    lead,
  };
}

const LEADER_MARKS = {
  win: "best",
  tie: "as fast",
  inconclusive: "led",
  mixed: "undecided",
} as const;

function findVerdictLead(
  verdict: SetVerdict,
  sorted: readonly Entry[],
  isDoubtful: boolean,
): Lead | undefined {
  const leader = sorted.find(({ group }) => group === verdict.places[0]?.[0]?.group);
  if (leader === undefined) return undefined;
  const others = sorted.flatMap((entry) => {
    const comparison = entry === leader ? undefined : verdict.compare(leader.group!, entry.group!);
    return comparison === undefined ? [] : [{ entry, comparison }];
  });
  const next = others[0]!;
  const unbeaten = isDoubtful
    ? [next]
    : others.filter(({ comparison }) => comparison.verdict !== "better");
  const open = unbeaten.filter(({ comparison }) => comparison.verdict !== "equivalent");
  // For a latency, lower is better, so the margin is the inverse ratio.
  const { ratio, interval, runs } = verdict.set.open
    ? verdict.compare(next.entry.group!, leader.group!)!
    : next.comparison;
  const isBehind = open.some(({ entry }) => sorted.indexOf(entry) < sorted.indexOf(leader));
  const decided = unbeaten.length > 0 ? "tie" : "win";
  return {
    outcome: isBehind ? "mixed" : open.length > 0 ? "inconclusive" : decided,
    isDoubtful,
    leader,
    peers: unbeaten.map(({ entry }) => entry),
    margin: { over: next.entry.label, ratio, interval },
    runs: `${formatCountWithNoun(runs, "run")} of each`,
    errorRate: DEFAULT_ERROR_RATE,
    needed: describeRunsNeeded(open.map(({ comparison }) => comparison)),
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
    const suffix = formatEngineLabel(row.engine, rows).slice(row.engine.length);
    const interval = read(isOpen ? OPS_PER_SEC : CHOICE_OPS_PER_SEC)?.interval;
    return {
      label: `${group ? removeBindingMarks(group.subject.name) : row.engine}${suffix}`,
      subject: group?.subject,
      group,
      mark: hasVerdict && row !== choice.harness ? markChoiceRow(choice, row) : undefined,
      isHarness: row === choice.harness,
      rate: row.opsPerSec === undefined ? undefined : { value: row.opsPerSec, interval },
      p50: read(P50),
      p99: read(P99) ?? (row.p99Ns === undefined ? undefined : { value: row.p99Ns }),
      metrics: row,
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
    metric: isOpen ? P99 : CHOICE_OPS_PER_SEC,
    includesCompactions:
      !isOpen && entries.some(({ group }) => group?.rows.some(({ settled }) => settled)),
    entries,
    lead: hasVerdict ? findChoiceLead(choice, entries) : undefined,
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
  if (isRuledOut(row)) return "ruled out";
  if (row.beaten && !equivalent.includes(engine)) return undefined;
  if (mayMeetRequirements(row)) return "undecided";
  if (engine === best) return LEADER_MARKS[findChoiceOutcome(choice)];
  if (equivalent.includes(engine)) return "as fast";
  return findRivalEngines(choice, best).includes(engine) ? "undecided" : undefined;
}

function findChoiceOutcome(choice: Choice): Lead["outcome"] {
  const [best, ...equivalent] = choice.answer.engines;
  const rivals = [...findRivalEngines(choice, best), ...findFasterUndecided(choice.rows, best)];
  const sorted = sortChoiceRows(choice.rows).map(({ engine }) => engine);
  const isMixed =
    findInconclusivePairs(choice, best).some(({ ratio }) => ratio < 1) ||
    findRivalEngines(choice, best).some((rival) => sorted.indexOf(rival) < sorted.indexOf(best!));
  // A race has one leader, which the terminal marks too.
  if (rivals.length > 0)
    return isMixed && choice.candidates === undefined ? "mixed" : "inconclusive";
  return equivalent.length > 0 ? "tie" : "win";
}

function findChoiceLead(choice: Choice, entries: readonly Entry[]): Lead | undefined {
  const [best, ...equivalent] = choice.answer.engines;
  const leader = entries.find(({ metrics }) => metrics.engine === best);
  const measured = choice.rows.filter(({ failure }) => failure === undefined);
  if (leader === undefined || measured.length < 2) return undefined;
  const rivals = findRivalEngines(choice, best);
  const peers = [...equivalent, ...rivals];
  const next = entries.find(({ metrics, isHarness }) => {
    const isBehind = !choice.answer.engines.includes(metrics.engine);
    return !isHarness && isBehind && meetsAllRequirements(metrics);
  });
  // A ratio between different durability levels would be meaningless, and one to a slower store
  // would overstate the lead.
  const isComparable = next !== undefined && next.metrics.durability === leader.metrics.durability;
  const trials = listTrialCounts(choice);
  const text = describeCandidates(choice, best);
  return {
    outcome: findChoiceOutcome(choice),
    leader,
    peers: entries.filter(
      ({ metrics }) => peers.includes(metrics.engine) && (!metrics.beaten || !text),
    ),
    fasterUndecided: findFasterUndecided(choice.rows, best),
    margin: isComparable ? findChoiceMargin(choice, best!, next) : undefined,
    runs: describeTrialCounts(trials.length === 0 ? [choice.starts] : trials),
    errorRate: choice.method === undefined ? undefined : CHOICE_ERROR_RATE,
    needed: decidesNothing(choice) ? "the trials vary too much" : explainRivals([choice]),
    trials,
    known:
      text === undefined
        ? undefined
        : {
            text,
            lossBoundPercent: statesBound(choice) ? choice.answer.lossBoundPercent : undefined,
          },
  };
}

/** Returns `4 trials of each`, or `3 to 12 trials` if some engines stopped early. */
export function describeTrialCounts(trials: readonly number[]): string {
  if (new Set(trials).size > 1) return `${formatCountRange(trials)} trials`;
  return `${formatCountWithNoun(trials[0]!, "trial")} of each`;
}

/** Returns undefined for an inconclusive pair of an earlier release, which stored no ratio. */
function findChoiceMargin(choice: Choice, best: string, entry: Entry): Margin | undefined {
  const inconclusive = (choice.inconclusive ?? []).map(({ ahead, behind, ratio, ciPercent }) => {
    return { faster: ahead, slower: behind, ratio, ciPercent };
  });
  // An engine that another one has beaten is slower, whatever its interval against the leader.
  const pair = [...choice.pairs, ...(entry.metrics.beaten ? [] : inconclusive)].find(
    ({ faster, slower }) => {
      return faster === best && slower === entry.metrics.engine;
    },
  );
  if (pair === undefined) return undefined;
  return { over: entry.label, ratio: pair.ratio, interval: toShownInterval(pair, choice) };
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
