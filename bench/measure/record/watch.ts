// Observes one engine during a suite: logs its events, samples its statistics about once a second,
// and measures the resource usage of the measured part of each result row. It adds no work to
// individual operations.
//
// - When opening an engine, pass `createEventListener()` as its `onEvent`.
// - For each row, call `begin`, then `onHeartbeat` about ten times per second, and finally `end`.
// - Call `beginMeasurement` after `begin`, or when the warm-up is over.
// - An observer (`--watch`) is called about once a second with the latest sample.

import type { Engine, EngineStats } from "../../../engines/engine.ts";
import type { Clock } from "../../../engines/storage/machine.ts";
import type { Row } from "../../../reports/model/result.ts";
import { tryRead } from "../../system/files.ts";
import { CostMeter, type Costs, type HarnessCosts, type ProcessCounters } from "../costs/costs.ts";
import type { DiskMeter } from "../costs/disk-meter.ts";
import { ProcessCosts } from "../costs/process-costs.ts";
import type { Progress } from "../progress.ts";
import type { NonEngineStore, WatchedEvent } from "../store.ts";
import type { Recorder, RecorderOptions } from "./recorder.ts";
import { EventLog, type OpenEvent, SampleSeries, type UsageSoFar } from "./watch-series.ts";

/** Slightly less than a second, since heartbeats may be early. */
const STATE_EVERY_NS = 0.99e9;

/** The observations that are stored in a result row. Empty fields are omitted. */
export type WatchedFields = Pick<
  Row,
  "events" | "eventsDropped" | "samples" | "samplingMs" | "costs" | "readRepairs"
>;

type WatchedStore = Pick<Engine, "stats"> & Pick<NonEngineStore, "isElsewhere">;

/** The state of a running measurement, as passed to an observer. */
export interface LiveState {
  /**
   * The progress of the row. Its rate covers only the time since the previous state was reported.
   */
  readonly progress: Progress;
  /** Mean rate since the start of the row. */
  readonly meanOpsPerSec: number;
  /** 99th percentile of the last completed interval; undefined without latencies. */
  readonly p99Ns: number | undefined;
  readonly stats: EngineStats;
  /**
   * Age of `stats`. An engine that is slow to report its statistics is sampled less than once a
   * second.
   */
  readonly statsAgeMs: number;
  /** The statistics of the previous state, or those at the start of the row. */
  readonly previousStats: EngineStats | undefined;
  /** Background work in progress, the oldest first. */
  readonly work: readonly { readonly kind: string; readonly detail: string; ms: number }[];
  /** Number of completed background tasks in this row, by kind. */
  readonly ended: ReadonlyMap<string, number>;
}

/** Follows the measured part of a profiled run. */
export interface MeasurementObserver {
  beginMeasurement(): void;
  /** Supplies the recorder of a phase, through which it can see each operation. */
  readonly createRecorder: (options: RecorderOptions) => Recorder;
  onEvent(event: WatchedEvent): void;
  endMeasurement(): void;
}

export class Watch {
  /** Set only during a profiled run. */
  profiler: MeasurementObserver | undefined;
  /** Called about once a second while a row runs; set by an observer. */
  onState: ((state: LiveState) => void) | undefined;
  readonly #clock: Clock;
  readonly #events: EventLog;
  readonly #samples: SampleSeries;
  /**
   * The processes that run the store, set by the code that started them. Undefined means this
   * process.
   */
  processes: readonly ProcessCounters[] | undefined;
  /** Measures the size of the store in place of its statistics; set for a single engine. */
  disk: DiskMeter | undefined;
  readonly #counters: ProcessCounters | undefined;
  #meter: CostMeter | ProcessCosts | undefined;
  /** Bytes that clients had written when the measurement began. */
  #userBytesAtStart: number | undefined;
  #engine: WatchedStore | undefined;
  #harness: HarnessCosts | undefined;
  #last: { readonly succeeded: number; readonly elapsedNs: number } | undefined;
  #stateDueNs = 0;
  /**
   * Statistics of the latest sample. `#lastStats` holds those of the state that was last reported.
   */
  #stats: EngineStats = {};
  #statsNs = 0;
  #lastStats: EngineStats | undefined;

  /**
   * @param counters the resource counters of this process; the default reads them from the system
   */
  constructor(clock: Clock, counters?: ProcessCounters) {
    this.#clock = clock;
    this.#counters = counters;
    this.#events = new EventLog(clock);
    this.#samples = new SampleSeries(clock);
  }

  /** Returns the `onEvent` callback for an engine that is about to be opened. */
  createEventListener(): (event: WatchedEvent) => void {
    const log = this.#events.listen();
    return (event) => {
      log(event);
      this.profiler?.onEvent(event);
    };
  }

  /** Whether the engine has reported the start of a background task, but not its end. */
  get hasOpenWork(): boolean {
    return this.#events.open.length > 0;
  }

