// Collects an engine's events during a measurement (one result row), and samples its statistics
// about once a second.

import type { EngineStats } from "../../../engines/engine.ts";
import type { Clock } from "../../../engines/storage/machine.ts";
import { sum } from "../../../engines/sum.ts";
import { mergeEvents } from "../../../reports/analysis/events.ts";
import type { RowEvent, RowSample } from "../../../reports/model/result.ts";
import type { Costs } from "../costs/costs.ts";
import type { WatchedEvent } from "../store.ts";

const EVENTS_MAX = 1000;
/**
 * Bounds the memory for engines that never end their events. No correct engine has this many open
 * at a time.
 */
const OPEN_MAX = 256;

/** An event that has not ended. */
export interface OpenEvent {
  readonly kind: WatchedEvent["kind"];
  readonly id: number;
  readonly detail: string | undefined;
  readonly startNs: number;
}

/**
 * Logs an engine's events during measurements, pairing the begin of each event with its end.
 *
 * Invariants:
 * I1. Only events of the most recently opened engine are accepted, because ids are unique only
 *     until the engine is reopened.
 * I2. An event that began before a row or ends after it is also part of the row, with a negative
 *     start or without an end.
 * I3. At most OPEN_MAX events are open and at most about EVENTS_MAX are kept. Short events are
 *     merged (reports/analysis/events.ts); those that cannot be merged are counted as dropped.
 */
export class EventLog {
  readonly #clock: Clock;
  #generation = 0;
  #open: OpenEvent[] = [];
  #rowStartNs: number | undefined;
  #events: RowEvent[] = [];
  #dropped = 0;

  constructor(clock: Clock) {
    this.#clock = clock;
  }

  /** Events in progress, the oldest first. */
  get open(): readonly OpenEvent[] {
    return this.#open;
  }

  /** Number of events that ended in this row, by kind, in the order of their first end. */
  get endedByKind(): ReadonlyMap<string, number> {
    const counts = new Map<string, number>();
    for (const { kind, count } of this.#events) {
      counts.set(kind, (counts.get(kind) ?? 0) + (count ?? 1));
    }
    return counts;
  }

  /**
   * Returns the `onEvent` callback for a newly opened engine, and drops the open events of the
   * previous engine.
   */
  listen(): (event: WatchedEvent) => void {
    const generation = ++this.#generation;
    this.#open = [];
    return (event) => {
      if (generation === this.#generation) this.#record(event);
    };
  }

  beginRow(startNs: number): void {
    this.#rowStartNs = startNs;
    this.#events = [];
    this.#dropped = 0;
  }

  /** Returns the events of the row, sorted by start time, and the number of dropped events. */
  endRow(): { readonly events: RowEvent[]; readonly dropped: number } {
    const events = mergeEvents(this.#events, EVENTS_MAX);
    const rowStartNs = this.#rowStartNs ?? 0;
    for (const { kind, detail, startNs } of this.#open) {
      const startMs = toMilliseconds(startNs - rowStartNs);
      events.push({ kind, startMs, ...(detail === undefined ? {} : { detail }) });
    }
    events.sort((a, b) => a.startMs - b.startMs);
    this.#rowStartNs = undefined;
    this.#events = [];
    return { events, dropped: this.#dropped };
  }

  #record(event: WatchedEvent): void {
    const nowNs = this.#clock.now();
    if (event.phase === "begin") this.#begin(event, nowNs);
    else this.#end(event, nowNs);
  }

  #begin({ kind, id, detail }: WatchedEvent, startNs: number): void {
    if (this.#open.length >= OPEN_MAX) this.#dropped++;
    else this.#open.push({ kind, id, detail, startNs });
  }

  #end(event: WatchedEvent, nowNs: number): void {
    const index = this.#open.findIndex(({ id }) => id === event.id);
    // The begin event was either dropped, and so already counted, or never reported.
    if (index < 0) {
      if (this.#open.length < OPEN_MAX) this.#dropped++;
      return;
    }
    const { kind, startNs, detail: beginDetail } = this.#open[index]!;
    this.#open.splice(index, 1);
    const rowStartNs = this.#rowStartNs;
    if (rowStartNs === undefined) return;
    const detail = event.detail ?? beginDetail;
    this.#events.push({
      kind,
      startMs: toMilliseconds(startNs - rowStartNs),
      endMs: toMilliseconds(nowNs - rowStartNs),
      ...(detail === undefined ? {} : { detail }),
      ...(event.bytes === undefined ? {} : { bytes: event.bytes }),
    });
    // Merge down to half the limit so that merging is rare: its cost grows with the number of
    // events.
    if (this.#events.length > EVENTS_MAX) this.#events = mergeEvents(this.#events, EVENTS_MAX / 2);
  }
}

/** Converts to milliseconds, rounded to the microsecond. */
function toMilliseconds(ns: number): number {
  return Math.round(ns / 1000) / 1000;
}

const SAMPLES_MAX = 240;
const SAMPLE_INTERVAL_NS = 1e9;
/** A heartbeat that is early by up to this much still takes a sample. */
const SLACK_NS = 1e7;
/**
 * Sampling may take 1 / COST_DIVISOR of the time, so that the delays it causes in open loop do not
 * affect the 99.9th percentile.
 */
const COST_DIVISOR = 1000;
const WAIT_NS_MAX = 10e9;

/** Resources used from the start of the measured part up to a sample, and the memory at it. */
export type UsageSoFar = Partial<
  Pick<Costs, "cpuNs" | "deviceBytesRead" | "deviceBytesWritten"> & { anonymousBytes: number }
>;

/**
 * Ratios and means since the engine was opened. They are not sampled, because their values for each
 * interval can be derived from the sampled counters.
 */
const SINCE_OPEN = [
  ...["writeAmplification", "readAmplification", "spaceAmplification"],
  ...["hitLatencyNs", "missLatencyNs"],
];

/** Statistics that are broken down by category. Samples keep their totals. */
const CATEGORISED_STATS = ["memoryBytes", "bytesWritten", "bytesRead"] as const;

/**
 * Samples an engine's statistics, including engine-specific ones, about once a second during a
 * measurement.
 *
 * A sample is taken between two operations, at a heartbeat of the run, and the total time spent on
 * sampling is recorded in the row. Counters are cumulative since the engine was opened.
 *
 * Invariants:
 * I1. There are at most SAMPLES_MAX samples: when there are more, every second sample is dropped
 *     and the interval doubles. The first and the last are always kept.
 * I2. Sampling takes at most about 1 / COST_DIVISOR of the time, unless that would put samples more
 *     than WAIT_NS_MAX apart. The cheaper of the last two samples sets the interval, so that a
 *     single slow sample has no effect.
 */
export class SampleSeries {
  readonly #clock: Clock;
  #rowStartNs = 0;
  #samples: RowSample[] = [];
  #intervalNs = SAMPLE_INTERVAL_NS;
  #nextNs = 0;
  #costNs = 0;
  #lastCostNs = Number.POSITIVE_INFINITY;

