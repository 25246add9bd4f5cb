// Summarises a comparison of engines, clusters and other databases. The summary is about the
// ringbench cluster, since the reader is deciding whether to use it.

import type { ComparisonSet, Group } from "../../analysis/groups.ts";
import { describeWriteLossCondition } from "../../analysis/quorum/acknowledgements.ts";
import { findMixedWorkloads, getStoreKind } from "../../analysis/same-work.ts";
import type { Verdict } from "../../analysis/statistics/compare.ts";
import { formatTimes, joinWithConjunction } from "../../format.ts";
import { describeRunsNeeded, EQUIVALENT, formatInterval } from "../comparison-text.ts";
import {
  formatOverallVerdict,
  formatRankingCaveats,
  type StatedVerdict,
  stateSetVerdict,
} from "../verdict-text.ts";

/** The summary of a comparison that mixes kinds of store: engines, clusters and other databases. */
export interface MixedStoreSummary {
  readonly text: string;
  /** Notes on the confidence of the summary, and on the stores that were not ranked. */
  readonly notes: readonly string[];
  /** A verdict for each workload. Its title names the conditions that distinguish the workload. */
  readonly workloads: readonly StatedVerdict[];
}

/**
 * Summarises a comparison between different kinds of store. Returns undefined unless several kinds
 * were measured with the same benchmark.
 */
export function summarizeMixedStores(
  sets: readonly ComparisonSet[],
): MixedStoreSummary | undefined {
  const mixed = findMixedWorkloads(sets);
  if (mixed === undefined) return undefined;
  const { all, shared, unranked } = mixed;
  const verdicts = shared.map(stateSetVerdict);
  const workloads = [...verdicts, ...unranked.map(stateSetVerdict)];
  const unrankedNames = unranked.map(({ title, groups }) => `${formatNames(groups)} (${title})`);
  const rule =
    "stores are comparable only with the same workload and durability, on the same machine";
  const advice = formatDurabilityAdvice(all.flatMap(({ groups }) => groups));
  if (shared.length === 0)
    return {
      text: `No ranking: ${rule}. ${unrankedNames.join("; ")}.${advice}`,
      notes: [],
      workloads,
    };
  const notes =
    unrankedNames.length === 0
      ? []
      : [`Not ranked, because ${rule}: ${unrankedNames.join("; ")}.${advice}`];
  if (verdicts.length === 1) {
    const [only] = verdicts as [StatedVerdict];
    return {
      text: describeVerdict(only),
      notes: [...describeConfidence(only), ...notes],
      workloads,
    };
  }
  const sentences = verdicts.map((verdict) => `${verdict.set.title}: ${describeVerdict(verdict)}`);
  return { text: formatOverallVerdict(verdicts), notes: [...sentences, ...notes], workloads };
}

/**
 * Returns advice for stores that were not ranked because of their durability. An external server
 * keeps its configured durability, regardless of what the experiment requests.
 */
function formatDurabilityAdvice(groups: readonly Group[]): string {
  const ownGroups = groups.filter(({ rows }) => getStoreKind(rows[0]!) !== "other");
  const requested = new Set(ownGroups.map(({ rows }) => rows[0]!.durability));
  const mismatched = groups.filter(({ rows }) => !requested.has(rows[0]!.durability));
  if (mismatched.length === 0) return "";
  return (
    ` To rank ${formatNames(mismatched)} too, change the durability of the server or of the ` +
    "other stores so that they match."
  );
}

function formatNames(groups: readonly Group[]): string {
  return joinWithConjunction(groups.map(({ subject }) => subject.name));
}

/**
 * Describes how the fastest ringbench cluster compares with the other stores. If the verdict has no
 * such cluster, describes which store was fastest.
 */
function describeVerdict(verdict: StatedVerdict): string {
  // `places` groups the stores by rank, best first. A group's `subject` is its store.
  const { set, places, text, notRanked } = verdict;
  const ranked = places.flat().map(({ group }) => group);
  const clusters = ranked.filter(({ rows }) => getStoreKind(rows[0]!) === "cluster");
  const others = ranked.filter((group) => !clusters.includes(group));
  const [bestCluster] = clusters;
  if (bestCluster === undefined || others.length === 0) return text;
  const compare = (other: Group) => verdict.compare(bestCluster, other)!;
  const select = (wanted: Verdict) => others.filter((other) => compare(other).verdict === wanted);
  const describe = (relation: string, groups: readonly Group[]) => {
    const names = groups.slice(0, LISTED_NAMES_MAX).map((other) => {
      const { name } = other.subject;
      // A factor of at least 1 is easier to read than its inverse.
      const factor =
        compare(other).ratio >= 1 ? compare(other) : verdict.compare(other, bestCluster)!;
      const by = `${formatTimes(factor.ratio)}, ${formatInterval(factor)}`;
      return `${getStoreKind(other.rows[0]!) === "engine" ? `standalone ${name}` : name} (${by})`;
    });
    if (groups.length > LISTED_NAMES_MAX) names.push(`${groups.length - LISTED_NAMES_MAX} more`);
    return groups.length === 0 ? [] : [`${relation} ${joinWithConjunction(names)}`];
  };
  // An open loop is ranked by p99 latency instead of throughput.
  const by = set.open ? " at p99" : "";
  const inconclusive = select("inconclusive");
  const parts = [
    ...describe(`slower${by} than`, select("worse").reverse()),
    ...describe(`faster${by} than`, select("better")),
    ...describe(`${EQUIVALENT}${by} to`, select("equivalent")),
    ...describe(`inconclusive${by} against`, inconclusive),
    ...(inconclusive.length === 0
      ? []
      : [describeRunsNeeded(inconclusive.map(compare), set.repeatSeconds)]),
  ];
  const { subject, rows } = bestCluster;
  const cluster = /^cluster\b/.test(subject.name) ? subject.name : `cluster ${subject.name}`;
  const isLeading = clusters.slice(1).every((other) => compare(other).verdict === "better");
  const description = isLeading ? "fastest cluster" : "cluster with the best average";
  const name = clusters.length > 1 ? `${description}, ${subject.name},` : cluster;
  const loss = describeWriteLossCondition(rows[0]!);
  const lossNote = loss === undefined ? "" : ` It loses acknowledged writes if ${loss}.`;
  return (
    `The ${name} was ` +
    `${parts.join("; ")}.${lossNote}${formatRankingCaveats([verdict])}${notRanked}`
  );
}

const LISTED_NAMES_MAX = 4;

function describeConfidence({ places }: StatedVerdict): string[] {
  const meaning =
    "Each factor is followed by its confidence interval; the " +
    "intervals hold jointly with 95 % confidence.";
  return places.length === 0 ? [] : [meaning];
}
