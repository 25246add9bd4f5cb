// The runner's side of a worker process, which serves one request at a time.
//
// Invariants:
//  I1. With `suspends`, the process is stopped (SIGSTOP) between its requests, including all
//      threads and helper processes of its engine.
//  I2. However the process ends, the current request and all later requests are settled.
//  I3. The helpers end with the process.

import { type ChildProcess, spawn } from "node:child_process";
import { fileURLToPath } from "node:url";
import { ClusterError, type ClusterErrorCode } from "../../../cluster/errors.ts";
import { EngineError, type EngineErrorCode } from "../../../engines/errors.ts";
import { getWorkerEnvironment } from "../../../engines/threads/worker-entry.ts";
import { WorkloadError, type WorkloadErrorCode } from "../../../workloads/errors.ts";
import { createChildEnvironment } from "../process/child-environment.ts";
import type { MemoryGroup } from "../process/memory-group.ts";
import { listDescendantsOf, signalAll } from "../process/process-tree.ts";
import { killOnExit, removeOnExit } from "../process/reaper.ts";
import type { OnOutput } from "../usage.ts";
import {
  type RequestMap,
  type SerializedError,
  TASK_VARIABLE,
  type WorkerResponse,
} from "./messages.ts";

const STDERR_LINES = 3;

interface WorkerProcessOptions {
  /** The cgroup that limits the process's memory. Default: no limit. */
  readonly group?: MemoryGroup | undefined;
  readonly onOutput?: OnOutput | undefined;
  /** Whether the processes that it starts are its helpers, unlike servers. Default: false. */
  readonly hasHelpers?: boolean;
  /** Whether it is stopped between its requests. Default: false. */
  readonly suspends?: boolean;
}

export class WorkerProcess<Requests extends RequestMap<Requests>> {
  readonly #child: ChildProcess;
  readonly #options: WorkerProcessOptions;
  readonly #exited: Promise<void>;
  /** The helpers at the last response, each with the function that cancels its removal. */
  readonly #helpers = new Map<number, () => void>();
  #onResponse: (response: WorkerResponse) => void = () => {};
  #exitError: Error | undefined;
  #stderrTail = "";

  /** @param entry the module that serves the requests; it gets `task` from `readTask`. */
  constructor(entry: URL, task: object, options: WorkerProcessOptions) {
    this.#options = options;
    // The worker inherits none of this process's Node flags; use NODE_OPTIONS to pass it flags.
    const command = [process.execPath, fileURLToPath(entry)];
    const [program, ...args] = options.group?.wrapCommand(command) ?? command;
    const child = spawn(program!, args, {
      stdio: ["ignore", "pipe", "pipe", "ipc"],
      // Use a separate process group, so that Ctrl-C reaches only the runner, which then stops the
      // worker.
      detached: true,
      serialization: "advanced",
      // Other users can read the arguments of a process, and a task may contain a store's password.
      env: {
        ...createChildEnvironment(getWorkerEnvironment()),
        [TASK_VARIABLE]: JSON.stringify(task),
      },
    });
    this.#child = child;
    killOnExit(child, "group");
    child.stdout!.setEncoding("utf8").on("data", (text: string) => {
      options.onOutput?.("stdout", text);
    });
    child.stderr!.setEncoding("utf8").on("data", (text: string) => {
      this.#stderrTail = (this.#stderrTail + text).slice(-4096);
      options.onOutput?.("stderr", text);
    });
    child.on("message", (response: WorkerResponse) => this.#onResponse(response));
    child.on("exit", () => {
      if (options.hasHelpers) this.#signal("SIGKILL");
      this.#setHelpers([]);
    });
    child.on("error", (error) => this.#fail(error.message));
    this.#exited = new Promise((resolve) => {
      child.on("close", (code, signal) => {
        this.#fail(signal === null ? `exit code ${code}` : signal);
        resolve();
      });
    });
  }

  /** Resolves to the response. Rejects with the worker's error, or if the process has ended. */
  async request<Kind extends keyof Requests & string>(
    kind: Kind,
    args: Requests[Kind]["ask"],
    onNote: (note: unknown) => void = () => {},
  ): Promise<Requests[Kind]["answer"]> {
    if (this.#exitError !== undefined) throw this.#exitError;
    const { suspends = false } = this.#options;
    if (suspends) this.#signal("SIGCONT");
    try {
      return await new Promise((resolve, reject) => {
        this.#onResponse = (response) => {
          if (response.kind === "done") this.#setHelpers(response.helpers);
          if (response.kind === "note") onNote(response.note);
          else if (response.kind === "done") resolve(response.answer);
          else reject(restoreError(response.error));
        };
        this.#child.send({ kind, ask: args }, (error) => {
          // The send failed, so the process is gone or unusable. Its `close` event reports the
          // reason.
          if (error !== null) this.#child.kill();
        });
      });
    } finally {
      this.#onResponse = () => {};
      if (suspends && this.#exitError === undefined) this.#signal("SIGSTOP");
    }
  }

  /** Signals the worker to end the current request early. */
  interrupt(): void {
    if (this.#exitError === undefined) this.#child.send({ kind: "interrupt" }, () => {});
  }

  /** Kills the process as a crash would. Resolves when it has exited. */
  kill(): Promise<void> {
    const { pid, exitCode, signalCode } = this.#child;
    const isRunning = pid !== undefined && exitCode === null && signalCode === null;
    // The current request may have started further helpers.
    if (isRunning && this.#options.hasHelpers) this.#setHelpers(listDescendantsOf(pid));
    if (this.#exitError === undefined) this.#finish("the worker process was killed");
    this.#child.kill("SIGKILL");
    return this.#exited;
  }

  /** The process group has the helpers, except those that have left it, as a daemon does. */
  #signal(signal: NodeJS.Signals): void {
    const { pid } = this.#child;
    if (pid === undefined) return;
    signalAll(this.#options.hasHelpers ? [-pid, ...this.#helpers.keys()] : [pid], signal);
  }

  #setHelpers(pids: readonly number[]): void {
    for (const [pid, cancel] of this.#helpers) {
      if (pids.includes(pid)) continue;
      cancel();
      this.#helpers.delete(pid);
    }
    for (const pid of pids) {
      if (!this.#helpers.has(pid)) this.#helpers.set(pid, removeOnExit({ kind: "process", pid }));
    }
  }

  #fail(cause: string): void {
    if (this.#exitError !== undefined) return;
    const overLimit = cause === "SIGKILL" ? this.#options.group?.describeOomKill() : undefined;
    const lines = this.#stderrTail.trim().split("\n").slice(-STDERR_LINES).join("; ");
    const isCrash = /^SIG(?:SEGV|BUS|ILL|FPE|ABRT)$/.test(cause);
    const ending = isCrash ? "crashed in native code" : "exited";
    this.#finish(
      overLimit ?? `the worker process ${ending}: ${cause}${lines === "" ? "" : `; ${lines}`}`,
    );
  }

  #finish(message: string): void {
    this.#exitError = new Error(message);
    this.#onResponse({ kind: "failed", error: { message } });
  }
}

/** Recreates the error, because classes are lost in messages between processes. */
function restoreError({ code, message, ...where }: SerializedError): Error {
  if (code?.startsWith("ENGINE_")) return new EngineError(code as EngineErrorCode, message, where);
  if (code?.startsWith("CLUSTER_")) return new ClusterError(code as ClusterErrorCode, message);
  if (code?.startsWith("WORKLOAD_")) return new WorkloadError(code as WorkloadErrorCode, message);
  // Some codes, such as those of stores, determine the exit code.
  return Object.assign(new Error(message), code === undefined ? {} : { code });
}
