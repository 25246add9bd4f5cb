// Compacts a store after tombstones were removed, or keys were handed off. An engine compacts when
// it is written to, so it would keep their space for as long as the store is idle.

import type { Engine } from "../../../engines/engine.ts";
import { EngineError } from "../../../engines/errors.ts";
import type { Runtime } from "../../runtime.ts";
import { InterruptiblePauses } from "../pacing.ts";

/** A compaction rewrites the remaining keys, so each removed key pays for at most this many. */
const REMAINING_PER_REMOVED_MAX = 3;
/** A compaction waits until no key has been removed for this long, but not for ever. */
const QUIET_MS = 2000;
const QUIET_WAITS_MAX = 15;

interface ReclaimerDeps {
  readonly runtime: Runtime;
  readonly engines: readonly Engine[];
  readonly countKeys: () => number;
  /** Supervises background work: an error in it stops the node. */
  readonly watch: (work: Promise<unknown>) => void;
}

export class Reclaimer {
  readonly #deps: ReclaimerDeps;
  readonly #pauses: InterruptiblePauses;
  /** The keys that were removed since the last compaction began. */
  #removed = 0;
  #isBusy = false;
  #isStopped = false;

  constructor(deps: ReclaimerDeps) {
    this.#deps = deps;
    this.#pauses = new InterruptiblePauses(deps.runtime);
  }

  recordRemoval(keys: number): void {
    this.#removed += keys;
    if (!this.#isBusy && this.#isDue) this.#deps.watch(this.#compactWhileDue());
  }

  stop(): void {
    this.#isStopped = true;
    this.#pauses.interruptAll();
  }

  get #isDue(): boolean {
    if (this.#isStopped || this.#removed === 0) return false;
    return this.#removed * REMAINING_PER_REMOVED_MAX >= this.#deps.countKeys();
  }

  async #compactWhileDue(): Promise<void> {
    this.#isBusy = true;
    while (this.#isDue) {
      await this.#waitUntilQuiet();
      this.#removed = 0;
      for (const engine of this.#deps.engines) {
        if (this.#isStopped || !engine.supports.compact) continue;
        await engine.compact().catch((error: unknown) => {
          // The keeper of the store reports the error.
          if (!(error instanceof EngineError)) throw error;
        });
      }
    }
    this.#isBusy = false;
  }

  async #waitUntilQuiet(): Promise<void> {
    for (let waits = 0, before = -1; waits < QUIET_WAITS_MAX && !this.#isStopped; waits++) {
      if (this.#removed === before) return;
      before = this.#removed;
      await this.#pauses.pause(QUIET_MS);
    }
  }
}
