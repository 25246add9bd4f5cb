// Runs one phase of a workload on one store, and returns its metrics.
//
// 1. The operations are divided among the logical clients, as in YCSB.
// 2. The store is warmed up: in closed loop with separate operations, in open loop with the first
//    part of the schedule, whose backlog carries over into the measured part.
// 3. The measured part ends when every operation has completed, the time limit is reached, or the
//    user interrupts. The warm-up has the same time limit, after which a closed loop measures.
// 4. The recorder aggregates the metrics.

import assert from "node:assert/strict";
import type { DriverEngine } from "../../engines/drivers/driver-engine.ts";
import type { Engine } from "../../engines/engine.ts";
import type { Clock } from "../../engines/storage/machine.ts";
import type { Loop as LoopResult, StoreCalls } from "../../reports/model/result.ts";
import type { RowNote } from "../../reports/model/row/row-notes.ts";
import { TraceWorkload } from "../../workloads/patterns/trace.ts";
import { StepWorkload } from "../../workloads/steps/step-workload.ts";
import {
  type Lane,
  ONLY_LANE,
  type Workload,
  type WorkloadClient,
} from "../../workloads/workload.ts";
import type { KeySample } from "./checks/key-sample.ts";
import type { TakeTurn } from "./checks/thread-turns.ts";
import { GroupTarget } from "./group-target.ts";
import { BacklogDetector } from "./loops/backlog.ts";
import { ClosedLoop } from "./loops/closed-loop.ts";
import { evaluateLateness } from "./loops/lateness.ts";
import { createDispatch, getReplaySpeed, type LoadModel } from "./loops/load-model.ts";
import { computeQuotas, divideOperations, type OperationLoop } from "./loops/loop.ts";
import { OpenLoop } from "./loops/open-loop.ts";
import { ClosedRateTime, OpenRateTime, type RateTime } from "./loops/rate-time.ts";
import type { Dispatch } from "./loops/schedule.ts";
import { TraceReplay } from "./loops/trace-replay.ts";
import {
  delegateWrites,
  estimateWriteBytes,
  findClientHost,
  findDriverEngine,
  fitsNativeQueue,
  NativeClients,
} from "./native/native-clients.ts";
import { NativeLoop } from "./native/native-loop.ts";
import type { ScanSource } from "./native/scan-source.ts";
import type { Progress } from "./progress.ts";
import { diffNodeCounters, type NodeCounters } from "./record/node-counters.ts";
import { Recorder, type Recording } from "./record/recorder.ts";
import type { OperationStatus } from "./record/series.ts";
import type { Watch, WatchedFields } from "./record/watch.ts";
import type { WarmupCounts } from "./steadiness/warmup.ts";
import { createEngineDriver } from "./steps/backend.ts";
import { StepTarget } from "./steps/step-target.ts";
import { EngineTarget, type InsertRetry, type MeasuredStore, type TargetOptions } from "./store.ts";
import type { Target } from "./target.ts";
import { SparseClock } from "./time/clock.ts";
import { Stopwatch } from "./time/stopwatch.ts";
import type { Timer } from "./time/timer.ts";

const HEARTBEAT_NS = 1e8;

