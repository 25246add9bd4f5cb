// The processes of servers on this machine: started, killed, paused, and never left behind.
//
// Invariants:
//  I1. No server outlives the process that started it, however that ends, and even if the server is
//  paused: a shell beside each server holds a pipe to us, and kills it when the pipe closes.
//  I2. `close` leaves no server behind, not even one whose start is under way.

import { type ChildProcess, spawn } from "node:child_process";
import { once } from "node:events";
import fs from "node:fs";
import path from "node:path";
import type { Timer } from "../../measure/timer.ts";
import { atExit } from "../../system/at-exit.ts";
import { childEnvironment } from "../../system/child-environment.ts";
import { MemoryGroups } from "../../system/memory-group.ts";
import { StoreError } from "../../system/store-error.ts";

/**
 * The shell that becomes the server, once it gets a line. Before, it starts the one that waits for
 * the end of the pipe, and then kills their process group, which is theirs alone.
 */
const TIED = 'read -r _; exec 3<&0; { read -r _ <&3; kill -KILL 0; } & exec "$@" </dev/null 3<&-';
/** Pauses processes, says so, and lets them go on at the end of the pipe to us (I1). */
const PAUSED = 'kill -STOP "$@"; echo paused; read -r _; kill -CONT "$@"';
const ASK_EVERY_MS = 10;
const COMPLAINT_LINES = 3;

export interface ServerUser {
  readonly uid: number;
  readonly gid: number;
}

/** How to start a server. */
interface ServerStart {
  /** The program and its arguments. */
  readonly command: readonly string[];
  /** Variables of its environment beside ours. */
  readonly env?: Readonly<Record<string, string>>;
  /** Who runs it, by the ids of the system. Default: who runs us. */
  readonly user?: ServerUser;
  /** Whether the server with this process id answers. */
  readonly answers: (pid: number) => Promise<boolean>;
}

/** Processes by the names of their servers. Each writes its output to `log` in its own folder. */
export class ServerProcesses {
  readonly #dir: string;
  readonly #timer: Timer;
  readonly #children = new Map<string, ChildProcess>();
  readonly #paused = new Set<string>();
  /** The shells that keep other processes of a server paused. */
  readonly #pausing = new Map<string, ChildProcess>();
  readonly #groups: MemoryGroups;
  readonly #forget: () => void;
  #isClosed = false;

  /** @param memoryBytes limit of each server; undefined for none */
  constructor(dir: string, timer: Timer, memoryBytes?: number) {
    this.#dir = dir;
    this.#timer = timer;
    this.#groups = new MemoryGroups(memoryBytes);
    // I1 holds without it, but the folder can only be removed after its servers have ended.
    this.#forget = atExit(() => {
      for (const child of this.#children.values()) killGroup(child);
    });
  }

  isRunning(name: string): boolean {
    const child = this.#children.get(name);
    return child !== undefined && !hasEnded(child);
  }

  isPaused(name: string): boolean {
    return this.#paused.has(name);
  }

  /** Resolves when the server answers. Rejects with STORE_PROGRAM if it ends before. */
  async start(name: string, { command, env, user, answers }: ServerStart): Promise<void> {
    if (this.#isClosed) return;
    const home = path.join(this.#dir, name);
    const log = fs.openSync(path.join(home, "log"), "a");
    const child = spawn("/bin/sh", ["-c", TIED, "sh", ...command], {
      stdio: ["pipe", log, log],
      cwd: home,
      env: { ...childEnvironment(), ...env },
      // Ctrl-C is for us alone.
      detached: true,
      ...user,
    });
    fs.closeSync(log);
    this.#children.set(name, child);
    // The user of the server may not enter a group, so this process takes it in.
    if (child.pid !== undefined) this.#groups.of(name)?.add(child.pid);
    child.stdin!.write("\n");
    // Killed while it starts, it is no failure.
    while (this.#children.get(name) === child && !(await answers(child.pid!))) {
      if (hasEnded(child) && this.#children.get(name) === child) throw this.#complaint(name);
      await this.sleep(ASK_EVERY_MS);
    }
  }

  async kill(name: string): Promise<void> {
    const child = this.#children.get(name);
    this.#children.delete(name);
    this.#letOthersGoOn(name);
    if (child === undefined || hasEnded(child)) return;
    const ended = once(child, "exit");
    killGroup(child);
    await ended;
  }

  /**
   * Lets the server shut down in order. Resolves when it has ended.
   *
   * @param signal by which the server knows that it is to end
   */
  async stop(name: string, signal: NodeJS.Signals = "SIGTERM"): Promise<void> {
    const child = this.#children.get(name);
    if (child === undefined || hasEnded(child)) return;
    const ended = once(child, "exit");
    child.kill(signal);
    this.goOn(name);
    await ended;
  }

  pause(name: string): void {
    if (!this.isRunning(name)) return;
    // The shell beside it must not stop too (I1), so this is not for their group.
    this.#children.get(name)!.kill("SIGSTOP");
    this.#paused.add(name);
  }

  /**
   * Pauses also processes that the server has started and that left its group, until `goOn`.
   * Resolves when they are paused.
   */
  async pauseOthers(name: string, pids: readonly number[]): Promise<void> {
    const words = ["-c", PAUSED, "sh", ...pids.map(String)];
    const shell = spawn("/bin/sh", words, { stdio: ["pipe", "pipe", "ignore"], detached: true });
    this.#pausing.set(name, shell);
    await once(shell.stdout, "data");
  }

  goOn(name: string): void {
    this.#letOthersGoOn(name);
    this.#children.get(name)?.kill("SIGCONT");
  }

  /** They notice that the server has ended, if it has. */
  #letOthersGoOn(name: string): void {
    this.#paused.delete(name);
    this.#pausing.get(name)?.stdin?.end();
    this.#pausing.delete(name);
  }

  /** Says so if the system has ended a server for its limit of memory. */
  whyKilled(): string | undefined {
    return this.#groups.whyKilled();
  }

  sleep(ms: number): Promise<void> {
    return new Promise((resolve) => void this.#timer.after(ms * 1e6, resolve));
  }

  async close(): Promise<void> {
    this.#isClosed = true;
    await Promise.all([...this.#children.keys()].map((name) => this.kill(name)));
    this.#groups.close();
    this.#forget();
  }

  #complaint(name: string): StoreError {
    const log = fs.readFileSync(path.join(this.#dir, name, "log"), "utf8");
    const said = this.whyKilled() ?? log.trim().split("\n").slice(-COMPLAINT_LINES).join("; ");
    return new StoreError("STORE_PROGRAM", `${name} ended before it served: ${said}`);
  }
}

function hasEnded({ exitCode, signalCode }: ChildProcess): boolean {
  return exitCode !== null || signalCode !== null;
}

function killGroup(child: ChildProcess): void {
  try {
    process.kill(-child.pid!, "SIGKILL");
  } catch {
    // It has ended by itself.
  }
}
