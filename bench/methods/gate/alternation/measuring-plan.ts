// Decides how `gate ab` measures two versions of a command of ringbench. A first pair of runs
// checks the engines, and shows how long the runs take and which metrics are gated. The versions
// then alternate as finely as the benchmarks allow:
//
//  1. in slices of some milliseconds (interleaving.ts);
//  2. on one core (shared-core.ts), if the user asks for that, unless that would distort a gated
//     metric;
//  3. run by run.
//
// A paused engine may be faster or slower than a running one, so absolute limits are never checked
// on slices.

import { findWrongWork } from "../../../../reports/analysis/validity.ts";
import { formatCount } from "../../../../reports/format.ts";
import type { Result, Row } from "../../../../reports/model/result.ts";
import { measureInTurn } from "../ab-test.ts";
import type { AbTestOptions, MeasurePair, PairedRows, Side } from "../round.ts";
import { type RunSet, toRunSet } from "../run-set.ts";
import type { MetricVerdict } from "../verdict/comparison.ts";
import {
  evaluateRunSets,
  type GateEvaluationOptions,
  needsUninterruptedRuns,
} from "../verdict/evaluation.ts";
import { type MeasuredRunOptions, measureRun, runVersion } from "../versions.ts";
import { type InterleavedPair, runInterleaved, suitsSlices } from "./interleaving.ts";
import { hasOwnLength, scaleOperations } from "./run-length.ts";
import {
  addTimeLimit,
  createConcurrentMeasurer,
  explainDistortion,
  requireSharedCore,
} from "./shared-core.ts";

export type RunOptions = Readonly<Record<Side, MeasuredRunOptions>>;
type Pair = Readonly<Record<Side, RunSet>>;

interface PlanOptions {
  readonly together?: true;
  readonly evaluation: GateEvaluationOptions;
  /** Whether base has none of the engines, so that a second copy of head runs in its place. */
  readonly isBaseEmpty: boolean;
}

export interface MeasuringPlan extends Pick<AbTestOptions, "fallback"> {
  readonly measure: MeasurePair;
  /** The options of each run after the first pair. */
  readonly sides: RunOptions;
  /** Whether the runs of a pair meet the same speed of the machine. */
  readonly isPaired: boolean;
  /** Says how the versions are measured; absent if the first pair has ended the gate. */
  readonly method?: string;
}

/** The runs of head in each round on which its limits are checked. An open limit gets more. */
const UNINTERRUPTED_RUNS = 3;

export async function planMeasuring(
  given: RunOptions,
  options: PlanOptions,
): Promise<MeasuringPlan> {
  const core = options.together && requireSharedCore();
  const paired: PairedRows = { base: [], head: [] };
  const runPair = createRecordingRunner(paired);
  // Without runs of base, all metrics of head count as new.
  const omitBase = (pair: Pair | undefined) =>
    pair && options.isBaseEmpty
      ? { ...pair, base: { ...pair.head, leftOut: [], metrics: [] } }
      : pair;
  const createMeasurer =
    (sides: RunOptions, run = runPair): MeasurePair =>
    async (order) =>
      omitBase(toPair(await run(sides, order)));
  const results = await runPair(given, ["base", "head"]);
  const first = omitBase(toPair(results));
  const rows = results === undefined ? [] : [...results.base.rows, ...results.head.rows];
  if (first === undefined || rows.some(findWrongWork)) {
    const measure = beginWith(first, createMeasurer(given, runSequentially));
    return { measure, sides: given, isPaired: false };
  }
  const { metrics } = evaluateRunSets(first.base, first.head, options.evaluation);
  const distortion = explainSharingObstacle(rows, metrics, first.head);
  const { args } = given.head;
  if (core !== undefined && distortion === undefined) {
    const seconds = Math.ceil(Math.max(1, ...rows.map(({ elapsedNs }) => elapsedNs / 1e9)));
    const sides = changeArgs(given, (own) => addTimeLimit(own, seconds));
    const measureBoth = createConcurrentMeasurer(sides, core);
    const measure = keepDriverShares(first, async (...step) =>
      omitBase(await measureBoth(...step)),
    );
    return { measure, sides, isPaired: true, method: "both versions run at once on one core" };
  }
  const operations = hasOwnLength(args) ? undefined : scaleOperations(rows);
  const sides = changeArgs(given, (own) =>
    operations ? [...own, "--operations", `${operations}`] : own,
  );
  const measureNext = keepDriverShares(first, createMeasurer(sides));
  const measure = operations ? measureNext : beginWith(first, measureNext);
  const details = [
    operations === undefined ? "" : `, with --operations ${formatCount(operations)}`,
    core === undefined ? "" : `; they do not share a core, because ${distortion}`,
  ].join("");
  const wholeRuns = {
    sides,
    isPaired: false,
    method: `the versions alternate run by run${details}`,
  };
  if (!results!.isInterleaved) return { ...wholeRuns, measure };
  const measurePlainly = keepDriverShares(first, createMeasurer(sides, runSequentially));
  const limited = metrics.filter(needsUninterruptedRuns);
  // Slices only serve to compare the versions.
  if (metrics.every((each) => each.isLimitOnly)) return { ...wholeRuns, measure: measurePlainly };
  return {
    measure: limited.length > 0 ? addUninterruptedRuns(measure, sides.head) : measure,
    sides,
    isPaired: true,
    method: describeSlices(rows, details, limited.length > 0),
    fallback: { rows: paired, measure: measurePlainly },
  };
}

