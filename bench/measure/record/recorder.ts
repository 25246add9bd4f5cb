// Records the latencies of operations: one histogram per kind and outcome, divided into intervals
// (interval.ts). An operation is recorded only once, in the histogram of its interval; totals are
// the sums over intervals.
//
// Closed loop records only the service time (from send to completion). Open loop also records the
// response time (from the intended send time to completion).
//
// Invariants:
// I1. The metrics of the result row cover exactly the intervals that are not marked as warm-up.
// I2. A workload operation is counted once in `operations`, and causes at most one counted error.
//     Its steps (the read and update within a read-modify-write) and extras (value checks) are
//     recorded in addition. A call with several keys has one latency, and counts each of its keys.
// I3. A completed interval is either raw, or encoded and included in the totals. The raw intervals
//     are the newest, at most RAW_INTERVALS_MAX.
// I4. The overall latencies exclude failed operations: a rejection may be immediate and a timeout
//     slow, and neither reflects the speed of the store.

import assert from "node:assert/strict";
import { EngineError, getErrorMessage } from "../../../engines/errors.ts";
import { sum } from "../../../engines/sum.ts";
import { UPDATE_WRITE } from "../../../reports/analysis/metrics/latencies.ts";
import { encodeBase64 } from "../../../reports/hdr/codec.ts";
import type { Histogram } from "../../../reports/hdr/histogram.ts";
import type { Latency, OperationResult } from "../../../reports/model/result.ts";
import { OPERATION_NAMES, OperationKind } from "../../../workloads/workload.ts";
import { selectForClient } from "../loops/centres.ts";
import { OUTCOME_NAMES, Outcome } from "../target.ts";
import {
  computeOverallLatencies,
  encodeInterval,
  type IntervalPart,
  isIntervalOver,
  type RawInterval,
} from "./interval.ts";
import {
  type LatencySeries,
  type OperationStatus,
  type PackedSeries,
  SeriesList,
  type SeriesTotals,
} from "./series.ts";

/** Measurements other than workload operations. They lie between OperationKind and the steps. */
export const ExtraMeasurement = { verify: 6, scanPerRecord: 7, expire: 8, updateWrite: 9 } as const;
export type ExtraMeasurement = (typeof ExtraMeasurement)[keyof typeof ExtraMeasurement];

const NAMES: readonly string[] = [
  ...OPERATION_NAMES,
  "VERIFY",
  "SCAN-LATENCY-PER-RECORD",
  "EXPIRE",
  UPDATE_WRITE,
];

export interface RecorderOptions {
  /** Whether to record latencies, not only counts. */
  readonly latency: boolean;
  /** Whether to record response times too. */
  readonly openLoop: boolean;
  readonly startNs: number;
  /** Whether a read that finds nothing fails and has a separate histogram (YCSB). */
  readonly notFoundFails: boolean;
  /** Whether a warm-up precedes the measurement, until `beginMeasurement` is called. */
  readonly warmup?: boolean;
  /** Whether to keep the data for `takeStatus`. */
  readonly status?: boolean;
  /** Whether this is one of several load generators, whose recordings will be merged. */
  readonly isPart?: boolean;
  /** The names of the kinds from FIRST_STEP_KIND upwards. */
  readonly stepNames?: readonly string[] | undefined;
  /** Called at the end of the warm-up, if there is one. */
  readonly onMeasurement?: (() => void) | undefined;
}

const OUTCOME_COUNT = OUTCOME_NAMES.length;
/** The write of a read-modify-write is also recorded as an update. */
const WRITE_KINDS = [OperationKind.update, OperationKind.insert, OperationKind.delete];
const ERROR_SAMPLES_MAX = 5;
/** Larger than the number of short intervals, so that no interval is encoded during a short run. */
const RAW_INTERVALS_MAX = 32;

type PackedInterval = Omit<RawInterval, "series"> & { readonly series: readonly PackedSeries[] };

