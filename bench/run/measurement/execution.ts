// Executes one run on an open target, and builds its row.
//
//  1. The records are loaded without measuring, unless the store already holds exactly the run's
//     records. An engine with a persistent directory is loaded only in its first trial.
//  2. For a cold run the store is closed, its files are evicted from the page cache, and it is
//     reopened.
//  3. The workload runs, and faults are injected at their scheduled times.
//  4. In a cluster, every written key is then read at level ALL. A write that no replica has is
//     lost.
//  5. The row records the measured staleness and the model's prediction.
//  6. A sample of the results is checked, during the run and after it (work-check.ts).

import type { Engine, EngineStats } from "../../../engines/engine.ts";
import { trimCHeap } from "../../../engines/storage/c-library.ts";
import { describeMissedReads } from "../../../reports/analysis/validity.ts";
import type { Row, Staleness } from "../../../reports/model/result.ts";
import type { RowCheck } from "../../../reports/model/row/checks.ts";
import type { RowNote } from "../../../reports/model/row/row-notes.ts";
import { TraceWorkload } from "../../../workloads/patterns/trace.ts";
import { StepWorkload } from "../../../workloads/steps/step-workload.ts";
import { OperationKind, type Workload } from "../../../workloads/workload.ts";
import { checkCompactions } from "../../measure/background-failure.ts";
import { measureInCalls } from "../../measure/calls.ts";
import { loadInBatches } from "../../measure/load.ts";
import { type RunOptions, runPhase } from "../../measure/phase.ts";
import type { Progress } from "../../measure/progress.ts";
import { countRowOperations } from "../../measure/result.ts";
import {
  type MeasuredOutcome,
  makeWorkload,
  type SharedWorkload,
} from "../../measure/shared-workload.ts";
import type { MeasuredStore } from "../../measure/store.ts";
import { sleep } from "../../measure/time/timer.ts";
import { throttleToCompactions } from "../../measure/without-debt.ts";
import { withLaterSeed } from "../../plan/later-seeds.ts";
import type { KeptFolder, PlannedRun, RunFault } from "../../plan/planned-run.ts";
import { EVENTS_MAX, HistoryLog } from "../../staleness/history-log.ts";
import { hasWorkloadFile } from "../../system/input/workload-file.ts";
import type { RunSteps } from "../../targets/instrument.ts";
import { formatProgressName } from "../../targets/row-names.ts";
import { openTimed, type RunTarget, toSharedWorkload } from "../../targets/run-target.ts";
import { isDatabase, isEmbedded, isSimulated } from "../../targets.ts";
import type { RunObserver, StoreActivity } from "../run-observer.ts";
import { evictFromPageCache } from "../stores/cold.ts";
import { markRunStarted, markStoreLoaded } from "../stores/store-state.ts";
import { findBrokenPromise } from "../verify/broken-promises.ts";
import { runFinalReads } from "../verify/final-reads.ts";
import { SpaceCheck } from "../verify/space-check.ts";
import { readsExistingRecords, WorkCheck } from "../verify/work-check.ts";
import { describeActiveFaults } from "./active-faults.ts";
import { EngineCosts } from "./engine-costs.ts";
import { LiveData } from "./live-data.ts";
import { type Measure, Measurement } from "./measurement.ts";
import { addNetworkModel } from "./network-model.ts";
import { createInsertRetry, type PhaseSettings, splitOperations } from "./phase-settings.ts";
import { buildRunRow, type RowContext } from "./run-row.ts";
import { measureShape, writesAllRecords } from "./shapes.ts";

const REPLICATION_WAIT_NS = 1e9;
const LOADING_CLIENTS = 64;
/** A fixed rate may have far more clients, whose simultaneous inserts would time out. */
const LOADING_CLIENTS_MAX = 1024;

/** The state of the store that the runs of a trial share and update. */
export interface StoreState {
  readonly activity: { -readonly [Key in keyof StoreActivity]: StoreActivity[Key] };
  readonly kept: KeptFolder | undefined;
  readonly check: WorkCheck;
  readonly live: LiveData;
  readonly space: SpaceCheck;
  /** Bytes of keys and values that were loaded; absent if an earlier trial loaded them. */
  loadedBytes?: number;
}

export function createStoreState(
  target: RunTarget,
  first: PlannedRun,
  kept?: KeptFolder,
): StoreState {
  const changes = kept?.changes ?? { inserted: 0, deleted: 0 };
  const check = new WorkCheck(target, first, kept);
  const activity = { ...changes, openMs: 0 };
  const live = new LiveData(check.sample, activity);
  const space = new SpaceCheck(isEmbedded(first) ? target.dir : undefined);
  return { activity, kept, check, live, space };
}

