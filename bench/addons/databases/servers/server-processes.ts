// Starts, kills and pauses local server processes, and ensures that none is left running.
//
// Invariants:
//  I1. No server outlives this process, however this process exits, and even if the server is
//      paused. Each server has a watchdog shell that holds a pipe to this process and kills the
//      server when the pipe closes.
//  I2. `close` leaves no server running, not even one that is still starting.

import { type ChildProcess, spawn } from "node:child_process";
import { once } from "node:events";
import fs from "node:fs";
import path from "node:path";
import type { Timer } from "../../../measure/time/timer.ts";
import { atExit } from "../../../system/process/at-exit.ts";
import { createChildEnvironment } from "../../../system/process/child-environment.ts";
import { ExitWatch } from "../../../system/process/exit-watch.ts";
import { MemoryGroups } from "../../../system/process/memory-group.ts";
import { signalGroup } from "../../../system/process/run-process.ts";
import { StoreError } from "../../../system/store-error.ts";

/**
 * A shell script that waits for a line on stdin, forks the watchdog, and then execs the server. The
 * watchdog waits for the pipe to close and then kills the process group, which it shares only with
 * the server.
 */
const WATCHDOG_SCRIPT =
  'read -r _; exec 3<&0; { read -r _ <&3; kill -KILL 0; } & exec "$@" </dev/null 3<&-';
/**
 * A shell script that pauses the given processes, prints "paused", and resumes them when its pipe
 * to this process closes (I1).
 */
const PAUSE_SCRIPT = 'kill -STOP "$@"; echo paused; read -r _; kill -CONT "$@"';
const POLL_INTERVAL_MS = 10;
const LOG_TAIL_LINES = 3;

export interface ServerUser {
  readonly uid: number;
  readonly gid: number;
}

/** How to start a server. */
interface ServerStartOptions {
  /** The program and its arguments. */
  readonly command: readonly string[];
  /** Environment variables to set in addition to the inherited ones. */
  readonly env?: Readonly<Record<string, string>>;
  /** The user and group to run the server as. Default: the current user. */
  readonly user?: ServerUser;
  /** The readiness check: resolves to whether the server with this process ID is responding. */
  readonly answers: (pid: number) => Promise<boolean>;
}

/**
 * Manages the server processes by name. Each server writes its output to the file `log` in its own
 * directory.
 */
export class ServerProcesses {
  readonly #dir: string;
  readonly #timer: Timer;
  readonly #children = new Map<string, ChildProcess>();
  readonly #paused = new Set<string>();
  /** The shells that keep a server's additional processes paused, by server name. */
  readonly #pauseShells = new Map<string, ChildProcess>();
  readonly #groups: MemoryGroups;
  readonly #cancelExitHook: () => void;
  readonly #exits: ExitWatch;
  #isWatched = false;
  #isClosed = false;

