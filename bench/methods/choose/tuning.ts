// Which settings? Few candidates with reasons, and a proof.
//
//  1. The defaults and each profile of the engine are measured side by side, as engines are.
//  2. The profiles that won are combined; of two that change the same setting, the faster stays.
//     If none won, the fastest still gets its chance, since these few starts miss much.
//  3. The best of several looks better than it is. So the combination and the defaults are loaded
//     anew, and only their new starts decide. The noise of step 1 says how many these must be,
//     before the first of them is seen (Stein, "A two-sample test for a linear hypothesis whose
//     power is independent of the variance", 1945).
//
// Rates include the compactions that writes have left (trials.ts).

import type { EngineOptions, EngineProfile } from "../../../engines/engine.ts";
import {
  compare,
  countRunsNeeded,
  DEFAULT_MARGIN,
  type Verdict,
} from "../../../reports/analysis/compare.ts";
import { DISK_BYTES } from "../../../reports/analysis/metrics.ts";
import { poolNoise } from "../../../reports/analysis/noise.ts";
import type { Choice, ChoiceRow, StartsNeeded } from "../../../reports/model/choice.ts";
import { compactionLeftText, formatBytes } from "../../../reports/text/format.ts";
import { engineSettingText } from "../../system/quantity.ts";
import { choiceOf, samplesOf } from "./choice.ts";
import { ROUNDS_MIN } from "./estimate.ts";
import { type MeasureOptions, measure, type Rounds } from "./measure.ts";
import { type Lead, toLead, toStartsNeeded } from "./ordering.ts";
import type { Wish } from "./requirements.ts";
import type { ComparedEngine, EngineRecord } from "./trials.ts";

type Settings = EngineOptions["settings"];

/** Half of what `choose` allows, since no number of starts evens out the luck of a load. */
const ERROR = 0.005;
/** The proof has enough starts to find a gain of this factor, unless that takes more than these. */
export const FOUND_FROM = 1.15;
export const PROOF_ROUNDS_MAX = 24;
/** Two stores with fewer starts say little about their noise. A clear lead ends it at half. */
export const PROOF_ROUNDS_MIN = 8;
/** The share of the proofs that shall find a true gain of `FOUND_FROM`. */
const PROOF_POWER = 0.95;
/** The part of the time that is for the profiles; the rest is for the proof. */
export const PROFILES_SHARE = 2 / 3;

type Stage = "profiles" | "proof";

export interface TuningTask extends Pick<MeasureOptions, "seconds"> {
  readonly signal: AbortSignal;
  /** The engine with its defaults, and the settings that the user gave. */
  readonly base: ComparedEngine;
  readonly profiles: readonly EngineProfile[];
  readonly workload: string;
  readonly wishes: readonly Wish[];
  /** Lets `use` start these stores, and removes them afterwards. Those of a proof are new. */
  withStores<T>(
    stage: Stage,
    engines: readonly ComparedEngine[],
    use: (run: Rounds) => Promise<T>,
  ): Promise<T>;
}

/** The rate of a candidate divided by that of the defaults. */
interface Gain extends Lead, StartsNeeded {
  readonly verdict: Verdict;
}

/** Settings that were measured beside the defaults. */
export interface Candidate extends ChoiceRow {
  /** The profiles that it consists of; none for the defaults. */
  readonly profiles: readonly string[];
  /** All that differ from the engine's defaults. */
  readonly settings: Settings;
  readonly why: string;
  readonly gain?: Gain;
}

/** The starts of one stage. */
export interface Round {
  readonly records: readonly EngineRecord[];
  readonly choice: Choice;
  /** The defaults first. */
  readonly candidates: readonly Candidate[];
  /** Absent if fewer than two stores have figures. */
  readonly noise?: Noise;
}

export interface Noise {
  /** The standard deviation of the logarithm of a rate, without drift; 0.05 is about 5 %. */
  readonly deviation: number;
  /** The time of a tuning that finds a gain of `FOUND_FROM` in spite of that. */
  readonly secondsNeeded: number;
}

