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
import {
  workerEntry,
  workerEnvironment,
  workerExecArgv,
} from "../../engines/threads/worker-entry.ts";
import type { RunOptions } from "../measure/phase.ts";
import type { Progress } from "../measure/progress.ts";
import { hasOwnParts, type Measured, type SharedWorkload } from "../measure/shared-workload.ts";
import { type LoadPart, PartRunner, partsOf } from "./load-part.ts";
import { type GeneratorPart, mergeGenerators } from "./merge-generators.ts";

/** One thread's part of a run. */
export interface GeneratorTask {
  readonly part: LoadPart;
  /** Name or path of the engine's module. */
  readonly engine: string;
  readonly handle: EngineHandle;
  readonly control: RunControl;
}

/** Shared memory through which the threads of a run synchronise. */
export interface RunControl {
  /** Barriers, the warm-up counter and the stop flag, indexed by `Slot`. */
  readonly words: Int32Array<SharedArrayBuffer>;
  /** Number of operations that each generator has finished, for the combined progress report. */
  readonly finished: Float64Array<SharedArrayBuffer>;
  /**
   * Number of operations that no client has claimed yet. Absent if each client has a fixed quota.
   */
  readonly left?: BigInt64Array<SharedArrayBuffer>;
  /** Number of operations that a client claims at a time. */
  readonly taken: number;
}

const TAKEN_MAX = 256;

/**
 * Creates the shared state of a run. Clients claim operations on demand, so that the run does not
 * end with one slow thread working alone. Workloads that need a fixed quota per client are the
 * exception.
 */
function controlOf({ operations, clients }: RunOptions, shared: SharedWorkload, cores: number) {
  const words = new Int32Array(new SharedArrayBuffer(16));
  const finished = new Float64Array(new SharedArrayBuffer(8 * cores));
  const taken = Math.min(TAKEN_MAX, Math.max(1, Math.floor(operations / clients / 16)));
  if (operations === 0 || hasOwnParts(shared)) return { words, finished, taken };
  const left = new BigInt64Array(new SharedArrayBuffer(8));
  left[0] = BigInt(operations);
  return { words, finished, taken, left };
}

/** Returns the `take` option of RunOptions, which claims operations from the shared counter. */
export function takerOf({ left, taken }: RunControl): { readonly take?: () => number } {
  if (left === undefined) return {};
  const asked = BigInt(taken);
  return { take: () => Math.max(0, Math.min(taken, Number(Atomics.sub(left, 0, asked)))) };
}

const Place = { gate: 0, warm: 1, measure: 2, stop: 3 } as const;

function open(words: Int32Array, place: number): void {
  Atomics.store(words, place, 1);
  Atomics.notify(words, place);
}

async function pass(words: Int32Array, place: number): Promise<void> {
  await Atomics.waitAsync(words, place, 0).value;
}

/** Resolves when all threads are ready to begin. */
export function untilAllBegin({ words }: RunControl): Promise<void> {
  return pass(words, Place.gate);
}

/** Call after the warm-up. Resolves when all threads have finished their warm-up. */
export async function untilAllAreWarm({ words, finished }: RunControl): Promise<void> {
  if (Atomics.add(words, Place.warm, 1) + 1 === finished.length) open(words, Place.measure);
  else await pass(words, Place.measure);
}

export function isStopped({ words }: RunControl): boolean {
  return Atomics.load(words, Place.stop) === 1;
}

/** Sets the stop flag and opens all barriers, so that every thread finishes soon. */
function stopAll({ words }: RunControl): void {
  for (const place of [Place.stop, Place.gate, Place.measure]) open(words, place);
}

export type GeneratorAnswer =
  | { readonly kind: "ready" | "released" }
  | { readonly kind: "done"; readonly result: GeneratorPart }
  | { readonly kind: "failed"; readonly message: string };

const CODE = new URL(
  import.meta.url.endsWith(".ts") ? "./generator-thread.ts" : "./generator-thread.js",
  import.meta.url,
);

/** The worker threads. They are reused across engines, so that they keep V8's compiled code. */
export class GeneratorThreads {
  readonly #threads: Thread[] = [];

  /** Returns the thread with this index, starting it if necessary. */
  at(index: number): Worker {
    this.#threads[index] ??= newThread();
    return this.#threads[index].worker;
  }

