// Fits the costs of a profile to the CPU time that real nodes took.
//
//  1. The similar steps of each load are added up, which averages out their noise. These sums
//     differ in their waits, messages, writes and bytes, which separates the costs.
//  2. The whole load is one more sum. It weighs more than the others together, because garbage
//     collection lands on any step, and only the total shows which work caused it.
//  3. The costs minimise the weighted squares of the relative errors, and are not negative.
//     Coordinate descent finds them (Franc, Hlavac and Navara, "Sequential Coordinate-wise
//     Algorithm for the Non-negative Least Squares Problem", CAIP 2005).
//  4. The ratios of actual to expected time of the single steps give the spread.

import { sum } from "../../../engines/sum.ts";
import { geometricMean } from "../../../reports/analysis/statistics/ranking.ts";
import type { MeteredStep } from "../../costs/cpu-meter.ts";
import { COST_BY_UNIT, computeCostUs, WORK_UNITS, type WorkCosts } from "../../costs/work.ts";

const SWEEPS = 10_000;
const SPREAD_LENGTH = 100;
const TOTAL_WEIGHT = 4;

/** Performs steps 1 and 2. Each sum has its units of work per microsecond. */
function sumSimilarSteps(load: readonly MeteredStep[]) {
  const groups = Map.groupBy(load, ({ sentFrames, commits, requests, messages, wakes }) => {
    const size = Math.floor(Math.log2(messages + 1));
    return [sentFrames, commits, requests > 0, size, Math.round(wakes)].join();
  });
  const totalUs = sum(load, ({ cpuUs }) => cpuUs);
  return [load, ...groups.values()].flatMap((steps) => {
    const cpuUs = sum(steps, ({ cpuUs }) => cpuUs);
    if (cpuUs === 0) return [];
    const rates = WORK_UNITS.map((unit) => sum(steps.map((step) => step[unit])) / cpuUs);
    return [{ rates, weight: steps === load ? TOTAL_WEIGHT : cpuUs / totalUs }];
  });
}

/** @param loads the steps of each load; none may be empty */
export function fitCosts(loads: readonly (readonly MeteredStep[])[]): WorkCosts {
  const sums = loads.flatMap(sumSimilarSteps);
  // The normal equations: `products` times the costs equals `targets`.
  const targets = WORK_UNITS.map((_, i) => sum(sums.map((s) => s.weight * s.rates[i]!)));
  const products = WORK_UNITS.map((_, i) => {
    return WORK_UNITS.map((_, j) => sum(sums.map((s) => s.weight * s.rates[i]! * s.rates[j]!)));
  });
  const costs = WORK_UNITS.map(() => 0);
  for (let sweep = 0; sweep < SWEEPS; sweep++) {
    for (const [i, row] of products.entries()) {
      const slope = targets[i]! - sum(row.map((product, j) => product * costs[j]!));
      costs[i] = Math.max(0, costs[i]! + (slope / row[i]! || 0));
    }
  }
  const fields = WORK_UNITS.map((unit, i) => [COST_BY_UNIT[unit], roundToThreeDigits(costs[i]!)]);
  return Object.fromEntries(fields);
}

/** Returns how many times as much CPU time as the costs predict the loads took on average. */
export function fitFactor(loads: readonly (readonly MeteredStep[])[], costs: WorkCosts): number {
  const ratios = loads.map((steps) => {
    return sum(steps, ({ cpuUs }) => cpuUs) / sum(steps.map((step) => computeCostUs(step, costs)));
  });
  return roundToThreeDigits(geometricMean(ratios));
}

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
