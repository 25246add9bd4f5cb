// Expands a claim into the checks that are needed to evaluate it.
//
// A claim has one case for each combination of the settings that neither side names. A claim about
// a trend or an extreme has several checks per case, all of which must hold.

import { DEFAULT_MARGIN } from "../../../reports/analysis/compare.ts";
import type { Metric } from "../../../reports/analysis/metrics.ts";
import { type Cell, differenceOf, isBeside, isIn, isOfEngine, labelOf } from "./cells.ts";
import type { Claim, Comparing, Extreme } from "./claim.ts";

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
  const chosen = cells.filter((cell) => isIn(cell, selectors));
  const named = new Set(selectors.map(({ name }) => name));
  if (!("along" in test)) {
    return chosen.map((cell) => ({
      setting: labelOf(cell, named, cells),
      checks: listChecks(cell, metric, test, cells),
    }));
  }
  const { along: setting, kind } = test;
  const others = new Set([setting]);
  const lines = new Map<Cell, Cell[]>();
  for (const cell of chosen) {
    const first = [...lines.keys()].find((other) => isBeside(cell, other, others)) ?? cell;
    lines.set(first, [...(lines.get(first) ?? []), cell]);
  }
  const at = ({ settings }: Cell) => Number(settings.get(setting));
  const sign = kind === "falls" ? 1 : -1;
  return [...lines.values()].map((line) => ({
    setting: labelOf(line[0]!, new Set([...named, setting]), cells),
    checks: listFallingChecks(
      line.sort((a, b) => sign * (at(a) - at(b))),
      metric,
    ),
  }));
}

/**
 * Checks that the last value is below the first, and that no step rises by more than the margin.
 */
function listFallingChecks(line: readonly Cell[], metric: Metric): Check[] {
  const ratio = (cell: Cell, before: Cell) => {
    return { cell, metric, other: { cell: before, metric } };
  };
  const steps = line.slice(1).map((cell, i) => ({
    ...ratio(cell, line[i]!),
    region: below(1 + DEFAULT_MARGIN),
    allowed: below(1, false),
  }));
  if (line.length < 2) return [];
  return [{ ...ratio(line.at(-1)!, line[0]!), region: below(1) }, ...steps];
}

function listChecks(
  cell: Cell,
  metric: Metric,
  test: Comparing | Extreme,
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
      with: differenceOf(other, cell),
    }));
  }
  const { bound } = test;
  if (bound.kind !== "cells") {
    const value = bound.kind === "number" ? bound.value : predictMean(cell, metric);
    return [{ cell, metric, region: findRegion(test, value) }];
  }
  const names = new Set(bound.selectors.map(({ name }) => name));
  const meant = cells.filter((other) => {
    const isOther = other !== cell || bound.metric !== metric;
    return isOther && isIn(other, bound.selectors);
  });
  const others = findPartners(cell, meant, names);
  return others.map((other) => ({
    cell,
    metric,
    region: findRegion(test, bound.factor),
    other: { cell: other, metric: bound.metric },
    ...(others.length > 1 && { with: differenceOf(other, cell) }),
  }));
}

/**
 * Returns the cells that differ from `cell` only in the named settings. When engines are compared,
 * engine-specific settings count as part of the engine's name, so they may differ too.
 */
function findPartners(cell: Cell, others: readonly Cell[], names: ReadonlySet<string>): Cell[] {
  const engineOf = ({ settings }: Cell) => settings.get("engine");
  const withOwn = new Set([...names, ...[...cell.settings.keys()].filter(isOfEngine)]);
  return [...Map.groupBy(others, engineOf)].flatMap(([engine, group]) => {
    const equal = group.filter((other) => isBeside(cell, other, names));
    const isSame = !names.has("engine") || engine === engineOf(cell);
    if (equal.length > 0 || isSame) return equal;
    return group.filter((other) => isBeside(cell, other, withOwn));
  });
}

/** Returns the mean predicted value over the cell's runs; NaN if a run has no prediction. */
function predictMean({ rows }: Cell, { predict }: Metric): number {
  const values = rows.map((row) => predict?.(row) ?? Number.NaN);
  return values.reduce((sum, value) => sum + value, 0) / values.length;
}

function findRegion(test: Comparing, centre: number): Region {
  if (!("tolerance" in test)) return (test.kind === "below" ? below : above)(centre, test.isStrict);
  const { kind, value } = test.tolerance;
  const reach = kind === "percent" ? value * centre : value;
  return { low: centre - reach, high: centre + reach, isOpen: false };
}
