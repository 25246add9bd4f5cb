// Decides how long the trials of a question are, estimates how long each of its stages takes, and
// fits the stages into a deadline. A question is one combination of the settings of `choose`, and
// its `bounds` are its memory limits.

import { sum } from "../../../../engines/sum.ts";
import type { TrialShape } from "../../../plan/protocol.ts";
import { estimateLoadMs, estimateTrialMs } from "../../../run/time/estimate.ts";
import type { PreparedQuestion } from "../answers.ts";
import { isTailMetric } from "../choice/requirements.ts";
import { LEADERS_MAX, SUSTAINED_FRACTION, SUSTAINED_SECONDS_MIN } from "../choice/sustained-run.ts";
import { GROWTH_DATA_BYTES_MIN, GROWTH_ROUNDS, SMALLER_STORE_FRACTION } from "../growth.ts";
import { getFixedRate } from "../questions/questions.ts";
import { estimateNeededMs } from "../race/deadline.ts";
import { CURVE_ROUNDS, chooseShape, chooseShortestShape } from "../race/measure.ts";
import {
  estimateRoundsMs,
  READING_ROUNDS_PLANNED,
  RELOAD_SPEEDUP,
  ROUNDS_MIN,
  ROUNDS_PLANNED,
  SUSTAINED_SETTLING_MS,
} from "../race/rounds.ts";
import { isLocal } from "../race/trials.ts";
import { FINALISTS_MAX } from "../tuning/tuned-race.ts";
import { PROOF_ROUNDS_MIN, SCREENING_TIME_FRACTION } from "../tuning/tuning.ts";

/** Counts the stores of the first stage. `unreached` are those that a dry run only lists. */
export function countStores({ engines, unreached = [], profiles = [] }: PreparedQuestion): number {
  return engines.length + unreached.length + profiles.length;
}

/** Whether `--try` has several engines (tuned-race.ts). All questions of a command agree on it. */
export function isTunedRace({ engines, skipped, profiles }: PreparedQuestion): boolean {
  return profiles !== undefined && engines.length + skipped.length > 1;
}

/** Counts the stores of the proof of `--try`, if every engine with profiles has a winner. */
function countProofStores({ engines, profiles = [] }: PreparedQuestion): number {
  return engines.length + new Set(profiles.map(({ owner }) => owner)).size;
}

/** Counts the most stores that are on this machine at once. */
export function countOpenStores(question: PreparedQuestion): number {
  const { engines, profiles } = question;
  if (profiles === undefined) return engines.filter(isLocal).length;
  const screened = [...Map.groupBy(profiles, ({ owner }) => owner).values()];
  return Math.max(countProofStores(question), ...screened.map(({ length }) => 1 + length));
}

/** Counts the stores of an average round of the first stage, in which some may stop early. */
function countStoresPerRound(question: PreparedQuestion): number {
  if (!isTunedRace(question)) return countStores(question);
  const screened = [...Map.groupBy(question.profiles!, ({ owner }) => owner).values()];
  return sum(screened.map(({ length }) => 1 + (length + Math.min(length, FINALISTS_MAX)) / 2));
}

/** Counts the stores that are still empty. A kept store has `changes` once it is loaded. */
function countLoads(question: PreparedQuestion): number {
  const loaded = question.engines.filter(({ kept }) => kept?.changes !== undefined);
  return countStores(question) - loaded.length;
}

export function hasTailLimit({ requirements }: PreparedQuestion): boolean {
  return requirements.some(({ metric }) => isTailMetric(metric));
}

const getPlannedSeconds = ({ fit, seconds }: PreparedQuestion) => fit?.seconds ?? seconds;

/** Divides `--seconds`, or what a deadline leaves of it, between trials and sustained runs. */
export function divideSeconds(question: PreparedQuestion, seconds = getPlannedSeconds(question)) {
  const runs = Math.min(LEADERS_MAX, countStores(question));
  const share = SUSTAINED_FRACTION * seconds;
  const shortest = runs * SUSTAINED_SECONDS_MIN;
  // Only a sustained run can meet a limit on the tail, and none can lead to an answer for a trace
  // of which too much is left out.
  const isWanted = SUSTAINED_FRACTION * question.seconds >= shortest || hasTailLimit(question);
  if (!isWanted || question.leftOutShare !== undefined) {
    return { trialSeconds: seconds, sustainedSeconds: 0, runs };
  }
  return { trialSeconds: seconds - share, sustainedSeconds: Math.max(share, shortest), runs };
}

/** With less time for a profile, its trials would be cold, and profiles hardly differ then. */
const TUNING_SECONDS_MIN = 6;
/**
 * A race of tuned engines has fewer and longer trials. Whether a short trial includes a large
 * compaction decides much of its rate, and each trial costs seconds that are not measured.
 */
const TUNED_RACE_SECONDS_MIN = 12;

/** Trials that continue one store share its compactions, so a race has more and shorter ones. */
const WRITING_TRIAL_PARTS = 5;

