// Divides the latency of slow operations among causes. All functions are pure.
//
// Each instant of an operation belongs to the first of these that covers it:
//  1. a write stall;
//  2. a sync that blocked the thread;
//  3. garbage collection;
//  4. an asynchronous sync that writes waited for;
//  5. waiting for a core;
//  6. the generator's queue, if the operation had not been sent yet;
//  7. otherwise it is unexplained.
// Once it is sent, a read waits for neither 1 nor 4. Before that it may queue behind a write.
//
// The system reports only the sum of the waits for a core within a stretch of time. An operation is
// charged with the part of that sum that cannot lie anywhere else, which is a lower bound.

import { CAUSES, type Cause, type Tail } from "../../../reports/model/explanation.ts";
import { countAtMost, type Interval, IntervalSet, type Pause } from "./intervals.ts";

export interface TimedOperation {
  readonly intendedNs: number;
  readonly sentNs: number;
  readonly doneNs: number;
  readonly isRead: boolean;
}

/** What happened during a run. A cause that could not be observed is undefined. */
export interface Pauses {
  readonly stalls?: readonly Interval[] | undefined;
  readonly syncs?:
    | { readonly blocking: readonly Interval[]; readonly awaited: readonly Interval[] }
    | undefined;
  readonly collections?: readonly Interval[] | undefined;
  /** In order of time, and without overlaps. */
  readonly coreWaits?: readonly Pause[] | undefined;
}

export interface ObservedRun {
  readonly startNs: number;
  readonly endNs: number;
  /** The number of all operations, of which `slowest` are a part. */
  readonly count: number;
  readonly slowest: readonly TimedOperation[];
  readonly timeline: readonly TimedOperation[];
  readonly pauses: Pauses;
  /** Whether several operations were in progress at once. */
  readonly isConcurrent?: boolean;
  readonly background: ReadonlyMap<string, readonly Interval[]>;
}

/** A percentile is reported only if at least this many operations lie above it. */
const SLOW_COUNT_MIN = 10;
export const OPERATIONS_MIN = 100 * SLOW_COUNT_MIN;

const PERCENTILES = [
  { percentile: 99, oneIn: 100 },
  { percentile: 99.9, oneIn: 1e3 },
  { percentile: 99.99, oneIn: 1e4 },
];

type CauseTimes = Record<Cause, number>;

/** A cause, and the union of its intervals with those of all causes that take precedence. */
type Layer = readonly [cause: Cause, union: IntervalSet];

function stackLayers(causes: readonly (readonly [Cause, readonly Interval[]])[]): Layer[] {
  const present = causes.filter(([, intervals]) => intervals.length > 0);
  const lists = present.map(([, intervals]) => intervals);
  return present.map(([cause], i) => [cause, new IntervalSet(...lists.slice(0, i + 1))]);
}

/** Adds the time that the layers cover to `times`, and returns the rest. */
function chargeLayers(times: CauseTimes, layers: readonly Layer[], [fromNs, toNs]: Interval) {
  let coveredNs = 0;
  for (const [cause, union] of layers) {
    const unionNs = Math.max(coveredNs, union.measureOverlap(fromNs, toNs));
    times[cause] += unionNs - coveredNs;
    coveredNs = unionNs;
  }
  return Math.max(0, toNs - fromNs - coveredNs);
}

class CoreWaits {
  readonly #waits: readonly Pause[];
  readonly #covered: IntervalSet;
  readonly #startsNs: number[];
  /** The sum of the charges for all stretches before each one. */
  readonly #beforeNs = [0];

  /** @param covered the time that belongs to other causes */
  constructor(waits: readonly Pause[], covered: IntervalSet) {
    this.#waits = waits;
    this.#covered = covered;
    this.#startsNs = waits.map(([startNs]) => startNs);
    for (const [i, [startNs, endNs]] of waits.entries()) {
      this.#beforeNs.push(this.#beforeNs[i]! + this.#measureOne(i, startNs, endNs));
    }
  }