  /** Resolves when all threads have detached from their engine. */
  async release(): Promise<void> {
    await Promise.all(
      this.#threads.map(async ({ worker, gone }) => {
        worker.postMessage("release");
        await Promise.race([once(worker, "message"), gone]);
      }),
    );
  }

  /** Resolves when all threads have detached from their engine and exited. */
  async end(): Promise<void> {
    for (const { worker } of this.#threads) worker.postMessage("end");
    await Promise.all(this.#threads.splice(0).map(({ gone }) => gone));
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
  async run(options: RunOptions, shared: SharedWorkload): Promise<Measured> {
    const { engine, clock, timer, signal, watch } = options;
    const handle = engine.share!();
    const control: RunControl = controlOf(options, shared, this.#cores);
    const [own, ...others] = partsOf(options, shared, this.#cores);
    const threads = others.map((part, i) => {
      return this.#start(i, { part, engine: this.#engine, handle, control });
    });
    // If one thread fails, stop all the others.
    const results = Promise.all(threads.map(({ result }) => result));
    const stop = () => stopAll(control);
    results.catch(stop);
    signal.addEventListener("abort", stop);
    if (signal.aborted) stop();
    try {
      this.#runner.prepare(own!);
      await Promise.race([Promise.all(threads.map(({ ready }) => ready)), results]);
      open(control.words, Place.gate);
      const first = await this.#runner.run(own!, {
        engine,
        clock,
        timer,
        signal,
        ...(watch && { watch }),
        ...takerOf(control),
        warmedUp: () => untilAllAreWarm(control),
        onProgress: (progress) => {
          control.finished[0] = progress.finished;
          options.onProgress?.(wholeOf(progress, control.finished));
        },
      });
      return mergeGenerators([first, ...(await results)], options);
    } catch (error) {
      stop();
      throw error;
    } finally {
      signal.removeEventListener("abort", stop);
    }
  }

  #start(
    index: number,
    task: GeneratorTask,
  ): { ready: Promise<void>; result: Promise<GeneratorPart> } {
    const worker = this.#threads.at(index);
    const ready = Promise.withResolvers<void>();
    const result = Promise.withResolvers<GeneratorPart>();
    const end = (error: Error) => result.reject(error);
    const onExit = () => end(new Error("a load generator thread exited unexpectedly"));
    const hear = (answer: GeneratorAnswer) => {
      if (answer.kind === "ready") ready.resolve();
      else if (answer.kind === "done") result.resolve(answer.result);
      else if (answer.kind === "failed") end(new Error(answer.message));
    };
    worker.on("message", hear).on("error", end).on("exit", onExit);
    worker.postMessage(task);
    const done = result.promise.finally(() => {
      worker.off("message", hear).off("error", end).off("exit", onExit);
    });
    return { ready: ready.promise, result: done };
  }

  /** Resolves when all threads have detached from the engine. */
  close(): Promise<void> {
    return this.#ownsThreads ? this.#threads.end() : this.#threads.release();
  }
}

interface Thread {
  readonly worker: Worker;
  /** Resolves when the thread has exited. */
  readonly gone: Promise<unknown>;
}

function newThread(): Thread {
  const worker = new Worker(workerEntry(CODE), {
    execArgv: workerExecArgv(),
    env: workerEnvironment(),
    trackUnmanagedFds: false,
  });
  const gone = new Promise((resolve) => worker.once("exit", resolve));
  return { worker, gone };
}

/**
 * Extrapolates the combined progress from this thread's. The other threads report only how many
 * operations they have finished.
 */
function wholeOf(own: Progress, finished: Float64Array): Progress {
  const all = finished.reduce((sum, each) => sum + each, 0);
  const share = own.finished === 0 ? 1 : all / own.finished;
  return {
    finished: all,
    elapsedNs: own.elapsedNs,
    opsPerSec: own.opsPerSec * share,
    succeeded: (own.succeeded ?? own.finished) * share,
    total: Math.max(own.total === 0 ? 0 : all, own.total * finished.length),
  };
}

/** Creates the error for an engine that cannot be used from several threads. */
export function cannotShare(engine: string): EngineError {
  const why = "only one thread at a time can use it";
  return new EngineError(
    "ENGINE_UNSUPPORTED",
    `engine ${engine}: ${why}; remove --cores, or choose another engine`,
  );
}

/** Whether the engine can be used from several threads. */
export function canShare({ supports }: Pick<Engine, "supports">): boolean {
  return (supports.threads ?? "none") !== "none";
}
