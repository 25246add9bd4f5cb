// Finds the best settings for an engine by screening a few curated profiles and then confirming the
// winner. The confirmation stage is called the "proof" in the code and in the JSON output.
//
//  1. The defaults and each profile of the engine are measured side by side, like separate engines.
//  2. The winning profiles are combined; if two change the same option, the faster one is kept. If
//     none won, the fastest still advances, since so few trials can miss a real gain.
//  3. The best of several candidates looks better than it is (selection bias). The combination and
//     the defaults are therefore loaded afresh, and only their new trials decide. The number of
//     these trials is fixed in advance from the noise seen in step 1 (Stein, "A two-sample test for
//     a linear hypothesis whose power is independent of the variance", 1945).
//  4. Sustained runs confirm a gain, and decide limits on the tail of the latencies.
//
// Rates include the compactions that writes have left pending (trials.ts).

import { isDeepStrictEqual } from "node:util";
import type { EngineOptions, EngineProfile } from "../../../../engines/engine.ts";
import { formatEngineSetting } from "../../../../engines/quantity.ts";
import { type Lead, toLead, toTrialsNeeded } from "../../../../reports/analysis/choice/ordering.ts";
import { DISK_BYTES } from "../../../../reports/analysis/metrics/metrics.ts";
import {
  compare,
  countRunsNeeded,
  DEFAULT_MARGIN,
  type Verdict,
} from "../../../../reports/analysis/statistics/compare.ts";
import {
  type Noise as PooledNoise,
  poolNoise,
} from "../../../../reports/analysis/statistics/noise.ts";
import { describePendingCompaction, formatBytes } from "../../../../reports/format.ts";
import type { Choice, ChoiceRow, TrialsNeeded } from "../../../../reports/model/choice.ts";
import { describeUnreclaimed } from "../../../../reports/text/unreclaimed-text.ts";
import { buildChoice, collectRateSamples } from "../choice/choice.ts";
import { isTailMetric, type Requirement } from "../choice/requirements.ts";
import type { EngineRecord } from "../engine-record.ts";
import type { ComparedEngine } from "../questions/experiment.ts";
import { type MeasureOptions, measureRounds, type Rounds } from "../race/measure.ts";
import { ROUNDS_MIN } from "../race/rounds.ts";
import { FIRST_LOOK, spendHalfway } from "../race/spending.ts";

type Settings = EngineOptions["settings"];

/** Half the error rate of `choose`, since more trials cannot average out load-to-load variation. */
const TUNING_ERROR_RATE = 0.005;
/** The proof runs enough trials to detect a speed-up of this factor, up to PROOF_ROUNDS_MAX. */
export const DETECTABLE_GAIN = 1.15;
export const PROOF_ROUNDS_MAX = 24;
/**
 * Fewer trials cannot estimate the noise of two stores. The proof may still end halfway, if one
 * store is clearly faster.
 */
export const PROOF_ROUNDS_MIN = 8;
/** Statistical power: the probability that a proof detects a true gain of `DETECTABLE_GAIN`. */
const PROOF_POWER = 0.95;
/** The fraction of the time spent on screening the profiles; the rest is for the proof. */
export const SCREENING_TIME_FRACTION = 2 / 3;

export type Stage = "profiles" | "proof";

export interface TuningTask extends Pick<MeasureOptions, "seconds"> {
  readonly signal: AbortSignal;
  /** The time for sustained runs, and how much of a deadline they need. Default: no such runs. */
  readonly sustained?: { readonly seconds: number; readonly reservedMs: number } | undefined;
  /** The baseline: the engine with its defaults and any settings that the user specified. */
  readonly base: ComparedEngine;
  readonly profiles: readonly EngineProfile[];
  /** Applies the settings of a profile. Default: each replaces the earlier value. */
  readonly merge?: (base: Settings, changes: Settings) => Settings;
  readonly workload: string;
  readonly requirements: readonly Requirement[];
  /** Calls `use` with stores for these engines, then removes them. A proof gets fresh stores. */
  withStores<T>(
    stage: Stage,
    engines: readonly ComparedEngine[],
    use: (run: Rounds) => Promise<T>,
  ): Promise<T>;
}

