// Starts and controls the child processes of the conformance suite. They send lines on a separate
// pipe, so that an engine's own output does not interfere. Each wait has a deadline, to detect a
// process that hangs.

import { spawn } from "node:child_process";
import path from "node:path";
import { fileURLToPath } from "node:url";
import type { EngineOptions } from "../engine.ts";
import type { CaseContext, OpenOverrides } from "./case.ts";
import { ConformanceFailure } from "./expect.ts";
import { LINES_FD } from "./say.ts";

/** The options sent to the child, which has its own file system, clock and listener. */
type SentOptions = Omit<EngineOptions, "fileSystem" | "clock" | "onEvent">;

/**
 * `hold` opens the engine, reports the result, and waits. `write` then also writes, starting at
 * operation `first`.
 */
export interface EngineTask {
  readonly task: "hold" | "write";
  readonly specifier: string;
  readonly options: SentOptions;
  readonly first: number;
  /** The number of concurrent writers; each waits for its own acknowledgements. */
  readonly clients: number;
}

/** Runs cases of the suite on request. */
export interface CasesTask {
  readonly task: "cases";
  readonly specifier: string;
  readonly tempDir: string;
  readonly seed: number;
}

/** The task of the child, passed as JSON in its first argument. */
export type ChildTask = EngineTask | CasesTask;

export interface ChildRequest {
  readonly task: EngineTask["task"];
  readonly dir: string;
  readonly overrides?: OpenOverrides;
  readonly first?: number;
  readonly clients?: number;
}

export interface Child {
  /**
   * Returns the child's next line. Throws ConformanceFailure if the child has exited, or sends
   * nothing for `silenceMsMax`, by default 60 s.
   */
  nextLine(silenceMsMax?: number): Promise<string>;
  /** Sends a line to the child. */
  tell(line: string): void;
  /** Sends SIGKILL, and resolves once the process has ended. Its `lines` remain readable. */
  kill(): Promise<void>;
  /** All lines received so far. */
  readonly lines: readonly string[];
}

/** The process is running but does not respond. */
export class HangFailure extends ConformanceFailure {
  constructor(silenceMs: number) {
    super(`no response within ${silenceMs / 1000} s: the process hangs`);
    this.name = "HangFailure";
  }
}

/** The process exited before it sent the expected line. */
export class EndFailure extends ConformanceFailure {
  /**
   * Whether the process was stopped from outside, as when Ctrl-C signals all processes of a
   * terminal.
   */
  readonly isAsked: boolean;

  /** @param how "exit code N", or the name of the signal */
  constructor(how: string, complaints: string) {
    super(`the process ended (${how})${complaints === "" ? "" : `: ${complaints}`}`);
    this.name = "EndFailure";
    this.isAsked = ["SIGINT", "SIGTERM", "SIGHUP"].includes(how);
  }
}

/** A child that sends nothing for this long is considered hung. */
const SILENCE_MS_MAX = 60_000;
/** The number of characters of standard error kept for messages. */
const COMPLAINTS_CHARACTERS = 8192;

// The child runs from the sources or from the build, like this file.
const CHILD_PATH = fileURLToPath(
  new URL(import.meta.url.endsWith(".ts") ? "./child.ts" : "./child.js", import.meta.url),
);

/** Starts a child process that keeps the engine open, or writes until it is killed. */
export function startChild(context: CaseContext, request: ChildRequest): Child {
  const all = context.engineOptions(request.dir, request.overrides);
  const { fileSystem: _, clock: __, onEvent: ___, ...options } = all;
  const { specifier, tempDir } = context.options;
  const { task, first = 0, clients = 1 } = request;
  const child = launch({ task, specifier: specifier!, options, first, clients }, tempDir);
  context.onFinish(() => void child.kill());
  return child;
}

/**
 * Starts a child: the suite's own, or another `program` that reports in the same way. Node's
 * compile cache is kept in `tempDir`, because the suite starts many children, which would otherwise
 * spend most of their time compiling.
 *
 * @param wrapper the args of a command that runs the child, and that ends it on SIGTERM
 */
export function launch(task: ChildTask, tempDir: string): Child;
export function launch(
  task: object,
  tempDir: string,
  program: string,
  through?: readonly string[],
): Child;
export function launch(
  task: object,
  tempDir: string,
  program = CHILD_PATH,
  through: readonly string[] = [],
): Child {
  const words = [...through, process.execPath, program, JSON.stringify(task)];
  const child = spawn(words[0]!, words.slice(1), {
    stdio: ["pipe", "ignore", "pipe", "pipe"],
    env: { NODE_COMPILE_CACHE: path.join(tempDir, "compile-cache"), ...process.env },
  });
  const lines: string[] = [];
  let taken = 0;
  let rest = "";
  let complaints = "";
  let ended: string | undefined;
  let wake: () => void = () => {};
  const pipe = child.stdio[LINES_FD] as NodeJS.ReadableStream;
  pipe.setEncoding("utf8").on("data", (data: string) => {
    const parts = (rest + data).split("\n");
    rest = parts.pop()!;
    for (const line of parts) lines.push(line);
    wake();
  });
  child.stderr!.setEncoding("utf8").on("data", (data: string) => {
    complaints = (complaints + data).slice(-COMPLAINTS_CHARACTERS);
  });
  // If the child has exited, `nextLine` reports that.
  child.stdin!.on("error", () => {});
  const gone = new Promise<void>((resolve) => {
    child.on("close", (code, signal) => {
      ended ??= signal === null ? `exit code ${code}` : signal;
      wake();
      resolve();
    });
    child.on("error", (error) => {
      complaints += error.message;
    });
  });
  return {
    lines,
    kill() {
      child.kill(through.length === 0 ? "SIGKILL" : "SIGTERM");
      return gone;
    },
    tell(line) {
      child.stdin!.write(`${line}\n`);
    },
    async nextLine(silenceMsMax = SILENCE_MS_MAX) {
      while (taken === lines.length) {
        if (ended !== undefined) throw new EndFailure(ended, lastWords(complaints));
        await silenceOrWake(silenceMsMax, (resolve) => {
          wake = resolve;
        });
      }
      return lines[taken++]!;
    },
  };
}

/** Returns the line of standard error that names the error, or else the last line. */
function lastWords(complaints: string): string {
  const all = complaints
    .split("\n")
    .map((line) => line.trim())
    .filter((line) => line !== "" && !/^Node\.js v/.test(line));
  return (all.find((line) => /^\w*(?:Error|Exception)\b/.test(line)) ?? all.at(-1) ?? "").trim();
}

/** Waits until the registered function is called; throws after `silenceMsMax`. */
async function silenceOrWake(
  silenceMsMax: number,
  register: (resolve: () => void) => void,
): Promise<void> {
  let timer: NodeJS.Timeout | undefined;
  try {
    await new Promise<void>((resolve, reject) => {
      timer = setTimeout(() => reject(new HangFailure(silenceMsMax)), silenceMsMax);
      register(resolve);
    });
  } finally {
    clearTimeout(timer);
  }
}