/** Chooses how long each trial warms up and measures. */
export function chooseRaceShape(question: PreparedQuestion): TrialShape {
  const { traffic, profiles } = question;
  const seconds = divideSeconds(question).trialSeconds / countStores(question);
  if (isTunedRace(question)) {
    // Its stores continue from trial to trial, so they need no longer warm-up than a single one.
    const least = Math.min(
      TUNED_RACE_SECONDS_MIN,
      Math.max(TUNING_SECONDS_MIN, getPlannedSeconds(question) / 10),
    );
    const own = Math.max(least, SCREENING_TIME_FRACTION * seconds);
    return chooseShape(traffic.isWriting, { own, all: Math.max(own, 2 * TUNING_SECONDS_MIN) });
  }
  const own = profiles ? Math.max(TUNING_SECONDS_MIN, SCREENING_TIME_FRACTION * seconds) : seconds;
  const all = Math.max(getPlannedSeconds(question), profiles ? 2 * own : 0);
  const ratePerSec = getFixedRate(question);
  const { batch = 1, multiGet = 1 } = question.workload;
  // The rate counts keys, so there are at least this many calls.
  const callsPerSec = ratePerSec && ratePerSec / Math.max(batch, multiGet);
  // A short part of a trace would be untypical.
  const isSplit = traffic.isWriting && !profiles && !ratePerSec && !question.workload.trace;
  const parts = isSplit ? WRITING_TRIAL_PARTS : 1;
  return chooseShape(traffic.isWriting, { own: own / parts, all }, callsPerSec);
}

/** A screening compares an engine only with itself, so a cold start favours none of its stores. */
const SCREENING_FRACTIONS = { warmup: 1 / 3, measured: 2 / 3 };

/** Returns the shape of the first stage, which is shorter only if it does not decide anything. */
export function chooseScreeningShape(question: PreparedQuestion): TrialShape {
  const shape = chooseRaceShape(question);
  if (!isTunedRace(question) || !question.traffic.isWriting) return shape;
  const { warmup, measured } = SCREENING_FRACTIONS;
  return {
    ...shape,
    warmupSeconds: warmup * shape.warmupSeconds,
    seconds: measured * shape.seconds,
  };
}

export function hasCurve({ bounds, fit }: PreparedQuestion): boolean {
  return bounds.length > 1 && fit?.hasCurve !== false;
}

export function hasGrowth(question: PreparedQuestion): boolean {
  const { dataBytes, scale, profiles, fit } = question;
  if (profiles !== undefined || fit !== undefined) return false;
  return question.hasGrowth ?? (scale !== undefined || dataBytes >= GROWTH_DATA_BYTES_MIN);
}

/** Approximate duration of the syncs and compactions at the end of a trial that writes. */
const SETTLING_MS = 400;
const HARNESS_TRIAL_MS = 2000;
/** Some engines read all their data after `kill -9`, and most read none; this is a rough mean. */
const REOPENED_BYTES_PER_MS = 1_000_000;

/** Estimates a trial of one store, with its reopening and its deferred work. */
export function estimateStoreTrialMs(
  question: PreparedQuestion,
  shape = chooseRaceShape(question),
): number {
  const { traffic, dataBytes } = question;
  const extraMs = dataBytes / REOPENED_BYTES_PER_MS + (traffic.isWriting ? SETTLING_MS : 0);
  return estimateTrialMs(shape) + extraMs;
}

/** The time of a race allows this many engines to remain until its last round. */
const CONTENDERS_MAX = 3;
/** A user who gives an engine so little time wants a quick answer rather than more rounds. */
const BRIEF_SECONDS_PER_STORE = 4;

/**
 * Plans the rounds of a comparison without `--try`. The race fills `trialsMs` unless it is decided
 * sooner, so a faster machine has more trials in the same time.
 */
export function planRace(question: PreparedQuestion) {
  const stores = countStores(question);
  const trialMs = estimateStoreTrialMs(question);
  // A single engine without limits leaves nothing to decide.
  if (stores === 1 && question.requirements.length === 0) {
    return { roundsMin: ROUNDS_MIN, trialsMs: ROUNDS_MIN * trialMs };
  }
  // Four trials need a lead that is half as large again as six do.
  const { isWriting } = question.traffic;
  const { trialSeconds } = divideSeconds(question);
  const isBrief = getFixedRate(question) || trialSeconds <= BRIEF_SECONDS_PER_STORE * stores;
  const closeRounds = isWriting ? ROUNDS_PLANNED : READING_ROUNDS_PLANNED;
  const closeTrials = isBrief ? 0 : closeRounds * Math.min(stores, CONTENDERS_MAX);
  const trials = Math.max(ROUNDS_MIN * stores, closeTrials);
  return {
    roundsMin: Math.floor(trials / stores),
    trialsMs: Math.max(1000 * trialSeconds, trials * trialMs),
  };
}

