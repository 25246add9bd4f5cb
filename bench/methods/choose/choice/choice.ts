// Builds the `Choice` that `ringbench choose` outputs: a row per engine, their ranking, and the
// answer. Some fields have historical names: `starts` are the trials (engine processes), `wishes`
// the user's evaluated requirements, and `misses` the requirements that an engine fails.

import { sum } from "../../../../engines/sum.ts";
import { sortChoiceRows, summarizeRuns } from "../../../../reports/analysis/choice/metrics.ts";
import { orderEngines } from "../../../../reports/analysis/choice/ordering.ts";
import { isContender, isRanked, isRuledOut } from "../../../../reports/analysis/choice/rivals.ts";
import { computeSpread } from "../../../../reports/analysis/groups.ts";
import type { Metric } from "../../../../reports/analysis/metrics/metric.ts";
import {
  CHOICE_OPS_PER_SEC,
  P99,
  PEAK_MEMORY,
  readMedian,
  readSamples,
} from "../../../../reports/analysis/metrics/metrics.ts";
import type { Samples } from "../../../../reports/analysis/statistics/noise.ts";
import { STORE_DEVIATION } from "../../../../reports/analysis/statistics/noise.ts";
import {
  evaluateRace,
  type Look,
  type Race,
} from "../../../../reports/analysis/statistics/race.ts";
import { findUnreclaimed, hidesDebt } from "../../../../reports/analysis/unreclaimed.ts";
import { findProblem } from "../../../../reports/analysis/validity.ts";
import {
  CHOICE_ERROR_RATE,
  type Choice,
  type ChoiceRow,
  type CurvePoint,
  type InconclusivePair,
  type SustainedRun,
} from "../../../../reports/model/choice.ts";
import type { Row } from "../../../../reports/model/result.ts";
import { redactPasswords } from "../../../../reports/redaction/commands.ts";
import { buildAnswer } from "../../../../reports/text/choice/answer.ts";
import { labelProblems } from "../../../../reports/text/wrong-work.ts";
import { mergeCosts } from "../../../measure/costs/costs.ts";
import type { EngineRecord, TrialSample } from "../engine-record.ts";
import type { Requirement } from "./requirements.ts";
import { isScratchOnly, markScratchOnly, type ScratchRisk } from "./scratch.ts";
import { findShortfall } from "./shortfall.ts";
import { checkTrialSteadiness } from "./steady.ts";
import { evaluateSustainedRuns, LEADERS_MAX, MAX_LATENCY } from "./sustained-run.ts";

export interface ChoiceOptions {
  /** The workload that the choice is for. */
  readonly workload: string;
  /** The fixed rate of the trials, at which engines are ranked by p99. Default: a closed loop. */
  readonly ratePerSec?: number | undefined;
  readonly requirements?: readonly Requirement[];
  /** The trials of the no-op engine, which measure the overhead of the harness. */
  readonly harness?: EngineRecord | undefined;
  /** The looks of a race. Default: one look at all trials, without an allowance for the stores. */
  readonly looks?: readonly Look[];
  /** Without `looks`: the fraction of the allowed error rate that the one look spends. */
  readonly errorFraction?: number;
  /** The fraction of their error rate that the checks of the requirements spend. */
  readonly limitErrorFraction?: number;
  /** How much of `--seconds` one more round of these engines takes, if known. */
  readonly estimateRoundSeconds?: (engines: number) => number;
  /** See `Choice`. */
  readonly leftOutShare?: number | undefined;
  /** Whether the leaders get sustained runs, which the records have once they are done. */
  readonly hasSustainedRuns?: boolean;
  /** Default: scratch-only engines are ranked like any other, and are not marked. */
  readonly scratchRisk?: ScratchRisk | undefined;
}

/**
 * Ranks the engines and checks their requirements. A non-persistent engine is never recommended; it
 * only serves as a measure of the harness overhead.
 *
 * @param all the engine records, with at least two trials for each engine that has not failed
 */
