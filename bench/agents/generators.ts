// Sends the load of one benchmark from several threads, each of which uses the engine by itself.
//
//  1. The clients of the run are shared out over the threads, in order. This thread, which opened
//     the engine, is the first.
//  2. The others attach to the engine, make their part of the workload anew, and wait at a gate.
//  3. When all are there, the gate opens, and all run their part, each with a clock and a recorder
//     of its own.
//  4. Their figures are merged: nothing is estimated, as histograms are added up by their buckets.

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

/** The part of a run that one thread has. */
export interface GeneratorTask {
  readonly part: LoadPart;
  /** Name or path of the engine's module. */
  readonly engine: string;
  readonly handle: EngineHandle;
  readonly control: RunControl;
}

/** How the threads of a run keep together. */
export interface RunControl {
  /** `Place.gate` is 1 when all may begin. */
  readonly words: Int32Array<SharedArrayBuffer>;
  /** Finished operations of each generator, for the progress of all. */
  readonly finished: Float64Array<SharedArrayBuffer>;
  /** Operations that no client has taken yet. Absent where each client has its own. */
  readonly left?: BigInt64Array<SharedArrayBuffer>;
  /** Operations that a client takes at a time. */
  readonly taken: number;
}

const TAKEN_MAX = 256;

/**
 * Shares the operations as clients come to them, so that the run does not end with a slow thread
 * that works alone. Some workloads need a fixed part for each client.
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

/** For `RunOptions.take`. */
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

/** Resolves when all threads are there. */
export function untilAllBegin({ words }: RunControl): Promise<void> {
  return pass(words, Place.gate);
}

/** Call it after the warm-up. Resolves when all threads have done so. */
export async function untilAllAreWarm({ words, finished }: RunControl): Promise<void> {
  if (Atomics.add(words, Place.warm, 1) + 1 === finished.length) open(words, Place.measure);
  else await pass(words, Place.measure);
}

export function isStopped({ words }: RunControl): boolean {
  return Atomics.load(words, Place.stop) === 1;
}

/** Lets every thread end soon, wherever it is. */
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

/** Threads beside this one. They keep what V8 has compiled for them, from engine to engine. */
export class GeneratorThreads {
  readonly #threads: Thread[] = [];

  /** The thread with this index, which starts if there is none. */
  at(index: number): Worker {
    this.#threads[index] ??= newThread();
    return this.#threads[index].worker;
  }

  /** Resolves when all have let go of their engine. */
  async release(): Promise<void> {
    await Promise.all(
      this.#threads.map(async ({ worker, gone }) => {
        worker.postMessage("release");
        await Promise.race([once(worker, "message"), gone]);
      }),
    );
  }

  /** Resolves when all have let go of their engine, and have ended. */
  async end(): Promise<void> {
    for (const { worker } of this.#threads) worker.postMessage("end");
    await Promise.all(this.#threads.splice(0).map(({ gone }) => gone));
  }
}

/** Sends the load of one engine. */
export class Generators {
  readonly #cores: number;
  readonly #engine: string;
  readonly #threads: GeneratorThreads;
  readonly #ownsThreads: boolean;
  readonly #runner = new PartRunner();

  /**
   * @param cores number of threads with this one
   * @param threads those that stay when this ends; the default is new ones
   */
  constructor(cores: number, engine: string, threads?: GeneratorThreads) {
    this.#cores = cores;
    this.#engine = engine;
    this.#ownsThreads = threads === undefined;
    this.#threads = threads ?? new GeneratorThreads();
  }

  /** Works as `runPhase`, but makes the workload from its description. */
  async run(options: RunOptions, shared: SharedWorkload): Promise<Measured> {
    const { engine, clock, timer, signal, watch } = options;
    const handle = engine.share!();
    const control: RunControl = controlOf(options, shared, this.#cores);
    const [own, ...others] = partsOf(options, shared, this.#cores);
    const threads = others.map((part, i) => {
      return this.#start(i, { part, engine: this.#engine, handle, control });
    });
    // One that fails ends the others.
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
    const onExit = () => end(new Error("a load generator has ended before its time"));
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

  /** Resolves when all threads have let go of the engine. */
  close(): Promise<void> {
    return this.#ownsThreads ? this.#threads.end() : this.#threads.release();
  }
}

interface Thread {
  readonly worker: Worker;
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

/** The progress of all generators, of which all but the first tell only how far they are. */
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

/** The refusal of an engine that cannot be used from several threads. */
export function cannotShare(engine: string): EngineError {
  const why = "one thread at a time can use it";
  return new EngineError(
    "ENGINE_UNSUPPORTED",
    `engine ${engine}: ${why}; leave out --cores, or it`,
  );
}

/** Whether the engine can be used from several threads. */
export function canShare({ supports }: Pick<Engine, "supports">): boolean {
  return (supports.threads ?? "none") !== "none";
}
