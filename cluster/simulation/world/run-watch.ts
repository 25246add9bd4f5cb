// Lets the caller observe the progress of a run, and interrupt it.
//
// The `RunWatch` is passed through the asynchronous context, as in guard.ts, rather than through
// the parameters of every scenario. It does not affect a run, except by interrupting it.

import { AsyncLocalStorage } from "node:async_hooks";

export interface RunWatch {
  /** Called periodically with the current virtual time. */
  onTime(virtualMs: number): void;
  /** Called periodically; returning true interrupts the run. */
  isInterrupted(): boolean;
}

/** The run was interrupted, so there is no result to check. */
export class RunInterrupted extends Error {
  constructor() {
    super("the run was interrupted");
    this.name = "RunInterrupted";
  }
}

const currentWatch = new AsyncLocalStorage<RunWatch>();

export function runWithWatch<T>(watch: RunWatch, work: () => Promise<T>): Promise<T> {
  return currentWatch.run(watch, work);
}

/** The number of events between two calls to the `RunWatch`. */
const POLL_INTERVAL_EVENTS = 1024;

/** Polls the current context's `RunWatch`, if any. Throws RunInterrupted if it requests a stop. */
export class RunWatchPoller {
  readonly #watch = currentWatch.getStore();
  #events = 0;

  /** Call this after each event. */
  tick(virtualMs: number): void {
    if (++this.#events % POLL_INTERVAL_EVENTS !== 0 || this.#watch === undefined) return;
    this.#watch.onTime(virtualMs);
    if (this.#watch.isInterrupted()) throw new RunInterrupted();
  }
}
