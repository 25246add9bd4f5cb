// Runs a user-supplied command that injects or undoes a fault. The command runs without a shell and
// without standard input.
//
// Its standard error goes to a file instead of a pipe, because background processes that it starts
// may keep writing there.

import { type ChildProcess, spawn } from "node:child_process";
import fs from "node:fs";
import path from "node:path";
import { formatCommand } from "../../reports/format.ts";
import { redactCommand, redactCommandOutput } from "../../reports/redaction/commands.ts";
import type { Timer } from "../measure/time/timer.ts";
import { killOnExit } from "../system/process/reaper.ts";
import { signalGroup } from "../system/process/run-process.ts";
import { StoreError } from "../system/store-error.ts";

/** The time limit of a command. */
const TIMEOUT_SECONDS = 60;
/** The time between SIGTERM and SIGKILL. */
const GRACE_SECONDS = 5;
const STDERR_BYTES_MAX = 4096;

interface CommandDeps {
  readonly timer: Timer;
  /** An existing directory. */
  readonly dir: string;
}

export class RunningCommand {
  /** Rejects with STORE_COMMAND if the command fails or times out. */
  readonly ended: Promise<void>;
  readonly #child: ChildProcess;
  readonly #timer: Timer;
  #cancelKill: (() => void) | undefined;

  constructor(argv: readonly string[], { timer, dir }: CommandDeps) {
    const file = path.join(dir, "stderr");
    const stderrFd = fs.openSync(file, "w+");
    fs.rmSync(file);
    this.#timer = timer;
    this.#child = start(argv, stderrFd);
    this.ended = this.#watch(argv, stderrFd);
  }

  /** Ensures that the command is killed if it is still running when this process exits. */
  killOnExit(): void {
    killOnExit(this.#child, "group");
  }

  /** Sends SIGTERM to the command's process group, and SIGKILL after the grace period. */
  stop(): void {
    if (this.#cancelKill !== undefined) return;
    signalGroup(this.#child, "SIGTERM");
    this.#cancelKill = this.#timer.after(GRACE_SECONDS * 1e9, () => this.kill());
  }

  kill(): void {
    signalGroup(this.#child, "SIGKILL");
  }

  async #watch(argv: readonly string[], stderrFd: number): Promise<void> {
    const name = formatCommand(redactCommand(argv));
    let hasTimedOut = false;
    const cancel = this.#timer.after(TIMEOUT_SECONDS * 1e9, () => {
      hasTimedOut = true;
      this.stop();
    });
    try {
      const failure = await waitForExit(this.#child);
      if (failure === undefined && !hasTimedOut) return;
      const what = hasTimedOut ? `timed out after ${TIMEOUT_SECONDS} s` : failure;
      const stderrLine = redactCommandOutput(readFirstLine(stderrFd), argv);
      const why = stderrLine === "" ? "" : `: ${stderrLine}`;
      throw new StoreError("STORE_COMMAND", `\`${name}\` ${what}${why}`);
    } finally {
      cancel();
      // Child processes of a stopped command may have outlived it.
      if (this.#cancelKill !== undefined) this.kill();
      this.#cancelKill?.();
      fs.closeSync(stderrFd);
    }
  }
}

/** Starts a command without waiting for it, for use when this process is about to exit. */
export function startDetachedCommand(argv: readonly string[]): void {
  start(argv, "ignore").on("error", () => {});
}

/** Starts the command in its own process group, so that Ctrl-C in a terminal does not reach it. */
function start([program, ...args]: readonly string[], stderrFd: number | "ignore"): ChildProcess {
  return spawn(program!, args, { stdio: ["ignore", "ignore", stderrFd], detached: true });
}

/** Resolves to a description of the failure, or to undefined if the command succeeded. */
function waitForExit(child: ChildProcess): Promise<string | undefined> {
  return new Promise((resolve) => {
    child.once("error", ({ code }: NodeJS.ErrnoException) => {
      const why = code === "ENOENT" ? "program not found" : "the file is not executable";
      resolve(`cannot be started (${code}): ${why}`);
    });
    child.once("exit", (code, signal) => {
      if (code === 0) resolve(undefined);
      else resolve(code === null ? `was terminated by ${signal}` : `failed with exit code ${code}`);
    });
  });
}

function readFirstLine(file: number): string {
  const bytes = Buffer.alloc(STDERR_BYTES_MAX);
  const text = bytes.toString("utf8", 0, fs.readSync(file, bytes, 0, bytes.length, 0));
  return text.trim().split("\n")[0]!.trim();
}