export interface RunOptions<S extends MeasuredStore = Engine> {
  readonly engine: S;
  /** Whether `engine` is a wrapper that native clients must not bypass. Default: false. */
  readonly isIntercepted?: boolean;
  /** If present, the only native client of a driver makes this scan. */
  readonly nativeScan?: ScanSource;
  /** The sample that checks `engine`, for other load generators to share. */
  readonly sample?: KeySample | undefined;
  /** Called after the phase with the other threads that have used `engine`. */
  readonly onThreads?: (others: readonly TakeTurn[]) => void;
  readonly workload: Workload;
  readonly phase: "load" | "run";
  /** The load model: open or closed loop. */
  readonly offer: LoadModel;
  /** Number of logical clients, limited to the number of operations. */
  readonly clients: number;
  /**
   * Clients of an earlier run phase, which continue their sequences of operations. The default is
   * new clients.
   */
  readonly runClients?: readonly WorkloadClient[];
  /**
   * The index of this load generator and the number of generators, if there are several. They share
   * the rate and stagger their sends.
   */
  readonly lane?: Lane;
  /**
   * Number of measured calls, or 0 to run until `maxSeconds`. The load phase ignores it and inserts
   * all records.
   */
  readonly operations: number;
  /**
   * In closed loop, hands out measured operations on demand instead of in equal quotas: returns the
   * size of a client's next quota.
   */
  readonly take?: () => number;
  /** Number of warm-up operations; only in the run phase. */
  readonly warmupOperations: number;
  readonly maxSeconds?: number;
  /** Whether to record latencies, not only counts. */
  readonly latency: boolean;
  /** Whether a read that finds nothing counts as failed, as in YCSB but not in db_bench. */
  readonly notFoundFails: boolean;
  readonly insertRetry?: InsertRetry;
  /** Nanoseconds of sending before a closed loop yields to the event loop. */
  readonly sliceNs?: number;
  /** Whether an open loop waits only by spinning, never by a timer. */
  readonly spin?: boolean;
  /** Whether pauses of the machine leave an open loop valid (lateness.ts). Default: false. */
  readonly toleratesPauses?: boolean;
  readonly clock: Clock;
  readonly timer: Timer;
  /** Ends the phase early with a partial result; operations in progress are completed. */
  readonly signal: AbortSignal;
  readonly onProgress?: (progress: Progress) => void;
  /** The time between reports of progress, and checks of the time limit. Default: 0.1 s. */
  readonly heartbeatNs?: number;
  /** Called with each report; returns true to end the phase as the time limit does. */
  readonly onHeartbeat?: (counts: WarmupCounts) => boolean;
  /** Called when the measured part begins, with a function that counts its operations. */
  readonly onStart?: (countOperations: () => number) => void;
  /**
   * Awaited between warm-up and measurement in closed loop, as a barrier for several generators.
   */
  readonly warmupFinished?: () => Promise<void>;
  /** Called before the first operation, when all load generators are ready. */
  readonly onBegin?: () => void;
  /** Returns the busiest node's time since `onBegin`, without the part that batching reduces. */
  readonly getDemandNs?: (() => number) | undefined;
  /** Called at the end of the warm-up, if there is one. */
  readonly onMeasurement?: () => void;
  /** Collects the engine's events, and samples its statistics during the phase. */
  readonly watch?: Watch;
  /** Whether a fatal error ends the phase with the metrics so far, instead of rejecting. */
  readonly keepsFailed?: boolean;
  /** Prints YCSB's status lines, each with the metrics since the previous line. */
  readonly status?: {
    readonly intervalNs: number;
    readonly print: (progress: StatusProgress, operations: readonly OperationStatus[]) => void;
  };
}

export interface StatusProgress extends Progress {
  /** Rate of all operations since the last report, including failed ones. */
  readonly answeredPerSec: number;
}

export interface RunOutcome extends Recording {
  readonly loop: LoopResult;
  /** See `Row`. */
  readonly rateNs?: number;
  /** Whether the phase was interrupted or failed before its end. */
  readonly partial: boolean;
  /** The fatal error that ended the phase; set only if `keepsFailed` is true. */
  readonly failure?: unknown;
  /** The requested number of operations, if the time limit was reached before they completed. */
  readonly cutShortOf?: number;
  /** Why the elapsed time cannot be trusted; absent if it passed its check. */
  readonly invalidReason?: string;
  readonly notes: RowNote[];
  /** Events and statistics of the engine, if a `watch` was passed. */
  readonly watched?: WatchedFields | undefined;
  /** Present for a workload file. */
  readonly storeCalls?: StoreCalls | undefined;
  /** Present for a trace or a workload file. */
  readonly meanValueBytes?: number | undefined;
  /** See `Row`. */
  readonly leftOutShare?: number;
  /** See `Row`. */
  readonly threads?: number;
  /** See `Row`. */
  readonly nativeClients?: "threads" | "goroutines";
  /** See `Row`. */
  readonly isHeldUp?: true;
  /** The costs of the native clients' generator, for callers that have no `watch`. */
  readonly harness?: { readonly cpuNs: number; readonly residentBytes: number };
}