export class Execution {
  readonly #run: PlannedRun;
  readonly #observer: RunObserver;
  readonly #target: RunTarget;
  readonly #shared: SharedWorkload;
  readonly #workload: Workload;
  readonly #history: HistoryLog;
  readonly #storeState: StoreState;
  /** Notes for the row on what happened to the store before the run. */
  readonly #notes: RowNote[] = [];
  /** Present for a single engine, once it is open. */
  #costs: EngineCosts | undefined;
  #faultsScheduledNs: number | undefined;
  /** The fatal error that ended the run, if its row is kept. */
  failure: unknown;

  /** @param workload the workload of other runs that this one continues; by default a new one */
  constructor(
    planned: PlannedRun,
    observer: RunObserver,
    target: RunTarget,
    storeState: StoreState,
    workload?: Workload,
  ) {
    const run = withLaterSeed(planned, storeState.kept?.updatingRuns ?? 0);
    this.#run = run;
    this.#observer = observer;
    // The checks stamp the values and expect one request per client, which steps do not allow.
    this.#target = hasWorkloadFile(run) ? { ...target, checked: undefined } : target;
    this.#storeState = storeState;
    this.#shared = toSharedWorkload(run, target.checked?.oracle.centres, storeState.activity);
    this.#workload = workload ?? makeWorkload(this.#shared);
    // A caller that requests the history gets all events, without a limit.
    const eventsMax = observer.onHistory === undefined ? EVENTS_MAX : undefined;
    this.#history = new HistoryLog(target.clock, eventsMax);
  }

  /**
   * Returns whether this run can reuse the store of the previous run.
   * @param heldRecords identifies the records that the previous run left in the store
   */
  canFollow(heldRecords: string | undefined): boolean {
    const { finds = "filled" } = this.#run;
    if (finds === "filled") return heldRecords === this.#records;
    return finds === "as-left" && heldRecords !== undefined;
  }