/** The rate of a candidate divided by that of the defaults. */
export interface Gain extends Lead, TrialsNeeded {
  readonly verdict: Verdict;
}

/** A set of settings that was measured side by side with the defaults. */
export interface Candidate extends ChoiceRow {
  /** The profiles that the candidate combines; empty for the defaults. */
  readonly profiles: readonly string[];
  /** All settings that differ from the engine's defaults. */
  readonly settings: Settings;
  /** The rationale for these settings, as shown to the user. */
  readonly why: string;
  readonly gain?: Gain;
}

/** The trials and results of one stage. */
export interface StageResult {
  readonly records: readonly EngineRecord[];
  /** The ranking of the candidates, as `choose` reports it. */
  readonly choice: Choice;
  /** The candidates, with the defaults first. */
  readonly candidates: readonly Candidate[];
  /** Absent if fewer than two stores have results. */
  readonly noise?: Noise;
  /** Whether a deadline ended the stage before its planned number of trials. */
  readonly isShortened?: boolean;
}

export interface Noise {
  /** The standard deviation of the logarithm of a rate, without drift; 0.05 is about 5 %. */
  readonly deviation: number;
  /** The time budget needed to detect a gain of `DETECTABLE_GAIN` at this noise level. */
  readonly secondsNeeded: number;
}

export interface Tuning {
  /**
   * - `better`: the challenger is recommended.
   * - `as-good`: the defaults are kept; `findOutcome` gives the reason.
   * - `not-proved`: an interrupt or the deadline came before the end of the proof.
   * - `failed`: the defaults could not be measured.
   * - `not-compared`: no profile could be measured, or too much of a trace is left out.
   */
  readonly verdict: "better" | "as-good" | "not-proved" | "failed" | "not-compared";
  /** The screening stage: the defaults and every profile. */
  readonly tried: StageResult;
  /** The defaults and one challenger; absent if no profile advanced, or after an interrupt. */
  readonly proof?: StageResult;
  /** Whether the deadline, rather than an interrupt, is the reason for `not-proved`. */
  readonly isProofCut?: true;
  /** See `Choice`. */
  readonly leftOutShare?: number;
}

export type Entry = Pick<Candidate, "profiles" | "settings" | "why">;

/**
 * Resolves to undefined if an interrupt or the deadline came before every store had completed two
 * trials. (An engine's record lists its trials in `starts`.)
 */
export async function tune(task: TuningTask): Promise<Tuning | undefined> {
  const { seconds, signal } = task;
  const tried = await screenProfiles(task);
  if (tried === undefined) return undefined;
  if (signal.aborted) return { verdict: "not-proved", tried };
  if (tried.candidates[0]!.failure !== undefined) return { verdict: "failed", tried };
  if (task.profiles.length === 0) return { verdict: "as-good", tried };
  if (tried.noise === undefined) return { verdict: "not-compared", tried };
  const winners = selectWinners(task, tried.candidates);
  if (winners.length === 0) return { verdict: "as-good", tried };
  const roundsMin = countProofTrials(tried.noise.deviation, PROOF_ROUNDS_MIN, PROOF_ROUNDS_MAX);
  const proofPlan = { seconds: (1 - SCREENING_TIME_FRACTION) * seconds, roundsMin };
  const prove = (chosen: readonly Candidate[]) => {
    return measureStage(task, "proof", [combine(task, []), combine(task, chosen)], proofPlan);
  };
  let proof = await prove(winners);
  // Settings that work on their own may conflict when combined.
  if (winners.length > 1 && proof !== undefined && !isUsable(proof.candidates[1]!)) {
    proof = await prove(winners.slice(0, 1));
  }
  if (signal.aborted) return { verdict: "not-proved", tried };
  if (proof === undefined || lacksSustainedRun(proof))
    return { verdict: "not-proved", tried, isProofCut: true };
  return { verdict: decideVerdict(proof), tried, proof };
}