function unpackInterval(packed: PackedInterval): RawInterval {
  return { ...packed, series: packed.series.map((unpack) => unpack()) };
}

export interface Recording {
  readonly elapsedNs: number;
  readonly operations: number;
  /** Absent unless there were fewer calls than operations. */
  readonly calls?: number;
  readonly errors: number;
  /** Time that clients spent in operations that failed; absent if none did. */
  readonly failedNs?: number;
  readonly errorSamples: string[];
  /** Overall latencies of the operations that did not fail; undefined if there are none. */
  readonly latencies?: Histogram | undefined;
  readonly latencyNs: Latency | undefined;
  readonly perOperation: OperationResult[];
  /** See `Row`. */
  readonly perCentre?: Record<string, OperationResult[]> | undefined;
  readonly intervals: IntervalPart[];
  readonly warmup: { readonly operations: number; readonly ms: number };
}

export class Recorder {
  /** The names of the operations, by kind. */
  readonly #names: readonly string[];
  readonly #latency: boolean;
  readonly #openLoop: boolean;
  readonly #options: RecorderOptions;
  readonly #list: SeriesList;
  /** Series by kind and outcome; the main series of a kind is at its outcome `ok`. */
  readonly #series: (LatencySeries | undefined)[];
  readonly #stepSeries: (LatencySeries | undefined)[];
  /** Number of operations by kind and outcome, which YCSB prints as "Return=OK" and so on. */
  readonly #returns: Float64Array;
  readonly #intervals: IntervalPart[] = [];
  readonly #rawIntervals: PackedInterval[] = [];
  readonly #errorSamples: string[] = [];
  readonly #startNs: number;
  #measuredFromNs: number;
  #intervalStartNs: number;
  #intervalOperations = 0;
  #intervalErrors = 0;
  #intervalCheckedReads = 0;
  #intervalStaleReads = 0;
  #operations = 0;
  /** The operations that `addKeys` has counted. */
  #addedKeys = 0;
  #errors = 0;
  #failedNs = 0;
  /** Number of operations that succeeded up to the last rotation, including the warm-up. */
  #succeeded = 0;
  #isWarmingUp: boolean;
  #warmup = { operations: 0, ms: 0 };
  /** One for each data centre with clients, or none. They never end an interval. */
  #centres: readonly { readonly name: string; readonly recorder: Recorder }[] = [];
  /** The last recorded error, of any type. */
  lastError: unknown;

  constructor(options: RecorderOptions) {
    this.#options = options;
    this.#latency = options.latency;
    this.#openLoop = options.openLoop;
    this.#isWarmingUp = options.warmup === true;
    this.#startNs = options.startNs;
    this.#measuredFromNs = options.startNs;
    this.#intervalStartNs = options.startNs;
    this.#list = new SeriesList(options.openLoop, options.status === true);
    this.#names = [...NAMES, ...(options.stepNames ?? [])];
    const indexCount = this.#names.length * OUTCOME_COUNT;
    this.#returns = new Float64Array(indexCount);
    this.#series = new Array<LatencySeries | undefined>(indexCount).fill(undefined);
    this.#stepSeries = new Array<LatencySeries | undefined>(indexCount).fill(undefined);
  }

