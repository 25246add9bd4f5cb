// Compares engines, clusters and other databases that did the same work.
//
//  1. Comparison sets part where and how a store ran, and its cache. These belong to the store, so
//     sets that differ in nothing else are one work here. Virtual time says nothing of a machine.
//  2. Only a work that stores of several kinds did is ranked. What did other work, or at another
//     durability, stands beside it with what differs.
//  3. The answer is about our cluster, since that is the choice which a reader has.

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
  /** How sure it is, and what was not ranked. */
  readonly notes: readonly string[];
  /** Each work with all that did it; the title says what differs from the others. */
  readonly works: readonly SetVerdict[];
}

type StoreKind = "engine" | "cluster" | "other";

function kindOf({ cluster }: Row): StoreKind {
  if (cluster === undefined) return "engine";
  return cluster.reads === undefined ? "cluster" : "other";
}

/** Undefined unless stores of several kinds were measured with the same benchmark. */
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
  const rule = "only the same work at the same durability compares, on one machine";
  const cure = durabilityCure(all.flatMap(({ groups }) => groups));
  if (shared.length === 0)
    return { text: `No ranking: ${rule}. ${beside.join("; ")}.${cure}`, notes: [], works };
  const notes =
    beside.length === 0 ? [] : [`Not ranked beside them, as ${rule}: ${beside.join("; ")}.${cure}`];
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

/** A server keeps the durability that it is set to, whatever an experiment asks for. */
function durabilityCure(groups: readonly Group[]): string {
  const ours = groups.filter(({ rows }) => kindOf(rows[0]!) !== "other");
  const asked = new Set(ours.map(({ rows }) => rows[0]!.durability));
  const apart = groups.filter(({ rows }) => !asked.has(rows[0]!.durability));
  if (apart.length === 0) return "";
  return ` To rank ${namesOf(apart)} too, change the durability of the server, or of the others.`;
}

function namesOf(groups: readonly Group[]): string {
  return listOf(groups.map(({ subject }) => subject.name));
}

// Works

/** Joins the sets of a benchmark that differ in the stores alone. */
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

/** The conditions of a row without those that belong to the store; equal indices as there. */
function workConditions(row: Row): string[] {
  const elsewhere = "store";
  const all = conditionsOf({ ...row, target: elsewhere });
  return all.filter((text) => text !== targetText(elsewhere));
}

/** One store may have been measured with several caches. */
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

/** How our fastest cluster did beside the others; without one, who was fastest. */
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
      // A factor is easier to read than its inverse.
      const factor = compare(other).ratio >= 1 ? compare(other) : verdict.compare(other, ours)!;
      const by = `${formatTimes(factor.ratio)}, ${formatInterval(factor)}`;
      return `${kindOf(other.rows[0]!) === "engine" ? `${name} alone` : name} (${by})`;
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
  const meaning = "Each factor is followed by its interval; all of them hold with 95 % confidence.";
  return places.length === 0 ? [] : [meaning];
}
