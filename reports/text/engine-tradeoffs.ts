// Shows why engines differ: a table of their costs, and a sentence on each engine. The sentences
// state only what was measured, and leave it to the reader to connect a cost with a speed.

import {
  type CostDifference,
  type CostName,
  type CostSource,
  type EngineCost,
  type EngineTradeoffs,
  findCostGroup,
  getPlainBenchmark,
  listEngineTraits,
  omitsMappedFiles,
  type TradedCostName,
} from "../analysis/engine-tradeoffs.ts";
import type { Subject } from "../analysis/groups.ts";
import { formatMetric, readMedian } from "../analysis/metrics/metrics.ts";
import { readShownValue } from "../analysis/metrics/summary.ts";
import { findGroupProblem } from "../analysis/problems.ts";
import { ABSENT, formatDigits, formatMemory, joinWithConjunction } from "../format.ts";
import { fitsWidth, formatTable, type Table, type TextLine, withStyle } from "./layout/table.ts";
import { wrapText } from "./layout/wrap.ts";
import { labelWorkload } from "./names/workload-names.ts";

const TITLES: Readonly<Record<CostName, readonly string[]>> = {
  writes: ["write", "ampl."],
  stalls: ["in", "stalls"],
  space: ["space", "ampl."],
  memory: ["memory"],
  getBytes: ["bytes", "per get"],
  gets: ["file reads", "per get"],
  hits: ["cache", "hits"],
  filtered: ["Bloom", "skips"],
  scanBytes: ["bytes", "per scan"],
  scans: ["file reads", "per scan"],
};

export function buildTradeoffTable(
  { engines, costs: all }: EngineTradeoffs,
  costs: readonly EngineCost[] = all,
): Table<readonly string[], readonly (readonly string[])[]> {
  return {
    head: [["engine"], ...costs.map(({ name }) => TITLES[name])],
    rows: engines.map((engine) => [engine.name, ...costs.map((cost) => formatCost(cost, engine))]),
  };
}

function formatCost(cost: EngineCost, engine: Subject): string {
  const group = findCostGroup(cost, engine);
  const value = group && readShownValue(group.rows, cost.metric);
  if (group === undefined || value === undefined) return ABSENT;
  const text = formatCostValue(cost, value) + (omitsMappedFiles(cost, group) ? " + mapped" : "");
  return findGroupProblem(group, cost.metric) ? `(${text})` : text;
}

function formatCostValue({ name, metric: { unit } }: EngineCost, value: number): string {
  if (name === "memory") return formatMemory(value);
  if (unit === "share") return `${Math.round(100 * value)}\u202f%`;
  if (unit === "bytes") return formatMetric(unit, Math.round(value));
  return value < 10 ? value.toFixed(2) : formatDigits(value);
}

const SOURCE_NAMES: Readonly<Record<CostSource, string>> = {
  writes: "writes",
  store: "sizes",
  gets: "gets",
  scans: "scans",
};

/** Says which workload each column comes from: `writes and sizes in YCSB A, gets in YCSB C`. */
export function describeTradeoffSources({ costs, conditions }: EngineTradeoffs): string {
  const bySet = Map.groupBy(costs, ({ set }) => set);
  const parts = [...bySet].map(([set, own]) => {
    const names = [...new Set(own.map(({ source }) => SOURCE_NAMES[source]))];
    return `${joinWithConjunction(names)} in ${labelWorkload(getPlainBenchmark(set))}`;
  });
  return [parts.join(", "), conditions].filter(Boolean).join(" · ");
}

/** Returns a sentence on the values in brackets, if there are any. */
export function explainUnusableCosts({ costs }: EngineTradeoffs): string[] {
  const kinds = costs.flatMap(({ set, metric }) => {
    const measured = set.groups.filter(({ rows }) => readMedian(rows, metric) !== undefined);
    return measured.flatMap((group) => findGroupProblem(group, metric)?.kind ?? []);
  });
  if (kinds.length === 0) return [];
  return [`Values in brackets are not compared: ${[...new Set(kinds)].join(", ")}.`];
}

interface Wording {
  readonly action: string;
  readonly noun: string;
  readonly isCountable: boolean;
}

const WORDINGS: Readonly<Record<TradedCostName, Wording>> = {
  writes: { action: "writes", noun: "bytes", isCountable: true },
  getBytes: { action: "reads", noun: "bytes per get", isCountable: true },
  gets: { action: "needs", noun: "file reads per get", isCountable: true },
  scans: { action: "needs", noun: "file reads per scan", isCountable: true },
  space: { action: "needs", noun: "disk", isCountable: false },
  memory: { action: "needs", noun: "memory", isCountable: false },
};

/** Beyond this factor the rival's cost is next to nothing, so the factor is mostly noise. */
const STATED_FACTOR_MAX = 100;

/** Returns a sentence for each engine, or none if no difference was shown, as in a single run. */
export function describeEngineTraits(tradeoffs: EngineTradeoffs): string[] {
  const all = listEngineTraits(tradeoffs);
  if (all.every(({ weakness }) => weakness === undefined)) return [];
  return all.map(({ engine: { name }, strength, weakness }) => {
    if (strength && weakness)
      return `${name} ${describeStrength(strength)}, but ${describeWeakness(weakness)}.`;
    if (strength) return `${name} ${describeStrength(strength)}.`;
    if (weakness) return `${name} ${describeWeakness(weakness)}.`;
    return `${name} was not shown to differ in any of these costs.`;
  });
}

function describeStrength({ name, rival, isLowest }: CostDifference): string {
  const { action, noun, isCountable } = WORDINGS[name];
  if (isLowest) return `${action} the ${isCountable ? "fewest" : "least"} ${noun}`;
  return `${action} ${isCountable ? "fewer" : "less"} ${noun} than ${rival.name}`;
}

function describeWeakness({ name, rival, factor }: CostDifference): string {
  const { action, noun, isCountable } = WORDINGS[name];
  if (factor > STATED_FACTOR_MAX) return `${action} far more ${noun} than ${rival.name}`;
  const times = factor.toFixed(factor < 10 ? 1 : 0);
  return `${action} ${times} times as ${isCountable ? "many" : "much"} ${noun} as ${rival.name}`;
}

/** Formats the table and the sentences for a terminal. */
export function formatTradeoffs(tradeoffs: EngineTradeoffs, width: number): TextLine[] {
  const whole = formatTable(buildTradeoffTable(tradeoffs), width);
  const halves = Map.groupBy(tradeoffs.costs, ({ source }) => ["gets", "scans"].includes(source));
  const tables = fitsWidth(whole, width)
    ? whole
    : [...halves.values()].flatMap((costs) => formatTable(buildTradeoffTable(tradeoffs, costs)));
  const sentences = [...explainUnusableCosts(tradeoffs), ...describeEngineTraits(tradeoffs)];
  const title = wrapText(`Why they differ: ${describeTradeoffSources(tradeoffs)}`, width, "  ");
  return [
    ...title.map((line) => withStyle("bold", line)),
    ...tables,
    ...sentences.flatMap((text) => wrapText(text, width, "  ")),
    "",
  ];
}
