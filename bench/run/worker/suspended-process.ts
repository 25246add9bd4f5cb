// The runner's side of a process that stands still except while it is asked.
//
//  I1. After its first request the process is stopped, with all threads of its engine, whenever no
//      request is under way.
//  I2. However the process ends, the current request and all later ones are answered.

import { type ChildProcess, spawn } from "node:child_process";
import { fileURLToPath } from "node:url";
import { EngineError, type EngineErrorCode } from "../../../engines/errors.ts";
import { WorkloadError, type WorkloadErrorCode } from "../../../workloads/errors.ts";
import { atExit } from "../../system/at-exit.ts";
import type { MemoryGroup } from "../../system/memory-group.ts";
import type { Answer, RequestMap, ToldError } from "./messages.ts";
import type { Watchman } from "./watchman.ts";

const COMPLAINT_LINES = 3;

/** The process ended while it had work, for example because it reached the limit of its memory. */
class ProcessEnded extends Error {
  constructor(message: string) {
    super(message);
    this.name = "ProcessEnded";
  }
}

interface StillProcessOptions {
  /** Limits the memory; the default is no limit. */
  readonly group?: MemoryGroup | undefined;
  readonly watchman: Watchman;
}

export class StillProcess<Requests extends RequestMap<Requests>> {
  readonly #child: ChildProcess;
  readonly #options: StillProcessOptions;
  readonly #gone: Promise<void>;
  #onAnswer: (answer: Answer) => void = () => {};
  #end: Error | undefined;
  #complaints = "";

  /** @param entry module that serves the requests; it gets its task by `taskOf`. */
  constructor(entry: URL, task: object, options: StillProcessOptions) {
    this.#options = options;
    const words = [process.execPath, fileURLToPath(entry), JSON.stringify(task)];
    const [program, ...rest] = options.group?.enter(words) ?? words;
    // A group of its own, so that Ctrl-C reaches the runner alone, which then ends this process.
    const child = spawn(program!, rest, {
      ...{ stdio: ["ignore", "pipe", "pipe", "ipc"], detached: true, serialization: "advanced" },
    });
    this.#child = child;
    const forget = atExit(() => void child.kill("SIGKILL"));
    if (child.pid !== undefined) options.watchman.watch(child.pid);
    // For those who try an engine of their own.
    const hear = (text: string) => void process.stderr.write(text);
    child.stdout!.setEncoding("utf8").on("data", hear);
    child.stderr!.setEncoding("utf8").on("data", (text: string) => {
      this.#complaints = (this.#complaints + text).slice(-4096);
      hear(text);
    });
    child.on("message", (answer: Answer) => this.#onAnswer(answer));
    child.on("error", (error) => this.#fail(error.message));
    this.#gone = new Promise((resolve) => {
      child.on("close", (code, signal) => {
        forget();
        options.watchman.forget(child.pid!);
        this.#fail(signal === null ? `exit code ${code}` : signal);
        resolve();
      });
    });
  }

  /**
   * Lets the process run until it has answered. Rejects with the EngineError of the engine, or with
   * ProcessEnded.
   */
  async ask<Kind extends keyof Requests & string>(
    kind: Kind,
    ask: Requests[Kind]["ask"],
    onNote: (note: unknown) => void = () => {},
  ): Promise<Requests[Kind]["answer"]> {
    if (this.#end !== undefined) throw this.#end;
    this.#child.kill("SIGCONT");
    try {
      return await new Promise((resolve, reject) => {
        this.#onAnswer = (answer) => {
          if (answer.kind === "note") onNote(answer.note);
          else if (answer.kind === "done") resolve(answer.answer);
          else reject(errorOf(answer.error));
        };
        this.#child.send({ kind, ask }, (error) => {
          // A process that has ended says why when it closes.
          if (error !== null) this.#child.kill();
        });
      });
    } finally {
      this.#onAnswer = () => {};
      if (this.#end === undefined) this.#child.kill("SIGSTOP");
    }
  }

  /** Asks the current request to end early. */
  interrupt(): void {
    if (this.#end === undefined) this.#child.send({ kind: "interrupt" }, () => {});
  }

  /** Ends the process as a crash would. Resolves when it is gone. */
  kill(): Promise<void> {
    if (this.#end === undefined) this.#finish("it was ended");
    this.#child.kill("SIGKILL");
    return this.#gone;
  }

  #fail(how: string): void {
    if (this.#end !== undefined) return;
    const overLimit = how === "SIGKILL" ? this.#options.group?.whyKilled() : undefined;
    const lines = this.#complaints.trim().split("\n").slice(-COMPLAINT_LINES).join("; ");
    this.#finish(overLimit ?? `its process ended: ${how}${lines === "" ? "" : `; ${lines}`}`);
  }

  #finish(message: string): void {
    this.#end = new ProcessEnded(message);
    const { name } = this.#end;
    const unknown = { code: undefined, file: undefined, offset: undefined };
    this.#onAnswer({ kind: "failed", error: { name, message, ...unknown } });
  }
}

/** Makes the error anew, since a message between processes has no classes. */
function errorOf({ code, message, file, offset }: ToldError): Error {
  if (code?.startsWith("ENGINE_")) {
    const place = {
      ...(file === undefined ? {} : { file }),
      ...(offset === undefined ? {} : { offset }),
    };
    return new EngineError(code as EngineErrorCode, message, place);
  }
  if (code?.startsWith("WORKLOAD_")) return new WorkloadError(code as WorkloadErrorCode, message);
  return new ProcessEnded(message);
}