/**
 * Runs the phase. Rejects on a fatal error, after which no operation can succeed, unless
 * `keepsFailed` is set.
 */
export function runPhase(options: RunOptions<MeasuredStore>): Promise<RunOutcome> {
  const driver = findDriverEngine(options.engine);
  return driver === undefined ? beginPhase(options) : runOnDriver(options, driver);
}

function beginPhase(options: RunOptions<MeasuredStore>, native?: NativeClients) {
  options.onBegin?.();
  options.watch?.begin(options.engine, native?.harnessCosts);
  if (options.warmupOperations === 0) options.watch?.beginMeasurement();
  return new Phase({ ...options, warmupOperations: fitWarmup(options) }, native).run();
}

async function runOnDriver(
  options: RunOptions<MeasuredStore>,
  driver: DriverEngine,
): Promise<RunOutcome> {
  const { engine, workload, insertRetry } = options;
  const clients = computeQuotas(options).quotas.length;
  const host = findClientHost(driver);
  if ("text" in host) {
    const outcome = await beginPhase(options);
    return { ...outcome, notes: [...outcome.notes, host] };
  }
  const isRetried = (insertRetry?.limit ?? 0) > 0;
  const batch = workload.access?.batch ?? 1;
  const isTooLarge = !fitsNativeQueue(workload, driver);
  if (workload instanceof StepWorkload || options.isIntercepted || isRetried || isTooLarge) {
    const waits = clients > 1 && driver.syncsWrites;
    using threads = waits
      ? delegateWrites(engine, clients, estimateWriteBytes(workload, batch))
      : null;
    return { ...(await beginPhase(options)), ...(threads && { threads: clients }) };
  }
  using native = new NativeClients(options, host, clients);
  const outcome = await beginPhase(options, native);
  options.onThreads?.(native.listTurnTakers());
  return { ...outcome, ...native.fields };
}

/** Shortens a warm-up whose schedule would use up the time limit, and leave nothing to measure. */
function fitWarmup({ offer, maxSeconds, warmupOperations }: RunOptions<MeasuredStore>): number {
  const isFixed = offer.kind === "open" && !offer.change && offer.speed === undefined;
  const due = isFixed && maxSeconds ? offer.ratePerSec * maxSeconds : Number.POSITIVE_INFINITY;
  return warmupOperations < due ? warmupOperations : Math.ceil(due / 10);
}

/** Creates the target that drives the store. */
function createStoreDriver(store: MeasuredStore, parts: TargetOptions): Target {
  if ("newTarget" in store) return store.newTarget(parts);
  if ((parts.workload.access?.keysPerCall ?? 1) > 1) return new GroupTarget(store, parts);
  if (!(parts.workload instanceof StepWorkload)) return new EngineTarget(store, parts);
  return new StepTarget(parts.workload, parts, createEngineDriver(store));
}

/** Returns the schedule of a phase that replays a trace in time; undefined for other phases. */
function createReplay(
  { offer, workload, engine, operations, warmupOperations }: RunOptions<MeasuredStore>,
  clients: number,
): TraceReplay | undefined {
  const speed = getReplaySpeed(offer);
  if (speed === undefined) return undefined;
  assert(workload instanceof TraceWorkload, "only a trace has recorded times");
  const { length } = workload.trace.kinds;
  const count = operations === 0 ? length : Math.min(length, operations + warmupOperations);
  const hasExpiry = "newTarget" in engine && engine.hasExpiry?.() === true;
  return new TraceReplay(workload, { count, speed, hasExpiry, clients });
}

