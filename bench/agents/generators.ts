// Sends the load of one benchmark from several threads, each of which accesses the engine directly.
//
// 1. The clients of the run are divided among the threads, in order. This thread, which opened the
//    engine, is the first.
// 2. The other threads attach to the engine, rebuild their part of the workload, and wait at a
//    barrier.
// 3. When all threads are ready, the barrier opens, and each runs its part with its own clock and
//    recorder.
// 4. Their metrics are merged exactly, by adding the histograms bucket by bucket.

import { once } from "node:events";
import { Worker } from "node:worker_threads";
import type { Engine, EngineHandle } from "../../engines/engine.ts";
import { EngineError } from "../../engines/errors.ts";
import { sum } from "../../engines/sum.ts";
import {
  createWorkerEntry,
  getWorkerEnvironment,
  getWorkerExecArgv,
} from "../../engines/threads/worker-entry.ts";
import type { CallThread, ThreadCall } from "../measure/checks/thread-turns.ts";
import { needsOneGenerator } from "../measure/native/native-clients.ts";
import type { RunOptions } from "../measure/phase.ts";
import type { Progress } from "../measure/progress.ts";
import {
  hasFixedClientOperations,
  type MeasuredOutcome,
  type SharedWorkload,
} from "../measure/shared-workload.ts";
import { onAbort } from "../system/on-abort.ts";
import { divideLoad, type LoadPart, PartRunner } from "./load-part.ts";
import { type GeneratorPart, mergeGenerators } from "./merge-generators.ts";

export interface SharedEngine {
  /** Name or path of the engine's module. */
  readonly engine: string;
  readonly handle: EngineHandle;
}

/** One thread's part of a run. */
export interface GeneratorTask extends SharedEngine {
  readonly part: LoadPart;
  readonly control: RunControl;
}

/** A single call of the engine, for a check after a run. */
export interface GeneratorCall extends SharedEngine {
  readonly id: number;
  readonly call: ThreadCall;
}

/** Shared memory through which the threads of a run synchronise. */
export interface RunControl {
  /** Barriers, the warm-up counter and the stop flag, indexed by `Slot`. */
  readonly flags: Int32Array<SharedArrayBuffer>;
  /** Number of operations that each generator has finished, for the combined progress report. */
  readonly finished: Float64Array<SharedArrayBuffer>;
  /**
   * Number of operations that no client has claimed yet. Absent if each client has a fixed quota.
   */
  readonly unclaimed?: BigInt64Array<SharedArrayBuffer>;
  /** Number of operations that a client claims at a time. */
  readonly claimSize: number;
}

const CLAIM_SIZE_MAX = 256;

/**
 * Creates the shared state of a run. Clients claim operations on demand, so that the run does not
 * end with one slow thread working alone. Workloads that need a fixed quota per client are the
 * exception.
 */
function createRunControl(
  { operations, clients }: RunOptions,
  shared: SharedWorkload,
  cores: number,
) {
  const flags = new Int32Array(new SharedArrayBuffer(16));
  const finished = new Float64Array(new SharedArrayBuffer(8 * cores));
  const claimSize = Math.min(CLAIM_SIZE_MAX, Math.max(1, Math.floor(operations / clients / 16)));
  if (operations === 0 || hasFixedClientOperations(shared)) return { flags, finished, claimSize };
  const unclaimed = new BigInt64Array(new SharedArrayBuffer(8));
  unclaimed[0] = BigInt(operations);
  return { flags, finished, claimSize, unclaimed };
}

/** Returns the `take` option of RunOptions, which claims operations from the shared counter. */
export function createTakeOption({ unclaimed, claimSize }: RunControl): {
  readonly take?: () => number;
} {
  if (unclaimed === undefined) return {};
  const claim = BigInt(claimSize);
  return { take: () => Math.max(0, Math.min(claimSize, Number(Atomics.sub(unclaimed, 0, claim)))) };
}

const Slot = { beginBarrier: 0, warmedUpCount: 1, measureBarrier: 2, stop: 3 } as const;

function openBarrier(flags: Int32Array, slot: number): void {
  Atomics.store(flags, slot, 1);
  Atomics.notify(flags, slot);
}

async function waitAtBarrier(flags: Int32Array, slot: number): Promise<void> {
  await Atomics.waitAsync(flags, slot, 0).value;
}

/** Resolves when all threads are ready to begin. */
export function waitForBegin({ flags }: RunControl): Promise<void> {
  return waitAtBarrier(flags, Slot.beginBarrier);
}

/** Call after the warm-up. Resolves when all threads have finished their warm-up. */
export async function waitForWarmup({ flags, finished }: RunControl): Promise<void> {
  if (Atomics.add(flags, Slot.warmedUpCount, 1) + 1 === finished.length)
    openBarrier(flags, Slot.measureBarrier);
  else await waitAtBarrier(flags, Slot.measureBarrier);
}

export function isStopped({ flags }: RunControl): boolean {
  return Atomics.load(flags, Slot.stop) === 1;
}