  constructor(clock: Clock) {
    this.#clock = clock;
  }

  /** The start of the row, just after the first sample was taken. */
  get rowStartNs(): number {
    return this.#rowStartNs;
  }

  /** Takes the first sample, after which the row starts. Returns the same as `take`. */
  begin(read: () => EngineStats): EngineStats | undefined {
    this.#samples = [];
    this.#intervalNs = SAMPLE_INTERVAL_NS;
    this.#costNs = 0;
    this.#lastCostNs = Number.POSITIVE_INFINITY;
    this.#rowStartNs = this.#clock.now();
    const stats = this.take(this.#rowStartNs, read);
    this.#rowStartNs = this.#clock.now();
    return stats;
  }

  isDue(nowNs: number): boolean {
    return nowNs >= this.#nextNs - SLACK_NS;
  }

  /**
   * Reads the engine's statistics, stores the numeric ones as a sample, and returns all of them. If
   * reading fails, returns undefined and stops sampling for this row, because a failed sample must
   * not end the run.
   *
   * @param readUsage returns resource usage to add to the sample
   */
  take(nowNs: number, read: () => EngineStats, readUsage: () => UsageSoFar = () => ({})) {
    const beganNs = this.#clock.now();
    let stats: EngineStats;
    try {
      stats = read();
    } catch {
      this.#nextNs = Number.POSITIVE_INFINITY;
      return undefined;
    }
    const atMs = Math.max(0, toMilliseconds(nowNs - this.#rowStartNs));
    this.#samples.push({ atMs, stats: { ...extractNumericStats(stats), ...readUsage() } });
    if (this.#samples.length > SAMPLES_MAX) {
      this.#samples = this.#samples.filter((_, i) => i % 2 === 0);
      this.#intervalNs *= 2;
    }
    const costNs = this.#clock.now() - beganNs;
    this.#costNs += costNs;
    const cheaperNs = Math.min(costNs, this.#lastCostNs);
    this.#lastCostNs = costNs;
    const waitNs = Math.min(WAIT_NS_MAX, COST_DIVISOR * cheaperNs);
    this.#nextNs = nowNs + Math.max(this.#intervalNs, waitNs);
    return stats;
  }

  end(): { readonly samples: RowSample[]; readonly costMs: number } {
    return { samples: this.#samples, costMs: toMilliseconds(this.#costNs) };
  }
}

function extractNumericStats(stats: EngineStats): Record<string, number> {
  const numbers: Record<string, number> = {};
  for (const [name, value] of Object.entries(stats)) {
    const isKept = typeof value === "number" && Number.isFinite(value);
    if (isKept && !SINCE_OPEN.includes(name)) numbers[name] = value;
  }
  for (const name of CATEGORISED_STATS) {
    const parts = stats[name];
    if (parts !== undefined) numbers[name] = sumCategories(parts);
  }
  // Keep the written bytes by category too, so that compaction writes can be shown separately.
  for (const [part, bytes] of Object.entries(stats.bytesWritten ?? {})) {
    numbers[`bytesWritten.${part}`] = bytes;
  }
  return numbers;
}

/** Returns the total of a statistic that is broken down by category. */
export function sumCategories(parts: Readonly<Record<string, number>>): number {
  return sum(Object.values(parts));
}
