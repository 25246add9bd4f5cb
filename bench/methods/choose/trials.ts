// Runs engines side by side on stores that persist across all their trials. A trial is one process
// of one engine, and yields one sample.
//
//  1. Each engine loads the records once, unless an earlier command has kept them. An uncounted
//     warm-up trial follows, because a freshly loaded store has no free pages and no dead records,
//     so its speed is not representative.
//  2. A round is one trial of each engine. All engines are reopened on their folders after a `kill
//     -9`, and run the first workload in short, interleaved time slices, then the second.
//  3. An engine completes its deferred work at the end of a trial, and is charged for that time.
//     The time is apportioned to the workloads by their writes, because a sync has a fixed cost
//     that would otherwise dominate a short workload.
//  4. Two processes with the same engine and data differ in speed for their entire lifetime, so a
//     trial yields one value regardless of how many time slices it has.
//  5. Under a deadline, each engine gets an equal share of the loading time that remains, and is
//     dropped as not measured if it needs more.
//  6. A round may begin with new loads (reloads.ts), and leaves out what a race has stopped.
//  7. A trial replays a trace in whole passes, whose length follows from the engine's last trial.

import fs from "node:fs";
import path from "node:path";
import type { Row } from "../../../reports/model/result.ts";
import type { OperationTrace } from "../../../workloads/traces/operation-trace.ts";
import { sum } from "../../agents/merge-generators.ts";
import { scaleCosts } from "../../measure/costs.ts";
import { type RunProgress, SILENT_PROGRESS } from "../../measure/progress.ts";
import { countWrites, InvalidRowError, type Settling, withSettling } from "../../measure/result.ts";
import type { PlannedRun, PlannedTrial } from "../../plan/planned-run.ts";
import type { TrialShape } from "../../plan/protocol.ts";
import { planPasses } from "../../plan/trace-passes.ts";
import type { HostContext } from "../../run/context.ts";
import { type Deadline, UNKNOWN_FRACTION } from "../../run/deadline.ts";
import { stripPlanFields } from "../../run/execute-run.ts";
import { createExecutor, type PreparedExecutor } from "../../run/executor.ts";
import type { RunObserver, StoreActivity } from "../../run/run-observer.ts";
import {
  type Demand,
  type Scheduler,
  type StoppingRule,
  stopAfter,
  type Trial,
} from "../../run/scheduler.ts";
import { createMemoryGroup } from "../../run/worker/trial-process.ts";
import { measureDiskUsage } from "../../system/data-files.ts";
import { startLoading } from "./deadline.ts";
import { type EngineRecord, hasWritten, type TrialSample } from "./engine-record.ts";
import {
  estimateLoadMs,
  estimateSustainedOverheadMs,
  estimateTrialMs,
  formatTime,
  ROUNDS_MIN,
  toEstimatedRuns,
} from "./estimate.ts";
import {
  type ComparedEngine,
  findCapabilities,
  planRound,
  type TrialSettings,
} from "./experiment.ts";
import { isReloadDue, type RaceTimes, timeLoad } from "./reloads.ts";
import { replaceStoppedRuns } from "./stopped-workloads.ts";
import { SUSTAINED_SECONDS_MIN } from "./sustained-run.ts";
import { toRepeatable } from "./workload.ts";

export interface SideBySideOptions extends TrialSettings {
  /** Folder for the data. */
  readonly dir: string;
  /** Aborting its signal stops all engines at once; the round in progress yields no samples. */
  readonly session: HostContext & { readonly signal: AbortSignal };
  readonly scheduler: Scheduler;
  /** A prefix for progress labels, as in `smaller store: trial 2: lsm`. Default: none. */
  readonly stage?: string;
  /** Limits the loads and all rounds. Default: no limit. */
  readonly deadline?: Deadline | undefined;
  /** How many engines load at once; only without a deadline. Default: 1. */
  readonly parallelLoads?: number;
  /** Called as a long load progresses, and when a load has ended. */
  readonly onLoad?: (delay: LoadDelay) => void;
}

