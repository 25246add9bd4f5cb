// The worker processes and the folders of one batch check. Only one worker serves requests at a
// time, but the next ones already load their modules, which takes longer than their work.

import { DataDir, makeFolders } from "../../system/data-dir.ts";
import { onAbort } from "../../system/on-abort.ts";
import { WorkerProcess } from "../../system/worker/worker-process.ts";
import { systemTimer } from "../time/timer.ts";
import type { BatchRequests, BatchTask } from "./messages.ts";

const ENTRY = new URL("./worker-entry.ts", import.meta.url);
const SPARES = 2;

type Worker = WorkerProcess<BatchRequests>;

interface BatchWorkersOptions {
  readonly dataParent: string;
  /** After this time, and when the signal aborts, all requests reject. */
  readonly timeoutMs: number;
  readonly signal?: AbortSignal;
}

export class BatchWorkers implements AsyncDisposable {
  /** Whether it was interrupted or has timed out, so that errors say nothing about the engine. */
  isStopped = false;
  readonly #task: BatchTask;
  readonly #dataDir: DataDir;
  readonly #abortListener: Disposable;
  readonly #cancelTimeout: () => void;
  /** The current worker, and then the spare ones. */
  readonly #workers: Worker[];

  constructor(task: BatchTask, { dataParent, timeoutMs, signal }: BatchWorkersOptions) {
    this.#task = task;
    this.#dataDir = new DataDir(dataParent);
    this.#workers = [this.#start()];
    this.#cancelTimeout = systemTimer.after(timeoutMs * 1e6, this.#stop);
    this.#abortListener = onAbort(signal, this.#stop);
  }

  get current(): Worker {
    return this.#workers[0]!;
  }

  /** Returns an empty folder, in place of the last one. */
  renewDir(): string {
    const dir = this.#dataDir.emptyDir("round");
    makeFolders(dir);
    return dir;
  }

  /** Kills the current worker with its helpers, as a crash would. */
  async replaceCurrent(): Promise<void> {
    await this.current.kill();
    if (this.isStopped) return;
    this.#workers.shift();
    while (this.#workers.length <= SPARES) this.#workers.push(this.#start());
  }

  async [Symbol.asyncDispose](): Promise<void> {
    this.#cancelTimeout();
    this.#abortListener[Symbol.dispose]();
    await Promise.all(this.#workers.map((worker) => worker.kill()));
    this.#dataDir.close();
  }

  #start(): Worker {
    // No timer of the engine may save its writes between the last request and the kill.
    return new WorkerProcess(ENTRY, this.#task, { hasHelpers: true, suspends: true });
  }

  readonly #stop = (): void => {
    this.isStopped = true;
    for (const worker of this.#workers) void worker.kill();
  };
}
