// Decides how long `choose` measures the engines, and when it can stop early.

import type { CurvePoint } from "../../../reports/model/choice.ts";
import type { TrialShape } from "../../plan/protocol.ts";
import type { Deadline } from "../../run/deadline.ts";
import { type StoppingRule, stopAfter } from "../../run/scheduler.ts";
import { buildChoiceRow, toCurvePoints } from "./choice.ts";
import type { EngineRecord } from "./engine-record.ts";
import { estimateTrialMs, ROUNDS_MIN } from "./estimate.ts";
import { listRemaining, SideBySide, type SideBySideOptions } from "./trials.ts";

const WARMUP_SECONDS = { min: 0.1, max: 0.5 };
const READING_SECONDS = { min: 0.2, max: 1.2 };
/** Write trials run longer, to amortise the sync and the compactions that follow the writes. */
const WRITING_SECONDS = { min: 1, max: 2 };
/** With this time for a trial, it has its full length. */
const FULL_TRIAL_SECONDS = 2;
/** Processes differ in speed, so a race prefers this many short trials to a few long ones. */
const RACE_ROUNDS = 12;
/** It does not shorten them below this fraction for that, since they would not be warm. */
const RACE_FRACTION_MIN = 0.4;
/** With fewer operations in a trial, its p99 is merely the slowest one or two. */
const P99_OPERATIONS_MIN = 300;

/**
 * Chooses how long a trial warms up and measures.
 *
 * @param seconds the time for one trial of one engine, if there are `ROUNDS_MIN` rounds
 * @param ratePerSec the fixed rate, if there is one
 * @param isRace whether more trials are worth shorter ones
 */
export function chooseShape(
  isWriting: boolean,
  seconds: number,
  ratePerSec?: number,
  isRace = false,
): TrialShape {
  const affordable = Math.min(1, seconds / FULL_TRIAL_SECONDS);
  const wanted = (seconds * ROUNDS_MIN) / RACE_ROUNDS / FULL_TRIAL_SECONDS / (isWriting ? 2 : 1);
  const fraction = Math.min(affordable, isRace ? Math.max(RACE_FRACTION_MIN, wanted) : 1);
  const scale = ({ min, max }: typeof WARMUP_SECONDS) => Math.max(min, fraction * max);
  const writing = isRace ? scale(WRITING_SECONDS) : WRITING_SECONDS.max;
  if (ratePerSec === undefined) {
    return {
      warmupSeconds: scale(WARMUP_SECONDS),
      seconds: isWriting ? writing : scale(READING_SECONDS),
    };
  }
  // Code that is still being compiled would determine the p99.
  return {
    warmupSeconds: WARMUP_SECONDS.max,
    seconds: Math.max(WRITING_SECONDS.max, P99_OPERATIONS_MIN / ratePerSec),
  };
}

/**
 * Measures the harness overhead with one trial of the no-op engine. Resolves to undefined after an
 * interrupt, or if the deadline leaves no time.
 */
export async function measureHarness(
  options: SideBySideOptions,
): Promise<EngineRecord | undefined> {
  const { memoryBytes: _, ...unlimited } = options;
  const engines = [{ name: "null", engine: "null", settings: {} }];
  const harness = new SideBySide({ ...unlimited, engines, durability: "memory", stage: "harness" });
  try {
    await harness.runRounds(stopAfter(1));
    return harness.records.find(({ starts: trials }) => trials.length > 0);
  } finally {
    harness.close();
  }
}

export type Rounds = Pick<
  SideBySide,
  "records" | "load" | "runRounds" | "sustain" | "estimateRoundMs"
> &
  Partial<Pick<SideBySide, "deadline">>;

export interface MeasureOptions {
  /** Returns how much of the error rate the looks may have spent at this progress; both 0 to 1. */
  readonly spend: (progress: number) => number;
  /** Takes an interim look, and returns whether the measurement may end. */
  readonly isDecided: (records: readonly EngineRecord[], errorFraction: number) => boolean;
  /** Called before each round but the first, with the time that the required rounds leave. */
  readonly beforeRound?: (spareMs: number) => void;
  /** The time budget after loading. The minimum number of rounds may exceed it. */
  readonly seconds: number;
  /** Default: `ROUNDS_MIN`. */
  readonly roundsMin?: number;
  /** The part of the deadline that rounds beyond the minimum leave for later work. Default: 0. */
  readonly reservedMs?: number;
}

export interface Measured {
  /** The fraction of the error rate of the look that decided, or else what the looks have left. */
  readonly errorFraction: number;
  /** The duration of all rounds. */
  readonly seconds: number;
  readonly rounds: number;
  /** Whether the deadline ended the rounds before they were decided or had used `seconds`. */
  readonly isShortened: boolean;
}

