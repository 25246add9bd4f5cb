// Base class that injects the faults of a run at their scheduled times during the measurement.

import type { Timer } from "../measure/time/timer.ts";
import type { RunFault } from "../plan/planned-run.ts";

export abstract class ScheduledFaults {
  readonly #timer: Timer;
  readonly #cancels: (() => void)[] = [];
  /** Faults whose injection or removal is in progress. */
  readonly #inProgress = new Set<Promise<void>>();
  #hasEnded = false;
  /** Errors of failed injections. */
  readonly failures: Error[] = [];

  constructor(timer: Timer) {
    this.#timer = timer;
  }

  /** Schedules the faults, relative to now. */
  begin(faults: readonly RunFault[]): void {
    for (const fault of faults) this.schedule(fault.atMs, () => this.inject(fault));
  }

  /** Cancels future faults. Resolves when no injection or removal is in progress. */
  async end(): Promise<void> {
    this.#hasEnded = true;
    for (const cancel of this.#cancels) cancel();
    while (this.#inProgress.size > 0) await Promise.all(this.#inProgress);
  }

  protected abstract inject(fault: RunFault): Promise<void>;

  protected schedule(delayMs: number, action: () => Promise<void>): void {
    // An injection that was still in progress when `end` was called may try to schedule its
    // removal.
    if (this.#hasEnded) return;
    const cancel = this.#timer.after(delayMs * 1e6, () => {
      const work = action()
        .catch((error: Error) => void this.failures.push(error))
        .finally(() => this.#inProgress.delete(work));
      this.#inProgress.add(work);
    });
    this.#cancels.push(cancel);
  }
}
