// Evaluates one check of a claim. The check holds if the value's confidence interval lies entirely
// inside the check's region, fails if it lies entirely outside, and is undecided otherwise. A
// region is a range of values (checks.ts), and a cell is a set of runs with identical settings
// (cells.ts).

import { ACROSS_SPLIT, getBlockKey, isAcrossSplit } from "../../../reports/analysis/blocks.ts";
import { HELD_UP } from "../../../reports/analysis/metrics/held-up.ts";
import type { EventCount, Metric } from "../../../reports/analysis/metrics/metric.ts";
import { readSamples } from "../../../reports/analysis/metrics/metrics.ts";
import {
  allowForLowerBounds,
  allowForModelError,
  allowForOverhead,
  compare,
  estimateInterval,
  type Interval,
} from "../../../reports/analysis/statistics/compare.ts";
import { quantileOfNormal } from "../../../reports/analysis/statistics/distributions.ts";
import {
  type Noise,
  poolNoise,
  restoreSamples,
} from "../../../reports/analysis/statistics/noise.ts";
import {
  describeUncountedMetric,
  findRowProblems,
  NO_COST_PROFILE,
} from "../../../reports/analysis/validity.ts";
import { formatCount, formatDigits } from "../../../reports/format.ts";
import { type ClaimCase, type ClaimVerdict, UNBOUNDED } from "../../../reports/model/claims.ts";
import {
  describeRunsNeeded,
  WITHIN_MODEL_ERROR,
  WITHIN_OVERHEAD,
} from "../../../reports/text/comparison-text.ts";
import {
  allowForObstacle,
  computeCautiousMean,
  decideLimit,
  estimateForLimit,
  findRowObstacle,
  type Limit,
  readEvidence,
  sumEvents,
} from "../../limits/evaluate.ts";
import { computeWilsonInterval } from "../../staleness/confidence.ts";
import { isSimulated } from "../../targets.ts";
import type { Cell } from "./cells.ts";
import type { Check, Region } from "./checks.ts";

export interface Outcome extends ClaimCase {
  /** The interval's distance from the region's nearest bound, relative to it; negative outside. */
  readonly slack: number;
}

export function createUndecided(reason: string): Outcome {
  return { verdict: "undecided", reason, slack: Number.NEGATIVE_INFINITY };
}

interface Estimate {
  readonly measured: number;
  /** Absent if there is only one run, unless a single run is sufficient. */
  readonly interval?: Interval;
  readonly note?: string;
}

export class ClaimChecker {
  readonly #cells: readonly Cell[];
  readonly #errorRate: number;
  readonly #repeatSeconds: number;
  readonly #noises = new Map<string, Noise>();

  /** @param errorRate the probability that the interval of one check misses the true value */
  constructor(cells: readonly Cell[], errorRate: number, repeatSeconds = 0) {
    this.#repeatSeconds = repeatSeconds;
    this.#cells = cells;
    this.#errorRate = errorRate;
  }