  /** Starts a row. */
  begin(engine: WatchedStore, harness?: HarnessCosts): void {
    this.#engine = engine;
    this.#harness = harness;
    this.#meter = undefined;
    this.#last = undefined;
    this.#lastStats = this.#samples.begin(() => this.#readStats(engine));
    this.#stats = this.#lastStats ?? {};
    const { rowStartNs } = this.#samples;
    this.#statsNs = rowStartNs;
    this.#stateDueNs = rowStartNs + STATE_EVERY_NS;
    this.#events.beginRow(rowStartNs);
  }

  /** Starts measuring resource usage, which excludes the warm-up. */
  beginMeasurement(): void {
    const engine = this.#engine;
    if (engine === undefined) return;
    this.#userBytesAtStart = readUserBytes(engine);
    if (this.processes !== undefined) this.#meter = new ProcessCosts(this.processes);
    else if (engine.isElsewhere !== true)
      this.#meter = new CostMeter(this.#counters, this.#harness);
    this.profiler?.beginMeasurement();
  }

  /** Call about ten times per second. `p99Ns` is called only if there is an observer. */
  onHeartbeat(
    nowNs: number,
    progress: Progress,
    p99Ns: () => number | undefined = () => undefined,
  ): void {
    const engine = this.#engine;
    if (engine === undefined) return;
    this.#meter?.sample();
    this.disk?.sample();
    if (this.#samples.isDue(nowNs)) {
      const readUsage = () => toUsage(this.#meter?.end(), this.#meter);
      const stats = this.#samples.take(nowNs, () => this.#readStats(engine), readUsage);
      if (stats !== undefined) {
        this.#stats = stats;
        this.#statsNs = nowNs;
      }
    }
    if (this.onState === undefined || nowNs < this.#stateDueNs) return;
    this.#stateDueNs = nowNs + STATE_EVERY_NS;
    this.onState(this.#createLiveState(nowNs, progress, p99Ns()));
    this.#last = { succeeded: progress.finished, ...progress };
    this.#lastStats = this.#stats;
  }

  /** Ends the row. */
  end(): WatchedFields {
    const engine = this.#engine;
    if (engine === undefined) return {};
    this.profiler?.endMeasurement();
    // Stop the meter first, because everything below is work of the harness.
    const meter = this.#meter;
    const costs = meter?.end();
    this.#meter = undefined;
    this.#engine = undefined;
    const { events, dropped } = this.#events.endRow();
    const readUsage = () => toUsage(costs, meter);
    const stats = this.#samples.take(this.#clock.now(), () => this.#readStats(engine), readUsage);
    const { samples, costMs } = this.#samples.end();
    const hasStats = samples.some(({ stats }) => Object.keys(stats).length > 0);
    return {
      ...(events.length === 0 ? {} : { events }),
      ...(dropped === 0 ? {} : { eventsDropped: dropped }),
      ...(hasStats ? { samples, samplingMs: costMs } : {}),
      ...(costs === undefined ? {} : { costs: { ...costs, ...this.#computeUserBytes(stats) } }),
    };
  }

  #readStats(engine: WatchedStore): EngineStats {
    return this.disk?.addSize(engine.stats()) ?? engine.stats();
  }

  #computeUserBytes(
    stats: EngineStats | undefined,
  ): Pick<NonNullable<Row["costs"]>, "userBytesWritten"> {
    const from = this.#userBytesAtStart;
    const to = stats?.userBytesWritten;
    return from === undefined || to === undefined ? {} : { userBytesWritten: to - from };
  }

  #createLiveState(nowNs: number, progress: Progress, p99Ns: number | undefined): LiveState {
    const { finished, succeeded = finished, elapsedNs } = progress;
    const sinceNs = elapsedNs - (this.#last?.elapsedNs ?? 0);
    const since = succeeded - (this.#last?.succeeded ?? 0);
    return {
      progress: { ...progress, opsPerSec: computeRate(since, sinceNs) },
      meanOpsPerSec: computeRate(succeeded, elapsedNs),
      p99Ns,
      stats: this.#stats,
      statsAgeMs: (nowNs - this.#statsNs) / 1e6,
      previousStats: this.#lastStats,
      work: this.#events.open.map((event) => describeWork(event, nowNs)),
      ended: this.#events.endedByKind,
    };
  }
}

function toUsage(
  costs: Costs | undefined,
  meter: Pick<CostMeter, "anonymousBytes"> | undefined,
): UsageSoFar {
  if (costs === undefined) return {};
  const { cpuNs, deviceBytesRead, deviceBytesWritten } = costs;
  const anonymousBytes = meter?.anonymousBytes;
  return {
    cpuNs,
    ...(deviceBytesRead !== undefined && { deviceBytesRead, deviceBytesWritten }),
    ...(anonymousBytes !== undefined && { anonymousBytes }),
  };
}

/**
 * Returns undefined if the engine does not count these bytes, or if reading its statistics fails,
 * which must not end the run.
 */
function readUserBytes(engine: WatchedStore): number | undefined {
  return tryRead(() => engine.stats().userBytesWritten);
}

function describeWork(
  { kind, detail, startNs }: OpenEvent,
  nowNs: number,
): LiveState["work"][number] {
  return { kind, detail: detail ?? "", ms: (nowNs - startNs) / 1e6 };
}

function computeRate(count: number, ns: number): number {
  return ns > 0 ? (count * 1e9) / ns : 0;
}