/**
 * Measures the defaults and each profile (step 1). Resolves to undefined like `tune`.
 *
 * @param finalistsMax with it, only so many of the fastest profiles in the first rounds
 *   get the remaining ones. That saves time, but can no longer show that none is faster.
 */
export function screenProfiles(task: TuningTask, finalistsMax?: number) {
  const entries = task.profiles.map(({ name }) => combine(task, [{ profiles: [name] }]));
  const plan = { seconds: SCREENING_TIME_FRACTION * task.seconds, roundsMin: ROUNDS_MIN };
  return measureStage(task, "profiles", [combine(task, []), ...entries], plan, finalistsMax);
}

function countProofTrials(deviation: number, runsMin: number, runsMax: number): number {
  const planned = {
    ratio: DETECTABLE_GAIN,
    deviation,
    errorRate: TUNING_ERROR_RATE,
    power: PROOF_POWER,
  };
  return countRunsNeeded({ ...planned, runsMin, runsMax });
}

/**
 * The verdict, with `as-good` split into three cases. `no-gain`: the intervals show that no profile
 * is faster by the margin. `inconclusive`: a profile may be. `no-candidate`: every profile was
 * ruled out.
 */
type Outcome = Exclude<Tuning["verdict"], "as-good"> | "no-gain" | "inconclusive" | "no-candidate";

export function findOutcome(tuning: Tuning): Outcome {
  if (tuning.verdict !== "as-good") return tuning.verdict;
  const gains = listLatestGains(tuning);
  if (listNotMeasuredProfiles(tuning).length > 0) return "inconclusive";
  if (gains.length === 0) return "no-candidate";
  return gains.some(mayExceedMargin) ? "inconclusive" : "no-gain";
}

/** Returns the profiles whose load the deadline stopped. Any of them may be the best. */
export function listNotMeasuredProfiles({ tried }: Tuning): string[] {
  return tried.candidates.flatMap(({ notMeasured, profiles }) => (notMeasured ? profiles : []));
}

/**
 * Returns the gains of the candidates that were not ruled out. A proof replaces the first
 * measurement of a single profile, but the proof of a combination says nothing about its parts.
 */
export function listLatestGains({ tried, proof }: Tuning): Gain[] {
  const proved = proof?.candidates.slice(1) ?? [];
  const others = tried.candidates.filter(({ engine }) => engine !== proved[0]?.engine);
  return [...proved, ...others].filter(isUsable).flatMap(({ gain }) => gain ?? []);
}

/** Whether the interval includes a gain beyond the margin. */
export function mayExceedMargin({ ciPercent }: Lead): boolean {
  return ciPercent[1] > 100 * DEFAULT_MARGIN;
}

function decideVerdict({ candidates: [defaults, challenger] }: StageResult): Tuning["verdict"] {
  if (defaults!.failure !== undefined) return "failed";
  const isBetter = isUsable(challenger!) && (hasWon(challenger!) || !isUsable(defaults!));
  return isBetter ? "better" : "as-good";
}

/** Whether the candidate has results and is not known to violate the user's limits. */
export function isUsable({ failure, misses }: ChoiceRow): boolean {
  return failure === undefined && misses === undefined;
}

/** Whether the candidate is significantly faster than the defaults, by at least the margin. */
export function hasWon({ gain }: Candidate): boolean {
  return gain?.verdict === "better";
}

/** Selects the profiles that advance to the proof, fastest first (step 2). */
export function selectWinners(task: TuningTask, candidates: readonly Candidate[]): Candidate[] {
  const [defaults] = candidates;
  const [fastest, ...rest] = sortByGain(candidates);
  if (fastest === undefined) return [];
  const mayWin = fastest.gain!.ratio > 1 && mayExceedMargin(fastest.gain!);
  if (!mayWin && isUsable(defaults!)) return [];
  const winners = [fastest];
  for (const each of rest.filter(hasWon)) {
    // If applying the winners again changes nothing, this one has replaced none of their options.
    const [once, again] = [[], winners].map((more) => combine(task, [...winners, each, ...more]));
    if (isDeepStrictEqual(once!.settings, again!.settings)) winners.push(each);
  }
  return winners;
}

