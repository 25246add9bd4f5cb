// Runs the builds and benchmarks of a gate as child processes.

import type { ChildProcess, StdioOptions } from "node:child_process";
import { stripVTControlCharacters } from "node:util";
import { toShortLine } from "../../../reports/model/document.ts";
import { systemTimer } from "../../measure/time/timer.ts";
import { runProcess, signalGroup } from "../../system/process/run-process.ts";
import { GateError } from "./gate-error.ts";

interface ChildOptions {
  readonly cwd: string;
  readonly env?: NodeJS.ProcessEnv;
  /** Stops the process and all its children when aborted. */
  readonly signal: AbortSignal;
  /**
   * Kills the process and all its children after this time. With a limit, children that outlive the
   * process are killed too, because they would disturb the next run.
   */
  readonly timeoutMs?: number;
  /** Receives the process, which then has an IPC channel. */
  readonly onSpawn?: ((child: ChildProcess) => void) | undefined;
}

export interface ChildResult {
  /** The exit code, or -1 if the process could not be started or was killed by a signal. */
  readonly code: number;
  readonly out: string;
  readonly err: string;
  /** The limit that the process exceeded. */
  readonly stoppedFor?: "time" | "output";
}

/** A string holds at most 512 MiB. */
const OUTPUT_CHARS_MAX = 400e6;
/** Only the end of standard error is ever shown. */
const ERROR_CHARS_KEPT = 1e6;

/**
 * Git sets these variables for its hooks (githooks(5)). They would lead every git command in
 * another version to the user's checkout.
 */
export function omitRepositoryVariables(env: NodeJS.ProcessEnv): NodeJS.ProcessEnv {
  const { GIT_DIR: _dir, GIT_WORK_TREE: _tree, GIT_INDEX_FILE: _index, ...others } = env;
  return others;
}

/** Runs a program and collects its output, until it ends or the signal aborts it. */
export async function runChild(
  program: string,
  args: readonly string[],
  { cwd, env, signal, timeoutMs, onSpawn }: ChildOptions,
): Promise<ChildResult> {
  // A process group allows stopping the children too, which a killed shell would leave running.
  const options = { cwd, env: omitRepositoryVariables(env ?? process.env), detached: true };
  const stdio: StdioOptions = onSpawn ? ["pipe", "pipe", "pipe", "ipc"] : "pipe";
  let exceeded: Pick<ChildResult, "stoppedFor"> = {};
  let cancelTimeout = () => {};
  let out = "";
  let err = "";
  const end = await runProcess([program, ...args], { ...options, stdio, signal }, (child) => {
    onSpawn?.(child);
    const stopFor = (stoppedFor: "time" | "output") => {
      exceeded = { stoppedFor };
      signalGroup(child, "SIGKILL");
      // A daemon that has left the group may still hold the pipes.
      for (const stream of [child.stdout, child.stderr]) stream?.destroy();
    };
    child.stdout?.on("data", (text: string) => {
      out += text;
      if (out.length > OUTPUT_CHARS_MAX) stopFor("output");
    });
    child.stderr?.on("data", (text: string) => {
      err = (err.length > 2 * ERROR_CHARS_KEPT ? err.slice(-ERROR_CHARS_KEPT) : err) + text;
    });
    if (!timeoutMs) return;
    cancelTimeout = systemTimer.after(timeoutMs * 1e6, () => stopFor("time"));
    child.on("exit", () => signalGroup(child, signal.aborted ? "SIGTERM" : "SIGKILL"));
  });
  cancelTimeout();
  return { code: end.code ?? -1, out, err: end.startError?.message ?? err, ...exceeded };
}

/** Number of lines per stream that are shown when a command fails. */
const FAILURE_LINES_SHOWN = 20;

/** Shows the end of both outputs, since tools write errors to either, and returns the error. */
export function createChildError(
  problem: string,
  result: ChildResult,
  side: string,
  show: (line: string) => void,
): GateError {
  for (const text of [result.out, result.err]) {
    for (const line of listLastLines(text, FAILURE_LINES_SHOWN)) show(line);
  }
  // After a success, the problem ends in advice, which the output must not seem to continue.
  const separator = result.code === 0 ? "; its last lines: " : ": ";
  return new GateError("GATE_RUN", `${problem}${separator}${formatLastLines(result)}`, side);
}

export function formatLastLines({ out, err }: ChildResult): string {
  const shown = [out, err].flatMap((text) => listLastLines(text, FAILURE_LINES_SHOWN));
  // A stack trace follows the message that says what went wrong.
  const lines = shown.filter((line) => !/^\s+at /.test(line)).slice(-3);
  return lines.length === 0 ? "it printed nothing" : lines.join("; ");
}

function listLastLines(text: string, count: number): string[] {
  const lines = stripVTControlCharacters(text.slice(-ERROR_CHARS_KEPT)).split(/[\r\n]+/);
  const last = lines.filter((line) => line.trim() !== "").slice(-count);
  return last.map((line) => (line.length > LINE_CHARS_MAX ? toShortLine(line) : line));
}

/** A JSON document may be one line of megabytes. */
const LINE_CHARS_MAX = 2000;