/** A look waits until it can add this much to what is spent, so that there are only a few. */
const LOOK_GROWTH_MIN = 1 / 2;

/** Runs rounds until the time is up or a look has decided. */
export async function measureRounds(run: Rounds, options: MeasureOptions): Promise<Measured> {
  const { spend, isDecided, beforeRound, seconds, roundsMin = ROUNDS_MIN } = options;
  const { records, deadline } = run;
  const allowedMs = (deadline?.remainingMs ?? Number.POSITIVE_INFINITY) - (options.reservedMs ?? 0);
  const done = { rounds: 0, ms: 0, estimatedMs: 0, spent: 0 };
  let decidingFraction: number | undefined;
  let isComplete = false;
  const rule: StoppingRule = ({ rounds, roundMs }) => {
    Object.assign(done, { rounds, ms: rounds * roundMs });
    // Rounds get shorter as engines stop, so the estimate is scaled by how right it has been.
    // If all that were racing have failed, others may be about to come back.
    const estimateNextMs = () => {
      return run.estimateRoundMs() * (done.ms / done.estimatedMs || 1) || roundMs;
    };
    const countLeft = (totalMs: number, least: number) => {
      return Math.max(least - rounds, Math.floor((totalMs - done.ms) / estimateNextMs() + 1e-9));
    };
    const planLeft = () => {
      const wanted = listRemaining(records).length === 0 ? 0 : countLeft(1000 * seconds, roundsMin);
      isComplete = wanted <= 0;
      return isComplete ? 0 : Math.min(wanted, countLeft(allowedMs, ROUNDS_MIN));
    };
    const left = planLeft();
    if (left <= 0) return 0;
    const fraction = spend(done.ms / (done.ms + left * estimateNextMs())) - done.spent;
    if (rounds >= ROUNDS_MIN && fraction > LOOK_GROWTH_MIN * done.spent) {
      done.spent += fraction;
      if (isDecided(records, fraction)) decidingFraction = fraction;
    }
    if (decidingFraction !== undefined) return 0;
    const neededMs = Math.max(1, roundsMin - rounds) * estimateNextMs();
    if (rounds > 0) beforeRound?.(Math.min(1000 * seconds, allowedMs) - done.ms - neededMs);
    // A failure can decide the race without a look.
    isComplete = run.estimateRoundMs() === 0;
    const next = isComplete ? 0 : Math.max(1, planLeft());
    done.estimatedMs += run.estimateRoundMs();
    return next;
  };
  await run.runRounds(rule);
  return {
    errorFraction: decidingFraction ?? 1 - done.spent,
    seconds: done.ms / 1000,
    rounds: done.rounds,
    isShortened: deadline !== undefined && !isComplete && decidingFraction === undefined,
  };
}

/**
 * Estimates the duration of a trial in a benchmark with a much larger time budget. Such a benchmark
 * first lengthens its trials to `longest`, and only then runs more of them.
 */
export function estimateLongestTrialSeconds(
  trialSeconds: number,
  { shape, workloads }: Pick<SideBySideOptions, "shape" | "workloads">,
  longest: TrialShape,
): number {
  const extraMs =
    estimateTrialMs(longest, workloads.length) - estimateTrialMs(shape, workloads.length);
  return trialSeconds + extraMs / 1000;
}

/**
 * Rounds per memory limit. The curve only shows where disk I/O starts to matter; it is not used for
 * ranking.
 */
export const CURVE_ROUNDS = 2;

interface CurveOptions {
  readonly workload: string;
  readonly dataBytes: number;
  readonly bounds: readonly { readonly memoryBytes: number; readonly cacheBytes: number }[];
  readonly deadline?: Deadline | undefined;
}

/** Measures the throughput under each limit. Engines over a limit get no data point there. */
export async function measureCurve(
  run: SideBySide,
  { workload, dataBytes, bounds, deadline }: CurveOptions,
): Promise<CurvePoint[]> {
  const points: CurvePoint[] = [];
  // The limits are in descending order, because an engine that exceeds one is dropped.
  for (const bound of bounds) {
    for (const [name, trials] of await run.runWithMemoryLimit(bound, CURVE_ROUNDS, deadline)) {
      const { engine } = run.records.find((record) => record.engine.name === name)!;
      const row = buildChoiceRow({ engine, starts: [...trials] }, workload);
      points.push(...toCurvePoints(row, dataBytes, bound.memoryBytes));
    }
  }
  return points;
}