/** Returns the usable candidates other than the defaults, fastest first. */
export function sortByGain(candidates: readonly Candidate[]): Candidate[] {
  const compared = candidates.filter((each) => isUsable(each) && each.gain !== undefined);
  return compared.sort((a, b) => b.gain!.ratio - a.gain!.ratio);
}

/** Applies the profiles of these candidates to the baseline, in order. */
export function combine(task: TuningTask, parts: readonly Pick<Entry, "profiles">[]): Entry {
  const { base, merge = (earlier, changes) => ({ ...earlier, ...changes }) } = task;
  const names = parts.flatMap((each) => each.profiles);
  const chosen = names.map((name) => task.profiles.find((profile) => profile.name === name)!);
  return {
    profiles: names,
    settings: chosen.reduce((all, { settings }) => merge(all, settings), base.settings),
    why: chosen.map(({ why }) => why).join("; ") || "the baseline for comparison",
  };
}

/** Formats an engine with its settings as an entry of `--engines`. */
export function formatEngineEntry(engine: string, settings: Settings): string {
  return [engine, ...formatSettingArgs(settings)].join(" ");
}

/** Formats settings as command-line assignments: `blockBytes=16KiB`. */
export function formatSettingArgs(settings: Settings): string[] {
  return Object.entries(settings).map(
    ([name, value]) => `${name}=${formatEngineSetting(name, value)}`,
  );
}

async function measureStage(
  task: TuningTask,
  stage: Stage,
  entries: readonly Entry[],
  plan: Pick<MeasureOptions, "seconds" | "roundsMin">,
  finalistsMax?: number,
): Promise<StageResult | undefined> {
  const { engine } = task.base;
  const engines = entries.map(({ profiles, settings }) => {
    const title = [task.base.store?.label ?? engine, ...profiles].join(" + ");
    return { name: formatEngineEntry(engine, settings), title, engine, settings };
  });
  const measured = await task.withStores(stage, engines, async (run) => {
    await run.load();
    const ended = await measureRounds(run, {
      ...plan,
      spend: spendHalfway,
      ...(stage === "proof" && {
        roundsNeeded: PROOF_ROUNDS_MIN,
        reservedMs: task.sustained?.reservedMs ?? 0,
      }),
      isDecided: (all, errorFraction) =>
        evaluateStage(task, entries, all, errorFraction).candidates.every(isDecided),
      onRound: (rounds) => {
        if (rounds !== FIRST_LOOK || finalistsMax === undefined) return;
        keepFinalists(task, evaluateStage(task, entries, run.records, 1), finalistsMax);
      },
    });
    const rounds = { ...ended, records: run.records };
    if (task.sustained === undefined || run.records.some(lacksTrials)) return rounds;
    const result = evaluateStage(task, entries, run.records, rounds.errorFraction);
    await run.sustain(selectToConfirm(task, stage, result), task.sustained.seconds);
    return rounds;
  });
  const { records, errorFraction, isShortened } = measured;
  const roundSeconds = measured.seconds / Math.max(1, measured.rounds);
  // Nothing can be said without the defaults, and a proof also needs its challenger.
  const required = stage === "proof" ? records : records.slice(0, 1);
  if (required.some(({ notMeasured }) => notMeasured)) return undefined;
  const trialsMin = stage === "proof" && isShortened ? PROOF_ROUNDS_MIN : 2;
  const remaining = records.filter(({ failure }) => failure === undefined);
  if (remaining.some(({ starts }) => starts.length < trialsMin)) return undefined;
  const samples = collectRateSamples(records, task.workload);
  const trialsFraction = task.seconds / (task.seconds + (task.sustained?.seconds ?? 0));
  const stageFraction = stage === "proof" ? 1 - SCREENING_TIME_FRACTION : SCREENING_TIME_FRACTION;
  const timeFraction = trialsFraction * stageFraction;
  const result = {
    ...evaluateStage(task, entries, records, errorFraction, roundSeconds / timeFraction),
    isShortened: isShortened && !task.signal.aborted,
  };
  if (samples.size < 2) return result;
  const deviation = Math.sqrt(poolNoise(samples.values()).pairedDifference.variance / 2);
  const noise = buildNoiseEstimate(deviation, roundSeconds / trialsFraction, samples.size);
  return { ...result, noise };
}