  /** Records an operation of the workload. In closed loop `intendedNs` equals `sentNs`. */
  record(
    kind: OperationKind,
    outcome: Outcome,
    intendedNs: number,
    sentNs: number,
    doneNs: number,
  ): void {
    const index = kind * OUTCOME_COUNT + outcome;
    this.#returns[index] = this.#returns[index]! + 1;
    this.#intervalOperations++;
    if (outcome >= Outcome.error) {
      this.#intervalErrors++;
      this.#failedNs += doneNs - sentNs;
    }
    if (!this.#latency) return;
    const isInOverall = outcome < Outcome.error;
    const series = this.#series[index] ?? this.#newSeries(this.#series, index, isInOverall);
    series.service.record(doneNs - sentNs);
    if (this.#openLoop) series.response!.record(doneNs - intendedNs);
  }

  /** Counts further keys of the call that was just recorded. */
  addKeys(kind: OperationKind, outcome: Outcome, count: number): void {
    const index = kind * OUTCOME_COUNT + outcome;
    this.#returns[index] = this.#returns[index]! + count;
    this.#intervalOperations += count;
    this.#addedKeys += count;
    if (outcome >= Outcome.error) this.#intervalErrors += count;
  }

  /**
   * Records one step of a multi-step operation under the step's own kind, such as the read of a
   * read-modify-write.
   */
  recordStep(kind: OperationKind, outcome: Outcome, sentNs: number, doneNs: number): void {
    this.#recordSecondary(kind * OUTCOME_COUNT + outcome, sentNs, sentNs, doneNs);
  }

  recordExtra(
    extra: ExtraMeasurement,
    outcome: Outcome,
    intendedNs: number,
    sentNs: number,
    doneNs: number,
  ): void {
    if (outcome >= Outcome.error) this.#intervalErrors++;
    this.#recordSecondary(extra * OUTCOME_COUNT + outcome, intendedNs, sentNs, doneNs);
  }

  /** Records `count` operations that together took `doneNs - sentNs`, dividing the time equally. */
  recordShared(kind: OperationKind, count: number, sentNs: number, doneNs: number): void {
    const index = kind * OUTCOME_COUNT + Outcome.ok;
    this.#returns[index] = this.#returns[index]! + count;
    this.#intervalOperations += count;
    if (!this.#latency) return;
    const series = this.#series[index] ?? this.#newSeries(this.#series, index, true);
    series.service.recordCount((doneNs - sentNs) / count, count);
  }

  /** Keeps the operations that `recordInCentre` gets apart, by the data centre of their client. */
  separateCentres(names: readonly string[]): void {
    const options = { ...this.#options, status: false, onMeasurement: undefined };
    this.#centres = names.map((name) => ({ name, recorder: new Recorder(options) }));
  }

  /** Adds an operation that was just recorded to those of its client's data centre. */
  recordInCentre(
    client: number,
    kind: OperationKind,
    outcome: Outcome,
    intendedNs: number,
    sentNs: number,
    doneNs: number,
  ): void {
    // In closed loop, the latency includes the wait for the thread.
    const startNs = this.#openLoop ? sentNs : intendedNs;
    this.#findCentre(client)?.record(kind, outcome, intendedNs, startNs, doneNs);
  }

  /** Records the write of an update that has first read its record. */
  recordUpdateWrite(client: number, intendedNs: number, sentNs: number, doneNs: number): void {
    for (const recorder of [this, this.#findCentre(client)])
      recorder?.recordExtra(ExtraMeasurement.updateWrite, Outcome.ok, intendedNs, sentNs, doneNs);
  }

  #findCentre(client: number): Recorder | undefined {
    if (this.#centres.length === 0) return undefined;
    return selectForClient(this.#centres, client).recorder;
  }

  /** Counts a read that was checked for staleness. It may be one step of an operation. */
  recordCheckedRead(isStale: boolean): void {
    this.#intervalCheckedReads++;
    if (isStale) this.#intervalStaleReads++;
  }

  recordError(error: unknown): void {
    this.lastError = error;
    if (this.#errorSamples.length >= ERROR_SAMPLES_MAX) return;
    const code = error instanceof EngineError ? `${error.code}: ` : "";
    const sample = code + getErrorMessage(error);
    if (!this.#errorSamples.includes(sample)) this.#errorSamples.push(sample);
  }

  /** Start of the current part, either the warm-up or the measurement. */
  get partStartNs(): number {
    return this.#measuredFromNs;
  }

  /** Ends the warm-up, and excludes everything recorded so far from the metrics. */
  beginMeasurement(nowNs: number): void {
    assert(
      this.#isWarmingUp,
      "the measurement must begin exactly once, after a warm-up (invariant I1)",
    );
    this.rotate(nowNs);
    this.#isWarmingUp = false;
    this.#warmup = { operations: this.#operations, ms: (nowNs - this.#startNs) / 1e6 };
    this.#operations = 0;
    this.#addedKeys = 0;
    this.#errors = 0;
    this.#failedNs = 0;
    this.#returns.fill(0);
    this.#measuredFromNs = nowNs;
    for (const { recorder } of this.#centres) recorder.beginMeasurement(nowNs);
    this.#options.onMeasurement?.();
  }

  /** Ends the current interval if it is long enough. Call it about ten times per second. */
  onHeartbeat(nowNs: number): void {
    if (isIntervalOver(this.#startNs, this.#intervalStartNs, nowNs)) this.rotate(nowNs);
  }

  /** Ends the current interval and begins the next, unless it has just begun. */
  rotate(nowNs: number): void {
    if (nowNs <= this.#intervalStartNs && this.#isIntervalEmpty) return;
    this.#rawIntervals.push({
      startMs: (this.#intervalStartNs - this.#startNs) / 1e6,
      durationMs: (nowNs - this.#intervalStartNs) / 1e6,
      warmup: this.#isWarmingUp,
      operations: this.#intervalOperations,
      errors: this.#intervalErrors,
      ...(this.#intervalCheckedReads > 0 && {
        checkedReads: this.#intervalCheckedReads,
        staleReads: this.#intervalStaleReads,
      }),
      series: this.#list.takeInterval(),
    });
    this.#operations += this.#intervalOperations;
    this.#errors += this.#intervalErrors;
    this.#succeeded += this.#intervalOperations - this.#intervalErrors;
    this.#intervalOperations = 0;
    this.#intervalErrors = 0;
    this.#intervalCheckedReads = 0;
    this.#intervalStaleReads = 0;
    this.#intervalStartNs = nowNs;
    if (this.#rawIntervals.length > RAW_INTERVALS_MAX) this.#encodeOldest();
  }

  /** Number of operations in the current part, either the warm-up or the measurement. */
  get operations(): number {
    return this.#operations + this.#intervalOperations;
  }

  /** Number of those operations that have written. */
  get writes(): number {
    return sum(WRITE_KINDS, (kind) => this.#returns[kind * OUTCOME_COUNT + Outcome.ok]!);
  }

  /** Number of operations that succeeded since the start, warm-up included. */
  get succeeded(): number {
    return this.#succeeded + this.#intervalOperations - this.#intervalErrors;
  }

  /** 99th percentile of the last completed interval; undefined without one or without latencies. */
  getRecentP99Ns(): number | undefined {
    const raw = this.#rawIntervals.at(-1);
    return raw === undefined
      ? undefined
      : computeOverallLatencies(unpackInterval(raw))?.valuesAtPercentiles([99])[0];
  }

  /** Copies of the histograms since the last call, up to the last rotation. */
  takeStatus(): OperationStatus[] {
    return this.#list.takeStatus();
  }

  /** Ends the last interval. The recorder must not be used afterwards. */
  finish(nowNs: number): Recording {
    if (!this.#isIntervalEmpty) this.rotate(nowNs);
    if (this.#isWarmingUp) this.beginMeasurement(nowNs);
    while (this.#rawIntervals.length > 0) this.#encodeOldest();
    const totals = this.#list.computeTotals();
    const centres = this.#centres.map(({ name, recorder }) => {
      return [name, recorder.finish(nowNs).perOperation] as const;
    });
    return {
      elapsedNs: nowNs - this.#measuredFromNs,
      operations: this.#operations,
      ...(this.#addedKeys > 0 && { calls: this.#operations - this.#addedKeys }),
      errors: this.#errors,
      ...(this.#failedNs > 0 && { failedNs: this.#failedNs }),
      errorSamples: this.#errorSamples,
      latencies: totals.all,
      latencyNs: totals.all?.summary(),
      perOperation: buildOperationResults(this.#names, this.#returns, totals),
      ...(centres.length > 0 && { perCentre: Object.fromEntries(centres) }),
      intervals: this.#intervals,
      warmup: this.#warmup,
    };
  }

  get #isIntervalEmpty(): boolean {
    return this.#intervalOperations === 0 && this.#intervalCheckedReads === 0;
  }

  #encodeOldest(): void {
    const raw = unpackInterval(this.#rawIntervals.shift()!);
    this.#intervals.push(encodeInterval(raw, this.#options.isPart === true));
    if (!raw.warmup) this.#list.addToTotals(raw.series);
  }

  #recordSecondary(index: number, intendedNs: number, sentNs: number, doneNs: number): void {
    this.#returns[index] = this.#returns[index]! + 1;
    if (!this.#latency) return;
    const series = this.#stepSeries[index] ?? this.#newSeries(this.#stepSeries, index, false);
    series.service.record(doneNs - sentNs);
    if (this.#openLoop) series.response!.record(doneNs - intendedNs);
  }

  #newSeries(
    table: (LatencySeries | undefined)[],
    index: number,
    isInOverall: boolean,
  ): LatencySeries {
    const outcome = index % OUTCOME_COUNT;
    const kind = (index - outcome) / OUTCOME_COUNT;
    const series = this.#list.findOrCreate(
      this.#getSeriesName(this.#names[kind]!, outcome as Outcome),
      isInOverall,
    );
    table[index] = series;
    return series;
  }

  #getSeriesName(operation: string, outcome: Outcome): string {
    if (outcome === Outcome.ok) return operation;
    if (outcome === Outcome.notFound && !this.#options.notFoundFails) return operation;
    // As in YCSB, value checks are recorded under one name, whether they pass or fail.
    if (operation === NAMES[ExtraMeasurement.verify]) return operation;
    return toFailureName(operation);
  }
}

/**
 * Builds one result per operation, followed by a result for its failures if they have latencies.
 *
 * @param names the operation names, indexed by kind
 * @param counts the number of each outcome of each kind, at index `kind * OUTCOME_COUNT + outcome`
 */
function buildOperationResults(
  names: readonly string[],
  counts: Float64Array,
  totals: SeriesTotals,
): OperationResult[] {
  const results: OperationResult[] = [];
  for (const [kind, name] of names.entries()) {
    const returns = countOutcomes(kind, counts);
    const count = sum(Object.values(returns));
    if (count === 0) continue;
    results.push(buildOperationResult(name, count, returns, totals));
    const failed = toFailureName(name);
    const failures = totals.services.get(failed)?.totalCount ?? 0;
    if (failures > 0) results.push(buildOperationResult(failed, failures, {}, totals));
  }
  return results;
}

/** Returns YCSB's name for the failures of an operation. */
function toFailureName(operation: string): string {
  return `${operation}-FAILED`;
}

function countOutcomes(kind: number, counts: Float64Array): Record<string, number> {
  const returns: Record<string, number> = {};
  for (const [outcome, name] of OUTCOME_NAMES.entries()) {
    const count = counts[kind * OUTCOME_NAMES.length + outcome]!;
    if (count > 0) returns[name] = count;
  }
  return returns;
}

function buildOperationResult(
  operation: string,
  count: number,
  returns: Record<string, number>,
  totals: SeriesTotals,
): OperationResult {
  const result: OperationResult = { operation, count, returns };
  const service = totals.services.get(operation);
  if (service !== undefined && service.totalCount > 0) {
    result.service = service.summary();
    result.serviceHistogram = encodeBase64(service);
  }
  const response = totals.responses.get(operation);
  if (response !== undefined && response.totalCount > 0) {
    result.response = response.summary();
    result.responseHistogram = encodeBase64(response);
  }
  return result;
}