export interface Tuning {
  /**
   * `not-proved` follows an interrupt. `failed`: the defaults have no figures; `not-compared`: no
   * profile has any. `as-good` only says that the defaults stay; `findOutcome` says why.
   */
  readonly verdict: "better" | "as-good" | "not-proved" | "failed" | "not-compared";
  readonly tried: Round;
  /** The defaults and one challenger; absent if no profile came near, or after an interrupt. */
  readonly proof?: Round;
}

type Entry = Pick<Candidate, "profiles" | "settings" | "why">;

/** Undefined after an interrupt that came before every store had been started twice. */
export async function tune(task: TuningTask): Promise<Tuning | undefined> {
  const { base, profiles, seconds, signal } = task;
  const defaults = { profiles: [], settings: base.settings, why: "what the others must beat" };
  const entries = profiles.map(({ name, why, settings }) => {
    return { profiles: [name], why, settings: { ...base.settings, ...settings } };
  });
  const plan = { seconds: PROFILES_SHARE * seconds, roundsMin: ROUNDS_MIN };
  const tried = await measureRound(task, "profiles", [defaults, ...entries], plan);
  if (tried === undefined) return undefined;
  if (signal.aborted) return { verdict: "not-proved", tried };
  if (tried.candidates[0]!.failure !== undefined) return { verdict: "failed", tried };
  if (tried.noise === undefined) return { verdict: "not-compared", tried };
  const winners = winnersOf(tried.candidates, profiles);
  if (winners.length === 0) return { verdict: "as-good", tried };
  const roundsMin = countProofStarts(tried.noise.deviation, PROOF_ROUNDS_MIN, PROOF_ROUNDS_MAX);
  const again = { seconds: seconds - plan.seconds, roundsMin };
  const prove = (chosen: readonly Candidate[]) => {
    return measureRound(task, "proof", [defaults, combine(chosen, task)], again);
  };
  let proof = await prove(winners);
  // Settings that work alone may contradict each other.
  if (winners.length > 1 && proof !== undefined && !isUsable(proof.candidates[1]!)) {
    proof = await prove(winners.slice(0, 1));
  }
  if (proof === undefined || signal.aborted) return { verdict: "not-proved", tried };
  return { verdict: verdictOf(proof), tried, proof };
}

function countProofStarts(deviation: number, runsMin: number, runsMax: number): number {
  const planned = { ratio: FOUND_FROM, deviation, errorRate: ERROR, power: PROOF_POWER };
  return countRunsNeeded({ ...planned, runsMin, runsMax });
}

/**
 * The verdict, with `as-good` split in three. `no-gain`: the intervals show that no profile is
 * faster by the margin. `inconclusive`: one may be. `no-candidate`: every profile is out.
 */
type Outcome = Exclude<Tuning["verdict"], "as-good"> | "no-gain" | "inconclusive" | "no-candidate";

export function findOutcome(tuning: Tuning): Outcome {
  if (tuning.verdict !== "as-good") return tuning.verdict;
  const gains = listLatestGains(tuning);
  if (gains.length === 0) return "no-candidate";
  return gains.some(mayCount) ? "inconclusive" : "no-gain";
}

/**
 * Returns the gains of the candidates that are not out. A proof replaces the first measurement of
 * a single profile, but the proof of a combination says nothing about its parts.
 */
export function listLatestGains({ tried, proof }: Tuning): Gain[] {
  const proved = proof?.candidates.slice(1) ?? [];
  const others = tried.candidates.filter(({ engine }) => engine !== proved[0]?.engine);
  return [...proved, ...others].filter(isUsable).flatMap(({ gain }) => gain ?? []);
}

/** Whether the interval includes a gain beyond the margin. */
export function mayCount({ ciPercent }: Lead): boolean {
  return ciPercent[1] > 100 * DEFAULT_MARGIN;
}