  /**
   * Identifies the records in the store after the run; undefined if later runs cannot reuse them.
   */
  identifyRemainingRecords({ cutShortOf }: Row): string | undefined {
    const { finds = "filled" } = this.#run;
    const { kinds } = this.#workload;
    const isUsable = {
      filled: () => !kinds.includes(OperationKind.insert) && !kinds.includes(OperationKind.delete),
      // `cutShortOf` is set if a time limit ended the fill early.
      empty: () => cutShortOf === undefined && writesAllRecords(this.#workload),
      "as-left": () => true,
    };
    // A store with consistency checks is never reused: the checker must see the initial writes.
    return isUsable[finds]() && this.#target.checked === undefined ? this.#records : undefined;
  }

  /**
   * Identifies the workload's records. Scans make a different data set, because some stores need an
   * index for them.
   */
  get #records(): string {
    const { dataSet, kinds } = this.#workload;
    const isIndexed = isDatabase(this.#run) && kinds.includes(OperationKind.scan);
    return isIndexed ? `${dataSet} in order` : dataSet;
  }

  async load(): Promise<void> {
    const { progress, onHistory } = this.#observer;
    const { module, checked } = this.#target;
    if (checked !== undefined && (onHistory ?? checked.promise) !== undefined) {
      checked.oracle.history = this.#history;
    }
    progress.begin(`${this.#label}, loading`, false);
    await this.#target.fill(async (store) => {
      await this.#fill(this.#storeState.check.begin(store));
      if (module.cluster !== undefined) await this.#waitForReplication();
    });
    if (this.#storeState.kept !== undefined && !this.#observer.signal.aborted)
      markStoreLoaded(this.#storeState.kept);
    progress.end(undefined);
  }

  /**
   * Executes the run and returns its row.
   * @param next the following run, which may need to start with compactions still in progress
   */
  async execute(next: PlannedRun | undefined): Promise<Row> {
    const { progress, onHistory, settle } = this.#observer;
    const { checked, timer } = this.#target;
    const { kept, check, live, space, activity } = this.#storeState;
    if (kept !== undefined) {
      markRunStarted(kept, this.#workload, this.#run.workload.dbBench?.writer !== undefined);
      this.#notes.push(...(kept.notes ?? []));
    }
    this.#target.exited?.throwIfAborted();
    const { store: opened, openMs } = await openTimed(this.#target, this.#run.durability);
    const isFirst = activity.openMs === 0;
    activity.openMs ||= openMs;
    const { isAged = false, isUnsettled = false } = this.#run;
    // The next warm-up on an aged store would absorb the end of a compaction that went unnoticed.
    const isBrief = isAged && next !== undefined;
    const before = await settle?.(opened, isUnsettled || (isAged && !isFirst), isBrief);
    const store: MeasuredStore = await this.#reopenIfCold(opened);
    await this.#injectFaultsEarly();
    // The allocator keeps what loading and compiling have freed, which is not the engine's memory.
    trimCHeap();
    const costs = this.#beginCosts(store);
    space.sampleData(live.estimate(this.#workload));
    const sampled = check.begin(store);
    progress.begin(this.#label, true);
    let statsBefore: EngineStats = {};
    const parts = { workload: this.#workload, store, observer: this.#observer, isFirst };
    const measurement = new Measurement(this.#run, parts);
    const measure: Measure = (settings) => this.#measure(sampled, settings);
    const warmUp = () => measurement.warmUp(measure);
    const outcome = await this.#observe(store, warmUp, () => {
      statsBefore = costs?.beginMeasurement() ?? store.stats();
      checked?.oracle.reset();
      return measurement.measure(measure, () => {
        statsBefore = { ...statsBefore, ...store.stats() };
      });
    });
    this.failure = outcome.failure;
    this.#target.exited?.throwIfAborted();
    // A run that has already failed produces a partial row with its own reason.
    if (outcome.failure === undefined) checkCompactions(store.stats());
    const isDeferred = next?.isUnsettled === true || (isAged && !measurement.hasWritten);
    const pending = settle?.(store, isDeferred, isBrief);
    const after = await (costs?.followSettling(pending, timer) ?? pending);
    const settling = after && measurement.charge(after, outcome.elapsedNs);
    const unread = await this.readBack();
    if (checked !== undefined) onHistory?.(this.#history.events);
    const staleness = this.computeStaleness(unread);
    this.#observer.onStoreActivity?.({ ...activity });
    const stats = { statsBefore, statsAfter: costs?.readStats() };
    const metadata = { ...stats, staleness, settling, leftBytes: before?.leftBytes };
    const built = buildRunRow(this.#createRowContext(), store, outcome, metadata);
    const isPartial = outcome.partial || this.#observer.signal.aborted;
    const checks = this.evaluateChecks(
      built,
      await check.end(this.#workload, isPartial),
      isPartial,
    );
    space.sampleData(live.estimate(this.#workload));
    const complete = { ...built, ...measurement.fields, ...checks };
    const row = space.addTo(costs?.addTo(complete) ?? complete);
    this.#target.exited?.throwIfAborted();
    progress.end(row);
    return row;
  }

  async #observe(store: MeasuredStore, warmUp: RunSteps["warmUp"], measure: RunSteps["measure"]) {
    const { instrument, watch } = this.#observer;
    if (instrument && watch)
      return instrument.observeRun(this.#run, { store, watch, warmUp, measure });
    await warmUp();
    return measure();
  }

  #beginCosts(store: MeasuredStore): EngineCosts | undefined {
    const { target, finds, isAged, workload: planned } = this.#run;
    const { live } = this.#storeState;
    const workload = this.#workload;
    // The workload of an aged store also counts the records that earlier trials have inserted.
    live.begin(finds === "empty" ? 0 : isAged ? planned.records : workload.recordCount);
    const { dir } = this.#target;
    if (!isEmbedded(target) || dir === undefined) return undefined;
    this.#costs = new EngineCosts({ dir, store, workload, live });
    if (this.#observer.watch) this.#observer.watch.disk = this.#costs.disk;
    return this.#costs;
  }

  /** Measures a part of the run. Its row has neither staleness nor checks. */
  async measureSlice(store: MeasuredStore, settings: PhaseSettings): Promise<Row> {
    const statsBefore = store.stats();
    const outcome = await this.#measure(store, settings);
    const metadata = { statsBefore, staleness: undefined };
    return buildRunRow(this.#createRowContext(), store, outcome, metadata);
  }

  /** Reads every written key from all replicas. Resolves to the number that could not be read. */
  async readBack(): Promise<number> {
    const { checked } = this.#target;
    await this.#target.recover?.();
    const mayLag = checked?.promise?.name === "eventual" && this.#run.faults.length === 0;
    return checked ? runFinalReads(checked, () => this.#waitForReplication(), mayLag) : 0;
  }

  /** @param unread the result of `readBack` */
  computeStaleness(unread: number): Staleness | undefined {
    if (this.#target.checked === undefined) return undefined;
    const { oracle, promise, keepsWrites } = this.#target.checked;
    const measured = addNetworkModel(oracle.computeStaleness(), this.#run, this.#target);
    const unreadField = unread === 0 ? {} : { unread };
    if (promise === undefined) return { ...measured, ...unreadField };
    oracle.history = undefined;
    this.#history.keepAtMost(EVENTS_MAX);
    const kept = keepsWrites === true && { keepsWrites };
    const linearizable = promise.check(this.#history);
    return { ...measured, promise: promise.name, ...kept, linearizable, ...unreadField };
  }

  /** @param sampleCheck the verdict on the sample of keys, if there is one */
  evaluateChecks(
    row: Row,
    sampleCheck: RowCheck | undefined,
    isPartial: boolean,
  ): Pick<Row, "checks" | "incomparable"> {
    const broken = isPartial
      ? undefined
      : findBrokenPromise(this.#run, this.#target, row.staleness);
    const results = sampleCheck?.verdict === "failed" ? sampleCheck : (broken ?? sampleCheck);
    if (results === undefined) return {};
    const incomparable =
      readsExistingRecords(this.#workload, this.#run) && describeMissedReads(row);
    return { checks: { results }, ...(incomparable && { incomparable }) };
  }

  /**
   * For a cold run, closes the store so that no compaction touches its files, evicts them from the
   * page cache, and reopens it.
   */
  async #reopenIfCold(opened: MeasuredStore): Promise<MeasuredStore> {
    if (!this.#isCold) return opened;
    this.#notes.push(evictFromPageCache(await this.#target.closeTemporarily!()));
    return this.#target.open(this.#run.durability);
  }

  /** A run on an empty store is never cold, because there is nothing to read. */
  get #isCold(): boolean {
    return this.#run.cold === true && this.#run.finds !== "empty";
  }

  get #label(): string {
    const { as: alias, progressNote } = this.#run;
    const name = (isEmbedded(this.#run) && alias) || formatProgressName(this.#target.module);
    const faults = describeActiveFaults(this.#permanentFaults, 0);
    return [`${name} ${this.#benchmark}`, progressNote, faults].filter(Boolean).join(", ");
  }

  /** These belong in the label, because their run otherwise repeats a healthy one. */
  get #permanentFaults(): RunFault[] {
    return this.#run.faults.filter(({ atMs, forMs }) => atMs === 0 && forMs === undefined);
  }

  #injectFaults(): void {
    this.#faultsScheduledNs = this.#target.clock.now();
    this.#target.injectFaults(this.#run.faults);
  }

  #addActiveFaults(progress: Progress): Progress {
    if (this.#faultsScheduledNs === undefined || this.#run.faults.length === 0) return progress;
    const permanent = this.#permanentFaults;
    const temporary = this.#run.faults.filter((fault) => !permanent.includes(fault));
    const elapsedMs = (this.#target.clock.now() - this.#faultsScheduledNs) / 1e6;
    const faults = describeActiveFaults(temporary, elapsedMs);
    return faults === "" ? progress : { ...progress, faults };
  }

  get #benchmark(): string {
    return this.#run.isLoad === true ? "load" : this.#workload.name;
  }

  async #injectFaultsEarly(): Promise<void> {
    const { detectionMs } = this.#run;
    if (detectionMs === undefined) return;
    this.#injectFaults();
    await this.#wait(1e6 * detectionMs);
  }

  /** Waits for writes to reach the replicas that were not part of the write quorum. */
  #waitForReplication(): Promise<void> {
    return this.#wait(REPLICATION_WAIT_NS);
  }

  /** Rejects as soon as a process of the store has exited unplanned. */
  async #wait(ns: number): Promise<void> {
    const { timer, exited } = this.#target;
    exited?.throwIfAborted();
    await sleep(timer, ns, exited);
    exited?.throwIfAborted();
  }

  /** Loads the records without measuring. */
  async #fill(store: MeasuredStore): Promise<void> {
    const { target } = this.#run;
    // Load servers with many clients: they batch concurrent writes, whereas a single client would
    // wait for each write.
    const clients = Math.max(this.#run.clients, isDatabase(target) ? LOADING_CLIENTS : 0);
    const phase = this.#createPhaseOptions(store);
    // Load engines in batches, so that their files do not depend on the number of measured clients.
    if (isEmbedded(target) && !hasWorkloadFile(this.#run)) {
      this.#storeState.loadedBytes = await loadInBatches({ ...phase, engine: store as Engine });
      return;
    }
    await this.#runPhase({
      ...phase,
      phase: "load",
      operations: 0,
      warmupOperations: 0,
      latency: false,
      clients: isEmbedded(target) ? 1 : Math.min(LOADING_CLIENTS_MAX, clients),
      offer: { kind: "closed" },
      insertRetry: { limit: 3, delayNs: () => 1e8, keepGoing: false },
    });
  }

  async #measure(store: MeasuredStore, own: PhaseSettings): Promise<MeasuredOutcome> {
    const { workload, clients, offer, latency = true, isLoad, keepsFailed, spin } = this.#run;
    const { status } = this.#observer;
    const { clock, timer } = this.#target;
    const isWaiting = this.#run.waitForCompactions === true;
    const engine = isWaiting ? throttleToCompactions(store as Engine, timer, clock) : store;
    const run: RunOptions<MeasuredStore> = {
      ...this.#createPhaseOptions(engine),
      sample: this.#storeState.check.sample,
      ...(!this.#target.isKeptByUser && { onThreads: this.#storeState.check.onThreads }),
      ...(isWaiting && { isIntercepted: true }),
      phase: isLoad ? "load" : "run",
      clients,
      offer,
      latency,
      ...splitOperations(workload, this.#workload),
      onBegin: () => (this.#run.detectionMs ? this.#target.injectFaults([]) : this.#injectFaults()),
      getDemandNs: this.#target.getDemandNs,
      ...(workload.seconds !== undefined && { maxSeconds: workload.seconds }),
      ...own,
      ...(isLoad && createInsertRetry(this.#run)),
      ...(keepsFailed && { keepsFailed }),
      ...(spin && { spin }),
      ...(status && { status }),
    };
    const outcome = await measureInCalls(run, (inCalls): Promise<MeasuredOutcome> => {
      // Only engines support special benchmark shapes (shapes.ts) or several load generators.
      const engineRun = inCalls as unknown as RunOptions;
      return (
        measureShape(engineRun, workload) ??
        this.#target.measure?.(engineRun, this.#shared, this.#run) ??
        this.#runPhase(inCalls)
      );
    });
    this.#recordPhase(outcome);
    return outcome;
  }

  #recordPhase(outcome: MeasuredOutcome): void {
    const { activity, live } = this.#storeState;
    // Count only consecutive inserts: later runs insert the keys after a gap again.
    const inserted = outcome.contiguousInserts ?? countRowOperations(outcome, ["INSERT"]);
    const deleted = countRowOperations(outcome, ["DELETE", "EXPIRE"]);
    activity.inserted += inserted;
    activity.deleted += deleted;
    live.addWarmup(((inserted - deleted) * outcome.warmup.operations) / outcome.operations || 0);
    this.#costs?.addPhase(outcome);
  }

  async #runPhase(options: RunOptions<MeasuredStore>): Promise<MeasuredOutcome> {
    if (!(this.#workload instanceof StepWorkload)) return runPhase(options);
    const { name, timeoutMs } = this.#workload;
    this.#observer.onSteps?.({ name, timeoutMs, temporarySpace: this.#target.temporarySpace });
    try {
      return await runPhase(options);
    } finally {
      this.#observer.onSteps?.(undefined);
    }
  }

  #createPhaseOptions(store: MeasuredStore) {
    const { signal, progress, watch } = this.#observer;
    const { clock, timer } = this.#target;
    const { kinds } = this.#workload;
    const withoutCosts = isSimulated(this.#run) && this.#run.cluster?.costs === undefined;
    return {
      engine: store,
      workload: this.#workload,
      clock,
      timer,
      signal,
      // A missing key is expected if the workload reads keys that were never written (db_bench,
      // some traces) or that may have been deleted.
      notFoundFails:
        this.#run.workload.dbBench === undefined &&
        this.#run.workload.misses === undefined &&
        !kinds.includes(OperationKind.delete) &&
        !(this.#workload instanceof TraceWorkload && this.#workload.expectsMisses),
      onProgress: (now: Progress) => {
        progress.update(this.#addActiveFaults(withoutCosts ? { ...now, withoutCosts } : now));
      },
      onMeasurement: () => this.#target.checked?.oracle.reset(),
      ...(watch && { watch }),
    };
  }

  #createRowContext(): RowContext {
    return {
      run: this.#run,
      target: this.#target,
      workload: this.#workload,
      benchmark: this.#benchmark,
      storeNotes: this.#notes,
      isCold: this.#isCold,
      storeState: this.#storeState,
    };
  }
}