export interface LoadDelay {
  readonly engine: ComparedEngine;
  /** How much longer than its estimate the load takes; negative if it is faster. */
  readonly excessMs: number;
  /** The number of engines that load after this one. */
  readonly laterLoads: number;
}

/**
 * Schedules all trials of a round together, regardless of data size, because engines are comparable
 * only if they run during the same period.
 */
const SAME_ROUND_DEMAND: Demand = { group: "round", bytes: 0 };

interface EngineTrial extends Trial {
  readonly record: EngineRecord;
  /** The runs whose rows count. */
  readonly measured: readonly PlannedRun[];
  /** Present once the trial has completed. */
  sample?: TrialSample;
}

/** The progress labels for the load phase of a trial and for the phase after it. */
interface Labels {
  readonly loading: string;
  readonly running: string;
}

/** Reads do not age a store, so it is only opened once, as it is before a first trial. */
const REOPENING_SHAPE: TrialShape = { warmupSeconds: 0, seconds: 0.01 };

/** The speed of a load is extrapolated only after this time, since its start is not typical. */
const LOAD_SAMPLE_MS = 5000;

export class SideBySide {
  readonly records: readonly EngineRecord[];
  readonly deadline: Deadline | undefined;
  readonly #options: SideBySideOptions;
  readonly #execute: PreparedExecutor;
  readonly #trace: OperationTrace | undefined;
  #rounds = 0;
  #memory: Pick<TrialSettings, "memoryBytes" | "cacheBytes">;

