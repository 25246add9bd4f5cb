// Runs engines in rounds. A trial is one process of one engine, and yields one sample: two
// processes with the same engine and data differ in speed for as long as they run.
//
//  1. Another process loads the store (run/stores/aged-store.ts).
//  2. Trials that overwrite records continue one store, because compactions reach their level only
//     after many writes. Other trials get a new store each, since equally loaded stores differ too,
//     unless the store is kept or takes too long to load.
//  3. The trials of a round run one after the other, in rotating order. They leave out the
//     workloads that a race has stopped, and end with `kill -9`.
//  4. Under a deadline, each engine gets an equal share of the loading time that remains, and is
//     dropped as not measured if it needs more.
//  5. A trial replays a trace in whole passes, whose length follows from the engine's last trial.

import path from "node:path";
import { sum } from "../../../../engines/sum.ts";
import type { Row } from "../../../../reports/model/result.ts";
import type { OperationTrace } from "../../../../workloads/traces/operation-trace.ts";
import { type RunProgress, SILENT_PROGRESS } from "../../../measure/progress.ts";
import { countRowOperations, countWrites } from "../../../measure/result.ts";
import { isWritingMuch } from "../../../measure/steadiness/warmup.ts";
import type { PlannedRun, PlannedTrial } from "../../../plan/planned-run.ts";
import { orderRepeat, type TrialShape } from "../../../plan/protocol.ts";
import { planPasses } from "../../../plan/trace-passes.ts";
import type { BenchContext, HostContext } from "../../../run/context.ts";
import { stripPlanFields } from "../../../run/execute-run.ts";
import { createExecutor, type Executor } from "../../../run/executor.ts";
import type { RunObserver } from "../../../run/run-observer.ts";
import { type Scheduler, type StoppingRule, stopAfter } from "../../../run/scheduler.ts";
import { AgedStore } from "../../../run/stores/aged-store.ts";
import type { Deadline } from "../../../run/time/deadline.ts";
import { estimateTrialMs } from "../../../run/time/estimate.ts";
import { driveTrials, type TrialRequest } from "../../../run/trial-driver.ts";
import { createMemoryGroup } from "../../../run/worker/trial-process.ts";
import { SUSTAINED_SECONDS_MIN } from "../choice/sustained-run.ts";
import { type EngineRecord, listRemaining, type TrialSample } from "../engine-record.ts";
import {
  type ComparedEngine,
  findCapabilities,
  getTitle,
  planRound,
  type TrialSettings,
} from "../questions/experiment.ts";
import { toRepeatable } from "../questions/workload.ts";
import { startLoading } from "./deadline.ts";
import { formatInterimTable } from "./interim.ts";
import { watchLoad } from "./load-watch.ts";
import { RELOAD_SPEEDUP, ROUNDS_MIN, type RoundEstimate, SUSTAINED_SETTLING_MS } from "./rounds.ts";

export interface SideBySideOptions extends TrialSettings {
  /** Folder for the data. */
  readonly dir: string;
  /** Aborting its signal stops all engines at once; the round in progress yields no samples. */
  readonly session: HostContext & Pick<BenchContext, "signal" | "emit">;
  readonly scheduler: Scheduler;
  /** The name of a later stage, which progress labels begin with. Default: none. */
  readonly stage?: string;
  /** Limits the loads and all rounds. Default: no limit. */
  readonly deadline?: Deadline | undefined;
  /** Whether all trials of an engine use one store, even if new ones are cheap. Default: false. */
  readonly continuesStores?: boolean;
  /** Whether every trial needs the time to reopen its store, and not only one. Default: false. */
  readonly timesEveryReopen?: boolean;
  /** Whether the engines' rates so far are of no interest to the user. Default: false. */
  readonly hidesInterimTable?: boolean;
}

interface EngineTrial extends TrialRequest {
  readonly record: EngineRecord;
  /** Present once the trial has completed. */
  sample?: TrialSample;
}

