// Expands a claim into the checks that are needed to evaluate it.
//
// A claim has one case for each combination of the settings that neither side names. A claim about
// a trend or an extreme has several checks per case, all of which must hold. A cell is a set of
// runs with identical settings (cells.ts).

import type { Metric } from "../../../reports/analysis/metrics/metric.ts";
import { DEFAULT_MARGIN } from "../../../reports/analysis/statistics/compare.ts";
import {
  type Cell,
  differsOnlyIn,
  formatCellDifference,
  formatCellLabel,
  isEngineSetting,
  matchesSelectors,
} from "./cells.ts";
import type { Claim, ComparisonTest, Extreme } from "./claim.ts";

/** A range of values. One end may be infinite. */
export interface Region {
  readonly low: number;
  readonly high: number;
  /** Whether the ends are excluded. */
  readonly isOpen: boolean;
}

/** A test of a cell's metric, or of its ratio to the metric of another cell. */
export interface Check {
  readonly cell: Cell;
  readonly metric: Metric;
  readonly other?: { readonly cell: Cell; readonly metric: Metric };
  /** The range that the value must be in for the claim to hold. */
  readonly region: Region;
  /** The range outside of which the claim fails; the default is `region`. */
  readonly allowed?: Region;
  /** Names the other cell, if the claim is compared against several. */
  readonly with?: string;
}

export interface Case {
  /** A label with the settings that the claim does not name; "" if there are none. */
  readonly setting: string;
  /** Empty if there is no cell to compare with. */
  readonly checks: readonly Check[];
}

function below(high: number, isOpen = true): Region {
  return { low: Number.NEGATIVE_INFINITY, high, isOpen };
}

function above(low: number, isOpen = true): Region {
  return { low, high: Number.POSITIVE_INFINITY, isOpen };
}

export function listCases({ selectors, metric, test }: Claim, cells: readonly Cell[]): Case[] {
  const chosen = cells.filter((cell) => matchesSelectors(cell, selectors));
  const named = new Set(selectors.map(({ name }) => name));
  if (!("along" in test)) {
    return chosen.map((cell) => ({
      setting: formatCellLabel(cell, named, cells),
      checks: listChecks(cell, metric, test, cells),
    }));
  }
  const { along: setting, kind } = test;
  const others = new Set([setting]);
  const seriesByFirstCell = new Map<Cell, Cell[]>();
  for (const cell of chosen) {
    const first =
      [...seriesByFirstCell.keys()].find((other) => differsOnlyIn(cell, other, others)) ?? cell;
    seriesByFirstCell.getOrInsert(first, []).push(cell);
  }
  const getPosition = ({ settings }: Cell) => Number(settings.get(setting));
  const sign = kind === "falls" ? 1 : -1;
  return [...seriesByFirstCell.values()].map((series) => ({
    setting: formatCellLabel(series[0]!, new Set([...named, setting]), cells),
    checks: listFallingChecks(
      series.sort((a, b) => sign * (getPosition(a) - getPosition(b))),
      metric,
    ),
  }));
}

/**
 * Checks that the last value is below the first, and that no step rises by more than the margin.
 * The claim fails if a step rises significantly, even by less than the margin.
 */
function listFallingChecks(series: readonly Cell[], metric: Metric): Check[] {
  const ratio = (cell: Cell, before: Cell) => {
    return { cell, metric, other: { cell: before, metric } };
  };
  const steps = series.slice(1).map((cell, i) => ({
    ...ratio(cell, series[i]!),
    region: below(1 + DEFAULT_MARGIN),
    allowed: below(1, false),
  }));
  if (series.length < 2) return [];
  return [{ ...ratio(series.at(-1)!, series[0]!), region: below(1) }, ...steps];
}

function listChecks(
  cell: Cell,
  metric: Metric,
  test: ComparisonTest | Extreme,
  cells: readonly Cell[],
): Check[] {
  if ("over" in test) {
    const along = new Set([test.over]);
    const region = test.kind === "highest" ? above(1) : below(1);
    const rivals = cells.filter((other) => other !== cell);
    return findPartners(cell, rivals, along).map((other) => ({
      cell,
      metric,
      region,
      other: { cell: other, metric },
      with: formatCellDifference(other, cell),
    }));
  }
  const { bound } = test;
  if (bound.kind !== "cells") {
    const value = bound.kind === "number" ? bound.value : predictMean(cell, metric);
    return [{ cell, metric, region: findRegion(test, value) }];
  }
  const names = new Set(bound.selectors.map(({ name }) => name));
  const candidates = cells.filter((other) => {
    const isOther = other !== cell || bound.metric.name !== metric.name;
    return isOther && matchesSelectors(other, bound.selectors);
  });
  const others = findPartners(cell, candidates, names);
  return others.map((other) => ({
    cell,
    metric,
    region: findRegion(test, bound.factor),
    other: { cell: other, metric: bound.metric },
    ...(others.length > 1 && { with: formatCellDifference(other, cell) }),
  }));
}

/**
 * Returns the cells that differ from `cell` only in the named settings. When engines are compared,
 * engine-specific settings count as part of the engine's name, so they may differ too.
 */
function findPartners(cell: Cell, others: readonly Cell[], names: ReadonlySet<string>): Cell[] {
  const getEngine = ({ settings }: Cell) => settings.get("engine");
  const withEngineSettings = new Set([
    ...names,
    ...[...cell.settings.keys()].filter(isEngineSetting),
  ]);
  return [...Map.groupBy(others, getEngine)].flatMap(([engine, group]) => {
    const equal = group.filter((other) => differsOnlyIn(cell, other, names));
    const isSame = !names.has("engine") || engine === getEngine(cell);
    if (equal.length > 0 || isSame) return equal;
    return group.filter((other) => differsOnlyIn(cell, other, withEngineSettings));
  });
}

/** Returns the mean predicted value over the cell's runs; NaN if a run has no prediction. */
function predictMean({ rows }: Cell, { predict }: Metric): number {
  const values = rows.map((row) => predict?.(row) ?? Number.NaN);
  return values.reduce((sum, value) => sum + value, 0) / values.length;
}

function findRegion(test: ComparisonTest, centre: number): Region {
  if (!("tolerance" in test)) return (test.kind === "below" ? below : above)(centre, test.isStrict);
  const { kind, value } = test.tolerance;
  const halfWidth = kind === "percent" ? value * centre : value;
  return { low: centre - halfWidth, high: centre + halfWidth, isOpen: false };
}
