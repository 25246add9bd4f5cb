// Starts and controls the child processes of the conformance suite. They send lines on a separate
// pipe, so that an engine's own output does not interfere. Each wait has a deadline, to detect a
// process that hangs.

import { spawn } from "node:child_process";
import path from "node:path";
import { fileURLToPath } from "node:url";
import type { EngineOptions } from "../engine.ts";
import type { CaseContext, ConformanceOptions, OpenOverrides } from "./case.ts";
import { ConformanceFailure } from "./expect.ts";
import { LINES_FD } from "./parent-pipe.ts";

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
  /** The operation after which the writer kills itself. By default, its parent kills it. */
  readonly last?: number;
  /** Whether the writer calls `compact` before it writes. */
  readonly compacts?: boolean;
  /** The number of concurrent writers; each waits for its own acknowledgements. */
  readonly clients: number;
}

/** Runs cases of the suite on request. */
export interface CasesTask {
  readonly task: "cases";
  readonly specifier: string;
  readonly tempDir: string;
  readonly seed: number;
  readonly settings: EngineOptions["settings"];
  readonly scratch?: boolean;
  readonly cacheBytes?: number;
  readonly asMeasured?: Pick<ConformanceOptions, "measured" | "writeGrouping"> | undefined;
}

/** The task of the child, passed as JSON in its first argument. */
export type ChildTask = EngineTask | CasesTask;

export interface ChildRequest extends Pick<EngineTask, "last" | "compacts"> {
  readonly task: EngineTask["task"];
  readonly dir: string;
  readonly overrides?: OpenOverrides;
  readonly first?: number;
  readonly clients?: number;
}

export interface Child {
  /**
   * Returns the child's next line. Throws ConformanceFailure if the child has exited, or sends
   * nothing for `timeoutMs`, by default 60 s.
   */
  nextLine(timeoutMs?: number): Promise<string>;
  /** Sends a line to the child. */
  send(line: string): void;
  /** Sends SIGKILL, and resolves once the process has ended. Its `lines` remain readable. */
  kill(): Promise<void>;
  /** All lines received so far. */
  readonly lines: readonly string[];
  /** Undefined if the process could not be started. */
  readonly pid: number | undefined;
}

/** The process is running but does not respond. */
export class HangFailure extends ConformanceFailure {
  constructor(silenceMs: number) {
    super(`no response within ${silenceMs / 1000} s: the process hangs`);
    this.name = "HangFailure";
  }
}

/** The process exited before it sent the expected line. */
export class ProcessExitFailure extends ConformanceFailure {
  /**
   * Whether the process was stopped from outside, as when Ctrl-C signals all processes of a
   * terminal.
   */
  readonly isInterrupted: boolean;

  /** @param how "exit code N", or the name of the signal */
  constructor(how: string, stderr: string) {
    super(`the process ended (${how})${stderr === "" ? "" : `: ${stderr}`}`);
    this.name = "ProcessExitFailure";
    this.isInterrupted = ["SIGINT", "SIGTERM", "SIGHUP"].includes(how);
  }
}

/** A child that sends nothing for this long is considered hung. */
const DEFAULT_TIMEOUT_MS = 60_000;
/** The number of characters of standard error kept for messages. */
const STDERR_CHARACTERS_MAX = 8192;

const CHILD_PATH = fileURLToPath(new URL("./child.ts", import.meta.url));

/** Starts a child process that keeps the engine open, or writes until it is killed. */
export function startChild(context: CaseContext, request: ChildRequest): Child {
  const { dir, overrides, ...rest } = request;
  const all = context.engineOptions(dir, overrides);
  const { fileSystem: _, clock: __, onEvent: ___, ...options } = all;
  const { specifier, tempDir } = context.options;
  const task = { specifier: specifier!, options, first: 0, clients: 1, ...rest };
  const child = launchChild(task, tempDir);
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
export function launchChild(task: ChildTask, tempDir: string): Child;
export function launchChild(
  task: object,
  tempDir: string,
  program: string | undefined,
  wrapper?: readonly string[],
): Child;
export function launchChild(
  task: object,
  tempDir: string,
  program = CHILD_PATH,
  wrapper: readonly string[] = [],
): Child {
  const args = [...wrapper, process.execPath, program, JSON.stringify(task)];
  const child = spawn(args[0]!, args.slice(1), {
    stdio: ["pipe", "ignore", "pipe", "pipe"],
    env: { NODE_COMPILE_CACHE: path.join(tempDir, "compile-cache"), ...process.env },
  });
  const lines: string[] = [];
  let linesRead = 0;
  let partialLine = "";
  let stderr = "";
  let exitReason: string | undefined;
  let wake: () => void = () => {};
  const pipe = child.stdio[LINES_FD] as NodeJS.ReadableStream;
  pipe.setEncoding("utf8").on("data", (data: string) => {
    const parts = (partialLine + data).split("\n");
    partialLine = parts.pop()!;
    for (const line of parts) lines.push(line);
    wake();
  });
  child.stderr!.setEncoding("utf8").on("data", (data: string) => {
    stderr = (stderr + data).slice(-STDERR_CHARACTERS_MAX);
  });
  // If the child has exited, `nextLine` reports that.
  child.stdin!.on("error", () => {});
  const exited = new Promise<void>((resolve) => {
    child.on("close", (code, signal) => {
      exitReason ??= signal === null ? `exit code ${code}` : signal;
      wake();
      resolve();
    });
    child.on("error", (error) => {
      stderr += error.message;
    });
  });
  return {
    lines,
    pid: child.pid,
    kill() {
      child.kill(wrapper.length === 0 ? "SIGKILL" : "SIGTERM");
      return exited;
    },
    send(line) {
      child.stdin!.write(`${line}\n`);
    },
    async nextLine(timeoutMs = DEFAULT_TIMEOUT_MS) {
      while (linesRead === lines.length) {
        if (exitReason !== undefined)
          throw new ProcessExitFailure(exitReason, findErrorLine(stderr));
        await waitWithTimeout(timeoutMs, (resolve) => {
          wake = resolve;
        });
      }
      return lines[linesRead++]!;
    },
  };
}

/** Returns the line of standard error that names the error, or else the last line. */
function findErrorLine(stderr: string): string {
  const all = stderr
    .split("\n")
    .map((line) => line.trim())
    .filter((line) => line !== "" && !/^Node\.js v/.test(line));
  return (all.find((line) => /^\w*(?:Error|Exception)\b/.test(line)) ?? all.at(-1) ?? "").trim();
}

/** Waits until the registered function is called; throws after `timeoutMs`. */
async function waitWithTimeout(
  timeoutMs: number,
  register: (resolve: () => void) => void,
): Promise<void> {
  let timer: NodeJS.Timeout | undefined;
  try {
    await new Promise<void>((resolve, reject) => {
      timer = setTimeout(() => reject(new HangFailure(timeoutMs)), timeoutMs);
      register(resolve);
    });
  } finally {
    clearTimeout(timer);
  }
}
