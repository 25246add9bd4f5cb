// Decides when a warm-up may end. It looks only at the warm-up, so it cannot select lucky samples.
//
// A warm-up keeps the reads of its workload. Leaving them out did not shorten it, because `lsm`
// needs the time to be compiled, however many writes it gets.

import { mean } from "../../../reports/analysis/statistics/noise.ts";

/** The rates of the last two parts of the warm-up may differ by this factor, or by their noise. */
const TOLERANCE = 1.05;
const STANDARD_ERRORS = 2;
/** The first window includes the start, and each of the two parts needs two more. */
const WINDOWS_MIN = 5;
/** V8 compiles in several tiers, and the rate of a new process levels off between them. */
const NEW_PROCESS_WINDOWS_MIN = 10;
/** For normal noise, the median difference of neighbours is this many standard deviations. */
const MEDIAN_STEP_PER_DEVIATION = 0.954;

/** A new store has no dead records, so it is overwritten several times. */
const WRITES_PER_RECORD = { wanted: 4, worthwhile: 1 };
/**
 * A reopened store cycles through its write buffers and logs before it has its lasting rate. Pebble
 * is a sixth slower until then.
 */
const WRITES_PER_CACHED_RECORD = { wanted: 1, worthwhile: 0.5 };
/** V8 compiles an engine's compactions for seconds, and the rate rises too slowly to tell. */
const NEW_PROCESS_WRITING_NS_MIN = 3.5e9;
/** After a sync, the first write to each mapped page is a fault, which slows LMDB by a third. */
const WRITING_NS_MIN = 5e8;
/** The rest of a short warm-up is needed to tell whether its rate is steady. */
const WAITING_FRACTION_MAX = 0.8;
/** A workload that writes less than this could not overwrite its store in any warm-up. */
const WRITE_FRACTION_MIN = 0.1;

export interface WarmupCounts {
  readonly ns: number;
  readonly operations: number;
  readonly writes: number;
}

interface WarmupPlan {
  readonly records: number;
  /** The records that would fill the engine's cache, which also sizes its write buffers. */
  readonly cachedRecords: number;
  /** The time after which the warm-up ends in any case. */
  readonly limitNs: number;
  readonly isNewProcess: boolean;
  readonly isNative: boolean;
  /** Whether the previous run has done all that a warm-up with writes is for. */
  readonly isWarmForWrites?: boolean;
}

export function isWritingMuch(writes: number, operations: number): boolean {
  return writes >= WRITE_FRACTION_MIN * operations;
}

export class WarmupCheck {
  /** Whether the rate has been steady at any time. */
  wasSteady = false;
  readonly #plan: WarmupPlan;
  readonly #windowsMin: number;
  readonly #writingNsMin: number;
  #startNs: number | undefined;
  /** The logarithm of the rate in each window. */
  readonly #rates: number[] = [];
  #last: WarmupCounts | undefined;

  constructor(plan: WarmupPlan) {
    this.#plan = plan;
    this.#windowsMin = plan.isNewProcess ? NEW_PROCESS_WINDOWS_MIN : WINDOWS_MIN;
    const isCompiling = plan.isNewProcess && !plan.isNative;
    const wantedNs = isCompiling ? NEW_PROCESS_WRITING_NS_MIN : WRITING_NS_MIN;
    this.#writingNsMin = Math.min(wantedNs, WAITING_FRACTION_MAX * plan.limitNs);
  }

  /** Adds the window that ends with these counts, and returns whether the warm-up may end. */
  add(counts: WarmupCounts): boolean {
    const { ns, operations, writes } = counts;
    this.#startNs ??= ns;
    const last = this.#last;
    if (last !== undefined && operations === last.operations) return false;
    this.#last = counts;
    if (last === undefined) return false;
    this.#rates.push(Math.log((operations - last.operations) / (ns - last.ns)));
    const isWriting = !this.#plan.isWarmForWrites && isWritingMuch(writes, operations);
    const isCompiled = !isWriting || ns - this.#startNs >= this.#writingNsMin;
    const isSteady = isCompiled && this.isLongEnough && hasLevelledOff(this.#rates);
    this.wasSteady ||= isSteady;
    const { records, cachedRecords, limitNs } = this.#plan;
    const reachable = (writes * limitNs) / (ns - this.#startNs);
    // A wait that cannot get near its goal would change little.
    const isDone = (count: number, { wanted, worthwhile }: typeof WRITES_PER_RECORD) => {
      return writes >= wanted * count || reachable < worthwhile * count;
    };
    const hasWritten =
      isDone(records, WRITES_PER_RECORD) &&
      isDone(Math.min(cachedRecords, records), WRITES_PER_CACHED_RECORD);
    return isSteady && (!isWriting || hasWritten);
  }

  /** Whether the warm-up was long enough to tell if its rate was steady. */
  get isLongEnough(): boolean {
    return this.#rates.length >= this.#windowsMin;
  }
}

/** Compares the last quarter of the windows with the quarter before it. */
function hasLevelledOff(rates: readonly number[]): boolean {
  const count = Math.max(2, Math.floor(rates.length / 4));
  const recent = rates.slice(-2 * count);
  const steps = recent.slice(1).map((rate, i) => Math.abs(rate - recent[i]!));
  const change = mean(recent.slice(count)) - mean(recent.slice(0, count));
  // A trend would count as noise, so its part of each step is left out.
  const step = steps.sort((a, b) => a - b)[count - 1]! - Math.abs(change) / count;
  const error = (step / MEDIAN_STEP_PER_DEVIATION) * Math.sqrt(2 / count);
  return Math.abs(change) <= Math.max(Math.log(TOLERANCE), STANDARD_ERRORS * error);
}
