import type { NodeTimers } from "./runtime.ts";

/**
 * The timers of one node. They stop with the node, even if its process continues.
 *
 * Invariants:
 *  I1. After `stop`, no callback is called and no timer remains.
 */
export class ScopedTimers implements NodeTimers {
  readonly #timers: NodeTimers;
  readonly #cancels = new Set<() => void>();
  #isStopped = false;

  constructor(timers: NodeTimers) {
    this.#timers = timers;
  }

  after(delayMs: number, callback: () => void): () => void {
    if (this.#isStopped) return () => {};
    const cancelTimer = this.#timers.after(delayMs, () => {
      this.#cancels.delete(cancel);
      callback();
    });
    const cancel = (): void => {
      if (this.#cancels.delete(cancel)) cancelTimer();
    };
    this.#cancels.add(cancel);
    return cancel;
  }

  stop(): void {
    this.#isStopped = true;
    for (const cancel of [...this.#cancels]) cancel();
  }
}
