// Analyses core scaling: how the throughput of a store grows with the number of threads or
// processes that generate the load.
//
//  1. Groups that differ only in the number of cores form one `Scaling`.
//  2. Runs that are too short are not compared, because JIT compilation in each thread dominates
//     them.
//  3. The other groups are ranked in the same way as those of a comparison set.

import type { Comparison } from "./compare.ts";
import { describeRatio, describeRunsNeeded, EQUIVALENT } from "./comparison-text.ts";
import {
  type ComparisonSet,
  conditionsKey,
  conditionsOf,
  differing,
  type Group,
} from "./groups.ts";
import { isShort } from "./latencies.ts";
import { SETTLED_OPS_PER_SEC } from "./metrics.ts";
import { chooseRankingMetric, RANKING_RUNS_MIN, rankGroups, unrankable } from "./verdict.ts";

/** One store under one workload, measured with several numbers of cores. */
interface Scaling {
  readonly benchmark: string;
  readonly store: string;
  /**
   * The conditions that distinguish this scaling from others of the same store and benchmark, such
   * as ", 8 clients". Empty if there are none.
   */
  readonly apart: string;
  /** At least two groups, in ascending order of cores. */
  readonly groups: readonly Group[];
}

/** Collects the groups that differ only in the number of cores. */
function scalingsOf(sets: readonly ComparisonSet[]): Scaling[] {
  const all = sets.flatMap(({ machine, groups }) => {
    return groups.flatMap((group) => {
      const row = group.rows[0]!;
      if (row.cores === undefined) return [];
      const load = conditionsKey({ ...row, cores: 1 });
      return [{ group, key: JSON.stringify([machine, keyOf(group), group.engineVersion, load]) }];
    });
  });
  const byKey = Map.groupBy(all, ({ key }) => key);
  const several = [...byKey.values()].filter((same) => same.length > 1);
  const scalings = several.map((same) => same.map(({ group }) => group));
  const rivals = Map.groupBy(scalings, ([first]) => keyOf(first!));
  const apart = new Map(
    [...rivals].map(([key, each]) => [key, differing(each.map(([first]) => wordsOf(first!)))]),
  );
  return scalings.map((groups) => {
    const [first] = groups as [Group];
    const differs = apart.get(keyOf(first))!;
    const words = wordsOf(first).filter((word, i) => word !== "" && differs[i]);
    return {
      benchmark: first.rows[0]!.benchmark,
      store: first.subject.name,
      apart: words.map((word) => `, ${word}`).join(""),
      groups: groups.toSorted((a, b) => coresOf(a) - coresOf(b)),
    };
  });
}

function coresOf(group: Group): number {
  return group.rows[0]!.cores!;
}

/** Whether a group has a run that is too short to show the effect of more cores. */
export function isTooShort({ rows }: Group): boolean {
  return rows.some((row) => row.cores !== undefined && isShort(row));
}

/** Key of the store and the benchmark. */
function keyOf({ subject, rows }: Group): string {
  return JSON.stringify([subject.name, rows[0]!.benchmark]);
}

function wordsOf({ rows }: Group): string[] {
  return conditionsOf({ ...rows[0]!, cores: undefined });
}

/**
 * Returns sentences that describe the effect of more cores, and list the stores for which it is
 * inconclusive.
 */
export function coresLines(sets: readonly ComparisonSet[]): string[] {
  const decided: string[] = [];
  const short = new Set<string>();
  const few = new Set<string>();
  const equivalent: string[] = [];
  const inconclusive = new Map<string, Comparison>();
  for (const { benchmark, store, apart, groups } of scalingsOf(sets)) {
    // In an open loop, the throughput is simply the offered rate.
    if (groups[0]!.rows[0]!.loop.kind === "open") continue;
    const metric = chooseRankingMetric({ open: false, groups });
    const settled = metric === SETTLED_OPS_PER_SEC ? ", compactions included" : "";
    const { compare } = rankGroups(groups, metric);
    const [fewest, ...others] = groups.filter((group) => unrankable(group, metric) === undefined);
    const name = `${store} ${benchmark}${apart}`;
    for (const more of others) {
      const both = [fewest!, more];
      const comparison = compare(more, fewest!);
      const base = coresOf(fewest!) === 1 ? "one" : coresOf(fewest!);
      const pair = `${name} (${coresOf(more)} cores versus ${base})`;
      if (both.some(isTooShort)) short.add(name);
      else if (both.some(({ rows }) => rows.length < RANKING_RUNS_MIN)) few.add(name);
      else if (comparison.verdict === "equivalent") equivalent.push(pair);
      else if (comparison.verdict === "inconclusive") inconclusive.set(pair, comparison);
      else {
        const times = describeRatio(comparison, `as much as ${base}`);
        decided.push(`${name}: ${coresOf(more)} cores ${verbOf(more)} ${times}${settled}.`);
      }
    }
  }
  const line = (names: Iterable<string>, why: string) => {
    const list = [...names].join(", ");
    return list === "" ? [] : [`${why}: ${list}.`];
  };
  const needed = describeRunsNeeded([...inconclusive.values()]);
  return [
    ...decided,
    ...line(equivalent, `The rate with more cores is ${EQUIVALENT}`),
    ...line(inconclusive.keys(), `The effect of more cores is inconclusive; ${needed}`),
    ...line(
      few,
      `At least ${RANKING_RUNS_MIN} runs per core count are ` +
        "needed to show the effect of more cores",
    ),
    ...line(
      short,
      "The runs are too short to show the effect of more cores; use more operations or records",
    ),
  ];
}

const READS: readonly string[] = ["READ", "SCAN"];
const WRITES: readonly string[] = ["INSERT", "UPDATE", "DELETE"];

function verbOf({ rows }: Group): string {
  const names = rows[0]!.perOperation.map(({ operation }) => operation);
  if (names.every((name) => READS.includes(name))) return "read";
  return names.every((name) => WRITES.includes(name)) ? "wrote" : "did";
}
