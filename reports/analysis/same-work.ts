// Compares engines, clusters and other databases that ran the same workload.
//
//  1. Comparison sets are split by where and how a store ran, and by its cache size. Those are
//     properties of the store, so sets that differ in nothing else are merged into one workload
//     here. Simulated runs are excluded, because virtual time does not measure the machine.
//  2. A workload is ranked only if several kinds of store ran it. Stores that ran a different
//     workload, or ran at a different durability, are listed separately with the differences.
//  3. The summary is written about the ringbench cluster, since the reader is deciding whether to
//     use it.

import type { Row } from "../model/result.ts";
import { joinWithConjunction } from "../text/choice-sentences.ts";
import { formatBytes, formatTimes } from "../text/format.ts";
import { describeWriteLossCondition } from "./acknowledgements.ts";
import type { Verdict } from "./compare.ts";
import { describeRunsNeeded, EQUIVALENT, formatInterval } from "./comparison-text.ts";
import {
  type ComparisonSet,
  formatConditions,
  formatRowTarget,
  type Group,
  getConditionsKey,
  getKnownCacheBytes,
  listRowConditions,
} from "./groups.ts";
import {
  computeSetVerdict,
  formatOverallVerdict,
  formatRankingCaveats,
  type SetVerdict,
} from "./verdict.ts";

/** The summary of a comparison that mixes kinds of store: engines, clusters and other databases. */
export interface MixedStoreSummary {
  readonly text: string;
  /** Notes on the confidence of the summary, and on the stores that were not ranked. */
  readonly notes: readonly string[];
  /** A verdict for each workload. Its title names the conditions that distinguish the workload. */
  readonly workloads: readonly SetVerdict[];
}

type StoreKind = "engine" | "cluster" | "other";

function getStoreKind({ cluster }: Row): StoreKind {
  if (cluster === undefined) return "engine";
  // Only external databases have `reads`, the name of their read consistency level.
  return cluster.reads === undefined ? "cluster" : "other";
}

/**
 * Summarises a comparison between different kinds of store. Returns undefined unless several kinds
 * were measured with the same benchmark.
 */
export function summarizeMixedStores(
  sets: readonly ComparisonSet[],
): MixedStoreSummary | undefined {
  const real = sets.filter(({ groups }) => groups[0]!.rows[0]!.target !== "sim");
  const benchmarks = new Set(real.map(({ benchmark }) => benchmark));
  const all = [...benchmarks].flatMap((benchmark) => {
    const workloads = mergeByWorkload(real.filter((set) => set.benchmark === benchmark));
    return collectStoreKinds(workloads.flatMap(({ groups }) => groups)).size > 1 ? workloads : [];
  });
  if (all.length === 0) return undefined;
  const shared = all.filter(({ groups }) => collectStoreKinds(groups).size > 1);
  const ranked = new Set(shared.flatMap(({ groups }) => groups.map(({ subject }) => subject.name)));
  const withUnranked = all.filter(({ groups }) =>
    groups.some(({ subject }) => !ranked.has(subject.name)),
  );
  const unranked = withUnranked.filter((workload) => !shared.includes(workload));
  const verdicts = shared.map(computeSetVerdict);
  const workloads = [...verdicts, ...unranked.map(computeSetVerdict)];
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
    const [only] = verdicts as [SetVerdict];
    return {
      text: describeVerdict(only),
      notes: [...describeConfidence(only), ...notes],
      workloads,
    };
  }
  const sentences = verdicts.map((verdict) => `${verdict.set.title}: ${describeVerdict(verdict)}`);
  return { text: formatOverallVerdict(verdicts), notes: [...sentences, ...notes], workloads };
}

function collectStoreKinds(groups: readonly Group[]): Set<StoreKind> {
  return new Set(groups.map(({ rows }) => getStoreKind(rows[0]!)));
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

// Workloads

/** Merges the comparison sets of a benchmark that differ only in their stores. */
function mergeByWorkload(sets: readonly ComparisonSet[]): ComparisonSet[] {
  const byWorkload = new Map<string, ComparisonSet[]>();
  for (const set of sets) {
    const { cluster: _, target: __, ...row } = set.groups[0]!.rows[0]!;
    const key = `${set.machine} ${getConditionsKey({ ...row, cacheBytes: 0 })}`;
    byWorkload.set(key, [...(byWorkload.get(key) ?? []), set]);
  }
  const workloads = [...byWorkload.values()];
  const conditions = workloads.map(([set]) => listWorkloadConditions(set!.groups[0]!.rows[0]!));
  return workloads.map((sameWorkload, i) => {
    const ownConditions = conditions[i]!;
    const distinguishing = ownConditions.filter((text, index) =>
      conditions.some((other) => other[index] !== text),
    );
    const [first] = sameWorkload as [ComparisonSet];
    const title = [first.benchmark, ...distinguishing.filter((text) => text !== "")].join(" · ");
    const groups = sameWorkload.flatMap((set) => set.groups);
    return {
      ...first,
      title,
      conditions: formatConditions(ownConditions, groups),
      groups: disambiguateNames(groups),
    };
  });
}

/** Returns a row's conditions except the target. Each condition has the same index for all rows. */
function listWorkloadConditions(row: Row): string[] {
  const placeholderTarget = "store";
  const all = listRowConditions({ ...row, target: placeholderTarget });
  return all.filter((text) => text !== formatRowTarget(placeholderTarget));
}

/** Adds the cache size to the name of a store that was measured with several cache sizes. */
function disambiguateNames(groups: readonly Group[]): Group[] {
  return groups.map((group) => {
    const { subject, rows } = group;
    const isUnique = groups.every(
      (other) => other === group || other.subject.name !== subject.name,
    );
    const cacheBytes = getKnownCacheBytes(rows[0]!);
    if (isUnique || cacheBytes === undefined) return group;
    return {
      ...group,
      subject: { ...subject, name: `${subject.name}, cache ${formatBytes(cacheBytes)}` },
    };
  });
}

// Sentences

/**
 * Describes how the fastest ringbench cluster compares with the other stores. If the verdict has no
 * such cluster, describes which store was fastest.
 */
function describeVerdict(verdict: SetVerdict): string {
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
    ...(inconclusive.length === 0 ? [] : [describeRunsNeeded(inconclusive.map(compare))]),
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

function describeConfidence({ places }: SetVerdict): string[] {
  const meaning =
    "Each factor is followed by its confidence interval; the " +
    "intervals hold jointly with 95 % confidence.";
  return places.length === 0 ? [] : [meaning];
}
