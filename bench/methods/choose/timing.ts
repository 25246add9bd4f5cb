// Decides how long the trials of a question are, estimates how long each of its stages takes, and
// fits the stages into a deadline. A question is one combination of the settings of `choose`, and
// its `bounds` are its memory limits.

import { sum } from "../../agents/merge-generators.ts";
import type { TrialShape } from "../../plan/protocol.ts";
import type { PreparedQuestion } from "./answers.ts";
import { estimateNeededMs } from "./deadline.ts";
import {
  countRounds,
  estimateLoadMs,
  estimateSustainedOverheadMs,
  estimateTrialMs,
  ROUNDS_MIN,
} from "./estimate.ts";
import { GROWTH_DATA_BYTES_MIN, GROWTH_ROUNDS, SMALLER_STORE_FRACTION } from "./growth.ts";
import { CURVE_ROUNDS, chooseShape } from "./measure.ts";
import { getFixedRate } from "./questions.ts";
import { isTailMetric } from "./requirements.ts";
import { LEADERS_MAX, SUSTAINED_FRACTION, SUSTAINED_SECONDS_MIN } from "./sustained-run.ts";
import { isLocal } from "./trials.ts";
import { PROOF_ROUNDS_MIN, SCREENING_TIME_FRACTION } from "./tuning.ts";

/** Counts the stores that run side by side. `unreached` are servers that a dry run only lists. */
export function countStores({ engines, unreached = [], profiles = [] }: PreparedQuestion): number {
  return engines.length + unreached.length + profiles.length;
}

/** Counts the stores that are still empty. A kept store has `changes` once it is loaded. */
function countLoads(question: PreparedQuestion): number {
  const loaded = question.engines.filter(({ kept }) => kept?.changes !== undefined);
  return countStores(question) - loaded.length;
}

export function hasTailLimit({ requirements }: PreparedQuestion): boolean {
  return requirements.some(({ metric }) => isTailMetric(metric));
}

/** Divides `--seconds` between the trials and the sustained runs. */
export function divideSeconds(question: PreparedQuestion, seconds = question.seconds) {
  const runs = Math.min(LEADERS_MAX, countStores(question));
  const [share, shortest] = [SUSTAINED_FRACTION * seconds, runs * SUSTAINED_SECONDS_MIN];
  // Only a sustained run can meet a limit on the tail, and none can lead to an answer for a trace
  // of which too much is left out.
  const isWanted = SUSTAINED_FRACTION * question.seconds >= shortest || hasTailLimit(question);
  if (!isWanted || question.leftOutShare !== undefined) {
    return { trialSeconds: seconds, sustainedSeconds: 0, runs };
  }
  return { trialSeconds: seconds - share, sustainedSeconds: Math.max(share, shortest), runs };
}

/** Divides `--seconds`, or what a deadline is expected to leave of it. */
function dividePlannedSeconds(question: PreparedQuestion) {
  return divideSeconds(question, question.fit?.seconds);
}

/** A shorter trial would mostly measure JIT and cache warm-up, in which profiles hardly differ. */
const TUNING_TRIAL_SECONDS_MIN = 1;

/** Chooses how long each trial warms up and measures. */
export function chooseQuestionShape(question: PreparedQuestion): TrialShape {
  const { traffic, profiles } = question;
  const seconds = dividePlannedSeconds(question).trialSeconds / ROUNDS_MIN / countStores(question);
  const shape = chooseShape(
    traffic.isWriting,
    profiles ? Math.max(TUNING_TRIAL_SECONDS_MIN, SCREENING_TIME_FRACTION * seconds) : seconds,
    getFixedRate(question),
    profiles === undefined && question.workload.trace === undefined,
  );
  const limitsLatency = question.requirements.some(({ metric }) => metric.kind === "latency");
  // The phases of a trace differ, so its latencies need every trial.
  const isSteady = question.workload.trace === undefined;
  if (traffic.isWriting || limitsLatency || profiles || !isSteady) return shape;
  return { ...shape, lightWorkloads: [question.workload.name] };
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
const SETTLING_MS = 1000;
/** Some engines read all their data after `kill -9`, and most read none; this is a rough mean. */
const REOPENED_BYTES_PER_MS = 500_000;

/** Estimates a trial of one store, including its reopening and its deferred work. */
function estimateStoreTrialMs(question: PreparedQuestion): number {
  const { traffic, dataBytes } = question;
  const extraMs = dataBytes / REOPENED_BYTES_PER_MS + (traffic.isWriting ? SETTLING_MS : 0);
  return estimateTrialMs(chooseQuestionShape(question)) + extraMs;
}

/** The estimated duration of each stage of a question; 0 for a stage that it does not have. */
export interface Stages {
  /** Loading, with the warm-up trial of each store. */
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
  const { trialSeconds: seconds, sustainedSeconds, runs } = dividePlannedSeconds(question);
  const stores = countStores(question);
  const overheadMs = runs * estimateSustainedOverheadMs(chooseQuestionShape(question));
  const [loadMs, trialMs] = [estimateLoadMs(workload), estimateStoreTrialMs(question)];
  const estimateRoundsMs = (count: number, fraction: number, roundsMin: number) => {
    return countRounds(fraction * seconds, count * trialMs, roundsMin) * count * trialMs;
  };
  const local = engines.filter(isLocal).length;
  const smallerStoreMs = SMALLER_STORE_FRACTION * loadMs + (1 + GROWTH_ROUNDS) * trialMs;
  const harnessTrials = (profiles ? 0 : 1) + (bounds.length > 0 ? 1 : 0);
  const proofTrialsMs = estimateRoundsMs(2, 1 - SCREENING_TIME_FRACTION, proofRounds);
  return {
    loadMs: countLoads(question) * (loadMs + trialMs),
    trialsMs: estimateRoundsMs(stores, profiles ? SCREENING_TIME_FRACTION : 1, ROUNDS_MIN),
    sustainedMs: sustainedSeconds === 0 ? 0 : 1000 * sustainedSeconds + overheadMs,
    harnessMs: harnessTrials * estimateTrialMs(chooseQuestionShape(question)),
    curveMs: hasCurve(question) ? (bounds.length - 1) * CURVE_ROUNDS * local * trialMs : 0,
    growthMs: hasGrowth(question) ? local * smallerStoreMs : 0,
    proofMs: profiles ? 2 * (loadMs + trialMs) + proofTrialsMs : 0,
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
  const trials = countLoads(question) + ANSWER_ROUNDS_MIN * countStores(question);
  return 1000 * trials * chooseQuestionShape(question).seconds;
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
