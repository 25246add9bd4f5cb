// Compares engines, clusters and other databases that ran the same workload.
//
//  1. Comparison sets are split by where and how a store ran, and by its cache size. Those are
//     properties of the store, so sets that differ in nothing else are merged into one workload
//     here. Simulated runs are excluded, because virtual time does not measure the machine.
//  2. A workload is ranked only if several kinds of store ran it. Stores that ran a different
//     workload, or ran at a different durability, are listed separately with the differences.

import { formatBytes } from "../format.ts";
import type { Row } from "../model/result.ts";
import {
  getConditionsKey,
  getKnownCacheBytes,
  type NamedConditions,
  nameRowConditions,
} from "../stored/conditions.ts";
import { type ComparisonSet, formatConditions, type Group } from "./groups.ts";

type StoreKind = "engine" | "cluster" | "other";

export function getStoreKind({ cluster }: Row): StoreKind {
  if (cluster === undefined) return "engine";
  // Only external databases have `reads`, the name of their read consistency level.
  return cluster.reads === undefined ? "cluster" : "other";
}

export interface MixedWorkloads {
  readonly all: readonly ComparisonSet[];
  /** The workloads that several kinds of store ran. */
  readonly shared: readonly ComparisonSet[];
  /** The other workloads that have a store which is in none of the shared ones. */
  readonly unranked: readonly ComparisonSet[];
}

/** Returns undefined unless several kinds of store were measured with the same benchmark. */
export function findMixedWorkloads(sets: readonly ComparisonSet[]): MixedWorkloads | undefined {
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
  return { all, shared, unranked };
}

function collectStoreKinds(groups: readonly Group[]): Set<StoreKind> {
  return new Set(groups.map(({ rows }) => getStoreKind(rows[0]!)));
}

/** Merges the comparison sets of a benchmark that differ only in their stores. */
function mergeByWorkload(sets: readonly ComparisonSet[]): ComparisonSet[] {
  const byWorkload = Map.groupBy(sets, (set) => {
    const { cluster: _, target: __, ...row } = set.groups[0]!.rows[0]!;
    return `${set.machine} ${getConditionsKey({ ...row, cacheBytes: 0 })}`;
  });
  const workloads = [...byWorkload.values()];
  const named = workloads.map(([set]) => nameWorkloadConditions(set!.groups[0]!.rows[0]!));
  const conditions = named.map((each) => Object.values(each).flat());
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
      ...formatConditions(named[i]!, groups),
      groups: disambiguateNames(groups),
    };
  });
}

/** Returns a row's conditions except the target and the cache, which belong to its store. */
function nameWorkloadConditions(row: Row): NamedConditions {
  return { ...nameRowConditions(row), target: "", cache: "" };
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
