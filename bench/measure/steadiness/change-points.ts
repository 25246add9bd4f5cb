// Detects change points, where the mean (the "level") of a series shifts: E-divisive (Matteson and
// James 2014) with the two passes and the t-test of Hunter (Fleming et al. 2023), as in Apache
// Otava.
//
// 1. Outliers are removed (outliers.ts), which Otava does not do.
// 2. A window slides over the series by half its length. The split with the greatest distance
//    between its sides is tested, then the greatest within the parts, until one fails. This pass is
//    lenient, so that a change is not lost because another hides it.
// 3. The weakest of all points is dropped and its neighbours are tested again, as their segments
//    have grown, until every remaining point passes the strict test.

import { twoSidedP } from "../../../reports/analysis/statistics/distributions.ts";
import { findOutliers } from "./outliers.ts";

export interface ChangePointSettings {
  /** Number of values per window of the first pass. */
  readonly windowLength: number;
  /** Largest p-value at which a change is significant. */
  readonly maxP: number;
  /** Smallest change that is reported, as a fraction of the level. */
  readonly minMagnitude: number;
  /** Minimum number of values per level, so that a single spike is not a new level. */
  readonly minSegment: number;
  /** Reproduces Apache Otava 0.8 for comparisons; see `testSplit` and `mergeSegments`. */
  readonly likeOtava: boolean;
  /** Whether outliers count as values of their level, as they do for Otava. Default: false. */
  readonly keepsOutliers?: boolean;
}

export const CHANGE_POINT_DEFAULTS: ChangePointSettings = {
  windowLength: 50,
  maxP: 0.0001,
  minMagnitude: 0.05,
  minSegment: 3,
  likeOtava: false,
};

export interface ChangePoint {
  /** Index of the first value on the new level. */
  readonly index: number;
  readonly p: number;
  readonly meanBefore: number;
  readonly meanAfter: number;
}

interface SeriesChanges {
  /** The change points. Their means and p-values are computed without the outliers. */
  readonly points: ChangePoint[];
  /** Indexes of the removed outliers, in ascending order. */
  readonly outliers: number[];
}

interface Split {
  readonly index: number;
  readonly distance: number;
}

export function findChangePoints(
  values: readonly number[],
  settings: ChangePointSettings,
): ChangePoint[] {
  return analyzeSeries(values, settings).points;
}

export function analyzeSeries(
  values: readonly number[],
  settings: ChangePointSettings,
): SeriesChanges {
  const { likeOtava, keepsOutliers } = settings;
  const outliers = likeOtava || keepsOutliers ? [] : findOutliers(values, settings);
  const excluded = new Set(outliers);
  const indexes = [...values.keys()].filter((index) => !excluded.has(index));
  const kept = indexes.map((index) => values[index]!);
  const points = mergeSegments(kept, findCandidatePoints(kept, settings), settings);
  return { points: points.map((point) => ({ ...point, index: indexes[point.index]! })), outliers };
}

function findCandidatePoints(values: readonly number[], settings: ChangePointSettings): number[] {
  const { windowLength, maxP } = settings;
  const lenient = { ...settings, maxP: maxP < 0.05 ? maxP * 10 : Math.min(maxP * 2, 1) };
  const found: number[] = [];
  const step = Math.floor(windowLength / 2);
  for (let start = 0; start < values.length;) {
    const end = Math.min(start + windowLength, values.length);
    found.push(...splitWindow(values, start, end, lenient));
    start = Math.max(found.at(-1) ?? 0, start + step);
  }
  return found;
}

function splitWindow(
  values: readonly number[],
  start: number,
  end: number,
  settings: ChangePointSettings,
): number[] {
  const bounds = [start, end];
  const splits = [findBestSplit(values, start, end, settings.minSegment)];
  for (;;) {
    const segment = findStrongestSplit(splits);
    const split = splits[segment];
    if (split === undefined) break;
    const from = bounds[segment]!;
    const to = bounds[segment + 1]!;
    if (testSplit(values, from, split.index, to, settings).p > settings.maxP) break;
    bounds.splice(segment + 1, 0, split.index);
    const halves = [
      findBestSplit(values, from, split.index, settings.minSegment),
      findBestSplit(values, split.index, to, settings.minSegment),
    ];
    splits.splice(segment, 1, ...halves);
  }
  return bounds.slice(1, -1);
}