const BRIEF_SHAPE: TrialShape = { warmupSeconds: 0, seconds: 0.01 };

export class SideBySide {
  readonly records: readonly EngineRecord[];
  readonly deadline: Deadline | undefined;
  /** The time that rounds have spent on loading new stores. */
  reloadsMs = 0;
  readonly #options: SideBySideOptions;
  readonly #execute: Executor;
  readonly #trace: OperationTrace | undefined;
  readonly #stores: ReadonlyMap<EngineRecord, AgedStore>;
  /** How many times each store has been overwritten since it last counted as a new one. */
  readonly #overwrites = new Map<EngineRecord, number>();
  #rounds = 0;
  #reloads = false;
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
    const createStore = (record: EngineRecord) => {
      const folder = { ...record.engine.kept, dir: this.#findFolder(record) };
      return new AgedStore(folder, this.#execute, () => this.#planBriefRun(record));
    };
    this.#stores = new Map(this.records.map((record) => [record, createStore(record)]));
  }

  getStore(record: EngineRecord): AgedStore {
    return this.#stores.get(record)!;
  }

  /** Loads the stores of the first round. */
  async load(): Promise<void> {
    const { deadline } = this;
    const { scheduler, session, shape, workloads, continuesStores } = this.#options;
    const trials: EngineTrial[] = [];
    for (const [i, record] of this.records.entries()) {
      if (record.notMeasured) continue;
      const { kept } = record.engine;
      // The first trial of a trace needs the speed of a warm engine.
      if (kept?.changes !== undefined && this.#trace === undefined) continue;
      const label = `loading ${i + 1} of ${this.records.length}: ${getTitle(record.engine)}`;
      const trial = await this.#createTrial(record, label, shape);
      // These checks need a quiet machine, and are not part of an engine's time to load.
      await this.getStore(record).prepare(trial.planned, this.#quietObserver);
      trials.push(trial);
    }
    const { measuredMs, otherMs } = this.estimateRound();
    const loading = deadline && startLoading(deadline, ROUNDS_MIN * (measuredMs + otherMs));
    const diskBytes = workloads[0]!.records * workloads[0]!.valueBytes;
    const bytes = this.#memory.memoryBytes ?? diskBytes + this.#memory.cacheBytes;
    const loads = trials.map((trial, i): EngineTrial => {
      const store = this.getStore(trial.record);
      const laterLoads = trials.length - 1 - i;
      return {
        ...trial,
        ...(this.#trace === undefined && { planned: { runs: [] } }),
        // Under a deadline, each load has its own share of the time.
        demand: deadline ? undefined : { group: "loads", bytes, diskBytes },
        observe: (observer) => {
          const { record, observe } = trial;
          return watchLoad(record, observe!(observer), session.clock, loading, laterLoads);
        },
        // The progress counts all loads, also that of an engine that could not be planned.
        isCancelled: () => false,
        prepare: async (observer) => {
          const isDue = trial.record.failure === undefined && store.changes === undefined;
          if (isDue) await store.load(observer);
        },
      };
    });
    await driveTrials(scheduler, this.#execute, {
      planRound: () => loads,
      stage: this.#options.stage ?? "loading",
    });
    const loadsMs = listRemaining(this.records).map(({ engine, loadMs }) => {
      return (engine.kept ?? engine.server) ? Number.POSITIVE_INFINITY : loadMs!;
    });
    const allLoadsMs = deadline ? sum(loadsMs) : Math.max(...loadsMs);
    this.#reloads = !continuesStores && allLoadsMs <= measuredMs + otherMs;
  }

  /** Runs rounds and adds their samples to the records until the stopping rule is satisfied. */
  async runRounds(rule: StoppingRule): Promise<void> {
    const { session, workloads, hidesInterimTable } = this.#options;
    const names = workloads.map(({ name }) => name).toSorted();
    const show = (lines: string[]) =>
      hidesInterimTable || session.emit({ type: "interim-table", lines });
    const showingRule: StoppingRule = (done) => {
      const left = rule(done);
      if (left > 0 && done.rounds > 0) show(formatInterimTable(this.records, names));
      return left;
    };
    await this.#runRounds(this.records, showingRule, this.deadline, (record, sample) => {
      record.starts.push(sample);
    });
    show([]);
  }

  /**
   * Runs the leaders one after the other, and adds the runs to their records.
   *
   * @param seconds the time that they share
   * @param reservedMs the part of the deadline that they leave for later work
   */
  async sustain(leaders: readonly EngineRecord[], seconds: number, reservedMs = 0): Promise<void> {
    const { scheduler, session, shape } = this.#options;
    const wanted = seconds / leaders.length;
    const overheadMs = estimateTrialMs({ ...shape, seconds: 0 }) + SUSTAINED_SETTLING_MS;
    let length = wanted;
    this.#rounds++;
    for (const [i, record] of leaders.entries()) {
      const leftMs = (this.deadline?.remainingMs ?? Number.POSITIVE_INFINITY) - reservedMs;
      const findShare = (runs: number) => (leftMs / runs - overheadMs) / 1000;
      // If the time suffices for only one run, that of the leader still gives a verdict.
      const least = Math.min(SUSTAINED_SECONDS_MIN, findShare(1));
      // A later run is never the longer one, in which only the runner-up could fall.
      length = Math.min(length, Math.max(least, findShare(leaders.length - i)));
      record.sustained = { isCut: true };
      if (length < SUSTAINED_SECONDS_MIN || session.signal.aborted) continue;
      const label = `sustained run ${i + 1} of ${leaders.length}: ${getTitle(record.engine)}`;
      const trial = await this.#createTrial(record, label, { ...shape, seconds: length }, true);
      const { results } = await driveTrials(scheduler, this.#execute, {
        planRound: () => [trial],
        stage: "sustained runs",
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
    for (const record of limited) delete record.stopped;
    this.#reloads = false;
    const samples = new Map<string, TrialSample[]>();
    await this.#runRounds(limited, stopAfter(rounds), deadline, ({ engine: { name } }, sample) => {
      samples.getOrInsert(name, []).push(sample);
    });
    return new Map([...samples].filter(([, { length }]) => length === rounds));
  }

  estimateRound(): RoundEstimate {
    const { shape } = this.#options;
    const racing = this.#listRacing(this.records);
    const overheadsMs = racing.map((record) => {
      const warmupSeconds = this.#countWorkloads(record) * shape.warmupSeconds;
      return estimateTrialMs({ warmupSeconds, seconds: 0 });
    });
    const reloaded = racing.filter((record) => this.#rounds > 0 && this.#getsNewStore(record));
    const loadsMs = reloaded.map(({ loadMs }) => loadMs! / RELOAD_SPEEDUP);
    const otherMs = sum([...overheadsMs, ...loadsMs]);
    return { measuredMs: 1000 * shape.seconds * this.#sumFactors(), otherMs };
  }

  readonly [Symbol.asyncDispose] = () => this.close();

  async close(): Promise<void> {
    await this.#closeLoaders();
    for (const { group } of this.records) group?.close();
  }

  async #closeLoaders(): Promise<void> {
    await Promise.all([...this.#stores.values()].map((store) => store.closeLoader()));
  }

  get #quietObserver(): RunObserver {
    const { signal, warn } = this.#options.session;
    return { signal, progress: { ...SILENT_PROGRESS, reportSkipped: warn } };
  }

  /** Loads all stores at once, so that the trials of a round can follow each other closely. */
  async #renewStores(records: readonly EngineRecord[]): Promise<void> {
    const { clock, signal: interrupt } = this.#options.session;
    using expiry = this.deadline?.watch();
    const signal = expiry ? AbortSignal.any([interrupt, expiry.signal]) : interrupt;
    const observer = { ...this.#quietObserver, signal };
    const startNs = clock.now();
    const renew = async (record: EngineRecord) => {
      // In an overwritten store, nothing is left of what made one load differ from another.
      if ((this.#overwrites.get(record) ?? 0) >= 1) this.#overwrites.set(record, 0);
      else if (this.#getsNewStore(record)) await this.getStore(record).load(observer);
      else return;
      record.loadRounds!.push(this.#rounds);
    };
    const fail = (record: EngineRecord, { message }: Error) => {
      if (!signal.aborted) record.failure = message;
    };
    await Promise.all(records.map((each) => renew(each).catch((error) => fail(each, error))));
    this.reloadsMs += (clock.now() - startNs) / 1e6;
  }

  #getsNewStore(record: EngineRecord): boolean {
    return this.#reloads && !this.#overwrites.has(record);
  }

  #listRacing(records: readonly EngineRecord[]): EngineRecord[] {
    return listRemaining(records).filter((record) => this.#countWorkloads(record) > 0);
  }

  /** Returns the measured time of the next round, as a multiple of that of a usual workload. */
  #sumFactors(): number {
    const { workloads, shape } = this.#options;
    const factors = listRemaining(this.records).flatMap(({ stopped }) => {
      return workloads.map(({ name }) => (stopped?.has(name) ? 0 : (shape.factors?.[name] ?? 1)));
    });
    return sum(factors);
  }

  #countWorkloads({ stopped }: EngineRecord): number {
    return this.#options.workloads.length - (stopped?.size ?? 0);
  }

  async #runRounds(
    records: readonly EngineRecord[],
    rule: StoppingRule,
    deadline: Deadline | undefined,
    onSample: (record: EngineRecord, sample: TrialSample) => void,
  ): Promise<void> {
    const { scheduler, session, seed } = this.#options;
    await driveTrials<EngineTrial>(scheduler, this.#execute, {
      rule,
      stage: this.#options.stage,
      deadline,
      roundsMin: ROUNDS_MIN,
      planRound: async () => {
        if (!this.#reloads) await this.#closeLoaders();
        const order = orderRepeat(this.#listRacing(records), { seed, repeat: ++this.#rounds });
        if (this.#rounds > 1) await this.#renewStores(order);
        const trials = order.map((record) => {
          this.getStore(record).changes ??= { inserted: 0, deleted: 0 };
          const label = `trial ${this.#rounds}: ${getTitle(record.engine)}`;
          return this.#createTrial(record, label, this.#options.shape);
        });
        return Promise.all(trials);
      },
      onRound: (results) => {
        // Samples are compared in pairs, so an interrupted round counts for no engine.
        if (session.signal.aborted) return;
        for (const { record, sample } of results.map(({ trial }) => trial.request)) {
          if (sample !== undefined) onSample(record, sample);
        }
      },
    });
  }

  async #planBriefRun({ engine }: EngineRecord): Promise<PlannedRun> {
    const settings = { ...this.#options, ...this.#memory, shape: BRIEF_SHAPE };
    const [run] = (await planRound(settings, engine, 0)) as [PlannedRun];
    return { ...run, workload: { ...run.workload, operations: run.clients } };
  }

  async #createTrial(
    record: EngineRecord,
    label: string,
    shape: TrialShape,
    isSustained = false,
  ): Promise<EngineTrial> {
    const { engine, stopped, traceOpsPerSec } = record;
    const { stage } = this.#options;
    const isLoad = this.#rounds === 0;
    record.supports = await findCapabilities(engine);
    const settings = { ...this.#options, ...this.#memory, shape };
    const fit =
      traceOpsPerSec === undefined
        ? undefined
        : (clients: number) => {
            const passes = planPasses(this.#trace!.length, shape.seconds * traceOpsPerSec, clients);
            // A sustained run ends on time even if the engine slows down.
            return isSustained ? { ...passes, count: undefined } : passes;
          };
    const all = await planRound(settings, engine, this.#rounds, fit).catch((error: Error) => {
      record.failure = error.message;
      return [];
    });
    const racing = all.filter(({ workload }) => isSustained || !stopped?.has(workload.name));
    const runs = isLoad ? racing.slice(0, 1) : racing;
    const store = this.getStore(record);
    const trial: EngineTrial = {
      record,
      store,
      planned: { runs },
      estimated: runs.map((run, i) => ({ ...run, isLoaded: i > 0 || store.changes !== undefined })),
      rejectsInvalid: true,
      isCancelled: () => record.failure !== undefined,
      observe: (observer) => {
        return { ...observer, progress: labelPhases(observer.progress, label, stage, !isLoad) };
      },
      label: (row) => {
        const { name, store: named = row.store } = engine;
        return { ...stripPlanFields(row), engine: name, ...(named && { store: named }) };
      },
      onRows: async (rows, observer) => {
        const trace = this.#recordPasses(record, runs[0]!, rows[0]!);
        const reopenMs = await this.#measureReopen(record, observer);
        const overwrites = isLoad ? 0 : countOverwrites(rows);
        if (overwrites > 0)
          this.#overwrites.set(record, overwrites + (this.#overwrites.get(record) ?? 0));
        const reopened = reopenMs !== undefined && { reopenMs };
        const entries = rows.map((row) => [row.benchmark, { ...row, ...reopened }] as const);
        trial.sample = { rows: new Map(entries), ...(trace && { trace }) };
      },
      // An error excludes only its own engine from the rest of the comparison.
      onFailure: (error, _rowCount, { signal }) => {
        if (!signal.aborted) record.failure = (error as Error).message;
        return [];
      },
    };
    return trial;
  }

  async #measureReopen(record: EngineRecord, observer: RunObserver): Promise<number | undefined> {
    if (record.engine.server || this.#rounds === 0) return undefined;
    const isNew = record.loadRounds!.at(-1) === this.#rounds && !this.#overwrites.has(record);
    const isTimed = record.starts.length === 0 || this.#options.timesEveryReopen === true;
    const reopening = !isNew ? "by-trial" : isTimed ? "extra" : "skip";
    return this.getStore(record).measureReopen(reopening, observer);
  }

  /** Describes the passes of a run over a trace, and records the speed for the next trial. */
  #recordPasses(record: EngineRecord, run: PlannedRun, row: Row): TrialSample["trace"] {
    if (this.#trace === undefined) return undefined;
    const { length, table } = this.#trace;
    record.traceOpsPerSec = (1e9 * row.operations) / row.elapsedNs;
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

/**
 * Returns how many times a trial has overwritten its store, with its warm-up. Returns 0 if it has
 * written little, or has mainly inserted, so that its store would outgrow the stated data.
 */
function countOverwrites(rows: readonly Row[]): number {
  const total = (count: (row: Row) => number) => {
    return sum(
      rows,
      (row) => count(row) * (1 + (1e6 * (row.timedWarmup?.ms ?? 0)) / row.elapsedNs),
    );
  };
  const operations = total((row) => row.operations);
  const inserts = total((row) => countRowOperations(row, ["INSERT"]));
  const updates = total(countWrites) - inserts;
  return isWritingMuch(updates, operations) && updates > inserts ? updates / rows[0]!.records : 0;
}

export function isLocal({ server }: ComparedEngine): boolean {
  return server === undefined;
}

/**
 * Reports a trial as one progress phase. Its rows are not shown, because a single row means little
 * and `ringbench start` produces hundreds.
 */
function labelPhases(
  progress: RunProgress,
  label: string,
  stage: string | undefined,
  isMeasured: boolean,
): RunProgress {
  progress.begin(stage === undefined ? label : `${stage}: ${label}`, isMeasured);
  return { ...progress, begin: () => {}, end: () => {} };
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