/** A snapshot of the progress of a phase. */
interface ProgressSnapshot {
  readonly ns: number;
  readonly finished: number;
  readonly succeeded: number;
}

class Phase {
  readonly #options: RunOptions<MeasuredStore>;
  readonly #clock: Clock;
  readonly #stopwatch: Stopwatch;
  readonly #startNs: number;
  readonly #total: number;
  readonly #clients: readonly WorkloadClient[];
  readonly #replay: TraceReplay | undefined;
  readonly #quotas: number[];
  readonly #recorder: Recorder;
  readonly #target: Target;
  readonly #notes: RowNote[] = [];
  /** Present if the clients are threads, which `#target` only serves to evaluate errors. */
  readonly #native: NativeClients | undefined;
  #loop: OperationLoop | undefined;
  #openLoop: OpenLoop | NativeLoop | undefined;
  /** An embedded engine has neither this nor the next. */
  #rateTime: RateTime | undefined;
  #backlog: BacklogDetector | undefined;
  /** Number of operations that a closed loop finished during its warm-up. */
  #warmupFinished = 0;
  #nodesAtStart: Promise<NodeCounters> | undefined;
  #timeIsUp = false;
  #cancelHeartbeat: (() => void) | undefined;
  #reported: ProgressSnapshot = { ns: 0, finished: 0, succeeded: 0 };
  #statusSnapshot: ProgressSnapshot = this.#reported;

