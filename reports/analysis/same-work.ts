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
import { listOf } from "../text/choice-sentences.ts";
import { formatBytes, formatTimes } from "../text/format.ts";
import { lossOf } from "./acknowledgements.ts";
import type { Verdict } from "./compare.ts";
import { describeRunsNeeded, EQUIVALENT, formatInterval } from "./comparison-text.ts";
import {
  type ComparisonSet,
  cacheOf,
  conditionsKey,
  conditionsOf,
  type Group,
  targetText,
} from "./groups.ts";
import { listAssumptions, overallVerdict, type SetVerdict, setVerdict } from "./verdict.ts";

export interface MixedAnswer {
  readonly text: string;
  /** Notes on the confidence of the summary, and on the stores that were not ranked. */
  readonly notes: readonly string[];
  /** A verdict for each workload. Its title names the conditions that distinguish the workload. */
  readonly works: readonly SetVerdict[];
}

type StoreKind = "engine" | "cluster" | "other";

function kindOf({ cluster }: Row): StoreKind {
  if (cluster === undefined) return "engine";
  return cluster.reads === undefined ? "cluster" : "other";
}

/**
 * Summarises a comparison between different kinds of store. Returns undefined unless several kinds
 * were measured with the same benchmark.
 */
export function mixedAnswer(sets: readonly ComparisonSet[]): MixedAnswer | undefined {
  const real = sets.filter(({ groups }) => groups[0]!.rows[0]!.target !== "sim");
  const benchmarks = new Set(real.map(({ benchmark }) => benchmark));
  const all = [...benchmarks].flatMap((benchmark) => {
    const works = worksOf(real.filter((set) => set.benchmark === benchmark));
    return kindsIn(works.flatMap(({ groups }) => groups)).size > 1 ? works : [];
  });
  if (all.length === 0) return undefined;
  const shared = all.filter(({ groups }) => kindsIn(groups).size > 1);
  const ranked = new Set(shared.flatMap(({ groups }) => groups.map(({ subject }) => subject.name)));
  const apart = all.filter(({ groups }) => groups.some(({ subject }) => !ranked.has(subject.name)));
  const others = apart.filter((work) => !shared.includes(work));
  const verdicts = shared.map(setVerdict);
  const works = [...verdicts, ...others.map(setVerdict)];
  const beside = others.map(({ title, groups }) => `${namesOf(groups)} (${title})`);
  const rule =
    "stores are comparable only with the same workload and durability, on the same machine";
  const cure = durabilityCure(all.flatMap(({ groups }) => groups));
  if (shared.length === 0)
    return { text: `No ranking: ${rule}. ${beside.join("; ")}.${cure}`, notes: [], works };
  const notes =
    beside.length === 0 ? [] : [`Not ranked, because ${rule}: ${beside.join("; ")}.${cure}`];
  if (verdicts.length === 1) {
    const [only] = verdicts as [SetVerdict];
    return { text: sentenceOf(only), notes: [...certaintyOf(only), ...notes], works };
  }
  const each = verdicts.map((verdict) => `${verdict.set.title}: ${sentenceOf(verdict)}`);
  return { text: overallVerdict(verdicts), notes: [...each, ...notes], works };
}

function kindsIn(groups: readonly Group[]): Set<StoreKind> {
  return new Set(groups.map(({ rows }) => kindOf(rows[0]!)));
}

/**
 * Returns advice for stores that were not ranked because of their durability. An external server
 * keeps its configured durability, regardless of what the experiment requests.
 */
function durabilityCure(groups: readonly Group[]): string {
  const ours = groups.filter(({ rows }) => kindOf(rows[0]!) !== "other");
  const asked = new Set(ours.map(({ rows }) => rows[0]!.durability));
  const apart = groups.filter(({ rows }) => !asked.has(rows[0]!.durability));
  if (apart.length === 0) return "";
  return (
    ` To rank ${namesOf(apart)} too, change the durability of the server or of the other ` +
    "stores so that they match."
  );
}

function namesOf(groups: readonly Group[]): string {
  return listOf(groups.map(({ subject }) => subject.name));
}

// Workloads