  evaluate(check: Check): Outcome {
    const { cell, metric, other, region, allowed = region } = check;
    if (Number.isNaN(region.low) || Number.isNaN(region.high))
      return { ...createUndecided("no prediction is available"), lacks: "prediction" };
    if (other && isAcrossSplit(cell, other.cell)) return createUndecided(ACROSS_SPLIT);
    const obstacle =
      findObstacle(cell, metric) ?? (other && findObstacle(other.cell, other.metric));
    if (obstacle !== undefined) return obstacle;
    const values = [check, ...(other ? [other] : [])].flatMap(readValues);
    // Only an engine's own statistics can be negative.
    const hasNegative = values.some((value) => value < 0);
    if (other === undefined && !hasNegative && isZeroTest(region)) return this.#evaluateZero(check);
    if (other !== undefined && hasNegative)
      return createUndecided("cannot compute a ratio of negative values");
    if (other !== undefined && values.length > 2 && values.every((value) => value === 0)) {
      // Zero is any multiple of zero, so the two sides are at the bound.
      const verdict = allowed.isOpen ? "fails" : "holds";
      return { verdict, measured: 1, interval: [1, 1], reason: "both are always 0", slack: 0 };
    }
    const estimate = other === undefined ? this.#estimateValue(check) : this.#estimateRatio(check);
    const { note } = estimate;
    let { interval } = estimate;
    const measured = Math.min(estimate.measured, UNBOUNDED);
    if (interval === undefined) {
      const unit = isSimulated(cell.rows[0]!) ? "seed" : "run";
      const reason = `a single ${unit} cannot show the noise; add repeats`;
      return { ...createUndecided(reason), ...(Number.isFinite(measured) && { measured }) };
    }
    const doubt = findDoubt(check, interval);
    if (doubt !== undefined) return { ...createUndecided(doubt), lacks: "evidence" };
    const worst = findContraryWorstRatio(check, interval);
    if (worst !== undefined)
      interval = [Math.min(interval[0], worst), Math.max(interval[1], worst)];
    const samples = readSamples(cell.rows, metric);
    const rival = readRivalSamples(check);
    const withOverhead = allowForOverhead(interval, samples, rival, metric.better);
    const allowForModel = (bounds: Interval) =>
      hasRival(check) ? allowForModelError(bounds, samples, rival) : bounds;
    const widened = allowForModel(withOverhead);
    const verdict = decide(allowForLowerBounds(widened, samples, rival), region, allowed);
    const isWithinOverhead =
      decide(withOverhead, region, allowed) !== decide(interval, region, allowed);
    const explainUndecided = () => {
      if (verdict !== decide(widened, region, allowed)) return HELD_UP;
      if (isWithinOverhead) return WITHIN_OVERHEAD;
      const [low, high] = allowForModel([measured, measured]);
      if (low < high && decide([low, high], region, allowed) === "undecided")
        return WITHIN_MODEL_ERROR;
      if (worst === undefined) return this.#describeRunsNeeded(check, measured);
      return `typical runs support it, but the worst runs have a ratio of ${formatDigits(worst)}`;
    };
    const notes = [
      ...(check.with === undefined ? [] : [`compared with ${check.with}`]),
      ...(note === undefined ? [] : [note]),
      ...(metric.kind === "rate" && cell.rows[0]!.withoutCosts ? [NO_COST_PROFILE] : []),
      ...(verdict === "undecided" ? [explainUndecided()] : []),
    ];
    return {
      verdict,
      measured,
      slack: measureSlack(widened, region),
      interval: [Math.min(interval[0], UNBOUNDED), Math.min(interval[1], UNBOUNDED)],
      ...(notes.length > 0 && { reason: notes.join("; ") }),
    };
  }

