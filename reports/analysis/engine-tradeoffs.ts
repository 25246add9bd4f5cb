// Collects the costs that show why engines differ, from all workloads of a comparison.
//
//  1. The sets that differ only in their workload belong together.
//  2. Each cost comes from the workload that has the largest share of its kind of operation,
//     because a mix would blur it. For YCSB that is A for writes, C for gets and E for scans.
//  3. An engine's strength and weakness are the costs in which it differs most from the others, of
//     those in which the comparison has shown a difference.

import type { Row } from "../model/result.ts";
import { getStore } from "../stored/rows.ts";
import { sum } from "../sum.ts";
import { isAgeingSet } from "./ageing.ts";
import { type ComparisonSet, type Group, measuresHarness, type Subject } from "./groups.ts";
import { mapsItsData } from "./metrics/costs.ts";
import {
  BYTES_PER_READ,
  CACHE_HITS,
  countOperations,
  FILE_READS,
  FILTERED_READS,
  STALLED,
} from "./metrics/engine-metrics.ts";
import type { Metric } from "./metrics/metric.ts";
import {
  ENGINE_MEMORY,
  MAPPED_FILES,
  readMedian,
  readSamples,
  SPACE_AMPLIFICATION,
  WRITE_AMPLIFICATION,
} from "./metrics/metrics.ts";
import { readShownValue } from "./metrics/summary.ts";
import { compare, type Verdict } from "./statistics/compare.ts";
import { findExclusionReason } from "./verdict.ts";

/** `store` is the state in which the writes leave it, or else that of any workload. */
export type CostSource = "writes" | "store" | "gets" | "scans";

/** In the order of the table's columns. */
const COSTS = {
  writes: { source: "writes", metric: WRITE_AMPLIFICATION },
  stalls: { source: "writes", metric: STALLED },
  space: { source: "store", metric: SPACE_AMPLIFICATION },
  memory: { source: "store", metric: ENGINE_MEMORY },
  getBytes: { source: "gets", metric: BYTES_PER_READ },
  gets: { source: "gets", metric: FILE_READS },
  hits: { source: "gets", metric: CACHE_HITS },
  filtered: { source: "gets", metric: FILTERED_READS },
  scanBytes: { source: "scans", metric: BYTES_PER_READ },
  scans: { source: "scans", metric: FILE_READS },
} as const satisfies Record<string, { source: CostSource; metric: Metric }>;

export type CostName = keyof typeof COSTS;

/** The costs that a design trades against each other. The others are their details. */
const TRADED_COSTS = ["writes", "getBytes", "gets", "scans", "space", "memory"] as const;

export type TradedCostName = (typeof TRADED_COSTS)[number];

export interface EngineCost<Name = CostName> {
  readonly name: Name;
  readonly source: CostSource;
  readonly metric: Metric;
  readonly set: ComparisonSet;
}

export interface EngineTradeoffs {
  /** The conditions in which these sets differ from others of their workloads; may be empty. */
  readonly conditions: string;
  /** At least two. */
  readonly engines: readonly Subject[];
  /** Those that any of the engines has. */
  readonly costs: readonly EngineCost[];
}

/** Returns one entry for each combination of conditions under which engines were compared. */
export function listEngineTradeoffs(sets: readonly ComparisonSet[]): EngineTradeoffs[] {
  const compared = sets.flatMap((set) => {
    const groups = set.groups.filter(({ subject, rows: [row] }) => {
      return !measuresHarness(subject) && row!.cluster === undefined;
    });
    return groups.length < 2 || isAgeingSet(set) ? [] : [{ ...set, groups }];
  });
  return [...Map.groupBy(compared, describeConditions)].flatMap(([conditions, own]) => {
    const costs = listCosts(own);
    const engines = costs.flatMap(({ set }) => set.groups.map(({ subject }) => subject));
    return costs.length === 0 ? [] : [{ conditions, engines: [...new Set(engines)], costs }];
  });
}

/** Returns the workload of a set, without the values of a list such as `--clients 1,16`. */
export function getPlainBenchmark({ groups, benchmark }: ComparisonSet): string {
  return groups[0]!.rows[0]!.plainBenchmark ?? benchmark;
}

function describeConditions(set: ComparisonSet): string {
  return set.title.slice(getPlainBenchmark(set).length).replace(/^[ ,·]+/, "");
}

/**
 * A load in key order and a get of an absent key cost most engines next to nothing, and a pass over
 * the store counts each record as a scan.
 */
const ATYPICAL_BENCHMARKS = ["fillseq", "readmissing", "readseq", "readreverse"];

function listCosts(sets: readonly ComparisonSet[]): EngineCost[] {
  const typical = sets.filter((set) => !ATYPICAL_BENCHMARKS.includes(getPlainBenchmark(set)));
  // Inserts leave no dead data behind, so overwrites come first.
  const writes =
    findMostOf(typical, ["UPDATE"]) ??
    findMostOf(typical, ["INSERT", "DELETE"]) ??
    findMostOf(sets, ["INSERT"]);
  const gets = findMostOf(typical, ["READ"]) ?? findMostOf(sets, ["READ"]);
  const sources = { writes, store: writes ?? sets[0], gets, scans: findMostOf(typical, ["SCAN"]) };
  return Object.entries(COSTS).flatMap(([name, { source, metric }]) => {
    const set = sources[source];
    const isKnown = set?.groups.some(({ rows }) => readMedian(rows, metric) !== undefined);
    return set && isKnown ? [{ name: name as CostName, source, metric, set }] : [];
  });
}