/** Merges the comparison sets of a benchmark that differ only in their stores. */
function worksOf(sets: readonly ComparisonSet[]): ComparisonSet[] {
  const byWork = new Map<string, ComparisonSet[]>();
  for (const set of sets) {
    const { cluster: _, target: __, ...row } = set.groups[0]!.rows[0]!;
    const key = `${set.machine} ${conditionsKey({ ...row, cacheBytes: 0 })}`;
    byWork.set(key, [...(byWork.get(key) ?? []), set]);
  }
  const works = [...byWork.values()];
  const conditions = works.map(([set]) => workConditions(set!.groups[0]!.rows[0]!));
  return works.map((same, i) => {
    const own = conditions[i]!;
    const telling = own.filter((text, at) => conditions.some((other) => other[at] !== text));
    const [first] = same as [ComparisonSet];
    const title = [first.benchmark, ...telling.filter((text) => text !== "")].join(" · ");
    const told = own.filter((text) => text !== "").join(" · ");
    return {
      ...first,
      title,
      conditions: told,
      groups: distinct(same.flatMap(({ groups }) => groups)),
    };
  });
}

/** Returns a row's conditions except the target. Each condition has the same index for all rows. */
function workConditions(row: Row): string[] {
  const elsewhere = "store";
  const all = conditionsOf({ ...row, target: elsewhere });
  return all.filter((text) => text !== targetText(elsewhere));
}

/** Adds the cache size to the name of a store that was measured with several cache sizes. */
function distinct(groups: readonly Group[]): Group[] {
  return groups.map((group) => {
    const { subject, rows } = group;
    const isAlone = groups.every((other) => other === group || other.subject.name !== subject.name);
    const cacheBytes = cacheOf(rows[0]!);
    if (isAlone || cacheBytes === undefined) return group;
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
function sentenceOf(verdict: SetVerdict): string {
  const { set, places, text, notRanked } = verdict;
  const ranked = places.flat().map(({ group }) => group);
  const clusters = ranked.filter(({ rows }) => kindOf(rows[0]!) === "cluster");
  const others = ranked.filter((each) => !clusters.includes(each));
  const [ours] = clusters;
  if (ours === undefined || others.length === 0) return text;
  const compare = (other: Group) => verdict.compare(ours, other)!;
  const select = (wanted: Verdict) => others.filter((other) => compare(other).verdict === wanted);
  const describe = (how: string, some: readonly Group[]) => {
    const names = some.slice(0, NAMED_MAX).map((other) => {
      const { name } = other.subject;
      // A factor of at least 1 is easier to read than its inverse.
      const factor = compare(other).ratio >= 1 ? compare(other) : verdict.compare(other, ours)!;
      const by = `${formatTimes(factor.ratio)}, ${formatInterval(factor)}`;
      return `${kindOf(other.rows[0]!) === "engine" ? `standalone ${name}` : name} (${by})`;
    });
    if (some.length > NAMED_MAX) names.push(`${some.length - NAMED_MAX} more`);
    return some.length === 0 ? [] : [`${how} ${listOf(names)}`];
  };
  const by = set.open ? " at p99" : "";
  const open = select("inconclusive");
  const parts = [
    ...describe(`slower${by} than`, select("worse").reverse()),
    ...describe(`faster${by} than`, select("better")),
    ...describe(`${EQUIVALENT}${by} to`, select("equivalent")),
    ...describe(`inconclusive${by} against`, open),
    ...(open.length === 0 ? [] : [describeRunsNeeded(open.map(compare))]),
  ];
  const { subject, rows } = ours;
  const cluster = /^cluster\b/.test(subject.name) ? subject.name : `cluster ${subject.name}`;
  const isLeading = clusters.slice(1).every((other) => compare(other).verdict === "better");
  const which = isLeading ? "fastest cluster" : "cluster with the best average";
  const name = clusters.length > 1 ? `${which}, ${subject.name},` : cluster;
  const loss = lossOf(rows[0]!);
  const loses = loss === undefined ? "" : ` It loses acknowledged writes if ${loss}.`;
  return `The ${name} was ${parts.join("; ")}.${loses}${listAssumptions([verdict])}${notRanked}`;
}

const NAMED_MAX = 4;

function certaintyOf({ places }: SetVerdict): string[] {
  const meaning =
    "Each factor is followed by its confidence interval; the " +
    "intervals hold jointly with 95 % confidence.";
  return places.length === 0 ? [] : [meaning];
}