export function buildChoice(all: readonly EngineRecord[], options: ChoiceOptions): Choice {
  const { workload, ratePerSec, requirements = [], limitErrorFraction } = options;
  const records = all.filter(isPersistent);
  const harness = options.harness ?? all.find((record) => !isPersistent(record));
  const { leftOutShare, hasSustainedRuns, scratchRisk } = options;
  const scratchOnly = records
    .filter((each) => scratchRisk && isScratchOnly(each, getWorkloadRows(each.starts, workload)))
    .map(({ engine }) => engine.name);
  const sustainedRuns = evaluateLeaders(records, scratchOnly, options);
  const rows = records.map((record) => {
    const sustained = sustainedRuns.get(record.engine.name);
    const row = { ...buildChoiceRow(record, workload), ...(sustained && { sustained }) };
    if (!isRanked(row) || requirements.length === 0) return row;
    const trialRows = getWorkloadRows(record.starts, workload);
    const run = { row: getSustainedRow(record, workload), isCut: record.sustained?.isCut };
    const roundSeconds = options.estimateRoundSeconds?.(records.length);
    const evaluated = requirements.map(({ evaluate }) => {
      return evaluate(
        trialRows,
        roundSeconds,
        hasSustainedRuns ? run : undefined,
        limitErrorFraction,
      );
    });
    const misses = evaluated
      .filter(({ verdict }) => verdict === "broken")
      .map(({ wish: requirement }) => requirement);
    return { ...row, wishes: evaluated, ...(misses.length > 0 && { misses }) };
  });
  const marked = markScratchOnly(rows, scratchOnly, scratchRisk);
  const { rows: sorted, ...ordering } = orderRows(records, sortChoiceRows(marked), options);
  const leaders = records.flatMap(({ engine, sustained }) => (sustained ? engine.name : []));
  const confirmed = (hasSustainedRuns === false || leaders.length > 0) && { leaders };
  const ranked = { rows: sorted, ratePerSec, leftOutShare, ...confirmed, ...ordering };
  return {
    answer: buildAnswer(ranked),
    ...(leftOutShare !== undefined && { leftOutShare }),
    ...(ratePerSec !== undefined && { ratePerSec }),
    rows: sorted,
    ...confirmed,
    ...ordering,
    aggregation: "median",
    ...(harness === undefined ? {} : { harness: buildChoiceRow(harness, workload) }),
    starts: Math.max(0, ...records.map(({ starts }) => getWorkloadRows(starts, workload).length)),
  };
}

/** Evaluates the race, and adds each engine's part in it to its row. */
function orderRows(records: readonly EngineRecord[], rows: ChoiceRow[], options: ChoiceOptions) {
  const { workload, ratePerSec, errorFraction = 1 } = options;
  const rates = collectRateSamples(records, workload);
  const lastRound = Math.max(0, ...[...rates.values()].flatMap((samples) => [...samples.keys()]));
  const { looks = [{ round: lastRound, errorRate: CHOICE_ERROR_RATE * errorFraction }] } = options;
  const allowance = options.looks && { storeDeviation: STORE_DEVIATION };
  const counted = rows.map((row) => {
    if (row.failure !== undefined) return row;
    const { starts, loadRounds } = records.find(({ engine }) => engine.name === row.engine)!;
    const loads = allowance && { loadRounds: loadRounds ?? [1] };
    return { ...row, trials: getWorkloadRows(starts, workload).length, ...loads };
  });
  const race = evaluateChoiceRace(rates, {
    rows: counted,
    looks: [...looks],
    ratePerSec,
    ...allowance,
  });
  const roundSeconds = options.estimateRoundSeconds?.(race.candidates.length);
  return {
    rows: counted.map((row) => {
      const beaten = race.defeats.get(row.engine);
      return beaten === undefined ? row : { ...row, beaten };
    }),
    candidates: [...race.candidates],
    looks: [...looks],
    ...allowance,
    ...orderEngines(rates, race, ratePerSec === undefined ? "higher" : "lower", roundSeconds),
  };
}

