// Divides a measurement (one result row) into time intervals, and encodes them for the result.
//
// A run of 100 ms needs enough points for a time series, and a run of an hour must not have too
// many. So intervals last 100 ms for the first 2 s, including the warm-up, and 1 s after that. An
// interval ends at the first heartbeat that is at most SLACK_NS early. It may be shorter when the
// end of the warm-up, the end of the run or a status line cuts it off, and longer when a store
// blocks the thread, so each interval records its own start and duration.
//
// Encoding the histograms of an interval takes about a millisecond. Doing that ten times per second
// would delay 1 % of the operations and so affect the 99th percentile. Intervals are therefore kept
// raw for a while and encoded later (recorder.ts).

import { encodeBase64 } from "../../../reports/hdr/codec.ts";
import { Histogram } from "../../../reports/hdr/histogram.ts";
import type { Interval } from "../../../reports/model/result.ts";

const SHORT_NS = 1e8;
const LONG_NS = 1e9;
/** Intervals that start within this time of the start of the run are short. */
const SHORT_UNTIL_NS = 2e9;
/** A heartbeat that is early by up to this much still ends an interval. */
const SLACK_NS = 1e7;
const SCRATCH_SUM = new Histogram();

/** Whether an interval is over. All arguments are readings of the same clock. */
export function isIntervalOver(rowStartNs: number, startNs: number, nowNs: number): boolean {
  const lengthNs = startNs - rowStartNs < SHORT_UNTIL_NS - SLACK_NS ? SHORT_NS : LONG_NS;
  return nowNs - startNs >= lengthNs - SLACK_NS;
}

export type HistogramsByName = ReadonlyMap<string, Histogram>;

/** The latencies of one series in an interval. */
export interface IntervalSeries {
  readonly name: string;
  /** Whether the series is included in the overall latencies, across all operation types. */
  readonly counts: boolean;
  /** Service times, never empty. */
  readonly service: Histogram;
  /** Response times; undefined in closed loop. */
  readonly response: Histogram | undefined;
}

/** An interval with its histograms not yet encoded. */
export interface RawInterval {
  readonly startMs: number;
  readonly durationMs: number;
  readonly warmup: boolean;
  readonly operations: number;
  readonly errors: number;
  readonly checkedReads?: number;
  readonly staleReads?: number;
  readonly series: readonly IntervalSeries[];
}

/**
 * An interval of one load generator, with the data needed to merge it with those of other
 * generators.
 */
export interface IntervalPart extends Interval {
  /**
   * The encoded overall latencies. They cannot be derived by summing the per-operation histograms,
   * which also contain the individual steps of a read-modify-write.
   */
  readonly latencies?: string;
}

/**
 * Converts an interval to its form in the result.
 *
 * @param isPart whether the interval will be merged with those of other load generators
 */
export function encodeInterval(raw: RawInterval, isPart: boolean): IntervalPart {
  const { series, ...interval } = raw;
  if (series.length === 0) return interval;
  // Copies of the histograms would be megabytes of garbage, and count as the store's memory.
  const services = sumByName(series, ({ service }) => service);
  const responses = sumByName(series, ({ response }) => response);
  const all = computeOverallLatencies(raw, isPart ? undefined : SCRATCH_SUM);
  return {
    ...interval,
    ...(all === undefined ? {} : { latencyNs: all.summary() }),
    ...(isPart && all !== undefined ? { latencies: encodeBase64(all) } : {}),
    ...encodeByName(services, responses),
  };
}

/**
 * Encodes the per-operation histograms for the result. Omits service or response times if none were
 * recorded.
 */
export function encodeByName(
  services: HistogramsByName,
  responses: HistogramsByName,
): Partial<Interval> {
  const mapValues = <T>(all: HistogramsByName, read: (histogram: Histogram) => T) =>
    Object.fromEntries([...all].map(([name, histogram]) => [name, read(histogram)]));
  return {
    ...(services.size > 0 && {
      serviceHistograms: mapValues(services, encodeBase64),
      serviceMaxNs: mapValues(services, ({ max }) => max),
    }),
    ...(responses.size > 0 && {
      responseHistograms: mapValues(responses, encodeBase64),
      responseMaxNs: mapValues(responses, ({ max }) => max),
    }),
  };
}

/** Returns the overall latencies (response times in open loop), or undefined if there are none. */
export function computeOverallLatencies(
  { series }: RawInterval,
  scratch?: Histogram,
): Histogram | undefined {
  const counted = series.filter(({ counts: isInOverall }) => isInOverall);
  const all = counted.map(({ response, service }) => response ?? service);
  return all.length === 0 ? undefined : sumHistograms(all, scratch);
}

/** Returns the sum for each name, which may be one of the given histograms, and not a copy. */
export function sumByName<Series extends { readonly name: string }>(
  series: readonly Series[],
  select: (series: Series) => Histogram | undefined,
): HistogramsByName {
  const sums = new Map<string, Histogram>();
  for (const [name, same] of Map.groupBy(series, ({ name }) => name)) {
    const histograms = same.flatMap((each) => select(each) ?? []);
    if (histograms.length > 0) sums.set(name, sumHistograms(histograms));
  }
  return sums;
}

/**
 * Returns the sum of the histograms. A single histogram is returned as is, not copied.
 *
 * @param scratch is overwritten with the sum, instead of allocating one
 */
export function sumHistograms(histograms: readonly Histogram[], scratch?: Histogram): Histogram {
  if (histograms.length === 1) return histograms[0]!;
  const sum = scratch ?? new Histogram();
  sum.reset();
  for (const histogram of histograms) sum.add(histogram);
  return sum;
}
