// Decides how long `choose` measures the engines, and when it can stop early.

import { type CurvePoint, P99_CALLS_MIN } from "../../../../reports/model/choice.ts";
import type { TrialShape } from "../../../plan/protocol.ts";
import { type StoppingRule, stopAfter } from "../../../run/scheduler.ts";
import type { Deadline } from "../../../run/time/deadline.ts";
import { buildChoiceRow, toCurvePoints } from "../choice/choice.ts";
import { type EngineRecord, listRemaining } from "../engine-record.ts";
import { READING_ROUNDS_PLANNED, ROUNDS_MIN } from "./rounds.ts";
import { SideBySide, type SideBySideOptions } from "./trials.ts";

/** The bounds of a part of a trial, in seconds, and its fraction of the time that it depends on. */
const READING = { min: 0.2, max: 1, fraction: 1 / 2 / READING_ROUNDS_PLANNED };
/** A rate with writes rises and falls with each compaction, so a trial must include several. */
const WRITING = { min: 1, max: 4, fraction: 1 / ROUNDS_MIN };
const READING_WARMUP = { ...READING, min: 0.1, max: 4 };
/** A cold start favours some engines, so this warm-up is not shortened for a larger field. */
const WRITING_WARMUP = { min: 1, max: 4, fraction: 1 / 120 };
/** A very short command cannot afford even the minimum. */
const AFFORDABLE_WARMUP = { ...READING_WARMUP, fraction: 4 / 30 };
const FIXED_RATE = { warmupSeconds: 0.5, seconds: 2 };

/** Chooses how long a trial warms up and measures, from the time for one engine and for all. */
export function chooseShape(
  isWriting: boolean,
  seconds: { readonly own: number; readonly all: number },
  ratePerSec?: number,
): TrialShape {
  const take = ({ min, max, fraction }: typeof READING, from: number) =>
    Math.min(max, Math.max(min, fraction * from));
  const warmups = [WRITING_WARMUP, AFFORDABLE_WARMUP].map((each) => take(each, seconds.all));
  const writingWarmup = isWriting ? Math.min(...warmups) : 0;
  if (ratePerSec !== undefined) {
    const affordable = Math.min(P99_CALLS_MIN / ratePerSec, seconds.own / ROUNDS_MIN);
    const enough = Math.max(FIXED_RATE.seconds, affordable);
    return { warmupSeconds: Math.max(FIXED_RATE.warmupSeconds, writingWarmup), seconds: enough };
  }
  const trial = isWriting ? WRITING : READING;
  const warmupSeconds = writingWarmup || take(READING_WARMUP, seconds.own);
  return { warmupSeconds, seconds: take(trial, seconds.own) };
}

/** Returns how much longer a trial becomes if `--seconds` is raised far enough. */
export function findSpareSeconds(isWriting: boolean, { seconds }: TrialShape): number {
  return Math.max(0, (isWriting ? WRITING : READING).max - seconds);
}

export function chooseShortestShape(isWriting: boolean): TrialShape {
  return chooseShape(isWriting, { own: 0, all: 0 });
}

const HARNESS = { durability: "memory", stage: "harness", hidesInterimTable: true } as const;

/**
 * Measures the harness overhead with one trial of the no-op engine, which is short unless the rate
 * is fixed. Resolves to undefined after an interrupt, or if the deadline leaves no time.
 */
export async function measureHarness(
  options: SideBySideOptions,
): Promise<EngineRecord | undefined> {
  const { memoryBytes: _, ...unlimited } = options;
  const engines = [{ name: "null", engine: "null", settings: {} }];
  const seconds = Math.min(options.shape.seconds, options.part.load[0]!.rate ? Infinity : 0.5);
  const shape = { warmupSeconds: Math.min(options.shape.warmupSeconds, seconds / 2), seconds };
  await using harness = new SideBySide({ ...unlimited, engines, shape, ...HARNESS });
  await harness.runRounds(stopAfter(1));
  return harness.records.find(({ starts: trials }) => trials.length > 0);
}

