// Runs a command of the user as a fault, or to undo one: without a shell, and without input.
//
// Its errors go to a file, since what it leaves running may go on to write there.

import { type ChildProcess, spawn } from "node:child_process";
import fs from "node:fs";
import path from "node:path";
import { formatCommand } from "../../reports/text/format.ts";
import type { Timer } from "../measure/timer.ts";
import { killAtEnd } from "../system/reaper.ts";
import { StoreError } from "../system/store-error.ts";
import { commandWithoutPasswords, outputWithoutPasswords } from "../system/without-passwords.ts";

/** Time for a command to end. */
const COMMAND_SECONDS = 60;
/** Time for one that is asked to end; then it is killed. */
const GRACE_SECONDS = 5;
const COMPLAINT_BYTES = 4096;

interface CommandWorld {
  readonly timer: Timer;
  /** An existing folder. */
  readonly dir: string;
}

export class RunningCommand {
  /** Rejects with STORE_COMMAND if it fails, or does not end in time. */
  readonly ended: Promise<void>;
  readonly #child: ChildProcess;
  readonly #timer: Timer;
  #cancelKill: (() => void) | undefined;

  constructor(words: readonly string[], { timer, dir }: CommandWorld) {
    const file = path.join(dir, "stderr");
    const errors = fs.openSync(file, "w+");
    fs.rmSync(file);
    this.#timer = timer;
    this.#child = start(words, errors);
    this.ended = this.#watch(words, errors);
  }

  /** Kills it if it still runs when this process ends. */
  tieToProcess(): void {
    killAtEnd(this.#child, "group");
  }

  /** Asks it to end, with all that it has started, and kills it if it does not. */
  stop(): void {
    if (this.#cancelKill !== undefined) return;
    signalGroup(this.#child, "SIGTERM");
    this.#cancelKill = this.#timer.after(GRACE_SECONDS * 1e9, () => this.kill());
  }

  kill(): void {
    signalGroup(this.#child, "SIGKILL");
  }

  async #watch(words: readonly string[], errors: number): Promise<void> {
    const name = formatCommand(commandWithoutPasswords(words));
    let isLate = false;
    const cancel = this.#timer.after(COMMAND_SECONDS * 1e9, () => {
      isLate = true;
      this.stop();
    });
    try {
      const how = await howEnded(this.#child);
      if (how === undefined && !isLate) return;
      const what = isLate ? `did not end within ${COMMAND_SECONDS} s` : how;
      const said = outputWithoutPasswords(firstLineOf(errors), words);
      const why = said === "" ? "" : `: ${said}`;
      throw new StoreError("STORE_COMMAND", `\`${name}\` ${what}${why}`);
    } finally {
      cancel();
      // What it has started may not have ended with it.
      if (this.#cancelKill !== undefined) this.kill();
      this.#cancelKill?.();
      fs.closeSync(errors);
    }
  }
}

/** Starts a command that this process does not wait for, since it ends. */
export function startAlone(words: readonly string[]): void {
  start(words, "ignore").on("error", () => {});
}

/** Ctrl-C in a terminal is for this process alone, so that commands have a group of their own. */
function start([program, ...args]: readonly string[], errors: number | "ignore"): ChildProcess {
  return spawn(program!, args, { stdio: ["ignore", "ignore", errors], detached: true });
}

/** Resolves to undefined after a success. */
function howEnded(child: ChildProcess): Promise<string | undefined> {
  return new Promise((resolve) => {
    child.once("error", ({ code }: NodeJS.ErrnoException) => {
      const why = code === "ENOENT" ? "there is no such program" : "it is no program to run";
      resolve(`cannot be started (${code}): ${why}`);
    });
    child.once("exit", (code, signal) => {
      if (code === 0) resolve(undefined);
      else resolve(code === null ? `was ended by ${signal}` : `ended with exit code ${code}`);
    });
  });
}

function signalGroup({ pid }: ChildProcess, signal: NodeJS.Signals): void {
  // Undefined when it could not be started.
  if (pid === undefined) return;
  try {
    process.kill(-pid, signal);
  } catch {
    // It has ended by itself.
  }
}

function firstLineOf(file: number): string {
  const bytes = Buffer.alloc(COMPLAINT_BYTES);
  const text = bytes.toString("utf8", 0, fs.readSync(file, bytes, 0, bytes.length, 0));
  return text.trim().split("\n")[0]!.trim();
}