/** The estimated duration of each stage of a question; 0 for a stage that it does not have. */
export interface Stages {
  readonly loadMs: number;
  readonly trialsMs: number;
  readonly sustainedMs: number;
  /** The trials of the no-op engine: one for the table, and one to check the memory limits. */
  readonly harnessMs: number;
  /** The trials under the memory limits after the first. */
  readonly curveMs: number;
  /** Loading and measuring the smaller store. */
  readonly growthMs: number;
  /** The confirmation run of `--try`, with its loading. */
  readonly proofMs: number;
}

export function estimateStages(question: PreparedQuestion, proofRounds = PROOF_ROUNDS_MIN): Stages {
  const { workload, bounds, engines, profiles } = question;
  const { trialSeconds: seconds, sustainedSeconds, runs } = divideSeconds(question);
  const stores = countStoresPerRound(question);
  const proofStores = countProofStores(question);
  const overheadMs =
    (isTunedRace(question) ? proofStores : runs) *
    (estimateTrialMs({ ...chooseRaceShape(question), seconds: 0 }) + SUSTAINED_SETTLING_MS);
  const loadMs = estimateLoadMs(workload);
  const trialMs = estimateStoreTrialMs(question);
  const isReloaded = !question.traffic.isWriting && loadMs <= trialMs;
  const loads = isReloaded ? 1 + (ROUNDS_MIN - 1) / RELOAD_SPEEDUP : 1;
  const local = engines.filter(isLocal).length;
  const shortestMs = estimateStoreTrialMs(
    question,
    chooseShortestShape(question.traffic.isWriting),
  );
  const smallerStoreMs = SMALLER_STORE_FRACTION * loadMs + GROWTH_ROUNDS * shortestMs;
  const harnessTrials = (profiles ? 0 : 1) + (bounds.length > 0 ? 1 : 0);
  const screeningSeconds = SCREENING_TIME_FRACTION * seconds;
  const screeningRoundMs = stores * estimateStoreTrialMs(question, chooseScreeningShape(question));
  const proofTrialsMs = estimateRoundsMs(
    seconds - screeningSeconds,
    proofStores * trialMs,
    isTunedRace(question) ? ROUNDS_PLANNED : proofRounds,
  );
  return {
    loadMs: countLoads(question) * loadMs * loads,
    trialsMs: profiles
      ? estimateRoundsMs(screeningSeconds, screeningRoundMs)
      : planRace(question).trialsMs,
    sustainedMs: sustainedSeconds === 0 ? 0 : 1000 * sustainedSeconds + overheadMs,
    harnessMs: harnessTrials * (getFixedRate(question) ? trialMs : HARNESS_TRIAL_MS),
    curveMs: hasCurve(question) ? (bounds.length - 1) * CURVE_ROUNDS * local * trialMs : 0,
    growthMs: hasGrowth(question) ? local * smallerStoreMs : 0,
    proofMs: profiles ? proofStores * loadMs + proofTrialsMs : 0,
  };
}

export function estimateTotalMs(
  questions: readonly PreparedQuestion[],
  proofRounds?: number,
): number {
  return sum(questions.flatMap((each) => Object.values(estimateStages(each, proofRounds))));
}

function shortenFully(question: PreparedQuestion, hasCurve = false): PreparedQuestion {
  return { ...question, fit: { seconds: 0, hasCurve } };
}

/** Estimates the time for an answer from the fewest trials and the shortest sustained runs. */
export function estimateShortestMs(question: PreparedQuestion): number {
  const { loadMs, trialsMs, sustainedMs, harnessMs, proofMs } = estimateStages(
    shortenFully(question),
  );
  return estimateNeededMs(loadMs, trialsMs) + sustainedMs + harnessMs + proofMs;
}

/** Fewer trials have no variance, and so give no verdict. */
export const ANSWER_ROUNDS_MIN = 2;

/** Returns the time below which no machine can answer, since trials have a fixed length. */
export function computeLowerBoundMs(question: PreparedQuestion): number {
  return 1000 * ANSWER_ROUNDS_MIN * countStores(question) * chooseRaceShape(question).seconds;
}

/**
 * Shortens the questions until they are expected to take `totalMs`. The smaller store goes first,
 * then the sustained runs and the trials are cut to their minimum, and last go the other memory
 * limits.
 */
export function fitQuestions(
  questions: readonly PreparedQuestion[],
  totalMs: number,
): readonly PreparedQuestion[] {
  if (estimateTotalMs(questions) <= totalMs) return questions;
  const shortestMs = sum(questions.map(estimateShortestMs));
  return questions.map((question) => {
    const shareMs = (totalMs * estimateShortestMs(question)) / shortestMs;
    if (estimateTotalMs([question]) <= shareMs) return question;
    const hasCurve = estimateTotalMs([shortenFully(question, true)]) <= shareMs;
    const fitTo = (seconds: number) => ({ ...question, fit: { seconds, hasCurve } });
    // Longer trials also lengthen the other stages, so the time is found by trying.
    let seconds = Math.min(question.seconds, shareMs / 1000);
    while (seconds > 1 && estimateTotalMs([fitTo(seconds)]) > shareMs) seconds *= 0.95;
    return fitTo(seconds);
  });
}
