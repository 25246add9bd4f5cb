// Builds the `Choice` that `ringbench choose` outputs: a row per engine, their ranking, and the
// answer. Some fields have historical names: `starts` are the trials (engine processes), `wishes`
// the user's evaluated requirements, and `misses` the requirements that an engine fails.

import { summarizeRuns } from "../../../reports/analysis/choice-metrics.ts";
import { CHOICE_OPS_PER_SEC, readSamples } from "../../../reports/analysis/metrics.ts";
import type { Samples } from "../../../reports/analysis/noise.ts";
import { findProblem } from "../../../reports/analysis/validity.ts";
import {
  CHOICE_ERROR_RATE,
  type Choice,
  type ChoiceRow,
  type CurvePoint,
} from "../../../reports/model/choice.ts";
import type { Row } from "../../../reports/model/result.ts";
import { sum } from "../../agents/merge-generators.ts";
import { mergeCosts } from "../../measure/costs.ts";
import { redactPasswords } from "../../system/without-passwords.ts";
import { buildAnswer } from "./answer.ts";
import { orderEngines } from "./ordering.ts";
import type { Requirement } from "./requirements.ts";
import { checkTrialSteadiness } from "./steady.ts";
import type { EngineRecord, TrialSample } from "./trials.ts";

interface ChoiceOptions {
  /** The workload that the choice is for. */
  readonly workload: string;
  readonly requirements?: readonly Requirement[];
  /** The trials of the no-op engine, which measure the overhead of the harness. */
  readonly harness?: EngineRecord | undefined;
  /** The fraction of the allowed error rate that this analysis may spend. */
  readonly errorFraction?: number;
  /** How much of `--seconds` one more round (a trial of every engine) takes, if known. */
  readonly roundSeconds?: number;
}

/**
 * Ranks the engines and checks their requirements. A non-persistent engine is never recommended; it
 * only serves as a measure of the harness overhead.
 *
 * @param all the engine records, with at least two trials for each engine that has not failed
 */
export function buildChoice(all: readonly EngineRecord[], options: ChoiceOptions): Choice {
  const { workload, requirements = [], errorFraction = 1, roundSeconds } = options;
  const records = all.filter(isPersistent);
  const harness = options.harness ?? all.find((record) => !isPersistent(record));
  const rows = records.map((record) => {
    const row = buildChoiceRow(record, workload);
    if (row.failure !== undefined || requirements.length === 0) return row;
    const trialRows = getWorkloadRows(record.starts, workload);
    const evaluated = requirements.map((requirement) =>
      requirement.evaluate(trialRows, roundSeconds),
    );
    const misses = evaluated
      .filter(({ verdict }) => verdict === "broken")
      .map(({ wish: requirement }) => requirement);
    return { ...row, wishes: evaluated, ...(misses.length > 0 && { misses }) };
  });
  const ordering = orderEngines(
    collectRateSamples(records, workload),
    CHOICE_ERROR_RATE * errorFraction,
    roundSeconds,
  );
  const sorted = rows.toSorted((a, b) => (b.opsPerSec ?? 0) - (a.opsPerSec ?? 0));
  return {
    answer: buildAnswer(sorted, ordering, requirements),
    rows: sorted,
    ...ordering,
    aggregation: "median",
    ...(harness === undefined ? {} : { harness: buildChoiceRow(harness, workload) }),
    starts: Math.max(0, ...records.map(({ starts: trialRows }) => trialRows.length)),
  };
}

/** Whether measuring longer would change nothing: all verdicts are decided and metrics steady. */
export function isConclusive({ undecided, rows }: Choice): boolean {
  const isFinal = ({ steady, wishes = [] }: ChoiceRow) =>
    steady !== false &&
    wishes.every(({ verdict, interval }) => verdict !== "undecided" || !interval);
  return undecided.length === 0 && rows.every(isFinal);
}

function isPersistent({ supports }: EngineRecord): boolean {
  return supports?.persistent !== false;
}

/** Returns the throughput of each trial, by engine name, for the engines with usable results. */
export function collectRateSamples(
  records: readonly EngineRecord[],
  workload: string,
): ReadonlyMap<string, Samples> {
  const usable = records.filter((record) => findExclusionReason(record, workload) === undefined);
  const samples = usable.map(({ engine, starts }) => {
    return [
      engine.name,
      readSamples(getWorkloadRows(starts, workload), CHOICE_OPS_PER_SEC),
    ] as const;
  });
  return new Map(samples);
}

function getWorkloadRows(trials: readonly TrialSample[], workload: string): Row[] {
  return trials.map(({ rows }) => rows.get(workload)!);
}

/** Returns the reason why an engine has no usable results for a workload, or undefined. */
function findExclusionReason(
  { starts, failure }: EngineRecord,
  workload: string,
): string | undefined {
  if (failure !== undefined) return failure;
  if (starts.length === 0) return "no trial was run";
  if (!starts[0]!.rows.has(workload)) return "the engine does not support scans";
  const rows = getWorkloadRows(starts, workload);
  const problem = findProblem(rows, CHOICE_OPS_PER_SEC);
  if (problem === undefined) {
    // A rate of zero cannot be compared as a ratio.
    return rows.every((row) => (CHOICE_OPS_PER_SEC.read(row) ?? 0) > 0)
      ? undefined
      : "a trial completed no operations";
  }
  const [sample] = rows.flatMap(({ errorSamples = [] }) => errorSamples);
  return problem.kind === "errors" && sample ? `${problem.reason}: ${sample}` : problem.reason;
}

export function buildChoiceRow(record: EngineRecord, workload: string): ChoiceRow {
  const { engine, starts } = record;
  const { address } = engine.server?.store ?? {};
  const name = { engine: engine.name };
  const failure = findExclusionReason(record, workload);
  if (failure !== undefined) {
    return { ...name, failure, ...(record.notMeasured && { notMeasured: true }) };
  }
  const rows = getWorkloadRows(starts, workload);
  const { deviceBytesRead, deviceBytesWritten } = mergeCosts(
    rows.flatMap((row) => row.costs ?? []),
  );
  const { changing, hasEnoughData } = checkTrialSteadiness(starts, workload);
  return omitUndefined({
    ...name,
    address: address === undefined ? undefined : redactPasswords(address),
    operations: sum(rows.map((row) => row.operations)),
    ...summarizeRuns(rows),
    deviceBytesRead,
    deviceBytesWritten,
    durability: rows.at(-1)!.stats.durability as string | undefined,
    compactionLeftBytes: Math.max(...rows.map((row) => row.compactionLeftBytes ?? 0)) || undefined,
    steady: hasEnoughData ? changing.length === 0 : undefined,
    unsteady: changing.length === 0 ? undefined : [...changing],
  });
}

/** Returns the point of the memory curve for an engine's row; none if it has no values. */
export function toCurvePoints(
  row: ChoiceRow,
  dataBytes: number,
  memoryBytes: number,
): CurvePoint[] {
  const { engine, opsPerSec, opsPerSecBusy, deviceBytesReadPerOperation: deviceBytesRead } = row;
  if (opsPerSecBusy === undefined) return [];
  const point = { engine, memoryBytes, dataPerMemory: dataBytes / memoryBytes };
  return [{ ...point, opsPerSec: opsPerSecBusy, settledOpsPerSec: opsPerSec, deviceBytesRead }];
}

function omitUndefined(row: { [Key in keyof ChoiceRow]: ChoiceRow[Key] | undefined }): ChoiceRow {
  return Object.fromEntries(
    Object.entries(row).filter(([, value]) => value !== undefined),
  ) as unknown as ChoiceRow;
}