/** Evaluates the race that a choice records, on the samples of its ranked engines. */
export function evaluateChoiceRace(
  rates: ReadonlyMap<string, Samples>,
  choice: Pick<Choice, "rows" | "looks" | "ratePerSec" | "storeDeviation" | "method">,
): Race {
  const { rows, looks, ratePerSec, storeDeviation: deviation } = choice;
  const entries = [...rates].map(([name, samples]) => {
    const repeats = rows.find(({ engine }) => engine === name)?.loadRounds ?? [];
    const loads = deviation !== undefined && { loads: { repeats, deviation } };
    return [name, Object.assign(new Map(samples), { ...samples }, loads)] as const;
  });
  const isOutrun = ({ sustained }: ChoiceRow) => {
    return rows.some((other) => other.engine === sustained?.outrunBy && !isRuledOut(other));
  };
  // An engine whose limits are still open may yet displace a fallback, however slow it is.
  const hasFallback = rows.some(({ scratchOnly }) => scratchOnly === "fallback");
  return evaluateRace(new Map(entries), {
    looks: looks!,
    method: choice.method,
    better: ratePerSec === undefined ? "higher" : "lower",
    entrants: rows.flatMap((row) => (isRanked(row) && !isRuledOut(row) ? row.engine : [])),
    contenders: rows.flatMap((row) => (isContender(row) && !isOutrun(row) ? row.engine : [])),
    unbeatable: rows.flatMap((row) => (hasFallback && !row.scratchOnly ? row.engine : [])),
  });
}

/** Returns the engines whose sustained runs can confirm the answer of the trials. */
export function selectLeaders(
  records: readonly EngineRecord[],
  { rows, pairs, leftOutShare, candidates = [] }: Choice,
): EngineRecord[] {
  if (leftOutShare !== undefined) return [];
  const names = rows.filter(isContender).map(({ engine }) => engine);
  const countDefeats = (name: string) => {
    if (candidates.includes(name)) return -1;
    return pairs.filter(({ faster, slower }) => slower === name && names.includes(faster)).length;
  };
  return names
    .toSorted((a, b) => countDefeats(a) - countDefeats(b))
    .slice(0, LEADERS_MAX)
    .map((name) => records.find(({ engine }) => engine.name === name)!);
}

function evaluateLeaders(
  records: readonly EngineRecord[],
  scratchOnly: readonly string[],
  { workload, requirements = [], scratchRisk }: ChoiceOptions,
): ReadonlyMap<string, SustainedRun> {
  const ranked = records.filter((record) => isRanked(checkRecord(record, workload)));
  const hasStallLimit = requirements.some(({ metric }) => metric.name === MAX_LATENCY.name);
  const allTrials = ranked.map(({ starts }) => getWorkloadRows(starts, workload));
  const leaders = ranked.flatMap((record, i) => {
    const run = getSustainedRow(record, workload);
    const { name } = record.engine;
    const isLastResort = scratchRisk === "declined" && scratchOnly.includes(name);
    const shared = { name, trials: allTrials[i]!, hasStallLimit, isLastResort };
    return run === undefined ? [] : [{ ...shared, run, trace: record.sustained!.sample!.trace }];
  });
  return evaluateSustainedRuns(leaders, allTrials);
}

function getSustainedRow({ sustained }: EngineRecord, workload: string): Row | undefined {
  return sustained?.sample?.rows.get(workload);
}

/** Whether measuring the candidates for longer would change nothing. */
export function isConclusive({ candidates = [], inconclusive = [], rows }: Choice): boolean {
  const isFinal = ({ engine, wishes = [] }: ChoiceRow) =>
    !candidates.includes(engine) ||
    wishes.every(({ verdict, interval }) => verdict !== "undecided" || !interval);
  const isOpen = ({ ahead, behind, isWithinOverhead, isHeldUp }: InconclusivePair) =>
    !isWithinOverhead && !isHeldUp && candidates.includes(ahead) && candidates.includes(behind);
  return !inconclusive.some(isOpen) && rows.every(isFinal);
}

function isPersistent({ supports }: EngineRecord): boolean {
  return supports?.persistent !== false;
}

/** Returns the metric that ranks an engine with these trials. */
export function getTrialMetric(trials: readonly Row[]): Metric {
  return trials[0]?.loop.kind === "open" ? P99 : CHOICE_OPS_PER_SEC;
}

/** Returns the throughput or p99 of each trial, by engine name, for the engines that are ranked. */
export function collectRateSamples(
  records: readonly EngineRecord[],
  workload: string,
): ReadonlyMap<string, Samples> {
  const samples = records.flatMap((record) => {
    if (!isRanked(checkRecord(record, workload))) return [];
    const rows = getWorkloadRows(record.starts, workload);
    return [[record.engine.name, readSamples(rows, getTrialMetric(rows))] as const];
  });
  return new Map(samples);
}

