// Analyses core scaling: how the throughput of a store grows with the number of threads or
// processes that generate the load.
//
//  1. Groups that differ only in the number of cores form one `Scaling`.
//  2. Runs that are too short are not compared, because JIT compilation in each thread dominates
//     them.
//  3. The other groups are ranked in the same way as those of a comparison set.

import type { ComparisonSet, Group } from "../analysis/groups.ts";
import { isShort } from "../analysis/metrics/latencies.ts";
import type { Comparison } from "../analysis/statistics/compare.ts";
import { includesCompactions } from "../analysis/unreclaimed.ts";
import {
  chooseRankingMetric,
  findExclusionReason,
  RANKING_RUNS_MIN,
  rankGroups,
} from "../analysis/verdict.ts";
import { findDifferingIndexes, getConditionsKey, listRowConditions } from "../stored/conditions.ts";
import { advise } from "./advice.ts";
import { describeRatio, describeRunsNeeded, EQUIVALENT } from "./comparison-text.ts";

/** One store under one workload, measured with several numbers of cores. */
interface Scaling {
  readonly benchmark: string;
  readonly store: string;
  /**
   * The conditions that distinguish this scaling from others of the same store and benchmark, such
   * as ", 8 clients". Empty if there are none.
   */
  readonly suffix: string;
  /** At least two groups, in ascending order of cores. */
  readonly groups: readonly Group[];
}

/** Collects the groups that differ only in the number of cores. */
function findScalings(sets: readonly ComparisonSet[]): Scaling[] {
  const all = sets.flatMap(({ machine, groups }) => {
    return groups.flatMap((group) => {
      const row = group.rows[0]!;
      if (row.cores === undefined) return [];
      const load = getConditionsKey({ ...row, cores: 1 });
      return [
        { group, key: JSON.stringify([machine, getStoreKey(group), group.engineVersion, load]) },
      ];
    });
  });
  const byKey = Map.groupBy(all, ({ key }) => key);
  const comparable = [...byKey.values()].filter((members) => members.length > 1);
  const scalings = comparable.map((members) => members.map(({ group }) => group));
  const byStore = Map.groupBy(scalings, ([first]) => getStoreKey(first!));
  const differencesByStore = new Map(
    [...byStore].map(([key, storeScalings]) => [
      key,
      findDifferingIndexes(storeScalings.map(([first]) => listConditionsWithoutCores(first!))),
    ]),
  );
  return scalings.map((groups) => {
    const [first] = groups as [Group];
    const differs = differencesByStore.get(getStoreKey(first))!;
    const labels = listConditionsWithoutCores(first).filter(
      (label, i) => label !== "" && differs[i],
    );
    return {
      benchmark: first.rows[0]!.benchmark,
      store: first.subject.name,
      suffix: labels.map((label) => `, ${label}`).join(""),
      groups: groups.toSorted((a, b) => getCores(a) - getCores(b)),
    };
  });
}

function getCores(group: Group): number {
  return group.rows[0]!.cores!;
}

/** Whether a group has a run that is too short to show the effect of more cores. */
export function isTooShort({ rows }: Group): boolean {
  return rows.some((row) => row.cores !== undefined && isShort(row));
}

function explainSameThreads([set]: readonly ComparisonSet[]): string {
  const by = set?.groups[0]?.subject.measuredBy;
  const fix = by ? advise(by, (name) => `; to see how it scales, vary ${name("clients")}`) : "";
  return `More cores did not add threads, because a driver has one for each client${fix}`;
}

function haveSameThreads(a: Group, b: Group): boolean {
  const { threads } = a.rows[0]!;
  return threads !== undefined && threads === b.rows[0]!.threads;
}

/** Key of the store and the benchmark. */
function getStoreKey({ subject, rows }: Group): string {
  return JSON.stringify([subject.name, rows[0]!.benchmark]);
}

function listConditionsWithoutCores({ rows }: Group): string[] {
  return listRowConditions({ ...rows[0]!, cores: undefined });
}

/**
 * Returns sentences that describe the effect of more cores, and list the stores for which it is
 * inconclusive.
 */
export function describeCoreScaling(sets: readonly ComparisonSet[]): string[] {
  const decided: string[] = [];
  const tooShort = new Set<string>();
  const tooFewRuns = new Set<string>();
  const sameThreads = new Set<string>();
  const equivalent: string[] = [];
  const inconclusive = new Map<string, Comparison>();
  for (const { benchmark, store, suffix, groups } of findScalings(sets)) {
    // In an open loop, the throughput is simply the offered rate.
    if (groups[0]!.rows[0]!.loop.kind === "open") continue;
    const metric = chooseRankingMetric({ open: false, groups });
    const settled = includesCompactions(metric, groups) ? ", compactions included" : "";
    const { compare } = rankGroups(groups, metric);
    const [fewest, ...others] = groups.filter(
      (group) => findExclusionReason(group, metric) === undefined,
    );
    const name = `${store} ${benchmark}${suffix}`;
    for (const group of others) {
      const both = [fewest!, group];
      const comparison = compare(group, fewest!);
      const base = getCores(fewest!) === 1 ? "one" : getCores(fewest!);
      const pair = `${name} (${getCores(group)} cores versus ${base})`;
      if (haveSameThreads(fewest!, group)) sameThreads.add(name);
      else if (both.some(isTooShort)) tooShort.add(name);
      else if (both.some(({ rows }) => rows.length < RANKING_RUNS_MIN)) tooFewRuns.add(name);
      else if (comparison.verdict === "equivalent") equivalent.push(pair);
      else if (comparison.verdict === "inconclusive") inconclusive.set(pair, comparison);
      else {
        const times = describeRatio(comparison, `as much as ${base}`);
        decided.push(
          `${name}: ${getCores(group)} cores ${describeActivity(group)} ${times}${settled}.`,
        );
      }
    }
  }
  const formatLine = (names: Iterable<string>, heading: string) => {
    const list = [...names].join(", ");
    return list === "" ? [] : [`${heading}: ${list}.`];
  };
  const repeatSeconds = Math.max(0, ...sets.map((set) => set.repeatSeconds));
  const needed = describeRunsNeeded([...inconclusive.values()], repeatSeconds);
  return [
    ...decided,
    ...formatLine(sameThreads, explainSameThreads(sets)),
    ...formatLine(equivalent, `The rate with more cores is ${EQUIVALENT}`),
    ...formatLine(inconclusive.keys(), `The effect of more cores is inconclusive; ${needed}`),
    ...formatLine(
      tooFewRuns,
      `At least ${RANKING_RUNS_MIN} runs per core count are ` +
        "needed to show the effect of more cores",
    ),
    ...formatLine(
      tooShort,
      "The runs are too short to show the effect of more cores; use more operations or records",
    ),
  ];
}

const READS: readonly string[] = ["READ", "SCAN"];
const WRITES: readonly string[] = ["INSERT", "UPDATE", "DELETE"];

function describeActivity({ rows }: Group): string {
  const names = rows[0]!.perOperation.map(({ operation }) => operation);
  if (names.every((name) => READS.includes(name))) return "read";
  return names.every((name) => WRITES.includes(name)) ? "wrote" : "did";
}
