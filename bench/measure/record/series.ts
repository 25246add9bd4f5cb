// Collects latencies by operation name.
//
// A latency is recorded once, in the histograms of the current interval. When the interval ends,
// their counts are packed; they are added to the totals later.

import { Histogram } from "../../../reports/hdr/histogram.ts";
import {
  type HistogramsByName,
  type IntervalSeries,
  sumByName,
  sumHistograms,
} from "./interval.ts";
import { PackedCounts } from "./packed-counts.ts";

/** The latencies of one operation since the previous status line. */
export interface OperationStatus {
  readonly operation: string;
  readonly histogram: Histogram;
}

/** Unpacks the latencies of an interval. They are valid until the next ones of the series are. */
export type PackedSeries = () => IntervalSeries;

/**
 * The latencies of one operation. Its steps (such as the read of a read-modify-write) and value
 * checks have separate series.
 */
export class LatencySeries {
  readonly name: string;
  /** Whether the series is included in the overall latencies, across all operation types. */
  readonly counts: boolean;
  readonly service = new Histogram();
  readonly response: Histogram | undefined;
  readonly totalService = new Histogram();
  readonly totalResponse: Histogram | undefined;
  readonly status: Histogram | undefined;
  readonly #unpacked = { service: new Histogram(), response: new Histogram() };

  constructor(name: string, counts: boolean, openLoop: boolean, status: boolean) {
    this.name = name;
    this.counts = counts;
    this.response = openLoop ? new Histogram() : undefined;
    this.totalResponse = openLoop ? new Histogram() : undefined;
    this.status = status ? new Histogram() : undefined;
  }

  /** Returns and resets the latencies of the ending interval; undefined when there are none. */
  takeInterval(): PackedSeries | undefined {
    if (this.service.totalCount === 0) return undefined;
    this.status?.add(this.service);
    const service = new PackedCounts(this.service);
    const response = this.response && new PackedCounts(this.response);
    return () => ({
      name: this.name,
      counts: this.counts,
      service: service.unpack(this.#unpacked.service),
      response: response?.unpack(this.#unpacked.response),
    });
  }
}

export interface SeriesTotals {
  /** Service times by name. */
  readonly services: HistogramsByName;
  /** Response times by name; empty in closed loop. */
  readonly responses: HistogramsByName;
  /** Overall latencies (response times in open loop); undefined if there are none. */
  readonly all: Histogram | undefined;
}

/** The series of a recorder. */
export class SeriesList {
  readonly #openLoop: boolean;
  readonly #status: boolean;
  readonly #all: LatencySeries[] = [];

  /** @param status whether to keep the data for `takeStatus`. */
  constructor(openLoop: boolean, status: boolean) {
    this.#openLoop = openLoop;
    this.#status = status;
  }

  /** Returns the series with this `name` and `counts` flag, creating it if necessary. */
  findOrCreate(name: string, counts: boolean): LatencySeries {
    const present = this.#all.find((each) => each.name === name && each.counts === counts);
    if (present !== undefined) return present;
    const series = new LatencySeries(name, counts, this.#openLoop, this.#status);
    this.#all.push(series);
    return series;
  }

  takeInterval(): PackedSeries[] {
    return this.#all.map((each) => each.takeInterval()).filter((taken) => taken !== undefined);
  }

  /** Adds the latencies of an interval to the totals. */
  addToTotals(taken: readonly IntervalSeries[]): void {
    for (const { name, counts, service, response } of taken) {
      const series = this.findOrCreate(name, counts);
      series.totalService.add(service);
      if (response !== undefined) series.totalResponse!.add(response);
    }
  }

  computeTotals(): SeriesTotals {
    const services = sumByName(this.#all, ({ totalService }) => totalService);
    const responses = sumByName(this.#all, ({ totalResponse }) => totalResponse);
    const counted = this.#all.filter(({ counts }) => counts);
    const all = sumHistograms(
      counted.map(({ totalResponse, totalService }) => totalResponse ?? totalService),
    );
    return { services, responses, all: all.totalCount === 0 ? undefined : all };
  }

  /** Copies of the histograms since the last call, up to the end of the last interval. */
  takeStatus(): OperationStatus[] {
    const recent = this.#all.filter(({ status }) => status !== undefined && status.totalCount > 0);
    const byName = sumByName(recent, ({ status }) => status!.copy());
    for (const { status } of recent) status!.reset();
    return [...byName].map(([operation, histogram]) => ({ operation, histogram }));
  }
}