function verdictOf({ candidates: [defaults, challenger] }: Round): Tuning["verdict"] {
  if (defaults!.failure !== undefined) return "failed";
  const isBetter = isUsable(challenger!) && (hasWon(challenger!) || !isUsable(defaults!));
  return isBetter ? "better" : "as-good";
}

/** Whether it has figures, and may keep the limits of the user. */
export function isUsable({ failure, misses }: Candidate): boolean {
  return failure === undefined && misses === undefined;
}

/** Whether it is surely faster than the defaults, and by enough to count. */
export function hasWon({ gain }: Candidate): boolean {
  return gain?.verdict === "better";
}

/** The profiles that go into the proof, the fastest first (step 2). */
function winnersOf(
  [defaults, ...others]: readonly Candidate[],
  profiles: readonly EngineProfile[],
): Candidate[] {
  const usable = others.filter((each) => isUsable(each) && each.gain !== undefined);
  const [fastest, ...rest] = usable.sort((a, b) => b.gain!.ratio - a.gain!.ratio);
  if (fastest === undefined) return [];
  const mayWin = fastest.gain!.ratio > 1 && mayCount(fastest.gain!);
  if (!mayWin && isUsable(defaults!)) return [];
  const winners = [fastest];
  for (const each of rest.filter(hasWon)) {
    const taken = changesOf(winners, profiles);
    if (Object.keys(changesOf([each], profiles)).every((name) => !(name in taken))) {
      winners.push(each);
    }
  }
  return winners;
}

function changesOf(candidates: readonly Candidate[], profiles: readonly EngineProfile[]): Settings {
  const names = candidates.flatMap((each) => each.profiles);
  const chosen = names.map((name) => profiles.find((profile) => profile.name === name)!);
  return Object.assign({}, ...chosen.map(({ settings }) => settings));
}

function combine(winners: readonly Candidate[], { base, profiles }: TuningTask): Entry {
  return {
    profiles: winners.flatMap((each) => each.profiles),
    settings: { ...base.settings, ...changesOf(winners, profiles) },
    why: winners.map(({ why }) => why).join("; "),
  };
}

/** `blockBytes=16KiB`, as commands take them. */
export function settingWords(settings: Settings): string[] {
  return Object.entries(settings).map(
    ([name, value]) => `${name}=${engineSettingText(name, value)}`,
  );
}

async function measureRound(
  task: TuningTask,
  stage: Stage,
  entries: readonly Entry[],
  plan: Pick<MeasureOptions, "seconds" | "roundsMin">,
): Promise<Round | undefined> {
  const { engine } = task.base;
  const engines = entries.map(({ settings }) => {
    return { name: [engine, ...settingWords(settings)].join(" "), engine, settings };
  });
  const { records, errorShare, startSeconds } = await task.withStores(stage, engines, (run) => {
    return measure(run, {
      ...plan,
      isDecided: (all, share) => roundOf(task, entries, all, share).candidates.every(isDecided),
    });
  });
  const left = records.filter(({ failure }) => failure === undefined);
  if (left.some(({ starts }) => starts.length < 2)) return undefined;
  const samples = samplesOf(records, task.workload);
  const timeShare = stage === "profiles" ? PROFILES_SHARE : 1 - PROFILES_SHARE;
  const round = roundOf(task, entries, records, errorShare, startSeconds / timeShare);
  if (samples.size < 2) return round;
  const deviation = Math.sqrt(poolNoise(samples.values()).ofDifference.variance / 2);
  return { ...round, noise: noiseOf(deviation, startSeconds, samples.size) };
}

/** With means as exact as this, a gain of 15 % is the best of eight in 19 of 20 trials. */
const STANDARD_ERROR_MAX = 0.04;
/** A machine that needs more is not fit for the question. */
const STARTS_MAX = 1000;