  constructor(options: RunOptions<MeasuredStore>, native: NativeClients | undefined) {
    this.#options = options;
    this.#native = native;
    const { workload, phase } = options;
    this.#clock = options.latency ? options.clock : new SparseClock(options.clock);
    const { total, quotas } = computeQuotas(options);
    const count = quotas.length;
    this.#total = total;
    this.#quotas = quotas;
    const createClient = (client: number) => {
      if (phase === "load") return workload.loadClient(client, count);
      return options.runClients?.[client] ?? workload.runClient(client, count);
    };
    // Create the clients before the stopwatch starts: the first client generates the workload's
    // values, which must not be timed.
    this.#replay = createReplay(options, count);
    this.#clients =
      this.#replay?.clients ?? Array.from({ length: count }, (_, client) => createClient(client));
    this.#prepareNativeLoop(options.warmupOperations);
    this.#stopwatch = new Stopwatch(options.clock, options.timer.reference);
    this.#startNs = this.#stopwatch.startNs;
    const createRecorder =
      options.watch?.profiler?.createRecorder ?? ((given) => new Recorder(given));
    this.#recorder = createRecorder({
      latency: options.latency,
      openLoop: options.offer.kind === "open",
      startNs: this.#startNs,
      notFoundFails: options.notFoundFails,
      warmup: options.warmupOperations > 0,
      status: options.status !== undefined,
      isPart: options.lane !== undefined,
      stepNames: workload.stepNames,
      onMeasurement: () => {
        this.#target.onMeasurement?.();
        options.watch?.beginMeasurement();
        this.#nodesAtStart ??= this.#readNodes();
        options.onMeasurement?.();
        options.onStart?.(this.#countOperations);
      },
    });
    const parts = { workload, clients: count, clock: this.#clock, recorder: this.#recorder };
    const { engine, insertRetry } = options;
    this.#target = createStoreDriver(engine, {
      ...parts,
      ...(insertRetry && { insertRetry }),
    });
  }

  async run(): Promise<RunOutcome> {
    const onAbort = () => this.#loop?.stop();
    this.#options.signal.addEventListener("abort", onAbort);
    this.#reported = { ns: this.#startNs, finished: 0, succeeded: 0 };
    this.#statusSnapshot = this.#reported;
    if (this.#options.warmupOperations === 0) this.#options.onStart?.(this.#countOperations);
    if (this.#options.warmupOperations === 0) this.#nodesAtStart = this.#readNodes();
    this.#heartbeat();
    try {
      if (this.#options.offer.kind === "closed") await this.#runClosed();
      else await this.#runOpen();
    } catch (error) {
      if (this.#options.keepsFailed !== true || error !== this.#target.fatal) throw error;
    } finally {
      this.#cancelHeartbeat?.();
      this.#options.signal.removeEventListener("abort", onAbort);
    }
    const outcome = this.#finish();
    // Native clients leave their last results to `#finish`.
    if (this.#native && outcome.failure && !this.#options.keepsFailed) throw outcome.failure;
    if (this.#nodesAtStart === undefined) return outcome;
    const before = await this.#nodesAtStart;
    const after = await this.#readNodes()!;
    const fields = diffNodeCounters(before, after, outcome.watched?.costs);
    return { ...outcome, watched: { ...outcome.watched, ...fields } };
  }

  #readNodes(): Promise<NodeCounters> | undefined {
    const { engine } = this.#options;
    return "newTarget" in engine ? engine.readNodeCounters?.() : undefined;
  }

  async #runClosed(): Promise<void> {
    const warmup = this.#options.warmupOperations;
    const isWarmingUp = warmup > 0 && !this.#isOver();
    if (isWarmingUp) {
      const quotas = divideOperations(warmup, this.#clients.length);
      await this.#drive(
        this.#createNativeLoop() ?? new ClosedLoop(this.#createLoopOptions(quotas)),
      );
      this.#collect();
      this.#prepareNativeLoop(0);
      this.#warmupFinished = this.#loop!.finished;
      this.#loop = undefined;
      if (this.#timeIsUp) this.#notes.push("the warm-up was ended by the time limit");
    }
    await this.#options.warmupFinished?.();
    if (isWarmingUp) this.#recorder.beginMeasurement(this.#options.clock.now());
    if (isWarmingUp) this.#timeIsUp = false;
    if (this.#isOver()) return;
    const { take, engine } = this.#options;
    const count = this.#clients.length;
    const rateTime = "newTarget" in engine ? new ClosedRateTime(this.#recorder, count) : undefined;
    this.#rateTime = rateTime;
    const loopOptions = { ...this.#createLoopOptions(this.#quotas), take };
    await this.#drive(this.#createNativeLoop() ?? new ClosedLoop(loopOptions, rateTime));
  }

  async #runOpen(): Promise<void> {
    if (this.#isOver()) return;
    this.#openLoop = this.#createNativeLoop();
    if (this.#openLoop !== undefined) return this.#drive(this.#openLoop);
    const observers = "newTarget" in this.#options.engine && {
      rateTime: new OpenRateTime(this.#recorder),
      backlog: new BacklogDetector(this.#clients.length),
    };
    if (observers) [this.#rateTime, this.#backlog] = [observers.rateTime, observers.backlog];
    const loop = new OpenLoop({
      ...this.#createLoopOptions(this.#quotas),
      ...(observers && { observers }),
      dispatch: this.#createSchedule(this.#options.clock.now()),
      spin: this.#options.spin === true,
      warmup: {
        operations: this.#options.warmupOperations,
        ended: (nowNs) => this.#recorder.beginMeasurement(nowNs),
      },
    });
    this.#openLoop = loop;
    await this.#drive(loop);
  }

  /** Prepares the first loop of a phase with this warm-up. */
  #prepareNativeLoop(warmupOperations: number): void {
    if (this.#native === undefined) return;
    const measured = this.#quotas.reduce((sum, quota) => sum + quota, 0);
    const plan =
      this.#options.offer.kind === "closed"
        ? { operations: warmupOperations || measured }
        : {
            operations: Number.POSITIVE_INFINITY,
            dispatch: this.#createSchedule(0),
            warmupOperations,
          };
    this.#native.prepare(this.#clients, plan);
  }

  #createNativeLoop(): NativeLoop | undefined {
    const { clock, timer, signal, sliceNs, phase } = this.#options;
    const parts = { clock, timer, signal, sliceNs, recorder: this.#recorder, target: this.#target };
    return this.#native?.createLoop(parts, phase === "load");
  }

  readonly #countOperations = (): number => {
    this.#collect();
    return this.#recorder.operations;
  };

  /** Records the results that native clients have left so far. */
  #collect(): void {
    if (this.#loop instanceof NativeLoop) this.#loop.collect();
  }

  async #drive(loop: OperationLoop): Promise<void> {
    this.#loop = loop;
    const pausable = loop instanceof NativeLoop ? loop : undefined;
    const end = this.#options.timer.trackInFlight?.(() => loop.outstanding, pausable);
    const running = loop.run();
    await (this.#target.supervise?.(running, this.#options) ?? running).finally(end);
  }

  #createLoopOptions(quotas: readonly number[]) {
    const { offer, timer } = this.#options;
    return {
      clock: this.#clock,
      timer,
      readIdleNs: (timer.underlying ?? timer).readIdleNs,
      target: this.#target,
      recorder: this.#recorder,
      clients: this.#clients,
      quotas,
      sliceNs: this.#options.sliceNs,
      thinkNs: offer.kind === "closed" ? 1e6 * (offer.thinkMs ?? 0) : 0,
    };
  }

  #createSchedule(nowNs: number): Dispatch {
    const { offer, workload, warmupOperations, lane = ONLY_LANE } = this.#options;
    assert(offer.kind === "open", "only an open loop has a schedule");
    if (this.#replay !== undefined) return this.#replay.begin(nowNs);
    const warmups = divideOperations(warmupOperations, this.#clients.length);
    const quotas = this.#quotas.map((quota, client) => quota + warmups[client]!);
    const startNs = nowNs + (1e9 / offer.ratePerSec) * (lane.index / lane.count);
    return createDispatch(offer, { startNs, quotas, seed: workload.seed + lane.index });
  }

  #isOver(): boolean {
    return this.#timeIsUp || this.#options.signal.aborted;
  }

  /** Called about ten times per second, provided that the load loop lets the event loop run. */
  readonly #heartbeat = (): void => {
    const nowNs = this.#options.clock.now();
    const { maxSeconds = Number.POSITIVE_INFINITY, status, onHeartbeat } = this.#options;
    this.#collect();
    this.#recorder.onHeartbeat(nowNs);
    const { operations, writes, partStartNs } = this.#recorder;
    const isDone = onHeartbeat?.({ ns: nowNs, operations, writes });
    if (isDone || nowNs - partStartNs >= maxSeconds * 1e9) {
      this.#timeIsUp = true;
      this.#loop?.stop();
    }
    const { succeeded } = this.#recorder;
    const snapshot = { ns: nowNs, finished: this.#countFinished(), succeeded };
    const statusAgeNs = nowNs + HEARTBEAT_NS / 10 - this.#statusSnapshot.ns;
    if (status !== undefined && statusAgeNs >= status.intervalNs) {
      this.#recorder.rotate(nowNs);
      status.print(
        this.#computeProgress(snapshot, this.#statusSnapshot),
        this.#recorder.takeStatus(),
      );
      this.#statusSnapshot = snapshot;
    }
    const progress = this.#computeProgress(snapshot, this.#reported);
    this.#options.onProgress?.(progress);
    this.#options.watch?.onHeartbeat(nowNs, progress, () => this.#recorder.getRecentP99Ns());
    this.#reported = snapshot;
    const { timer, heartbeatNs = HEARTBEAT_NS } = this.#options;
    this.#cancelHeartbeat = timer.after(heartbeatNs, this.#heartbeat);
  };

  #countFinished(): number {
    return this.#warmupFinished + (this.#loop?.finished ?? 0);
  }

  #computeProgress(now: ProgressSnapshot, since: ProgressSnapshot): StatusProgress {
    const seconds = (now.ns - since.ns) / 1e9;
    const rate = (count: number) => (seconds > 0 ? count / seconds : 0);
    return {
      finished: now.finished,
      succeeded: now.succeeded,
      total: this.#total === 0 ? 0 : this.#total + this.#options.warmupOperations,
      elapsedNs: now.ns - this.#startNs,
      opsPerSec: rate(now.succeeded - since.succeeded),
      answeredPerSec: rate(now.finished - since.finished),
    };
  }

  #finish(): RunOutcome {
    const nowNs = this.#stopwatch.stop();
    const interrupted = this.#options.signal.aborted;
    this.#collect();
    const { notes: nativeNotes = [], harness, isHeldUp } = this.#native?.evaluate(nowNs) ?? {};
    const watched = this.#options.watch?.end();
    const recording = this.#recorder.finish(nowNs);
    if (recording.operations === 0 && this.#timeIsUp) {
      this.#notes.push("the time limit was reached during the warm-up, so nothing was measured");
    }
    const { calls = recording.operations } = recording;
    const isCutShort = this.#timeIsUp && !interrupted && calls < this.#total;
    if (isCutShort && recording.operations > 0) {
      const noun = recording.calls === undefined ? "operations" : "calls";
      this.#notes.push(`stopped at the time limit after ${calls} of ${this.#total} ${noun}`);
    }
    const backlog = this.#openLoop?.backlog ?? 0;
    if (backlog > 0) {
      this.#notes.push(
        `${backlog} operations were due but had not been sent when the time limit was reached`,
      );
    }
    this.#notes.push(...(this.#replay?.listNotes() ?? []));
    const loop = this.#createLoopResult(recording);
    const rateNs = this.#rateTime?.computeNs(recording.elapsedNs) ?? recording.elapsedNs;
    const failure = this.#target.fatal;
    const unfinished = this.#total === 0 || calls < this.#total;
    const { workload } = this.#options;
    const { meanValueBytes } = workload instanceof TraceWorkload ? workload : this.#target;
    const leftOutShare = workload instanceof TraceWorkload ? workload.trace.leftOutShare : 0;
    return {
      ...recording,
      ...this.#stopwatch.check(recording),
      loop,
      ...(rateNs < recording.elapsedNs && { rateNs: Math.ceil(rateNs) }),
      partial: failure !== undefined || (interrupted && unfinished),
      ...(failure === undefined ? {} : { failure }),
      ...(isCutShort ? { cutShortOf: this.#total } : {}),
      notes: [...this.#notes, ...nativeNotes, ...(this.#target.notes?.() ?? [])],
      watched,
      ...(harness && watched === undefined && { harness }),
      ...(isHeldUp && { isHeldUp }),
      ...(this.#target.storeCalls && { storeCalls: { ...this.#target.storeCalls } }),
      ...(meanValueBytes !== undefined && { meanValueBytes }),
      ...(leftOutShare > 0 && { leftOutShare }),
    };
  }

  #createLoopResult(recording: Recording): LoopResult {
    const { offer, toleratesPauses } = this.#options;
    const clients = this.#clients.length;
    if (offer.kind === "closed") return { ...offer, clients };
    const { arrivals, ratePerSec, change, speed } = offer;
    const { note, ...verdict } = evaluateLateness(this.#openLoop, recording, toleratesPauses);
    if (note !== undefined) this.#notes.push(note);
    const changing = change === undefined ? {} : { change };
    const replayed = speed === undefined ? {} : { speed };
    const isFixed = !change && speed === undefined;
    const backlog = isFixed && this.#backlog?.evaluate(ratePerSec, this.#options.getDemandNs?.());
    const load = { arrivals, ratePerSec, ...changing, ...replayed, clients };
    return { kind: "open", ...load, ...verdict, ...(backlog && { backlog }) };
  }
}