export type Rounds = Pick<
  SideBySide,
  "records" | "load" | "runRounds" | "sustain" | "estimateRound"
> &
  Partial<Pick<SideBySide, "deadline" | "reloadsMs">>;

export interface MeasureOptions {
  /** Returns how much of the error rate the looks may have spent at this progress; both 0 to 1. */
  readonly spend: (progress: number, rounds: number) => number;
  /** Takes an interim look, and returns whether the measurement may end. */
  readonly isDecided: (records: readonly EngineRecord[], errorFraction: number) => boolean;
  /** Called between two rounds. */
  readonly onRound?: (rounds: number) => void;
  /** The first round that may be followed by a look. Default: `ROUNDS_MIN`. */
  readonly firstLook?: number;
  /** The time budget without the loads. The minimum number of rounds may exceed it. */
  readonly seconds: number;
  /** Default: `ROUNDS_MIN`. */
  readonly roundsMin?: number;
  /** The rounds without which the later work would be useless. Default: `ROUNDS_MIN`. */
  readonly roundsNeeded?: number;
  /** The part of the deadline that rounds beyond those leave for later work. Default: 0. */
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
  const { spend, isDecided, seconds, roundsMin = ROUNDS_MIN, firstLook = ROUNDS_MIN } = options;
  const { roundsNeeded = ROUNDS_MIN, reservedMs = 0 } = options;
  const { records, deadline } = run;
  const allowedMs = (deadline?.remainingMs ?? Number.POSITIVE_INFINITY) - reservedMs;
  const done = { rounds: 0, ms: 0, measuredMs: 0, otherMs: 0, spent: 0 };
  let decidingFraction: number | undefined;
  let isComplete = false;
  const earlierReloadsMs = run.reloadsMs ?? 0;
  /** Includes the loads so far, and as much for the next round as each has needed. */
  const getBudgetMs = (): number => {
    const reloadsMs = (run.reloadsMs ?? 0) - earlierReloadsMs;
    return 1000 * seconds + reloadsMs * (1 + 1 / Math.max(1, done.rounds - 1));
  };
  /** Estimates the duration of the next round. */
  const planNextMs = (): number => {
    // The estimate of the unmeasured time is scaled by how right it has been.
    const scale = done.rounds === 0 ? 1 : Math.max(0, done.ms - done.measuredMs) / done.otherMs;
    const otherMs = scale * run.estimateRound().otherMs;
    // If all that were racing have failed, others may be about to come back.
    return run.estimateRound().measuredMs + otherMs || done.ms / done.rounds;
  };
  const planLeft = (): number => {
    const nextMs = planNextMs();
    const countLeft = (totalMs: number, least: number) => {
      return Math.max(least - done.rounds, Math.floor((totalMs - done.ms) / nextMs + 1e-9));
    };
    const wanted = listRemaining(records).length === 0 ? 0 : countLeft(getBudgetMs(), roundsMin);
    isComplete = wanted <= 0;
    return isComplete ? 0 : Math.min(wanted, countLeft(allowedMs, roundsNeeded));
  };
  const rule: StoppingRule = ({ rounds, roundMs }) => {
    Object.assign(done, { rounds, ms: rounds * roundMs });
    const left = planLeft();
    if (left <= 0) return 0;
    const fraction = spend(done.ms / (done.ms + left * planNextMs()), rounds) - done.spent;
    if (rounds >= firstLook && fraction > LOOK_GROWTH_MIN * done.spent) {
      done.spent += fraction;
      if (isDecided(records, fraction)) decidingFraction = fraction;
    }
    if (decidingFraction !== undefined) return 0;
    if (rounds > 0) options.onRound?.(rounds);
    // A failure can decide the race without a look.
    isComplete = run.estimateRound().measuredMs === 0;
    const next = isComplete ? 0 : Math.max(1, planLeft());
    done.measuredMs += run.estimateRound().measuredMs;
    done.otherMs += run.estimateRound().otherMs;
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