/** Sets the stop flag and opens all barriers, so that every thread finishes soon. */
function stopAll({ flags }: RunControl): void {
  for (const slot of [Slot.stop, Slot.beginBarrier, Slot.measureBarrier]) openBarrier(flags, slot);
}

export type GeneratorResponse =
  | { readonly kind: "ready" | "released" }
  | { readonly kind: "done"; readonly result: GeneratorPart }
  | { readonly kind: "called"; readonly id: number; readonly value: Uint8Array | undefined }
  | { readonly kind: "threw"; readonly id: number; readonly message: string }
  | { readonly kind: "failed"; readonly message: string };

const THREAD_ENTRY = new URL("./generator-thread.ts", import.meta.url);

/** The worker threads. They are reused across engines, so that they keep V8's compiled code. */
export class GeneratorThreads {
  readonly #threads: Thread[] = [];
  #callCount = 0;

  /** Returns the thread with this index, starting it if necessary. */
  getOrStart(index: number): Worker {
    this.#threads[index] ??= newThread();
    return this.#threads[index].worker;
  }

  /** The thread must not be in a run. */
  call(index: number, shared: SharedEngine, call: ThreadCall): Promise<Uint8Array | undefined> {
    const worker = this.getOrStart(index);
    const id = this.#callCount++;
    const result = Promise.withResolvers<Uint8Array | undefined>();
    this.#threads[index]!.calls.set(id, result);
    worker.postMessage({ ...shared, id, call } satisfies GeneratorCall);
    const exited = this.#threads[index]!.exited.then(() => {
      throw new Error("a load generator thread exited during a call");
    });
    return Promise.race([result.promise, exited]);
  }

  /** Resolves when all threads have detached from their engine. */
  async release(): Promise<void> {
    await Promise.all(
      this.#threads.map(async ({ worker, exited }) => {
        worker.postMessage("release");
        await Promise.race([once(worker, "message"), exited]);
      }),
    );
  }

  /** Resolves when all threads have detached from their engine and exited. */
  async end(): Promise<void> {
    for (const { worker } of this.#threads) worker.postMessage("end");
    await Promise.all(this.#threads.splice(0).map(({ exited }) => exited));
  }
}

/** Sends the load for one engine from several threads. */
export class Generators {
  readonly #cores: number;
  readonly #engine: string;
  readonly #threads: GeneratorThreads;
  readonly #ownsThreads: boolean;
  readonly #runner = new PartRunner();

  /**
   * @param cores number of threads, including this one
   * @param threads existing threads to use, which outlive this object; the default is new threads
   */
  constructor(cores: number, engine: string, threads?: GeneratorThreads) {
    this.#cores = cores;
    this.#engine = engine;
    this.#ownsThreads = threads === undefined;
    this.#threads = threads ?? new GeneratorThreads();
  }

  /** Like `runPhase`, but each thread builds the workload from its description. */
  async run(options: RunOptions, shared: SharedWorkload): Promise<MeasuredOutcome> {
    const { engine, clock, timer, signal, watch } = options;
    const handle = engine.share!();
    const count = needsOneGenerator(engine) ? 1 : this.#cores;
    const control: RunControl = createRunControl(options, shared, count);
    const [firstPart, ...others] = divideLoad(options, shared, count);
    // The engine of this thread is checked already.
    const own = { ...firstPart!, sample: undefined };
    const threads = others.map((part, i) => {
      return this.#start(i, { part, engine: this.#engine, handle, control });
    });
    // If one thread fails, stop all the others.
    const results = Promise.all(threads.map(({ result }) => result));
    const stop = () => stopAll(control);
    results.catch(stop);
    using _listener = onAbort(signal, stop);
    try {
      await this.#runner.prepare(own);
      await Promise.race([Promise.all(threads.map(({ ready }) => ready)), results]);
      openBarrier(control.flags, Slot.beginBarrier);
      const first = await this.#runner.run(own, {
        engine,
        clock,
        timer,
        signal,
        ...(watch && { watch }),
        ...createTakeOption(control),
        warmupFinished: () => waitForWarmup(control),
        onProgress: (progress) => {
          control.finished[0] = progress.finished;
          options.onProgress?.(combineProgress(progress, control.finished));
        },
      });
      const parts = await results;
      options.sample?.merge(parts.map(({ sample }) => sample!));
      options.onThreads?.(this.#listCallers(handle, others.length));
      const merged = leaveOutGenerators(mergeGenerators([first, ...parts], options), parts);
      return { ...addUserBytes(merged, parts), cores: this.#cores };
    } catch (error) {
      stop();
      throw error;
    }
  }

  /** Returns the threads other than this one that `run` uses for the engine. */
  listOtherThreads(engine: Engine): CallThread[] {
    return this.#listCallers(engine.share!(), needsOneGenerator(engine) ? 0 : this.#cores - 1);
  }

  #listCallers(handle: EngineHandle, count: number): CallThread[] {
    const shared = { engine: this.#engine, handle };
    return Array.from({ length: count }, (_, i) => (call) => this.#threads.call(i, shared, call));
  }

  #start(
    index: number,
    task: GeneratorTask,
  ): { ready: Promise<void>; result: Promise<GeneratorPart> } {
    const worker = this.#threads.getOrStart(index);
    const ready = Promise.withResolvers<void>();
    const result = Promise.withResolvers<GeneratorPart>();
    const end = (error: Error) => result.reject(error);
    const onExit = () => end(new Error("a load generator thread exited unexpectedly"));
    const onMessage = (response: GeneratorResponse) => {
      if (response.kind === "ready") ready.resolve();
      else if (response.kind === "done") result.resolve(response.result);
      else if (response.kind === "failed") end(new Error(response.message));
    };
    worker.on("message", onMessage).on("error", end).on("exit", onExit);
    worker.postMessage(task);
    const done = result.promise.finally(() => {
      worker.off("message", onMessage).off("error", end).off("exit", onExit);
    });
    return { ready: ready.promise, result: done };
  }

  /** Resolves when all threads have detached from the engine. */
  close(): Promise<void> {
    return this.#ownsThreads ? this.#threads.end() : this.#threads.release();
  }
}

/** The first thread measures the whole process, and leaves out only its own generator. */
function leaveOutGenerators(outcome: MeasuredOutcome, others: readonly GeneratorPart[]) {
  if (outcome.watched?.costs === undefined) return outcome;
  const costs = { ...outcome.watched.costs };
  for (const { harness } of others.map((part) => part.outcome)) {
    costs.cpuNs = Math.max(0, costs.cpuNs - (harness?.cpuNs ?? 0));
    for (const name of ["peakAnonymousBytes", "peakNativeBytes"] as const)
      costs[name] &&= Math.max(0, costs[name] - (harness?.residentBytes ?? 0));
  }
  return { ...outcome, watched: { ...outcome.watched, costs } };
}

/** The first thread has seen the bytes that the engine wrote for all, but only its own writes. */
function addUserBytes(outcome: MeasuredOutcome, others: readonly GeneratorPart[]): MeasuredOutcome {
  const read = sum(others, ({ userBytes }) => userBytes?.read ?? 0);
  const written = sum(others, ({ userBytes }) => userBytes?.written ?? 0);
  const counted = { ...outcome, otherUserBytes: { read, written } };
  const { costs, samples = [] } = outcome.watched ?? {};
  if (written === 0 || costs?.userBytesWritten === undefined) return counted;
  const firstBytes = samples[0]?.stats.userBytesWritten ?? 0;
  const ownBytes = (samples.at(-1)?.stats.userBytesWritten ?? 0) - firstBytes;
  if (ownBytes === 0) return counted;
  const scale = (bytes: number) => Math.round(bytes * (1 + written / ownBytes));
  const scaled = samples.map(({ atMs, stats }) => {
    const userBytesWritten = firstBytes + scale(stats.userBytesWritten! - firstBytes);
    return { atMs, stats: { ...stats, userBytesWritten } };
  });
  const all = { ...costs, userBytesWritten: scale(costs.userBytesWritten) };
  return { ...counted, watched: { ...outcome.watched, costs: all, samples: scaled } };
}

interface Thread {
  readonly worker: Worker;
  /** Resolves when the thread has exited. */
  readonly exited: Promise<unknown>;
  /** The calls that have no response yet, by their id. */
  readonly calls: Map<number, PromiseWithResolvers<Uint8Array | undefined>>;
}

function newThread(): Thread {
  const worker = new Worker(createWorkerEntry(THREAD_ENTRY), {
    execArgv: getWorkerExecArgv(),
    env: getWorkerEnvironment(),
    trackUnmanagedFds: false,
  });
  const exited = new Promise((resolve) => worker.once("exit", resolve));
  const calls: Thread["calls"] = new Map();
  worker.on("message", (response: GeneratorResponse) => {
    if (!("id" in response)) return;
    const { resolve, reject } = calls.get(response.id)!;
    calls.delete(response.id);
    if (response.kind === "called") resolve(response.value);
    else reject(new Error(response.message));
  });
  return { worker, exited, calls };
}

/**
 * Extrapolates the combined progress from this thread's. The other threads report only how many
 * operations they have finished.
 */
function combineProgress(own: Progress, finished: Float64Array): Progress {
  const all = finished.reduce((sum, count) => sum + count, 0);
  const scale = own.finished === 0 ? 1 : all / own.finished;
  return {
    finished: all,
    elapsedNs: own.elapsedNs,
    opsPerSec: own.opsPerSec * scale,
    succeeded: (own.succeeded ?? own.finished) * scale,
    total: Math.max(own.total === 0 ? 0 : all, own.total * finished.length),
  };
}

/** Creates the error for an engine that cannot be used from several threads. */
export function createSingleThreadError(engine: string): EngineError {
  const reason = "only one thread at a time can use this engine";
  return new EngineError(
    "ENGINE_UNSUPPORTED",
    `engine ${engine}: ${reason}; remove --cores, or choose another engine`,
  );
}

/** Whether the engine can be used from several threads. */
export function supportsThreads({ supports }: Pick<Engine, "supports">): boolean {
  return (supports.threads ?? "none") !== "none";
}