  /**
   * Evaluates `= 0` or `> 0` by direct observation instead of an interval, because no number of
   * runs can prove that an event never happens.
   */
  #evaluateZero({ cell, metric, region }: Check): Outcome {
    const values = readValues({ cell, metric });
    const counted = countAll(cell, metric);
    const isFraction = counted !== undefined && metric.unit === "share";
    const measured = isFraction
      ? counted.count / counted.total
      : (counted?.count ?? Math.max(...values));
    const verdict = decide([measured, measured], region, region);
    const slack = Number.isFinite(region.high) ? -measured : measured;
    if (counted === undefined) return { verdict, measured, interval: [measured, measured], slack };
    const { count, total } = counted;
    const [low, high] = computeWilsonInterval(count, total, quantileOfNormal(this.#errorRate));
    const interval: [number, number] = isFraction ? [low, high] : [low * total, high * total];
    const seed = hasOneSeed(cell) ? " with this seed" : "";
    const reason = `${count === 0 ? "none" : formatCount(count)} of ${formatCount(total)}${seed}`;
    return { verdict, measured, interval, reason, slack };
  }

  #estimateValue({ cell, metric, region }: Check): Estimate {
    const evidence = readEvidence(cell.rows, metric, !Number.isFinite(region.low));
    const { samples } = evidence;
    const note = hasOneSeed(cell) ? { note: "with this seed" } : {};
    const options = { errorRate: this.#errorRate, noise: this.#poolNoise(metric, [cell]) };
    // Each operation is a sample of a share such as `staleReads`, so one run can decide the claim.
    if (metric.count !== undefined && metric.unit === "share") {
      const runs = cell.rows.map((row) => metric.count!(row)!);
      const { count, total } = countAll(cell, metric)!;
      const measured = count / total;
      const z = quantileOfNormal(this.#errorRate);
      const operationInterval = computeWilsonInterval(count, total, z);
      // Treat operations as independent samples only if the runs agree with each other as closely
      // as independence predicts. Otherwise, also include the interval between runs.
      const isDispersed = runs.some((run) => {
        const [low, high] = computeWilsonInterval(run.count, run.total, z);
        return measured < low || measured > high;
      });
      const ends = [
        ...operationInterval,
        ...(isDispersed ? estimateInterval(samples, options) : []),
      ];
      return { measured, interval: [Math.min(...ends), Math.min(1, Math.max(...ends))], ...note };
    }
    const { measured, interval } = estimateForLimit(evidence, options);
    if (hasOneSeed(cell)) return { measured, interval: [measured, measured], ...note };
    if (evidence.worstRun === undefined) return { measured, ...(samples.size > 1 && { interval }) };
    // One run can violate a limit on a maximum, but cannot show that it is met.
    const canDecide = samples.size > 1 || metric.count !== undefined || measured >= region.high;
    return { measured, ...(canDecide && { interval, note: "in the worst run" }) };
  }

  #estimateRatio({ cell, metric, other }: Check): Estimate {
    const left = readSamples(cell.rows, metric);
    const right = readSamples(other!.cell.rows, other!.metric);
    const noise = this.#poolNoise(metric, [cell, other!.cell]);
    const { ratio, interval, runs } = compare(left, right, { errorRate: this.#errorRate, noise });
    if (runs > 1) return { measured: ratio, interval };
    // Two cells use different random numbers, so their ratio is noisy even in simulation. Two
    // metrics of the same simulated run have an exact ratio.
    if (other!.cell !== cell || !hasOneSeed(cell)) return { measured: ratio };
    return { measured: ratio, interval: [ratio, ratio], note: "with this seed" };
  }

  /** Estimates the runs needed to separate the measured value from the region's nearest bound. */
  #describeRunsNeeded(check: Check, measured: number): string {
    const { cell, metric, other, region } = check;
    const { low, high } = region;
    const bound = Math.abs(measured - low) < Math.abs(measured - high) ? low : high;
    const samples = readSamples(cell.rows, metric);
    const base = other && readSamples(other.cell.rows, other.metric);
    const bounds = restoreSamples(
      [...(base ?? samples)].map(([repeat, value]) => [repeat, base ? value * bound : bound]),
      readRivalSamples(check).overheadFactor,
      hasRival(check) ? base!.modelError : 0,
    );
    const own = hasRival(check) ? samples : restoreSamples(samples, samples.overheadFactor);
    const pooled = this.#poolNoise(metric, other ? [cell, other.cell] : [cell]);
    const noise = other ? pooled : { ...pooled, pairedDifference: pooled.singleRun };
    const options = {
      errorRate: this.#errorRate,
      margin: 0,
      noise,
      better: metric.better ?? "higher",
    };
    return describeRunsNeeded([compare(own, bounds, options)], this.#repeatSeconds);
  }

  #poolNoise(metric: Metric, compared: readonly Cell[]): Noise {
    const pool = (cells: readonly Cell[]) => {
      const usable = cells.filter((cell) => findObstacle(cell, metric) === undefined);
      const groups = [...Map.groupBy(usable, ({ rows }) => getBlockKey(rows[0]!)).values()];
      return poolNoise(...groups.map((all) => all.map(({ rows }) => readSamples(rows, metric))));
    };
    // The variance of a computed metric (one that a model calculates, instead of a benchmark
    // measuring it) depends on its settings and can be zero, so pool only the compared cells.
    if (metric.computedBy !== undefined) return pool(compared);
    return this.#noises.getOrInsertComputed(metric.name, () => pool(this.#cells));
  }
}

/**
 * Returns the samples whose overhead counts against that of the check's cell. A limit, or a ratio
 * within one cell, is about the measured values: the cell's own samples then cancel its overhead.
 */
function readRivalSamples(check: Check) {
  const { cell, metric } = hasRival(check) ? check.other! : check;
  return readSamples(cell.rows, metric);
}

function hasRival({ cell, metric, other }: Check): boolean {
  return other !== undefined && other.cell !== cell && other.metric.better === metric.better;
}

/**
 * Returns the ratio of the worst runs, if it contradicts a comparison of maxima that would hold.
 * That leaves the claim undecided: one run of each side cannot show which has the longer stalls.
 */
function findContraryWorstRatio(check: Check, interval: Interval): number | undefined {
  const { metric, other, region, allowed = region } = check;
  if (other === undefined || decide(interval, region, allowed) !== "holds") return undefined;
  if (!isMaximum(metric) || !isMaximum(other.metric)) return undefined;
  const ratio = Math.max(...readValues(check)) / Math.max(...readValues(other));
  return decide([ratio, ratio], region, region) === "holds" ? undefined : ratio;
}

/** Whether the metric is the maximum of a run, such as its slowest operation. */
export function isMaximum(metric: Metric | undefined): boolean {
  return metric?.limitsEachRun === true && metric.count === undefined;
}

/** Returns the undecided outcome if a cell's runs cannot be used for a metric. */
function findObstacle({ rows }: Cell, metric: Metric): Outcome | undefined {
  if (rows.length === 0) return createUndecided("not run yet");
  // Claims about throughput without costs were valid in earlier releases, and only get a note.
  const problems = rows.flatMap((row) => findRowProblems(row, metric));
  const problem = problems.find(({ kind }) => kind !== "no cost profile");
  if (problem !== undefined) {
    const { reason, cause, wrongWork } = problem;
    return { ...createUndecided(reason), ...(wrongWork && { failedCheck: cause }) };
  }
  if (rows.every((row) => Number.isFinite(metric.read(row)))) return undefined;
  const reason = describeUncountedMetric(rows, metric) ?? `a run did not record ${metric.name}`;
  return { ...createUndecided(reason), lacks: "metric" };
}

function decide(interval: Interval, region: Region, allowed: Region): ClaimVerdict {
  const decideEnds = ({ low, high, isOpen: isStrict }: Region) => {
    const limits: Limit[] = [
      { side: "above", value: low, isStrict },
      { side: "below", value: high, isStrict },
    ];
    const given = limits.filter(({ value }) => Number.isFinite(value));
    return given.map((limit) => decideLimit(limit, interval));
  };
  if (decideEnds(allowed).includes("violated")) return "fails";
  return decideEnds(region).every((outcome) => outcome === "met") ? "holds" : "undecided";
}

function measureSlack([low, high]: Interval, region: Region): number {
  return Math.min(
    Number.isFinite(region.low) ? (low - region.low) / (Math.abs(region.low) || 1) : UNBOUNDED,
    Number.isFinite(region.high) ? (region.high - high) / (region.high || 1) : UNBOUNDED,
  );
}

/** Whether the check is `= 0` or `> 0`. */
function isZeroTest({ low, high }: Region): boolean {
  return (
    (high === 0 && (low === 0 || !Number.isFinite(low))) || (low === 0 && !Number.isFinite(high))
  );
}

function readValues({ cell, metric }: Pick<Check, "cell" | "metric">): number[] {
  return [...readSamples(cell.rows, metric).values()];
}

function countAll({ rows }: Cell, metric: Metric): EventCount | undefined {
  return sumEvents(rows.map((row) => metric.count?.(row)));
}

/** Returns why a comparison with a number stays undecided although its interval may decide it. */
function findDoubt({ cell, metric, other, region }: Check, interval: Interval): string | undefined {
  if (other !== undefined) return undefined;
  const obstacle = findRowObstacle(cell.rows, metric);
  const outcome = decide(allowForObstacle(interval, obstacle), region, region);
  if (outcome === "undecided") return obstacle;
  const isUpper = !Number.isFinite(region.low);
  const isLimit = isUpper || !Number.isFinite(region.high);
  if (outcome === "fails" || !isLimit || metric.count !== undefined) return undefined;
  const average = computeCautiousMean(readSamples(cell.rows, metric), isUpper ? "below" : "above");
  const isOutside = decide([average, average], region, region) === "fails";
  return isOutside ? "most runs support it, but the others move the mean beyond it" : undefined;
}

/** Whether the cell is a single simulated run, whose values are fully determined by its seed. */
function hasOneSeed(cell: Cell): boolean {
  return cell.rows.length === 1 && isSimulated(cell.rows[0]!);
}
