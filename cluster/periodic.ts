// The two building blocks of a node's periodic background work.

import type { NodeTimers } from "./runtime.ts";

/** Calls `tick` every `intervalMs`, the first time after `firstMs`. Returns a cancel function. */
export function repeat(
  timers: NodeTimers,
  intervalMs: number,
  tick: () => void,
  firstMs = intervalMs,
): () => void {
  const run = (): void => {
    tick();
    cancel = timers.after(intervalMs, run);
  };
  let cancel = timers.after(firstMs, run);
  return () => cancel();
}

/** Background work of which at most one run is in progress. */
export class SoleTask {
  readonly #watch: (work: Promise<unknown>) => void;
  #isRunning = false;

  /** @param watch supervises each run: if that rejects, the node stops */
  constructor(watch: (work: Promise<unknown>) => void) {
    this.#watch = watch;
  }

  /** Starts a run, unless the last one is still in progress. */
  runIfIdle(run: () => Promise<unknown>): void {
    if (this.#isRunning) return;
    this.#isRunning = true;
    this.#watch(
      run().finally(() => {
        this.#isRunning = false;
      }),
    );
  }
}