/** Stops the profiles that are unlikely to win, and the defaults too if none is left. */
function keepFinalists(task: TuningTask, { records, candidates }: StageResult, count: number) {
  // If the defaults miss a limit, a slower profile may be the answer.
  if (task.requirements.length > 0) return;
  // Two trials cannot show that files keep growing, so a rule against that excludes nothing yet.
  const open = candidates.filter(({ gain }) => gain !== undefined && mayExceedMargin(gain));
  const finalists = open.sort((a, b) => b.gain!.ratio - a.gain!.ratio).slice(0, count);
  for (const [i, record] of records.entries()) {
    const isKept = i === 0 ? finalists.length > 0 : finalists.includes(candidates[i]!);
    if (!isKept) record.stopped = new Set([task.workload]);
  }
}

/** Whether the deadline has left a challenger that could be recommended without its run. */
export function lacksSustainedRun({ records, candidates }: StageResult): boolean {
  const { sustained } = records[1]!;
  return sustained !== undefined && sustained.sample === undefined && isUsable(candidates[1]!);
}

export function lacksTrials({ failure, starts }: EngineRecord): boolean {
  return failure === undefined && starts.length < 2;
}

/** Returns the stores of a stage whose sustained runs can change the answer (step 4). */
function selectToConfirm(task: TuningTask, stage: Stage, result: StageResult): EngineRecord[] {
  const hasTailLimit = task.requirements.some(({ metric }) => isTailMetric(metric));
  const usable = result.records.filter((_, i) => isUsable(result.candidates[i]!));
  if (stage === "proof") return hasTailLimit || decideVerdict(result) === "better" ? usable : [];
  const isLast = selectWinners(task, result.candidates).length === 0;
  return hasTailLimit && isLast ? usable.filter((record) => record === result.records[0]) : [];
}

/** At this standard error, a profile with a 15 % gain ranks first of eight 19 times out of 20. */
const STANDARD_ERROR_MAX = 0.04;
/** A machine that needs more trials than this is too noisy for tuning. */
const TRIALS_MAX = 1000;

function buildNoiseEstimate(deviation: number, roundSeconds: number, stores: number): Noise {
  const profilesSeconds = Math.ceil((deviation / STANDARD_ERROR_MAX) ** 2) * roundSeconds;
  const proofSeconds =
    (countProofTrials(deviation, ROUNDS_MIN, TRIALS_MAX) * 2 * roundSeconds) / stores;
  const seconds = Math.max(
    profilesSeconds / SCREENING_TIME_FRACTION,
    proofSeconds / (1 - SCREENING_TIME_FRACTION),
  );
  return { deviation, secondsNeeded: 60 * Math.ceil(seconds / 60) };
}

/**
 * Whether more trials would change nothing: the gain is clearly above or below the margin, and each
 * of the user's requirements (`wishes`) has a verdict.
 */
export function isDecided({ gain, wishes = [] }: Candidate): boolean {
  const sides = new Set(gain?.ciPercent.map((percent) => percent > 100 * DEFAULT_MARGIN));
  return sides.size < 2 && wishes.every(({ verdict }) => verdict !== "undecided");
}

/**
 * Compares each candidate of a stage with the defaults.
 *
 * @param errorFraction the fraction of the error rate that this interim evaluation may spend
 * @param roundSeconds how much of `--seconds` one more round of this stage takes
 * @param noise the noise of all stores that ran with these; the default is that of these alone
 */