/**
 * Returns the index of the segment whose split has the greatest distance, or -1 if no segment can
 * be split.
 */
function findStrongestSplit(splits: readonly (Split | undefined)[]): number {
  let best = -1;
  for (const [segment, split] of splits.entries()) {
    if (split !== undefined && !(split.distance <= (splits[best]?.distance ?? -Infinity))) {
      best = segment;
    }
  }
  return best;
}

/**
 * Finds the split of `from..to` that maximises the energy distance between the values before it and
 * the values after it, up to any end `last`. That distance is twice the mean distance between the
 * two sides minus the mean distances within them, weighted by size. The sums over pairs are updated
 * incrementally, so the time is quadratic in the length.
 */
function findBestSplit(
  values: readonly number[],
  from: number,
  to: number,
  minSegment: number,
): Split | undefined {
  /** Sums of pairwise distances: `withinLeft` covers from..i, and `withinRight` covers i..last. */
  const withinLeft = new Float64Array(to - from + 1);
  const withinRight = new Float64Array(to - from + 1);
  let best: Split | undefined;
  for (let last = from + 1; last <= to; last++) {
    const value = values[last - 1]!;
    let distances = 0;
    for (let i = last - 2; i >= from; i--) {
      distances += Math.abs(values[i]! - value);
      withinRight[i - from]! += distances;
    }
    withinLeft[last - from] = withinLeft[last - 1 - from]! + distances;
    for (let index = from + minSegment; index <= last - minSegment; index++) {
      const left = withinLeft[index - from]!;
      const right = withinRight[index - from]!;
      const across = withinLeft[last - from]! - left - right;
      const distance = computeEnergyDistance(across, left, right, index - from, last - index);
      const isTie = distance === best?.distance && index < best.index;
      if (best === undefined || distance > best.distance || isTie) best = { index, distance };
    }
  }
  return best;
}

function computeEnergyDistance(
  across: number,
  left: number,
  right: number,
  n: number,
  m: number,
): number {
  const leftTerm = n > 1 ? ((2 * m) / ((n + m) * (n - 1))) * left : 0;
  const rightTerm = m > 1 ? ((2 * n) / ((n + m) * (m - 1))) * right : 0;
  return (2 / (n + m)) * across - leftTerm - rightTerm;
}

/** Drops the weakest point until all remaining ones pass against the adjacent segments. */
function mergeSegments(
  values: readonly number[],
  candidates: readonly number[],
  settings: ChangePointSettings,
): ChangePoint[] {
  const bounds = [0, ...candidates, values.length];
  const testAt = (i: number) => {
    return testSplit(values, bounds[i]!, bounds[i + 1]!, bounds[i + 2]!, settings);
  };
  const points = candidates.map((_, i) => testAt(i));
  for (;;) {
    const dropped = findWeakestPoint(points, bounds, settings);
    if (dropped === -1) return points;
    points.splice(dropped, 1);
    bounds.splice(dropped + 1, 1);
    // Otava tests the next two points again, although the segment of the previous one has grown.
    const touched = settings.likeOtava ? [dropped, dropped + 1] : [dropped - 1, dropped];
    for (const i of touched) if (points[i] !== undefined) points[i] = testAt(i);
  }
}