  /** Returns a lower bound of the waiting time in an interval, outside other causes. */
  measure(fromNs: number, toNs: number): number {
    const first = Math.max(0, countAtMost(this.#startsNs, fromNs) - 1);
    const last = countAtMost(this.#startsNs, toNs) - 1;
    if (last < first) return 0;
    const firstNs = this.#measureOne(first, fromNs, toNs);
    if (last === first) return firstNs;
    const betweenNs = this.#beforeNs[last]! - this.#beforeNs[first + 1]!;
    return firstNs + betweenNs + this.#measureOne(last, fromNs, toNs);
  }

  #measureOne(index: number, fromNs: number, toNs: number): number {
    const [startNs, endNs, waitedNs] = this.#waits[index]!;
    const lowNs = Math.max(startNs, fromNs);
    const highNs = Math.min(endNs, toNs);
    const freeNs = highNs - lowNs - this.#covered.measureOverlap(lowNs, highNs);
    const elsewhereNs = endNs - startNs - freeNs;
    return Math.max(0, Math.min(freeNs, waitedNs - elsewhereNs));
  }
}

function createZeroTimes(): CauseTimes {
  return { core: 0, gc: 0, sync: 0, stall: 0, queue: 0, unexplained: 0 };
}

function createDivider(pauses: Pauses): (operation: TimedOperation) => CauseTimes {
  const blocking = [
    ["sync", pauses.syncs?.blocking ?? []],
    ["gc", pauses.collections ?? []],
  ] as const;
  const readLayers = stackLayers(blocking);
  const layers = stackLayers([
    ["stall", pauses.stalls ?? []],
    ...blocking,
    ["sync", pauses.syncs?.awaited ?? []],
  ]);
  const waits = new CoreWaits(pauses.coreWaits ?? [], layers.at(-1)?.[1] ?? new IntervalSet());
  return ({ intendedNs, sentNs, doneNs, isRead }) => {
    const times = createZeroTimes();
    const queuedNs = chargeLayers(times, layers, [intendedNs, sentNs]);
    const servedNs = chargeLayers(times, isRead ? readLayers : layers, [sentNs, doneNs]);
    times.core = Math.min(queuedNs + servedNs, waits.measure(intendedNs, doneNs));
    // A wait that may lie on either side of the send is taken from the queue first, so that it
    // never hides unexplained time.
    const coreQueuedNs = Math.min(queuedNs, times.core - waits.measure(sentNs, doneNs));
    times.queue = queuedNs - coreQueuedNs;
    times.unexplained = Math.max(0, servedNs - (times.core - coreQueuedNs));
    return times;
  };
}

/**
 * A concurrent operation may be waiting for something else while the thread pauses. If pauses take
 * the share r of the run, an operation of length D that they delayed by C is expected to overlap
 * them for O = C + r (D - C). This returns a function that charges only C.
 */
function createOverlapDiscount({ pauses, startNs, endNs }: ObservedRun) {
  const collections = new IntervalSet(pauses.collections ?? []);
  const runNs = {
    gc: collections.measureOverlap(startNs, endNs),
    core: new CoreWaits(pauses.coreWaits ?? [], collections).measure(startNs, endNs),
  };
  return (times: CauseTimes, latencyNs: number): CauseTimes => {
    for (const cause of ["gc", "core"] as const) {
      const share = runNs[cause] / (endNs - startNs);
      const excessNs = share < 1 ? Math.max(0, times[cause] - share * latencyNs) / (1 - share) : 0;
      // Rounding can lift it above the overlap if the operation lies within a pause.
      const causedNs = Math.min(excessNs, times[cause]);
      times.unexplained += times[cause] - causedNs;
      times[cause] = causedNs;
    }
    return times;
  };
}

function getLatencyNs({ intendedNs, doneNs }: TimedOperation): number {
  return doneNs - intendedNs;
}

/** Returns the percentiles for which enough operations were kept, each with their number. */
function choosePercentiles(count: number, keptCount: number) {
  const levels = PERCENTILES.map(({ percentile, oneIn }) => {
    return { percentile, count: Math.floor(count / oneIn) };
  }).filter((level) => level.count >= SLOW_COUNT_MIN && level.count <= keptCount);
  if (levels.length > 0) return levels;
  return [{ percentile: 100 * (1 - keptCount / count), count: keptCount }];
}

function compareBackground(run: ObservedRun, slow: readonly TimedOperation[], totalNs: number) {
  return [...run.background].flatMap(([kind, intervals]) => {
    const set = new IntervalSet(intervals);
    const runNs = set.measureOverlap(run.startNs, run.endNs);
    if (runNs === 0 || totalNs === 0) return [];
    let slowNs = 0;
    for (const { intendedNs, doneNs } of slow) slowNs += set.measureOverlap(intendedNs, doneNs);
    return [{ kind, slowShare: slowNs / totalNs, runShare: runNs / (run.endNs - run.startNs) }];
  });
}

/** Explains the slowest operations of a run that has at least OPERATIONS_MIN operations. */
export function attributeTail(run: ObservedRun): Tail {
  const { pauses } = run;
  const sources: Partial<Record<Cause, unknown>> = {
    stall: pauses.stalls,
    sync: pauses.syncs,
    gc: pauses.collections,
    core: pauses.coreWaits,
  };
  const observed = CAUSES.filter((cause) => !(cause in sources) || sources[cause] !== undefined);
  const keepObserved = (times: CauseTimes) =>
    Object.fromEntries(observed.map((cause) => [cause, times[cause]]));
  const divideOverlaps = createDivider(pauses);
  const discount = run.isConcurrent ? createOverlapDiscount(run) : (times: CauseTimes) => times;
  const divide = (operation: TimedOperation) =>
    discount(divideOverlaps(operation), getLatencyNs(operation));
  const sorted = run.slowest.toSorted((a, b) => getLatencyNs(b) - getLatencyNs(a));
  const [lowest, ...higher] = choosePercentiles(run.count, sorted.length).map((level) => {
    const sums = createZeroTimes();
    let totalNs = 0;
    for (const operation of sorted.slice(0, level.count)) {
      const times = divide(operation);
      for (const cause of CAUSES) sums[cause] += times[cause];
      totalNs += getLatencyNs(operation);
    }
    const thresholdNs = getLatencyNs(sorted[level.count - 1]!);
    return { ...level, thresholdNs, totalNs, causeNs: keepObserved(sums) };
  });
  return {
    ...lowest!,
    higher,
    background: compareBackground(run, sorted.slice(0, lowest!.count), lowest!.totalNs),
    timeline: run.timeline.map((operation) => ({
      startMs: (operation.intendedNs - run.startNs) / 1e6,
      durationNs: getLatencyNs(operation),
      causeNs: keepObserved(divide(operation)),
    })),
  };
}
