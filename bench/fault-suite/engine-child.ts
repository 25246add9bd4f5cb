// The parent's handle on a child process of the fault suite. A busy machine may take a long time to
// start Node and load an engine, so silence counts as a hang only while the engine itself is
// running, and not while it waits for a processor or the disk.

import { type Child, HangFailure } from "../../engines/conformance/process.ts";
import { signalAll } from "../system/process/process-tree.ts";
import { ENGINE_RUNNING, SUITE_RUNNING } from "./messages.ts";
import { readProcessActivity } from "./process-activity.ts";

export interface FaultSuiteLimits {
  /** Time allowed for Node to start, load the engine and create the first store. */
  readonly startMs: number;
  /** Time that a running engine may sleep, or compute, without responding. */
  readonly hangMs: number;
  /** Number of crashes and hangs after which the remaining cases of a fault are skipped. */
  readonly failuresMax: number;
}

export const FAULT_SUITE_LIMITS: FaultSuiteLimits = {
  startMs: 60_000,
  hangMs: 2000,
  failuresMax: 20,
};

/** The number of times that a silent process is examined within `hangMs`. */
const SAMPLES_PER_LIMIT = 20;
/** After this multiple of `hangMs`, a process hangs whatever it waits for. */
const DELAY_FACTOR_MAX = 15;

export class EngineChild {
  readonly #child: Child;
  readonly #limits: FaultSuiteLimits;
  #isEngineRunning = false;
  /** A process that the child runs under strace, and that would otherwise outlive it. */
  #tracedPid: number | undefined;

  constructor(child: Child, limits: FaultSuiteLimits) {
    this.#child = child;
    this.#limits = limits;
  }

  /**
   * All lines that the child has printed so far, except the status lines that report whether the
   * suite or the engine is running.
   */
  get responses(): readonly string[] {
    return this.#child.lines.filter((line) => parseStatusLine(line) === undefined);
  }

  /**
   * Whether the engine is running, rather than the suite's own code. Only then is a failure
   * attributed to the engine.
   */
  get isEngineRunning(): boolean {
    return this.#isEngineRunning;
  }

  /**
   * Returns the next line that is not a status line. Throws HangFailure if the engine is silent for
   * too long, another ConformanceFailure if the process has exited, and StartTimeoutError if the
   * engine did not start in time.
   */
  async readResponse(startMs = this.#limits.startMs): Promise<string> {
    for (;;) {
      const line = await this.#nextLine(startMs);
      const status = parseStatusLine(line);
      if (status === undefined) return line;
      this.#isEngineRunning = status.isEngine;
      this.#tracedPid = status.pid;
    }
  }

  send(request: object): void {
    this.#child.send(JSON.stringify(request));
  }

  async kill(): Promise<void> {
    if (this.#tracedPid !== undefined) signalAll([this.#tracedPid], "SIGKILL");
    await this.#child.kill();
  }

  async #nextLine(startMs: number): Promise<string> {
    if (this.#isEngineRunning) return this.#nextEngineLine();
    try {
      return await this.#child.nextLine(startMs);
    } catch (error) {
      throw error instanceof HangFailure ? new StartTimeoutError(startMs) : error;
    }
  }

  async #nextEngineLine(): Promise<string> {
    const { hangMs } = this.#limits;
    let asleep = 0;
    let startCpuMs: number | undefined;
    for (let i = 0; i < DELAY_FACTOR_MAX * SAMPLES_PER_LIMIT; i++) {
      try {
        return await this.#child.nextLine(hangMs / SAMPLES_PER_LIMIT);
      } catch (error) {
        if (!(error instanceof HangFailure)) throw error;
      }
      const activity = readProcessActivity(this.#child.pid!);
      if (activity === undefined) continue;
      startCpuMs ??= activity.cpuMs;
      if (activity.isAsleep) asleep++;
      if (asleep >= SAMPLES_PER_LIMIT || activity.cpuMs - startCpuMs >= hangMs) break;
    }
    throw new HangFailure(hangMs);
  }
}

function parseStatusLine(line: string) {
  const [state, pid] = line.split(" by ");
  if (state !== SUITE_RUNNING && state !== ENGINE_RUNNING) return undefined;
  return { isEngine: state === ENGINE_RUNNING, pid: pid === undefined ? undefined : Number(pid) };
}

export class StartTimeoutError extends Error {
  constructor(startMs: number) {
    super(`the engine did not start and create its first store within ${startMs / 1000} s`);
    this.name = "StartTimeoutError";
  }
}