/** Index of the next point to drop, by largest p, then by smallest change; -1 when all pass. */
function findWeakestPoint(
  points: readonly ChangePoint[],
  bounds: readonly number[],
  { maxP, minMagnitude, minSegment }: ChangePointSettings,
): number {
  // Points found in different windows may be close together. A segment that is too short is not a
  // level, whatever its p-value.
  const pValues = points.map(({ p }, i) => {
    const shorter = Math.min(bounds[i + 1]! - bounds[i]!, bounds[i + 2]! - bounds[i + 1]!);
    return shorter < minSegment ? 1 + p : p;
  });
  const largestP = Math.max(...pValues);
  if (largestP >= maxP) return pValues.indexOf(largestP);
  const magnitudes = points.map(computeMagnitude);
  const magnitude = Math.min(...magnitudes);
  return magnitude <= minMagnitude ? magnitudes.indexOf(magnitude) : -1;
}

/**
 * Returns the change relative to the smaller level, so that a rise and its reversal have the same
 * magnitude.
 */
function computeMagnitude({ meanBefore, meanAfter }: ChangePoint): number {
  const relativeChange = (from: number, to: number) => (from === 0 ? 0 : Math.abs(to / from - 1));
  return Math.max(relativeChange(meanBefore, meanAfter), relativeChange(meanAfter, meanBefore));
}

/**
 * Compares the two sides of a split with Student's t-test. Otava uses the standard deviation of a
 * population instead of a sample, which makes p too small, especially for short sides.
 */
function testSplit(
  values: readonly number[],
  from: number,
  index: number,
  to: number,
  { likeOtava }: ChangePointSettings,
): ChangePoint {
  const n = index - from;
  const m = to - index;
  const left = computeMeanAndSquares(values, from, index);
  const right = computeMeanAndSquares(values, index, to);
  const degreesOfFreedom = n + m - 2;
  const squares = likeOtava
    ? ((n - 1) / n) * left.squares + ((m - 1) / m) * right.squares
    : left.squares + right.squares;
  const error = Math.sqrt((squares / degreesOfFreedom) * (1 / n + 1 / m));
  const change = right.mean - left.mean;
  const p =
    degreesOfFreedom === 0 || change === 0 ? 1 : twoSidedP(change / error, degreesOfFreedom);
  return { index, p, meanBefore: left.mean, meanAfter: right.mean };
}

/** Returns the mean of `from..to`, and the sum of the squared deviations from it. */
function computeMeanAndSquares(values: readonly number[], from: number, to: number) {
  let sum = 0;
  for (let i = from; i < to; i++) sum += values[i]!;
  const mean = sum / (to - from);
  let squares = 0;
  for (let i = from; i < to; i++) squares += (values[i]! - mean) ** 2;
  return { mean, squares: squares };
}

/** Confidence level of the range that `estimateChangeRange` returns. */
const CONFIDENCE = 0.95;

/**
 * Estimates where a change may have happened, given the noise. Returns the first and the last index
 * at which the new level may begin.
 *
 * With normal noise of constant variance, the likelihood of a position is the residual variance
 * around the means of its two sides, raised to minus half the degrees of freedom (Smith, Biometrika
 * 1975). The range spans the most likely positions whose probabilities add up to CONFIDENCE.
 *
 * @param values a series with two levels, whose change was detected at `index`
 */
export function estimateChangeRange(values: readonly number[], index: number): [number, number] {
  const residuals = values.map((_, position) => {
    return position === 0 ? Number.POSITIVE_INFINITY : computeResidual(values, position);
  });
  const least = Math.min(...residuals);
  const weights = residuals.map((residual) => {
    return residual === least ? 1 : (least / residual) ** ((values.length - 2) / 2);
  });
  const total = weights.reduce((sum, weight) => sum + weight);
  const positions = weights
    .map((_, position) => position)
    .sort((a, b) => weights[b]! - weights[a]!);
  let first = index;
  let last = index;
  let sum = 0;
  for (const position of positions) {
    if (sum >= CONFIDENCE * total) break;
    sum += weights[position]!;
    first = Math.min(first, position);
    last = Math.max(last, position);
  }
  return [first, last];
}

function computeResidual(values: readonly number[], position: number): number {
  const left = computeMeanAndSquares(values, 0, position);
  return left.squares + computeMeanAndSquares(values, position, values.length).squares;
}
