// Runs the background jobs of a store, either on the calling thread between other work, or on a
// worker thread.
//
// Invariants:
//  I1. Every job settles: it completes, fails, or is rejected when its thread exits.
//  I2. A worker thread keeps the process alive only while it loads its modules (I4), or while a job
//      runs.
//  I3. `close` keeps the process alive until the thread has exited.
//  I4. A thread is not terminated before it has loaded its modules: V8 may abort the process if a
//      thread is terminated while its modules are being evaluated.
//  I5. If `ulimit -v` leaves no address space for a thread, its jobs run on another thread, or
//      inline.

import { availableParallelism } from "node:os";
import { Worker } from "node:worker_threads";
import type { EngineOptions } from "../../engine.ts";
import { EngineError } from "../../errors.ts";
import { trimCHeap } from "../../storage/c-library.ts";
import { isAddressSpaceScarce } from "../../storage/codecs/wasm.ts";
import type { File, FileSystem } from "../../storage/filesystem.ts";
import {
  EventLoopLoad,
  nodeFileSystem,
  startBackgroundTimer,
  yieldToEventLoop,
} from "../../storage/machine.ts";
import { readFreeAddressSpaceBytes } from "../../storage/process-limits.ts";
import {
  createWorkerEntry,
  getWorkerEnvironment,
  getWorkerExecArgv,
} from "../../threads/worker-entry.ts";
import { runJob } from "./compaction.ts";
import { FlushProgress } from "./flush-progress.ts";
import {
  fromPlainError,
  type Job,
  type JobReport,
  type JobRequest,
  type JobResult,
  type JobSteps,
  type JobThreadData,
  Pace,
} from "./job.ts";

export interface Background {
  /**
   * Runs the job. A flush has priority over a compaction, even one that has already started.
   * Rejects with EngineError. `onProgress` receives the bytes of keys and values that were
   * processed.
   */
  run(job: Job, onProgress: (bytes: number) => void): Promise<JobResult>;
  /**
   * Starts the worker thread, if there is one, so that the first job does not have to wait for it.
   */
  prepare(): void;
  /**
   * Sets the pace of all jobs, including running ones: `full` (the initial pace) runs them without
   * pauses, and `spread` throttles them with pauses.
   */
  setPace(pace: Pace): void;
  /** Stops the threads that have no job, to free their memory. A later job starts them again. */
  stopIdleThreads(): Promise<void>;
  /** Whether compactions lag so much that they may take a core from the store's own thread. */
  isBehind: boolean;
  /** Called when worker threads have had no job for `IDLE_MS`, and no flush is nearly due. */
  onIdle: () => void;
  /** The heaps and buffers of the threads, as of their last jobs. */
  readonly memoryBytes: number;
  /** Stops the running jobs as soon as possible. */
  close(): Promise<void>;
}

/** A worker thread can only use the real file system. */
export function runsInline({ background, fileSystem }: EngineOptions): boolean {
  return background === "inline" || fileSystem !== nodeFileSystem;
}

/**
 * Runs the steps of jobs on this thread, between other work. The same calls in the same order give
 * the same steps, so a simulation is repeatable.
 */
export class InlineBackground implements Background {
  readonly #fileSystem: FileSystem;
  #isClosed = false;
  onIdle = (): void => {};
  isBehind = false;
  readonly memoryBytes = 0;

  constructor(fileSystem: FileSystem) {
    this.#fileSystem = fileSystem;
  }