function noiseOf(deviation: number, startSeconds: number, stores: number): Noise {
  const profilesSeconds = Math.ceil((deviation / STANDARD_ERROR_MAX) ** 2) * startSeconds;
  const proofSeconds =
    (countProofStarts(deviation, ROUNDS_MIN, STARTS_MAX) * 2 * startSeconds) / stores;
  const seconds = Math.max(profilesSeconds / PROFILES_SHARE, proofSeconds / (1 - PROFILES_SHARE));
  return { deviation, secondsNeeded: 60 * Math.ceil(seconds / 60) };
}

/** Whether more starts would change nothing: it is surely above or below the gain that counts. */
function isDecided({ gain, wishes = [] }: Candidate): boolean {
  const sides = new Set(gain?.ciPercent.map((percent) => percent > 100 * DEFAULT_MARGIN));
  return sides.size < 2 && wishes.every(({ verdict }) => verdict !== "undecided");
}

/** @param startSeconds how much of `--seconds` one more start of this stage takes */
function roundOf(
  { workload, wishes }: TuningTask,
  entries: readonly Entry[],
  records: readonly EngineRecord[],
  errorShare: number,
  startSeconds = 0,
): Round {
  const choice = choiceOf(records, { workload, wishes, errorShare, startSeconds });
  const samples = samplesOf(records, workload);
  const rows = records.map(({ engine }) => choice.rows.find((row) => row.engine === engine.name)!);
  const defaults = rows[0]!;
  const errorRate = (ERROR * errorShare) / (rows.length - 1);
  const options = { errorRate, noise: poolNoise(samples.values()) };
  const measureGain = (engine: string): Gain => {
    const comparison = compare(samples.get(engine)!, samples.get(defaults.engine)!, options);
    const { verdict, runsNeeded } = comparison;
    return { ...toLead(comparison), verdict, ...toStartsNeeded(runsNeeded, startSeconds) };
  };
  const candidates = rows.map((row, i) => {
    const isCompared = i > 0 && samples.has(row.engine) && samples.has(defaults.engine);
    const failure = row.failure ?? whyUnfair(row, defaults) ?? whyGrowing(records[i]!, records[0]!);
    return {
      ...entries[i]!,
      ...row,
      ...(isCompared && { gain: measureGain(row.engine) }),
      ...(failure !== undefined && { failure }),
    };
  });
  return { records, choice, candidates };
}

/** Nothing may win by putting work off, or by promising less. */
function whyUnfair(row: ChoiceRow, defaults: ChoiceRow): string | undefined {
  const { compactionLeftBytes = 0, durability } = row;
  if (compactionLeftBytes > (defaults.compactionLeftBytes ?? 0)) {
    return `it puts work off: ${compactionLeftText(compactionLeftBytes)}`;
  }
  if (durability === defaults.durability || defaults.failure !== undefined) return undefined;
  return "it works at another durability than the defaults";
}

/** Growth beyond that of the defaults counts from this part of their size on. */
const GROWN_SHARE = 1 / 4;

/** A store that may take more space owes nothing until it has taken it, and is fast meanwhile. */
function whyGrowing(record: EngineRecord, defaults: EngineRecord): string | undefined {
  const sizesOf = ({ starts }: EngineRecord) => {
    return starts.flatMap(({ rows }) => [...rows.values()].map((row) => DISK_BYTES.read(row) ?? 0));
  };
  const [sizes, usual] = [sizesOf(record), sizesOf(defaults)];
  const grown = (each: readonly number[]) => (each.at(-1) ?? 0) - (each[0] ?? 0);
  const isRising = sizes.every((bytes, i) => i === 0 || bytes > sizes[i - 1]!);
  const isMuch = grown(sizes) - grown(usual) > GROWN_SHARE * (usual.at(-1) ?? Number.NaN);
  if (!isRising || !isMuch) return undefined;
  const from = `from ${formatBytes(sizes[0])} to ${formatBytes(sizes.at(-1))}`;
  return `it puts work off: its files grew in every start, ${from}; a longer --seconds can tell`;
}
