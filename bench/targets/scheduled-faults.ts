// Base class that injects the faults of a run at their scheduled times during the measurement.

import type { Timer } from "../measure/timer.ts";
import type { RunFault } from "../plan/planned-run.ts";

export abstract class ScheduledFaults {
  readonly #timer: Timer;
  readonly #cancels: (() => void)[] = [];
  /** Faults whose injection or removal is in progress. */
  readonly #open = new Set<Promise<void>>();
  #hasEnded = false;
  /** Errors of failed injections. */
  readonly failures: Error[] = [];

  constructor(timer: Timer) {
    this.#timer = timer;
  }

  /** Schedules the faults, relative to now. */
  begin(faults: readonly RunFault[]): void {
    for (const fault of faults) this.at(fault.atMs, () => this.inject(fault));
  }

  /** Cancels future faults. Resolves when no injection or removal is in progress. */
  async end(): Promise<void> {
    this.#hasEnded = true;
    for (const cancel of this.#cancels) cancel();
    while (this.#open.size > 0) await Promise.all(this.#open);
  }

  protected abstract inject(fault: RunFault): Promise<void>;

  protected at(delayMs: number, act: () => Promise<void>): void {
    // An injection that was still in progress when `end` was called may try to schedule its
    // removal.
    if (this.#hasEnded) return;
    const cancel = this.#timer.after(delayMs * 1e6, () => {
      const work = act()
        .catch((error: Error) => void this.failures.push(error))
        .finally(() => this.#open.delete(work));
      this.#open.add(work);
    });
    this.#cancels.push(cancel);
  }
}
