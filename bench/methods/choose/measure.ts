// How long engines are measured for a choice, and when that is enough.

import type { Clock } from "../../../engines/storage/machine.ts";
import type { CurvePoint } from "../../../reports/model/choice.ts";
import { sum } from "../../agents/merge-generators.ts";
import { mergeCosts } from "../../measure/costs.ts";
import {
  type EngineRecord,
  SideBySide,
  type SideBySideOptions,
  type StartFigures,
  type StartShape,
} from "./trials.ts";

/** Fewer starts say too little about the spread between them. */
export const STARTS_MIN = 4;
const WARMUP_SECONDS = { min: 0.1, max: 0.5 };
const READING_SECONDS = { min: 0.2, max: 1.2 };
/** The sync and the compactions after writes take their time, which more writes make small. */
const WRITING_SECONDS = 2;

/** @param seconds that one start of one engine may take; only reads can do with less */
export function shapeOf(isWriting: boolean, seconds: number): StartShape {
  const part = Math.min(1, seconds / 2);
  const reading = Math.max(READING_SECONDS.min, part * READING_SECONDS.max);
  return {
    warmupSeconds: Math.max(WARMUP_SECONDS.min, part * WARMUP_SECONDS.max),
    seconds: isWriting ? WRITING_SECONDS : reading,
  };
}

/** Time for a new process to begin, and for its engine to open a folder. */
const OPENING_SECONDS = 1;

/** Estimates one start of one engine. */
export function startMs({ warmupSeconds, seconds }: StartShape): number {
  return 1000 * (OPENING_SECONDS + warmupSeconds + seconds);
}

/** Estimates the fewest starts of one engine that tell anything, after one to wear the store in. */
export function leastMs(shape: StartShape): number {
  return (1 + STARTS_MIN) * startMs(shape);
}

/**
 * Measures what the harness needs by itself, by one start of the engine that does nothing.
 * Undefined after an interrupt.
 */
export async function measureHarness(
  options: SideBySideOptions,
): Promise<EngineRecord | undefined> {
  const { memoryBytes: _, ...unlimited } = options;
  const engines = [{ name: "null", engine: "null", settings: {} }];
  const quiet = { durability: "memory", onProgress: () => {} } as const;
  const alone = new SideBySide({ ...unlimited, engines, ...quiet });
  try {
    await alone.start();
    return alone.records.find(({ starts }) => starts.length > 0);
  } finally {
    alone.close();
  }
}

/**
 * At half of the time the engines may be told apart already. This look may use a small part of the
 * allowed error, and the last one the rest.
 */
const EARLY_ERROR_SHARE = 0.2;

export type Starts = Pick<SideBySide, "records" | "load" | "start">;

export interface MeasureOptions {
  /** Whether the engines are told apart, so that it may end early. */
  readonly isDecided: (records: readonly EngineRecord[], errorShare: number) => boolean;
  /** Time after loading; the fewest starts may take longer. */
  readonly seconds: number;
  /** Default: `STARTS_MIN`. */
  readonly startsMin?: number;
  readonly clock: Clock;
  readonly signal: AbortSignal;
  /** Called after each start with the number of starts to come, and their time. */
  readonly onPlan: (startsLeft: number, leftMs: number) => void;
}

interface Measured {
  readonly records: readonly EngineRecord[];
  /** Part of the allowed error that belongs to the look that ended the measurement. */
  readonly errorShare: number;
  /** The mean time of one start of all engines. */
  readonly startSeconds: number;
}

/** Loads the records, and starts the engines until the time is up or they are told apart. */
export async function measure(
  run: Starts,
  { isDecided, seconds, startsMin = STARTS_MIN, clock, signal, onPlan }: MeasureOptions,
): Promise<Measured> {
  const { records } = run;
  await run.load();
  const startNs = clock.now();
  let hasLooked = false;
  let startSeconds = 0;
  for (let starts = 1; !signal.aborted; starts++) {
    await run.start();
    if (records.every(({ failure }) => failure !== undefined)) break;
    startSeconds = (clock.now() - startNs) / 1e9 / starts;
    const wanted = Math.max(startsMin, Math.floor(seconds / startSeconds));
    if (starts >= wanted || signal.aborted) break;
    onPlan(wanted - starts, (wanted - starts) * startSeconds * 1000);
    if (hasLooked || starts < STARTS_MIN || starts < wanted / 2) continue;
    hasLooked = true;
    if (isDecided(records, EARLY_ERROR_SHARE)) {
      return { records, errorShare: EARLY_ERROR_SHARE, startSeconds };
    }
  }
  return { records, errorShare: 1 - EARLY_ERROR_SHARE, startSeconds };
}

/**
 * Estimates one start of all engines in a run with much more time. Such a run first makes its
 * starts as long as `longest`, and only then makes more of them.
 */
export function estimateLongestStartSeconds(
  { records, startSeconds }: Measured,
  { shape, workloads }: Pick<SideBySideOptions, "shape" | "workloads">,
  longest: StartShape,
): number {
  const engines = records.filter(({ failure }) => failure === undefined).length;
  return startSeconds + (engines * workloads.length * (startMs(longest) - startMs(shape))) / 1000;
}

/** Starts per bound: the curve shows where the disk begins to count, and ranks nothing. */
const CURVE_STARTS = 2;

interface CurveOptions {
  readonly workload: string;
  readonly dataBytes: number;
  readonly bounds: readonly { readonly memoryBytes: number; readonly cacheBytes: number }[];
  readonly signal: AbortSignal;
}

/** Measures the throughput under each bound; who needs more memory has no point there. */
export async function measureCurve(
  run: SideBySide,
  { workload, dataBytes, bounds, signal }: CurveOptions,
): Promise<CurvePoint[]> {
  const points: CurvePoint[] = [];
  // From much memory to little, since an engine that ends by its bound does not come back.
  for (const { memoryBytes, cacheBytes } of bounds) {
    const starts: ReadonlyMap<string, StartFigures>[] = [];
    while (starts.length < CURVE_STARTS && !signal.aborted) {
      starts.push(await run.startUnder(memoryBytes, cacheBytes));
    }
    for (const engine of starts.at(-1)?.keys() ?? []) {
      const figures = starts.flatMap((each) => each.get(engine) ?? []);
      const rows = figures.map((start) => start.rows.get(workload)!);
      const { deviceBytesRead } = mergeCosts(rows.flatMap(({ costs }) => costs ?? []));
      const operations = sum(rows.map((row) => row.operations));
      points.push({
        ...{ engine, memoryBytes, dataPerMemory: dataBytes / memoryBytes },
        opsPerSec: sum(rows.map((row) => row.opsPerSec)) / rows.length,
        ...(deviceBytesRead === undefined ? {} : { deviceBytesRead: deviceBytesRead / operations }),
      });
    }
  }
  return points;
}
