// Observes one profiled run, in the process that sends its load, and assembles its explanation.

import { type EngineStats, STATS_COUNTERS } from "../../../engines/engine.ts";
import type { Clock } from "../../../engines/storage/machine.ts";
import type { Explanation } from "../../../reports/model/explanation.ts";
import type { OperationKind } from "../../../workloads/workload.ts";
import type { RunOutcome } from "../../measure/phase.ts";
import { Recorder, type RecorderOptions } from "../../measure/record/recorder.ts";
import { computeStatsDelta } from "../../measure/record/stats-delta.ts";
import type { MeasurementObserver } from "../../measure/record/watch.ts";
import type { MeasuredStore, WatchedEvent } from "../../measure/store.ts";
import { SYNC_CALL } from "./cpu-profile.ts";
import type { NodeObserver } from "./node-observer.ts";
import { ObservedRecorder } from "./observed-recorder.ts";
import { summarizeProfiles } from "./profile-summary.ts";
import { ProcessProfiler } from "./profiler.ts";
import { SlowOperations } from "./slow-operations.ts";

/** What a profiled run found. Only the runner knows the row that it explains. */
export interface RunFindings {
  readonly explanation: Omit<Explanation, "row" | "label" | "engine" | "benchmark">;
  /** The `.cpuprofile` document of each thread. */
  readonly files: readonly { readonly thread: string; readonly text: string }[];
}

interface ExplainerOptions {
  readonly store: MeasuredStore;
  readonly clock: Clock;
  readonly hasInlining: boolean;
  readonly nodes: NodeObserver | undefined;
  readonly workloadFiles?: readonly string[];
}

const UNTIMED_NOTE =
  "Slow operations were not examined, because this run does not time single operations in the " +
  "profiled thread (--latency off, --cores, --agents, or a benchmark of batches or whole scans).";

export class RunExplainer implements MeasurementObserver {
  readonly #options: ExplainerOptions;
  readonly #profiler: ProcessProfiler;
  readonly #slowOperations: SlowOperations;
  #statsBefore: EngineStats = {};
  #stats: EngineStats = {};
  #hasTimedOperations = false;

  /** Call it before the warm-up, because starting a profiler pauses its thread. */
  static async start(options: ExplainerOptions): Promise<RunExplainer> {
    return new RunExplainer(options, await ProcessProfiler.start(""));
  }

  private constructor(options: ExplainerOptions, profiler: ProcessProfiler) {
    this.#options = options;
    this.#profiler = profiler;
    this.#slowOperations = new SlowOperations(options);
  }

  beginMeasurement(): void {
    this.#statsBefore = this.#options.store.stats();
    this.#options.nodes?.beginMeasurement();
    this.#profiler.beginMeasurement();
    this.#slowOperations.beginMeasurement();
  }

  readonly createRecorder = (options: RecorderOptions): Recorder => {
    return options.latency ? new ObservedRecorder(this, options) : new Recorder(options);
  };

  onOperation(intendedNs: number, sentNs: number, doneNs: number, kind?: OperationKind): void {
    this.#hasTimedOperations = true;
    this.#slowOperations.onOperation(intendedNs, sentNs, doneNs, kind);
  }

  onEvent(event: WatchedEvent): void {
    this.#slowOperations.onEvent(event);
  }

  endMeasurement(): void {
    this.#slowOperations.endMeasurement();
    this.#profiler.endMeasurement();
    this.#options.nodes?.endMeasurement();
    this.#stats = computeStatsDelta(this.#statsBefore, this.#options.store.stats());
  }

  /** Must be called even if the run fails, which is when `outcome` is undefined. */
  async stop(outcome: RunOutcome | undefined): Promise<RunFindings> {
    const { operations = 0, elapsedNs = 0, nativeClients } = outcome ?? {};
    const hasNativeClients = nativeClients !== undefined;
    const { hasInlining, workloadFiles } = this.#options;
    const own = await this.#profiler.stop();
    const mainNodes = own.threads[0]?.profile.nodes ?? [];
    const hasSampledSyncs = mainNodes.some(({ callFrame }) => {
      return callFrame.url === "" && SYNC_CALL.test(callFrame.functionName);
    });
    const slow = await this.#slowOperations.stop({ hasSampledSyncs, hasNativeClients });
    const nodes = await this.#options.nodes?.stop();
    const profiles = [own, ...(nodes?.profiles ?? [])];
    const { profile, notes, files, operationsNeeded } = summarizeProfiles(profiles, {
      operations,
      hasInlining,
      hasNativeClients,
      workloadFiles,
    });
    const tailNotes = this.#hasTimedOperations ? slow.notes : [UNTIMED_NOTE];
    const explanation = {
      operations,
      elapsedNs,
      ...(profile && { profile }),
      ...(operationsNeeded && { operationsNeeded }),
      counters: computeCounters(this.#stats, operations),
      ...(slow.tail && { tail: slow.tail }),
      ...(nodes && { quorumWaits: nodes.quorumWaits }),
      notes: [...notes, ...tailNotes, ...(nodes?.notes ?? [])],
    };
    return { explanation, files };
  }
}

function computeCounters(stats: EngineStats, operations: number): Explanation["counters"] {
  const sum = (parts: EngineStats["bytesRead"]) =>
    parts && Object.values(parts).reduce((total, bytes) => total + bytes, 0);
  const totals: (readonly [string, number | undefined])[] = [
    ...STATS_COUNTERS.map((name) => [name, stats[name]] as const),
    ["bytesWritten", sum(stats.bytesWritten)],
    ["bytesRead", sum(stats.bytesRead)],
  ];
  const perOperation = totals.map(([name, total = Number.NaN]) => [name, total / operations]);
  return Object.fromEntries(perOperation.filter(([, value]) => Number.isFinite(value)));
}