  async run(job: Job, onProgress: (bytes: number) => void): Promise<JobResult> {
    // The job must not run synchronously inside the write that triggered it.
    await undefined;
    const steps: JobSteps = runJob(job, this.#fileSystem);
    for (let step = steps.next(); ; step = steps.next()) {
      if (step.done === true) {
        if (step.value.tables.length > 0) this.#fileSystem.syncDirSync(job.dir);
        return step.value;
      }
      if (typeof step.value !== "number") {
        syncNow(step.value, steps);
        continue;
      }
      onProgress(step.value);
      await undefined;
      // The job cleans up after itself, as after any error.
      if (this.#isClosed) steps.throw(createClosedError());
    }
  }

  prepare(): void {}

  setPace(): void {}

  async stopIdleThreads(): Promise<void> {}

  async close(): Promise<void> {
    this.#isClosed = true;
  }
}

function createClosedError(): EngineError {
  return new EngineError("ENGINE_CLOSED", "the engine was closed");
}

function syncNow(file: File, steps: JobSteps): void {
  try {
    file.syncSync();
  } catch (error) {
    steps.throw(error);
  } finally {
    file.closeSync();
  }
}

/** The address space that a new thread needs. V8 aborts the process if it cannot reserve it. */
const THREAD_ADDRESS_BYTES = 2 ** 30;
/**
 * When run from source, Node strips the types from a thread's modules with a WebAssembly module,
 * which reserves up to this much address space.
 */
const TYPE_STRIPPING_ADDRESS_BYTES = import.meta.url.endsWith(".ts") ? 10 * 2 ** 30 : 0;

/**
 * The number of threads, across all stores, that are still loading and may yet reserve address
 * space.
 */
let loadingThreads = 0;
let hasWarned = false;

function hasSpaceForThread(): boolean {
  const pendingReservationBytes =
    loadingThreads * (THREAD_ADDRESS_BYTES + TYPE_STRIPPING_ADDRESS_BYTES);
  return readFreeAddressSpaceBytes() - pendingReservationBytes >= THREAD_ADDRESS_BYTES;
}

/**
 * Threads without a job for this long are stopped. Restarting one and compiling its code again
 * takes a few percent of this time.
 */
const IDLE_MS = 10_000;
/** On two cores the second thread rarely gets a job, so it gives up its memory sooner. */
const SECOND_IDLE_MS = 10;
/** A second thread that writers have needed outlasts the pauses between their compactions. */
const NEEDED_SECOND_IDLE_MS = 2_000;

/** Above this load, the store's thread needs a core of its own. Stalled writes lower its load. */
const BUSY_LOAD = 0.95;

interface PendingJob {
  readonly job: Job;
  readonly resolve: (result: JobResult) => void;
  readonly reject: (error: Error) => void;
  readonly onProgress: (bytes: number) => void;
  isSyncing?: true;
}

// Runs jobs on up to two worker threads. The first thread runs all flushes, and is started before
// the first flush is due; a compaction on that thread pauses between its steps to let a flush run.
// The second thread is started on demand, and runs compactions, or parts of one, while the first
// thread is working. If both are, a compaction waits for the one that becomes free first. While
// jobs are throttled (`Pace.spread`), only the first thread is used. The same holds on two cores
// while the store's own thread is busy, which a third would preempt, unless compactions are behind.

export class WorkerBackground implements Background {
  readonly #pace = new Int32Array(new SharedArrayBuffer(4));
  readonly #hasThreeCores = availableParallelism() > 2;
  readonly #load = new EventLoopLoad();
  readonly #inline = new InlineBackground(nodeFileSystem);
  readonly #threads: readonly [JobThread, JobThread];
  readonly #waitingForThread: (() => void)[] = [];
  #jobCount = 0;
  #isClosed = false;
  #secondIdleMs = SECOND_IDLE_MS;
  #cancelIdleTimer = (): void => {};
  #cancelSecondTimer = (): void => {};
  isBehind = false;
  onIdle = (): void => {};

  /** @param yieldsCores whether the threads run at a lower priority */
  constructor(yieldsCores = false) {
    const data = { pace: this.#pace, yieldsCores };
    this.#threads = [
      new JobThread(data, (job, onProgress) => this.#runInline(job, onProgress)),
      new JobThread(data, (job, onProgress) => this.#threads[0].run(job, onProgress)),
    ];
    for (const thread of this.#threads) thread.onSyncing = () => this.#wakeWaitingJobs();
  }

  get memoryBytes(): number {
    return this.#threads[0].memoryBytes + this.#threads[1].memoryBytes;
  }

  run(job: Job, onProgress: (bytes: number) => void): Promise<JobResult> {
    this.#cancelIdleTimer();
    this.#jobCount++;
    return this.#dispatch(job, onProgress).finally(() => {
      this.#wakeWaitingJobs();
      this.#stopSecondSoon();
      if (--this.#jobCount > 0 || this.#isClosed) return;
      this.#cancelIdleTimer = startBackgroundTimer(IDLE_MS, () => {
        void this.stopIdleThreads();
        this.onIdle();
      });
    });
  }

  prepare(): void {
    this.#cancelIdleTimer();
    this.#threads[0].prepare();
  }

  setPace(pace: Pace): void {
    if (Atomics.exchange(this.#pace, 0, pace) !== pace) Atomics.notify(this.#pace, 0);
  }

  async stopIdleThreads(): Promise<void> {
    // I5: there may be no address space to start a thread again.
    if (isAddressSpaceScarce) return;
    await Promise.all(this.#threads.map((thread) => thread.stopIfIdle()));
  }

  async close(): Promise<void> {
    this.#isClosed = true;
    this.#cancelIdleTimer();
    this.#cancelSecondTimer();
    await Promise.all([this.#inline, ...this.#threads].map((runner) => runner.close()));
  }

  async #dispatch(job: Job, onProgress: (bytes: number) => void): Promise<JobResult> {
    const [first, second] = this.#threads;
    if (job.kind === "flush") {
      const progress = new FlushProgress(onProgress, startBackgroundTimer);
      return first.run(job, progress.add).finally(progress.end);
    }
    while (this.#mayUseSecond(job) && first.isWorking) {
      if (!second.isWorking) {
        if (this.isBehind) this.#secondIdleMs = NEEDED_SECOND_IDLE_MS;
        return second.run(job, onProgress);
      }
      await new Promise<void>((resolve) => this.#waitingForThread.push(resolve));
    }
    return first.run(job, onProgress);
  }

  #mayUseSecond(job: Job): boolean {
    const isCoreFree = this.#hasThreeCores || this.#load.measure() < BUSY_LOAD;
    return (
      job.kind === "compaction" && this.#pace[0] === Pace.full && (isCoreFree || this.isBehind)
    );
  }

  #wakeWaitingJobs(): void {
    for (const wake of this.#waitingForThread.splice(0)) wake();
  }

  #stopSecondSoon(): void {
    const second = this.#threads[1];
    if (this.#hasThreeCores || this.#isClosed || isAddressSpaceScarce || !second.isStarted) return;
    this.#cancelSecondTimer();
    this.#cancelSecondTimer = startBackgroundTimer(this.#secondIdleMs, () => {
      if (this.isBehind) return;
      this.#secondIdleMs = SECOND_IDLE_MS;
      void second.stopIfIdle();
    });
  }

  #runInline(job: Job, onProgress: (bytes: number) => void): Promise<JobResult> {
    if (!hasWarned) {
      process.emitWarning(
        "lsm cannot start a worker thread because address space is limited, so flushes and " +
          "compactions will delay reads and writes; raise ulimit -v, or start Node with " +
          "--disable-wasm-trap-handler",
      );
    }
    hasWarned = true;
    return this.#inline.run(job, onProgress);
  }
}

class JobThread {
  readonly #data: JobThreadData;
  readonly #fallback: Background["run"];
  #worker: Worker | undefined;
  #hasLoaded = false;
  /** Whether the thread cannot start, so that `fallback` runs the jobs (I5). */
  #isUnavailable = false;
  #isClosed = false;
  /** Resolves when the thread sends its first message or exits. */
  #loaded: Promise<void> = Promise.resolve();
  readonly #pending = new Map<number, PendingJob>();
  #lastNumber = 0;
  /** Resolves when all threads that were stopped have exited. */
  #stopped: Promise<unknown> = Promise.resolve();
  memoryBytes = 0;
  onSyncing = (): void => {};

  constructor(data: JobThreadData, fallback: Background["run"]) {
    this.#fallback = fallback;
    this.#data = data;
  }

  get isStarted(): boolean {
    return this.#worker !== undefined;
  }

  /** Whether a job needs the thread for more than waiting for its syncs. */
  get isWorking(): boolean {
    return [...this.#pending.values()].some(({ isSyncing }) => !isSyncing);
  }

  run(job: Job, onProgress: (bytes: number) => void): Promise<JobResult> {
    if (this.#isClosed) return Promise.reject(createClosedError());
    this.prepare();
    if (this.#isUnavailable) return this.#fallback(job, onProgress);
    this.#worker!.ref();
    const request: JobRequest = { number: ++this.#lastNumber, job };
    return new Promise((resolve, reject) => {
      this.#pending.set(request.number, { job, resolve, reject, onProgress });
      this.#worker!.postMessage(request);
    });
  }

  prepare(): void {
    if (this.#worker !== undefined) return;
    this.#isUnavailable ||= !hasSpaceForThread();
    if (!this.#isUnavailable) this.#worker = this.#start();
  }

  async stopIfIdle(): Promise<void> {
    if (this.#hasLoaded && this.#pending.size === 0 && !this.#isClosed) {
      this.#stopped = Promise.all([this.#stopped, terminate(this.#worker!).then(trimCHeap)]);
      this.#forgetWorker();
    }
    await this.#stopped;
  }

  async close(): Promise<void> {
    this.#isClosed = true;
    if (this.#worker !== undefined) {
      this.#worker.ref();
      await this.#loaded;
    }
    await Promise.all([this.#stopped, this.#worker && terminate(this.#worker)]);
  }

  #forgetWorker(): void {
    this.#worker = undefined;
    this.#hasLoaded = false;
    this.memoryBytes = 0;
  }

  #start(): Worker {
    const worker = new Worker(createWorkerEntry(new URL("./worker-thread.ts", import.meta.url)), {
      name: "ringbench-lsm",
      execArgv: getWorkerExecArgv(),
      env: getWorkerEnvironment(),
      workerData: this.#data,
      // A job creates few garbage objects, but its large buffers are freed only when they are
      // collected. A small young generation makes collections frequent and keeps memory low; by
      // default 50 MB would accumulate.
      resourceLimits: { maxYoungGenerationSizeMb: 3 },
    });
    loadingThreads++;
    this.#loaded = new Promise<void>((resolve) => {
      worker.once("message", () => resolve()).once("exit", () => resolve());
    }).then(() => {
      loadingThreads--;
    });
    worker.on("message", (report: JobReport) => this.#receive(report));
    worker.on("error", (cause) =>
      this.#handleExit(worker, `the lsm worker thread failed: ${String(cause)}`, cause),
    );
    worker.on("exit", () => this.#handleExit(worker, "the lsm worker thread exited", undefined));
    return worker;
  }

  #receive(report: JobReport): void {
    if (report.kind === "loaded") {
      this.#hasLoaded = true;
      if (this.#pending.size === 0) this.#worker?.unref();
      return;
    }
    const pending = this.#pending.get(report.number);
    if (pending === undefined) return;
    if (report.kind === "progress") {
      pending.onProgress(report.bytes);
      return;
    }
    if (report.kind === "syncing") {
      pending.isSyncing = true;
      this.onSyncing();
      return;
    }
    this.#pending.delete(report.number);
    if (this.#pending.size === 0) this.#worker?.unref();
    if (report.kind === "done") {
      this.memoryBytes = report.memoryBytes;
      pending.resolve(report.result);
    } else pending.reject(fromPlainError(report.failure));
  }

  /**
   * Handles the exit or failure of the thread: rejects its pending jobs (I1), or passes them to the
   * fallback (I5). The next job starts a new thread.
   */
  #handleExit(worker: Worker, message: string, cause: unknown): void {
    // A failed thread emits "exit" after "error", possibly when its replacement is already running.
    if (this.#worker !== worker) return;
    const error = new EngineError("ENGINE_IO", message, cause === undefined ? {} : { cause });
    this.#isUnavailable = isAddressSpaceScarce && !this.#hasLoaded;
    this.#forgetWorker();
    for (const { job, onProgress, resolve, reject } of this.#pending.values()) {
      if (this.#isUnavailable) this.#fallback(job, onProgress).then(resolve, reject);
      else reject(error);
    }
    this.#pending.clear();
  }
}

async function terminate(worker: Worker): Promise<void> {
  let hasExited = false;
  const exited = worker.terminate().finally(() => {
    hasExited = true;
  });
  // I3: while the thread terminates, Node may find nothing else that keeps the process alive, and
  // exit.
  while (!hasExited) await yieldToEventLoop();
  await exited;
}