  /** @param memoryBytes the memory limit of each server; undefined for no limit */
  constructor(dir: string, timer: Timer, memoryBytes?: number) {
    this.#dir = dir;
    this.#timer = timer;
    this.#groups = new MemoryGroups(memoryBytes);
    this.#exits = new ExitWatch("server", dir, this.#groups);
    // I1 holds without this hook, but the servers must be killed before their directory is removed.
    this.#cancelExitHook = atExit(() => {
      for (const child of this.#children.values()) signalGroup(child, "SIGKILL");
    });
  }

  isRunning(name: string): boolean {
    const child = this.#children.get(name);
    return child !== undefined && !hasExited(child);
  }

  isPaused(name: string): boolean {
    return this.#paused.has(name);
  }

  /** Resolves when the server responds. Rejects with STORE_PROGRAM if it exits before that. */
  async start(
    name: string,
    { command, env, user, answers: isReady }: ServerStartOptions,
  ): Promise<void> {
    if (this.#isClosed) return;
    const home = path.join(this.#dir, name);
    const log = fs.openSync(path.join(home, "log"), "a");
    const child = spawn("/bin/sh", ["-c", WATCHDOG_SCRIPT, "sh", ...command], {
      stdio: ["pipe", log, log],
      cwd: home,
      env: { ...createChildEnvironment(), ...env },
      // Use a separate process group, so that Ctrl-C reaches only this process.
      detached: true,
      ...user,
    });
    fs.closeSync(log);
    this.#children.set(name, child);
    // The server's user may lack permission to join the cgroup, so this process adds the server.
    if (child.pid !== undefined) this.#groups.getOrCreate(name)?.add(child.pid);
    child.stdin!.write("\n");
    // It is not an error if `kill` is called while the server is starting.
    while (this.#children.get(name) === child && !(await isReady(child.pid!))) {
      if (hasExited(child) && this.#children.get(name) === child) {
        const error = this.#createStartupError(name);
        this.#exits.fail(error);
        throw error;
      }
      await this.sleep(POLL_INTERVAL_MS);
    }
    if (this.#children.get(name) === child) this.#exits.add(name, child);
  }

  async kill(name: string): Promise<void> {
    const child = this.#children.get(name);
    this.#children.delete(name);
    this.#exits.expectExit(name);
    this.#resumeChildren(name);
    if (child === undefined || hasExited(child)) return;
    const exited = once(child, "exit");
    signalGroup(child, "SIGKILL");
    await exited;
  }

  /**
   * Shuts the server down gracefully. Resolves when it has exited.
   *
   * @param signal the signal that requests the shutdown
   */
  async stop(name: string, signal: NodeJS.Signals = "SIGTERM"): Promise<void> {
    const child = this.#children.get(name);
    if (child === undefined || hasExited(child)) return;
    this.#exits.expectExit(name);
    const exited = once(child, "exit");
    child.kill(signal);
    this.resume(name);
    await exited;
  }

  pause(name: string): void {
    if (!this.isRunning(name)) return;
    // Signal only the server and not its process group, because the watchdog must keep running
    // (I1).
    this.#children.get(name)!.kill("SIGSTOP");
    this.#paused.add(name);
  }

  /**
   * Pauses child processes of the server that have left its process group, until `resume` is
   * called. Resolves when they are paused.
   */
  async pauseChildren(name: string, pids: readonly number[]): Promise<void> {
    const args = ["-c", PAUSE_SCRIPT, "sh", ...pids.map(String)];
    const shell = spawn("/bin/sh", args, { stdio: ["pipe", "pipe", "ignore"], detached: true });
    this.#pauseShells.set(name, shell);
    await once(shell.stdout, "data");
  }

  resume(name: string): void {
    this.#resumeChildren(name);
    this.#children.get(name)?.kill("SIGCONT");
  }

  /**
   * Resumes the processes paused by `pauseChildren`. If the server has exited, they then detect
   * that themselves.
   */
  #resumeChildren(name: string): void {
    this.#paused.delete(name);
    this.#pauseShells.get(name)?.stdin?.end();
    this.#pauseShells.delete(name);
  }

  /**
   * Makes an unplanned exit fatal, as a benchmark needs. The signal aborts with the error to
   * report, and `sleep` then rejects with it, so that no loop keeps waiting for the dead server.
   */
  watchExits(): AbortSignal {
    this.#isWatched = true;
    return this.#exits.signal;
  }

  async sleep(ms: number): Promise<void> {
    await new Promise<void>((resolve) => void this.#timer.after(ms * 1e6, resolve));
    if (this.#isWatched) this.#exits.signal.throwIfAborted();
  }

  async close(): Promise<void> {
    this.#isClosed = true;
    await Promise.all([...this.#children.keys()].map((name) => this.kill(name)));
    this.#groups.close();
    this.#cancelExitHook();
  }

  #createStartupError(name: string): StoreError {
    const log = fs.readFileSync(path.join(this.#dir, name, "log"), "utf8");
    const reason =
      this.#groups.describeOomKill() ?? log.trim().split("\n").slice(-LOG_TAIL_LINES).join("; ");
    return new StoreError("STORE_PROGRAM", `${name} exited during startup: ${reason}`);
  }
}

function hasExited({ exitCode, signalCode }: ChildProcess): boolean {
  return exitCode !== null || signalCode !== null;
}