export function evaluateStage(
  { workload, requirements }: TuningTask,
  entries: readonly Entry[],
  records: readonly EngineRecord[],
  errorFraction: number,
  roundSeconds = 0,
  noise?: PooledNoise,
): StageResult {
  const confirmed = records.some(({ sustained }) => sustained) && { hasSustainedRuns: true };
  const asked = { workload, requirements, errorFraction, estimateRoundSeconds: () => roundSeconds };
  const choice = buildChoice(records, { ...asked, ...confirmed });
  const samples = collectRateSamples(records, workload);
  const rows = records.map(({ engine }) => choice.rows.find((row) => row.engine === engine.name)!);
  const defaults = rows[0]!;
  const errorRate = (TUNING_ERROR_RATE * errorFraction) / (rows.length - 1);
  const options = { errorRate, noise: noise ?? poolNoise(samples.values()) };
  const measureGain = (engine: string): Gain => {
    const comparison = compare(samples.get(engine)!, samples.get(defaults.engine)!, options);
    const { verdict, runsNeeded } = comparison;
    return { ...toLead(comparison), verdict, ...toTrialsNeeded(runsNeeded, roundSeconds) };
  };
  const candidates = rows.map((row, i) => {
    const isCompared = i > 0 && samples.has(row.engine) && samples.has(defaults.engine);
    const failure =
      row.failure ??
      (i > 0 ? findSustainedProblem(row) : undefined) ??
      findUnfairAdvantage(row, defaults) ??
      findUnboundedGrowth(records[i]!, records[0]!);
    return {
      ...entries[i]!,
      ...row,
      ...(isCompared && { gain: measureGain(row.engine) }),
      ...(failure !== undefined && { failure }),
    };
  });
  return { records, choice, candidates };
}

function findSustainedProblem({ sustained }: ChoiceRow): string | undefined {
  return sustained?.problem ?? (sustained?.outrunBy && "it lost its lead in a sustained run");
}

/** Disqualifies a candidate that defers work or runs at a different durability. */
function findUnfairAdvantage(row: ChoiceRow, defaults: ChoiceRow): string | undefined {
  const { compactionLeftBytes = 0, durability } = row;
  if (compactionLeftBytes > (defaults.compactionLeftBytes ?? 0)) {
    return `it defers work: ${describePendingCompaction(compactionLeftBytes)}`;
  }
  if (row.unreclaimed && !defaults.unreclaimed) return describeUnreclaimed(row.unreclaimed);
  if (durability === defaults.durability || defaults.failure !== undefined) return undefined;
  return "it runs at a different durability than the defaults";
}

/** Growth beyond that of the defaults is significant above this fraction of their size. */
const EXCESS_GROWTH_FRACTION = 1 / 4;

/**
 * Disqualifies a candidate whose files keep growing. A store that may use more space has no
 * compaction debt until it has filled that space, and is misleadingly fast until then.
 */
function findUnboundedGrowth(record: EngineRecord, defaults: EngineRecord): string | undefined {
  const listDiskSizes = ({ starts }: EngineRecord) => {
    return starts.flatMap(({ rows }) => [...rows.values()].map((row) => DISK_BYTES.read(row) ?? 0));
  };
  const sizes = listDiskSizes(record);
  const baselineSizes = listDiskSizes(defaults);
  const computeGrowth = (series: readonly number[]) => (series.at(-1) ?? 0) - (series[0] ?? 0);
  const isRising = sizes.every((bytes, i) => i === 0 || bytes > sizes[i - 1]!);
  const isExcessive =
    computeGrowth(sizes) - computeGrowth(baselineSizes) >
    EXCESS_GROWTH_FRACTION * (baselineSizes.at(-1) ?? Number.NaN);
  // A store that is still smaller than that of the defaults has not bought its speed with space.
  const isLarger = sizes.at(-1)! > Math.max(...baselineSizes);
  if (!isRising || !isExcessive || !isLarger) return undefined;
  const range = `from ${formatBytes(sizes[0])} to ${formatBytes(sizes.at(-1))}`;
  return (
    `it defers work: its files grew in every trial, ${range}; increase --seconds to see ` +
    "whether they stop growing"
  );
}
