// The intervals of a row: their length, and their form in the result.
//
// A row of 100 ms needs enough points for a line over time, and a row of an hour not too many. So
// intervals last 100 ms in the first 2 s of a row, including warm-up, and 1 s after that. An
// interval ends at the first beat that comes at most SLACK_NS too early. It may be shorter when the
// warm-up, the row or a status line ends it, and longer when a store blocks the thread; each has
// its own start and duration.
//
// Encoding the histograms of an interval takes about a millisecond. Ten times per second, that
// would delay 1 % of the operations and so affect the 99th percentile. Intervals are therefore kept
// raw for a while and encoded later (recorder.ts).

import { encodeBase64 } from "../../reports/hdr/codec.ts";
import { Histogram } from "../../reports/hdr/histogram.ts";
import type { Interval } from "../../reports/model/result.ts";

const SHORT_NS = 1e8;
const LONG_NS = 1e9;
/** Intervals that start within this time after their row are short. */
const SHORT_UNTIL_NS = 2e9;
/** A beat that is early by up to this much still ends an interval. */
const SLACK_NS = 1e7;

/** Whether an interval is over. All arguments are readings of the same clock. */
export function isIntervalOver(rowStartNs: number, startNs: number, nowNs: number): boolean {
  const lengthNs = startNs - rowStartNs < SHORT_UNTIL_NS - SLACK_NS ? SHORT_NS : LONG_NS;
  return nowNs - startNs >= lengthNs - SLACK_NS;
}

/** The latencies of one series in an interval; the histograms are not modified afterwards. */
export interface IntervalSeries {
  readonly name: string;
  /** Whether the series is part of the figures over all operations. */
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
  readonly series: readonly IntervalSeries[];
}

/** An interval of one load generator, from which the interval of all of them can be made. */
export interface IntervalPart extends Interval {
  /**
   * Latencies over all operations, encoded. The histograms by operation do not add up to them: the
   * steps of a read-modify-write are among those.
   */
  readonly latencies?: string;
}

/**
 * Converts an interval to its form in the result.
 * @param isPart whether it will be merged with those of other generators.
 */
export function encodeInterval(raw: RawInterval, isPart: boolean): IntervalPart {
  const { series, ...interval } = raw;
  if (series.length === 0) return interval;
  const services = new HistogramMap();
  const responses = new HistogramMap();
  for (const { name, service, response } of series) {
    services.add(name, service);
    if (response !== undefined) responses.add(name, response);
  }
  const all = allOperations(raw);
  return {
    ...interval,
    ...(all === undefined ? {} : { latencyNs: all.summary() }),
    ...(isPart && all !== undefined ? { latencies: encodeBase64(all) } : {}),
    ...encodeByName(services, responses),
  };
}

/** The histograms by operation, in the form of the result; absent for a clock without any. */
export function encodeByName(services: HistogramMap, responses: HistogramMap): Partial<Interval> {
  const max = (histogram: Histogram) => histogram.max;
  return {
    ...(services.size > 0 && {
      serviceHistograms: services.mapped(encodeBase64),
      serviceMaxNs: services.mapped(max),
    }),
    ...(responses.size > 0 && {
      responseHistograms: responses.mapped(encodeBase64),
      responseMaxNs: responses.mapped(max),
    }),
  };
}

/** Latencies over all operations, response times in open loop; undefined when there are none. */
export function allOperations({ series }: RawInterval): Histogram | undefined {
  const counted = series.filter(({ counts }) => counts);
  const all = counted.map(({ response, service }) => response ?? service);
  return all.length === 0 ? undefined : sumOf(all);
}

export class HistogramMap {
  readonly #byName = new Map<string, Histogram>();

  get size(): number {
    return this.#byName.size;
  }

  /** Adds the counts to those of the name; the histogram itself is not kept. */
  add(name: string, histogram: Histogram): void {
    const present = this.#byName.get(name);
    if (present === undefined) this.#byName.set(name, histogram.copy());
    else present.add(histogram);
  }

  /** The histogram of a name; undefined when nothing was added to it. */
  get(name: string): Histogram | undefined {
    return this.#byName.get(name);
  }

  /** Names with their histograms, in the order of their first addition. */
  entries(): IterableIterator<[string, Histogram]> {
    return this.#byName.entries();
  }

  /** What `read` says of each histogram, by name. */
  mapped<T>(read: (histogram: Histogram) => T): Record<string, T> {
    return Object.fromEntries([...this.#byName].map(([name, each]) => [name, read(each)]));
  }
}

/** The sum of the histograms; a single one is returned itself. */
export function sumOf(histograms: readonly Histogram[]): Histogram {
  if (histograms.length === 1) return histograms[0]!;
  const sum = new Histogram();
  for (const histogram of histograms) sum.add(histogram);
  return sum;
}
