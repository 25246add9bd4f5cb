// Fits the costs of a profile to the CPU time that real nodes took.
//
//  1. The steps of each load are added up. Loads differ in how many messages share a frame, in
//     their writes and in their bytes, which separates the four costs.
//  2. The costs minimise the squared relative errors of these sums, and are not negative.
//     Coordinate descent finds them (Franc, Hlavac and Navara, "Sequential Coordinate-wise
//     Algorithm for the Non-negative Least Squares Problem", CAIP 2005).
//  3. The ratios of actual to expected time of the single steps give the spread.

import { geometricMean } from "../../../reports/analysis/ranking.ts";
import { sum } from "../../agents/merge-generators.ts";
import type { MeteredStep } from "../../costs/cpu-meter.ts";
import { computeCostUs, type WorkCosts } from "../../costs/work.ts";

const UNITS = ["frames", "messages", "writes", "kilobytes"] as const;
const SWEEPS = 10_000;
const SPREAD_LENGTH = 100;

/** @param loads the steps of each load; none may be empty */
export function fitCosts(loads: readonly (readonly MeteredStep[])[]): WorkCosts {
  const cpuUs = loads.map((steps) => sum(steps.map((step) => step.cpuUs)));
  // Each load is scaled to a CPU time of 1.
  const columns = UNITS.map((unit) => {
    return loads.map((steps, i) => sum(steps.map((step) => step[unit])) / cpuUs[i]!);
  });
  const costs = UNITS.map(() => 0);
  const residuals = loads.map(() => 1);
  for (let sweep = 0; sweep < SWEEPS; sweep++) {
    for (const [unit, column] of columns.entries()) {
      const slope = sum(column.map((x, i) => x * residuals[i]!));
      const change = Math.max(-costs[unit]!, slope / sum(column.map((x) => x * x)) || 0);
      costs[unit]! += change;
      for (const [i, x] of column.entries()) residuals[i]! -= change * x;
    }
  }
  const [frameUs, messageUs, writeUs, kilobyteUs] = costs.map(roundToThreeDigits) as Four;
  return { frameUs, messageUs, writeUs, kilobyteUs };
}

/** Returns how many times as much CPU time as the costs predict the loads took on average. */
export function fitFactor(loads: readonly (readonly MeteredStep[])[], costs: WorkCosts): number {
  const ratios = loads.map((steps) => {
    return sum(steps.map((step) => step.cpuUs)) / sum(steps.map((s) => computeCostUs(s, costs)));
  });
  return roundToThreeDigits(geometricMean(ratios));
}

type Four = [number, number, number, number];

/**
 * Returns equally likely ratios with a mean of 1. Each stands for an equal share of the expected
 * time, so that a pause in a short step does not become a huge factor for a long one.
 */
export function fitSpread(steps: readonly MeteredStep[], costs: WorkCosts): number[] {
  const sorted = steps
    .map((step) => ({ actualUs: step.cpuUs, expectedUs: computeCostUs(step, costs) }))
    .sort((a, b) => a.actualUs / a.expectedUs - b.actualUs / b.expectedUs);
  const totalUs = sum(sorted.map(({ expectedUs }) => expectedUs));
  let seenUs = 0;
  const bins = Map.groupBy(sorted, ({ expectedUs }) => {
    const bin = Math.floor((SPREAD_LENGTH * seenUs) / totalUs);
    seenUs += expectedUs;
    return bin;
  });
  const ratios = Array.from(bins.values(), (bin) => {
    return sum(bin.map((step) => step.actualUs)) / sum(bin.map((step) => step.expectedUs));
  });
  const mean = sum(ratios) / ratios.length;
  return ratios.map((ratio) => Math.max(0.01, Number((ratio / mean).toFixed(2))));
}

export function roundToThreeDigits(value: number): number {
  return Number(value.toPrecision(3));
}
