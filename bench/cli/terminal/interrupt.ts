// Handles Ctrl-C: the first interrupt finishes the current work and yields a partial result, and
// the second ends the process immediately. SIGTERM and SIGHUP are treated the same.
//
// One interrupt may arrive as several signals: `timeout` signals its child and then the whole
// group, a terminal signals the group, and npm forwards what it receives. Signals within
// DEBOUNCE_NS after the first therefore do not count as a second interrupt.

import type { EventEmitter } from "node:events";
import type { Clock } from "../../../engines/storage/machine.ts";
import { Exit } from "../../system/usage.ts";

const DEBOUNCE_NS = 1e9;
const SIGNALS = ["SIGINT", "SIGTERM", "SIGHUP"] as const;

export interface InterruptOptions {
  /** Prints a line for the user. */
  readonly warn: (line: string) => void;
  readonly clock: Clock;
  /** Source of the signals; the default is the process. */
  readonly signalSource?: Pick<EventEmitter, "on" | "off">;
  /** Ends the process; the default is `process.exit`. */
  readonly exit?: (code: Exit) => void;
}

export class Interrupt {
  readonly #controller = new AbortController();
  readonly #options: InterruptOptions;
  readonly #source: Pick<EventEmitter, "on" | "off">;
  #firstNs = 0;
  readonly #onSignal = () => this.#interrupt();

  constructor(options: InterruptOptions) {
    this.#options = options;
    this.#source = options.signalSource ?? process;
    for (const signal of SIGNALS) this.#source.on(signal, this.#onSignal);
  }

  /** Aborted by the first signal. */
  get signal(): AbortSignal {
    return this.#controller.signal;
  }

  /** Removes the signal handlers while `work` runs, so that other code can handle the signals. */
  async suspend<T>(work: () => Promise<T>): Promise<T> {
    this.close();
    try {
      return await work();
    } finally {
      for (const signal of SIGNALS) this.#source.on(signal, this.#onSignal);
    }
  }

  /** Restores the default handling of signals. */
  close(): void {
    for (const signal of SIGNALS) this.#source.off(signal, this.#onSignal);
  }

  [Symbol.dispose](): void {
    this.close();
  }

  #interrupt(): void {
    const nowNs = this.#options.clock.now();
    if (!this.#controller.signal.aborted) {
      this.#firstNs = nowNs;
      const advice = "press Ctrl-C again, after at least a second, to exit immediately";
      this.#options.warn(`interrupted: finishing the current step; ${advice}`);
      this.#controller.abort();
    } else if (nowNs - this.#firstNs >= DEBOUNCE_NS) {
      // The "exit" handlers remove the data folders.
      (this.#options.exit ?? process.exit)(Exit.interrupted);
    }
  }
}
