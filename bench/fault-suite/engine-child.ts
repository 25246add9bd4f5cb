// The parent's handle on a child process of the fault suite. A busy machine may take a long time to
// start Node and load an engine, so silence counts as a hang only while the engine itself is
// running.

import { type Child, HangFailure } from "../../engines/conformance/process.ts";
import { ENGINE_WORKS, SUITE_WORKS } from "./messages.ts";

export interface Limits {
  /** Time allowed for Node to start, load the engine and create the first store. */
  readonly startMs: number;
  /** Time allowed for a running engine to respond. */
  readonly hangMs: number;
  /** Number of crashes and hangs after which the remaining cases of a fault are skipped. */
  readonly failuresMax: number;
}

export const LIMITS: Limits = { startMs: 60_000, hangMs: 2000, failuresMax: 20 };

export class EngineChild {
  readonly #child: Child;
  readonly #limits: Limits;
  #isAtWork = false;
  /** A process that the child runs under strace, and that would otherwise outlive it. */
  #watchedPid: number | undefined;

  constructor(child: Child, limits: Limits) {
    this.#child = child;
    this.#limits = limits;
  }

  /**
   * All lines that the child has printed so far, except the status lines that report whether the
   * suite or the engine is running.
   */
  get answers(): readonly string[] {
    return this.#child.lines.filter((line) => workerIn(line) === undefined);
  }

  /**
   * Whether the engine is running, rather than the suite's own code. Only then is a failure
   * attributed to the engine.
   */
  get isAtWork(): boolean {
    return this.#isAtWork;
  }

  /**
   * Returns the next line that is not a status line. Throws HangFailure if the engine is silent for
   * too long, another ConformanceFailure if the process has exited, and StartTimeoutError if the
   * engine did not start in time.
   */
  async nextAnswer(startMs = this.#limits.startMs): Promise<string> {
    for (;;) {
      const line = await this.#nextLine(startMs);
      const worker = workerIn(line);
      if (worker === undefined) return line;
      this.#isAtWork = worker.isEngine;
      this.#watchedPid = worker.pid;
    }
  }

  tell(question: object): void {
    this.#child.tell(JSON.stringify(question));
  }

  async kill(): Promise<void> {
    if (this.#watchedPid !== undefined) killIfThere(this.#watchedPid);
    await this.#child.kill();
  }

  async #nextLine(startMs: number): Promise<string> {
    if (this.#isAtWork) return this.#child.nextLine(this.#limits.hangMs);
    try {
      return await this.#child.nextLine(startMs);
    } catch (error) {
      throw error instanceof HangFailure ? new NotReady(startMs) : error;
    }
  }
}

function workerIn(line: string) {
  const [who, pid] = line.split(" by ");
  if (who !== SUITE_WORKS && who !== ENGINE_WORKS) return undefined;
  return { isEngine: who === ENGINE_WORKS, pid: pid === undefined ? undefined : Number(pid) };
}

export class NotReady extends Error {
  constructor(startMs: number) {
    super(`the engine did not start and create its first store within ${startMs / 1000} s`);
    this.name = "StartTimeoutError";
  }
}

function killIfThere(pid: number): void {
  try {
    process.kill(pid, "SIGKILL");
  } catch (error) {
    if ((error as NodeJS.ErrnoException).code !== "ESRCH") throw error;
  }
}