  constructor(options: SideBySideOptions) {
    this.#options = options;
    this.deadline = options.deadline;
    const { session, dir, seed, memoryBytes, cacheBytes } = options;
    this.#memory = { memoryBytes, cacheBytes };
    const { trace, draw } = options.workloads[0]!;
    this.#trace =
      trace === undefined
        ? undefined
        : toRepeatable(options.validator.traces.open(trace, draw), trace);
    this.records = options.engines.map((engine) => ({
      engine,
      starts: [],
      loadRounds: [1],
      group: engine.server ? undefined : createMemoryGroup(memoryBytes, engine.kept),
    }));
    const findGroup = ({ kept }: PlannedTrial) => {
      return this.records.find((record) => this.#findFolder(record) === kept?.dir)?.group;
    };
    this.#execute = createExecutor(session, { dataParent: dir, seed, findGroup });
  }

  /** Loads the engines, and runs the warm-up trial of each. */
  async load(): Promise<void> {
    const trials: EngineTrial[] = [];
    for (const [i, record] of this.records.entries()) {
      const { name, kept } = record.engine;
      record.changes = kept?.changes;
      if (kept?.isPreconditioned === true && this.#trace === undefined) continue;
      const position = `${i + 1} of ${this.records.length}: ${name}`;
      const running = `warming up ${position}`;
      const loading = kept?.changes === undefined ? `loading ${position}` : running;
      trials.push(await this.#createTrial(record, { loading, running }));
    }
    const { deadline } = this;
    const { scheduler, parallelLoads = 1 } = this.#options;
    // These checks need a quiet machine, and are not part of an engine's time to load.
    for (const { measured } of trials) await this.#execute.prepare(measured, this.#quietObserver);
    const loading = deadline && startLoading(deadline, ROUNDS_MIN * this.estimateRoundMs());
    const supervised = trials.map((trial, i): EngineTrial => {
      const laterLoads = trials.length - 1 - i;
      const demand = { group: `loads ${Math.floor(i / parallelLoads)}`, bytes: 0 };
      const execute = (observer: RunObserver) => this.#load(trial, observer, loading, laterLoads);
      return { ...trial, demand, execute };
    });
    await scheduler.run({ planRound: () => supervised });
  }

  /** Runs rounds and adds their samples to the records until the stopping rule is satisfied. */
  runRounds(rule: StoppingRule): Promise<void> {
    return this.#runRounds(this.records, rule, this.deadline, (record, sample) => {
      record.starts.push(sample);
    });
  }

  /**
   * Runs the leaders one after the other, without time slices, and adds the runs to their records.
   *
   * @param seconds the time that they share
   * @param reservedMs the part of the deadline that they leave for later work
   */
  async sustain(leaders: readonly EngineRecord[], seconds: number, reservedMs = 0): Promise<void> {
    const { scheduler, session, shape } = this.#options;
    const wanted = seconds / leaders.length;
    const overheadMs = estimateSustainedOverheadMs(shape);
    let length = wanted;
    this.#rounds++;
    for (const [i, record] of leaders.entries()) {
      const leftMs = (this.deadline?.remainingMs ?? Number.POSITIVE_INFINITY) - reservedMs;
      // A later run is never the longer one, in which only the runner-up could fall.
      length = Math.min(length, (leftMs / (leaders.length - i) - overheadMs) / 1000);
      record.sustained = { isCut: true };
      if (length < SUSTAINED_SECONDS_MIN || session.signal.aborted) continue;
      const label = `sustained run ${i + 1} of ${leaders.length}: ${record.engine.name}`;
      const trial = await this.#createTrial(record, { loading: label, running: label }, length);
      const { results } = await scheduler.run({
        planRound: () => [trial],
        deadline: this.deadline,
      });
      if (results.length === 0 || session.signal.aborted) continue;
      record.sustained = { sample: trial.sample, isCut: length < wanted };
    }
  }

  /**
   * Runs rounds under a different memory limit, skipping servers, which have no limit. Returns the
   * samples of the engines that completed all of these rounds, without adding them to the records.
   */
  async runWithMemoryLimit(
    memory: { readonly memoryBytes: number; readonly cacheBytes: number },
    rounds: number,
    deadline?: Deadline,
  ): Promise<ReadonlyMap<string, readonly TrialSample[]>> {
    for (const { group } of this.records) group?.limit(memory.memoryBytes);
    this.#memory = memory;
    const limited = this.records.filter(({ engine }) => isLocal(engine));
    for (const record of limited) Object.assign(record, { stopped: undefined, isReloadDue: false });
    const samples = new Map<string, TrialSample[]>();
    await this.#runRounds(limited, stopAfter(rounds), deadline, ({ engine: { name } }, sample) => {
      samples.set(name, [...(samples.get(name) ?? []), sample]);
    });
    return new Map([...samples].filter(([, { length }]) => length === rounds));
  }

  estimateRoundMs(): number {
    const { shape, workloads } = this.#options;
    const estimates = this.#listRacing(this.records).map((record) => {
      const count = workloads.filter(({ name }) => !record.stopped?.has(name)).length;
      return estimateTrialMs(shape, count) + (record.isReloadDue ? record.loadMs! : 0);
    });
    return sum(estimates);
  }

  /** Marks the stores that the next round replaces. */
  planReloads(times: RaceTimes): void {
    const { shape, workloads } = this.#options;
    const trialMs = 1000 * workloads.length * shape.seconds;
    const racing = this.#listRacing(this.records);
    const isDue = isReloadDue(racing, trialMs, times);
    for (const record of this.records) record.isReloadDue = isDue && racing.includes(record);
  }

  close(): void {
    for (const { group } of this.records) group?.close();
  }

  get #quietObserver(): RunObserver {
    const { signal, warn } = this.#options.session;
    return { signal, progress: { ...SILENT_PROGRESS, reportSkipped: warn } };
  }

  #listRacing(records: readonly EngineRecord[]): EngineRecord[] {
    return listRemaining(records).filter(({ stopped }) => {
      return this.#options.workloads.some(({ name }) => !stopped?.has(name));
    });
  }

  async #runRounds(
    records: readonly EngineRecord[],
    rule: StoppingRule,
    deadline: Deadline | undefined,
    onSample: (record: EngineRecord, sample: TrialSample) => void,
  ): Promise<void> {
    const { scheduler, session } = this.#options;
    await scheduler.run({
      rule,
      deadline,
      roundsMin: ROUNDS_MIN,
      planRound: () => {
        this.#rounds++;
        const trials = this.#listRacing(records).map(async (record) => {
          record.changes ??= { inserted: 0, deleted: 0 };
          const label = `trial ${this.#rounds}: ${record.engine.name}`;
          const trial = await this.#createTrial(record, { loading: label, running: label });
          const { execute } = trial;
          const reload = (observer: RunObserver) => this.#reload(record, observer);
          return Object.assign(trial, {
            demand: SAME_ROUND_DEMAND,
            async *execute(observer: RunObserver) {
              // No engine is measured before all have taken this step.
              yield await reload(observer);
              yield* execute(observer);
            },
          });
        });
        return Promise.all(trials);
      },
      onRound: (results) => {
        // Samples are compared in pairs, so an interrupted round counts for no engine.
        if (session.signal.aborted) return;
        for (const { trial } of results) if (trial.sample) onSample(trial.record, trial.sample);
      },
    });
  }

  /** Replaces the engine's store with a newly loaded and aged one, if that is due. */
  async #reload(record: EngineRecord, observer: RunObserver): Promise<undefined> {
    if (!record.isReloadDue || record.failure !== undefined) return;
    record.isReloadDue = false;
    const dir = this.#findFolder(record);
    const shape = hasWritten(record) ? this.#options.shape : REOPENING_SHAPE;
    try {
      const runs = await planRound({ ...this.#options, shape }, record.engine, 0, record.passes);
      fs.rmSync(dir, { recursive: true, force: true });
      const onStoreActivity = ({ inserted, deleted }: StoreActivity) => {
        record.changes = { inserted, deleted };
      };
      const silent = { ...observer, progress: SILENT_PROGRESS, onStoreActivity };
      for await (const row of this.#execute({ runs, kept: { dir }, isUnmeasured: true }, silent)) {
        if (row.invalid) throw new InvalidRowError(row);
      }
      record.loadRounds!.push(this.#rounds);
    } catch (error) {
      if (!observer.signal.aborted) record.failure = (error as Error).message;
    }
  }

  /**
   * Executes a load with its warm-up trial, and reports how slow it is. It gets an equal share of
   * `loading` among itself and the later loads.
   */
  async *#load(
    { record, execute }: EngineTrial,
    observer: RunObserver,
    loading: Deadline | undefined,
    laterLoads: number,
  ): AsyncGenerator<Row | undefined, void, undefined> {
    const { session, shape, workloads, onLoad } = this.#options;
    const [loadMs, trialMs] = [
      estimateLoadMs(workloads[0]!),
      estimateTrialMs(shape, workloads.length),
    ];
    const share = loading?.startPart(loading.remainingMs / (1 + laterLoads));
    using expiry = share?.watch();
    const startNs = session.clock.now();
    const getElapsedMs = () => (session.clock.now() - startNs) / 1e6;
    const report = (ms: number) => {
      onLoad?.({ engine: record.engine, excessMs: ms - loadMs - trialMs, laterLoads });
    };
    let expectedMs: number | undefined;
    const update: RunProgress["update"] = (state) => {
      observer.progress.update(state);
      // Only the load has a total; the warm-up trial ends at a time limit.
      if (state.total === 0 || state.finished === 0) return;
      const loadingMs = state.elapsedNs / 1e6;
      expectedMs = getElapsedMs() + loadingMs * (state.total / state.finished - 1) + trialMs;
      if (loadingMs > LOAD_SAMPLE_MS) report(expectedMs);
    };
    const progress = { ...observer.progress, update };
    yield* stopOn(expiry?.signal, execute)({ ...observer, progress });
    if (!expiry?.signal.aborted || record.failure !== undefined) return report(getElapsedMs());
    const limit = `its share of the deadline, about ${formatTime(share!.totalMs)}`;
    record.failure = `it did not load and warm up within ${limit}`;
    record.notMeasured = true;
    share!.recordCut(Math.max(expectedMs ?? 0, getElapsedMs() / UNKNOWN_FRACTION));
  }

  /** @param seconds the length of a sustained run */
  async #createTrial(record: EngineRecord, labels: Labels, seconds?: number): Promise<EngineTrial> {
    const { engine, changes } = record;
    const { stage } = this.#options;
    const shape = { ...this.#options.shape, ...(seconds && { seconds, lightWorkloads: [] }) };
    // A sustained run ends on time even if the engine slows down.
    const passes =
      record.passes && seconds ? { ...record.passes, count: undefined } : record.passes;
    record.supports = await findCapabilities(engine);
    const settings = { ...this.#options, ...this.#memory, shape };
    const all = await planRound(settings, engine, this.#rounds, passes).catch((error: Error) => {
      record.failure = error.message;
      return [];
    });
    const stopped = new Map(
      [...(seconds ? [] : (record.stopped ?? []))].map((name) => {
        return [name, record.starts.flatMap(({ rows }) => rows.get(name) ?? [])];
      }),
    );
    const runs = replaceStoppedRuns(all, stopped);
    const measured = runs.filter(({ workload }) => !stopped.has(workload.name));
    const trial: EngineTrial = {
      record,
      measured,
      runs: toEstimatedRuns(measured, shape, changes !== undefined),
      execute: (observer) => {
        const progress = labelPhases(observer.progress, labels, stage);
        const held = record.changes && { changes: record.changes };
        const kept = { ...engine.kept, dir: this.#findFolder(record), ...held };
        const unmeasured = this.#rounds === 0 && { isUnmeasured: true as const };
        return this.#executeTrial(trial, { runs, kept, ...unmeasured }, { ...observer, progress });
      },
    };
    return trial;
  }

  /** An error excludes only its own engine from the rest of the comparison. */
  async *#executeTrial(
    trial: EngineTrial,
    planned: PlannedTrial,
    observer: RunObserver,
  ): AsyncGenerator<Row | undefined, void, undefined> {
    const { record } = trial;
    if (record.failure !== undefined) return;
    const rows: Row[] = [];
    let activity: StoreActivity | undefined;
    const recordActivity = (reported: StoreActivity) => {
      activity = reported;
    };
    // An engine waits while the others run a workload that it lacks, so that all run the next one
    // during the same period.
    const names = this.#options.workloads.map(({ name }) => name);
    const steps = planned.runs.map(({ workload }) => names.indexOf(workload.name));
    const waitFor = (i: number) => {
      return Array.from({ length: (steps[i] ?? 0) - (steps[i - 1] ?? -1) - 1 }, () => undefined);
    };
    const { progress, getLoadMs } = timeLoad(this.#options.session.clock, observer.progress);
    try {
      yield* waitFor(0);
      let done = 0;
      const timed = { ...observer, progress, onStoreActivity: recordActivity };
      for await (const measured of this.#execute(planned, timed)) {
        if (measured.invalid) throw new InvalidRowError(measured);
        const row = { ...stripPlanFields(measured), engine: record.engine.name };
        const isCounted = trial.measured.includes(planned.runs[done++]!);
        if (isCounted) rows.push(row);
        else if (row.errors > 0) throw new Error(`its writes failed: ${row.errorSamples?.[0]}`);
        yield isCounted ? row : undefined;
        yield* waitFor(done);
      }
      const { inserted, deleted, writes } = activity!;
      if (record.changes === undefined) record.loadMs = getLoadMs(writes > 0);
      record.changes = { inserted, deleted };
      // The folder size includes files that an engine does not count in its own statistics.
      const diskBytes = record.engine.server ? undefined : measureDiskUsage(planned.kept!.dir);
      const trace = this.#recordPasses(record, planned.runs[0]!, rows[0]!);
      trial.sample = { ...toSample(rows, activity!, diskBytes), ...(trace && { trace }) };
    } catch (error) {
      if (!observer.signal.aborted) record.failure = (error as Error).message;
    }
  }

  /** Describes the passes of a run over a trace, and plans those of the engine's next trial. */
  #recordPasses(record: EngineRecord, run: PlannedRun, row: Row): TrialSample["trace"] {
    if (this.#trace === undefined) return undefined;
    const { length, table } = this.#trace;
    const expected = (1e9 * this.#options.shape.seconds * row.operations) / row.elapsedNs;
    record.passes = planPasses(length, expected, run.clients);
    const passOperations = Math.min(length, run.workload.passOperations!);
    return { passOperations, share: passOperations / length, keyCount: table.count };
  }

  #findFolder(record: EngineRecord): string {
    const { name, kept } = record.engine;
    const sanitized = name.replaceAll(/[^\w.-]+/g, "_");
    // A name that includes settings can exceed the maximum length of a file name.
    const folder = sanitized.length > 200 ? `${this.records.indexOf(record)}` : sanitized;
    return kept?.dir ?? path.join(this.#options.dir, folder);
  }
}

/** Makes a trial end at `expiry` as it does at an interrupt. */
function stopOn(expiry: AbortSignal | undefined, execute: Trial["execute"]): Trial["execute"] {
  if (expiry === undefined) return execute;
  return async function* (observer) {
    if (expiry.aborted) return;
    yield* execute({ ...observer, signal: AbortSignal.any([observer.signal, expiry]) });
  };
}

export function isLocal({ server }: ComparedEngine): boolean {
  return server === undefined;
}

/** Returns the engines that have not failed. */
export function listRemaining(records: readonly EngineRecord[]): EngineRecord[] {
  return records.filter(({ failure }) => failure === undefined);
}

/**
 * Reports a trial as one progress phase, or as two if it loads records. Its rows are not shown,
 * because a single row means little and `ringbench start` produces hundreds.
 */
function labelPhases(
  progress: RunProgress,
  labels: Labels,
  stage: string | undefined,
): RunProgress {
  let current: string | undefined;
  const begin = (label: string) => {
    if (label === current) return;
    current = label;
    progress.begin(stage === undefined ? label : `${stage}: ${label}`, label === labels.running);
  };
  begin(labels.loading);
  return {
    ...progress,
    begin: (_label, isMeasured) => begin(isMeasured ? labels.running : labels.loading),
    end: () => {},
  };
}

function toSample(
  rows: readonly Row[],
  activity: StoreActivity,
  diskBytes: number | undefined,
): TrialSample {
  const complete = rows.map((row) => {
    const files = diskBytes !== undefined && {
      reopenMs: activity.openMs,
      stats: { ...row.stats, diskBytes },
    };
    return [row.benchmark, { ...addDeferredWork(row, activity), ...files }] as const;
  });
  return { rows: new Map(complete) };
}

/** Returns the rows for a result, ordered by engine, then by the given workloads, then by trial. */
export function listResultRows(
  records: readonly EngineRecord[],
  workloads: readonly string[],
): Row[] {
  return records.flatMap(({ starts }) =>
    workloads.flatMap((name) => starts.flatMap(({ rows }) => rows.get(name) ?? [])),
  );
}

/**
 * Charges a row with its share of `settling`, the final sync and compactions at the end of the
 * trial. `leftBytes` is the compaction backlog that remained.
 */
function addDeferredWork(row: Row, { settling, writes, leftBytes }: StoreActivity): Row {
  const fraction = writes === 0 ? 0 : countWrites(row) / writes;
  return withSettling(row, settling && scaleSettling(settling, fraction), leftBytes);
}

function scaleSettling(
  { syncNs, compactionNs, costs, ...settling }: Settling,
  fraction: number,
): Settling {
  const times = { syncNs: syncNs * fraction, compactionNs: compactionNs * fraction };
  return { ...settling, ...times, costs: scaleCosts(costs, fraction) };
}