function getWorkloadRows(trials: readonly TrialSample[], workload: string): Row[] {
  return trials.flatMap(({ rows }) => rows.get(workload) ?? []);
}

/** Returns the reason why an engine is not ranked for a workload, or an empty object. */
function checkRecord(
  record: EngineRecord,
  workload: string,
): Pick<ChoiceRow, "failure" | "notMeasured" | "shortfall"> {
  const { starts, failure, notMeasured } = record;
  if (failure !== undefined) return { failure, ...(notMeasured && { notMeasured }) };
  const rows = getWorkloadRows(starts, workload);
  const lacksScans = starts.length > 0 && record.supports?.scan !== true;
  if (rows.length === 0)
    return { failure: lacksScans ? "the engine does not support scans" : "no trial was run" };
  const metric = getTrialMetric(rows);
  // A late load generator invalidates speeds but not costs, and is not the engine's fault.
  const all = [rows, getSustainedRow(record, workload) ?? []].flat();
  const problem = findProblem(all, metric === P99 ? PEAK_MEMORY : metric);
  if (problem !== undefined) {
    const [sample] = problem.kind === "errors" ? all.flatMap((row) => row.errorSamples ?? []) : [];
    return { failure: sample ? `${problem.reason}: ${sample}` : labelProblems([problem]) };
  }
  // A rate of zero cannot be compared as a ratio.
  if (!all.every((row) => metric.read(row))) return { failure: "a trial completed no operations" };
  const shortfall = findShortfall(rows);
  if (shortfall !== undefined) return { shortfall };
  const invalid = findProblem(rows, metric);
  if (invalid === undefined) return {};
  return {
    failure: `${invalid.reason}; use a quieter machine or a lower --rate`,
    notMeasured: true,
  };
}

export function buildChoiceRow(record: EngineRecord, workload: string): ChoiceRow {
  const { engine, starts } = record;
  const { address } = engine.server?.store ?? {};
  const name = { engine: engine.name, ...(engine.store && { store: engine.store }) };
  const exclusion = checkRecord(record, workload);
  if (exclusion.failure !== undefined) return { ...name, ...exclusion };
  const rows = getWorkloadRows(starts, workload);
  const { deviceBytesRead, deviceBytesWritten } = mergeCosts(
    rows.flatMap((row) => row.costs ?? []),
  );
  const medians = summarizeRuns(rows);
  const { changing, hasEnoughData } = checkTrialSteadiness(starts, workload, record.loadRounds);
  return omitUndefined({
    ...name,
    address: address === undefined ? undefined : redactPasswords(address),
    binding: rows[0]!.binding,
    operations: sum(rows.map((row) => row.operations)),
    ...medians,
    ...exclusion,
    // The load generator spins while it waits, so the processor time is not that of the engine.
    ...(getTrialMetric(rows) === P99 && {
      opsPerSec: medians.opsPerSecBusy,
      p99Ns: readMedian(rows, P99),
      cpuNsPerOperation: undefined,
    }),
    deviceBytesRead,
    deviceBytesWritten,
    driverOverheadNs: readMedian(rows, { read: (row) => row.driverOverhead?.operationNs }),
    traceShare: computeSpread(starts.map(({ trace }) => trace?.share))?.median,
    durability: rows.at(-1)!.stats.durability as string | undefined,
    durabilityNote: rows.at(-1)!.durabilityNote,
    compactionLeftBytes: Math.max(...rows.map((row) => row.compactionLeftBytes ?? 0)) || undefined,
    unreclaimed: findUnreclaimed(rows),
    hidesDebt: hidesDebt(rows) || undefined,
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
  const { driverShare } = row;
  const point = { engine, memoryBytes, dataPerMemory: dataBytes / memoryBytes };
  const speed =
    row.p99Ns === undefined
      ? { settledOpsPerSec: opsPerSec }
      : isRanked(row) && { p99Ns: row.p99Ns };
  return [
    {
      ...point,
      opsPerSec: opsPerSecBusy,
      ...speed,
      deviceBytesRead,
      ...(driverShare && { driverShare }),
    },
  ];
}

function omitUndefined(row: { [Key in keyof ChoiceRow]: ChoiceRow[Key] | undefined }): ChoiceRow {
  return Object.fromEntries(
    Object.entries(row).filter(([, value]) => value !== undefined),
  ) as unknown as ChoiceRow;
}
