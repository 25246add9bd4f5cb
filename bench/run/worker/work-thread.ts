// Runs long tasks on a worker thread, so that the calling thread stays responsive.
//
// The caller creates a `WorkThread` from a file that calls `serveTasks`. The thread processes one
// task at a time, and responds with any number of notes (progress messages), followed by a result
// or a failure.
//
// Invariants:
//  I1. The caller's thread is never blocked by the work, and handles signals immediately.
//  I2. However the thread ends, the current task and all later tasks are settled.
//  I3. A thread in `idle` is running, has no task, and does not keep the process alive.

import assert from "node:assert";
import { parentPort, Worker } from "node:worker_threads";
import {
  createWorkerEntry,
  getWorkerEnvironment,
  getWorkerExecArgv,
} from "../../../engines/threads/worker-entry.ts";
import { onAbort } from "../../system/on-abort.ts";
import { Exit, type OnOutput } from "../../system/usage.ts";
import { type Failure, ForwardedFailure, toFailure } from "../failure.ts";

type ThreadRequest<Task> =
  { readonly kind: "task"; readonly task: Task } | { readonly kind: "interrupt" };

type ThreadResponse<Note, Result> =
  | { readonly kind: "note"; readonly note: Note }
  | { readonly kind: "done"; readonly result: Result }
  | { readonly kind: "failed"; readonly failure: Failure };

const THREAD_ENTRY = new URL("./thread-entry.ts", import.meta.url);
const STREAMS = ["stdout", "stderr"] as const;

/**
 * The pool of idle threads, kept for the next command or run of this process. Loading the code
 * again takes longer than many tasks do, and a thread with warm JIT code is faster.
 */
const idle = new Set<WorkThread<unknown, unknown, unknown>>();

export class WorkThread<Task, Note, Result> {
  readonly #worker: Worker;
  readonly #file: string;
  #onResponse: (response: ThreadResponse<Note, Result>) => void = () => {};
  #onOutput: OnOutput | undefined;
  #exitFailure: Failure | undefined;

  /**
   * Returns an idle thread that runs the file, or starts a new thread.
   *
   * @param outOfMemory advice for the user if the work runs out of memory; must be the same in all
   *        calls for a file.
   */
  static take<Task, Note, Result>(file: URL, outOfMemory?: string): WorkThread<Task, Note, Result> {
    for (const thread of idle) {
      if (thread.#file !== file.href) continue;
      idle.delete(thread);
      thread.#worker.ref();
      return thread as WorkThread<Task, Note, Result>;
    }
    return new WorkThread(file, outOfMemory);
  }

  private constructor(file: URL, outOfMemory: string | undefined) {
    this.#file = file.href;
    this.#worker = new Worker(createWorkerEntry(THREAD_ENTRY), {
      workerData: file.href,
      execArgv: getWorkerExecArgv(),
      env: getWorkerEnvironment(),
    });
    for (const stream of STREAMS) {
      // Unpipe the streams instead of using the Worker options `stdout` and `stderr`, with which an
      // idle thread would keep the process alive.
      const output = this.#worker[stream].unpipe().setEncoding("utf8");
      output.on("data", (text: string) => this.#onOutput?.(stream, text)).resume();
    }
    this.#worker.on("message", (response: ThreadResponse<Note, Result>) =>
      this.#onResponse(response),
    );
    this.#worker.on("error", (error: NodeJS.ErrnoException) => {
      const isTooBig = error.code === "ERR_WORKER_OUT_OF_MEMORY";
      this.#fail((isTooBig ? outOfMemory : undefined) ?? error.message);
    });
    this.#worker.on("exit", () => this.#fail("the worker thread exited"));
  }

  /**
   * Runs a task. Rejects with ForwardedFailure. The previous task must have finished.
   *
   * @param signal ends the work early with a partial result.
   * @param onOutput receives the thread's output; without it, the output is dropped.
   */
  async run(
    task: Task,
    signal?: AbortSignal,
    onNote?: (note: Note) => void,
    onOutput?: OnOutput,
  ): Promise<Result> {
    this.#onOutput = onOutput;
    if (this.#exitFailure !== undefined) throw new ForwardedFailure(this.#exitFailure);
    const { promise, resolve, reject } = Promise.withResolvers<Result>();
    this.#onResponse = (response) => {
      if (response.kind === "note") onNote?.(response.note);
      else if (response.kind === "done") resolve(response.result);
      else reject(new ForwardedFailure(response.failure));
    };
    this.#send({ kind: "task", task });
    using _listener = onAbort(signal, () => this.#send({ kind: "interrupt" }));
    return await promise;
  }

  /** Returns the thread to the pool. Its last task must have finished. */
  release(): void {
    if (this.#exitFailure !== undefined) return;
    this.#worker.unref();
    idle.add(this as WorkThread<unknown, unknown, unknown>);
  }

  /** Terminates the thread. An unfinished task is rejected. */
  async close(): Promise<void> {
    await this.#worker.terminate();
  }

  #send(request: ThreadRequest<Task>): void {
    this.#worker.postMessage(request);
  }

  #fail(message: string): void {
    idle.delete(this as WorkThread<unknown, unknown, unknown>);
    this.#exitFailure ??= { exit: Exit.failed, code: "FAILED", line: `failed: ${message}` };
    this.#onResponse({ kind: "failed", failure: this.#exitFailure });
  }
}

/** The connection from a task to the caller that requested it. */
interface TaskContext<Note> {
  readonly signal: AbortSignal;
  notify(note: Note): void;
}

/** Called once by a thread's entry file; `work` processes each task. */
export function serveTasks<Task, Note, Result>(
  work: (task: Task, context: TaskContext<Note>) => Result | Promise<Result>,
): void {
  const port = parentPort;
  assert(port !== null, "serveTasks must be called from a worker thread");
  const respond = (response: ThreadResponse<Note, Result>): void => port.postMessage(response);
  const notify = (note: Note): void => respond({ kind: "note", note });
  let stop = new AbortController();
  const execute = async (task: Task): Promise<void> => {
    stop = new AbortController();
    try {
      const result = await work(task, { signal: stop.signal, notify });
      await flushOutput();
      respond({ kind: "done", result });
    } catch (error) {
      await flushOutput();
      respond({ kind: "failed", failure: toFailure(error) });
    }
  };
  port.on("message", (request: ThreadRequest<Task>) => {
    if (request.kind === "interrupt") stop.abort();
    else void execute(request.task);
  });
}

/**
 * Resolves when the caller has received the thread's output, which is sent separately from the
 * responses.
 */
async function flushOutput(): Promise<void> {
  for (const stream of STREAMS) {
    if (process[stream].writableLength === 0) continue;
    await new Promise((resolve) => process[stream].write("", resolve));
  }
}