function describeSlices(rows: readonly Row[], details: string, hasLimits: boolean): string {
  return [
    "the versions alternate in slices of milliseconds",
    rows.every(suitsSlices) ? "" : " where they can, and otherwise run by run",
    details,
    hasLimits ? `; limits are checked on uninterrupted runs of head` : "",
  ].join("");
}

function createRecordingRunner(paired: PairedRows): typeof runInterleaved {
  return async (sides, order) => {
    const pair = await runInterleaved(sides, order);
    const run = paired.head.length + 1;
    for (const side of order)
      paired[side].push(...(pair?.[side].rows ?? []).map((row) => ({ ...row, run })));
    return pair;
  };
}

function addUninterruptedRuns(measure: MeasurePair, head: MeasuredRunOptions): MeasurePair {
  return async (order, step) => {
    const pair = await measure(order, step);
    if (pair === undefined || (step.runs > UNINTERRUPTED_RUNS && !step.hasOpenLimit)) return pair;
    const uninterrupted = await measureRun(head);
    return uninterrupted && { ...pair, uninterrupted };
  };
}

function explainSharingObstacle(
  rows: readonly Row[],
  metrics: readonly MetricVerdict[],
  head: RunSet,
): string | undefined {
  if (rows.some(({ nativeClients }) => nativeClients !== undefined)) {
    return "a driver's clients would wait for their generator and for each other";
  }
  return metrics.map((metric) => explainDistortion(metric, head)).find(Boolean);
}

async function runSequentially(
  sides: RunOptions,
  order: readonly [Side, Side],
): Promise<InterleavedPair | undefined> {
  const pair = await measureInTurn(order, (side) => runVersion(sides[side]));
  return pair && { ...pair, isInterleaved: false };
}

function toPair(results: InterleavedPair | undefined): Pair | undefined {
  if (results === undefined) return undefined;
  // The gate slices both versions alike, although a run that is too short does not record it.
  const omitSlices = (row: Row) => (suitsSlices(row) ? { ...row, slices: undefined } : row);
  const read = (result: Result) =>
    toRunSet(results.isInterleaved ? { ...result, rows: result.rows.map(omitSlices) } : result);
  return { base: read(results.base), head: read(results.head) };
}

function beginWith(first: Pair | undefined, measure: MeasurePair): MeasurePair {
  const waiting = [first];
  return async (...step) => (waiting.length > 0 ? waiting.pop() : measure(...step));
}

/** Later runs do not measure the overhead of a driver, or share a core, which halves its share. */
function keepDriverShares(first: Pair, measure: MeasurePair): MeasurePair {
  const copyShares = (from: RunSet, to: RunSet): RunSet => {
    const shares = new Map(from.metrics.map(({ name, driverShare }) => [name, driverShare]));
    const metrics = to.metrics.map((runs) => ({ ...runs, driverShare: shares.get(runs.name) }));
    return { ...to, metrics };
  };
  return async (...step) => {
    const pair = await measure(...step);
    return (
      pair && { base: copyShares(first.base, pair.base), head: copyShares(first.head, pair.head) }
    );
  };
}

function changeArgs(
  sides: RunOptions,
  change: (args: readonly string[]) => readonly string[],
): RunOptions {
  const apply = (side: Side) => ({
    ...sides[side],
    args: change(sides[side].args),
    isChecked: true,
  });
  return { base: apply("base"), head: apply("head") };
}