/** Returns the first set with the largest share of these operations; undefined if none has any. */
function findMostOf(sets: readonly ComparisonSet[], operations: readonly string[]) {
  const computeShare = (row: Row) => {
    return countOperations(row, operations) / sum(row.perOperation, ({ count }) => count);
  };
  // In whole tenths, since equal mixes differ by chance.
  const tenths = sets.map(({ groups }) => Math.round(10 * computeShare(groups[0]!.rows[0]!)) || 0);
  const present = sets.filter(({ groups }) => computeShare(groups[0]!.rows[0]!) > 0);
  return present.find((set) => tenths[sets.indexOf(set)] === Math.max(...tenths));
}

export function findCostGroup({ set }: EngineCost<string>, engine: Subject): Group | undefined {
  return set.groups.find(({ subject }) => subject === engine);
}

/** An engine that maps its data uses far more memory than it allocates. */
export function omitsMappedFiles({ name }: EngineCost, { rows }: Group): boolean {
  return name === "memory" && mapsItsData(readMedian(rows, MAPPED_FILES));
}

/** A traded cost, with the shown values of the engines whose values are usable: two at least. */
export interface TradedCost extends EngineCost<TradedCostName> {
  readonly values: ReadonlyMap<Group, number>;
}

export function listTradedCosts({ costs }: EngineTradeoffs): TradedCost[] {
  return TRADED_COSTS.flatMap((name) => {
    const cost = costs.find((each) => each.name === name);
    if (cost === undefined) return [];
    const usable = cost.set.groups.filter((group) => {
      return !findExclusionReason(group, cost.metric) && !omitsMappedFiles(cost, group);
    });
    const values = new Map(
      usable.map((group) => [group, readShownValue(group.rows, cost.metric)!]),
    );
    return values.size < 2 ? [] : [{ ...cost, name, values }];
  });
}

/** How an engine differs from a rival in one cost. */
export interface CostDifference {
  readonly name: TradedCostName;
  readonly rival: Subject;
  /** The higher median over the lower one; infinite if that is 0. */
  readonly factor: number;
  /** For a strength: whether the engine was shown to need less than all others. */
  readonly isLowest?: boolean;
}

export interface EngineTraits {
  readonly engine: Subject;
  readonly strength: CostDifference | undefined;
  readonly weakness: CostDifference | undefined;
}

/** A smaller difference can be real, but characterizes no engine. */
const FACTOR_MIN = 1.1;
/** A cache that misses once in a hundred reads and one that never does are equally good. */
const NEGLIGIBLE_COSTS = new Map([
  [FILE_READS, 0.05],
  [BYTES_PER_READ, 10],
]);

export function listEngineTraits(tradeoffs: EngineTradeoffs): EngineTraits[] {
  const costs = listTradedCosts(tradeoffs);
  return tradeoffs.engines.map((engine) => {
    const strengths: CostDifference[] = [];
    const weaknesses: CostDifference[] = [];
    for (const cost of costs) {
      const own = findCostGroup(cost, engine);
      if (own === undefined || !cost.values.has(own)) continue;
      const rivals = listRivals([...cost.values.keys()], own);
      const listShown = (verdict: "better" | "worse") => {
        const shown = rivals.filter((rival) => compareCosts(cost, own, rival) === verdict);
        return shown.flatMap((rival) => measureDifference(cost, own, rival, verdict) ?? []);
      };
      const better = listShown("better").sort(byFactor);
      const worse = listShown("worse");
      weaknesses.push(...worse);
      // The nearest rival shows how much the lowest cost is worth.
      // An engine without a usable value may have a lower one.
      if (better.length === tradeoffs.engines.length - 1)
        strengths.push({ ...better.at(-1)!, isLowest: true });
      else if (worse.length === 0) strengths.push(...better);
    }
    const lowest = strengths.filter(({ isLowest }) => isLowest);
    const [strength] = (lowest.length > 0 ? lowest : strengths).sort(byFactor);
    return { engine, strength, weakness: weaknesses.sort(byFactor)[0] };
  });
}

/** A later variant of an engine is compared with the first, which shows what its settings do. */
function listRivals(groups: readonly Group[], own: Group): Group[] {
  const getEngine = ({ rows }: Group) => getStore(rows[0]!).engine;
  const first = groups.find((group) => getEngine(group) === getEngine(own))!;
  return first === own ? groups.filter((group) => group !== own) : [first];
}

/** Pairs are compared alone, because a cost can be steady in one engine and vary in another. */
function compareCosts({ metric }: TradedCost, a: Group, b: Group): Verdict {
  const [first, second] = [a, b].map(({ rows }) => readSamples(rows, metric));
  return compare(first!, second!, { better: "lower" }).verdict;
}

function measureDifference(
  { name, metric, values }: TradedCost,
  own: Group,
  rival: Group,
  verdict: "better" | "worse",
): CostDifference | undefined {
  const low = values.get(verdict === "better" ? own : rival)!;
  const high = values.get(verdict === "better" ? rival : own)!;
  if (high < (NEGLIGIBLE_COSTS.get(metric) ?? 0)) return undefined;
  return high / low >= FACTOR_MIN ? { name, rival: rival.subject, factor: high / low } : undefined;
}

/** Sorts the largest first. Two infinite factors have no difference. */
function byFactor(a: CostDifference, b: CostDifference): number {
  return b.factor - a.factor || 0;
}
